package evenkeel

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync"

	"google.golang.org/grpc/metadata"
)

// servers has a client's connections, and what it knows of its cluster.
type servers struct {
	options Options
	route   *route
	// life ends when the client is closed.
	life context.Context
	// turns has an element for each call under way.
	turns chan struct{}

	mutex sync.Mutex
	// Every call names this cluster. It is empty until a server has told.
	clusterID string
	newest    map[string]*connection
	all       map[*connection]bool
}

// takeTurn waits until few enough calls are under way. It gives false if the context ends first.
func (s *servers) takeTurn(ctx context.Context) bool {
	select {
	case s.turns <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *servers) endTurn() { <-s.turns }

// use gives the open or opening connection to a server, and counts the caller among its users.
// A connection gets longer to open in later rounds.
func (s *servers) use(address string, round int) *connection {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	c := s.newest[address]
	if c == nil || !c.isUsable() {
		c = &connection{servers: s, address: address, greeted: make(chan struct{})}
		c.silence = s.options.SilenceTimeout
		c.life, c.close = context.WithCancelCause(s.life)
		s.newest[address], s.all[c] = c, true
		context.AfterFunc(c.life, func() {
			s.mutex.Lock()
			defer s.mutex.Unlock()
			delete(s.all, c)
		})
		go c.run(c.silence << min(round, 4))
	}
	c.users.Add(1)
	return c
}

// forget tells whether a retired connection has no users, and so never will.
func (s *servers) forget(c *connection) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return c.users.Load() == 0
}

// isServing tells whether a server says so in time, or a proxy refuses the question.
func (s *servers) isServing(address string) bool {
	c := s.use(address, 0)
	defer c.users.Add(-1)
	if <-c.greeted; c.refusal != nil {
		return false
	}
	f := c.probe(c.silence)
	return (f == nil || f.isFinal()) && c.health.Load() != notServing
}

func (s *servers) cluster() string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return cmp.Or(s.clusterID, "any")
}

// learn takes the headers of an answer to a call that has named the cluster sent.
func (s *servers) learn(sent string, headers metadata.MD, from *connection) {
	id := first(headers, "evenkeel-cluster")
	if id == "" {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.clusterID = cmp.Or(s.clusterID, id)
	resendFrom, err := strconv.ParseUint(first(headers, "evenkeel-resend-from"), 10, 64)
	if sent != s.clusterID || err != nil {
		return
	}
	s.clusterID = id
	go s.options.OnPromotion(Promotion{id, sent, resendFrom})
	// Answers of the former cluster count no longer.
	for c := range s.all {
		if c != from {
			c.close(errors.New("the client has followed its cluster's successor"))
		}
	}
}
