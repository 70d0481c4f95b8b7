// raft_locks: clients take and release a lock each, and wait for every answer.
// It prints the pairs a second, and in all.  With redis, the requests are those
// of redis-py's Lock.  With etcd it is the Mutex of etcd's client, whose lease
// is granted beforehand.
//
//	raft_locks redis|etcd HOST:PORT CLIENTS DURATION
package main

import (
	"bufio"
	"context"
	"crypto/sha1"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const release = `if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('del', KEYS[1])
return 1`

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func redis(address, key string) func() {
	conn, err := net.Dial("tcp", address)
	must(err)
	in := bufio.NewReader(conn)
	request := func(want string, words ...string) func() {
		text := fmt.Sprintf("*%d\r\n", len(words))
		for _, word := range words {
			text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
		}
		return func() {
			_, err := conn.Write([]byte(text))
			must(err)
			if got, _ := in.ReadString('\n'); got != want+"\r\n" {
				log.Fatalf("%s: %q", words[0], got)
			}
		}
	}
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(release)))
	token := sha[:32]
	request(":0", "EVAL", release, "1", key, token)()
	lock := request("+OK", "SET", key, token, "NX", "PX", "60000")
	unlock := request(":1", "EVALSHA", sha, "1", key, token)
	return func() { lock(); unlock() }
}

func etcd(address, key string) func() {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	must(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(600))
	must(err)
	mutex := concurrency.NewMutex(session, key)
	return func() {
		must(mutex.Lock(context.Background()))
		must(mutex.Unlock(context.Background()))
	}
}

func main() {
	connect := map[string]func(string, string) func(){"redis": redis, "etcd": etcd}
	clients, err := strconv.Atoi(os.Args[3])
	must(err)
	duration, err := time.ParseDuration(os.Args[4])
	must(err)
	pairs := make([]func(), clients)
	for i := range pairs {
		pairs[i] = connect[os.Args[1]](os.Args[2], fmt.Sprint("lock", i))
	}
	begin, counts, all := time.Now(), make(chan int), 0
	for _, pair := range pairs {
		go func(pair func()) {
			count := 0
			for ; time.Since(begin) < duration; count++ {
				pair()
			}
			counts <- count
		}(pair)
	}
	for range pairs {
		all += <-counts
	}
	fmt.Printf("%.0f %d\n", float64(all)/time.Since(begin).Seconds(), all)
}
