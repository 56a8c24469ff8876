/** The numbers that tune a server. Each has a flag of `metalraft serve` with the same name and default. */
export interface ServerTuning {
  /** ms without a message from a leader after which an election starts. */
  readonly electionTimeout: number;
  /** The longest random time that is added to each election timeout, in ms. */
  readonly electionJitter: number;
  /** ms between two heartbeats of a leader; at most half of the election timeout. */
  readonly heartbeat: number;
  /** The time limit for a request, in ms. */
  readonly requestTimeout: number;
  /** A snapshot is taken after this many entries; 0: no limit. */
  readonly snapshotEntries: number;
  /** A snapshot is taken after this many bytes of entries; 0: no limit. */
  readonly snapshotBytes: number;
  /** Entries kept before a snapshot, for slow followers. */
  readonly keepEntries: number;
  /** Bytes of memory for old versions of keys. */
  readonly historyBytes: number;
  /** Bytes that the store may take before it refuses to grow. */
  readonly quotaBytes: number;
  /** ms between two progress messages to a watch that asks for them and has no events. */
  readonly watchProgressInterval: number;
  /** Requests per second from one address; 0: no limit. */
  readonly clientRate: number;
  /** The maximum clock drift that lease reads assume, in thousandths; 0 disables lease reads. */
  readonly leaseDrift: number;
  /** Idle heartbeat rounds after which the cluster becomes quiescent; 0: never. */
  readonly quiesceRounds: number;
}
