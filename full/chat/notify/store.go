package notify

import (
	"context"
	"errors"
	"fmt"

	"dongne/full/internal/sharedlog/store"
)

// OpenInStore is like Open, but uses the logs "notify" and "notify-webhooks" of a store. If the
// store is shared, the caller must run the store's Watch method, which trims these logs.
func OpenInStore(ctx context.Context, s *store.Store, config Config) (*Notifier, error) {
	log, _, err := s.Log(ctx, "notify", store.Trim)
	if err != nil {
		return nil, fmt.Errorf("notify: open log: %w", err)
	}
	// The log's name starts with "notify-" because the pay service can use the same store, and
	// already has a log named "webhooks".
	webhooks, _, err := s.Log(ctx, "notify-webhooks", store.Trim)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("notify: open webhook log: %w", err), log.Close())
	}
	config.Log, config.Webhooks = log, webhooks
	n, err := Open(ctx, config)
	if err != nil {
		return nil, errors.Join(err, log.Close(), webhooks.Close())
	}
	return n, nil
}
