// An application for trials with faults. `usage` describes its load and its output.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"os/signal"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"google.golang.org/grpc/metadata"
)

const usage = `Usage: stock_client -endpoints URL,URL,... [OPTION...]

Runs one instance of etcd's Go client with default settings, and reports what fails. Name each member once. All must be
healthy until the line "ready". The program writes keys below /stock_client/, and leaves them there.

Operations start in rounds, whether or not earlier ones have ended. A round has one operation for each member, so the
client's rotation gives each member its share. Each member also starts with one watch stream and one lease stream.
  kind   rounds a second  what must happen within the deadline
  put    2                a put succeeds
  get    2                a linearizable get succeeds
  watch  2                the stream has delivered the newest acknowledged put of the watched key
  lease  1                the stream's lease of 5 s has no overdue renewal
  lock   1                Lock and Unlock succeed; the operations of a round compete for one new concurrency.Mutex
Only the library retries. A closed watch, a missed event and a lost lease each count as one more failed operation.
The program then opens a new watch, or takes a new lease.

A silence lasts from the start of an operation until the next success of its kind, or else until the load ends.
For watches and leases, that success must be on the same stream.

The output has one JSON object a line. Times are in seconds since "ready".
  {"event":"ready"}
  {"event":"failure","kind":"put","began":4.5,"ended":6.5,"error":"context deadline exceeded"}
  {"event":"summary","kinds":{"put":{"operations":200,"failed":1,"silence":0.5,"silence_began":4.5},...}}
The library logs to stderr. The exit status is 0 after a summary, also if operations failed.

`

const (
	leaseSeconds = 5
	// The library renews after a third of the TTL, and looks for such leases twice a second.
	renewalInterval = leaseSeconds*time.Second/3 + 500*time.Millisecond
	reopenPause     = 500 * time.Millisecond
	setUpTimeout    = 30 * time.Second
)

var (
	endpoints = flag.String("endpoints", "", "the members' client URLs, separated by commas")
	seconds   = flag.Int("seconds", 60, "of the load; SIGINT or SIGTERM ends it earlier, with a summary")
	size      = flag.Int("size", 16000, "of a put's value, in bytes")
	deadline  = flag.Duration("deadline", 2*time.Second, "of an operation")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal("stock_client: ", err)
	}
	return value
}

func emit(fields map[string]any) {
	fmt.Printf("%s\n", must(json.Marshal(fields)))
}

// A lane has the operations whose successes end each other's silence.
type lane struct {
	kind   string
	stream int
}

type journal struct {
	sync.Mutex
	origin    time.Time
	starts    map[lane][]float64
	successes map[lane][]float64 // ascending
}

func (j *journal) now() float64 {
	return float64(time.Since(j.origin).Milliseconds()) / 1000
}

func (j *journal) record(where lane, began float64, err error) {
	j.Lock()
	defer j.Unlock()
	j.starts[where] = append(j.starts[where], began)
	if err == nil {
		j.successes[where] = append(j.successes[where], j.now())
	} else {
		emit(map[string]any{"event": "failure", "kind": where.kind, "began": began, "ended": j.now(), "error": err.Error()})
	}
}

type total struct {
	Operations   int     `json:"operations"`
	Failed       int     `json:"failed"`
	Silence      float64 `json:"silence"`
	SilenceBegan float64 `json:"silence_began"`
}

// finish keeps the journal locked, so that the summary is the last line.
func (j *journal) finish(loadEnded float64) {
	j.Lock()
	kinds := map[string]total{}
	for where, starts := range j.starts {
		sum, successes := kinds[where.kind], j.successes[where]
		sum.Operations += len(starts)
		sum.Failed += len(starts) - len(successes)
		for _, began := range starts {
			ended := loadEnded
			if next := sort.SearchFloat64s(successes, began); next < len(successes) {
				ended = successes[next]
			}
			if silence := math.Round(1000*(ended-began)) / 1000; silence > sum.Silence {
				sum.Silence, sum.SilenceBegan = silence, began
			}
		}
		kinds[where.kind] = sum
	}
	emit(map[string]any{"event": "summary", "kinds": kinds})
}

// A mark is a number that only grows.
type mark struct{ atomic.Int64 }

func (m *mark) raise(to int64) {
	for old := m.Load(); old < to && !m.CompareAndSwap(old, to); old = m.Load() {
	}
}

func (m *mark) await(ctx context.Context, wanted int64) error {
	for m.Load() < wanted && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
	}
	return ctx.Err()
}

type watchStream struct {
	ctx      context.Context // its metadata selects the stream
	events   clientv3.WatchChan
	revision mark
}

type leaseStream struct {
	lessor   clientv3.Lease
	renewals <-chan *clientv3.LeaseKeepAliveResponse
	renewed  mark // in nanoseconds since the journal's origin
}

type application struct {
	client        *clientv3.Client
	members       int
	prefix, value string
	watches       []*watchStream
	leases        []*leaseStream
	sessions      []*concurrency.Session
	acknowledged  mark // the revision of the watched key
	journal       journal
}

// key 0 is the watched one.
func (a *application) key(number int) string {
	return fmt.Sprintf("%s/key/%d", a.prefix, number%a.members)
}

// onePerMember opens streams until the rotation has placed one on each member, and closes the others.
func onePerMember[T any](members int, open func() (stream T, member uint64, discard func())) (streams []T) {
	for taken := map[uint64]bool{}; len(streams) < members; {
		if stream, member, discard := open(); taken[member] {
			discard()
			time.Sleep(50 * time.Millisecond)
		} else {
			taken[member], streams = true, append(streams, stream)
		}
	}
	return streams
}

func (a *application) openWatch() (*watchStream, uint64, func()) {
	name := fmt.Sprint(time.Now().UnixNano())
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(a.client.Ctx(), "stream", name))
	stream := &watchStream{ctx: ctx, events: a.client.Watch(ctx, a.key(0), clientv3.WithCreatedNotify())}
	created := <-stream.events
	stream.revision.raise(must(created, created.Err()).Header.Revision)
	return stream, created.Header.MemberId, cancel
}

func (a *application) followWatch(number int) {
	stream, where, version := a.watches[number], lane{"watch", number}, int64(0)
	for {
		var reply clientv3.WatchResponse
		for reply = range stream.events {
			for _, event := range reply.Events {
				if event.Kv.Version != version+1 {
					a.journal.record(where, a.journal.now(), errors.New("the watch missed or repeated an event"))
				}
				version = event.Kv.Version
				stream.revision.raise(event.Kv.ModRevision)
			}
		}
		a.journal.record(where, a.journal.now(), fmt.Errorf("the watch was closed: %v", reply.Err()))
		time.Sleep(reopenPause)
		stream.revision.raise(reply.CompactRevision - 1)
		stream.events = a.client.Watch(stream.ctx, a.key(0), clientv3.WithRev(stream.revision.Load()+1))
	}
}

// openLease makes a lessor, which has a stream of its own on the client's connections.
func (a *application) openLease() (*leaseStream, uint64, func()) {
	stream := &leaseStream{lessor: clientv3.NewLease(a.client)}
	// With the grant and the stream, these calls advance the rotation by one member, so that it skips none.
	for calls := 2; calls <= a.members; calls++ {
		must(a.client.Get(a.client.Ctx(), a.key(0), clientv3.WithSerializable()))
	}
	first := <-must(stream, stream.takeLease()).renewals
	if first == nil {
		log.Fatal("stock_client: cannot renew a lease")
	}
	return stream, first.MemberId, func() { stream.lessor.Close() }
}

func (s *leaseStream) takeLease() error {
	ctx, cancel := context.WithTimeout(context.Background(), *deadline)
	defer cancel()
	lease, err := s.lessor.Grant(ctx, leaseSeconds)
	if err == nil {
		s.renewals, err = s.lessor.KeepAlive(context.Background(), lease.ID)
	}
	return err
}

func (a *application) followLease(number int) {
	for stream := a.leases[number]; ; {
		for range stream.renewals {
			stream.renewed.raise(int64(time.Since(a.journal.origin)))
		}
		a.journal.record(lane{"lease", number}, a.journal.now(), errors.New("the lease was lost"))
		for stream.takeLease() != nil {
			time.Sleep(reopenPause)
		}
	}
}

func (a *application) put(ctx context.Context, round, number int) error {
	key := a.key(round + number)
	reply, err := a.client.Put(ctx, key, a.value)
	if err == nil && key == a.key(0) {
		a.acknowledged.raise(reply.Header.Revision)
	}
	return err
}

func (a *application) get(ctx context.Context, _, number int) error {
	_, err := a.client.Get(ctx, a.key(number), clientv3.WithKeysOnly())
	return err
}

func (a *application) watch(ctx context.Context, _, number int) error {
	return a.watches[number].revision.await(ctx, a.acknowledged.Load())
}

func (a *application) lease(ctx context.Context, _, number int) error {
	return a.leases[number].renewed.await(ctx, int64(time.Since(a.journal.origin)-renewalInterval))
}

// lock waits on the watch stream of its number, so that each member has a waiter.
func (a *application) lock(ctx context.Context, round, number int) error {
	stream, _ := metadata.FromOutgoingContext(a.watches[number].ctx)
	mutex := concurrency.NewMutex(a.sessions[number], fmt.Sprintf("%s/lock/%d", a.prefix, round))
	if err := mutex.Lock(metadata.NewOutgoingContext(ctx, stream)); err != nil {
		return err
	}
	return mutex.Unlock(ctx)
}

type kind struct {
	name      string
	operation func(ctx context.Context, round, number int) error
	isStream  bool
}

// attempt does not wait beyond the deadline, although Mutex.Lock does when it cleans up.
func (a *application) attempt(what kind, round, number int, running *sync.WaitGroup) {
	defer running.Done()
	where, began, result := lane{kind: what.name}, a.journal.now(), make(chan error, 1)
	if what.isStream {
		where.stream = number
	}
	ctx, cancel := context.WithTimeout(context.Background(), *deadline)
	defer cancel()
	go func() { result <- what.operation(ctx, round, number) }()
	select {
	case err := <-result:
		a.journal.record(where, began, err)
	case <-ctx.Done():
		a.journal.record(where, began, ctx.Err())
	}
}

func (a *application) run(stop context.Context) {
	put, get, lock := kind{"put", a.put, false}, kind{"get", a.get, false}, kind{"lock", a.lock, false}
	watch, lease := kind{"watch", a.watch, true}, kind{"lease", a.lease, true}
	eachSecond := []kind{put, get, lock, watch, put, get, lease, watch}
	var running sync.WaitGroup
	for round := 0; round < *seconds*len(eachSecond) && stop.Err() == nil; round++ {
		running.Add(a.members)
		for number := 0; number < a.members; number++ {
			go a.attempt(eachSecond[round%len(eachSecond)], round, number, &running)
		}
		time.Sleep(time.Duration(round+1)*time.Second/time.Duration(len(eachSecond)) - time.Since(a.journal.origin))
	}
	loadEnded := a.journal.now()
	running.Wait()
	a.journal.finish(loadEnded)
}

func setUp(urls []string) *application {
	defer time.AfterFunc(setUpTimeout, func() {
		log.Fatalf("stock_client: cannot reach %d different members within %v", len(urls), setUpTimeout)
	}).Stop()
	value := make([]byte, *size)
	must(rand.Read(value))
	a := &application{client: must(clientv3.New(clientv3.Config{Endpoints: urls})), members: len(urls),
		prefix: fmt.Sprint("/stock_client/", time.Now().UnixNano()), value: string(value)}
	a.watches = onePerMember(a.members, a.openWatch)
	for range urls {
		// Sessions share one stream at any member. They outlast the load, so that its place does not matter.
		a.sessions = append(a.sessions, must(concurrency.NewSession(a.client, concurrency.WithTTL(*seconds+60))))
	}
	a.leases = onePerMember(a.members, a.openLease)
	a.journal = journal{origin: time.Now(), starts: map[lane][]float64{}, successes: map[lane][]float64{}}
	return a
}

func main() {
	log.SetFlags(0)
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	if *endpoints == "" || flag.NArg() > 0 || *seconds <= 0 || *size < 0 || *deadline <= 0 {
		flag.Usage()
		os.Exit(2)
	}
	a := setUp(strings.Split(*endpoints, ","))
	stop, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	emit(map[string]any{"event": "ready"})
	for number := 0; number < a.members; number++ {
		go a.followWatch(number)
		go a.followLease(number)
	}
	a.run(stop)
}
