/** A node's process in the host world: a production node on a simulated disk, clock and network, with all its
 * checks. */

import { EventKind, Header } from "../../../host/core/abi.js";
import { CoreInstance } from "../../../host/core/instance.js";
import type { NodeNotice } from "../../../host/node/options.js";
import { DiskSnapshotStore } from "../../../host/storage/snapshot/disk.js";
import { WalStorage } from "../../../host/storage/wal/wal.js";
import { isPacket } from "../../../host/transport/requests/format.js";
import { CheckedSnapshots } from "../disk/checked-snapshots.js";
import { CheckedStorage } from "../disk/checked-storage.js";
import { DIRECTORY } from "../disk/directory.js";
import type { Finding } from "../disk/log-record.js";
import { Mount } from "../disk/mount.js";
import { Incarnation } from "../kernel/incarnation.js";
import { SimTransport } from "../kernel/network.js";
import { renewWhileSending } from "../kernel/renewals.js";
import { Contacts } from "./contacts.js";
import type { DiskState, NodeContext, ProcessParts, Running } from "./context.js";

const ALL_EVENTS = 2 ** EventKind.COUNT - 1;

/** A core instance that knows where its only node is. */
class OwnInstance extends CoreInstance {
  handle = 0;

  override allocate(size: number): number {
    this.handle = super.allocate(size);
    return this.handle;
  }
}

/** Receives the events of a process. */
export interface RunningEvents {
  /** Called before each event of the process. */
  readonly onEvent: () => void;
  /** Called when the process reaches its planned end. */
  readonly onEnd: () => void;
  /** Called when the log is opened. An exception prevents the node from starting. */
  readonly onFound: (finding: Finding) => void;
  /** Called when the node finds its disk too damaged to start. */
  readonly onSalvage: () => void;
  readonly onNotice: (notice: NodeNotice) => void;
  /** Called when the node has stopped because of an error. */
  readonly onFailure: (error: Error) => void;
}

function clusterOf(message: Uint8Array): bigint {
  return new DataView(message.buffer, message.byteOffset).getBigUint64(Header.cluster, true);
}

/** Makes the transport of a process, which also shows each message to its checkers. */
function makeTransport(
  world: NodeContext,
  { generation, votes }: DiskState,
  incarnation: Incarnation,
  contacts: Contacts,
  node: () => Running["node"],
) {
  const mayRenew = renewWhileSending(world, incarnation, node);
  const onMessage = (message: Uint8Array) => {
    if (isPacket(message)) return;
    if (clusterOf(message) !== generation.cluster) {
      world.probe("messages of another cluster");
      return;
    }
    votes.heard(message);
    contacts.heard(message, world.queue.now);
  };
  return new SimTransport(world.network, incarnation, onMessage, (to, message) => {
    world.network.repeatIfRare(incarnation, to, message);
    mayRenew(to, message);
  });
}

/** Makes a process, which begins when its node is started. */
export function makeRunning(world: NodeContext, disk: DiskState, events: RunningEvents): Running {
  const { module, queue, settings } = world;
  const { generation, id, joins, log, rate, snapshots, volume, votes } = disk;
  const { applications, cluster, initialMembers } = generation;
  const { capacity, sabotage, segmentBytes, snapshotEntries } = settings;
  const random = world.fork();
  const { onEnd, onEvent } = events;
  const isTearable = () => volume.isTearable;
  const incarnation = new Incarnation({ id, queue, random, rate, isTearable, onEvent, onEnd });
  const mounted = new Mount(volume, incarnation);
  const fileSystem = sabotage.fileSystem?.(mounted) ?? mounted;
  const onNotice = () => world.probe("torn tails cut off");
  const wal = new WalStorage({
    directory: DIRECTORY,
    notesOwner: false,
    segmentBytes,
    fileSystem,
    random: () => random.next(),
    onNotice,
  });
  const instance = new OwnInstance(module);
  sabotage.instance?.(instance);
  const contacts = new Contacts(id);
  const options: ProcessParts["options"] = {
    cluster,
    id,
    members: initialMembers,
    joins,
    transport: makeTransport(world, disk, incarnation, contacts, () => running.node),
    storage: new CheckedStorage(wal, {
      record: log,
      votes,
      process: incarnation,
      found: events.onFound,
      salvaged: events.onSalvage,
      starts: () => !running.isUp,
      voted: (detail) => world.violate("votes", `node ${id} ${detail}`),
    }),
    snapshots: new CheckedSnapshots(new DiskSnapshotStore({ directory: DIRECTORY, fileSystem }), {
      record: snapshots,
      takes: () => running.machine.takes(),
      isAlive: () => incarnation.alive,
      committed: (index, configuration) => applications.configured(id, index, configuration),
      broken: (detail) => world.violate("snapshots", `node ${id} ${detail}`),
    }),
    snapshot: { entries: snapshotEntries, bytes: 0 },
    timers: incarnation.timers,
    capacity,
    core: module,
    instance,
    runtime: incarnation,
    observer: { mask: ALL_EVENTS, event: (kind) => world.observed(kind) },
    onNotice: (notice) => {
      if (incarnation.alive) events.onNotice(notice);
    },
    onFailure: (error) => {
      if (incarnation.alive) events.onFailure(error);
    },
  };
  const process = world.application.createProcess({ options, incarnation, fileSystem, generation });
  const running: Running = { ...process, incarnation, instance, contacts, isUp: false };
  return running;
}
