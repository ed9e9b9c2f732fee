package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// Errors of the token endpoints.
var (
	// ErrGrant means that a token cannot be exchanged for another one.
	ErrGrant = errors.New("the token is unknown, expired, used or revoked")
	// ErrClient means that the client does not exist, or that its secret is wrong.
	ErrClient = errors.New("the client ID or secret is wrong")
	// ErrScope means that the requested scope exceeds the session's or the client's.
	ErrScope = errors.New("the requested scope is not allowed")
	// ErrUpstreamToken is returned by Revoke for an upstream token. Such a token has the same ID
	// ("jti") as the original token from which it was derived, so revoking it would revoke the
	// original too.
	ErrUpstreamToken = errors.New(
		"an upstream token cannot be revoked; revoke the token that it was exchanged for")
	// ErrNotService means that the client is an app for users, and has no scope of its own.
	ErrNotService = errors.New("this client cannot use the grant client_credentials")
)

// A Pair is a token response (RFC 6749, section 5.1). Only a session has a refresh token.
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

// ownClient is the client_id in a login session's tokens. RFC 9068, section 2.2, requires the claim.
const ownClient = serve.Audience

// sessionTokens returns the tokens of a session that was just opened or refreshed. If the given
// scope is not empty, the access token is narrowed to that scope.
func (n *Node) sessionTokens(result realm.Result, refresh realm.Token, scope []string) (Pair, error) {
	if sess, _ := n.Session(result.Session); sess.IsApp() {
		return n.appTokens(result, refresh, nil, scope)
	}
	groups := result.Groups // the user's current groups, and not those at the login
	claims := token.Claims{
		Subject: result.User,
		Session: result.Session.String(),
		Client:  ownClient,
		Scope:   groups,
		Groups:  groups,
	}
	claims = narrow(claims, scope)
	if len(claims.Scope) < len(groups) {
		claims.Client = NarrowedClient
	}
	p, err := n.issueAccessToken(claims, result.At)
	p.Refresh = refresh.String()
	p.Session = result.Session.String()
	p.User = result.User
	return p, err
}

// issueAccessToken signs an access token. The token's issue time is logTime, which is the log's
// time in Unix milliseconds. If a wrong clock has moved the log's time ahead of the local time, the
// token gets the local time instead, so that verifiers accept it.
func (n *Node) issueAccessToken(claims token.Claims, logTime int64) (Pair, error) {
	issued := time.UnixMilli(min(logTime, n.config.Now().UnixMilli()))
	var id realm.TokenID
	n.random(id[:])
	claims.Issuer, claims.ID = n.config.Issuer, id.String()
	if claims.Audience == nil {
		claims.Audience = []string{serve.Audience}
	}
	claims.Issued, claims.Expires = issued, issued.Add(realm.AccessLife)
	return n.sign(claims, logTime, realm.AccessLife)
}

// sign signs the claims with the key that is in use at logTime. The response reports the given
// lifetime as expires_in.
func (n *Node) sign(claims token.Claims, logTime int64, life time.Duration) (Pair, error) {
	key, err := n.signingKey(logTime)
	if err != nil {
		return Pair{}, err
	}
	text, err := key.Sign(claims)
	return Pair{
		Access:  text,
		Type:    "Bearer",
		Expires: int(life / time.Second),
		Scope:   strings.Join(claims.Scope, " "),
	}, err
}

// Refresh exchanges a refresh token for new tokens, or returns ErrGrant.
//
// The new refresh token is called the successor of the old one. A client that has lost the response
// can retry, however late, and gets the same successor until that successor is used. Supabase does
// the same (supabase.com/docs/guides/auth/sessions, on reuse detection). A stolen token is
// therefore detected (RFC 9700, section 4.14.2) once either the thief or the client is two
// refreshes ahead of the other. A retry that comes more than realm.Grace after the first refresh is
// recorded in the audit trail.
func (n *Node) Refresh(ctx context.Context, text string, from Requester) (Pair, error) {
	return n.refresh(ctx, text, nil, from)
}

// refresh implements Refresh, and also takes the scope that the client requested. A narrower scope
// applies only to the new access token, not to the session (RFC 6749, section 6).
func (n *Node) refresh(ctx context.Context, text string, scope []string, from Requester) (Pair, error) {
	if key, ok := realm.ParseAPIKey(text); ok {
		return n.tokenForAPIKey(ctx, key, scope)
	}
	old, ok := realm.ParseToken(text)
	if !ok {
		return Pair{}, ErrGrant
	}
	session, known, err := n.sessionOfToken(ctx, old)
	if err != nil {
		return Pair{}, err
	}
	if !known || session.Ended != 0 { // the rejection is final, so it needs no log entry
		return Pair{}, ErrGrant
	}
	if err := n.checkRefreshScope(&session, scope); err != nil {
		return Pair{}, err
	}
	next := realm.Successor(session.Key, session.ID, old.Generation()+1, text)
	agent := from.agent()
	if session.IsApp() {
		agent = "" // leaves the session's Agent unchanged; see appAgent
	}
	result, err := n.proposeGrant(ctx, &realm.Refresh{
		Session: session.ID, Generation: old.Generation(), Token: old.Hash(),
		Next: next.Hash(), Sealed: sealSuccessor(text, next), Agent: agent, Address: from.IP(),
	})
	isRetry := session.Previous == old.Hash()
	if err == nil && isRetry && result.At >= session.Rotated+realm.Grace.Milliseconds() {
		_, err = n.propose(ctx, &realm.Note{
			Kind: "refresh-late", User: session.User, Session: session.ID, Address: from.IP(),
			Detail: fmt.Sprintf("generation %d", old.Generation()),
		})
	}
	if err != nil {
		return Pair{}, err
	}
	return n.successorTokens(result, text, next, scope)
}

// proposeGrant calls Do with a request that issues tokens. If the realm rejects the request, the
// error wraps both ErrGrant and the *RejectedError.
func (n *Node) proposeGrant(ctx context.Context, req realm.Request) (realm.Result, error) {
	result, err := n.Do(ctx, req)
	if !result.Code.OK() {
		err = fmt.Errorf("%w: %w", ErrGrant, err)
	}
	return result, err
}

// successorTokens returns the tokens that replace previousToken. The new refresh token is normally
// the given successor. If an earlier request has already stored a successor, the result has the
// code realm.Same, and the stored successor is returned instead.
func (n *Node) successorTokens(result realm.Result, previousToken string, successor realm.Token,
	scope []string) (Pair, error) {
	if result.Code == realm.Same {
		stored, err := successorCipher(previousToken).Open(nil, nil, result.Sealed, nil)
		if err != nil || len(stored) != len(successor) {
			return Pair{}, errors.New("auth: cannot decrypt the stored successor of a refresh token")
		}
		successor = realm.Token(stored)
	}
	return n.sessionTokens(result, successor, scope)
}

// sessionOfToken returns the session that a refresh token names. It reports false if there is no
// such session, or if the token was not created with that session's key.
func (n *Node) sessionOfToken(
	ctx context.Context, t realm.Token,
) (sess realm.Session, known bool, err error) {
	err = n.readOrCatchUp(ctx, func(s *realm.State) bool {
		sess, known = s.Session(t.Session())
		return known
	})
	return sess, known && t.IsAuthentic(sess.Key), err
}

// Exchange creates a session for a token of the legacy system, or returns ErrGrant. A retry gets the
// same session, until that session's refresh token has been used.
func (n *Node) Exchange(ctx context.Context, text string, from Requester) (Pair, error) {
	var known bool
	var sess realm.Session // from an earlier exchange, if there was one
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		var l realm.Legacy
		l, known = s.Legacy(realm.HashOf(text))
		sess, _ = s.Session(l.Session)
		return known
	})
	if err != nil {
		return Pair{}, err
	}
	if !known { // a guessed token must not cause a log entry
		return Pair{}, ErrGrant
	}
	params, _ := n.newSessionParams("", nil, from)
	if sess.Alive(n.config.Now().UnixMilli()) { // the client may have lost the response
		params.Session, params.Key = sess.ID, sess.Key
	}
	refresh := realm.Successor(params.Key, params.Session, 1, text)
	params.Token = refresh.Hash()
	result, err := n.proposeGrant(ctx, &realm.ExchangeLegacy{
		Hash:          realm.HashOf(text),
		Sealed:        sealSuccessor(text, refresh),
		SessionParams: params,
	})
	if err != nil {
		return Pair{}, err
	}
	return n.successorTokens(result, text, refresh, nil)
}

// IgnoreRejection returns nil if err is a *RejectedError with one of the codes, and otherwise err.
func IgnoreRejection(err error, codes ...realm.Code) error {
	if rejected, ok := errors.AsType[*RejectedError](err); ok && slices.Contains(codes, rejected.Code) {
		return nil
	}
	return err
}
