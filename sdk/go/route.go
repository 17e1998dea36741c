package evenkeel

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// A member that has failed rests before it is probed. That doubles if it fails again soon.
	restMin = time.Second
	restMax = 32 * time.Second
	soon    = time.Minute
	// Healthy members are probed too, since callers may give up before a frozen one fails a try.
	healthyProbeTime = 5 * time.Second
)

// route chooses the order in which a call tries the servers. Calls stay with the server that has answered
// last, unless a group that is at least as near has healthy members. Only a probe makes a member healthy,
// so no caller waits to find out whether it is back.
type route struct {
	isServing func(address string) bool
	mutex     sync.Mutex
	// Each group is shuffled, so that clients differ.
	places             []*place
	preferred, batches int
}

// place is an address in the list. A lone one is no member, and so is never probed or healthy.
type place struct {
	address                       string
	group                         int
	isMember, isHealthy, isProbed bool
	probeAt, failedAt             time.Time
	rest                          time.Duration
}

func newRoute(groups [][]string, isServing func(string) bool) *route {
	r := &route{isServing: isServing}
	for group, addresses := range groups {
		for i, drawn := range rand.Perm(len(addresses)) {
			p := &place{address: addresses[drawn], group: group, isMember: len(addresses) > 1}
			p.isHealthy = p.isMember && i == 0
			r.places = append(r.places, p)
		}
	}
	return r
}

// order gives all addresses for a call, and starts the probes that are due. Batches take turns.
// Other calls stay together, since some show one server's own view.
func (r *route) order(isBatch bool) []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	first := r.places[r.preferred]
	var healthy []*place
	for _, p := range r.places {
		if !p.isMember || p.group > first.group {
			continue
		}
		if !p.isProbed && !time.Now().Before(p.probeAt) {
			p.isProbed = true
			go r.probe(p)
		}
		if p.isHealthy && (healthy == nil || healthy[0].group == p.group) {
			healthy = append(healthy, p)
		}
	}
	if healthy != nil {
		if first = healthy[0]; isBatch {
			r.batches = (r.batches + 1) % len(healthy)
			first = healthy[r.batches]
		}
	}
	at := slices.IndexFunc(r.places, func(p *place) bool { return p.group == first.group })
	order := []*place{first}
	for _, p := range slices.Concat(healthy, r.places[at:], r.places[:at]) {
		if !slices.Contains(order, p) {
			order = append(order, p)
		}
	}
	return each(order, func(p *place) string { return p.address })
}

func (r *route) probe(p *place) {
	isServing := r.isServing(p.address)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	p.isProbed = false
	switch now := time.Now(); {
	case now.Before(p.probeAt):
		// A failure during the probe counts for more.
	case isServing:
		p.isHealthy, p.probeAt = true, now.Add(healthyProbeTime)
	default:
		p.isHealthy, p.probeAt = false, now.Add(restMin)
	}
}

func (r *route) answered(address string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if index := slices.IndexFunc(r.places, func(p *place) bool { return p.address == address }); index >= 0 {
		r.preferred = index
	}
}

// rest takes a member out of its group's turns.
func (r *route) rest(address string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, p := range r.places {
		if p.address == address && p.isHealthy {
			if p.rest = min(2*p.rest, restMax); time.Since(p.failedAt) >= soon {
				p.rest = restMin
			}
			p.isHealthy, p.failedAt, p.probeAt = false, time.Now(), time.Now().Add(p.rest)
		}
	}
}

// lost hears that a server is silent, or takes no connection.
func (r *route) lost(address string) {
	r.rest(address)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	last := r.places[r.preferred]
	standsIn := func(p *place) bool { return p.group == last.group && p.isHealthy }
	if last.address == address && !slices.ContainsFunc(r.places, standsIn) {
		r.preferred = (r.preferred + 1) % len(r.places)
	}
}
