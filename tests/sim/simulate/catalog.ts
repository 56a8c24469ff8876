/** The subjects of `simulate`'s tests: the correct machines, and the bugs with their explanations. */

import { accounts, billing } from "./kept-objects.js";
import { bank, ledger, locks, queue, type Subject, tally, upgrade } from "./machines.js";
import { increments, leases, outbox, reports, retries, sparseClaims } from "./programs.js";
import { chat, lru, tickets } from "./subtle-machines.js";
import { thermostat } from "./thermostat.js";

export const CORRECT = {
  bank,
  queue,
  locks,
  tally,
  ledger,
  upgrade,
  thermostat,
  lru,
  chat,
  tickets,
  increments,
  retries,
  outbox,
  sparseClaims,
  leases,
  billing,
  accounts,
};

/** Each with what its error must say. */
export const BUGGY: readonly (readonly [name: string, subject: () => Subject, message: RegExp])[] = [
  [
    "a transfer to oneself makes money",
    () => bank("self-transfer"),
    /"money is conserved" does not hold after command "transfer"/,
  ],
  [
    "an error leaves half a transfer",
    () => bank("throws halfway"),
    /"money is conserved" does not hold.*throws RangeError/s,
  ],
  [
    "initial returns one map to all",
    () => bank("shared initial"),
    /initial\(\) returns the same object each time at state\.accounts/,
  ],
  [
    "a result has the date",
    () => bank("date in result"),
    /"transfer" reads new Date\(\).*result\.at: .* on member \d, .* on member \d/s,
  ],
  [
    "a query inserts a default",
    () => bank("query inserts"),
    /query "balance" changes the state.*state\.accounts\.get\('\w+'\): nothing before, 0 after/s,
  ],
  [
    "a token is random",
    () => queue("random token"),
    /"claim" reads Math\.random\(\).*state\.jobs\[0\]\.token: 0\.\d+ on member \d, 0\.\d+ on member \d/s,
  ],
  [
    "ids come from a variable of the module",
    () => queue("module counter"),
    /"push" leaves different states: it depends on something outside.*state\.jobs\[0\]\.id/s,
  ],
  ["ids are UUIDs", () => queue("uuid"), /"push" reads crypto\.randomUUID\(\)/],
  [
    "a constant is compared by identity, with atomic: false",
    () => queue("identity"),
    /"claim" .* which restored a snapshot, does not go on like/,
  ],
  [
    "a plan is compared by identity",
    () => billing("identity"),
    /"bill" .* finds one identical \(===\) where a replica does not: compare constants by value.*It takes 2 commands/s,
  ],
  [
    "a command writes through an index outside the state",
    () => accounts("index of rows"),
    /"pay" writes through a reference from outside the state, such as an index: put the index into the state/,
  ],
  [
    "an index outside the state is not rebuilt",
    () => accounts("index is not rebuilt"),
    /"pay" leaves different states: .* restored a snapshot, .*: put indexes and caches into the state/,
  ],
  ["a query sorts in place", () => queue("query sorts"), /query "newest" changes the state/],
  [
    "the state has an instance of a class",
    () => queue("class instance"),
    /command "claim" throws DataError: the state cannot hold an instance of Claimed/,
  ],
  ["expiry is judged by the wall clock", () => locks("wall clock"), /"acquire" reads Date\.now\(\)/],
  [
    "an expired lock is counted twice",
    () => locks("expiry forgets"),
    /"the count is right" does not hold.*time of day jumps ahead/s,
  ],
  ["a rare path adds jitter", () => locks("rare jitter"), /"acquire" reads Math\.random\(\)/],
  ["a query reads the clock", () => locks("query reads clock"), /query "owner" reads Date\.now\(\)/],
  [
    "a cache is not rebuilt after a snapshot",
    () => tally("cache is not rebuilt"),
    /"add" gives different results: .*, which restored a snapshot/,
  ],
  ["a store forgets its index", () => ledger("index is not stored"), /"balance" gives different results/],
  [
    "a store writes outside its transaction",
    () => ledger("writes before its index"),
    /"balance" gives different results/,
  ],
  ["a restoration keeps the old data", () => ledger("restore keeps old data"), /"balance" gives different results/],
  [
    "a migration forgets a field",
    () => upgrade("migration forgets a field"),
    /"the total is the sum" does not hold after the migration to version 2/,
  ],
  [
    "a new version changes an old command",
    () => upgrade("changed without previous"),
    /"sell" gives different results: the two versions/,
  ],
  [
    "a .wasm machine switches by the old set point",
    () => thermostat("switches by the old set point"),
    /"it heats only below the set point" does not hold.*state: 'set [\d.]+, measured [\d.]+, heating'/s,
  ],
  [
    "a copy of the defaults shares their array",
    () => chat("shallow defaults"),
    /after command "enter", state\.rooms\.get\('\w+'\)\.guests is an object from outside.*1 command and no fault/s,
  ],
  ["a regular expression keeps its position", () => chat("global regexp"), /"post" gives different results/],
  [
    "a command sets a variable of the module",
    () => chat("setting in the module"),
    /"post" leaves different states: it depends on something outside.*and no fault/s,
  ],
  ["a name has the process id", () => chat("process id"), /"enter" reads process\.pid/],
  ["a counter wraps after 32 commands", () => chat("counter wraps"), /It takes 32 commands and no fault/],
  [
    "a restoration keeps a cache",
    () => tickets("restore keeps a cache"),
    /"last" gives different results: .* restored a snapshot/,
  ],
  [
    "a digest depends on the batches",
    // Only some cluster runs compare the members after they have formed different batches.
    () => (options) => tickets("digest counts transactions")({ runs: 12, ...options }),
    /digest\(\) differs between members/,
  ],
  [
    "a store keeps a time that no query shows",
    () => ledger("hidden time"),
    /"deposit" reads Date\.now\(\).*The store holds/s,
  ],
  ["a digest throws", () => tickets("digest throws"), /its digest failed: no such table/],
  [
    "a program reads, then writes",
    () => increments("reads, then writes"),
    /"no order is lost" does not hold at the end.*no fault, on 2 members/s,
  ],
  [
    "a program retries without a key",
    () => retries("without a key"),
    /placed twice.*1 fault, on 1 member.*throws OutcomeUnknownError/s,
  ],
  [
    "a program repeats an effect",
    () => outbox("the receiver takes repeats"),
    /one parcel.*parcels: .*\b(\d+), .*\1\b/s,
  ],
  [
    "a program races a few times a day",
    () => sparseClaims("reads, then writes"),
    /claimed twice.*the programs sleep for/s,
  ],
  [
    "a program outlasts its lease",
    () => leases("without fencing"),
    /no former holder writes.*(stands still|time of day jumps ahead)/s,
  ],
  [
    "a program leads without fencing",
    () => reports("without fencing"),
    /no former leader writes.*(stands still|time of day jumps ahead)/s,
  ],
];

/** Only about one run in twenty shows this bug, so it gets the number that the reference recommends. */
export const MORE_RUNS: Record<string, { runs: number }> = { "a program outlasts its lease": { runs: 100 } };
