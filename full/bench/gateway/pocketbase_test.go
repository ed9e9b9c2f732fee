package main

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

// This is the program in PocketBase's releases.
const pocketBase = "github.com/pocketbase/pocketbase/examples/base@v0.40.4"

// pocketBaseCollection needs a login, but unlike the small chat, it checks no membership.
const pocketBaseCollection = `{"name":%[1]q,"fields":[%[2]s],
	"indexes":["CREATE INDEX %[1]s_index ON %[1]s (%[3]s)"],
	"listRule":"@request.auth.id != ''","createRule":"@request.auth.id != ''"}`

// startPocketBase turns the request log off, and its lists have indexes and skip the total count.
func startPocketBase(b *testing.B) backend {
	dir := b.TempDir()
	install := exec.Command("go", "install", pocketBase)
	install.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
	if output, err := install.CombinedOutput(); err != nil {
		b.Fatalf("go install: %v\n%s", err, output)
	}
	program, data := filepath.Join(dir, "base"), "--dir="+filepath.Join(dir, "data")
	must(exec.Command(program, "superuser", "create", "admin@example.com", shopPassword, data).Output())
	addr := must(proc.FreeAddr())
	// In a temporary directory, it would otherwise start in open mode and print each query.
	server := must(proc.Serve(b.Context(), addr, nil, program, "serve", "--http="+addr, "--dev=false", data))
	b.Cleanup(server.Stop)

	conn := must(load.DialHTTP(b.Context(), addr))
	logIn := func(collection, email string) (header string) {
		session := sendJSON(conn, 200, "POST /api/collections/"+collection+"/auth-with-password", "",
			`{"identity":%q,"password":%q}`, email, shopPassword)
		return "Authorization: " + stringField(session, "token") + "\r\n"
	}
	admin := logIn("_superusers", "admin@example.com")
	sendJSON(conn, 200, "PATCH /api/settings", admin, `{"logs":{"maxDays":0}}`)
	sendJSON(conn, 200, "POST /api/collections", admin, pocketBaseCollection, "messages",
		`{"name":"room","type":"text"},{"name":"sender","type":"text"},{"name":"text","type":"text"},
		{"name":"at","type":"autodate","onCreate":true}`, "room")
	sendJSON(conn, 200, "POST /api/collections", admin, pocketBaseCollection, "listings",
		`{"name":"title","type":"text"},{"name":"region","type":"text"}`, "region, title")
	var tokens [shopUsers]string
	for user := range shopUsers {
		email := fmt.Sprintf("user%d@example.com", user)
		sendJSON(conn, 200, "POST /api/collections/users/records", "",
			`{"email":%q,"password":%q,"passwordConfirm":%[2]q}`, email, shopPassword)
		tokens[user] = logIn("users", email)
	}

	find := func(conn *load.HTTP, user int, collection, filter, order string) []byte {
		query := url.Values{"filter": {filter}, "sort": {order}, "perPage": {"20"}, "skipTotal": {"1"}}
		path := "/api/collections/" + collection + "/records?" + query.Encode()
		return must(conn.Expect(200, "GET", path, tokens[user], nil))
	}
	return backend{
		Server: server,
		read: func(conn *load.HTTP, user int) []byte {
			return find(conn, user, "messages", fmt.Sprintf("room='room%d'", user), "-@rowid")
		},
		search: func(conn *load.HTTP, user int, word, region string) []byte {
			return find(conn, user, "listings", fmt.Sprintf("region=%q && title~%q", region, word), "")
		},
		post: func(conn *load.HTTP, user int, text string) {
			sendJSON(conn, 200, "POST /api/collections/messages/records", tokens[user],
				`{"room":"room%d","sender":"user%[1]d","text":%q}`, user, text)
		},
		list: func(conn *load.HTTP, _ int, title, region string) {
			sendJSON(conn, 200, "POST /api/collections/listings/records", admin,
				`{"title":%q,"region":%q}`, title, region)
		},
	}
}
