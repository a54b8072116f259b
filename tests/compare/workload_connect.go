// The operations "connect" and "storm" of workload.go: new TLS connections to a single endpoint.
package main

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

const connectDeadline = 2 * time.Minute

// Returns after the connection has answered a serializable get. gRPC repeats a failed attempt with its default backoff.
// Each handshake is a full one, because the TLS configuration has no session cache.
func (w *workload) newConnection() (*grpc.ClientConn, error) {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		w.dials.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	connection := must(grpc.Dial(strings.TrimPrefix(*endpoints, "https://"), grpc.WithContextDialer(dial),
		grpc.WithTransportCredentials(credentials.NewTLS(w.tls))))
	ctx, cancel := context.WithTimeout(w.ctx, connectDeadline)
	defer cancel()
	get := &pb.RangeRequest{Key: []byte(prefix), Serializable: true}
	if _, err := pb.NewKVClient(connection).Range(ctx, get, grpc.WaitForReady(true)); err != nil {
		connection.Close()
		return nil, err
	}
	return connection, nil
}

// All clients connect at once. Their connections stay open until the process ends.
func (w *workload) storm() map[string]float64 {
	var failed atomic.Int64
	var group sync.WaitGroup
	start := time.Now()
	for client := 0; client < *clients; client++ {
		group.Add(1)
		go func() {
			defer group.Done()
			if _, err := w.newConnection(); err != nil {
				failed.Add(1)
			}
		}()
	}
	group.Wait()
	return map[string]float64{"seconds": time.Since(start).Seconds(), "failed": float64(failed.Load()),
		"retries": float64(w.dials.Load() - int64(*clients))}
}
