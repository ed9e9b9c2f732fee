//go:build linux

package bench

import (
	"fmt"
	"net/url"
	"path/filepath"
	"testing"

	"dongne/test/checks/internal/product"
)

// This is the program in PocketBase's releases. It is not in go.mod, so only this benchmark has to
// download and compile it.
const pocketBase = "github.com/pocketbase/pocketbase/examples/base@v0.40.4"

// pocketBaseCollection needs a login, but unlike chat, it checks no membership.
const pocketBaseCollection = `{"name":%[1]q,"fields":[%[2]s],
	"indexes":["CREATE INDEX %[1]s_index ON %[1]s (%[3]s)"],
	"listRule":"@request.auth.id != ''","createRule":"@request.auth.id != ''"}`

// startPocketBase turns the request log off, and its lists have indexes and skip the total count.
func startPocketBase(b *testing.B) backend {
	dir := b.TempDir()
	product.Run(b, dir, []string{"GOBIN=" + dir, "CGO_ENABLED=0"}, "go", "install", pocketBase)
	program, data := filepath.Join(dir, "base"), "--dir="+filepath.Join(dir, "data")
	product.Run(b, dir, nil, program, "superuser", "create", "admin@example.com", product.Password, data)
	addr := freeAddr()
	// In a temporary directory, it would otherwise start in open mode and print each query.
	peer := startServer(b, addr, nil, program, "serve", "--http="+addr, "--dev=false", data)

	conn := dial(b.Context(), addr)
	logIn := func(collection, email string) (header string) {
		session := conn.sendJSON(200, "POST /api/collections/"+collection+"/auth-with-password", "",
			`{"identity":%q,"password":%q}`, email, product.Password)
		return "Authorization: " + stringField(session, "token") + "\r\n"
	}
	admin := logIn("_superusers", "admin@example.com")
	conn.sendJSON(200, "PATCH /api/settings", admin, `{"logs":{"maxDays":0}}`)
	conn.sendJSON(200, "POST /api/collections", admin, pocketBaseCollection, "messages",
		`{"name":"room","type":"text"},{"name":"sender","type":"text"},{"name":"text","type":"text"},
		{"name":"at","type":"autodate","onCreate":true}`, "room")
	conn.sendJSON(200, "POST /api/collections", admin, pocketBaseCollection, "listings",
		`{"name":"title","type":"text"},{"name":"region","type":"text"}`, "region, title")
	var tokens [maxShopUsers]string
	for user := range shopUsers() {
		email := fmt.Sprintf("user%d@example.com", user)
		conn.sendJSON(200, "POST /api/collections/users/records", "",
			`{"email":%q,"password":%q,"passwordConfirm":%[2]q}`, email, product.Password)
		tokens[user] = logIn("users", email)
	}

	find := func(conn *client, user int, collection, filter, order string) []byte {
		query := url.Values{"filter": {filter}, "sort": {order}, "perPage": {"20"}, "skipTotal": {"1"}}
		path := "/api/collections/" + collection + "/records?" + query.Encode()
		return conn.get(path, tokens[user])
	}
	return backend{
		server: peer,
		read: func(conn *client, user int) []byte {
			return find(conn, user, "messages", fmt.Sprintf("room='room%d'", user), "-@rowid")
		},
		search: func(conn *client, user int, word, region string) []byte {
			return find(conn, user, "listings", fmt.Sprintf("region=%q && title~%q", region, word), "")
		},
		post: func(conn *client, user int, text string) {
			conn.sendJSON(200, "POST /api/collections/messages/records", tokens[user],
				`{"room":"room%d","sender":"user%[1]d","text":%q}`, user, text)
		},
		list: func(conn *client, _ int, title, region string) {
			conn.sendJSON(200, "POST /api/collections/listings/records", admin,
				`{"title":%q,"region":%q}`, title, region)
		},
	}
}
