// The examples, with etcd's Go client. Each has a bug, unless you pass --fixed.
//
//	examples retry|lock|cache [--fixed]
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func main() {
	log.SetFlags(0)
	examples := map[string]func(isFixed bool){"retry": deposits, "lock": lockedCounter, "cache": watchedCache}
	if len(os.Args) < 2 || examples[os.Args[1]] == nil {
		log.Fatal("usage: examples retry|lock|cache [--fixed]")
	}
	examples[os.Args[1]](os.Args[len(os.Args)-1] == "--fixed")
}

func connect() *clientv3.Client {
	client, err := clientv3.NewFromURLs(strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","))
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// Repeats the call until it succeeds.
func retry(call func(context.Context) error) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		err := call(ctx)
		cancel()
		if err == nil {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// A missing key counts as 0.
func readNumber(client *clientv3.Client, key string) (number int) {
	retry(func(ctx context.Context) error {
		found, err := client.Get(ctx, key)
		if err == nil && found.Count > 0 {
			number, err = strconv.Atoi(string(found.Kvs[0].Value))
		}
		return err
	})
	return number
}
