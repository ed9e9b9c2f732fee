package store_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/testutil/testcheck"
)

func wantFormat(t *testing.T, s *store.Store, want int) {
	t.Helper()
	allowed, err := s.AllowsFormat(t.Context(), 2)
	if err != nil || allowed != (want >= 2) || s.Format() != want {
		t.Errorf("the format is %d, and AllowsFormat(2) = %v, %v; want format %d",
			s.Format(), allowed, err, want)
	}
}

func TestNewDataHasTheNewestFormat(t *testing.T) {
	wantFormat(t, mustStart(t, "file", t.TempDir(), "auth"), 3)
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/town")
		first := mustStart(t, where, t.TempDir(), "pay")
		_, err := first.Setting(t.Context(), "shards", "1")
		testcheck.NoError(t, err)
		wantFormat(t, first, 2)
		wantFormat(t, mustStart(t, where, t.TempDir(), "pay"), 2)
	})
}

func TestOlderDataKeepsItsFormatUntilConfirmed(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/town")
		confirm := func(service string) (bool, error) {
			s, err := store.Open(where, "", service)
			testcheck.NoError(t, err)
			return s.ConfirmFormat(t.Context())
		}
		if _, err := confirm("auth"); !errors.Is(err, store.ErrNoData) {
			t.Errorf("ConfirmFormat() on an empty store = %v, want ErrNoData", err)
		}
		writeUnmarked(t, where, "auth", map[string]string{"realm": "x"})
		writeUnmarked(t, where, "pay", map[string]string{store.ShardsLog: "1"})
		// Start twice. The first start writes a marker, which must not make the data look new to
		// the second start.
		mustStart(t, where, t.TempDir(), "auth")
		auth := mustStart(t, where, t.TempDir(), "auth")
		wantFormat(t, auth, 1)

		for _, want := range []bool{true, false} {
			if changed, err := confirm("auth"); changed != want || err != nil {
				t.Errorf("ConfirmFormat = %v, %v; want %v", changed, err, want)
			}
		}
		wantFormat(t, auth, 3)
		// Confirming auth does not affect pay, which has the same prefix.
		wantFormat(t, mustStart(t, where, t.TempDir(), "pay"), 1)
	})
}

func TestNewerFormatEndsTheService(t *testing.T) {
	const want = "to format 4, but this program supports only formats up to 3"
	dir := t.TempDir()
	_, err := mustStart(t, "file", dir, "auth").Setting(t.Context(), "format-auth-4", "allowed")
	testcheck.NoError(t, err)
	wantRejected(t, "file", dir, "auth", want)

	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/town")
		logger := slog.New(slog.DiscardHandler)
		err := serve.Abortable(t.Context(), func(ctx context.Context) error {
			s, err := store.Open(where, t.TempDir(), "auth")
			testcheck.NoError(t, err)
			testcheck.NoError(t, s.Await(ctx, logger))
			_, err = s.Setting(ctx, "format-auth-4", "allowed")
			testcheck.NoError(t, err)
			s.Watch(ctx, logger)
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Abortable() of the running service = %v, want %s", err, want)
		}
		_, err = startService(t, where, t.TempDir(), "auth")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Await() = %v, want %s", err, want)
		}
	})
}
