package realm

import (
	"slices"
	"strings"
)

// AddAPIKey opens a session for programs: its first refresh token, the API key, is good until Expires and has no successor. Refused:
// UserUnknown, UserDisabled, Full. The same again is Same. Result: User, Session, Scope, Groups.
type AddAPIKey struct {
	User    string
	Expires int64 // Unix milliseconds
	By      string
	Opening // its Agent is the key's name
}

// AddLimitedKey is AddAPIKey for a key that is limited to its scope. Its Client is LimitedKeyClient.
// It is a separate command so that an older process stops at it and does not misread it.
type AddLimitedKey struct{ AddAPIKey }

// APIKeysMax is how many of a user's sessions may be API keys.
const APIKeysMax = SessionsPerUserMax / 4

const apiKeyPrefix = "dk_"

// APIKeyClient is the Client of an API key's session; no client's id has a blank.
const APIKeyClient = "API key"

// LimitedKeyClient is the Client of a limited API key's session.
const LimitedKeyClient = "limited API key"

// APIKey reports whether a session is an API key, limited or not.
func (x *Session) APIKey() bool { return x.Client == APIKeyClient || x.LimitedKey() }

// LimitedKey reports whether a session is an API key that is limited to its scope.
func (x *Session) LimitedKey() bool { return x.Client == LimitedKeyClient }

// APIKeys returns the API keys of all users that are valid at the time now, ordered by id. It scans
// all sessions.
func (s *State) APIKeys(now int64) []Session {
	var keys []Session
	for _, x := range s.sessions {
		if x.APIKey() && x.Alive(now) {
			keys = append(keys, x.Session)
		}
	}
	slices.SortFunc(keys, func(a, b Session) int { return slices.Compare(a.ID[:], b.ID[:]) })
	return keys
}

// APIKey returns a first refresh token as an API key has it: with a prefix of its own, by which people and programs know it.
func (t Token) APIKey() string { return apiKeyPrefix + strings.TrimPrefix(t.String(), refreshPrefix) }

// ParseAPIKey reads what Token.APIKey wrote; false if it cannot be one. It proves nothing: see Genuine.
func ParseAPIKey(text string) (t Token, ok bool) {
	rest, ok := strings.CutPrefix(text, apiKeyPrefix)
	if !ok {
		return t, false
	}
	return ParseToken(refreshPrefix + rest)
}

func (q *AddAPIKey) fields(c *coder) {
	c.user(&q.User)
	number(c, &q.Expires)
	c.by(&q.By)
	q.Opening.fields(c)
}

func (q *AddAPIKey) apply(s *State) Result     { return s.addAPIKey(q, APIKeyClient) }
func (q *AddLimitedKey) apply(s *State) Result { return s.addAPIKey(&q.AddAPIKey, LimitedKeyClient) }

func (s *State) addAPIKey(q *AddAPIKey, client string) Result {
	u := s.users[q.User]
	if u == nil {
		return refuse(UserUnknown)
	}
	if x := s.sessions[q.Session]; x != nil {
		return s.opened(u, x, &q.Opening)
	}
	code := s.room(&q.Opening)
	switch {
	case code != Done:
	case u.Disabled:
		code = UserDisabled
	case q.Expires <= s.now || q.Client != client:
		code = Invalid
	case u.apiKeys() >= APIKeysMax || len(u.alive) >= s.limits.perUser:
		code = Full
	}
	if code != Done {
		return u.result(code)
	}
	result := s.addSession(u, &q.Opening, nil, q.Expires, q.Expires)
	s.event(Event{Kind: EventAPIKey, User: u.ID, By: q.By, Session: q.Session, Address: q.Address, Detail: q.Agent})
	return result
}

func (u *user) apiKeys() (n int) {
	for _, x := range u.alive {
		if x.APIKey() {
			n++
		}
	}
	return n
}
