package aws

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowRefreshLeavesTimeForTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := temporary(func(ctx context.Context) (Keys, time.Time, error) {
			select {
			case <-ctx.Done():
			case <-time.After(1500 * time.Millisecond):
			}
			return Keys{ID: "id", Secret: "secret"}, time.Now().Add(time.Hour), ctx.Err()
		})
		// Without valid keys, a fetch may use all of the request's time.
		for _, timeout := range []time.Duration{2 * time.Second, time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			if _, err := c.Keys(ctx); err != nil || ctx.Err() != nil {
				t.Errorf("Keys() within %v: %v, context: %v; want keys in time", timeout, err, ctx.Err())
			}
			cancel()
			time.Sleep(56 * time.Minute) // makes a refresh due
		}
	})
}
