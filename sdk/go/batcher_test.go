package evenkeel

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// A caller may give up after its batch was refused, but before the batch is bisected. A test against a server
// cannot hit that moment.
func TestRefusalIsOnlyOfTransferSentAlone(t *testing.T) {
	for size, expected := range map[int]error{1: ErrNothingDone, 2: ErrOutcomeUnknown} {
		one := &batch{unanswered: size, isSent: true}
		for range size {
			one.entries = append(one.entries, &entry{batch: one, done: make(chan struct{})})
		}
		refusal := status.Error(codes.InvalidArgument, "message 0: unknown_ledger")
		new(batcher).ended(one, failureOf("a:1", refusal, metadata.Pairs("evenkeel-message", "0")))
		last := one.entries[size-1]
		if last.fail(one.last, context.Canceled); !errors.Is(last.err, expected) {
			t.Errorf("in a batch of %d: %v, expected %v", size, last.err, expected)
		}
	}
}
