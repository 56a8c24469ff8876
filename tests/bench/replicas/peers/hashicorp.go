package main

import (
	"encoding/binary"
	"io"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// hashicorpCounter counts the bytes of the commands. A copy of it is its snapshot.
type hashicorpCounter struct{ bytes uint64 }

func (c *hashicorpCounter) Apply(entry *raft.Log) any {
	c.bytes += uint64(len(entry.Data))
	return c.bytes
}

func (c *hashicorpCounter) Snapshot() (raft.FSMSnapshot, error) {
	return &hashicorpCounter{c.bytes}, nil
}

func (c *hashicorpCounter) Restore(snapshot io.ReadCloser) error {
	return binary.Read(snapshot, binary.LittleEndian, &c.bytes)
}

func (c *hashicorpCounter) Persist(sink raft.SnapshotSink) error {
	must(0, binary.Write(sink, binary.LittleEndian, c.bytes))
	return sink.Close()
}

func (c *hashicorpCounter) Release() {}

type hashicorpMember struct{ node *raft.Raft }

func startHashicorp(id int, folder string, addresses []string) member {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(strconv.Itoa(id))
	config.LogOutput = io.Discard
	// The largest batches that it allows, and the election timeout of the others.
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024
	config.LeaderLeaseTimeout = time.Second
	store := must(wal.Open(folder))
	snapshots := must(raft.NewFileSnapshotStore(folder, 2, io.Discard))
	transport := must(raft.NewTCPTransport(addresses[id-1], nil, 3, 10*time.Second, io.Discard))
	var servers []raft.Server
	for at, address := range addresses {
		servers = append(servers, raft.Server{ID: raft.ServerID(strconv.Itoa(at + 1)), Address: raft.ServerAddress(address)})
	}
	node := must(raft.NewRaft(config, &hashicorpCounter{}, must(raft.NewLogCache(65536, store)), store, snapshots, transport))
	must(0, node.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
	return hashicorpMember{node}
}

// It has no forwarding, so only the leader is of interest.
func (m hashicorpMember) role() string {
	if m.node.State() == raft.Leader {
		return "leader"
	}
	return "none"
}

func (m hashicorpMember) submit(command []byte) error {
	return m.node.Apply(command, 0).Error()
}
