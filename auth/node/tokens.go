package node

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/auth/realm"
	"dongne/internal/serve"
	"dongne/internal/sharedlog"
	"dongne/internal/token"
	"dongne/internal/verify"
)

// Errors of the token endpoints.
var (
	// ErrGrant: the token is not good for this: unknown, expired, used, revoked.
	ErrGrant = errors.New("the token is unknown, expired, used or revoked")
	// ErrClient: there is no such client, or its secret is wrong.
	ErrClient = errors.New("the client ID or secret is wrong")
	// ErrScope: more than the session, or the client, may have.
	ErrScope = errors.New("the requested scope is not allowed")
	// ErrUpstreamToken: revoking it would also revoke its subject token, which has the same jti.
	ErrUpstreamToken = errors.New(
		"an upstream token cannot be revoked; revoke the token that it was exchanged for")
	// ErrNotService: people log in to this client, and it has no tokens of its own.
	ErrNotService = errors.New("this client cannot use the grant client_credentials")
)

// A Pair is an access token and, of sessions, the refresh token for the next one.
type Pair struct {
	Access  string `json:"access_token"`
	Type    string `json:"token_type"`
	Expires int    `json:"expires_in"` // seconds
	Refresh string `json:"refresh_token,omitempty"`
	Scope   string `json:"scope,omitempty"`
	Session string `json:"session,omitempty"`
	User    string `json:"user,omitempty"`
	ID      string `json:"id_token,omitempty"`
}

// ownClient is the client_id of tokens for who logged in here, and not to a client: RFC 9068, section 2.2, wants one in every token.
const ownClient = serve.Audience

// pair returns the tokens of a session that was opened or rotated. If scope is not empty, the access
// token is narrowed to it.
func (n *Node) pair(result realm.Result, refresh realm.Token, scope []string) (Pair, error) {
	if x, _ := n.Session(result.Session); x.App() {
		return n.appPair(result, refresh, nil, scope)
	}
	groups := result.Groups // of now: what was taken away since is not in the token
	claims := token.Claims{Subject: result.User, Session: result.Session.String(), Client: ownClient, Scope: groups, Groups: groups}
	claims = narrow(claims, scope)
	if len(claims.Scope) < len(groups) {
		claims.Client = NarrowedClient
	}
	p, err := n.access(claims, result.At)
	p.Refresh, p.Session, p.User = refresh.String(), result.Session.String(), result.User
	return p, err
}

// access signs an access token as of the log's time at, in milliseconds: or as of the clock's, where some clock was ahead
// once, so that who has the right time takes the token.
func (n *Node) access(claims token.Claims, at int64) (Pair, error) {
	issued := time.UnixMilli(min(at, n.config.Now().UnixMilli()))
	var id realm.TokenID
	n.random(id[:])
	claims.Issuer, claims.ID = n.config.Issuer, id.String()
	if claims.Audience == nil {
		claims.Audience = []string{serve.Audience}
	}
	claims.Issued, claims.Expires = issued, issued.Add(realm.AccessLife)
	return n.sign(claims, at, realm.AccessLife)
}

// sign returns an access token that is valid for life, signed by the key of the log's time at.
func (n *Node) sign(claims token.Claims, at int64, life time.Duration) (Pair, error) {
	key, err := n.signing(at)
	if err != nil {
		return Pair{}, err
	}
	text, err := key.Sign(claims)
	return Pair{Access: text, Type: "Bearer", Expires: int(life / time.Second),
		Scope: strings.Join(claims.Scope, " ")}, err
}

// Refresh gives the next pair for a refresh token; ErrGrant if there is none. A client that lost the answer gets the same
// successor again until that is used, however late it comes (others do so, too: supabase.com/docs/guides/auth/sessions, on reuse
// detection). So a stolen token that is used beside the client's, which is what rotation is to find (RFC 9700, section 4.14.2), is
// found when one of the two is two refreshes ahead; and each return that is no mere retry is in the audit trail.
func (n *Node) Refresh(ctx context.Context, text string, from From) (Pair, error) {
	return n.refresh(ctx, text, nil, from)
}

// refresh is Refresh with the scope that the client requested. A narrower scope applies only to this
// access token (RFC 6749, section 6).
func (n *Node) refresh(ctx context.Context, text string, scope []string, from From) (Pair, error) {
	if key, ok := realm.ParseAPIKey(text); ok {
		return n.byAPIKey(ctx, key, scope)
	}
	old, ok := realm.ParseToken(text)
	if !ok {
		return Pair{}, ErrGrant
	}
	session, known, err := n.genuine(ctx, old)
	if err != nil {
		return Pair{}, err
	}
	if !known || session.Ended != 0 { // for good, so the log need not be asked
		return Pair{}, ErrGrant
	}
	if err := n.checkRefreshScope(&session, scope); err != nil {
		return Pair{}, err
	}
	next := realm.Successor(session.Key, session.ID, old.Generation()+1, text)
	agent := from.agent()
	if session.App() {
		agent = "" // it stays the client's name
	}
	result, err := n.proposeGrant(ctx,
		&realm.Refresh{Session: session.ID, Generation: old.Generation(), Token: old.Hash(),
			Next: next.Hash(), Sealed: sealSuccessor(text, next), Agent: agent, Address: from.IP()})
	if err == nil && session.Previous == old.Hash() && result.At >= session.Rotated+realm.Grace.Milliseconds() {
		_, err = n.propose(ctx,
			&realm.Note{Kind: "refresh-late", User: session.User, Session: session.ID, Address: from.IP(),
				Detail: fmt.Sprintf("generation %d", old.Generation())})
	}
	if err != nil {
		return Pair{}, err
	}
	return n.nextPair(result, text, next, scope)
}

// proposeGrant is Do for a request that gives tokens. A rejection also wraps ErrGrant.
func (n *Node) proposeGrant(ctx context.Context, q realm.Request) (realm.Result, error) {
	result, err := n.Do(ctx, q)
	if !result.Code.OK() {
		err = fmt.Errorf("%w: %w", ErrGrant, err)
	}
	return result, err
}

// nextPair returns the tokens that replace the token before. The refresh token is next, unless an
// earlier request has already stored another successor.
func (n *Node) nextPair(result realm.Result, before string, next realm.Token, scope []string) (Pair, error) {
	if result.Code == realm.Same {
		stored, err := successorCipher(before).Open(nil, nil, result.Sealed, nil)
		if err != nil || len(stored) != len(next) {
			return Pair{}, errors.New("auth: cannot decrypt the stored successor of a refresh token")
		}
		next = realm.Token(stored)
	}
	return n.pair(result, next, scope)
}

// genuine returns the session of a refresh token that was made for it.
func (n *Node) genuine(ctx context.Context, t realm.Token) (x realm.Session, known bool, err error) {
	err = n.find(ctx, func(s *realm.State) bool {
		x, known = s.Session(t.Session())
		return known
	})
	return x, known && t.Genuine(x.Key), err
}

// ForClient gives a service a token of its own.
func (n *Node) ForClient(ctx context.Context, id, secret, scope string, from From) (Pair, error) {
	c, err := n.Client(ctx, id, secret, from)
	if err == nil && c.App.Redirects != nil && len(c.Scope) == 0 {
		err = ErrNotService
	}
	if err != nil {
		return Pair{}, err
	}
	asked := strings.Fields(scope)
	if err := checkScope(asked, c.Scope); err != nil {
		return Pair{}, err
	}
	// Each once, however often it is asked for.
	wanted := narrow(token.Claims{Scope: c.Scope}, asked).Scope
	result, err := n.propose(ctx, &realm.Note{Kind: "client-token", By: id, Address: from.IP(),
		Detail: trim(strings.Join(wanted, " "), realm.DetailBytesMax)})
	if err != nil {
		return Pair{}, err
	}
	return n.access(token.Claims{Subject: c.ID, Client: c.ID, Scope: wanted}, result.At)
}

// refusals are clients that were refused. Anybody can be one, as fast as he can send; so few come into the log, and the
// others into a metric.
type refusals struct {
	mu    sync.Mutex
	since time.Time // of the present minute; guarded by mu
	noted int       // in it; guarded by mu
	total atomic.Uint64
}

const refusalsNotedMax = 60 // a minute

// count counts one more and says whether it is to be noted.
func (r *refusals) count(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total.Add(1)
	if age := now.Sub(r.since); age < 0 || age >= time.Minute {
		r.since, r.noted = now, 0
	}
	r.noted++
	return r.noted <= refusalsNotedMax
}

// Client returns the client who knows the secret, or ErrClient. Nobody guesses a secret of 32 bytes, so nobody is slowed.
func (n *Node) Client(ctx context.Context, id, secret string, from From) (Client, error) {
	var c Client
	n.Read(func(s *realm.State) { c = n.client(s, id) })
	got := realm.HashOf(secret)
	if subtle.ConstantTimeCompare(c.App.Secret[:], got[:]) == 1 { // which is no hash of anything where there is none
		return c, nil
	}
	if !n.refusals.count(n.config.Now()) {
		return Client{}, ErrClient
	}
	_, err := n.propose(ctx, &realm.Note{Kind: "client-refused", Address: from.IP(),
		Detail: printable(trim(id, realm.ClientBytesMax))})
	return Client{}, errors.Join(ErrClient, err)
}

// Exchange gives a session for a token of the older system, once: until its refresh token was used, the same again.
func (n *Node) Exchange(ctx context.Context, text string, from From) (Pair, error) {
	var known bool
	var x realm.Session // that it was exchanged for
	err := n.find(ctx, func(s *realm.State) bool {
		var l realm.Legacy
		l, known = s.Legacy(realm.HashOf(text))
		x, _ = s.Session(l.Session)
		return known
	})
	if err != nil {
		return Pair{}, err
	}
	if !known { // what anybody can make up does not reach the log
		return Pair{}, ErrGrant
	}
	open, _ := n.opening("", nil, from)
	if x.Alive(n.config.Now().UnixMilli()) { // the answer was lost, it may be
		open.Session, open.Key = x.ID, x.Key
	}
	refresh := realm.Successor(open.Key, open.Session, 1, text)
	open.Token = refresh.Hash()
	result, err := n.proposeGrant(ctx,
		&realm.ExchangeLegacy{Hash: realm.HashOf(text), Sealed: sealSuccessor(text, refresh), Opening: open})
	if err != nil {
		return Pair{}, err
	}
	return n.nextPair(result, text, refresh, nil)
}

// revocationsMax is how many there may be for an access token to be revoked alone. Anybody can refresh and revoke thousands a
// second, and verifiers keep 262,144, among which the ends of sessions must always find room.
const revocationsMax = 1 << 16

// Revoke ends the session of a refresh token or an API key, or revokes an access token; nothing of a token that is not ours, or no longer
// good (RFC 7009, section 2.2).
func (n *Node) Revoke(ctx context.Context, text string, from From) error {
	old, ok := realm.ParseToken(text)
	if !ok {
		old, ok = realm.ParseAPIKey(text)
	}
	if ok {
		session, known, err := n.genuine(ctx, old)
		if err != nil || !known || session.Ended != 0 {
			return err
		}
		_, err = n.Do(ctx, &realm.EndSession{Session: session.ID, By: session.User, Address: from.IP()})
		return IgnoreRefusal(err, realm.SessionEnded, realm.Unknown)
	}
	claims, err := n.verifyAny(ctx, text)
	if undecided(err) {
		return err
	}
	if err != nil {
		return nil
	}
	if claims.Actor != "" {
		return ErrUpstreamToken
	}
	id, ok := realm.ParseTokenID(claims.ID)
	if !ok {
		return nil
	}
	full := false
	n.Read(func(s *realm.State) { full = s.Counts().Revocations >= revocationsMax && !s.RevokedToken(id) })
	if full {
		return &Refused{realm.Full}
	}
	_, err = n.Do(ctx, &realm.RevokeToken{ID: id, Expires: claims.Expires.UnixMilli(),
		User: claims.Subject, By: claims.Subject, Address: from.IP()})
	return err
}

// IgnoreRefusal returns nil if err is a *Refused with one of the codes, and otherwise err.
func IgnoreRefusal(err error, codes ...realm.Code) error {
	if refused, ok := errors.AsType[*Refused](err); ok && slices.Contains(codes, refused.Code) {
		return nil
	}
	return err
}

// Verify returns the claims of a valid access token or API key. It also rejects one that
// was revoked a moment ago.
func (n *Node) Verify(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.verifier.Verify(text)
	if err == nil {
		err = n.Good(ctx, claims)
	}
	if err != nil {
		return nil, err
	}
	return claims, nil
}

// verifyAny is Verify, but also accepts a token whose audience is /userinfo.
func (n *Node) verifyAny(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.Verify(ctx, text)
	if errors.Is(err, token.ErrAudience) {
		return n.ForUserInfo(ctx, text)
	}
	return claims, err
}

// undecided says whether an error of Verify is about this service, and says nothing of the token.
func undecided(err error) bool {
	var log *sharedlog.Error
	return errors.Is(err, verify.ErrUnavailable) || errors.As(err, &log)
}

// Good says whether what a verified token came with still counts, by all that this node knows: nil, verify.ErrRevoked, or an
// error of the log.
func (n *Node) Good(ctx context.Context, claims *token.Claims) error {
	tokenID, hasID := realm.ParseTokenID(claims.ID)
	sessionID, wellFormed := realm.ParseSession(claims.Session)
	revoked := false
	err := n.find(ctx, func(s *realm.State) bool {
		revoked = hasID && s.RevokedToken(tokenID)
		if claims.Session == "" {
			return true
		}
		x, known := s.Session(sessionID)
		revoked = revoked || !wellFormed || !known || x.Ended != 0 || n.appRemoved(s, &x)
		return known
	})
	if err == nil && revoked {
		return verify.ErrRevoked
	}
	return err
}

// Verifier verifies the tokens of this service's own callers.
func (n *Node) Verifier() *verify.Verifier { return n.verifier }

// Introspection is what RFC 7662 tells of a token.
type Introspection struct {
	Active   bool     `json:"active"`
	Scope    string   `json:"scope,omitempty"`
	Client   string   `json:"client_id,omitempty"`
	Username string   `json:"username,omitempty"`
	Type     string   `json:"token_type,omitempty"`
	Expires  int64    `json:"exp,omitempty"`
	Issued   int64    `json:"iat,omitempty"`
	Subject  string   `json:"sub,omitempty"`
	Audience []string `json:"aud,omitempty"`
	Issuer   string   `json:"iss,omitempty"`
	ID       string   `json:"jti,omitempty"`
	Session  string   `json:"sid,omitempty"`
}

// Introspect tells of a token of ours, access or refresh, and of any other that it is not active. Of several processes each
// answers by what it has read of the log, which is all but the last few hundredths of a second. The error is that of the log,
// or verify.ErrUnavailable: nothing is known of the token.
func (n *Node) Introspect(ctx context.Context, text string) (Introspection, error) {
	if old, ok := realm.ParseToken(text); ok {
		return n.introspectRefresh(ctx, old)
	}
	c, err := n.verifyAny(ctx, text)
	if undecided(err) {
		return Introspection{}, err
	}
	if err != nil {
		return Introspection{}, nil
	}
	return Introspection{Active: true, Type: "Bearer", Subject: c.Subject,
		Username: n.User(c.Subject).Login, Scope: strings.Join(c.Scope, " "), Client: c.Client,
		Expires: c.Expires.Unix(), Issued: c.Issued.Unix(), Issuer: c.Issuer, Audience: c.Audience, ID: c.ID, Session: c.Session}, nil
}

func (n *Node) introspectRefresh(ctx context.Context, t realm.Token) (Introspection, error) {
	var x realm.Session
	err := n.find(ctx, func(s *realm.State) bool {
		x, _ = s.Session(t.Session())
		return x.Current == t.Hash()
	})
	if err != nil || x.Current != t.Hash() || !t.Genuine(x.Key) || !n.active(&x) {
		return Introspection{}, err
	}
	return Introspection{Active: true, Type: "refresh_token", Subject: x.User,
		Username: n.User(x.User).Login, Scope: x.Scope, Client: x.Client,
		Expires: x.Expires / 1000, Issued: x.Rotated / 1000, Issuer: n.config.Issuer, Session: x.ID.String()}, nil
}
