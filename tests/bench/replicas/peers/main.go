// One member of hashicorp/raft or of dragonboat, for `npm run bench -- --replicas`. Its arguments and its input are those of ../member.ts.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

type member interface {
	role() string
	// submit returns when the command is committed and applied on this member.
	submit(command []byte) error
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// load keeps commands in flight for a while, and returns how many were completed a second.
func load(m member, inFlight int, duration time.Duration) float64 {
	command := bytes.Repeat([]byte{7}, 128)
	var completed atomic.Int64
	var isOver atomic.Bool
	var clients sync.WaitGroup
	began := time.Now()
	time.AfterFunc(duration, func() { isOver.Store(true) })
	for range inFlight {
		clients.Add(1)
		go func() {
			defer clients.Done()
			for !isOver.Load() {
				must(0, m.submit(command))
				completed.Add(1)
			}
		}()
	}
	clients.Wait()
	return float64(completed.Load()) / time.Since(began).Seconds()
}

func main() {
	id, folder, addresses := must(strconv.Atoi(os.Args[2])), os.Args[3], os.Args[4:]
	must(0, os.MkdirAll(folder, 0o700))
	var m member
	if os.Args[1] == "hashicorp" {
		m = startHashicorp(id, folder, addresses)
	} else {
		m = startDragonboat(id, folder, addresses)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var inFlight, ms int
		if _, err := fmt.Sscanf(input.Text(), "load %d %d", &inFlight, &ms); err == nil {
			fmt.Println(load(m, inFlight, time.Duration(ms)*time.Millisecond))
		} else {
			fmt.Println(m.role())
		}
	}
}
