"""The example host under partitions, lost messages and crashes, also in the middle of a tick."""

import random

import host

host.SNAPSHOT_EVERY = 15
random.seed(1)
sums = {}  # by index, as the first node computed them
installed = 0


class CheckedHost(host.Host):
    def machine_apply(self, node, index, *rest):
        status = super().machine_apply(node, index, *rest)
        assert sums.setdefault(index, self.total) == self.total, f"the nodes differ at index {index}"
        return status

    def snapshot(self, index, term, image):
        global installed
        installed += index > self.field(host.APPLIED)
        super().snapshot(index, term, image.ljust(2500))  # several chunks

    def call(self, name, *arguments):
        status = super().call(name, *arguments)
        if name == "flush" and is_faulty and random.random() < 0.003:
            raise InterruptedError
        return status


host.Host = CheckedHost
cluster = host.Cluster("node_modules/metalraft/build/metalraft.wasm")
cluster.start(1, 2, 3)
for step in range(2000):
    is_faulty = step < 1700
    isolated = step // 100 % 4 if is_faulty else 0
    cluster.now += 10
    arrived, cluster.network = cluster.network, []
    for node_id, node in cluster.hosts.items():
        if is_faulty:
            node.add(step)
        try:
            sent = node.tick(cluster.now, [message for to, message in arrived if to == node_id != isolated])
            cluster.network += [each for each in sent if node_id != isolated and random.random() > 0.05]
        except InterruptedError:
            node.db.rollback()
            cluster.start(node_id)

assert len(sums) > 200 and installed > 3, (len(sums), installed)
assert [node.total for node in cluster.hosts.values()] == [sums[max(sums)]] * 3
print("the nodes agree")
