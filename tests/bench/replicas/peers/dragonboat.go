package main

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/statemachine"
)

const shard = 1

// dragonboatCounter counts the bytes of the commands.
type dragonboatCounter struct{ bytes uint64 }

func (c *dragonboatCounter) Update(entry statemachine.Entry) (statemachine.Result, error) {
	c.bytes += uint64(len(entry.Cmd))
	return statemachine.Result{Value: c.bytes}, nil
}

func (c *dragonboatCounter) Lookup(any) (any, error) { return c.bytes, nil }

func (c *dragonboatCounter) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	return binary.Write(w, binary.LittleEndian, c.bytes)
}

func (c *dragonboatCounter) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	return binary.Read(r, binary.LittleEndian, &c.bytes)
}

func (c *dragonboatCounter) Close() error { return nil }

type dragonboatMember struct {
	id   uint64
	host *dragonboat.NodeHost
	// Its fastest kind, which does not detect repeated commands.
	session *client.Session
}

func startDragonboat(id int, folder string, addresses []string) member {
	for _, name := range []string{"raft", "raftpb", "rsm", "transport", "dragonboat", "logdb", "config", "pebblekv", "settings"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	members := map[uint64]string{}
	for at, address := range addresses {
		members[uint64(at+1)] = address
	}
	host := must(dragonboat.NewNodeHost(config.NodeHostConfig{NodeHostDir: folder, RTTMillisecond: 100, RaftAddress: addresses[id-1]}))
	create := func(uint64, uint64) statemachine.IStateMachine { return &dragonboatCounter{} }
	must(0, host.StartReplica(members, false, create, config.Config{
		ReplicaID: uint64(id), ShardID: shard, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
		SnapshotEntries: 100_000, CompactionOverhead: 10_000,
	}))
	return dragonboatMember{uint64(id), host, host.GetNoOPSession(shard)}
}

func (m dragonboatMember) role() string {
	leader, _, isKnown, err := m.host.GetLeaderID(shard)
	switch {
	case err != nil || !isKnown:
		return "none"
	case leader == m.id:
		return "leader"
	}
	return "follower"
}

func (m dragonboatMember) submit(command []byte) error {
	request, err := m.host.Propose(m.session, command, 30*time.Second)
	if err != nil {
		return err
	}
	defer request.Release()
	if result := <-request.ResultC(); !result.Completed() {
		return errors.New("a command was not completed")
	}
	return nil
}
