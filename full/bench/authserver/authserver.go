// Package authserver runs the auth service for a benchmark. [Start] returns a [Server] with an
// administrator and sample users, and the Server's methods log users in and create sessions.
package authserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

const (
	adminLogin          = "admin"
	password            = "a-long-password-of-a-benchmark"
	authKey             = "a-key-that-only-a-benchmark-uses-0123456789"
	clientID            = "bench"
	legacyTokenLifetime = time.Hour
	legacyTokenType     = "urn:dongne:params:oauth:token-type:legacy-session"
	tokenExchangeGrant  = "urn:ietf:params:oauth:grant-type:token-exchange"
)

// ClientSecret is the secret of the OAuth client "bench", which is allowed to introspect tokens.
const ClientSecret = "a-secret-of-a-client-of-a-benchmark"

// Tokens are the tokens of one session.
type Tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// Bearer returns the Authorization header line for the access token.
func (t Tokens) Bearer() string { return "Authorization: Bearer " + t.Access + "\r\n" }

// A Server is a running auth service.
type Server struct {
	*proc.Server

	users int
	admin Tokens
}

// Start runs the given executable of auth with its data in dir. It creates an administrator and the
// given number of users, whose logins are "user0", "user1" and so on.
func Start(ctx context.Context, program, dir string, users int) (*Server, error) {
	const seed = `{"login":%q,"password":%q,"groups":[%s]}`
	seeds := fmt.Sprintf(seed, adminLogin, password, `"admin"`)
	for i := range users {
		seeds += "," + fmt.Sprintf(seed, userLogin(i), password, "")
	}
	env := []string{"CLIENTS=" + clientID + ":" + ClientSecret + ":introspect", "SEED=[" + seeds + "]",
		"DEMO=false", "AUTH_KEY=" + authKey}
	server, err := proc.StartService(ctx, dir, env, program)
	if err != nil {
		return nil, err
	}
	s := &Server{Server: server, users: users}
	s.admin, err = s.logIn(ctx, adminLogin)
	return s, s.StopOnError(err)
}

func userLogin(i int) string { return fmt.Sprintf("user%d", i) }

// LogIn logs in as user number i. It is slow, because auth has to hash the password.
func (s *Server) LogIn(ctx context.Context, i int) (Tokens, error) {
	return s.logIn(ctx, userLogin(i%s.users))
}

// LogInBody returns the body of POST /login for user number i.
func (s *Server) LogInBody(i int) []byte { return credentials(userLogin(i)) }

func credentials(login string) []byte {
	return fmt.Appendf(nil, `{"login":%q,"password":%q}`, login, password)
}

func (s *Server) logIn(ctx context.Context, login string) (tokens Tokens, err error) {
	err = s.callJSON(ctx, "POST", "/login", load.JSON, credentials(login), &tokens)
	return tokens, err
}

// CreateSessions creates n sessions, spread over the users. To avoid hashing n passwords, it
// imports n legacy session tokens and exchanges each for a new session.
func (s *Server) CreateSessions(ctx context.Context, n int) ([]Tokens, error) {
	ids := make([]string, s.users)
	for i := range ids {
		tokens, err := s.LogIn(ctx, i)
		if err != nil {
			return nil, err
		}
		var user struct {
			ID string `json:"sub"`
		}
		if err := s.callJSON(ctx, "GET", "/userinfo", tokens.Bearer(), nil, &user); err != nil {
			return nil, err
		}
		ids[i] = user.ID
	}
	var importBody bytes.Buffer
	uniquePrefix := time.Now().UnixNano()
	expires := time.Now().Add(legacyTokenLifetime).UTC().Format(time.RFC3339)
	legacyToken := func(i int) string { return fmt.Sprintf("legacy-%d-%d", uniquePrefix, i) }
	for i := range n {
		fmt.Fprintf(&importBody, "{\"token\":%q,\"user\":%q,\"expires_at\":%q}\n",
			legacyToken(i), ids[i%len(ids)], expires)
	}
	headers := s.admin.Bearer() + "Content-Type: application/x-ndjson\r\n"
	if err := s.callJSON(ctx, "POST", "/migrate", headers, importBody.Bytes(), nil); err != nil {
		return nil, err
	}
	sessions := make([]Tokens, n)
	for i := range sessions {
		form := "grant_type=" + tokenExchangeGrant + "&subject_token_type=" + legacyTokenType +
			"&subject_token=" + legacyToken(i)
		if err := s.callJSON(ctx, "POST", "/oauth2/token", FormType, []byte(form), &sessions[i]); err != nil {
			return nil, err
		}
	}
	return sessions, nil
}

// FormType is the Content-Type header line for a URL-encoded form.
const FormType = "Content-Type: application/x-www-form-urlencoded\r\n"

// callJSON sends a request on a new connection, and fails unless the status is 200. If result is
// not nil, it decodes the response into result.
func (s *Server) callJSON(ctx context.Context, method, path, headers string, body []byte, result any) error {
	response, err := load.Send(ctx, s.Addr, http.StatusOK, method, path, headers, body)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(response, result)
}
