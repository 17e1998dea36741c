package evenkeel

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// restMin and restMax bound the cooldown of a failed group member, after which it is probed. The cooldown
	// doubles if the member fails again within the time `soon`.
	restMin = time.Second
	restMax = 32 * time.Second
	soon    = time.Minute
	// healthyProbeTime is the interval between probes of a healthy group member. Callers may give up before an
	// attempt at a frozen member fails, so failures alone would not reveal it.
	healthyProbeTime = 5 * time.Second
)

// route chooses the order in which a call tries the servers. Calls stay with the server that answered last,
// unless a group that is at least as near has healthy members. Only a background probe marks a member healthy
// again, so no caller waits to find out whether it is back.
type route struct {
	isServing func(address string) bool
	mutex     sync.Mutex
	// targets has all servers, the nearest group first. Each group is shuffled, to spread the clients.
	targets            []*target
	preferred, batches int
}

// target is a configured server. One that is alone in its group is not a member, and is never probed or
// marked healthy.
type target struct {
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
			p := &target{address: addresses[drawn], group: group, isMember: len(addresses) > 1}
			p.isHealthy = p.isMember && i == 0
			r.targets = append(r.targets, p)
		}
	}
	return r
}

// order returns all addresses in the order for one call to try, and starts the probes that are due. Batches
// go round-robin to the healthy members. Other calls stay with one server, because some return that server's
// own view.
func (r *route) order(isBatch bool) []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	first := r.targets[r.preferred]
	var healthy []*target
	for _, p := range r.targets {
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
	at := slices.IndexFunc(r.targets, func(p *target) bool { return p.group == first.group })
	order := []*target{first}
	for _, p := range slices.Concat(healthy, r.targets[at:], r.targets[:at]) {
		if !slices.Contains(order, p) {
			order = append(order, p)
		}
	}
	return each(order, func(p *target) string { return p.address })
}

func (r *route) probe(p *target) {
	isServing := r.isServing(p.address)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	p.isProbed = false
	switch now := time.Now(); {
	case now.Before(p.probeAt):
		// A call's failure during the probe overrides the probe's result.
	case isServing:
		p.isHealthy, p.probeAt = true, now.Add(healthyProbeTime)
	default:
		p.isHealthy, p.probeAt = false, now.Add(restMin)
	}
}

func (r *route) answered(address string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if index := slices.IndexFunc(r.targets, func(p *target) bool { return p.address == address }); index >= 0 {
		r.preferred = index
	}
}

// rest takes a failed member out of its group's rotation for a cooldown.
func (r *route) rest(address string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, p := range r.targets {
		if p.address == address && p.isHealthy {
			if p.rest = min(2*p.rest, restMax); time.Since(p.failedAt) >= soon {
				p.rest = restMin
			}
			p.isHealthy, p.failedAt, p.probeAt = false, time.Now(), time.Now().Add(p.rest)
		}
	}
}

// lost records that a server is silent or accepts no connection, so that calls prefer another.
func (r *route) lost(address string) {
	r.rest(address)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	last := r.targets[r.preferred]
	standsIn := func(p *target) bool { return p.group == last.group && p.isHealthy }
	if last.address == address && !slices.ContainsFunc(r.targets, standsIn) {
		r.preferred = (r.preferred + 1) % len(r.targets)
	}
}
