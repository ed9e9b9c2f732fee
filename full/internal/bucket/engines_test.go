//go:build system

package bucket

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/bucket/s3test"
)

// backends maps the name of each implementation to a function that opens a new, empty bucket.
var backends = map[string]func(*testing.T) Bucket{
	"dir": newDirectoryBucket,
	"s3": func(t *testing.T) Bucket {
		server := s3test.Run(t, 1)
		specWithPrefix := strings.Replace(server.Spec(""), "?", "/some/prefix?", 1)
		return mustOpen(t, specWithPrefix, "", server.Getenv)
	},
}

func TestServerRejectsWrongKeyAndSkewedClock(t *testing.T) {
	server := s3test.Run(t, 1)
	b := mustOpen(t, server.Spec(""), "", func(name string) string {
		return strings.Replace(server.Getenv(name), "secret", "guess", 1)
	})
	_, err := b.Put(t.Context(), "a", nil, When{})
	if err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") {
		t.Errorf("Put with a wrong key = %v, want SignatureDoesNotMatch", err)
	}
	b = mustOpen(t, server.Spec(""), "", server.Getenv)
	b.(*s3).now = func() time.Time { return time.Now().Add(-time.Hour) }
	_, err = b.Put(t.Context(), "a", nil, When{})
	if err == nil || !strings.Contains(err.Error(), "RequestTimeTooSkewed") {
		t.Errorf("Put with a clock an hour behind = %v, want RequestTimeTooSkewed", err)
	}
}

// With a single writer, every conditional Put must succeed despite the faults, including lost
// responses.
func TestRetriesHideInjectedFaults(t *testing.T) {
	server := s3test.Run(t, 1)
	b := mustOpen(t, server.Spec("&timeout=2s"), "", server.Getenv)
	// Retry without a delay.
	b.(*s3).sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	tag := put(t, b, "number", "0", When{})
	// A fault that is listed several times is chosen more often.
	server.Fail(0.2, s3test.Busy, s3test.Broken, s3test.Lost, s3test.Lost, s3test.Lost, s3test.Lost,
		s3test.Conflict, s3test.Reset, s3test.Reset, s3test.Late)
	for i := range 30 {
		text := fmt.Sprint(i + 1)
		next, err := b.Put(t.Context(), "number", []byte(text), When{Tag: tag})
		if err != nil {
			t.Fatalf("Put(%s) = %v, want nil because there is no other writer", text, err)
		}
		data, got, err := b.Get(t.Context(), "number", 0, -1)
		if string(data) != text || got != next || err != nil {
			t.Fatalf("Get = %q, %s, %v, want %s, %s", data, got, err, text, next)
		}
		tag = next
	}
	if counts := server.Counts(); counts.Faults[s3test.Lost] == 0 {
		t.Errorf("injected faults = %v, want at least one lost response", counts.Faults)
	}
}
