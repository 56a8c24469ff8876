import { MICRO_CAPACITY } from "../core/plan.js";

/** The plan of boards, but for the times and for the entries kept before a snapshot. */
export const BOARD_CAPACITY = { ...MICRO_CAPACITY, addressBytes: 64 };
