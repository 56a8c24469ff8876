// The Go client of etcd, with its recipes, against the endpoints named. Ends with "ok", or with what was not as it should be.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func expect(isSo bool, format string, values ...any) {
	if !isSo {
		fmt.Printf(format+"\n", values...)
		os.Exit(1)
	}
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 5 * time.Second})
	expect(err == nil, "connecting: %v", err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for _, part := range []struct {
		name string
		run  func(context.Context, *clientv3.Client)
	}{{"keys", keys}, {"errors", failures}, {"watch", watch}, {"lease", lease}, {"lock", lock}, {"election", election}, {"stm", stm}, {"maintenance", maintenance}} {
		fmt.Println(part.name)
		part.run(ctx, client)
	}
	fmt.Println("ok")
}

func keys(ctx context.Context, client *clientv3.Client) {
	for i := range 20 {
		_, err := client.Put(ctx, fmt.Sprintf("keys/%02d", i), "x")
		expect(err == nil, "put: %v", err)
	}
	found, err := client.Get(ctx, "keys/", clientv3.WithPrefix(), clientv3.WithLimit(5), clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
	expect(err == nil && found.Count == 20 && len(found.Kvs) == 5 && string(found.Kvs[0].Key) == "keys/19", "get: %v %v", found, err)
	done, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version("keys/00"), "=", 1)).Then(clientv3.OpDelete("keys/", clientv3.WithPrefix())).Commit()
	expect(err == nil && done.Succeeded && done.Responses[0].GetResponseDeleteRange().Deleted == 20, "txn: %v %v", done, err)
}

func failures(ctx context.Context, client *clientv3.Client) {
	_, err := client.Put(ctx, "", "x")
	expect(errors.Is(err, rpctypes.ErrEmptyKey), "an empty key: %v", err)
	_, err = client.Get(ctx, "a", clientv3.WithRev(1<<40))
	expect(errors.Is(err, rpctypes.ErrFutureRev), "a future revision: %v", err)
	_, err = client.Put(ctx, "a", "x", clientv3.WithLease(12345))
	expect(errors.Is(err, rpctypes.ErrLeaseNotFound), "a lease that is not there: %v", err)
	put, err := client.Put(ctx, "a", "x")
	expect(err == nil, "put: %v", err)
	_, err = client.Compact(ctx, put.Header.Revision)
	expect(err == nil, "compact: %v", err)
	_, err = client.Get(ctx, "a", clientv3.WithRev(put.Header.Revision-1))
	expect(errors.Is(err, rpctypes.ErrCompacted), "a compacted revision: %v", err)
	// The member that is asked may have yet to apply the compaction: then it still has the events.
	for tries := 0; ; tries++ {
		watched := <-client.Watch(ctx, "a", clientv3.WithRev(1))
		if errors.Is(watched.Err(), rpctypes.ErrCompacted) {
			break
		}
		expect(watched.Err() == nil && tries < 50, "a watch of a compacted revision: %v", watched.Err())
		time.Sleep(20 * time.Millisecond)
	}
	_, err = client.Put(ctx, "a", strings.Repeat("x", 3<<20))
	expect(err != nil, "a value of 3 MiB was taken")
}

func watch(ctx context.Context, client *clientv3.Client) {
	first, err := client.Put(ctx, "watch/a", "0")
	expect(err == nil, "put: %v", err)
	events := client.Watch(clientv3.WithRequireLeader(ctx), "watch/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(first.Header.Revision))
	go func() {
		for i := 1; i < 200; i++ {
			client.Put(ctx, "watch/a", fmt.Sprint(i))
		}
	}()
	for seen := 0; seen < 200; {
		answer := <-events
		expect(answer.Err() == nil, "watch: %v", answer.Err())
		for _, event := range answer.Events {
			expect(string(event.Kv.Value) == fmt.Sprint(seen), "event %d is %s", seen, event.Kv.Value)
			seen++
		}
	}
	expect(client.RequestProgress(clientv3.WithRequireLeader(ctx)) == nil, "asking for progress")
	progress := <-events
	expect(progress.IsProgressNotify(), "no word of progress: %v", progress)
}

func lease(ctx context.Context, client *clientv3.Client) {
	granted, err := client.Grant(ctx, 2)
	expect(err == nil, "grant: %v", err)
	_, err = client.Put(ctx, "leased", "x", clientv3.WithLease(granted.ID))
	expect(err == nil, "put: %v", err)
	alive, err := client.KeepAliveOnce(ctx, granted.ID)
	expect(err == nil && alive.TTL == 2, "keep alive: %v %v", alive, err)
	gone := <-client.Watch(ctx, "leased", clientv3.WithFilterPut(), clientv3.WithRev(granted.Revision+1))
	expect(len(gone.Events) == 1, "the key did not go with its lease: %v", gone)
}

func lock(ctx context.Context, client *clientv3.Client) {
	var all sync.WaitGroup
	inside := 0
	for range 5 {
		all.Go(func() {
			session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
			expect(err == nil, "session: %v", err)
			defer session.Close()
			mutex := concurrency.NewMutex(session, "lock")
			expect(mutex.Lock(ctx) == nil, "lock")
			inside++
			_, err = client.Put(ctx, "inside", "x")
			expect(err == nil && inside == 1, "%d hold the lock: %v", inside, err)
			inside--
			expect(mutex.Unlock(ctx) == nil, "unlock")
		})
	}
	all.Wait()
}

func election(ctx context.Context, client *clientv3.Client) {
	session, err := concurrency.NewSession(client)
	expect(err == nil, "session: %v", err)
	defer session.Close()
	one := concurrency.NewElection(session, "election")
	expect(one.Campaign(ctx, "me") == nil, "campaign")
	leader, err := one.Leader(ctx)
	expect(err == nil && string(leader.Kvs[0].Value) == "me", "leader: %v %v", leader, err)
	expect(one.Resign(ctx) == nil, "resign")
}

func stm(ctx context.Context, client *clientv3.Client) {
	var all sync.WaitGroup
	for range 5 {
		all.Go(func() {
			_, err := concurrency.NewSTM(client, func(state concurrency.STM) error {
				state.Put("count", state.Get("count")+"x")
				return nil
			})
			expect(err == nil, "stm: %v", err)
		})
	}
	all.Wait()
	found, err := client.Get(ctx, "count")
	expect(err == nil && string(found.Kvs[0].Value) == "xxxxx", "count: %v %v", found, err)
}

func maintenance(ctx context.Context, client *clientv3.Client) {
	members, err := client.MemberList(ctx)
	expect(err == nil && len(members.Members) == len(client.Endpoints()), "members: %v %v", members, err)
	hashes := map[uint32]bool{}
	last, err := client.Get(ctx, "a")
	expect(err == nil, "get: %v", err)
	for _, member := range members.Members {
		status, err := client.Status(ctx, member.ClientURLs[0])
		expect(err == nil && status.Leader != 0, "status: %v %v", status, err)
		// Whoever answers a read has applied what was written before.
		local, err := clientv3.New(clientv3.Config{Endpoints: member.ClientURLs})
		expect(err == nil, "connecting: %v", err)
		_, err = local.Get(ctx, "a")
		expect(err == nil, "get: %v", err)
		local.Close()
		hash, err := client.HashKV(ctx, member.ClientURLs[0], last.Header.Revision)
		expect(err == nil, "hash: %v", err)
		hashes[hash.Hash] = true
	}
	expect(len(hashes) == 1, "the members have %d different hashes", len(hashes))
	alarms, err := client.AlarmList(ctx)
	expect(err == nil && len(alarms.Alarms) == 0, "alarms: %v %v", alarms, err)
}
