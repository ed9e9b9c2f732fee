// Command auth logs users in with passwords, and authenticates requests for a proxy.
//
// A login opens a session and returns two signed tokens. The access token is a short-lived JWT,
// which anyone can verify with the public key. The refresh token is exchanged for the next pair.
// It contains a number, its generation, and the session stores the newest one. A session survives
// only while every refresh uses one of its last two generations. For a session at generation 3:
//
//	token 3 returns token 4
//	token 2 returns token 3 again, because the client may have lost that response
//	token 1 revokes the session, because two clients are using it, and one may be a thief
//
// Start reading at rotateSession.
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode/utf8"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + `
  ADMIN            the administrator's login, which no one can sign up with (admin)
  ADMIN_PASSWORD   creates the administrator, or proves that a new ADMIN's account is yours
  SIGNUP           open, or invitation if each new user needs a code from the administrator (open)
  TRUSTED_PROXIES  the addresses and CIDR prefixes whose X-Forwarded-For is trusted (none)`

const (
	defaultPort      = "8081"
	defaultDir       = "data/auth"
	maxBodyBytes     = 8 << 10
	maxUsers         = 100_000
	maxSessions      = 20     // per user; one more revokes the least recently refreshed
	maxVerified      = 50_000 // access tokens in the cache of verifyAccess
	accessLife       = 5 * time.Minute
	resetLife        = time.Hour
	invitationLife   = 7 * 24 * time.Hour
	idleLife         = 30 * 24 * time.Hour // of a session that is not refreshed
	minPasswordRunes = 15
	maxPasswordRunes = 256
	hashRounds       = 600_000 // of PBKDF2, for new passwords
	maxHashing       = 2       // requests that hash a password concurrently
	maxHashWait      = 5 * time.Second
	maxGuesses       = 10  // wrong passwords and reset codes per login and address in guessWindow
	maxGuessesInAll  = 100 // per login in guessWindow
	guessWindow      = 10 * time.Minute
	challenge        = `Bearer realm="auth"` // for a 401 (RFC 6750, section 3)
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

var (
	loginPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)
	errCredentials = serve.Errorf(401, "credentials-wrong", "the login or the password is wrong")
	errResetCode   = serve.Errorf(401, "reset-code-wrong", "the login or the reset code is invalid")
	errToken       = serve.Errorf(401, "token-invalid", "the token is invalid, expired or revoked")
)

type user struct {
	Login  string // also the user's ID
	Salt   string
	Rounds int
	Hash   []byte
}

// A ban puts banMark in front of the user's salt, so no password matches the stored hash.
const banMark = "banned:"

func (u user) isBanned() bool { return strings.HasPrefix(u.Salt, banMark) }

// withBan returns a copy of the user that is banned or not.
func (u user) withBan(isBanned bool) *user {
	u.Salt = strings.TrimPrefix(u.Salt, banMark)
	if isBanned {
		u.Salt = banMark + u.Salt
	}
	return &u
}

type session struct {
	User, ID   string
	Generation int
	Expires    time.Time
}

// A record is one change in the journal. Exactly one field is set.
type record struct {
	User    *user    `json:",omitempty"` // created or changed
	Session *session `json:",omitempty"` // opened or refreshed
	Revoked *session `json:",omitempty"`
	Admin   string   `json:",omitempty"` // the login that setUpAdmin has accepted

	Invitations int    `json:",omitempty"` // their new generation, which revokes all earlier ones
	Key         []byte `json:",omitempty"` // from an older release; ignored, because backups have it
}

type service struct {
	access          serve.Access // without USER_HEADER, because no proxy names the user here
	admin           string
	proxies         serve.Proxies
	needsInvitation bool
	rounds          int           // hashRounds, except in tests
	hashing         chan struct{} // a semaphore; see limitHashing

	key          ed25519.PrivateKey
	keyID        string
	accessPrefix string // a fixed JWT header, which leaves a client no choice of algorithm

	verified      sync.Map     // claims, by the SHA-256 of their access token
	verifications atomic.Int64 // counts the additions to verified

	mu          sync.Mutex // guards the fields below
	journal     *journal.Journal[record]
	users       map[string]*user
	sessions    map[string][]*session // by user, least recently refreshed first
	revoked     int                   // the number of sessions that have ended early; see withSession
	invitations int                   // the generation of the valid ones

	guesses   map[string][]netip.Prefix // their networks, by login or session ID, until windowEnd
	windowEnd time.Time

	// Only setUpAdmin reads these.
	firstLogin  string // of the first user in the journal
	storedAdmin string // from the last record with Admin
}

// apply is called by the journal for each record. It replaces users and sessions instead of
// modifying them, so a reader can keep one without mu.
func (s *service) apply(change record) {
	switch {
	case change.Invitations != 0:
		s.invitations = change.Invitations
	case change.User != nil:
		s.users[change.User.Login] = change.User
		s.firstLogin = cmp.Or(s.firstLogin, change.User.Login)
	case change.Admin != "":
		s.storedAdmin = change.Admin
	case change.Session != nil || change.Revoked != nil:
		changed := cmp.Or(change.Session, change.Revoked)
		list := s.sessions[changed.User]
		list = slices.DeleteFunc(list, func(old *session) bool { return old.ID == changed.ID })
		if change.Session != nil {
			list = append(list, changed)
		}
		if change.Revoked != nil || len(list) > maxSessions {
			s.revoked++
		}
		s.sessions[changed.User] = list[max(0, len(list)-maxSessions):]
	}
}

// skipExpired returns a function that reports whether a start can skip a record. Most records are
// old refreshes, so it skips sessions until it finds one that has not expired. It skips none after
// that, because an expired session may have replaced a valid one if the clock was set back.
func skipExpired(now time.Time) func(data []byte) bool {
	// Comparing the dates as text is faster than parsing, and two days cover any time zone.
	limit := now.AddDate(0, 0, -2).AppendFormat(nil, time.DateOnly)
	isDone := false
	return func(data []byte) bool {
		if isDone || !bytes.HasPrefix(data, []byte(`{"Session":`)) {
			return false
		}
		before, expires, _ := bytes.CutLast(bytes.TrimSuffix(data, []byte(`"}}`)), []byte(`"`))
		isDone = !bytes.HasSuffix(before, []byte(`"Expires":`)) || bytes.Compare(expires, limit) >= 0
		return !isDone
	}
}

// findSession returns a token's session, or nil if it is expired or revoked. The caller holds mu.
func (s *service) findSession(token claims) *session {
	for _, found := range s.sessions[token.User] {
		if found.ID == token.Session && time.Now().Before(found.Expires) {
			return found
		}
	}
	return nil
}

// rotateSession applies the rule in the package comment, and returns the session or errToken.
func (s *service) rotateSession(refreshToken string) (*session, error) {
	token, valid := s.verify(refreshPrefix, refreshToken)
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.findSession(token)
	switch {
	case !valid || current == nil:
		return nil, errToken
	case token.Generation == current.Generation:
		next := &session{current.User, current.ID, current.Generation + 1, time.Now().Add(idleLife)}
		return next, s.journal.Add(record{Session: next})
	case token.Generation == current.Generation-1:
		return current, nil
	}
	if err := s.journal.Add(record{Revoked: current}); err != nil {
		return nil, err
	}
	return nil, errToken
}

// claims is the content of a token.
type claims struct {
	User       string `json:"sub,omitempty"`
	Session    string `json:"sid,omitempty"`
	Expires    int64  `json:"exp,omitempty"`  // in all but refresh tokens
	Generation int    `json:"gen,omitempty"`  // in refresh tokens and invitations
	Salt       string `json:"salt,omitempty"` // in reset codes
}

// The prefix is signed too, so one kind of token cannot pass for another.
const (
	refreshPrefix    = "refresh_"
	resetPrefix      = "reset_"
	invitationPrefix = "invite_"
)

var base64URL = base64.RawURLEncoding.Strict()

// sign returns a token. Ed25519 is deterministic, so a retry gets the same refresh token.
func (s *service) sign(prefix string, token claims) string {
	payload, _ := json.Marshal(token) // Strings and integers cannot fail.
	signed := prefix + base64URL.EncodeToString(payload)
	return signed + "." + base64URL.EncodeToString(ed25519.Sign(s.key, []byte(signed)))
}

// verify returns a token's claims, and reports whether sign created it with this prefix.
func (s *service) verify(prefix, text string) (token claims, valid bool) {
	text, hasPrefix := strings.CutPrefix(text, prefix)
	payload, encodedSignature, _ := strings.Cut(text, ".")
	signature, err := base64URL.DecodeString(encodedSignature)
	public := s.key.Public().(ed25519.PublicKey)
	if !hasPrefix || err != nil || !ed25519.Verify(public, []byte(prefix+payload), signature) {
		return claims{}, false
	}
	err = json.NewDecoder(base64.NewDecoder(base64URL, strings.NewReader(payload))).Decode(&token)
	return token, err == nil
}

// verifyAccess is like verify, but checks each access token's signature only once, because that is
// slow. The caller still checks the expiry and the session, so a logout takes effect immediately.
func (s *service) verifyAccess(text string) (claims, bool) {
	digest := sha256.Sum256([]byte(text)) // The time of a lookup then reveals nothing about a token.
	if token, found := s.verified.Load(digest); found {
		return token.(claims), true
	}
	token, valid := s.verify(s.accessPrefix, text)
	if !valid {
		return token, false
	}
	count := s.verifications.Add(1)
	if count%maxVerified == 0 {
		s.verified.Clear()
	}
	s.verified.Store(digest, token)
	return token, true
}

// newUser validates a login and a password, and hashes the password.
func (s *service) newUser(login, password string) (*user, error) {
	switch length := utf8.RuneCountInString(password); {
	case !loginPattern.MatchString(login):
		return nil, serve.Errorf(400, "login-invalid", "the login must match %s", loginPattern)
	case length < minPasswordRunes:
		return nil, serve.Errorf(400, "password-short", "use at least %d characters", minPasswordRunes)
	case length > maxPasswordRunes:
		return nil, serve.Errorf(400, "password-long", "use at most %d characters", maxPasswordRunes)
	}
	salt := rand.Text()
	hash, err := pbkdf2.Key(sha256.New, password, []byte(salt), s.rounds, sha256.Size)
	return &user{login, salt, s.rounds, hash}, err
}

// addUser creates a user. It does nothing if the login is taken.
func (s *service) addUser(login, password string) error {
	created, err := s.newUser(login, password)
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[login] != nil {
		return nil
	}
	// An owner who has lost their password needs a new administrator, even if there is no room.
	if len(s.users) >= maxUsers && login != s.admin {
		return serve.Errorf(507, "full", "there are already %d users", maxUsers)
	}
	return s.journal.Add(record{User: created})
}

// countGuess counts a guess before it is checked, so that concurrent ones cannot exceed the limit.
// Each entry in guesses costs a hash, so maxHashing and guessWindow bound the map's size.
func (s *service) countGuess(counter string, from netip.Prefix) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().After(s.windowEnd) {
		s.guesses = map[string][]netip.Prefix{}
		s.windowEnd = time.Now().Add(guessWindow)
	}
	all := s.guesses[counter]
	own := slices.DeleteFunc(slices.Clone(all), func(other netip.Prefix) bool { return other != from })
	if len(own) >= maxGuesses || len(all) >= maxGuessesInAll {
		wait := time.Until(s.windowEnd).Round(time.Second)
		return serve.Errorf(429, "throttled", "too many failed attempts; try again in %v", wait)
	}
	s.guesses[counter] = append(all, from)
	return nil
}

// userOrDecoy returns the user with this login. For an unknown login, it returns a user without a
// hash, who takes as long to reject.
func (s *service) userOrDecoy(login string) *user {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.users[login], &user{Salt: rand.Text(), Rounds: s.rounds})
}

// checkPassword returns the user if the password is correct. A wrong one counts against counter,
// which is a login or a session ID, and against the network that it came from.
func (s *service) checkPassword(counter, login, password string, from netip.Prefix) (*user, error) {
	if !loginPattern.MatchString(login) {
		return nil, errCredentials
	}
	if err := s.countGuess(counter, from); err != nil {
		return nil, err
	}
	account := s.userOrDecoy(login)
	hash, err := pbkdf2.Key(sha256.New, password, []byte(account.Salt), account.Rounds, sha256.Size)
	if err != nil || subtle.ConstantTimeCompare(hash, account.Hash) != 1 {
		return nil, errCredentials
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.guesses[counter], from); i >= 0 { // A correct password does not count.
		s.guesses[counter] = slices.Delete(s.guesses[counter], i, i+1)
	}
	return account, nil
}

// openSession returns a new session if the password is correct.
func (s *service) openSession(login, password string, from netip.Prefix) (*session, error) {
	account, err := s.checkPassword(login, login, password, from)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[login] != account { // A new password or a ban was stored during the check.
		return nil, errCredentials
	}
	opened := &session{login, rand.Text(), 1, time.Now().Add(idleLife)}
	return opened, s.journal.Add(record{Session: opened})
}

// replaceUser revokes the user's sessions except keepID, and then stores the change, so that none
// outlives it after a crash. The caller holds mu.
func (s *service) replaceUser(changed *user, keepID string) error {
	for _, other := range slices.Clone(s.sessions[changed.Login]) {
		if other.ID == keepID {
			continue
		}
		if err := s.journal.Add(record{Revoked: other}); err != nil {
			return err
		}
	}
	return s.journal.Add(record{User: changed})
}

// replacePassword stores a new password if the old one is correct. It counts guesses by session,
// so a stranger cannot block it.
func (s *service) replacePassword(current *session, oldPassword, newPassword string) error {
	account, err := s.checkPassword(current.ID, current.User, oldPassword, netip.Prefix{})
	if err != nil {
		return err
	}
	changed, err := s.newUser(current.User, newPassword)
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[current.User] != account {
		return serve.Errorf(409, "stale", "another request has changed the account")
	}
	return s.replaceUser(changed, current.ID)
}

// redeemCode stores a new password, or returns errResetCode. A code works once, because it signs
// the salt, and each password gets a new salt. A ban suspends the codes that were issued before it.
func (s *service) redeemCode(login, code, password string) error {
	changed, err := s.newUser(login, password) // A wrong code costs a hash too; see countGuess.
	if err != nil {
		return err
	}
	token, valid := s.verify(resetPrefix, strings.TrimSpace(code))
	if !valid || token.User != login || time.Now().Unix() >= token.Expires {
		return errResetCode
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	account := s.users[login]
	if account == nil {
		return errResetCode
	}
	isCurrent := token.Salt == account.Salt
	isFromLiftedBan := token.Salt == banMark+account.Salt // issued while the user was banned
	if !isCurrent && !isFromLiftedBan {
		return errResetCode
	}
	delete(s.guesses, login) // The user can log in immediately.
	return s.replaceUser(changed.withBan(account.isBanned()), "")
}

// limitHashing calls work once fewer than maxHashing calls are running, so that a flood of logins
// cannot use every CPU. It fails if that takes longer than maxHashWait.
func (s *service) limitHashing(work func() error) error {
	select {
	case s.hashing <- struct{}{}:
		defer func() { <-s.hashing }()
		return work()
	case <-time.After(maxHashWait):
		return serve.Errorf(503, "busy", "too many passwords are being checked; try again shortly")
	}
}

func normalizeLogin(login string) string { return strings.ToLower(strings.TrimSpace(login)) }

// checkInvitation fails if sign-up is not open, and the code is not a valid invitation.
func (s *service) checkInvitation(code string) error {
	token, valid := s.verify(invitationPrefix, code)
	s.mu.Lock()
	defer s.mu.Unlock()
	valid = valid && token.Generation == s.invitations && time.Now().Unix() < token.Expires
	if s.needsInvitation && !valid {
		return serve.Errorf(403, "invitation-invalid",
			"the invitation is missing, expired or revoked; ask the administrator for one")
	}
	return nil
}

// signUp treats the administrator's login as taken, because other services trust it. The same goes
// for "admin", whose user would become the administrator after a start without ADMIN.
func (s *service) signUp(w http.ResponseWriter, r *http.Request) error {
	var body struct{ Login, Password, Invitation string }
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	if err := s.checkInvitation(body.Invitation); err != nil {
		return err
	}
	login, password := normalizeLogin(body.Login), body.Password
	err := s.limitHashing(func() error {
		if login == s.admin || login == "admin" {
			// Do the work of addUser, so that neither the response nor its time reveals ADMIN.
			_, err := s.newUser(login, password)
			return err
		}
		return s.addUser(login, password)
	})
	if err != nil {
		return err
	}
	return serve.WriteJSON(w, 202, map[string]string{"status": "accepted"})
}

func (s *service) logIn(w http.ResponseWriter, r *http.Request) error {
	var body struct{ Login, Password string }
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	login, from := normalizeLogin(body.Login), s.proxies.ClientNetwork(r)
	var opened *session
	err := s.limitHashing(func() (err error) {
		opened, err = s.openSession(login, body.Password, from)
		return err
	})
	if errors.Is(err, errCredentials) {
		w.Header().Set("WWW-Authenticate", challenge)
	}
	if err != nil {
		return err
	}
	return s.writeTokens(w, opened)
}

// refresh reads a form, ignores its other parameters, and reports errors as OAuth does (RFC 6749,
// sections 6, 3.2 and 5.2).
func (s *service) refresh(w http.ResponseWriter, r *http.Request) error {
	reject := func(code, detail string) error {
		return serve.WriteJSON(w, 400, map[string]string{"error": code, "error_description": detail})
	}
	grants, tokens, err := readGrant(r)
	if len(grants) == 1 && grants[0] != "refresh_token" {
		return reject("unsupported_grant_type", "grant_type must be refresh_token")
	}
	if err != nil || len(grants) != 1 || len(tokens) != 1 {
		return reject("invalid_request", "send one grant_type and one refresh_token, as a form or as JSON")
	}

	rotated, err := s.rotateSession(tokens[0])
	if errors.Is(err, errToken) {
		return reject("invalid_grant", errToken.Detail)
	}
	if err != nil {
		return err
	}
	return s.writeTokens(w, rotated)
}

// readGrant returns all values of grant_type and of refresh_token. It reads OAuth's form, or JSON,
// which generated clients send by default.
func readGrant(r *http.Request) (grants, tokens []string, err error) {
	if !serve.IsJSON(r) {
		err := r.ParseForm()
		return r.PostForm["grant_type"], r.PostForm["refresh_token"], err
	}
	var body map[string]any // OAuth ignores other parameters.
	err = serve.ReadJSON(r, &body)
	grant, _ := body["grant_type"].(string)
	token, _ := body["refresh_token"].(string)
	return strings.Fields(grant), strings.Fields(token), err // A missing field has no values.
}

func (s *service) writeTokens(w http.ResponseWriter, current *session) error {
	expires := time.Now().Add(accessLife).Unix()
	access := claims{User: current.User, Session: current.ID, Expires: expires}
	refresh := claims{User: current.User, Session: current.ID, Generation: current.Generation}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Auth-Request-User", current.User) // A proxy can limit refreshes by user.
	return serve.WriteJSON(w, 200, map[string]any{
		"access_token":  s.sign(s.accessPrefix, access),
		"refresh_token": s.sign(refreshPrefix, refresh),
		"token_type":    "Bearer",
		"expires_in":    accessLife.Seconds(),
		"user":          current.User,
	})
}

type sessionHandler func(w http.ResponseWriter, r *http.Request, current *session) error

// withSession calls handle with the session of the request's access token, or returns a 401.
func (s *service) withSession(handle sessionHandler) serve.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		if !strings.EqualFold(scheme, "Bearer") {
			w.Header().Set("WWW-Authenticate", challenge)
			return serve.Errorf(401, "unauthenticated", "send the header Authorization: Bearer TOKEN")
		}
		token, valid := s.verifyAccess(text)
		s.mu.Lock()
		current, revoked := s.findSession(token), s.revoked
		s.mu.Unlock()
		if !valid || current == nil || time.Now().Unix() >= token.Expires {
			w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`)
			return errToken
		}
		if serve.IsFromGateway(r) {
			// The gateway caches this result until validUntil, or until it sees another value of revoked.
			validUntil := min(token.Expires, current.Expires.Unix())
			w.Header().Set("X-Auth-Valid", fmt.Sprintf("%d %d", validUntil, revoked))
		}
		return handle(w, r, current)
	}
}

// withAdmin calls handle only for the administrator's access token.
func (s *service) withAdmin(handle serve.HandlerFunc) serve.HandlerFunc {
	return s.withSession(func(w http.ResponseWriter, r *http.Request, current *session) error {
		if current.User != s.admin {
			return serve.ErrNotAdmin
		}
		return handle(w, r)
	})
}

// withOperator is like withAdmin, but also admits anyone whom access admits.
func (s *service) withOperator(handle serve.HandlerFunc) serve.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		if serve.HasToken(r) {
			return s.withAdmin(handle)(w, r)
		}
		return s.access.WithOperator(handle)(w, r)
	}
}

func (s *service) logOut(w http.ResponseWriter, _ *http.Request, current *session) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return serve.NoContent(w, s.journal.Add(record{Revoked: current}))
}

func (s *service) changePassword(w http.ResponseWriter, r *http.Request, current *session) error {
	var body struct {
		Old string `json:"password"`
		New string `json:"new_password"`
	}
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	err := s.limitHashing(func() error { return s.replacePassword(current, body.Old, body.New) })
	if errors.Is(err, errCredentials) {
		w.Header().Set("WWW-Authenticate", challenge)
	}
	return serve.NoContent(w, err)
}

// resetPassword throttles only wrong codes, so a stranger cannot block a valid one.
func (s *service) resetPassword(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Login, Code string
		New         string `json:"new_password"`
	}
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	login := normalizeLogin(body.Login)
	err := s.limitHashing(func() error { return s.redeemCode(login, body.Code, body.New) })
	if errors.Is(err, errResetCode) {
		if err := s.countGuess(login, s.proxies.ClientNetwork(r)); err != nil {
			return err
		}
		w.Header().Set("WWW-Authenticate", challenge)
	}
	return serve.NoContent(w, err)
}

// findUser returns the user in the path, or a 404.
func (s *service) findUser(r *http.Request) (*user, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if account := s.users[r.PathValue("user")]; account != nil {
		return account, nil
	}
	return nil, serve.Errorf(404, "user-unknown", "there is no user %q", r.PathValue("user"))
}

func (s *service) addResetCode(w http.ResponseWriter, r *http.Request) error {
	account, err := s.findUser(r)
	if err != nil {
		return err
	}
	if err := serve.ReadJSON(r, &struct{}{}); err != nil {
		return err
	}
	token := claims{User: account.Login, Salt: account.Salt, Expires: time.Now().Add(resetLife).Unix()}
	return serve.WriteJSON(w, 201, map[string]any{
		"code":               s.sign(resetPrefix, token),
		"expires_at":         time.Unix(token.Expires, 0).UTC(),
		"preferred_username": account.Login,
	})
}

// addInvitation responds with a code that any number of users can sign up with. It stores nothing.
func (s *service) addInvitation(w http.ResponseWriter, r *http.Request) error {
	if err := serve.ReadJSON(r, &struct{}{}); err != nil {
		return err
	}
	s.mu.Lock()
	token := claims{Generation: s.invitations, Expires: time.Now().Add(invitationLife).Unix()}
	s.mu.Unlock()
	return serve.WriteJSON(w, 201, map[string]any{
		"code":       s.sign(invitationPrefix, token),
		"expires_at": time.Unix(token.Expires, 0).UTC(),
	})
}

func (s *service) revokeInvitations(w http.ResponseWriter, _ *http.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return serve.NoContent(w, s.journal.Add(record{Invitations: s.invitations + 1}))
}

// setBan bans a user for PUT, and lifts the ban for DELETE.
func (s *service) setBan(w http.ResponseWriter, r *http.Request) error {
	account, err := s.findUser(r)
	if err != nil {
		return err
	}
	wantBan := r.Method == "PUT"
	if wantBan && account.Login == s.admin {
		return serve.Errorf(409, "self-ban", "the administrator cannot ban themselves")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	account = s.users[account.Login] // The password may have changed in the meantime.
	if wantBan != account.isBanned() {
		err = s.replaceUser(account.withBan(wantBan), "")
	}
	return serve.NoContent(w, err)
}

func (s *service) userInfo(w http.ResponseWriter, _ *http.Request, current *session) error {
	return serve.WriteJSON(w, 200, map[string]string{"sub": current.User})
}

// authRequest names the user in a header, which the proxy copies to the request that it forwards.
// See https://nginx.org/r/auth_request. The route rejects a query, because ignoring a rule such as
// ?group=staff would admit everyone. In Caddy's forward_auth, end the uri with "?" to send none.
func (s *service) authRequest(w http.ResponseWriter, _ *http.Request, current *session) error {
	w.Header().Set("X-Auth-Request-User", current.User)
	serve.SetLogLevel(w, slog.LevelDebug) // A proxy checks every request, which would fill the log.
	return nil
}

// getBan tells the shop whether a user is banned. An unknown user is not.
func (s *service) getBan(w http.ResponseWriter, r *http.Request) error {
	isBanned := s.userOrDecoy(r.PathValue("user")).isBanned()
	return serve.WriteJSON(w, 200, map[string]bool{"disabled": isBanned})
}

// publicKeys returns the key that verifies access tokens, in the format of RFC 8037.
func (s *service) publicKeys(w http.ResponseWriter, _ *http.Request) error {
	public := base64URL.EncodeToString(s.key.Public().(ed25519.PublicKey))
	key := map[string]any{"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": s.keyID, "x": public}
	return serve.WriteJSON(w, 200, map[string]any{"keys": []any{key}})
}

func (s *service) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "POST /signup", Handle: s.signUp},
		{Pattern: "POST /login", Handle: s.logIn},
		{Pattern: "POST /oauth2/token", Handle: s.refresh},
		{Pattern: "POST /logout", Handle: s.withSession(s.logOut)},
		{Pattern: "POST /password", Handle: s.withSession(s.changePassword)},
		{Pattern: "POST /password/reset", Handle: s.resetPassword},
		{Pattern: "POST /users/{user}/reset-code", Handle: s.withAdmin(s.addResetCode)},
		{Pattern: "PUT /users/{user}/disabled", Handle: s.withAdmin(s.setBan)},
		{Pattern: "DELETE /users/{user}/disabled", Handle: s.withAdmin(s.setBan)},
		{Pattern: "POST /invitations", Handle: s.withAdmin(s.addInvitation)},
		{Pattern: "DELETE /invitations", Handle: s.withAdmin(s.revokeInvitations)},
		{Pattern: "GET /userinfo", Handle: s.withSession(s.userInfo)},
		{Pattern: "GET /authz/auth-request", Handle: s.withSession(s.authRequest)},
		{Pattern: "GET /authz/users/{user}", Handle: s.access.WithAdmin(s.getBan)}, // for the shop
		{Pattern: "GET /.well-known/jwks.json", Handle: s.publicKeys},
		{Pattern: "GET /metrics", Handle: s.withOperator(serve.WriteMetrics)},
		serve.DebugRoute(s.withOperator),
	}
}

// openService loads the journal and the signing key. The key has a file of its own, so that a backup
// cannot sign tokens, and deleting that file replaces the key.
func openService(dir *journal.Dir, admin string) (*service, error) {
	s := &service{
		admin:    admin,
		access:   serve.Access{Admin: admin},
		rounds:   hashRounds,
		hashing:  make(chan struct{}, maxHashing),
		users:    map[string]*user{},
		sessions: map[string][]*session{},
	}
	var err error
	s.journal, err = journal.OpenSkipping(dir, "journal", s.apply, skipExpired(time.Now()))
	if err != nil {
		return nil, err
	}
	stored, err := serve.OpenKey(dir, "signing-key")
	if err != nil {
		return nil, err
	}
	seed := sha256.Sum256([]byte(stored.Secret))
	s.key = ed25519.NewKeyFromSeed(seed[:])
	s.keyID = fmt.Sprintf("%.8x", s.key.Public())
	s.accessPrefix = base64URL.EncodeToString([]byte(`{"alg":"EdDSA","kid":"`+s.keyID+`"}`)) + "."
	return s, nil
}

// setUpAdmin creates the administrator if there is a password. It promotes an existing user only if
// the password is theirs, because anyone may have signed up with that login.
func (s *service) setUpAdmin(password string) error {
	if strings.ContainsAny(password, "\r\n") {
		return errors.New("the password has a line break, perhaps from the end of a file; remove it")
	}
	// The login in proven needs no password to be the administrator. The journal records it. Older
	// releases did not, but they usually created the administrator as the first user.
	proven := cmp.Or(s.storedAdmin, "admin")
	if s.storedAdmin == "" && s.admin == s.firstLogin {
		proven = s.admin
	}

	exists := s.users[s.admin] != nil
	switch {
	case exists && s.admin != proven:
		if _, err := s.checkPassword(s.admin, s.admin, password, netip.Prefix{}); err != nil {
			return fmt.Errorf("the user %s is not recorded as the administrator; start once with "+
				"their password, or choose an unused login, as you must if they are banned", s.admin)
		}
		proven = s.admin
	case !exists && password != "":
		if err := s.addUser(s.admin, password); err != nil {
			return err
		}
		proven = s.admin
	}
	if proven == s.storedAdmin {
		return nil
	}
	return s.journal.Append(record{Admin: proven})
}

// run loads the data, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	signup := cmp.Or(getenv("SIGNUP"), "open")
	if signup != "open" && signup != "invitation" {
		return fmt.Errorf("SIGNUP=%q is not open or invitation", signup)
	}
	proxies, err := serve.ParseProxies(getenv("TRUSTED_PROXIES"))
	if err != nil {
		return err
	}
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	s, err := openService(dir, cmp.Or(getenv("ADMIN"), "admin"))
	if err != nil {
		return err
	}
	s.proxies, s.needsInvitation = proxies, signup == "invitation"
	s.access.Key, err = serve.OpenKey(dir, serve.KeyFile)
	if err != nil {
		return err
	}
	if err := s.setUpAdmin(getenv("ADMIN_PASSWORD")); err != nil {
		return fmt.Errorf("cannot use ADMIN and ADMIN_PASSWORD: %w", err)
	}
	if s.users[s.admin] == nil {
		log.Warn("there is no administrator; check ADMIN, or set ADMIN_PASSWORD to create one")
	}

	handler := serve.Handler(openapi, maxBodyBytes, s.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	return errors.Join(err, serve.Shutdown(server))
}
