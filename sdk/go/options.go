package evenkeel

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Options has the settings of a [Client]. Only Addresses or Groups is needed.
type Options struct {
	// Addresses has the servers as host:port, the nearest first.
	Addresses []string
	// Groups replaces Addresses where servers are equally near, the nearest group first. Its healthy
	// members take batches in turn, and the client goes farther only while all of them fail.
	Groups [][]string
	// ClusterID makes servers of other clusters refuse the client. The default is the cluster that answers first.
	ClusterID string
	// Timeout ends the retries of a call whose context has no deadline. The default is 60 s.
	Timeout time.Duration
	// SilenceTimeout is how long a server may say nothing before it is left for the next. The default is 1 s.
	SilenceTimeout time.Duration
	// MaxPending makes a call fail with [ErrOverloaded] while so many are unanswered. The default is 65,536.
	MaxPending int
	// TLS turns TLS on. See [LoadTLS].
	TLS *tls.Config
	// Token gives a JWT. It is asked for each new connection, as after a server has refused the last.
	Token func(context.Context) (string, error)
	// Traceparent gives the W3C traceparent of a call's context, or "".
	Traceparent func(context.Context) string
	// OnPromotion runs in a goroutine of its own. The default logs a warning.
	OnPromotion func(Promotion)
}

// Promotion tells that the cluster has a successor. Send again what was answered from ResendFrom on.
type Promotion struct {
	ClusterID, FormerClusterID string
	ResendFrom                 uint64
}

var (
	addressForm = regexp.MustCompile(`^(\[[0-9a-fA-F:.]+]|[\w.-]+):([1-9]\d{0,4})$`)
	clusterForm = regexp.MustCompile(`^([0-9a-f]{32})?$`)
	traceForm   = regexp.MustCompile(`^[0-9a-f-]{55}$`)
)

// LoadTLS reads PEM files. Without certFile and keyFile the client shows no certificate. These two
// are read again for each connection, and the first ones serve while that fails.
func LoadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13}
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return nil, invalid("tls: %v", err)
	}
	if !config.RootCAs.AppendCertsFromPEM(ca) {
		return nil, invalid("tls: %s has no certificate", caFile)
	}
	if certFile == "" && keyFile == "" {
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, invalid("tls: %v", err)
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if renewed, err := tls.LoadX509KeyPair(certFile, keyFile); err == nil {
			return &renewed, nil
		}
		return &pair, nil
	}
	return config, nil
}

func (o Options) checked() (Options, error) {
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
