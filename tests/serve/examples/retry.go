package main

import (
	"context"
	"fmt"
	"log"

	"go.etcd.io/etcd/clientv3"
)

// Makes ten deposits, and retries after an error. One may count twice.
func deposits(isFixed bool) {
	client := connect()
	for number := 0; number < 10; number++ {
		receipt := fmt.Sprint("account/receipts/", number)
		retry(func(ctx context.Context) error {
			balance := fmt.Sprint(readNumber(client, "account/balance") + 1)
			txn := client.Txn(ctx)
			if isFixed {
				txn = txn.If(clientv3.Compare(clientv3.Version(receipt), "=", 0))
			}
			_, err := txn.Then(clientv3.OpPut("account/balance", balance), clientv3.OpPut(receipt, "")).Commit()
			return err
		})
	}
	if balance := readNumber(client, "account/balance"); balance != 10 {
		log.Fatalf("the balance is %d, not 10", balance)
	}
}
