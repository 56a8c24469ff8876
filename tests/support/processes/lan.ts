/**
 * A local network of Linux network namespaces, for tests that broadcast. It has no link to this computer's networks, and it
 * ends with the test. Inside a user namespace, making it needs no privileges.
 */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { onTestFinished, type TestContext } from "vitest";

export interface LanHost {
  readonly ip: string;
  /** A command line that begins with these words runs on the host, in the process that was spawned. */
  readonly enter: readonly [string, ...string[]];
}

const ISOLATE = ["--user", "--map-root-user", "--net"];
const ADD_BRIDGE = "link add name lan up type bridge";

/** Runs a command that makes a namespace, and keeps a process in it. */
async function holdNamespace([command, ...args]: LanHost["enter"]) {
  const holder = spawn(command, [...args, "sh", "-c", "echo; exec cat"], { stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(() => void holder.kill());
  await new Promise((resolve, reject) => {
    holder.stdout.once("data", resolve);
    holder.once("error", reject).once("exit", () => reject(new Error("no network namespace can be made")));
  });
  const flags = [`--target=${holder.pid}`, "--user", "--net", "--preserve-credentials"];
  return {
    pid: holder.pid,
    enter: ["nsenter", ...flags] as const,
    configure: (...lines: string[]) =>
      execFileSync("nsenter", [...flags, "ip", "-batch", "-"], { input: `${lines.join("\n")}\n` }),
  };
}

/** The hosts get the addresses 192.168.1.21, 192.168.1.22, and so on. Skips the test on a system that forbids namespaces. */
export async function openLan(skip: TestContext["skip"]): Promise<{ addHost(): Promise<LanHost> }> {
  const { error, status, stderr } = spawnSync("unshare", [...ISOLATE, "ip", ...ADD_BRIDGE.split(" ")]);
  if (status !== 0)
    skip(`it needs iproute2 and the right to create network namespaces (${`${error ?? stderr}`.trim()})`);
  const hub = await holdNamespace(["unshare", ...ISOLATE]);
  hub.configure(ADD_BRIDGE);
  let next = 21;
  return {
    async addHost() {
      const number = next++;
      const ip = `192.168.1.${number}`;
      const host = await holdNamespace([...hub.enter, "unshare", "--net"]);
      hub.configure(`link add name port${number} up master lan type veth peer name eth0 netns ${host.pid}`);
      host.configure(
        "link set lo up",
        `address add ${ip}/24 dev eth0`,
        "link set eth0 up",
        "route add default dev eth0",
      );
      return { ip, enter: host.enter };
    },
  };
}
