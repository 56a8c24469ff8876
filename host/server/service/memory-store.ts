/** The store in memory, without a cluster: for tests, and for programs that need nothing else. */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { KvMachine } from "../../kv/machine.js";
import { encodeRequest, REQUEST_LEVEL } from "../../kv/request.js";
import { encodeEnvelope } from "../../session/envelope.js";
import { KeyService, type KeyServiceOptions } from "./store-service.js";

const MEMBER = 1;
const TERM = 1;

/** A store that answers at once, and loses its content when it is closed. */
export function memoryStore(options: Pick<KeyServiceOptions, "quotaBytes" | "turns"> = {}): KeyService {
  const machine = new KvMachine();
  const { turns = TIME_SLICER } = options;
  let index = 0;
  const apply = (command: Uint8Array) => {
    index++;
    machine.apply(encodeEnvelope({ kind: "plain", time: Math.floor(performance.now()), command }), {
      index,
      term: TERM,
    });
  };
  apply(encodeRequest({ kind: "level", level: REQUEST_LEVEL }, { node: 0, number: 0 }));
  const propose = async (request: Uint8Array) => {
    apply(request);
    while (machine.isBusy) {
      if (!turns.hasTime()) await turns.next();
      machine.proceed();
    }
  };
  return new KeyService({
    ...options,
    machine,
    backend: {
      member: MEMBER,
      term: TERM,
      progress: () => ({ leader: MEMBER, applied: index, committed: index, isLearner: false }),
      propose,
      take: propose,
      read: () => Promise.resolve(),
      absence: () => undefined,
      objection: () => undefined,
      isOpen: () => false,
    },
  });
}
