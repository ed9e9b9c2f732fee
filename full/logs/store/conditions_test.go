package store

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"dongne/full/internal/bucket"
	"dongne/full/internal/testutil/testcheck"
)

// laxBucket ignores some conditions of Put, or rejects all writes.
type laxBucket struct {
	bucket.Bucket
	ignoresAbsent, ignoresTag, readOnly bool
}

func (b laxBucket) Put(ctx context.Context, name string, data []byte, when bucket.When) (string, error) {
	if b.readOnly {
		return "", errors.New("access denied")
	}
	if b.ignoresAbsent && when.Absent || b.ignoresTag && when.Tag != "" {
		when = bucket.When{}
	}
	return b.Bucket.Put(ctx, name, data, when)
}

func TestEveryStartChecksConditionalWrites(t *testing.T) {
	files, err := bucket.Open("dir", t.TempDir(), nil)
	testcheck.NoError(t, err)
	// The starts share one bucket, which is empty only for the first.
	for i, b := range []laxBucket{
		{ignoresTag: true}, {}, {ignoresTag: true}, {ignoresAbsent: true}, {readOnly: true}, {},
	} {
		b.Bucket = files
		options := Options{Bucket: b, Remote: true, Logger: slog.New(slog.DiscardHandler)}
		_, err := openCatalog(t.Context(), &options)
		if !b.ignoresAbsent && !b.ignoresTag {
			testcheck.NoError(t, err)
		} else if err == nil || !strings.Contains(err.Error(), "ignores the PUT condition") {
			t.Errorf("start %d: openCatalog() = %v, want an error about the condition", i, err)
		}
	}
}
