// A configuration watcher, with etcd's own Go client. Prints the settings under config/ as one line
// of JSON, and again after each revision that changes them.
//
//	configuration ENDPOINTS
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// Returns when the member has lost the leader, or the next revision is compacted.
func follow(client *clientv3.Client) {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
	defer cancel()
	found, err := client.Get(ctx, "config/", clientv3.WithPrefix())
	if err != nil {
		return
	}
	out, settings := json.NewEncoder(os.Stdout), map[string]string{}
	for _, each := range found.Kvs {
		settings[string(each.Key)] = string(each.Value)
	}
	out.Encode(settings)
	from := clientv3.WithRev(found.Header.Revision + 1)
	for news := range client.Watch(ctx, "config/", clientv3.WithPrefix(), from) {
		for i, event := range news.Events {
			settings[string(event.Kv.Key)] = string(event.Kv.Value)
			if event.Type == clientv3.EventTypeDelete {
				delete(settings, string(event.Kv.Key))
			}
			if i+1 == len(news.Events) || news.Events[i+1].Kv.ModRevision != event.Kv.ModRevision {
				out.Encode(settings)
			}
		}
	}
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	for {
		follow(client)
		time.Sleep(100 * time.Millisecond)
	}
}
