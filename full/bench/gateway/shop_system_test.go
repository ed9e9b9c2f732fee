package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

// buildSmall returns the directory of the root module's programs.
func buildSmall(b *testing.B) string {
	dir := b.TempDir()
	must(exec.Command("go", "-C", "../../..", "build", "-o", dir+"/", "./...").Output())
	return dir
}

// serveSmall starts the gateway. Each option is a flag, or a setting as NAME=value.
func serveSmall(b *testing.B, programs, dataDir string, options ...string) *proc.Server {
	addr := must(proc.FreeAddr())
	host, port, _ := strings.Cut(addr, ":")
	env := []string{"HOST=" + host, "PORT=" + port, "DATA_DIR=" + dataDir, "TRUSTED_PROXIES=" + host,
		"ADMIN=user0", "ADMIN_PASSWORD=" + shopPassword}
	script := `exec "$0" >/dev/null`
	for _, option := range options {
		if strings.HasPrefix(option, "-") {
			script += " " + option
		} else {
			env = append(env, option)
		}
	}
	gateway := filepath.Join(programs, "dongne")
	return must(proc.Serve(b.Context(), addr, env, "sh", "-c", script, gateway))
}

// A userData is a data directory with users, each of whom has a session and a room. Hashing their
// passwords takes minutes, so each system starts with a copy.
type userData struct {
	dir           string
	refreshTokens [shopUsers]string
	messagePaths  [shopUsers]string
}

func signUpUsers(b *testing.B, programs string) userData {
	data := userData{dir: b.TempDir()}
	server := serveSmall(b, programs, data.dir)
	defer server.Stop()
	conn := must(load.DialHTTP(b.Context(), server.Addr))
	for user := range shopUsers {
		const credentials = `{"login":"user%d","password":%q}`
		address := fmt.Sprintf("X-Forwarded-For: 192.0.2.%d\r\n", user) // Logins are limited by address.
		sendJSON(conn, 202, "POST /auth/signup", address, credentials, user, shopPassword)
		session := sendJSON(conn, 200, "POST /auth/login", address, credentials, user, shopPassword)
		data.refreshTokens[user] = stringField(session, "refresh_token")
		room := sendJSON(conn, 201, "POST /chat/rooms", bearerHeader(session), `{"kind":"group"}`)
		data.messagePaths[user] = "/chat/rooms/" + stringField(room, "id") + "/messages"
	}
	return data
}

func bearerHeader(session []byte) string {
	return "Authorization: Bearer " + stringField(session, "access_token") + "\r\n"
}

// A smallSystem is a running gateway with its services.
type smallSystem struct {
	*proc.Server
	userData

	mu        sync.Mutex // guards the tokens
	headers   [shopUsers]string
	refreshed [shopUsers]time.Time
}

func startSmall(b *testing.B, programs string, users userData, options ...string) *smallSystem {
	dir := b.TempDir()
	must(0, os.CopyFS(dir, os.DirFS(users.dir)))
	s := &smallSystem{Server: serveSmall(b, programs, dir, options...), userData: users}
	b.Cleanup(s.Stop)
	return s
}

// token returns a user's Authorization header, which is valid for at least two more minutes.
func (s *smallSystem) token(conn *load.HTTP, user int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.refreshed[user]) > 3*time.Minute {
		const form = "Content-Type: application/x-www-form-urlencoded\r\n"
		grant := []byte("grant_type=refresh_token&refresh_token=" + s.refreshTokens[user])
		session := must(conn.Expect(200, "POST", "/auth/oauth2/token", form, grant))
		s.refreshTokens[user] = stringField(session, "refresh_token")
		s.headers[user] = bearerHeader(session)
		s.refreshed[user] = time.Now()
	}
	return s.headers[user]
}

func (s *smallSystem) get(conn *load.HTTP, user int, path string) []byte {
	return must(conn.Expect(200, "GET", path, s.token(conn, user), nil))
}

func (s *smallSystem) backend() backend {
	return backend{
		Server: s.Server,
		read: func(conn *load.HTTP, user int) []byte {
			return s.get(conn, user, s.messagePaths[user]+"?limit=20")
		},
		search: func(conn *load.HTTP, user int, word, region string) []byte {
			return s.get(conn, user, "/search/search?q="+word+"&region="+region)
		},
		post: func(conn *load.HTTP, user int, text string) {
			sendJSON(conn, 201, "POST "+s.messagePaths[user], s.token(conn, user), `{"text":%q}`, text)
		},
		list: func(conn *load.HTTP, id int, title, region string) {
			route := fmt.Sprint("PUT /search/documents/", id)
			sendJSON(conn, 200, route, s.token(conn, 0), `{"title":%q,"region":%q}`, title, region)
		},
	}
}
