// One workload of the benchmarks, through etcd's Go client. It fills the store, opens its watchers and
// connections, prints a line, and waits for one. Then it measures, prints the result as JSON, and ends with its input.
// workload_connect.go, workload_pages.go and workload_steady.go are parts of this program.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"
)

const (
	prefix    = "/registry/pods/ns/"
	pageSize  = 500
	fillBytes = 4096
	fillBatch = 64
	deadline  = 2 * time.Second // with -rate
)

var (
	endpoints       = flag.String("endpoints", "", "separated by commas")
	caFile          = flag.String("cacert", "", "for TLS")
	certFile        = flag.String("cert", "", "for TLS")
	keyFile         = flag.String("key", "", "for TLS")
	operation       = flag.String("operation", "put", "put, get, swap, list, delete, lease, connect, storm, steady or pages")
	clients         = flag.Int("clients", 1, "requests in progress")
	size            = flag.Int("size", 100, "of a value")
	keys            = flag.Int("keys", 5120, "in the store")
	watchers        = flag.Int("watchers", 0, "of all keys")
	prevKV          = flag.Bool("prev_kv", true, "whether events have the previous value")
	streams         = flag.Int("streams", 1, "on each connection, which the watchers share")
	backlog         = flag.Int("backlog", 0, "clients wait while the watchers lag by more requests than this; 0: never")
	idleWatchers    = flag.Int("idle_watchers", 0, "each of a prefix that nobody writes")
	connections     = flag.Int("connections", 3, "to each endpoint, which the clients share")
	idleConnections = flag.Int("idle_connections", 0, "to each endpoint")
	seconds         = flag.Float64("seconds", 5, "of the measurement")
	rate            = flag.Float64("rate", 0, "puts a second, which do not wait for each other and may fail")
	warmUp          = flag.Float64("warm_up", 0, "with -rate: the seconds before the measurement")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func expect(holds bool, what string) {
	if !holds {
		log.Fatal("wrong result: ", what)
	}
}

type workload struct {
	ctx       context.Context
	pool      []*clientv3.Client
	noise     string
	revisions []int64 // of each key
	events    atomic.Int64
	completed atomic.Int64 // requests of closedLoop
	dials     atomic.Int64 // attempts of newConnection
	tls       *tls.Config
}

func key(number int) string { return fmt.Sprintf("%s%06d", prefix, number) }

func (w *workload) value(number, size int) string { return w.noise[number%fillBytes:][:size] }

func (w *workload) connect() {
	quiet := zap.NewProductionConfig() // or it warns of each refused put
	quiet.Level.SetLevel(zap.ErrorLevel)
	config := clientv3.Config{Endpoints: strings.Split(*endpoints, ","), LogConfig: &quiet}
	if *caFile != "" {
		files := transport.TLSInfo{TrustedCAFile: *caFile, CertFile: *certFile, KeyFile: *keyFile}
		w.tls = must(files.ClientConfig())
		config.TLS = w.tls
	}
	for len(w.pool) < *connections+*idleConnections {
		client := must(clientv3.New(config))
		must(client.Get(w.ctx, prefix))
		w.pool = append(w.pool, client)
	}
}

func (w *workload) fill() {
	bytes := *size
	if bytes > fillBytes {
		bytes = fillBytes
	}
	for len(w.revisions) < *keys {
		var puts []clientv3.Op
		for number := len(w.revisions); number < *keys && len(puts) < fillBatch; number++ {
			puts = append(puts, clientv3.OpPut(key(number), w.value(number, bytes)))
		}
		revision := must(w.pool[0].Txn(w.ctx).Then(puts...).Commit()).Header.Revision
		for range puts {
			w.revisions = append(w.revisions, revision)
		}
	}
}

func (w *workload) watch(number int, watched string) {
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithCreatedNotify(),
		clientv3.WithRev(w.revisions[*keys-1] + 1)}
	if *prevKV {
		options = append(options, clientv3.WithPrevKV())
	}
	// The client opens one stream for each distinct metadata.
	ctx := metadata.AppendToOutgoingContext(w.ctx, "stream", fmt.Sprint(number / *connections % *streams))
	responses := w.pool[number%*connections].Watch(ctx, watched, options...)
	<-responses
	go func() {
		for response := range responses {
			w.events.Add(int64(must(len(response.Events), response.Err())))
		}
	}()
}

func (w *workload) request(client *clientv3.Client, turn int) {
	number := turn % *keys
	name, value := key(number), w.value(turn, *size)
	switch *operation {
	case "put":
		must(client.Put(w.ctx, name, value))
	case "get":
		expect(len(must(client.Get(w.ctx, name)).Kvs) == 1, "a key is missing")
	case "swap":
		unchanged := clientv3.Compare(clientv3.ModRevision(name), "=", w.revisions[number])
		reply := must(client.Txn(w.ctx).If(unchanged).Then(clientv3.OpPut(name, value)).Else(clientv3.OpGet(name)).Commit())
		expect(reply.Succeeded, "a key has another revision")
		w.revisions[number] = reply.Header.Revision
	case "list":
		page := must(client.Get(w.ctx, key(number%(*keys-pageSize)), clientv3.WithLimit(pageSize),
			clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix))))
		expect(len(page.Kvs) == pageSize, "a page is not full")
	case "delete":
		expect(must(client.Delete(w.ctx, name)).Deleted == 1, "a key is missing")
		must(client.Put(w.ctx, name, value))
	case "lease":
		lease := must(client.Grant(w.ctx, 60)).ID
		must(client.KeepAliveOnce(w.ctx, lease))
		must(client.Revoke(w.ctx, lease))
	case "connect":
		must(w.newConnection()).Close()
	default:
		log.Fatal("unknown operation ", *operation)
	}
}

func (w *workload) awaitEvents(requests int64) {
	for must(w.events.Load(), w.ctx.Err()) < requests*int64(*watchers) {
		time.Sleep(time.Millisecond)
	}
}

// The time runs until the watchers have every event.
func (w *workload) closedLoop() map[string]float64 {
	var latencies []float64
	var mutex sync.Mutex
	var group sync.WaitGroup
	start := time.Now()
	for client := 0; client < *clients; client++ {
		group.Add(1)
		go func(client int) {
			defer group.Done()
			var own []float64
			for turn := client; time.Since(start).Seconds() < *seconds; turn += *clients {
				sent := time.Now()
				w.request(w.pool[client%*connections], turn)
				own = append(own, time.Since(sent).Seconds())
				if *backlog > 0 {
					w.awaitEvents(w.completed.Add(1) - int64(*backlog))
				}
			}
			mutex.Lock()
			defer mutex.Unlock()
			latencies = append(latencies, own...)
		}(client)
	}
	group.Wait()
	w.awaitEvents(int64(len(latencies)))
	return summary(latencies, time.Since(start).Seconds())
}

func sleepUntilDue(start time.Time, turn int) time.Time {
	due := start.Add(time.Duration(float64(turn) / *rate * float64(time.Second)))
	time.Sleep(time.Until(due))
	return due
}

// Only the puts that succeed during the measurement count.
func (w *workload) openLoop() map[string]float64 {
	var latencies []float64
	var mutex sync.Mutex
	start := time.Now()
	for turn := 0; time.Since(start).Seconds() < *warmUp+*seconds; turn++ {
		due := sleepUntilDue(start, turn)
		go func(turn int) {
			ctx, cancel := context.WithDeadline(w.ctx, due.Add(deadline))
			defer cancel()
			_, err := w.pool[turn%*connections].Put(ctx, key(turn%*keys), w.value(turn, *size))
			if err == nil && time.Since(start).Seconds() >= *warmUp {
				mutex.Lock()
				defer mutex.Unlock()
				latencies = append(latencies, time.Since(due).Seconds())
			}
		}(turn)
	}
	mutex.Lock()
	defer mutex.Unlock()
	return summary(latencies, time.Since(start).Seconds()-*warmUp)
}

func summary(latencies []float64, elapsed float64) map[string]float64 {
	count := len(latencies)
	result := map[string]float64{"count": float64(count), "seconds": elapsed}
	if count > 0 {
		sort.Float64s(latencies)
		result["median"], result["p99"] = latencies[count/2], latencies[count*99/100]
		result["max"] = latencies[count-1]
	}
	return result
}

func report(result map[string]float64) { fmt.Println(string(must(json.Marshal(result)))) }

func main() {
	flag.Parse()
	if *keys%*clients != 0 {
		log.Fatal("-keys must be a multiple of -clients, so that each client has its own keys")
	}
	patience := time.Duration(*seconds+180)*time.Second + time.Duration(*keys)*time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	noise := make([]byte, *size+fillBytes)
	must(rand.Read(noise))
	w := &workload{ctx: ctx, noise: string(noise)}
	w.connect()
	w.fill()
	for number := 0; number < *watchers; number++ {
		w.watch(number, prefix)
	}
	for number := 0; number < *idleWatchers; number++ {
		w.watch(number, key(number%*keys)+"/")
	}
	input := bufio.NewScanner(os.Stdin)
	fmt.Println("ready")
	input.Scan()
	switch {
	case *operation == "storm":
		report(w.storm())
	case *operation == "steady":
		w.putInPhases(input)
	case *operation == "pages":
		report(w.listUnderWrites())
	case *rate > 0:
		report(w.openLoop())
	default:
		report(w.closedLoop())
	}
	input.Scan()
	os.Exit(0) // before the watchers see their context end
}
