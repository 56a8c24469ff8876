// The clients of `npm run bench -- --tls`. They load the leaders of two clusters in turn, one without TLS and one with it, and
// print a line of JSON for each pair of measurements.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	clients = 64
	keys    = 1000
	// Measurements are short, so that both of a pair find the machine equally fast.
	measurement = 400 * time.Millisecond
	// Pairs that are not printed, while the servers compile their code.
	warmUp = 4
)

var value = strings.Repeat("v", 256)

// pair has requests a second.
type pair struct {
	Name   string  `json:"name"`
	Plain  float64 `json:"plain"`
	Secure float64 `json:"secure"`
}

type request func(ctx context.Context, key string) error

func main() {
	plain := flag.String("plain", "", "host:port of the leader without TLS")
	secure := flag.String("secure", "", "host:port of the leader with TLS")
	ca := flag.String("ca", "", "the authority's certificate")
	cert := flag.String("cert", "", "a client's certificate")
	key := flag.String("key", "", "its key")
	pairs := flag.Int("pairs", 8, "pairs of measurements for each kind of request")
	flag.Parse()
	config := credentials(*ca, *cert, *key)
	for _, protocol := range flag.Args() {
		without, with := connect(protocol, *plain, nil), connect(protocol, *secure, config.Clone())
		fill(without)
		fill(with)
		compare(protocol+", writes", without.put, with.put, *pairs)
		compare(protocol+", reads", without.get, with.get, *pairs)
	}
}

func credentials(ca, cert, key string) *tls.Config {
	own, err := tls.LoadX509KeyPair(cert, key)
	check(err)
	authority, err := os.ReadFile(ca)
	check(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}}
}

// fill writes every key, so that each read finds a value.
func fill(s store) {
	together(func(client int) {
		for i := client; i < keys; i += clients {
			check(s.put(context.Background(), keyOf(i)))
		}
	})
}

// compare lets the two take turns at going first.
func compare(name string, plain, secure request, pairs int) {
	for i := -warmUp; i < pairs; i++ {
		p := pair{Name: name}
		if i%2 == 0 {
			p.Plain, p.Secure = rate(plain), rate(secure)
		} else {
			p.Secure, p.Plain = rate(secure), rate(plain)
		}
		if i >= 0 {
			check(json.NewEncoder(os.Stdout).Encode(p))
		}
	}
}

// rate measures requests a second. Each client sends the next one when it has its answer. A request that fails ends the program.
func rate(send request) float64 {
	var done atomic.Int64
	begun := time.Now()
	together(func(int) {
		for time.Since(begun) < measurement {
			check(send(context.Background(), keyOf(rand.IntN(keys))))
			done.Add(1)
		}
	})
	return float64(done.Load()) / time.Since(begun).Seconds()
}

func together(work func(client int)) {
	var group sync.WaitGroup
	for client := range clients {
		group.Go(func() { work(client) })
	}
	group.Wait()
}

func keyOf(i int) string {
	return fmt.Sprintf("key-%06d", i)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
