/** Variables of the environment. An empty one counts as unset, as in `METALRAFT_CERTS= metalraft get a`. */

/** The variables of this program. */
const OWN = /^METALRAFT_/;

/** A variable's text; undefined if there is none. */
export function variable(name: string, environment: NodeJS.ProcessEnv = process.env): string | undefined {
  const text = environment[name];
  return text === "" ? undefined : text;
}

/** The cluster's secret has a variable and no flag, because every user of a computer can read a command line. */
export const SECRET_VARIABLE = "METALRAFT_SECRET";

/** The variables that hold the client's credentials. All others of this program configure one node. */
const CREDENTIALS = [
  SECRET_VARIABLE,
  "METALRAFT_SECRET_FILE",
  "METALRAFT_CERTS",
  "METALRAFT_USER",
  "METALRAFT_PASSWORD_FILE",
];

/** The environment for nodes whose flags this process decides. */
export function withoutNodeSettings(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !OWN.test(name) || CREDENTIALS.includes(name)),
  );
}

/**
 * Removes the empty variables of this program, for code that reads the environment itself, as the parser of the flags
 * does.
 */
export function forgetEmptyVariables(environment: NodeJS.ProcessEnv = process.env): void {
  for (const name of Object.keys(environment)) {
    if (OWN.test(name) && variable(name, environment) === undefined) delete environment[name];
  }
}
