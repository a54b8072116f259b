package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

func addOne(ctx context.Context, client *clientv3.Client, isFixed bool) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(2), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Close()
	mutex := concurrency.NewMutex(session, "lock")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	txn := client.Txn(ctx)
	if isFixed {
		txn = txn.If(mutex.IsOwner())
	}
	done, err := txn.Then(clientv3.OpPut("counter", fmt.Sprint(readNumber(client, "counter")+1))).Commit()
	if err == nil && !done.Succeeded {
		return errors.New("the lock is lost")
	}
	return err
}

// Two workers add to a counter under a lock. One may write after its lease has expired.
func lockedCounter(isFixed bool) {
	finished := make(chan bool)
	work := func(client *clientv3.Client) {
		for count := 0; count < 5; count++ {
			retry(func(ctx context.Context) error { return addOne(ctx, client, isFixed) })
		}
		finished <- true
	}
	go work(connect())
	go work(connect())
	<-finished
	<-finished
	// After an error a write may have happened, so more than 10 is right too.
	if counter := readNumber(connect(), "counter"); counter < 10 {
		log.Fatalf("the counter is %d after 10 acknowledged updates", counter)
	}
}
