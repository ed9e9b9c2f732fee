package api

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

const (
	defaultAPIKeyDays  = 90
	maxAPIKeyDays      = 5 * 366
	maxAPIKeyNameRunes = 40
)

type (
	// APIKeyRequest is the body of POST /api-keys.
	APIKeyRequest struct {
		Name    string   `json:"name"`
		Scope   []string `json:"scope"`
		Days    int      `json:"days"`
		Limited bool     `json:"limited"`
	}
	// APIKey is the response of POST /api-keys. This is the only response that contains the secret
	// key.
	APIKey struct {
		Key     string  `json:"key"`
		Session Session `json:"session"`
	}
	// ListedKey is an item of GET /api-keys.
	ListedKey struct {
		ID      string `json:"id"`
		User    string `json:"user"`
		Name    string `json:"name"`
		Scope   string `json:"scope"`
		Limited bool   `json:"limited"`
		Created string `json:"created_at"`
		Expires string `json:"expires_at"`
	}
)

// AddAPIKey handles POST /api-keys.
func (h Handlers) AddAPIKey(w http.ResponseWriter, r *http.Request) error {
	var body APIKeyRequest
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	nameRunes := utf8.RuneCountInString(body.Name)
	hasControl := strings.ContainsFunc(body.Name, unicode.IsControl)
	if nameRunes == 0 || nameRunes > maxAPIKeyNameRunes || hasControl {
		return badRequest("name-invalid", "name: must have 1 to %d characters", maxAPIKeyNameRunes)
	}
	life := time.Duration(cmp.Or(body.Days, defaultAPIKeyDays)) * 24 * time.Hour
	if body.Days < 0 || body.Days > maxAPIKeyDays {
		return badRequest("days-invalid", "days: must be from 1 to %d", maxAPIKeyDays)
	}
	request := node.APIKey{Name: body.Name, Scope: body.Scope, Lifetime: life, Limited: body.Limited}
	key, session, err := h.Node.AddAPIKey(r.Context(), callerOf(r).user, request, requesterOf(r))
	if rejected, ok := errors.AsType[*node.RejectedError](err); ok && rejected.Code == realm.Full {
		return serve.Problem(http.StatusInsufficientStorage, "full",
			"a user can have at most %d API keys, and %d keys and sessions together; revoke one first",
			realm.MaxAPIKeys, realm.MaxSessionsPerUser)
	}
	if err != nil {
		return err
	}
	response := APIKey{Key: key, Session: sessionOf(session, realm.SessionID{})} // never the current session
	return serve.JSON(w, http.StatusCreated, response)
}

// APIKeys handles GET /api-keys. It lists the valid keys of all users.
func (h Handlers) APIKeys(w http.ResponseWriter, r *http.Request) error {
	limit, err := serve.Limit(r, 500, 500)
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"limit", "cursor"})
	if err != nil {
		return err
	}
	cursor := query.Get("cursor")
	after, ok := realm.ParseSession(cursor)
	if cursor != "" && !ok {
		return serve.Invalid("cursor", "%q is not a valid cursor; use the next value of the previous page",
			cursor)
	}
	var keys []realm.Session
	h.Node.Read(func(s *realm.State) { keys = s.APIKeys(h.Node.Now().UnixMilli()) })
	keys = slices.DeleteFunc(keys, func(key realm.Session) bool {
		return slices.Compare(key.ID[:], after[:]) <= 0
	})
	next := ""
	if len(keys) > limit {
		keys = keys[:limit]
		next = keys[limit-1].ID.String()
	}
	items := viewsOf(keys, func(key realm.Session) ListedKey {
		return ListedKey{
			ID:      key.ID.String(),
			User:    key.User,
			Name:    key.Agent, // a key is stored as a session, with its name as the user agent
			Scope:   key.Scope,
			Limited: key.LimitedKey(),
			Created: formatTime(key.Created),
			Expires: formatTime(key.Expires),
		}
	})
	return serve.List(w, items, next)
}

// RevokeAPIKey handles DELETE /api-keys/{key}, with which an administrator revokes any user's key.
func (h Handlers) RevokeAPIKey(w http.ResponseWriter, r *http.Request) error {
	id, ok := realm.ParseSession(r.PathValue("key"))
	key, _ := h.Node.Session(id)
	if !ok || !key.APIKey() {
		// The message does not quote the value, because the caller may have sent the secret key by
		// mistake.
		return serve.Problem(http.StatusNotFound, "unknown",
			"the API key does not exist; use an id from GET /api-keys")
	}
	c := callerOf(r)
	if !c.mayChange(key.User) {
		return errOwnAccount
	}
	_, err := h.Node.Do(r.Context(), &realm.EndSession{
		Session: id,
		Any:     true,
		By:      c.user,
		Address: requesterOf(r).IP(),
	})
	return noContent(w, node.IgnoreRejection(err, realm.SessionEnded))
}
