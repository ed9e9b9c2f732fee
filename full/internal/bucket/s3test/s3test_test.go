//go:build system

package s3test_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/bucket/s3test"
)

func TestFaultsHaveTheirDocumentedEffect(t *testing.T) {
	server := s3test.Run(t, 1)
	b, err := bucket.Open(server.Spec(""), "", server.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	tag, err := b.Put(t.Context(), "a", []byte("0123456789"), bucket.When{})
	if err != nil {
		t.Fatal(err)
	}
	// The Stale fault below repeats the response to this List.
	if all, err := b.List(t.Context(), ""); len(all) != 1 || err != nil {
		t.Fatalf("List = %v, %v; want one object", all, err)
	}
	server.Fail(1, s3test.WrongTag)
	if _, got, err := b.Get(t.Context(), "a", 0, -1); got == tag || err != nil {
		t.Errorf("Get with WrongTag = %s, %v; want a different tag", got, err)
	}
	server.Fail(1, s3test.Short)
	shortCtx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond) // cuts the retries short
	defer cancel()
	if data, _, err := b.Get(shortCtx, "a", 0, -1); err == nil {
		t.Errorf("Get with Short = %q, want an error", data)
	}
	server.Fail(1, s3test.Race)
	_, err = b.Put(t.Context(), "a", nil, bucket.When{Tag: tag})
	if !errors.Is(err, bucket.ErrPrecondition) {
		t.Errorf("Put with Race = %v, want ErrPrecondition", err)
	}
	if err := b.Delete(t.Context(), "a"); err != nil {
		t.Error(err)
	}
	server.Fail(1, s3test.Stale)
	if all, err := b.List(t.Context(), ""); len(all) != 1 || err != nil {
		t.Errorf("stale List = %v, %v, want the deleted object", all, err)
	}
	server.Fail(0)
	if all, err := b.List(t.Context(), ""); len(all) != 0 || err != nil {
		t.Errorf("List = %v, %v, want nothing", all, err)
	}
	counts := server.Counts()
	if counts.Requests["PUT"] != 2 || counts.Received != 10 || counts.Faults[s3test.Race] != 1 {
		t.Errorf("Counts() = %+v, want 2 PUTs, 10 bytes received and 1 Race", counts)
	}
}
