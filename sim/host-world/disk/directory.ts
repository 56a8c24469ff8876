/** Where a node keeps its files. */
export const DIRECTORY = "/node";
