/** Mutants of the server that only show between its parts. A campaign of worlds of servers finds each within a minute. */

import type { HostMutant } from "../mutant.js";

const FOUND_BY_SERVERS = { servers: true, tests: ["tests/sim/host-world/servers.test.ts"] } as const;

export const SERVER_MUTANTS: readonly HostMutant[] = [
  {
    name: "server-watch-hangs",
    rule: "A batch of events that read nothing is not shared with other watches.",
    file: "host/server/service/watch/watch-hub.ts",
    text: "    if (!batch.advances) return;\n",
    instead: "",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-lease-ends-after-a-restart",
    rule: "A lease from a snapshot gets its whole time.",
    file: "host/server/service/lease/lessor.ts",
    text: "timers.set(lease.id, dueOf(lease, now))",
    instead: "timers.set(lease.id, now)",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-lease-ends-after-a-renewal",
    rule: "An expiry has no effect on a lease that was renewed after the decision.",
    file: "host/kv/executor.ts",
    text: "this.#leases.get(id)?.renewal === renewal",
    instead: "this.#leases.get(id) !== undefined && renewal >= 0",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-lock-has-two-holders",
    rule: "A call that fails late leaves the key that its retry holds.",
    file: "host/server/api/etcd/services/wait-queue.ts",
    text: "this.#withdraw(entry, call)",
    instead: "this.leave(entry.key, entry.revision, call)",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-witness-is-open",
    rule: "A witness, which has no users of its own, lets the other members decide.",
    file: "host/server/auth/remote-authorizer.ts",
    text: "mayMissUsers || !this.#isCaughtUp || isWitness(this.options.node);",
    instead: "(mayMissUsers || !this.#isCaughtUp) && !isWitness(this.options.node);",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-lone-member-obeys-strangers",
    rule: "A member that may have missed the users shows only its status.",
    file: "host/server/auth/remote-authorizer.ts",
    text: 'if (seemsOpen && permissions.every(({ kind }) => kind === "login")) return;',
    instead: "if (seemsOpen) return;",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-strangers-keep-calls-open",
    rule: "Only so many calls stay open without a login.",
    file: "host/server/api/etcd/services/memory-guard.ts",
    text: "if (open >= MAX_UNCHECKED_CALLS)",
    instead: "if (open < 0)",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-known-password-skips-the-throttle",
    rule: "A throttled caller waits, also with a password that the node knows to be right.",
    file: "host/server/auth/passwords.ts",
    text: "      // At once, so that a throttled caller takes no room in the queue.\n",
    instead: "      if (this.#known.has(pair)) return true;\n",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-writes-into-another-cluster",
    rule: "A member refuses a forwarded request of another cluster.",
    file: "host/server/http-server.ts",
    text: "      expectOwnCluster(this.#cluster(), context);\n",
    instead: "",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-surplus-pod-leaves-no-majority",
    rule: "A surplus pod counts only on the remaining pods that are up.",
    file: "host/server/pod/membership.ts",
    text: "running.includes(id) && !surplus.includes(id)",
    instead: "running.length >= 0 && !surplus.includes(id)",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-surplus-pod-outlasts-its-grace",
    rule: "A surplus pod that the others still need reverts the scale-down before Kubernetes kills it.",
    file: "host/server/pod/membership.ts",
    text: "await this.#revertScaleDown(set.ordinal + 1);",
    instead: "await undefined;",
    ...FOUND_BY_SERVERS,
  },
  {
    name: "server-pod-deletes-good-copies",
    rule: "A pod believes only its own cluster that it was removed, and deletes only what that cluster has removed.",
    file: "host/server/pod/discovery.ts",
    text: "return one.identity === other.identity;",
    instead: "return true;",
    also: [
      {
        file: "host/server/pod/discovery.ts",
        text: "clusterHeaders({ cluster, identity })",
        instead: "clusterHeaders({ cluster, identity: NO_IDENTITY })",
      },
      { file: "host/server/pod/pod.ts", text: "identity: former ?? NO_IDENTITY", instead: "identity: NO_IDENTITY" },
      {
        file: "host/server/pod/volume.ts",
        text: "(identity !== NO_IDENTITY && this.#removedBy(id) === identity)",
        instead: "node !== undefined",
      },
    ],
    ...FOUND_BY_SERVERS,
  },
];
