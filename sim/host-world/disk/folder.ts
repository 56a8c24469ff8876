/** Where a node keeps its files. */
export const FOLDER = "/node";
