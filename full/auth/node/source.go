package node

import (
	"context"
	"errors"
	"io"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/metrics"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// source implements verify.Source for auth's own verifier. Other services fetch the keys and
// revocations over HTTP, but this source reads them directly from the node.
type source struct{ *Node }

// Metadata implements verify.Source.
func (s source) Metadata(context.Context) (string, error) { return s.config.Issuer, nil }

// Keys implements verify.Source.
func (s source) Keys(context.Context) (token.Set, time.Duration, error) {
	set, err := s.Node.Keys()
	return set, s.config.KeyCache, err
}

// Access implements verify.APIKeys.
func (s source) Access(ctx context.Context, apiKey string) (string, time.Duration, error) {
	pair, err := s.Refresh(ctx, apiKey, Requester{})
	if errors.Is(err, ErrGrant) {
		err = verify.ErrAPIKey
	}
	return pair.Access, time.Duration(pair.Expires) * time.Second, err
}

// Follow implements verify.Source.
func (s source) Follow(ctx context.Context, after uint64, emit func(verify.Event)) error {
	for {
		delta := s.RevocationsAfter(after)
		if delta.Reset {
			emit(verify.Event{Kind: verify.Reset})
		}
		for _, revocation := range delta.Items {
			kind := verify.SessionRevoked
			if revocation.Kind == realm.RevokedToken {
				kind = verify.TokenRevoked
			}
			emit(verify.Event{
				Kind:    kind,
				Seq:     revocation.Seq,
				ID:      revocation.Text(),
				Expires: time.UnixMilli(revocation.Expires),
			})
		}
		after = delta.Seq
		if delta.Complete {
			emit(verify.Event{Kind: verify.Alive, Seq: after})
		}
		select {
		case <-delta.More:
		case <-delta.Alive:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Metrics writes the node's metrics in the Prometheus text format.
func (n *Node) Metrics(w io.Writer) {
	var c realm.Counts
	n.Read(func(s *realm.State) { c = s.Counts() })
	metrics.Gauge(w, "auth_users", "Users.").Sample(c.Users)
	metrics.Gauge(w, "auth_sessions", "Active sessions.").Sample(c.Sessions)
	metrics.Gauge(w, "auth_keys", "Signing keys that are published or pending.").Sample(c.Keys)
	metrics.Gauge(w, "auth_revocations",
		"Revocations whose tokens may not have expired yet.").Sample(c.Revocations)
	metrics.Gauge(w, "auth_legacy_tokens", "Imported legacy tokens.").Sample(c.Legacy)
	rejected := metrics.Counter(w, "auth_clients_refused_total",
		"Client authentications that failed because of a wrong ID or secret.")
	rejected.Sample(n.clientFailures.total.Load())
	s := n.Shadow()
	shadow := metrics.Counter(w, "auth_shadow_total",
		"Token comparisons in the shadow stage of a migration, by outcome.")
	shadow.SampleBy("outcome", map[string]uint64{
		"same":        s.Same,
		"only_legacy": s.OnlyLegacy,
		"only_new":    s.OnlyNew,
		"other_user":  s.OtherUser,
	})
	n.logouts.writeMetrics(w)
	n.config.Sender.Metrics(w)
	n.logs().Metrics(w)
	n.store.Metrics(w)
}
