// One member of hashicorp/raft or of dragonboat, for `npm run bench -- --replicas`. Its arguments and its input are those of ../member.ts.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// One in so many clients reads the clock.
const timedClients = 16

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

// load keeps commands in flight for a while, and returns the completed ones, the seconds, and p50 and p99 in ms.
func load(m member, inFlight int, duration time.Duration) string {
	command := bytes.Repeat([]byte{7}, 128)
	var completed atomic.Int64
	var isOver atomic.Bool
	var clients sync.WaitGroup
	latencies := make([][]float64, inFlight)
	began := time.Now()
	time.AfterFunc(duration, func() { isOver.Store(true) })
	for nth := range inFlight {
		clients.Add(1)
		go func() {
			defer clients.Done()
			for !isOver.Load() {
				if nth%timedClients == 0 {
					sent := time.Now()
					must(0, m.submit(command))
					latencies[nth] = append(latencies[nth], 1000*time.Since(sent).Seconds())
				} else {
					must(0, m.submit(command))
				}
				completed.Add(1)
			}
		}()
	}
	clients.Wait()
	seconds := time.Since(began).Seconds()
	sorted := slices.Concat(latencies...)
	slices.Sort(sorted)
	return fmt.Sprint(completed.Load(), seconds, sorted[len(sorted)/2], sorted[len(sorted)*99/100])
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
		} else if input.Text() == "cpu" {
			var usage syscall.Rusage
			must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
			fmt.Println((usage.Utime.Nano() + usage.Stime.Nano()) / 1000)
		} else {
			fmt.Println(m.role())
		}
	}
}
