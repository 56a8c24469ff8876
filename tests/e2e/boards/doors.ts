/** The door on emulated boards with a key, and a Node member that can deploy to them. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { EmulatedBoard, type EmulatedBoardOptions } from "../../../host/cli/boards/emulated-board.js";
import { loadMachine, type TypedMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";

export const DOOR = "build/firmware/machines/door.wasm";
export const GATEWAY = 4;

/** Boards 1 to 3 found the cluster, and board 5 may join it. All have the first door in their image. */
export async function startDoors(engine: Pick<EmulatedBoardOptions, "interpreter" | "poolBytes">) {
  const directory = temporaryDirectory();
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const ports = await freePorts(5);
  const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
  const members = [1, 2, 3].map((id) => `${id}=${address(id)}`).join();
  const boardOf = (id: number) => {
    const board = new EmulatedBoard({
      id,
      cluster: 1n,
      port: ports[id - 1] ?? 0,
      flash: join(directory, `${id}.flash`),
      ...engine,
      machine: DOOR,
      datagramKey: keyFile,
      ...(id < GATEWAY && { members }),
    });
    onTestFinished(() => board.kill());
    return board;
  };
  const boards = [boardOf(1), boardOf(2), boardOf(3), boardOf(5)] as const;
  await Promise.all(boards.slice(0, 3).map((board) => board.start()));
  const options = {
    id: GATEWAY,
    listen: address(GATEWAY),
    join: address(1),
    data: join(directory, "gateway"),
    keyFile,
  };
  const gateway = await startBoardMember(await loadMachine<TypedMachine>(DOOR), {
    ...options,
    onNotice: () => undefined,
  });
  onTestFinished(() => gateway.stop());
  return { address, boards, gateway };
}

export const says = (board: EmulatedBoard, line: string, expected: RegExp) =>
  eventually(`${expected} of board ${board.id}`, async () => expected.test(await board.ask(line)) || undefined);
