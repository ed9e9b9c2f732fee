package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	refreshMargin = 5 * time.Minute  // how long before their expiry keys are refreshed
	refreshPause  = 10 * time.Second // between refresh attempts, while the old keys are valid
	fetchTimeout  = 5 * time.Second
)

// A fetchFunc requests temporary keys from a provider.
type fetchFunc func(context.Context) (keys Keys, expires time.Time, err error)

// Credentials provides valid keys, and refreshes temporary keys before they expire. It is safe for
// concurrent use.
type Credentials struct {
	fetch    fetchFunc     // nil for static keys
	fetching chan struct{} // a semaphore, so that only one goroutine fetches

	mu      sync.Mutex // guards the fields below
	keys    Keys
	expires time.Time
	retryAt time.Time // valid keys are not refreshed before this time
}

// Static returns credentials that always provide the given keys.
func Static(k Keys) *Credentials { return &Credentials{keys: k} }

func temporary(fetch fetchFunc) *Credentials {
	return &Credentials{fetch: fetch, fetching: make(chan struct{}, 1)}
}

// Environment returns the credentials of the first provider whose variables are set: static keys, a
// web identity, or a container endpoint. It sends no request, and fails if no provider is
// configured. EC2 instance metadata is not supported.
func Environment(getenv func(string) string) (*Credentials, error) {
	return environment(getenv, ecsEndpoint)
}

// environment is like Environment, but takes the base URL of the ECS credentials endpoint, so that
// tests can replace it.
func environment(getenv func(string) string, ecsBase string) (*Credentials, error) {
	k := Keys{
		ID:      getenv("AWS_ACCESS_KEY_ID"),
		Secret:  getenv("AWS_SECRET_ACCESS_KEY"),
		Session: getenv("AWS_SESSION_TOKEN"),
	}
	switch {
	case k.ID != "" && k.Secret != "":
		return Static(k), nil
	case k.ID != "" || k.Secret != "":
		return nil, errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set together")
	case getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return newWebIdentity(getenv)
	case getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "",
		getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "":
		return newContainer(getenv, ecsBase)
	}
	return nil, errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set; set them, " +
		"AWS_WEB_IDENTITY_TOKEN_FILE or AWS_CONTAINER_CREDENTIALS_FULL_URI, or give the ECS task a role")
}

// Keys returns valid keys. It fetches new keys if the current ones are about to expire. If that
// fetch fails, it returns the old keys until they expire. The error wraps ErrDenied if retrying
// will not help.
func (c *Credentials) Keys(ctx context.Context) (Keys, error) {
	k, fresh, valid := c.cached()
	if fresh {
		return k, nil
	}
	timeout := fetchTimeout
	// Only one goroutine fetches. The others wait for it only if the old keys have expired.
	if valid {
		select {
		case c.fetching <- struct{}{}:
		default:
			return k, nil // another goroutine is refreshing them
		}
		if deadline, ok := ctx.Deadline(); ok {
			timeout = min(timeout, time.Until(deadline)/2) // leaves time to use the old keys
		}
	} else {
		select {
		case c.fetching <- struct{}{}:
		case <-ctx.Done():
			return Keys{}, context.Cause(ctx)
		}
	}
	defer func() { <-c.fetching }()
	if k, fresh, _ := c.cached(); fresh { // another goroutine has just refreshed them
		return k, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	k, expires, err := c.fetch(ctx)
	if err == nil && (k.ID == "" || k.Secret == "" || !expires.After(time.Now())) {
		err = errors.New("the provider returned missing or expired keys")
	}
	c.mu.Lock()
	c.retryAt = time.Now().Add(refreshPause)
	if err == nil {
		c.keys, c.expires = k, expires
	}
	c.mu.Unlock()
	if k, _, valid := c.cached(); valid {
		return k, nil
	}
	return Keys{}, fmt.Errorf("aws: cannot get credentials: %w", err)
}

// cached returns the most recent keys, and their state. The keys are valid until they expire. They
// are fresh if they are valid and not yet due for a refresh.
func (c *Credentials) cached() (k Keys, fresh, valid bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fetch == nil {
		return c.keys, true, true
	}
	now := time.Now()
	valid = now.Before(c.expires)
	due := !now.Before(c.expires.Add(-refreshMargin)) && !now.Before(c.retryAt)
	return c.keys, valid && !due, valid
}

// Last returns the most recent keys without refreshing them. The caller uses them to redact secrets
// from error messages.
func (c *Credentials) Last() Keys {
	k, _, _ := c.cached()
	return k
}

// Region returns the default region. It reads the variables in the same order as the AWS SDK for
// Go v2 (config/env_config.go).
func Region(getenv func(string) string) string {
	return cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"), "us-east-1")
}
