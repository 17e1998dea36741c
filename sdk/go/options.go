package evenkeel

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Options has the settings of a [Client]. Only Addresses or Groups is needed.
type Options struct {
	// Addresses has the servers as host:port, the nearest first. A DNS name stands for all its addresses.
	Addresses []string
	// Groups replaces Addresses where servers are equally near, the nearest group first. Batches go round-robin
	// to a group's healthy members, and to a farther group only while all members fail.
	Groups [][]string
	// ClusterID is the id of the expected cluster. Servers of other clusters refuse the client. The default is
	// the cluster that answers first.
	ClusterID string
	// Timeout is how long a call is retried if its context has no deadline. The default is 60 s.
	Timeout time.Duration
	// SilenceTimeout is how long a server may be silent before the client fails over. The default is 1 s.
	SilenceTimeout time.Duration
	// MaxPending limits the unanswered calls. Further calls fail with [ErrOverloaded]. The default is 65,536.
	MaxPending int
	// TLS turns TLS on. See [LoadTLS].
	TLS *tls.Config
	// Token returns a JWT. It is called for each new connection, and so again after a server has refused a
	// token.
	Token func(context.Context) (string, error)
	// Traceparent returns the W3C traceparent of a call's context, or "".
	Traceparent func(context.Context) string
	// OnPromotion is called, in a goroutine of its own, when a disaster promotion has replaced the cluster. The
	// default logs a warning.
	OnPromotion func(Promotion)
	// OnFailover is called, in a goroutine of its own, when another server has answered in place of one that
	// failed, or when calls return to a nearer group. A switch within a group is no failover. The default logs
	// a warning.
	OnFailover func(from, to, reason string)
}

// Promotion reports that a successor has replaced the cluster after a disaster. The successor may have lost
// the results with a timestamp from ResendFrom on, so send those requests again.
type Promotion struct {
	ClusterID, FormerClusterID string
	ResendFrom                 uint64
}

var (
	addressForm = regexp.MustCompile(`^(\[[0-9a-fA-F:.]+]|[\w.-]+):([1-9]\d{0,4})$`)
	clusterForm = regexp.MustCompile(`^([0-9a-f]{32})?$`)
	traceForm   = regexp.MustCompile(`^[0-9a-f-]{55}$`)
)

func (o Options) checked() (Options, error) {
	o.Addresses, o.Groups = trimmed(o.Addresses), slices.Clone(o.Groups)
	for i, group := range o.Groups {
		o.Groups[i] = trimmed(group)
	}
	isBad := func(address string) bool { return !isAddress(address) }
	isBadGroup := func(group []string) bool { return len(group) == 0 || slices.ContainsFunc(group, isBad) }
	switch {
	case len(o.Groups) > 0 && len(o.Addresses) > 0:
		return o, invalid("give Addresses or Groups, but not both")
	case slices.ContainsFunc(o.Groups, isBadGroup):
		return o, invalid("Groups: %q, each must be at least one host:port", o.Groups)
	case len(o.Groups) == 0 && isBadGroup(o.Addresses):
		return o, invalid("Addresses: %q, must be at least one host:port", o.Addresses)
	case !clusterForm.MatchString(o.ClusterID):
		return o, invalid("ClusterID: %q, must be 32 hex digits in lower case", o.ClusterID)
	case o.Token != nil && o.TLS == nil:
		return o, invalid("Token: needs TLS, because anybody could read it otherwise")
	}
	if len(o.Groups) == 0 {
		o.Groups = slices.Collect(slices.Chunk(o.Addresses, 1))
	}
	o.Timeout = cmp.Or(o.Timeout, time.Minute)
	o.SilenceTimeout = cmp.Or(o.SilenceTimeout, time.Second)
	o.MaxPending = cmp.Or(o.MaxPending, 65_536)
	if min(o.Timeout, o.SilenceTimeout) < time.Millisecond || o.MaxPending < 0 {
		return o, invalid("the timeouts must be at least 1 ms, and MaxPending at least 1")
	}
	if o.OnPromotion == nil {
		o.OnPromotion = func(p Promotion) { slog.Warn("evenkeel: the cluster has a successor", "promotion", p) }
	}
	if o.OnFailover == nil {
		o.OnFailover = func(from, to, reason string) {
			slog.Warn("evenkeel: failover", "from", from, "to", to, "reason", reason)
		}
	}
	return o, nil
}

func (o *Options) traceOf(ctx context.Context) string {
	if o.Traceparent != nil {
		if trace := o.Traceparent(ctx); traceForm.MatchString(trace) {
			return trace
		}
	}
	return ""
}

func isAddress(text string) bool {
	parts := addressForm.FindStringSubmatch(text)
	if parts == nil {
		return false
	}
	_, err := strconv.ParseUint(parts[2], 10, 16)
	return err == nil
}

// trimmed returns a copy of the addresses without the white space around each.
func trimmed(addresses []string) []string {
	addresses = slices.Clone(addresses)
	for i, address := range addresses {
		addresses[i] = strings.TrimSpace(address)
	}
	return addresses
}
