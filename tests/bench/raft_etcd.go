// raft_etcd: puts and gets on etcd by so many clients at once, each waiting for
// its answer, as redis-benchmark does for raftnode.  The clients share up to
// eight connections, as the goroutines of an application do; gRPC then sends
// many requests with one system call.
//
//	raft_etcd ENDPOINTS put|get|sget CLIENTS REQUESTS
//
// For https, SSL_CERT_FILE names the authority.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const maxConnections = 8

func main() {
	endpoints := strings.Split(os.Args[1], ",")
	what := os.Args[2]
	clients, _ := strconv.Atoi(os.Args[3])
	requests, _ := strconv.Atoi(os.Args[4])
	each := requests / clients
	value := strings.Repeat("x", 100)

	var secure *tls.Config
	if strings.HasPrefix(endpoints[0], "https:") {
		secure = &tls.Config{}
	}
	connections := clients
	if connections > maxConnections {
		connections = maxConnections
	}
	conns := make([]*clientv3.Client, connections)
	for i := range conns {
		c, err := clientv3.New(clientv3.Config{
			Endpoints:   endpoints[i%len(endpoints) : i%len(endpoints)+1],
			DialTimeout: 5 * time.Second,
			TLS:         secure,
		})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		conns[i] = c
		if _, err := c.Get(context.Background(), "k"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	took := make([][]time.Duration, clients)
	var wg sync.WaitGroup
	begin := time.Now()
	for i := 0; i < clients; i++ {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			conn := conns[i%connections]
			for j := 0; j < each; j++ {
				var err error
				t := time.Now()
				key := fmt.Sprintf("key%d", (i*each+j)%10000)
				switch what {
				case "put":
					_, err = conn.Put(context.Background(), key, value)
				case "get":
					_, err = conn.Get(context.Background(), key)
				default:
					_, err = conn.Get(context.Background(), key,
						clientv3.WithSerializable())
				}
				if err != nil {
					fmt.Fprintln(os.Stderr, err)
					os.Exit(1)
				}
				took[i] = append(took[i], time.Since(t))
			}
		}(i)
	}
	wg.Wait()
	all := time.Since(begin)
	var flat []time.Duration
	for _, t := range took {
		flat = append(flat, t...)
	}
	sort.Slice(flat, func(a, b int) bool { return flat[a] < flat[b] })
	fmt.Printf("%.0f %.3f %.3f\n", float64(len(flat))/all.Seconds(),
		float64(flat[len(flat)/2].Microseconds())/1000,
		float64(flat[len(flat)*99/100].Microseconds())/1000)
}
