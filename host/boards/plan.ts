import { MICRO_CAPACITY } from "../core/plan.js";

/** The capacities with which boards are built. Only their times and `keepEntries` may differ from these. */
export const BOARD_CAPACITY = { ...MICRO_CAPACITY, addressBytes: 64 };
