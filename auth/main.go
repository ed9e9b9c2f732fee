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
	"bufio"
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
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode/utf8"
)

const usage = `The settings are environment variables, with these defaults:
  HOST, PORT      the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR        the data directory (` + defaultDir + `)
  ADMIN           the administrator's login, which no one can sign up with (admin)
  ADMIN_PASSWORD  creates the administrator with this password, unless they exist`

const (
	defaultPort      = "8081"
	defaultDir       = "data/auth"
	maxBodyBytes     = 8 << 10
	maxUsers         = 100_000
	maxSessions      = 20 // per user; one more revokes the least recently refreshed
	maxVerified      = 50_000
	accessLife       = 5 * time.Minute
	resetLife        = time.Hour
	idleLife         = 30 * 24 * time.Hour // of a session that is not refreshed
	minPasswordRunes = 15
	maxPasswordRunes = 256
	hashRounds       = 600_000 // of PBKDF2, for new passwords
	maxHashing       = 2       // requests that hash a password concurrently
	maxHashWait      = 5 * time.Second
	maxGuesses       = 10 // wrong passwords and reset codes per login in each guessWindow
	guessWindow      = 10 * time.Minute
	challenge        = `Bearer realm="auth"` // for a 401 (RFC 6750, section 3)
)

var (
	loginPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)
	errCredentials = problemf(401, "credentials-wrong", "the login or the password is wrong")
	errResetCode   = problemf(401, "reset-code-wrong", "the login or the reset code is invalid")
	errToken       = problemf(401, "token-invalid", "the token is invalid, expired or revoked")
)

type user struct {
	Login  string // also the user's ID
	Salt   string
	Rounds int
	Hash   []byte
}

// A ban puts banMark in front of the user's salt, so no password matches the stored hash. A field
// would be clearer, but an older version of this program could not read the journal then.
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
	Key     ed25519.PrivateKey `json:",omitempty"`
	User    *user              `json:",omitempty"` // created or changed
	Session *session           `json:",omitempty"` // opened or refreshed
	Revoked *session           `json:",omitempty"`
}

type service struct {
	admin      string
	rounds     int // hashRounds, except in tests
	key        ed25519.PrivateKey
	hashing    chan struct{} // a semaphore; see limitHashing
	checkLevel slog.Level    // of the log line for a successful token check

	verified      sync.Map // claims, by the SHA-256 of their access token
	verifications atomic.Int64

	mu        sync.Mutex // guards the fields below
	journal   *journal
	users     map[string]*user
	sessions  map[string][]*session // by user, least recently refreshed first
	guesses   map[string]int        // by login or session ID, until windowEnd
	windowEnd time.Time
}

// commit stores a change and then applies it. The caller holds mu.
func (s *service) commit(change record) error {
	if err := s.journal.append(change); err != nil {
		return err
	}
	s.apply(change)
	return nil
}

// apply replaces users and sessions instead of modifying them, so a reader can keep one without mu.
func (s *service) apply(change record) {
	switch {
	case change.Key != nil:
		s.key = change.Key
	case change.User != nil:
		s.users[change.User.Login] = change.User
	case change.Session != nil || change.Revoked != nil:
		changed := cmp.Or(change.Session, change.Revoked)
		list := s.sessions[changed.User]
		list = slices.DeleteFunc(list, func(old *session) bool { return old.ID == changed.ID })
		if change.Session != nil {
			list = append(list, changed)
		}
		s.sessions[changed.User] = list[max(0, len(list)-maxSessions):]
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
		return next, s.commit(record{Session: next})
	case token.Generation == current.Generation-1:
		return current, nil
	}
	if err := s.commit(record{Revoked: current}); err != nil {
		return nil, err
	}
	return nil, errToken
}

// claims is the content of a token.
type claims struct {
	User       string `json:"sub"`
	Session    string `json:"sid,omitempty"`
	Expires    int64  `json:"exp,omitempty"`  // in access tokens and reset codes
	Generation int    `json:"gen,omitempty"`  // in refresh tokens
	Salt       string `json:"salt,omitempty"` // in reset codes
}

// The prefix is signed too, so one kind of token cannot pass for another. An access token's
// prefix is a fixed JWT header, which leaves a client no choice of algorithm.
var (
	base64URL     = base64.RawURLEncoding.Strict()
	accessPrefix  = base64URL.EncodeToString([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "."
	refreshPrefix = "refresh_"
	resetPrefix   = "reset_"
)

// sign returns a token. Ed25519 is deterministic, so a retry gets the same refresh token.
func (s *service) sign(prefix string, token claims) string {
	payload, _ := json.Marshal(token) // Strings and integers cannot fail.
	signed := prefix + base64URL.EncodeToString(payload)
	return signed + "." + base64URL.EncodeToString(ed25519.Sign(s.key, []byte(signed)))
}

// verify returns a token's claims, and reports whether sign created it with this prefix.
func (s *service) verify(prefix, text string) (token claims, valid bool) {
	text, hasPrefix := strings.CutPrefix(text, prefix)
	body, tail, _ := strings.Cut(text, ".")
	signature, err := base64URL.DecodeString(tail)
	public := s.key.Public().(ed25519.PublicKey)
	if !hasPrefix || err != nil || !ed25519.Verify(public, []byte(prefix+body), signature) {
		return claims{}, false
	}
	err = json.NewDecoder(base64.NewDecoder(base64URL, strings.NewReader(body))).Decode(&token)
	return token, err == nil
}

// verifyAccess is like verify, but checks each access token's signature only once, because that is
// slow. The caller still checks the expiry and the session, so a logout takes effect immediately.
func (s *service) verifyAccess(text string) (claims, bool) {
	digest := sha256.Sum256([]byte(text)) // The time of a lookup then reveals nothing about a token.
	if token, found := s.verified.Load(digest); found {
		return token.(claims), true
	}
	token, valid := s.verify(accessPrefix, text)
	if valid {
		if s.verifications.Add(1)%maxVerified == 0 {
			s.verified.Clear()
		}
		s.verified.Store(digest, token)
	}
	return token, valid
}

// newUser validates a login and a password, and hashes the password.
func (s *service) newUser(login, password string) (*user, error) {
	switch length := utf8.RuneCountInString(password); {
	case !loginPattern.MatchString(login):
		return nil, problemf(400, "login-invalid", "the login must match %s", loginPattern)
	case length < minPasswordRunes:
		return nil, problemf(400, "password-short", "use at least %d characters", minPasswordRunes)
	case length > maxPasswordRunes:
		return nil, problemf(400, "password-long", "use at most %d characters", maxPasswordRunes)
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
		return problemf(507, "full", "there are already %d users", maxUsers)
	}
	return s.commit(record{User: created})
}

// countGuess counts a guess before it is checked, so that concurrent ones cannot exceed the limit.
// Each entry in guesses costs a hash, so maxHashing and guessWindow bound the map's size.
func (s *service) countGuess(counter string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().After(s.windowEnd) {
		s.guesses = map[string]int{}
		s.windowEnd = time.Now().Add(guessWindow)
	}
	if s.guesses[counter] >= maxGuesses {
		wait := time.Until(s.windowEnd).Round(time.Second)
		return problemf(429, "throttled", "too many failed attempts; try again in %v", wait)
	}
	s.guesses[counter]++
	return nil
}

// userOrDecoy returns the user with this login. For an unknown login, it returns a user without a
// hash, who takes as long to reject.
func (s *service) userOrDecoy(login string) *user {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.users[login], &user{Salt: rand.Text(), Rounds: s.rounds})
}

// checkPassword returns the user if the password is correct. A wrong one counts against counter.
func (s *service) checkPassword(counter, login, password string) (*user, error) {
	if !loginPattern.MatchString(login) {
		return nil, errCredentials
	}
	if err := s.countGuess(counter); err != nil {
		return nil, err
	}
	account := s.userOrDecoy(login)
	hash, err := pbkdf2.Key(sha256.New, password, []byte(account.Salt), account.Rounds, sha256.Size)
	if err != nil || subtle.ConstantTimeCompare(hash, account.Hash) != 1 {
		return nil, errCredentials
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.guesses[counter] = max(0, s.guesses[counter]-1) // A correct password does not count.
	return account, nil
}

// openSession returns a new session if the password is correct.
func (s *service) openSession(login, password string) (*session, error) {
	account, err := s.checkPassword(login, login, password)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[login] != account { // A new password or a ban was stored during the check.
		return nil, errCredentials
	}
	opened := &session{login, rand.Text(), 1, time.Now().Add(idleLife)}
	return opened, s.commit(record{Session: opened})
}

// replaceUser revokes the user's sessions except keepID, and then stores the change, so that none
// outlives it after a crash. The caller holds mu.
func (s *service) replaceUser(changed *user, keepID string) error {
	for _, other := range slices.Clone(s.sessions[changed.Login]) {
		if other.ID == keepID {
			continue
		}
		if err := s.commit(record{Revoked: other}); err != nil {
			return err
		}
	}
	return s.commit(record{User: changed})
}

// replacePassword stores a new password if the old one is correct. It counts guesses by session,
// so a stranger cannot block it.
func (s *service) replacePassword(current *session, oldPassword, newPassword string) error {
	account, err := s.checkPassword(current.ID, current.User, oldPassword)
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
		return problemf(409, "stale", "another request has changed the account")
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

// limitHashing calls work when it is its turn, so that a flood of logins cannot use every CPU.
func (s *service) limitHashing(work func() error) error {
	select {
	case s.hashing <- struct{}{}:
		defer func() { <-s.hashing }()
		return work()
	case <-time.After(maxHashWait):
		return problemf(503, "busy", "too many passwords are being checked; try again shortly")
	}
}

func readCredentials(r *http.Request) (login, password string, err error) {
	var body struct{ Login, Password string }
	err = readJSON(r, &body)
	return strings.ToLower(strings.TrimSpace(body.Login)), body.Password, err
}

// signUp treats the administrator's login as taken, because other services trust it. The same goes
// for "admin", whose user would become the administrator after a start without ADMIN.
func (s *service) signUp(w http.ResponseWriter, r *http.Request) error {
	login, password, err := readCredentials(r)
	if err != nil {
		return err
	}
	err = s.limitHashing(func() error {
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
	return writeJSON(w, 202, map[string]string{"status": "accepted"})
}

func (s *service) logIn(w http.ResponseWriter, r *http.Request) error {
	login, password, err := readCredentials(r)
	if err != nil {
		return err
	}
	var opened *session
	err = s.limitHashing(func() (err error) {
		opened, err = s.openSession(login, password)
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
		return writeJSON(w, 400, map[string]string{"error": code, "error_description": detail})
	}
	err := r.ParseForm()
	grants, tokens := r.PostForm["grant_type"], r.PostForm["refresh_token"]
	if len(grants) == 1 && grants[0] != "refresh_token" {
		return reject("unsupported_grant_type", "grant_type must be refresh_token")
	}
	if err != nil || len(grants) != 1 || len(tokens) != 1 {
		return reject("invalid_request", "send a form with one grant_type and one refresh_token")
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

func (s *service) writeTokens(w http.ResponseWriter, current *session) error {
	expires := time.Now().Add(accessLife).Unix()
	access := claims{User: current.User, Session: current.ID, Expires: expires}
	refresh := claims{User: current.User, Session: current.ID, Generation: current.Generation}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Auth-Request-User", current.User) // A proxy can limit refreshes by user.
	return writeJSON(w, 200, map[string]any{
		"access_token":  s.sign(accessPrefix, access),
		"refresh_token": s.sign(refreshPrefix, refresh),
		"token_type":    "Bearer",
		"expires_in":    accessLife.Seconds(),
		"user":          current.User,
	})
}

// authenticate returns the session of the request's access token, or a 401.
func (s *service) authenticate(w http.ResponseWriter, r *http.Request) (*session, error) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		w.Header().Set("WWW-Authenticate", challenge)
		return nil, problemf(401, "unauthenticated", "send the header Authorization: Bearer TOKEN")
	}
	token, valid := s.verifyAccess(text)

	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.findSession(token)
	if !valid || current == nil || time.Now().Unix() >= token.Expires {
		w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`)
		return nil, errToken
	}
	return current, nil
}

func (s *service) logOut(w http.ResponseWriter, r *http.Request) error {
	current, err := s.authenticate(w, r)
	if err != nil {
		return err
	}
	s.mu.Lock()
	err = s.commit(record{Revoked: current})
	s.mu.Unlock()
	if err == nil {
		w.WriteHeader(204)
	}
	return err
}

func (s *service) changePassword(w http.ResponseWriter, r *http.Request) error {
	current, err := s.authenticate(w, r)
	if err != nil {
		return err
	}
	var body struct {
		Old string `json:"password"`
		New string `json:"new_password"`
	}
	if err := readJSON(r, &body); err != nil {
		return err
	}
	err = s.limitHashing(func() error { return s.replacePassword(current, body.Old, body.New) })
	if errors.Is(err, errCredentials) {
		w.Header().Set("WWW-Authenticate", challenge)
	}
	if err == nil {
		w.WriteHeader(204)
	}
	return err
}

// resetPassword throttles only wrong codes, so a stranger cannot block a valid one.
func (s *service) resetPassword(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Login, Code string
		New         string `json:"new_password"`
	}
	if err := readJSON(r, &body); err != nil {
		return err
	}
	login := strings.ToLower(strings.TrimSpace(body.Login))
	err := s.limitHashing(func() error { return s.redeemCode(login, body.Code, body.New) })
	if errors.Is(err, errResetCode) {
		if err := s.countGuess(login); err != nil {
			return err
		}
		w.Header().Set("WWW-Authenticate", challenge)
	}
	if err == nil {
		w.WriteHeader(204)
	}
	return err
}

// findManagedUser returns the user in the path. It fails unless the caller is the administrator.
func (s *service) findManagedUser(w http.ResponseWriter, r *http.Request) (*user, error) {
	current, err := s.authenticate(w, r)
	if err != nil {
		return nil, err
	}
	if current.User != s.admin {
		return nil, problemf(403, "scope-missing", "only the administrator can manage users")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if account := s.users[r.PathValue("user")]; account != nil {
		return account, nil
	}
	return nil, problemf(404, "user-unknown", "there is no user %q", r.PathValue("user"))
}

func (s *service) addResetCode(w http.ResponseWriter, r *http.Request) error {
	account, err := s.findManagedUser(w, r)
	if err != nil {
		return err
	}
	if err := readJSON(r, &struct{}{}); err != nil {
		return err
	}
	token := claims{User: account.Login, Salt: account.Salt, Expires: time.Now().Add(resetLife).Unix()}
	return writeJSON(w, 201, map[string]any{
		"code":               s.sign(resetPrefix, token),
		"expires_at":         time.Unix(token.Expires, 0).UTC(),
		"preferred_username": account.Login,
	})
}

// setBan bans a user for PUT, and lifts the ban for DELETE.
func (s *service) setBan(w http.ResponseWriter, r *http.Request) error {
	account, err := s.findManagedUser(w, r)
	if err != nil {
		return err
	}
	wantBan := r.Method == "PUT"
	if wantBan && account.Login == s.admin {
		return problemf(409, "self-ban", "the administrator cannot ban themselves")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	account = s.users[account.Login] // The password may have changed in the meantime.
	if wantBan != account.isBanned() {
		err = s.replaceUser(account.withBan(wantBan), "")
	}
	if err == nil {
		w.WriteHeader(204)
	}
	return err
}

func (s *service) userInfo(w http.ResponseWriter, r *http.Request) error {
	current, err := s.authenticate(w, r)
	if err != nil {
		return err
	}
	return writeJSON(w, 200, map[string]string{"sub": current.User})
}

// authRequest names the user in a header, which the proxy copies to the request that it forwards.
// See https://nginx.org/r/auth_request. The route rejects a query, because ignoring a rule such as
// ?group=staff would admit everyone. In Caddy's forward_auth, end the uri with "?" to send none.
func (s *service) authRequest(w http.ResponseWriter, r *http.Request) error {
	current, err := s.authenticate(w, r)
	if err == nil {
		w.Header().Set("X-Auth-Request-User", current.User)
		w.(*recorder).level = s.checkLevel
	}
	return err
}

// publicKeys returns the key that verifies access tokens, in the format of RFC 8037.
func (s *service) publicKeys(w http.ResponseWriter, _ *http.Request) error {
	public := base64URL.EncodeToString(s.key.Public().(ed25519.PublicKey))
	key := map[string]any{"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": "1", "x": public}
	return writeJSON(w, 200, map[string]any{"keys": []any{key}})
}

func (s *service) routes() []route {
	return []route{
		{pattern: "POST /signup", handle: s.signUp},
		{pattern: "POST /login", handle: s.logIn},
		{pattern: "POST /oauth2/token", handle: s.refresh},
		{pattern: "POST /logout", handle: s.logOut},
		{pattern: "POST /password", handle: s.changePassword},
		{pattern: "POST /password/reset", handle: s.resetPassword},
		{pattern: "POST /users/{user}/reset-code", handle: s.addResetCode},
		{pattern: "PUT /users/{user}/disabled", handle: s.setBan},
		{pattern: "DELETE /users/{user}/disabled", handle: s.setBan},
		{pattern: "GET /userinfo", handle: s.userInfo},
		{pattern: "GET /authz/auth-request", handle: s.authRequest},
		{pattern: "GET /.well-known/jwks.json", handle: s.publicKeys},
	}
}

// openService loads the journal, and creates the signing key on the first start.
func openService(dir, admin string, log *slog.Logger) (s *service, err error) {
	s = &service{
		admin:    admin,
		rounds:   hashRounds,
		hashing:  make(chan struct{}, maxHashing),
		users:    map[string]*user{},
		sessions: map[string][]*session{},
	}
	s.journal, err = openJournal(filepath.Join(dir, "journal"), log, s.apply)
	if err == nil && s.key == nil {
		_, key, _ := ed25519.GenerateKey(nil) // The default source of randomness cannot fail.
		err = s.commit(record{Key: key})
	}
	return s, err
}

// run loads the data, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()
	s, err := openService(dir, cmp.Or(getenv("ADMIN"), "admin"), log)
	if err != nil {
		return err
	}
	defer s.journal.file.Close()

	// The gateway sets this variable. It checks the token of every request and open stream, so
	// successful checks would be most of its output.
	if getenv("DONGNE_IGNORE_SIGNALS") != "" {
		s.checkLevel = slog.LevelDebug
	}
	if password := getenv("ADMIN_PASSWORD"); password != "" {
		if err := s.addUser(s.admin, password); err != nil {
			return fmt.Errorf("cannot use ADMIN and ADMIN_PASSWORD: %w", err)
		}
	}
	return serve(ctx, getenv, log, s.routes())
}

// Plumbing: files and HTTP. Nothing below this line is specific to this service.

func main() {
	if len(os.Args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "ignoring %q: use environment variables (see -h)\n", os.Args[1:])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	if os.Getenv("DONGNE_IGNORE_SIGNALS") != "" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // The gateway's open requests need this service.
	}
	if os.Getenv("DONGNE_WATCH_STDIN") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // This returns when the gateway stops or is killed.
			stop()
		}()
	}
	if err := run(ctx, os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rejectFullData fails if dir has files of the larger services, which this program would ignore.
func rejectFullData(dir string) error {
	service := "./" + filepath.Base(defaultDir)
	for _, mark := range []struct{ pattern, program string }{
		{"auth/store.json", "."},
		{"gateway/0000000000*.log", "."},
		{"store.json", service},
		{"timeline.json", service},
		{"*/0000000000*.log", service},
	} {
		if files, _ := fs.Glob(os.DirFS(dir), mark.pattern); len(files) > 0 {
			path, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, path)
		}
	}
	return nil
}

// lockDir creates dir, and fails if it belongs to another process or program. Go has no portable
// file lock, so the owner listens on a socket in dir.
func lockDir(dir string, log *slog.Logger) (unlock func() error, err error) {
	if err := rejectFullData(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(dir, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	path := filepath.Join(dir, "lock")
	if len(path) > 100 { // This is too long for a socket, so reach dir through a short link.
		link := filepath.Join(os.TempDir(), fmt.Sprint(time.Now().UnixNano()))
		target, _ := filepath.Abs(dir)
		os.Symlink(target, link) // If this fails, so does Listen.
		defer os.Remove(link)
		path = filepath.Join(link, "lock")
	}
	if conn, err := net.Dial("unix", path); err == nil {
		conn.Close()
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; stop it, or set DATA_DIR", dir)
	}
	os.Remove(path) // A process that was killed leaves its socket behind.
	listener, err := net.Listen("unix", path)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return func() error { return nil }, nil
	}
	go http.Serve(listener, http.NotFoundHandler())
	return listener.Close, nil
}

// A journal is a file with one record per line: the CRC-32 of its JSON in hex, a space, and that
// JSON. It is not safe for concurrent use.
type journal struct {
	file        *os.File
	size        int64 // after the last write
	isTemporary bool  // if so, the file may be deleted while it is open
}

// openJournal calls apply for each record. It drops an incomplete last line, which was never
// acknowledged, and fails for any other damage.
func openJournal[T any](path string, log *slog.Logger, apply func(T)) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // This makes a new file's name durable. Windows does not support it.
		dir.Close()
	}
	reader := bufio.NewReader(file)
	for offset := int64(0); ; {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			log.Info("journal loaded", "file", path, "bytes", offset, "dropped_bytes", len(line))
			return &journal{file: file, size: offset}, errors.Join(os.Truncate(path, offset), file.Sync())
		}
		_, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if err == nil && !bytes.Equal(line, journalLine(data)) {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		var record T
		if err := cmp.Or(err, decodeStrictly(bytes.NewReader(data), &record)); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot read %s at byte %d: %w", path, offset, err)
		}
		apply(record)
		offset += int64(len(line))
	}
}

// decodeStrictly rejects unknown fields. An older version of this program therefore stops at a
// newer one's data instead of misreading it, and no option in a request is ignored.
func decodeStrictly(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// append returns when the record is on disk. If the disk fails, it ends the process, because the
// file's content is unknown until the next start reads it.
func (j *journal) append(record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	j.exitIfChanged()
	written, err := j.file.Write(journalLine(data))
	j.size += int64(written)
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil && !errors.Is(err, os.ErrClosed) { // A shutdown closes the file.
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	return err
}

// exitIfChanged ends the process if the file has lost its name or its end. For example, sed -i
// replaces a file, and no start would then find the lines that are appended to the old one.
func (j *journal) exitIfChanged() {
	opened, err := j.file.Stat() // If this fails, so does the write.
	named, cause := os.Stat(j.file.Name())
	if err == nil && !j.isTemporary && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		cause = cmp.Or(cause, fmt.Errorf("%s was replaced or shortened", j.file.Name()))
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", cause)
		os.Exit(1)
	}
}

//go:embed openapi.yaml
var openapi []byte

// A route's handler writes a response or returns an error. The client sees only errors from
// problemf. Any other error is logged, and becomes a 500. An error after the response has started
// breaks the connection.
type route struct {
	pattern string
	handle  func(http.ResponseWriter, *http.Request) error
	query   string // the names of the allowed query parameters, separated by spaces
}

// serve handles requests until ctx is canceled, and then lets the open ones finish.
func serve(ctx context.Context, getenv func(string) string, log *slog.Logger, routes []route) error {
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	server := &http.Server{
		Handler:      newMux(log, routes),
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
	}
	log.Info("listening", "addr", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return server.Shutdown(ctx)
}

// newMux returns a handler that calls the routes, responds with their errors, and logs each request.
func newMux(log *slog.Logger, routes []route) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "openapi.yaml") // relative, because a proxy may add a prefix
		w.WriteHeader(302)
	})
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, 200, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi) // as text/plain, because a browser would download application/yaml
	})
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			w.(*recorder).err = route.call(w, r)
		})
	}

	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		result := &recorder{ResponseWriter: w, level: slog.LevelInfo}
		// This limits the body in a copy of r. If r.Body itself were replaced, net/http would wait
		// for a rejected upload that a client with "Expect: 100-continue" never sends.
		http.MaxBytesHandler(mux, maxBodyBytes).ServeHTTP(result, r)

		status := cmp.Or(result.status, 200)
		p := problemf(500, "internal", "see the server's log for the cause")
		if result.err != nil {
			errors.As(result.err, &p)
			status = p.Status
		}
		if status >= 500 {
			result.level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		log.Log(r.Context(), result.level, "request",
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", status, "seconds", time.Since(start).Seconds(), "error", result.err)

		if result.err != nil && result.status != 0 {
			panic(http.ErrAbortHandler) // The response has started, so it is too late for a problem.
		}
		if result.err != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
			json.NewEncoder(w).Encode(p)
		}
	}
}

// A recorder holds the status that a handler wrote, or the error that it returned.
type recorder struct {
	http.ResponseWriter
	status int // 0 until the response has started
	err    error
	level  slog.Level // of the request's log line; a handler can lower it to omit the line
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.status = cmp.Or(r.status, 200)
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.status = cmp.Or(r.status, 200)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// call checks the query and runs the handler. It turns a panic into an error.
func (route route) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.query), name) {
			return problemf(400, "query-invalid", "%q is repeated or is not supported", name)
		}
	}
	return route.handle(w, r)
}

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

func problemf(status int, code, format string, args ...any) problem {
	return problem{status, code, fmt.Sprintf(format, args...)}
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, problemf(413, "body-too-large", "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return nil, problemf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

func readJSON(r *http.Request, value any) error {
	body, err := readBody(r)
	switch {
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json"):
		return problemf(415, "content-type", "Content-Type must be application/json")
	case !utf8.Valid(body):
		return problemf(400, "json-encoding", "the body is not UTF-8")
	case !json.Valid(body):
		return problemf(400, "json-syntax", "the body is not valid JSON")
	}
	strictErr := decodeStrictly(bytes.NewReader(body), value)
	if strictErr == nil {
		return nil
	}
	// An unknown field has no error type. If a lenient decoder accepts the body, that was the cause.
	if err := json.Unmarshal(body, value); err != nil {
		return problemf(400, "json-type", "%v", err)
	}
	return problemf(400, "json-unknown-field", "%v", strictErr)
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
