"""Three nodes on metalraft.wasm under wasmtime, in virtual time: python3 host.py PATH/metalraft.wasm

The state machine is a sum, the members are fixed, and each node's disk is a SQLite database. The core passes a 64-bit
number as two words, the low one first. The names and numbers are those of docs/reference/abi.md.
"""

import random
import sqlite3
import struct
import sys

from wasmtime import Engine, Func, Instance, Module, Store

ABI_VERSION = 2
OK, MORE, READY = 0, 1, 3  # StatusCode
TAKEN, VOTER, LEADER, READ_INDEX = 0, 1, 3, 0  # StorageResult, MemberRole, Role, ReadKind
ROLE, APPLIED, READ_TICKET, INBOX_OFFSET = (12, 4), (40, 8), (152, 8), (188, 4)  # fields of Node: offset and size
KIND, INSTALL_SNAPSHOT = 3, 5  # a field of Header, and a MessageKind
ENTRY = struct.Struct("<QI4x")  # the header of an entry: its term, and the length of its payload
MEMBERS = struct.pack("<8I", 3, 0, 1, VOTER, 2, VOTER, 3, VOTER)  # count, flags, then each id and role
MAX_MESSAGE = 1024
SNAPSHOT_EVERY = 100  # entries
SCHEMA = """
    CREATE TABLE IF NOT EXISTS log (position INTEGER PRIMARY KEY, entry BLOB);
    CREATE TABLE IF NOT EXISTS state (name TEXT PRIMARY KEY, value);
"""


def join(low, high):
    return (low & 0xFFFFFFFF) | (high << 32)


def split(number):
    return struct.unpack("<ii", struct.pack("<Q", number))


def align(size):
    return (size + 7) & ~7


class Host:
    def __init__(self, engine, module, node_id, db, now):
        self.db = db
        self.now = now  # in ms; in real time, take it from time.monotonic()
        self.timers = {}  # when each kind is due
        self.outbox = []
        self.written = None  # the index and term of the last entry that this tick has appended
        self.chunks = bytearray()  # a leader's snapshot, as far as it has arrived
        self.received = None  # the index, term and image of that snapshot, once it is complete
        self.queries = []  # the ticket and callback of each read that waits

        self.store = Store(engine)
        imports = [Func(self.store, each.type, getattr(self, f"{each.module}_{each.name}")) for each in module.imports]
        self.core = Instance(self.store, module, imports).exports(self.store)
        if self.core["abiVersion"](self.store) != ABI_VERSION:
            raise RuntimeError(f"this host needs version {ABI_VERSION} of the ABI")
        self.node = align(self.core["__heap_base"].value(self.store))
        plan = struct.pack(
            "<Q16IQ16x",
            1, 0, node_id, 3,  # cluster, group, id, nodes
            64, 16384, MAX_MESSAGE,  # windowEntries, windowBytes, maxMessage
            8, 8192, 8192, 0,  # inflightMessages, inflightBytes, uncommittedBytes, addressBytes
            150, 150, 50,  # electionTimeout, electionJitter, heartbeat
            10, 0, 0, random.getrandbits(52),  # keepEntries, leaseDrift, quiesceRounds, incarnation
        )
        self.put(self.node, plan)
        arena_bytes = self.call("planBytes")
        self.core["memory"].grow(self.store, arena_bytes // 65536 + 1)
        self.call("init", arena_bytes, self.node)
        self.restore()
        self.call("start", *split(now))

    def restore(self):
        self.db.executescript(SCHEMA)
        self.call("restoreHardState", *split(self.load("term")), self.load("vote"))
        index, term, compacted = map(self.load, ["snapshot_index", "snapshot_term", "compacted"])
        self.call("restoreSnapshot", *split(index), *split(term), *split(compacted), *self.into_inbox(MEMBERS))
        self.total = int(self.load("image")[len(MEMBERS):]) if index else 0
        for (entry,) in self.db.execute("SELECT entry FROM log WHERE position > ? ORDER BY position", [index]):
            self.call("restoreEntries", *self.into_inbox(entry))

    def tick(self, now, messages):
        """Handles the messages that have arrived, and returns those to send. All its writes are one transaction."""
        self.now = now
        # A leader's snapshot and the log's compaction reach the disk together, so a crash cannot separate them.
        applied = self.field(APPLIED)
        if self.received:
            self.snapshot(*self.received)
        elif applied >= self.load("snapshot_index") + SNAPSHOT_EVERY:
            term, _ = ENTRY.unpack_from(self.entry(applied))
            # If members could change, this would need the configuration as of `applied`.
            self.snapshot(applied, term, MEMBERS + str(self.total).encode())
        self.received = self.written = None
        self.outbox = []
        # 1. Inputs.
        for message in messages:
            if len(message) <= MAX_MESSAGE:
                status = self.offer("receive", *split(now), *self.into_inbox(message))
                if status == OK and message[KIND] == INSTALL_SNAPSHOT:
                    self.flush()  # The core holds only one chunk.
        for kind in [kind for kind, due in self.timers.items() if due <= now]:
            del self.timers[kind]
            self.call("timer", *split(now), kind)
        # 2. Flush.
        self.flush()
        # 3. Sync. All messages wait for this, although only those with a barrier have to.
        self.db.commit()
        if self.written:
            self.call("durable", *self.written)
        return self.outbox

    def flush(self):
        while self.call("flush", *split(self.now)) == MORE:
            pass

    def snapshot(self, index, term, image):
        is_ahead = index > self.field(APPLIED)
        if self.call("snapshot", *split(index), *split(term), *self.into_inbox(MEMBERS)) == OK:
            self.save(snapshot_index=index, snapshot_term=term, image=image)
            if is_ahead:
                self.total = int(image[len(MEMBERS):])

    def add(self, amount):
        """Returns whether the node accepted the command. Only a leader does, and it may lose it if it is deposed."""
        return self.offer("propose", *self.into_inbox(struct.pack("<q", amount))) == OK

    def query(self, callback):
        """A linearizable read. The callback gets the sum, or None if the read is refused. It must not call the core."""
        status = self.offer("read", *split(self.now), READ_INDEX)
        if status == OK:
            self.queries.append((self.field(READ_TICKET), callback))
        else:
            callback(self.total if status == READY else None)

    # The imports. The core calls them during `flush`.

    def transport_send(self, _node, to, address, length, _barrier):
        self.outbox.append((to, self.get(address, length)))

    def storage_hardState(self, _node, low, high, vote):
        self.save(term=join(low, high), vote=vote)
        return TAKEN

    def storage_truncate(self, _node, low, high):
        self.db.execute("DELETE FROM log WHERE position >= ?", [join(low, high)])
        self.written = None
        return TAKEN

    def storage_compact(self, _node, low, high):
        self.db.execute("DELETE FROM log WHERE position <= ?", [join(low, high)])
        self.save(compacted=join(low, high))
        return TAKEN

    def storage_append(self, _node, low, high, count, term_low, term_high, address, _length):
        first = join(low, high)
        for index in range(first, first + count):
            _, length = ENTRY.unpack(self.get(address, ENTRY.size))
            entry = self.get(address, ENTRY.size + align(length))
            self.db.execute("INSERT INTO log VALUES (?, ?)", [index, entry])
            address += len(entry)
        self.written = (*split(first + count - 1), term_low, term_high)
        return TAKEN

    def storage_read(self, _node, low, high, _count, into, _capacity):
        return self.put(into, self.entry(join(low, high)))  # One entry always fits. The core asks again for the rest.

    def timer_arm(self, _node, kind, delay, jitter):
        self.timers[kind] = self.now + delay + random.randint(0, jitter)

    def timer_cancel(self, _node, kind):
        self.timers.pop(kind, None)

    def machine_apply(self, _node, _low, _high, _term_low, _term_high, address, length):
        self.total += struct.unpack("<q", self.get(address, length))[0]
        return OK

    def machine_readSnapshot(self, _node, _low, _high, offset_low, offset_high, into, capacity, _witness):
        offset = join(offset_low, offset_high)
        return self.put(into, self.load("image")[offset:offset + capacity])

    def machine_writeSnapshot(self, _node, low, high, term_low, term_high, at_low, at_high, address, length, last):
        self.chunks[join(at_low, at_high):] = self.get(address, length)
        if last:
            self.received = (join(low, high), join(term_low, term_high), bytes(self.chunks))
        return OK

    def machine_reads(self, _node, low, high, _index_low, _index_high, answered):
        while self.queries and self.queries[0][0] <= join(low, high):
            _, callback = self.queries.pop(0)
            callback(self.total if answered else None)

    def observer_event(self, *_):
        pass

    # The core's exports and memory, and the database.

    def offer(self, name, *arguments):
        """Calls an export. A negative result means that the core refused the input, and is unchanged."""
        return self.core[name](self.store, self.node, *arguments)

    def call(self, name, *arguments):
        status = self.offer(name, *arguments)
        if status < 0:
            raise RuntimeError(f"{name} returned status {status}")
        return status

    def get(self, address, length):
        return bytes(self.core["memory"].read(self.store, address, address + length))

    def put(self, address, data):
        return self.core["memory"].write(self.store, data, address) if data else 0

    def field(self, field):
        offset, size = field
        return int.from_bytes(self.get(self.node + offset, size), "little")

    def into_inbox(self, data):
        if len(data) > MAX_MESSAGE:
            raise ValueError(f"{len(data)} bytes do not fit into the inbox")
        address = self.node + self.field(INBOX_OFFSET)
        return address, self.put(address, data)

    def entry(self, index):
        return self.db.execute("SELECT entry FROM log WHERE position = ?", [index]).fetchone()[0]

    def load(self, name):
        row = self.db.execute("SELECT value FROM state WHERE name = ?", [name]).fetchone()
        return row[0] if row else 0

    def save(self, **values):
        self.db.executemany("REPLACE INTO state VALUES (?, ?)", values.items())


class Cluster:
    """Stands in for three computers, their network and their clocks."""

    def __init__(self, path):
        self.engine = Engine()
        self.module = Module.from_file(self.engine, path)
        self.disks = {node_id: sqlite3.connect(":memory:") for node_id in (1, 2, 3)}
        self.hosts = {}
        self.network = []
        self.now = 0

    def start(self, *ids):
        for node_id in ids:
            self.hosts[node_id] = Host(self.engine, self.module, node_id, self.disks[node_id], self.now)

    def run_until(self, condition):
        for _ in range(2000):
            if result := condition():
                return result
            self.now += 5
            arrived, self.network = self.network, []
            for node_id, host in self.hosts.items():
                self.network += host.tick(self.now, [message for to, message in arrived if to == node_id])
        raise TimeoutError("the cluster makes no progress")

    def leader(self):
        return next((node_id for node_id, host in self.hosts.items() if host.field(ROLE) == LEADER), None)

    def count(self, times):
        for _ in range(times):
            self.run_until(lambda: any(host.add(1) for host in self.hosts.values()))

    def report(self, title, total):
        self.run_until(lambda: all(host.total >= total for host in self.hosts.values()))
        sums = []
        for host in self.hosts.values():
            host.query(sums.append)
        self.run_until(lambda: len(sums) == len(self.hosts))
        print(f"{title}:", *sums)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python3 host.py PATH/metalraft.wasm")
    random.seed(1)  # This makes the run repeatable. A real host must not do it.
    cluster = Cluster(sys.argv[1])
    cluster.start(1, 2, 3)
    cluster.count(80)
    cluster.report("committed", 80)
    crashed = cluster.leader()
    del cluster.hosts[crashed]
    cluster.count(80)
    cluster.report("after the leader's crash", 160)
    cluster.start(crashed)
    cluster.report("caught up from a snapshot", 160)
    cluster.start(1, 2, 3)
    cluster.count(1)
    cluster.report("after a restart of all", 161)
