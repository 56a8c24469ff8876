/** Steps as sentences. */

import { MessageKind, TimerKind } from "../../../host/core/abi.js";
import { toBytes } from "../../base/bytes.js";
import { describeConfiguration } from "../../base/messages.js";
import type { Step } from "../../core-world/step.js";
import { describeStep } from "../../core-world/step-words.js";
import { Delivery, type History, MessageColumn, Moment } from "../history.js";
import { effectsAt } from "./effect-text.js";
import { describeCommand, keyName } from "./entry-text.js";
import { nameOf, readAppend } from "./message-fields.js";

/** A message in words that follow "gets". */
export function describeSent(history: History, serial: number): string {
  const kind = history.message(serial, MessageColumn.KIND);
  const from = history.message(serial, MessageColumn.FROM);
  const term = history.message(serial, MessageColumn.TERM);
  const append = kind === MessageKind.APPEND ? readAppend(history.bytesOf(serial)) : null;
  const name = nameOf(kind, history.message(serial, MessageColumn.FLAGS), append?.count ?? 0);
  if (append === null || append.count === 0)
    return `${/^[aeiou]/.test(name) ? "an" : "a"} ${name} from node ${from}, term ${term}`;
  const [first, last] = [append.previous + 1, append.previous + append.count];
  return `${first === last ? `entry ${first}` : `entries ${first} to ${last}`} from node ${from}`;
}

const LIST = new Intl.ListFormat("en-GB");

/** The step that led to a position, and its effects, in words. */
export function describeMoment(history: History, position: number): string {
  const cause = describeCause(history, position);
  const effects = effectsAt(history, position);
  if (effects.length === 0) return cause;
  const node = `Node ${history.moment(position, Moment.NODE)}`;
  return `${cause}. ${cause.startsWith(`${node} `) ? "It" : node} ${LIST.format(effects)}`;
}

function describeCause(history: History, position: number): string {
  const step = history.steps[position - 1]?.step;
  if (step === undefined) return "";
  const remark = history.remarks.get(position);
  if (remark !== undefined) return remark;
  const serial = history.moment(position, Moment.MESSAGE);
  if (serial === 0) return describeAct(step);
  const sent = describeSent(history, serial);
  switch (step.do) {
    case "DELIVER":
      if (history.message(serial, MessageColumn.DELIVERY) !== Delivery.UNHEARD) return `Node ${step.to} gets ${sent}`;
      return `Node ${step.to} is down, and misses ${sent}`;
    case "DROP":
      return `Lost on its way to node ${step.to}: ${sent}`;
    case "HOLD_UP":
      return `Held up on its way to node ${step.to}: ${sent}`;
    case "LET_GO":
      return `Under way again to node ${step.to}: ${sent}`;
    case "CORRUPT":
      return `Node ${step.to} gets, damaged, ${sent}`;
    default:
      return describeAct(step);
  }
}

function describeAct(step: Step): string {
  switch (step.do) {
    case "ADVANCE":
      return step.node === 0 ? `${step.ms} ms pass` : `The clock of node ${step.node} jumps ahead by ${step.ms} ms`;
    case "TIMER":
      return step.timer === TimerKind.ELECTION
        ? `Node ${step.node} has waited long enough for a leader`
        : `A heartbeat of node ${step.node} is due`;
    case "PROPOSE":
      return `A client asks node ${step.node} to ${step.write ? "write" : "read"} ${keyName(step.key)}`;
    case "COMMAND":
      return `A client sends node ${step.node} the command ${describeCommand(toBytes(step.payload))}`;
    case "READ":
      return `A client asks node ${step.node} for a read${step.key === undefined ? "" : ` of ${keyName(step.key)}`}`;
    case "DURABLE":
      return `Node ${step.node} finishes writing to its disk`;
    case "REPORT":
      return `The disk of node ${step.node} says that entries up to ${step.index} are safe`;
    case "CRASH":
      return `Node ${step.node} crashes`;
    case "RESTART":
      return `Node ${step.node} restarts from its disk`;
    case "LOSE_DISK":
      return `Node ${step.node} is lost with its disk`;
    case "BLOCK":
      return `The link from node ${step.from} to node ${step.to} is cut`;
    case "UNBLOCK":
      return `The link from node ${step.from} to node ${step.to} heals`;
    case "SNAPSHOT":
      return `Node ${step.node} saves a snapshot`;
    case "TELL":
      return `Node ${step.node} has its snapshot on disk`;
    case "INSTALL":
      return `Node ${step.node} has received a whole snapshot`;
    case "TRANSFER":
      return `Node ${step.node} is asked to hand over to ${step.target === 0 ? "the best" : `node ${step.target}`}`;
    case "END_TERM":
      return `Node ${step.node} is told to end its term`;
    case "RECONFIGURE":
      return `Node ${step.node} is asked for the members ${describeConfiguration(toBytes(step.configuration))}`;
    case "FLUSH":
      return `Node ${step.node} lets out what is due`;
    default: {
      const words = describeStep(step);
      return words.charAt(0).toUpperCase() + words.slice(1);
    }
  }
}
