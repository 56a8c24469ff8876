/** The page's two simulators. The tour has its own, so that its lessons leave the user's run alone. */

import { type Client, startWorker } from "./client.js";
import { coreOf } from "./opening.js";
import { Player } from "./player.js";

type Name = "simulator" | "tour";

interface Simulator {
  readonly core: Client["core"];
  readonly player: Player;
}

const started = new Map<Name, Simulator>();
/** Both run the core that the page's address names when the first one starts. */
let firstAddress: string | undefined;

/** A simulator, whose worker is started when it is first needed, and then kept. */
export function simulator(name: Name): Simulator {
  const known = started.get(name);
  if (known !== undefined) return known;
  firstAddress ??= location.hash;
  const { core, remote } = startWorker(coreOf(firstAddress));
  const created = { core, player: new Player(remote) };
  started.set(name, created);
  return created;
}
