/**
 * A scenario: a person's actions on a cluster, with their times. Everything else follows from them, so a scenario fits
 * into a link. A replay runs the same cluster, and takes the same actions at the same steps.
 */

import * as v from "#included/valibot";
import type { Action } from "../actions.js";
import { MAX_PRESET_NODES, type Preset } from "./preset.js";

const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const node = v.pipe(whole, v.minValue(1));
const ids = v.pipe(v.array(node), v.maxLength(64));

const actionSchema = v.variant("do", [
  v.object({ do: v.literal("write"), node, text: v.optional(v.pipe(v.string(), v.maxLength(200))) }),
  v.object({ do: v.literal("read"), node }),
  v.object({ do: v.picklist(["stop", "crash", "restart", "lose disk", "snapshot", "fire timer"]), node }),
  v.object({ do: v.literal("pause"), node, on: v.boolean() }),
  v.object({ do: v.picklist(["cut off", "connect"]), node }),
  v.object({ do: v.picklist(["cut", "heal"]), from: node, to: node }),
  v.object({ do: v.picklist(["heal all", "recover"]) }),
  v.object({ do: v.literal("transfer"), node, target: whole }),
  v.object({ do: v.literal("lie"), node }),
  v.object({ do: v.picklist(["deliver", "lose", "repeat", "hold up", "let go"]), serial: node }),
  v.object({ do: v.literal("members"), voters: ids, learners: ids }),
]);

/** An action of a scenario: the number of steps before and after it, and its time in ms. */
export interface ScenarioStep {
  readonly after: number;
  readonly upTo: number;
  readonly at: number;
  readonly action: Action;
}

const scenarioSchema = v.object({
  /** The start of the core's sha256. */
  core: v.string(),
  stage: v.object({ nodes: v.pipe(node, v.maxValue(MAX_PRESET_NODES)), seed: whole }),
  deeds: v.pipe(v.array(v.object({ after: whole, upTo: whole, at: whole, action: actionSchema })), v.maxLength(10_000)),
  /** The scenario's total number of steps, and the digest that they must produce. */
  length: whole,
  digest: v.string(),
});

export interface Scenario {
  readonly core: string;
  /** The preset. Links contain the names of these fields, so they stay as they are. */
  readonly stage: Preset;
  readonly deeds: readonly ScenarioStep[];
  readonly length: number;
  readonly digest: string;
}

/** @throws {Error} that says what is wrong with it */
export function parseScenario(text: string): Scenario {
  const result = v.safeParse(scenarioSchema, JSON.parse(text));
  if (result.success) return result.output as Scenario;
  const [issue] = result.issues;
  throw new Error(`the link holds no story: ${v.getDotPath(issue) ?? ""} ${issue.message}`);
}
