package store_test

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

func TestShareCheckpoint(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		ctx := t.Context()
		writer := startProcess(t, newStore(), "ledger", newClock())
		writer.write(t, 2)
		remote := writer.engine.(checkpoint.Remote)
		if err := remote.FetchCheckpoint(ctx, io.Discard); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("FetchCheckpoint before the first upload: %v, want ErrAbsent", err)
		}
		for i, content := range []string{"first", "second"} {
			slot := uint64(i + 1)
			wanted, err := remote.WantsCheckpoint(ctx, sharedlog.Position{Slot: slot}, 5)
			must(t, err)
			// The first checkpoint is always wanted. The second is too close to the first to be
			// due.
			if wanted != (slot == 1) {
				t.Errorf("WantsCheckpoint at slot %d = %v, want true only at slot 1", slot, wanted)
			}
			read := func() io.Reader { return strings.NewReader(content) }
			logger := slog.New(slog.DiscardHandler)
			must(t, remote.ShareCheckpoint(ctx, logger, slot, int64(len(content)), read))
		}

		log, _, err := newStore().Log(ctx, "ledger")
		must(t, err)
		defer log.Close()
		var got strings.Builder
		must(t, log.(checkpoint.Remote).FetchCheckpoint(ctx, &got))
		if got.String() != "second" {
			t.Errorf("another process fetched %q, want the newest checkpoint", got.String())
		}
		// A checkpoint must not be visible as a snapshot, because released versions would try to
		// restore it and fail.
		if _, err := log.(live.SnapshotStore).LoadSnapshot(ctx); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("LoadSnapshot: %v, want ErrAbsent", err)
		}
	})
}

func TestCheckpointIsDueBySize(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		ctx, logger := t.Context(), slog.New(slog.DiscardHandler)
		writer := startProcess(t, newStore(), "ledger", newClock())
		writer.write(t, 3)
		remote := writer.engine.(checkpoint.Remote)
		read := func() io.Reader { return strings.NewReader(strings.Repeat("x", 100)) }
		must(t, remote.ShareCheckpoint(ctx, logger, 2, 100, read))
		for _, c := range []struct {
			slot uint64
			size int64
			want bool
		}{{3, 124, false}, {3, 125, true}, {2, 200, false}, {1, 200, false}} {
			got, err := remote.WantsCheckpoint(ctx, sharedlog.Position{Slot: c.slot}, c.size)
			if err != nil || got != c.want {
				t.Errorf("WantsCheckpoint(slot %d, %d) = %v, %v; want %v", c.slot, c.size, got, err, c.want)
			}
		}
		err := remote.ShareCheckpoint(ctx, logger, 3, 64<<30, read)
		if err == nil || !strings.Contains(err.Error(), "the maximum") {
			t.Errorf("ShareCheckpoint with 64 GiB: %v, want an error about the maximum", err)
		}
	})
}
