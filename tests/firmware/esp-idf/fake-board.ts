/** A board on the fakes of ESP-IDF in firmware/ports/esp-idf/test/: its build, its process and its console. */

import { execFileSync, spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import type { LanHost } from "../../support/processes/lan.js";
import { BUILT, PROJECT, partition, rootOf, writeSdkconfig } from "./project.js";

/** The console of the fakes, and sizes for a PC's pointers. */
const ON_A_PC = {
  METALRAFT_POOL_KIB: "2048",
  METALRAFT_THREAD_STACK: "262144",
  ESP_CONSOLE_UART_DEFAULT: "y",
  ESP_CONSOLE_UART_NUM: "0",
  ESP_CONSOLE_SECONDARY_USB_SERIAL_JTAG: "y",
};
/** The exit status of the fakes when the board restarts. */
export const RESTARTED = 3;
export const STORED = "ok: it counts from the next restart on";

/** The environment of fakes.c. */
export type Hardware = Readonly<Record<string, string>> & { readonly FAKE_FLASH: string };

export class FakeBoard {
  log = "";
  readonly ended: Promise<number | null>;
  readonly #input: NodeJS.WritableStream;
  readonly #responses: AsyncIterator<string>;

  constructor(
    readonly hardware: Hardware,
    readonly program: string,
    /** Without a host, the board is on loopback. */
    readonly host?: LanHost,
  ) {
    const [command = program, ...args] = [...(host?.enter ?? []), program];
    const child = spawn(command, args, { env: { FAKE_IP: host?.ip, ...hardware } });
    onTestFinished(() => void child.kill("SIGKILL"));
    this.#input = child.stdin;
    // A line may be typed after the board has ended.
    this.#input.on("error", () => undefined);
    this.#responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    child.stderr.on("data", (text: Buffer) => {
      this.log += text.toString();
    });
    this.ended = new Promise((resolve) => child.once("close", resolve));
  }

  /** Types without a line end. */
  press(keys: string): void {
    this.#input.write(keys);
  }

  /** Types a line; resolves with its response, or "gone". */
  async type(line: string): Promise<string> {
    this.#input.write(`${line}\r\n`);
    const { done, value } = await this.#responses.next();
    return done === true ? "gone" : value;
  }

  /** Types a line until its response matches. */
  async until(line: string, wanted: RegExp): Promise<string> {
    for (; ; await sleep(10)) {
      const response = await this.type(line);
      if (wanted.test(response) || response === "gone") return response;
    }
  }

  /** Stores settings, and restarts. */
  async setUp(settings: Readonly<Record<string, string | number>>, program = this.program): Promise<FakeBoard> {
    for (const [name, value] of Object.entries(settings))
      expect(await this.type(`setup ${name} ${value}`)).toBe(STORED);
    expect(await this.type("restart")).toBe("ok");
    expect(await this.ended).toBe(RESTARTED);
    return new FakeBoard(this.hardware, program, this.host);
  }

  async powerOff(): Promise<void> {
    this.#input.end();
    await this.ended;
  }

  /** Cuts the power, and gives it back. */
  async powerCycle(): Promise<FakeBoard> {
    await this.powerOff();
    return new FakeBoard(this.hardware, this.program, this.host);
  }
}

/**
 * Builds a target of firmware/ports/esp-idf/test/CMakeLists.txt in a new directory.
 * @param chosen settings of menuconfig
 */
export function buildOnFakes(
  directory: string,
  chosen: Readonly<Record<string, string>>,
  target = "all",
  component = join(PROJECT, "components/metalraft"),
): void {
  mkdirSync(directory);
  writeSdkconfig(directory, "esp32c3", { ...ON_A_PC, ...chosen });
  const settings = {
    WAMR_INCLUDE: join(rootOf("WAMR") ?? "", "core/iwasm/include"),
    WAMR_LIBRARY: join(BUILT, chosen["WAMR_INTERP_FAST"] === "n" ? "../posix-classic" : "", "libvmlib.a"),
    MBEDTLS_ROOT: rootOf("MBEDTLS"),
    MBEDTLS_LIBRARY: join(BUILT, "parts/aead/libmr_mbedtls.a"),
    COMPONENT: component,
    SDKCONFIG: directory,
    PARTITION: partition("raftlog").size,
  };
  const given = Object.entries(settings).map(([setting, value]) => `-D${setting}=${value}`);
  execFileSync("cmake", ["-S", join(PROJECT, "test"), "-B", directory, ...given], { stdio: "pipe" });
  execFileSync("cmake", ["--build", directory, "--parallel", "2", "--target", target], { stdio: "pipe" });
}
