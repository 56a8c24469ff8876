/** What a client's SETTINGS mean for this side. */

import type { FrameInput } from "./frame-input.js";
import { ConnectionError, ErrorCode, MAX_PAYLOAD_BYTES, MAX_WINDOW, Setting } from "./protocol.js";

const SETTING_BYTES = 6;
const MAX_FRAME_SIZE = 2 ** 24 - 1;

export interface ClientSettings {
  /** Bytes that the client takes on each stream before it says more; undefined for as many as before. */
  readonly streamWindow: number | undefined;
  /** Whether it says how large its table of header fields is. */
  readonly hasTableSize: boolean;
}

/** Others do not matter here: this side pushes nothing, and its frames and headers are never long. @throws {ConnectionError} */
export function readSettings({ bytes, end, length, start }: FrameInput): ClientSettings {
  if (length % SETTING_BYTES !== 0) {
    throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, `SETTINGS of ${length} bytes: each takes ${SETTING_BYTES}`);
  }
  let streamWindow: number | undefined;
  let hasTableSize = false;
  for (let at = start; at < end; at += SETTING_BYTES) {
    const id = bytes.readUInt16BE(at);
    const value = bytes.readUInt32BE(at + 2);
    if (id === Setting.HEADER_TABLE_SIZE) hasTableSize = true;
    else if (id === Setting.ENABLE_PUSH) expectWithin("ENABLE_PUSH", value, 0, 1, ErrorCode.PROTOCOL_ERROR);
    else if (id === Setting.MAX_FRAME_SIZE) {
      expectWithin("MAX_FRAME_SIZE", value, MAX_PAYLOAD_BYTES, MAX_FRAME_SIZE, ErrorCode.PROTOCOL_ERROR);
    } else if (id === Setting.INITIAL_WINDOW_SIZE) {
      expectWithin("INITIAL_WINDOW_SIZE", value, 0, MAX_WINDOW, ErrorCode.FLOW_CONTROL_ERROR);
      streamWindow = value;
    }
  }
  return { streamWindow, hasTableSize };
}

function expectWithin(name: string, value: number, least: number, most: number, code: ErrorCode): void {
  if (value < least || value > most) throw new ConnectionError(code, `${name} is ${value}`);
}
