/** The directory of a node's files. */
export const DIRECTORY = "/node";
