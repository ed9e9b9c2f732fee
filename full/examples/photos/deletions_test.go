package main

import (
	"context"
	"log/slog"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

func TestPhotosOfDeletedUsers(t *testing.T) {
	dir, auth := t.TempDir(), servetest.NewAuth(t)
	c, stop := start(t, dir)
	// Three users are named for the time at which their account is deleted:
	//
	//   - "before": before followDeletions first starts;
	//   - "live": while followDeletions runs;
	//   - "offline": while followDeletions is stopped.
	//
	// The account "disabled" is only disabled, and the auth service has no status for "unknown".
	before := upload(c.As("before"), photo(t, 10, 10, 1))
	live := upload(c.As("live"), photo(t, 10, 10, 2))
	offline := upload(c.As("offline"), photo(t, 10, 10, 3))
	disabled := upload(c.As("disabled"), photo(t, 10, 10, 4))
	shared := upload(c.As("live"), photo(t, 10, 10, 5))
	upload(c.As("unknown"), photo(t, 10, 10, 5))
	testcheck.NoError(t, stop())

	// follow runs followDeletions, and calls publish once a first position in the feed has been
	// stored. It stops followDeletions when the stored position has reached wantPosition, which is
	// the number of events that the auth service has published so far.
	follow := func(wantPosition string, publish func()) {
		getenv := environment(dir, "AUTH_URL="+auth.URL, "CLIENT_ID=photos", "CLIENT_SECRET=secret")
		config, err := readConfig(getenv)
		testcheck.NoError(t, err)
		a, err := openAlbum(t.Context(), getenv, config)
		testcheck.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { followDeletions(ctx, a, config, slog.New(slog.DiscardHandler)) })
		stored := func() string {
			got, _ := a.Position(ctx)
			return got
		}
		testwait.Eventually(t, "a position", func() bool { return stored() != "" })
		publish()
		testwait.Eventually(t, "position "+wantPosition, func() bool { return stored() == wantPosition })
		cancel()
		running.Wait()
		testcheck.NoError(t, a.Close())
	}
	auth.SetStatus("before", "deleted")
	follow("3", func() {
		auth.SetStatus("disabled", "disabled")
		auth.SetStatus("live", "deleted")
	})
	auth.SetStatus("offline", "deleted")
	follow("4", func() {})

	c, _ = start(t, dir)
	for _, path := range []string{before, live, offline} {
		c.Get(path).WantProblem(410, "photo-deleted")
	}
	c.Get(disabled).Want(200)
	c.Get(shared).Want(200)
}
