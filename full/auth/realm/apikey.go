package realm

import (
	"slices"
	"strings"
)

// AddAPIKey opens a session for an API client. The session's first refresh token is the API key,
// which is valid until Expires and is never rotated. A retry succeeds with the code Same.
//
// Errors: UserUnknown, UserDisabled, Full. Result: User, Session, Scope, Groups.
type AddAPIKey struct {
	User          string
	Expires       int64 // Unix milliseconds
	By            string
	SessionParams // Agent is the key's name
}

// AddLimitedKey is like AddAPIKey, but the key is limited to the scope in the request. The
// request's Client field must be LimitedKeyClient. AddLimitedKey is a separate command so that a
// process of an older release fails to decode it, instead of treating the key as unlimited.
type AddLimitedKey struct{ AddAPIKey }

// MaxAPIKeys is the number of API keys that a user can have.
const MaxAPIKeys = MaxSessionsPerUser / 4

const apiKeyPrefix = "dk_"

// APIKeyClient is the value of Session.Client for an API key. It cannot collide with a client ID,
// because it contains a space, which IDs cannot contain.
const APIKeyClient = "API key"

// LimitedKeyClient is the value of Session.Client for a limited API key.
const LimitedKeyClient = "limited API key"

// APIKey reports whether the session belongs to an API key, limited or not.
func (sess *Session) APIKey() bool { return sess.Client == APIKeyClient || sess.LimitedKey() }

// LimitedKey reports whether a session is an API key that is limited to its scope.
func (sess *Session) LimitedKey() bool { return sess.Client == LimitedKeyClient }

// APIKeys returns every API key that is valid at the given time, ordered by ID. It scans the
// sessions of all users.
func (s *State) APIKeys(now int64) []Session {
	var keys []Session
	for _, sess := range s.sessions {
		if sess.APIKey() && sess.Alive(now) {
			keys = append(keys, sess.Session)
		}
	}
	slices.SortFunc(keys, func(a, b Session) int { return slices.Compare(a.ID[:], b.ID[:]) })
	return keys
}

// APIKey formats a session's first refresh token as an API key. API keys have their own prefix, so
// that people and programs can recognize them.
func (t Token) APIKey() string { return apiKeyPrefix + strings.TrimPrefix(t.String(), refreshPrefix) }

// ParseAPIKey is the inverse of [Token.APIKey]. It returns false for malformed input. It does not
// authenticate the key; see [Token.IsAuthentic].
func ParseAPIKey(text string) (t Token, ok bool) {
	rest, ok := strings.CutPrefix(text, apiKeyPrefix)
	if !ok {
		return t, false
	}
	return ParseToken(refreshPrefix + rest)
}

func (req *AddAPIKey) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Expires)
	c.by(&req.By)
	req.SessionParams.fields(c)
}

func (req *AddAPIKey) apply(s *State) Result { return s.addAPIKey(req, APIKeyClient) }
func (req *AddLimitedKey) apply(s *State) Result {
	return s.addAPIKey(&req.AddAPIKey, LimitedKeyClient)
}

func (s *State) addAPIKey(req *AddAPIKey, client string) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	if sess := s.sessions[req.Session]; sess != nil {
		return s.duplicateSessionResult(u, sess, &req.SessionParams)
	}
	code := s.checkNewSession(&req.SessionParams)
	switch {
	case code != Done: // checkNewSession has already found an error
	case u.Disabled:
		code = UserDisabled
	case req.Expires <= s.now || req.Client != client:
		code = Invalid
	case u.countAPIKeys() >= MaxAPIKeys || len(u.alive) >= s.limits.perUser:
		code = Full
	}
	if code != Done {
		return u.result(code)
	}
	// An API key is never refreshed, so its expiry is also its latest possible expiry.
	result := s.addSession(u, &req.SessionParams, nil, req.Expires, req.Expires)
	s.addEvent(Event{
		Kind:    EventAPIKey,
		User:    u.ID,
		By:      req.By,
		Session: req.Session,
		Address: req.Address,
		Detail:  req.Agent,
	})
	return result
}

func (u *user) countAPIKeys() (n int) {
	for _, sess := range u.alive {
		if sess.APIKey() {
			n++
		}
	}
	return n
}
