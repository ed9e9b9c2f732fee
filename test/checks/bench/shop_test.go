//go:build linux

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// startGateway starts the gateway. Each option is a flag, or a setting as NAME=value.
func startGateway(b *testing.B, programs, dataDir string, options ...string) *server {
	addr := freeAddr()
	host, port, _ := strings.Cut(addr, ":")
	env := []string{"HOST=" + host, "PORT=" + port, "DATA_DIR=" + dataDir, "TRUSTED_PROXIES=" + host,
		"ADMIN=user0", "ADMIN_PASSWORD=" + product.Password}
	var flags []string
	for _, option := range options {
		if strings.HasPrefix(option, "-") {
			flags = append(flags, option)
		} else {
			env = append(env, option)
		}
	}
	return startServer(b, addr, env, filepath.Join(programs, "dongne"), flags...)
}

// A userData is a data directory with users, each of whom has a session and a room. Hashing their
// passwords takes minutes, so each system starts with a copy.
type userData struct {
	dir           string
	refreshTokens [maxShopUsers]string
	messagePaths  [maxShopUsers]string
}

func signUpUsers(b *testing.B, programs string) userData {
	data := userData{dir: b.TempDir()}
	gateway := startGateway(b, programs, data.dir)
	defer gateway.stop()
	conn := dial(b.Context(), gateway.addr)
	for user := range shopUsers() {
		const credentials = `{"login":"user%d","password":%q}`
		address := fmt.Sprintf("X-Forwarded-For: 192.0.2.%d\r\n", user) // Logins are limited by address.
		conn.sendJSON(202, "POST /auth/signup", address, credentials, user, product.Password)
		session := conn.sendJSON(200, "POST /auth/login", address, credentials, user, product.Password)
		data.refreshTokens[user] = stringField(session, "refresh_token")
		room := conn.sendJSON(201, "POST /chat/rooms", bearerHeader(session), `{"kind":"group"}`)
		data.messagePaths[user] = "/chat/rooms/" + stringField(room, "id") + "/messages"
	}
	return data
}

func bearerHeader(session []byte) string {
	return "Authorization: Bearer " + stringField(session, "access_token") + "\r\n"
}

// A system is a running gateway with its services.
type system struct {
	*server
	userData

	mu        sync.Mutex // guards the tokens
	headers   [maxShopUsers]string
	refreshed [maxShopUsers]time.Time
}

// startSystem copies the programs too, because two systems would otherwise share their memory.
func startSystem(b *testing.B, programs string, users userData, options ...string) *system {
	dataDir, ownPrograms := b.TempDir(), b.TempDir()
	must(0, os.CopyFS(dataDir, os.DirFS(users.dir)))
	must(0, os.CopyFS(ownPrograms, os.DirFS(programs)))
	return &system{server: startGateway(b, ownPrograms, dataDir, options...), userData: users}
}

// token returns a user's Authorization header, which is valid for at least two more minutes.
func (s *system) token(conn *client, user int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.refreshed[user]) > 3*time.Minute {
		const form = "Content-Type: application/x-www-form-urlencoded\r\n"
		grant := "grant_type=refresh_token&refresh_token=" + s.refreshTokens[user]
		session := conn.send(200, "POST /auth/oauth2/token", form, grant)
		s.refreshTokens[user] = stringField(session, "refresh_token")
		s.headers[user] = bearerHeader(session)
		s.refreshed[user] = time.Now()
	}
	return s.headers[user]
}

func (s *system) get(conn *client, user int, path string) []byte {
	return conn.get(path, s.token(conn, user))
}

func (s *system) backend() backend {
	return backend{
		server: s.server,
		read: func(conn *client, user int) []byte {
			return s.get(conn, user, s.messagePaths[user]+"?limit=20")
		},
		search: func(conn *client, user int, word, region string) []byte {
			return s.get(conn, user, "/search/search?q="+word+"&region="+region)
		},
		post: func(conn *client, user int, text string) {
			conn.sendJSON(201, "POST "+s.messagePaths[user], s.token(conn, user), `{"text":%q}`, text)
		},
		list: func(conn *client, id int, title, region string) {
			route := fmt.Sprint("PUT /search/documents/", id)
			conn.sendJSON(200, route, s.token(conn, 0), `{"title":%q,"region":%q}`, title, region)
		},
	}
}
