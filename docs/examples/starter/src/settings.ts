// The server's settings come from its environment. README.md lists the variables.

/**
 * An empty variable normally counts as unset. These must not be empty, because that would silently select other data or
 * turn off encryption.
 */
const NEVER_EMPTY = ["DATA", "MEMBERS", "CLUSTER_SECRET", "TLS"];

/** Ends the process because of a wrong setting. A stack trace would only hide the message. */
export function exitWith(message: string): never {
  console.error(`Error: ${message}`);
  process.exit(1);
}

/** Reads a variable without the quotes and spaces around it, which Docker's environment files keep. */
function readVariable(name: string): string | undefined {
  const raw = process.env[name]?.trim();
  const value = raw?.replace(/^(["'])(.*)\1$/, "$2").trim();
  if (value === "" && NEVER_EMPTY.includes(name)) exitWith(`${name} is empty: give it a value, or remove it`);
  if (value && /^["'`‘’“”„]|["'`‘’“”]$|\s#|\r./.test(value))
    exitWith(`${name} has a stray quote, comment or line break: write only ${name}=value on its line`);
  return value || undefined;
}

/** Read your own settings from here too, instead of from process.env. */
export const env = new Proxy<NodeJS.ProcessEnv>({}, { get: (_, name) => readVariable(String(name)) });
const { ADDRESS, ADMIN, ADMIN_TOKEN, DATA, HTTP, ID, JOIN, LISTEN, MEMBERS, REPLACES, RESTORE, TLS } = env;
const { CLUSTER_SECRET, METRICS, NODE_ENV, PORT = "3000", TLS_MODE, WEBHOOK } = env;

function parseMembers(text: string) {
  const members: Record<string, string> = {};
  for (const entry of text.split(",")) {
    const [, id, address] = /^(\d+)=(\S+)$/.exec(entry.trim()) ?? [];
    if (!id || id in members) exitWith(`MEMBERS has "${entry}": list each id once, as 1=host:port,2=host:port`);
    members[id] = address;
  }
  return members;
}

// Otherwise, a member whose MEMBERS is missing would become a cluster of its own.
if (ID && !MEMBERS && !JOIN && !ADDRESS) exitWith("ID is for a member of a cluster: also set MEMBERS or JOIN");
const [, host, port] = /^\[?(.+?)]?:(\d+)$/.exec(HTTP ?? `127.0.0.1:${PORT}`) ?? [];
if (!port) exitWith("HTTP must be host:port, and PORT must be a number");
if (WEBHOOK && !(URL.canParse(WEBHOOK) && /^https?:\/\/[^@/]+(\/|$)/.test(WEBHOOK)))
  exitWith("WEBHOOK must be an http or https URL without a password: send credentials as a header in server.ts");
const development = process.argv.includes("--development");

/** Rewrites the options in MetalRaft's messages, such as `join: "host:port"`, as this app's environment variables. */
export function withVariables(message: string): string {
  return message.replace(/\b(address|join): "([^"]*)"/g, (_, name: string, value) => `${name.toUpperCase()}=${value}`);
}

export const settings = {
  development,
  production: NODE_ENV === "production",
  page: development ? "dist/dev-page" : "dist/page",
  http: { host, port: Number(port) },
  url: `http://${HTTP ?? `${host}:${port}`}/`,
  admin: { listen: ADMIN ?? "127.0.0.1:8201", adminToken: ADMIN_TOKEN },
  metrics: METRICS,
  webhook: WEBHOOK,
  replica: {
    development,
    bundle: "dist/machine",
    id: ID ? Number(ID) : undefined,
    data: DATA ?? (development ? "data/dev" : "data/start"),
    members: MEMBERS === undefined ? undefined : parseMembers(MEMBERS),
    address: ADDRESS,
    listen: LISTEN,
    secret: CLUSTER_SECRET,
    tls: TLS,
    tlsMode: TLS_MODE as "accept" | "dial" | undefined,
    join: JOIN,
    replaces: REPLACES ? Number(REPLACES) : undefined,
    restore: RESTORE,
  },
};
