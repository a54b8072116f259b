// The operation "steady" of workload.go: writes at a fixed rate for as long as something else takes.
package main

import (
	"bufio"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const steadyDeadline = 30 * time.Second

// Starts -rate writes a second until `task` returns, and then waits for their replies. A latency counts from the time
// when the write was due, and failed writes count too, so the percentiles omit no stall.
func (w *workload) writeDuring(task func(), write func(turn int) clientv3.Op) map[string]float64 {
	var latencies []float64
	var failed float64
	var mutex sync.Mutex
	var group sync.WaitGroup
	var isOver atomic.Bool
	go func() {
		task()
		isOver.Store(true)
	}()
	start := time.Now()
	for turn := 0; turn == 0 || !isOver.Load(); turn++ {
		due := sleepUntilDue(start, turn)
		group.Add(1)
		go func(turn int) {
			defer group.Done()
			ctx, cancel := context.WithDeadline(w.ctx, due.Add(steadyDeadline))
			defer cancel()
			_, err := w.pool[turn%*connections].Do(ctx, write(turn))
			mutex.Lock()
			defer mutex.Unlock()
			latencies = append(latencies, time.Since(due).Seconds())
			if err != nil {
				failed++
			}
		}(turn)
	}
	group.Wait()
	result := summary(latencies, time.Since(start).Seconds())
	result["failed"] = failed
	return result
}

// Each line of the input ends a phase, prints the phase's result, and begins the next phase.
func (w *workload) putInPhases(input *bufio.Scanner) {
	put := func(turn int) clientv3.Op { return clientv3.OpPut(key(turn%*keys), w.value(turn, *size)) }
	for hasInput := true; hasInput; {
		report(w.writeDuring(func() { hasInput = input.Scan() }, put))
	}
}
