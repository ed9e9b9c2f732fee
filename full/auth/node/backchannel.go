package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/metrics"
	"dongne/full/internal/wait"
	"dongne/full/internal/webhook"
)

// This file delivers the logouts that the realm queues. Section numbers refer to OpenID Connect
// Back-Channel Logout 1.0, https://openid.net/specs/openid-connect-backchannel-1_0.html.
//
// A logout stays in the realm until a process reports it as finished, so it survives restarts.
// Every process delivers logouts, and no lease coordinates them. If a process sees a logout before
// another process has finished it, the app gets a duplicate, which is harmless.

const (
	logoutPollInterval = 250 * time.Millisecond
	maxLogoutBatch     = 100             // the most logouts in one FinishLogouts request
	logoutRetryPeriod  = 72 * time.Hour  // after this age, the next failure abandons a logout
	logoutTokenLife    = 2 * time.Minute // the maximum that section 4 recommends
	logoutEventClaim   = "http://schemas.openid.net/event/backchannel-logout"
)

var logoutBackoff = wait.Backoff{Min: time.Second, Max: webhook.RetryInterval}

// logoutSender sends logout tokens to apps.
type logoutSender struct {
	node   *Node
	client *webhook.Client
	wake   chan struct{} // signals that there may be pending logouts
	busy   sync.Map      // the IDs of the apps for which drainQueue is running

	delivered, rejected, failed, abandoned atomic.Uint64
}

func newLogoutSender(n *Node) *logoutSender {
	// Only administrators and operators register endpoints, and apps often have private addresses.
	const allowPrivate = true
	transport := n.config.LogoutTransport
	if transport == nil {
		transport = webhook.NewTransport(allowPrivate)
	}
	return &logoutSender{
		node:   n,
		client: webhook.NewClient(transport, allowPrivate),
		wake:   make(chan struct{}, 1),
	}
}

// run delivers logouts until ctx is canceled. Each app with pending logouts has one goroutine and
// one request in flight, so an app that is down does not delay the other apps.
func (ls *logoutSender) run(ctx context.Context) {
	var workers sync.WaitGroup
	wait.Wake(ls.wake) // for the logouts that were pending before the start
	wait.Lazily(ctx, logoutPollInterval, 0, ls.wake, func(ctx context.Context) {
		for client := range ls.backlog() {
			_, running := ls.busy.LoadOrStore(client, true)
			if running {
				continue
			}
			workers.Go(func() {
				ls.drainQueue(ctx, client)
				ls.busy.Delete(client)
				wait.Wake(ls.wake) // a logout may have been queued just before the Delete
			})
		}
	})
	workers.Wait()
	ls.client.CloseIdleConnections()
}

func (ls *logoutSender) backlog() (pending map[string]uint64) {
	ls.node.Read(func(s *realm.State) { pending = s.LogoutBacklog() })
	return pending
}

// drainQueue delivers an app's logouts until none is pending or ctx is canceled.
func (ls *logoutSender) drainQueue(ctx context.Context, client string) {
	failures := 0
	for ctx.Err() == nil {
		var batch []realm.Logout
		var endpoint realm.LogoutEndpoint
		ls.node.Read(func(s *realm.State) { batch, endpoint = s.PendingLogouts(client, maxLogoutBatch) })
		if len(batch) == 0 {
			return
		}
		// Each retry starts at a different logout, so a logout that always fails does not block the
		// rest.
		first := failures % len(batch)
		err := ls.deliverBatch(ctx, client, endpoint, slices.Concat(batch[first:], batch[:first]))
		if err == nil || ctx.Err() != nil {
			failures = 0
			continue
		}
		delay := logoutBackoff.Jitter(failures, rand.Int64N)
		failures++
		ls.node.config.Logger.Warn("back-channel logout failed",
			"client", client, "error", err, "retry_in", delay.String())
		_ = wait.Sleep(ctx, delay) // the loop checks ctx
	}
}

// deliverBatch sends logouts until one fails, and removes the finished ones from the queue.
func (ls *logoutSender) deliverBatch(ctx context.Context, client string,
	endpoint realm.LogoutEndpoint, batch []realm.Logout) error {
	finish := &realm.FinishLogouts{Client: client}
	var sendErr error
	for i, logout := range batch {
		sendErr = ls.send(ctx, client, endpoint, logout)
		if ctx.Err() != nil {
			return ctx.Err() // the batch is sent again after the restart, or by another process
		}
		if sendErr != nil {
			ls.failed.Add(1)
			finish.Sessions = append(finish.Sessions, ls.abandonOverdue(client, batch[i:])...)
			break
		}
		finish.Sessions = append(finish.Sessions, logout.Session)
	}
	if len(finish.Sessions) == 0 {
		return sendErr
	}
	if _, err := ls.node.Do(ctx, finish); err != nil {
		return errors.Join(sendErr, fmt.Errorf("record the finished logouts: %w", err))
	}
	return sendErr
}

// abandonOverdue returns the sessions whose logouts are older than logoutRetryPeriod, and logs an
// error for each. The caller removes them from the queue.
func (ls *logoutSender) abandonOverdue(client string, logouts []realm.Logout) []realm.SessionID {
	var overdue []realm.SessionID
	for _, logout := range logouts {
		if ls.node.Now().Sub(time.UnixMilli(logout.At)) < logoutRetryPeriod {
			continue
		}
		overdue = append(overdue, logout.Session)
		ls.abandoned.Add(1)
		ls.node.config.Logger.Error("back-channel logout abandoned; the app may still have the session",
			"client", client, "user", logout.User, "session", logout.Session.String())
	}
	return overdue
}

// send makes one logout request (section 2.5). It returns an error if the request should be retried.
func (ls *logoutSender) send(ctx context.Context, client string,
	endpoint realm.LogoutEndpoint, logout realm.Logout) error {
	token, err := ls.node.signLogoutToken(client, endpoint.Alg, logout)
	if err != nil {
		return err
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	body := url.Values{"logout_token": {token}}.Encode()
	outcome := ls.client.Post(ctx, endpoint.URI, header, []byte(body), ls.node.Now())
	switch {
	case outcome.Delivered():
		ls.delivered.Add(1)
	case outcome.Status == http.StatusBadRequest:
		// The status 400 means that the app itself has rejected the token (section 2.8). That is
		// not retried, because section 2.5 allows retries only for recoverable errors. Any other
		// error status is retried, because it may come from a proxy while the app is down.
		ls.rejected.Add(1)
		ls.node.config.Logger.Error("back-channel logout rejected with status 400; see the app's log",
			"client", client, "user", logout.User, "session", logout.Session.String())
	default:
		return errors.New(outcome.Explain())
	}
	return nil
}

// signLogoutToken returns a logout token (section 2.4). The "typ" in its header prevents its use as
// an access token or an ID token. Each call creates a new token ID ("jti"), because apps reject a
// repeated ID as a replay.
func (n *Node) signLogoutToken(client, alg string, logout realm.Logout) (string, error) {
	now := n.Now()
	key, err := n.signerFor(cmp.Or(alg, realm.IDAlg), now.UnixMilli())
	if err != nil {
		return "", err
	}
	var id realm.TokenID
	n.random(id[:])
	return key.SignAs("logout+jwt", must(json.Marshal(map[string]any{
		"iss":    n.config.Issuer,
		"aud":    client,
		"sub":    logout.User,
		"sid":    logout.Session.String(),
		"iat":    now.Unix(),
		"exp":    now.Add(logoutTokenLife).Unix(),
		"jti":    id.String(),
		"events": map[string]any{logoutEventClaim: struct{}{}},
	})))
}

func (ls *logoutSender) writeMetrics(w io.Writer) {
	outcomes := metrics.Counter(w, "auth_backchannel_logouts_total",
		"Back-channel logouts by outcome: delivered, rejected, failed (one attempt) or abandoned.")
	outcomes.SampleBy("outcome", map[string]uint64{
		"delivered": ls.delivered.Load(),
		"rejected":  ls.rejected.Load(),
		"failed":    ls.failed.Load(),
		"abandoned": ls.abandoned.Load(),
	})
	pending := metrics.Gauge(w, "auth_backchannel_logouts_pending",
		"Back-channel logouts that are waiting for delivery, by client.")
	pending.SampleBy("client", ls.backlog())
}
