/**
 * A situation as text: a column for each node, and a row after each beat.
 *
 *   t2* [~ 1] 2
 *   ││   │ │  └ an entry of term 2 that the node does not know to be committed
 *   ││   │ └ a committed entry of term 1
 *   ││   └ an entry that the node has removed after a snapshot
 *   │└ it leads
 *   └ its term
 */

import type { SimNode } from "../../core-world/sim-node.js";
import type { CoreUnderTest } from "../../engines/core-under-test.js";
import { Branch } from "../branch.js";
import { settingsOf } from "../scenario/preset.js";
import { Director, type Situation } from "./director.js";

const COLUMN = 18;

export interface Played {
  /** The row of the nodes after each beat, up to the one that has broken a rule. */
  readonly rows: readonly (readonly string[])[];
  /** The rule that ended the run, or else a report of the situation's first warning, or of a read that still waits. */
  readonly broken: { readonly rule: string; readonly detail: string } | undefined;
}

export function playSituation({ beats, nodes, warnings }: Situation, core: CoreUnderTest): Played {
  const branch = Branch.begin(core, settingsOf({ nodes, seed: 1 }));
  try {
    const director = new Director(branch);
    const rows: string[][] = [];
    /** The first report in each beat. */
    const reports: Played["broken"][] = [];
    branch.world.askInvariants = false;
    branch.world.tolerates = (rule, detail) => {
      if (rule === warnings[0]) reports[rows.length] ??= { rule, detail };
      return warnings.includes(rule);
    };
    for (const beat of beats) {
      if (branch.isOver) break;
      director.play(beat);
      rows.push(branch.world.nodes.map((node) => (node.id > nodes && node.disk.term === 0 ? "" : cellOf(node))));
    }
    const stuck = branch.world.nodes.find((node) => node.pendingReads.count > 0);
    const hang = stuck && { rule: "liveness", detail: `node ${stuck.id} neither answers nor refuses a read` };
    return { rows, broken: branch.history.violation ?? reports.at(-1) ?? hang };
  } finally {
    branch.close();
  }
}

/** Draws a run with its verdict, and then the end of the run with the rule, if that is given. */
export function drawSituation({ beats }: Situation, { broken, rows }: Played, withRule?: Played): string[] {
  const line = (cells: readonly string[] = []) => `   ${cells.map((cell) => cell.padEnd(COLUMN)).join("")}`.trimEnd();
  const names = rows.at(-1)?.map((cell, i) => (cell === "" ? "" : `node ${i + 1}`));
  return [
    line(names),
    ...rows.flatMap((row, i) => [`${i + 1}. ${beats[i]?.[0]}`, line(row)]),
    broken === undefined ? "No check fails." : `Broken: ${broken.rule}: ${broken.detail}`,
    ...(withRule === undefined ? [] : ["With the rule, it ends like this:", line(withRule.rows.at(-1))]),
  ];
}

function cellOf(node: SimNode): string {
  if (!node.isUp) return "down";
  const { compacted, written } = node.disk;
  const { commit, term } = node.core.state;
  const entries = Array.from({ length: written.last }, (_, i) =>
    i < compacted ? "~" : `${node.context.tree.term(written.at(i + 1))}`,
  );
  const committed = commit === 0 ? [] : [`[${entries.slice(0, commit).join(" ")}]`];
  return [`t${term}${node.leads ? "*" : " "}`, ...committed, ...entries.slice(commit)].join(" ");
}
