// A lock, with etcd's own Go client. Adds 1 to a counter, COUNT times, and prints each new value.
// Only the lock keeps two of these programs from losing an update.
//
//	lock ENDPOINTS COUNT
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// Repeats a step that may be repeated, while the session lasts.
func retry(session *concurrency.Session, step func(context.Context) error) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		err := step(ctx)
		cancel()
		if err == nil {
			return
		}
		select {
		case <-session.Done():
			log.Fatal("the session has ended: ", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(5))
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	for count, _ := strconv.Atoi(os.Args[2]); count > 0; count-- {
		mutex := concurrency.NewMutex(session, "lock")
		retry(session, mutex.Lock)
		value := 0
		retry(session, func(ctx context.Context) error {
			found, err := client.Get(ctx, "counter")
			if err == nil && found.Count > 0 {
				value, err = strconv.Atoi(string(found.Kvs[0].Value))
			}
			return err
		})
		time.Sleep(20 * time.Millisecond) // the work
		retry(session, func(ctx context.Context) error {
			put := clientv3.OpPut("counter", strconv.Itoa(value+1))
			done, err := client.Txn(ctx).If(mutex.IsOwner()).Then(put).Commit()
			if err == nil && !done.Succeeded {
				log.Fatal("the lock is lost")
			}
			return err
		})
		fmt.Println(value + 1)
		retry(session, mutex.Unlock)
	}
}
