package notify

import (
	"context"
	"errors"
	"fmt"

	"dongne/internal/sharedlog/store"
)

// OpenIn is Open with logs in a store, "notify" and "notify-webhooks". The caller runs the
// store's Watch, which trims them if they are shared.
func OpenIn(ctx context.Context, s *store.Store, config Config) (*Notifier, error) {
	log, _, err := s.Log(ctx, "notify", store.Trim)
	if err != nil {
		return nil, fmt.Errorf("notify: open log: %w", err)
	}
	webhooks, _, err := s.Log(ctx, "notify-webhooks", store.Trim) // "webhooks" are pay's
	if err != nil {
		return nil, errors.Join(fmt.Errorf("notify: open webhook log: %w", err), log.Close())
	}
	config.Log, config.Webhooks = log, webhooks
	config.OldFormat = func() bool { return s.Format() < 2 }
	n, err := Open(ctx, config)
	if err != nil {
		return nil, errors.Join(err, log.Close(), webhooks.Close())
	}
	return n, nil
}
