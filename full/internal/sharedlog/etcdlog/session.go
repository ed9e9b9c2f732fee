package etcdlog

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	authenticatePath = "/v3/auth/authenticate"
	// hashTimeout is the extra time that etcd gets to check a password, because bcrypt is slow.
	hashTimeout = 2 * time.Second
)

// errToken means that the auth token is invalid or missing. etcd has not applied the request.
var errToken = errors.New("auth token rejected")

// session holds the credentials and the auth token for an etcd with authentication.
//
// POST /v3/auth/authenticate exchanges a user and password for a token, which each request sends in
// the Authorization header (see etcd's documentation of its gRPC gateway). etcd has three errors
// for a token that it does not accept:
//
//   - "invalid auth token", if the token was unused for --auth-token-ttl (5 minutes by default), or
//     if the password has changed. The default kind of token also becomes invalid when etcd
//     restarts.
//   - "revision of auth store is old", after any change to users or roles. In etcd 3.4, the message
//     is "auth: revision in header is old".
//   - "user name is empty", if the request has no token.
//
// In all of these cases, the request was not applied (see AuthInfoFromCtx and isOpPermitted in
// etcd's source), so it is sent again with a new token.
//
// The errors "permission denied", "authentication failed" and "CommonName of client" persist until
// a setting is changed. The last one occurs because etcd's JSON gateway is itself a client of the
// etcd server, and cannot pass on the user in a client certificate (see accessController in etcd's
// source).
type session struct {
	user, password string
	renewing       chan struct{}          // a semaphore, so that one goroutine gets the token
	token          atomic.Pointer[string] // nil before the first request; "" if auth is disabled
}

func newSession(user, password string) session {
	return session{user: user, password: password, renewing: make(chan struct{}, 1)}
}

// token returns the current token, and gets one if necessary. It returns nil if no user is
// configured.
func (c *Cluster) token(ctx context.Context, endpoint string) (*string, error) {
	if token := c.session.token.Load(); token != nil || c.session.user == "" {
		return token, nil
	}
	return c.renewToken(ctx, endpoint, nil)
}

// renewToken replaces a rejected token, unless another goroutine has already done so. If it fails, the
// request that needs the token was not sent.
func (c *Cluster) renewToken(ctx context.Context, endpoint string, rejected *string) (*string, error) {
	s := &c.session
	if s.user == "" {
		return nil, fmt.Errorf("%s: %w: etcd requires authentication; add a user and password to STORE",
			endpoint, sharedlog.ErrRefused)
	}
	select {
	case s.renewing <- struct{}{}:
		defer func() { <-s.renewing }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: %w: %w", endpoint, errUnsent, ctx.Err())
	}
	if token := s.token.Load(); token != rejected {
		return token, nil
	}
	var reply struct {
		Token string `json:"token"`
	}
	request := map[string]string{"name": s.user, "password": s.password}
	err := c.send(ctx, endpoint, authenticatePath, nil, encode(request), &reply)
	switch {
	case errors.Is(err, errAuthDisabled):
		reply.Token = ""
	case errors.Is(err, sharedlog.ErrRefused), misconfigured(err):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: cannot get an auth token: %w", errUnsent, err)
	}
	s.token.Store(&reply.Token)
	return &reply.Token, nil
}
