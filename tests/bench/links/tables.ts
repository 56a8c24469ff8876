/** The two tables as text. Their times are virtual, so the same code always gives the same text. */

import { CALLS, CLIENTS, FAULTS, measureFailover } from "./client.js";
import { LINKS, measureTransfer, type Scenario, TRANSFERS } from "./members.js";
import type { Release } from "./release.js";

const secondsOf = (ms: number) => (Number.isFinite(ms) ? (ms / 1000).toFixed(2) : "fails");
const lineOf = ([name = "", ...cells]: readonly string[]) =>
  `${name.padEnd(26)}${cells.map((cell) => cell.padStart(22)).join("")}`;

/** @param isWanted chooses by the name of a link and that of a transfer */
export async function transferTable(
  scenario: Omit<Scenario, "link" | "transfer">,
  isWanted = (_name: string) => true,
): Promise<string> {
  const rows = [["s, MB, dropped, elections", ...TRANSFERS]];
  for (const [name, link] of Object.entries(LINKS)) {
    const cells = [];
    for (const transfer of TRANSFERS) {
      const cell = isWanted(`${name} ${transfer}`) && (await measureTransfer({ ...scenario, link, transfer }));
      const traffic = cell && `${(cell.bytes / 1e6).toFixed(1).padStart(5)} ${`${cell.dropped}`.padStart(3)}`;
      cells.push(cell ? `${secondsOf(cell.ms)} ${traffic} ${cell.elections}` : "");
    }
    if (cells.join("") !== "") rows.push([name, ...cells]);
  }
  return rows.map(lineOf).join("\n");
}

export async function failoverTable(release: Release): Promise<string> {
  const rows = [["s until the result", ...Object.keys(CLIENTS)]];
  for (const fault of FAULTS)
    for (const call of Object.keys(CALLS) as (keyof typeof CALLS)[]) {
      const times = Object.values(CLIENTS).map((client) => measureFailover(release, fault, call, client));
      rows.push([`${fault}, ${call}`, ...(await Promise.all(times)).map(secondsOf)]);
    }
  return rows.map(lineOf).join("\n");
}
