package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const keys, lastKey = 20, "config/20"

func writeKeys(client *clientv3.Client) {
	for number := 1; number <= keys; number++ {
		time.Sleep(20 * time.Millisecond)
		retry(func(ctx context.Context) error {
			_, err := client.Put(ctx, fmt.Sprint("config/", number), "on")
			return err
		})
	}
}

// A cache follows a prefix. It skips the changes that a compaction has removed.
func watchedCache(isFixed bool) {
	go writeKeys(connect())
	client := connect()
	var cache map[string]string
	var start int64
	list := func(ctx context.Context) error {
		listed, err := client.Get(ctx, "config/", clientv3.WithPrefix())
		if err == nil {
			cache, start = map[string]string{}, listed.Header.Revision+1
			for _, each := range listed.Kvs {
				cache[string(each.Key)] = string(each.Value)
			}
		}
		return err
	}
	for retry(list); cache[lastKey] == ""; {
		for changes := range client.Watch(client.Ctx(), "config/", clientv3.WithPrefix(), clientv3.WithRev(start)) {
			for _, each := range changes.Events {
				cache[string(each.Kv.Key)], start = string(each.Kv.Value), each.Kv.ModRevision+1
			}
			if changes.CompactRevision != 0 && isFixed {
				retry(list)
			} else if changes.CompactRevision != 0 {
				start = changes.CompactRevision
			}
			if cache[lastKey] != "" {
				break
			}
		}
	}
	if len(cache) != keys {
		log.Fatalf("the cache lacks %d of %d keys", keys-len(cache), keys)
	}
}
