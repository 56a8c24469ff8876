/**
 * The directory of `metalraft machine project`. ESP-IDF's settings are the only record of the cluster's id, port and key, so the
 * boards and the commands on this computer always agree on them.
 */

import { createHmac } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reasonOf } from "../../base/fs-errors.js";
import { type MachineFile, readMachineFile } from "../../wasm-machine/file.js";
import { UsageError } from "../process/output.js";
import { choiceIn, machinesIn } from "./component.js";
import { engineWith } from "./engine.js";
import type { Interpreter } from "./ram.js";
import { flashedPool, type Pool } from "./room.js";
import { readSettings, readSwitch, type Settings, type Switches, writeSettings, writeSwitches } from "./sdkconfig.js";

export const ProjectFile = {
  /** Presets: the cluster's id, the pool and WAMR's interpreter. This file marks a directory as a project. */
  CLUSTER: "sdkconfig.cluster",
  /** Presets: the Wi-Fi network and the key. */
  SECRETS: "sdkconfig.secrets",
  /** ESP-IDF's own settings. It writes them once from the presets, and from then on they override the presets. */
  SDKCONFIG: "sdkconfig",
  COMPONENT: "components/metalraft",
  /** The machine that the cluster ran when `machine serve` last saw it. */
  RUNNING: "running.wasm",
  /** The files of `machine serve`. */
  LOCAL: ".metalraft",
} as const;

export const PRESET_FILES = ["sdkconfig.defaults", ProjectFile.CLUSTER, ProjectFile.SECRETS];
/** The default HTTP port of `machine serve`. */
export const HTTP_PORT = 8201;

const CLASSIC = "WAMR_INTERP_CLASSIC";
const APP_FRAMEWORK = "WAMR_ENABLE_APP_FRAMEWORK";
const MEMORY_IN_POOL = "METALRAFT_MEMORY_IN_POOL";
const OWNER_ONLY = 0o600;
/** Hexadecimal digits of each token. The page's token may have to be typed on a phone. */
const TOKEN_DIGITS = { page: 16, admin: 64 } as const;

/** @throws {UsageError} that names the file */
export function readMachine(path: string): MachineFile {
  try {
    return readMachineFile(readFileSync(path));
  } catch (error) {
    throw new UsageError(`${path}: ${reasonOf(error)}`);
  }
}

export class Project {
  constructor(readonly directory: string) {}

  /** The project in the working directory, if there is one. */
  static here(): Project | undefined {
    const project = new Project(".");
    return project.exists ? project : undefined;
  }

  get exists(): boolean {
    return existsSync(this.path(ProjectFile.CLUSTER));
  }

  path(...names: readonly string[]): string {
    return join(this.directory, ...names);
  }

  /** A setting as ESP-IDF's next build will see it. */
  setting(name: string): string | undefined {
    return readSettings(...this.#configFiles()).get(name);
  }

  number(name: string): number | undefined {
    const text = this.setting(name);
    if (text === undefined) return undefined;
    if (/^\d{1,10}$/.test(text)) return Number(text);
    throw new UsageError(
      `CONFIG_METALRAFT_${name} is "${text}" in the project's sdkconfig files: write a decimal number`,
    );
  }

  /** @returns a warning for each preset that has another value in `sdkconfig` */
  checkPresets(): string[] {
    const sdkconfig = this.path(ProjectFile.SDKCONFIG);
    const built = readSettings(sdkconfig);
    return [ProjectFile.CLUSTER, ProjectFile.SECRETS].flatMap((file) => {
      const settings = [...readSettings(this.path(file))]
        .filter(([name, value]) => (built.get(name) ?? value) !== value)
        .map(([name]) => `METALRAFT_${name}`);
      const switches = [CLASSIC, MEMORY_IN_POOL].filter(
        (name) => readSwitch(name, this.path(file)) && readSwitch(name, sdkconfig) === false,
      );
      return [...settings, ...switches].map(
        (name) => `sdkconfig overrides CONFIG_${name} of ${file}: give it the same value in both`,
      );
    });
  }

  /** @returns a warning if WAMR's App framework is on, which is its default, although no preset asks for it */
  checkAppFramework(): string[] {
    const isWanted = readSwitch(APP_FRAMEWORK, ...PRESET_FILES.map((file) => this.path(file)));
    if (isWanted || readSwitch(APP_FRAMEWORK, ...this.#configFiles()) === false) return [];
    const hint = `set CONFIG_${APP_FRAMEWORK}=n in sdkconfig.defaults, and in sdkconfig if that exists`;
    return [`WAMR's App framework takes 21 KB of flash, and offers its host functions to every module: ${hint}`];
  }

  /** Changes presets, and also the `sdkconfig` that would override them. */
  configure(file: "CLUSTER" | "SECRETS", settings: Settings): void {
    writeSettings(this.path(ProjectFile[file]), settings, file === "SECRETS" ? OWNER_ONLY : undefined);
    if (existsSync(this.path(ProjectFile.SDKCONFIG))) writeSettings(this.path(ProjectFile.SDKCONFIG), settings);
  }

  get interpreter(): Interpreter {
    return readSwitch(CLASSIC, ...this.#configFiles()) ? "classic" : "fast";
  }

  setInterpreter(interpreter: Interpreter): void {
    const isClassic = interpreter === "classic";
    this.#setSwitches({ WAMR_INTERP_FAST: !isClassic, [CLASSIC]: isClassic });
    // These leave ESP-IDF 5 about 12 KB more heap. Version 6 has that code in flash anyway.
    if (isClassic)
      this.#setSwitches({ FREERTOS_PLACE_FUNCTIONS_INTO_FLASH: true, RINGBUF_PLACE_FUNCTIONS_INTO_FLASH: true });
  }

  /** @param pool undefined for the automatic size */
  setPool(pool: Pool | undefined): void {
    this.configure("CLUSTER", { POOL_KIB: (pool?.bytes ?? 0) / 1024 });
    this.#setSwitches({ [MEMORY_IN_POOL]: pool?.reserve === 0 });
  }

  /** The path of the machine that is built into the boards' image. */
  get imageMachine(): string | undefined {
    return machinesIn(this.path(ProjectFile.COMPONENT))[0];
  }

  /** The path of the machine that `machine serve` last saw running, if it has run here. */
  get recordedMachine(): string | undefined {
    return [this.path(ProjectFile.RUNNING)].find(existsSync);
  }

  /** The path of the machine that the cluster runs, as far as this directory knows. */
  get runningMachine(): string | undefined {
    return this.recordedMachine ?? this.imageMachine;
  }

  recordRunning(bytes: Uint8Array): void {
    const draft = this.#localFile(ProjectFile.RUNNING);
    writeFileSync(draft, bytes, { flush: true });
    renameSync(draft, this.path(ProjectFile.RUNNING));
  }

  /** The pool of the project's boards; undefined if their engine takes no deployments. */
  get pool(): Pool | undefined {
    return this.imageMachine === undefined ? undefined : this.poolWith(readMachine(this.imageMachine));
  }

  /** The pool that the present settings would give an image with this machine. */
  poolWith(image: MachineFile): Pool | undefined {
    const { engine } = choiceIn(this.path(ProjectFile.COMPONENT));
    if (engine === "wasm2c" || this.imageMachine === undefined) return undefined;
    const automatic = { ...flashedPool(image, engineWith(engine, this.interpreter)), boards: "this project's boards" };
    const bytes = 1024 * (this.number("POOL_KIB") ?? 0);
    if (bytes === 0) return automatic;
    return { ...automatic, bytes, reserve: readSwitch(MEMORY_IN_POOL, ...this.#configFiles()) ? 0 : automatic.reserve };
  }

  /** Copies the key into a file of the form that a Node member reads, and returns its path. */
  writeKeyFile(): string {
    const file = this.#localFile("datagram.key");
    writeFileSync(file, `${this.#keys().join("\n")}\n`, { mode: OWNER_ONLY });
    return file;
  }

  /** A token of `machine serve`. It is derived from the key, which already grants more than either token. */
  token(purpose: keyof typeof TOKEN_DIGITS): string {
    const [key = ""] = this.#keys();
    return createHmac("sha256", key).update(`metalraft ${purpose} token`).digest("hex").slice(0, TOKEN_DIGITS[purpose]);
  }

  /** The paths of the presets and of `sdkconfig`. Later files override earlier ones. */
  #configFiles(): string[] {
    return [...PRESET_FILES, ProjectFile.SDKCONFIG].map((file) => this.path(file));
  }

  #setSwitches(switches: Switches): void {
    const files = [ProjectFile.CLUSTER, ProjectFile.SDKCONFIG].map((file) => this.path(file));
    for (const file of files.filter(existsSync)) writeSwitches(file, switches);
  }

  #keys(): string[] {
    const keys = (this.setting("DATAGRAM_KEY") ?? "").trim().split(/\s+/);
    if (keys.every((key) => /^[0-9a-f]{64}$/i.test(key))) return keys;
    throw new UsageError(
      `this project has no valid CONFIG_METALRAFT_DATAGRAM_KEY: copy ${ProjectFile.SECRETS} from the computer that flashed the boards`,
    );
  }

  #localFile(name: string): string {
    mkdirSync(this.path(ProjectFile.LOCAL), { recursive: true });
    return this.path(ProjectFile.LOCAL, name);
  }
}
