// Package cluster lets generated clients fail over between servers.
package cluster

import (
	"context"
	"log"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	attemptTimeout = 3 * time.Second
	retryWindow    = time.Minute
	pauseMin       = 50 * time.Millisecond
	pauseMax       = time.Second
)

var retried = []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted}

// Cluster calls its servers in turn until one answers. Generated clients take it as a connection.
type Cluster struct {
	servers []*grpc.ClientConn
	current atomic.Int64
}

// New connects to each server only when it is first called.
func New(addresses []string) (*Cluster, error) {
	c := &Cluster{}
	for _, address := range addresses {
		server, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			c.Close()
			return nil, err
		}
		c.servers = append(c.servers, server)
	}
	return c, nil
}

// Invoke sends the same request each time. After an error a write may still be booked.
func (c *Cluster) Invoke(
	ctx context.Context, method string, request, response any, options ...grpc.CallOption,
) error {
	ctx, cancel := context.WithTimeout(ctx, retryWindow)
	defer cancel()
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		at := c.current.Load()
		var trailer metadata.MD
		withTrailer := append([]grpc.CallOption{grpc.Trailer(&trailer)}, options...)
		attempt, endAttempt := context.WithTimeout(ctx, attemptTimeout)
		err := c.servers[at].Invoke(attempt, method, request, response, withTrailer...)
		endAttempt()
		if !slices.Contains(retried, status.Code(err)) {
			return err
		}
		log.Printf("%s: %s, asking the next server", c.servers[at].Target(), status.Code(err))
		c.current.CompareAndSwap(at, (at+1)%int64(len(c.servers)))
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pushback(trailer) + rand.N(pause)):
		}
	}
}

// NewStream does not retry, for only the caller knows where a broken stream has to go on.
func (c *Cluster) NewStream(
	ctx context.Context, stream *grpc.StreamDesc, method string, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return c.servers[c.current.Load()].NewStream(ctx, stream, method, options...)
}

// Close ends all connections, and the calls on them.
func (c *Cluster) Close() {
	for _, server := range c.servers {
		server.Close()
	}
}

// pushback gives the time for which an overloaded server asks to be left alone.
func pushback(trailer metadata.MD) time.Duration {
	for _, text := range trailer.Get("grpc-retry-pushback-ms") {
		if ms, err := strconv.Atoi(text); err == nil && ms > 0 {
			return time.Duration(ms) * time.Millisecond
		}
	}
	return 0
}
