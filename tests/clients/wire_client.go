// The steps of tests/clients/wire, with etcd's Go client.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"

	"go.etcd.io/etcd/clientv3"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect(user string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], Username: user, Password: user}))
}

func together(count int, step func(int) error) {
	var group sync.WaitGroup
	for i := 0; i < count; i++ {
		group.Add(1)
		go func(i int) {
			defer group.Done()
			if err := step(i); err != nil {
				fmt.Println("error", err)
			}
		}(i)
	}
	group.Wait()
}

func follow(key string, replies clientv3.WatchChan) {
	for reply := range replies {
		must(0, reply.Err())
		fmt.Println(key, len(reply.Events), reply.Header.Revision)
	}
}

func main() {
	client, number := connect(""), must(strconv.Atoi(os.Args[3]))
	switch os.Args[2] {
	case "watch":
		go follow("busy", client.Watch(ctx, "busy"))
		quiet := client.Watch(ctx, "quiet")
		fmt.Println("ready")
		follow("quiet", quiet)
	case "history":
		follow("busy", client.Watch(ctx, "busy", clientv3.WithRev(int64(number)), clientv3.WithProgressNotify()))
	case "put":
		pool := []*clientv3.Client{client, connect(""), connect(""), connect("")}
		fmt.Println("ready")
		together(number, func(i int) error {
			_, err := pool[i%len(pool)].Put(ctx, "k", "v")
			return err
		})
	case "renew":
		lease := must(client.Grant(ctx, 600)).ID
		together(number, func(int) error {
			_, err := client.KeepAliveOnce(ctx, lease)
			return err
		})
	case "login":
		together(number, func(i int) error {
			_, err := connect(fmt.Sprint("user", i)).Get(ctx, "k")
			return err
		})
	case "members":
		fmt.Println("ready")
		reply, err := client.MemberList(ctx)
		if err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println(len(reply.Members))
		}
	}
}
