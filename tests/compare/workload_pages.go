// The operation "pages" of workload.go: lists all keys in pages, as Kubernetes does, while keys change.
package main

import (
	"fmt"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	otherPrefix = "/registry/leases/"
	otherKeys   = 20
	stride      = 7919 // a prime, which spreads the writes over the range
)

// Each round of six turns creates, updates and deletes a key, both inside and outside the listed range.
func (w *workload) change(turn int) clientv3.Op {
	name := func(round int) string {
		if turn%2 == 0 {
			return key(round * stride % *keys)
		}
		return fmt.Sprint(otherPrefix, round%otherKeys)
	}
	round, value := turn/6, w.value(turn, *size)
	switch turn % 3 {
	case 0:
		return clientv3.OpPut(name(round)+"+", value)
	case 1:
		return clientv3.OpPut(name(round+1), value)
	}
	return clientv3.OpDelete(name(round))
}

// Reads pages at the revision of the first, until the list is complete or the time is over.
func (w *workload) listOnce(end time.Time) (latencies []float64, isComplete bool) {
	var revision, remaining int64
	for from := prefix; time.Now().Before(end); {
		sent := time.Now()
		page := must(w.pool[0].Get(w.ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)),
			clientv3.WithLimit(pageSize), clientv3.WithRev(revision)))
		latencies = append(latencies, time.Since(sent).Seconds())
		if revision == 0 {
			revision, remaining = page.Header.Revision, page.Count
		}
		expect(page.Count == remaining, "a page's count is not the number of remaining keys")
		remaining -= int64(len(page.Kvs))
		if !page.More {
			expect(remaining == 0, "a list does not have as many keys as its count")
			return latencies, true
		}
		expect(len(page.Kvs) == pageSize, "a page is not full")
		from = string(page.Kvs[pageSize-1].Key) + "\x00"
	}
	return latencies, false
}

func (w *workload) listUnderWrites() map[string]float64 {
	var latencies []float64
	var lists float64
	start := time.Now()
	writes := w.writeDuring(func() {
		for end := start.Add(time.Duration(*seconds * float64(time.Second))); time.Now().Before(end); {
			pages, isComplete := w.listOnce(end)
			latencies = append(latencies, pages...)
			if isComplete {
				lists++
			}
		}
	}, w.change)
	result := summary(latencies, time.Since(start).Seconds())
	result["lists"], result["writes_p99"], result["writes_failed"] = lists, writes["p99"], writes["failed"]
	return result
}
