package main

import (
	"context"
	"errors"
	"net/http"

	"dongne/full/internal/feed"
)

// newFollower returns a feed.Follower that reads the given service's events, and stores its
// position in the market's journal. The caller must set Handle and Resync.
func (m *market) newFollower(service, url string, httpClient *http.Client) feed.Follower {
	return feed.Follower{
		URL:    url,
		Client: httpClient,
		Log:    m.logger,
		Position: func(ctx context.Context) (position string, err error) {
			err = m.db.Fresh(ctx)
			m.db.ReadLocal(func(s *state) { position = s.Positions[service] })
			return position, err
		},
		Save: func(ctx context.Context, step feed.Step) error {
			_, err := m.propose(ctx, change{Do: opAdvance, Feed: service, Step: step})
			return err
		},
	}
}

type resyncFunc = func(ctx context.Context, guard feed.Step) error

// reportBlocked wraps resync, and logs one error when it starts to fail for a reason that needs an
// operator. The follower repeats resync until it succeeds.
func (m *market) reportBlocked(service string, resync resyncFunc) resyncFunc {
	wasBlocked := false
	return func(ctx context.Context, guard feed.Step) error {
		err := resync(ctx, guard)
		blocked := errors.Is(err, errEmptyLedger)
		if blocked && !wasBlocked {
			m.logger.Error("another service has lost data, but the market has reverted nothing yet",
				"peer", service, "error", err)
		}
		wasBlocked = blocked
		return err
	}
}
