//go:build system

package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/dynamodb/dynamodbtest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

const movedPayment = `{"from":"bank","to":"shop","amount":{"amount":"5000","currency":"KRW"}}`

// TestMoveThroughAllStores follows docs/operate-move.md. It takes one installation through every
// kind of store, using either the command "move" or the commands "backup" and "restore". After each
// step, the installation's clients must be able to continue.
func TestMoveThroughAllStores(t *testing.T) {
	database := postgrestest.Start(t).URL()
	etcd := "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] + "/town"
	table := "dynamodb://" + dynamodbtest.Table + "?endpoint=" + dynamodbtest.Start(t)
	m := &installation{t: t, binary: install(t), dir: t.TempDir(), store: "file", want: map[string]string{}}
	m.startFirstTime()

	result := m.command("NEW_STORE="+database).Run(t, "move")
	if !strings.Contains(result.Stderr, "is running") {
		t.Fatalf("move while the gateway is running = %+v, want an error that says so", result)
	}
	m.move(database)
	second, c := m.launch(t.TempDir()) // another machine
	m.checkRetries(c.Bearer(m.tokens.Access))
	second.stop()

	m.backUpAndRestore(table)
	m.move(etcd)
	m.backUpAndRestore(database + "?prefix=second")
	m.move("file")
	m.gateway.stop()
}

// An installation is a gateway with all services, and the state of its clients.
type installation struct {
	t                  *testing.T
	binary, dir, store string
	gateway            *gateway
	admin              servetest.Client
	round              int // the number of calls to the method write

	tokens struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
	}
	want        map[string]string // responses that must not change, by path
	webhook     chan string
	transferIDs []string
	roomPath    string
	messageIDs  []string
	// eventsCursor is the cursor in pay's events just before the last transfer.
	eventsCursor string
	// streamPosition is the position in chat's stream just before the last message.
	streamPosition string
}

func (m *installation) settings(dir string) []string {
	return []string{"DATA_DIR=" + dir, "STORE=" + m.store, "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=key"}
}

func (m *installation) command(env ...string) *servetest.Process {
	return newProcess(m.t, m.binary, append(m.settings(m.dir), env...)...)
}

func (m *installation) launch(dir string) (*gateway, servetest.Client) {
	const seed = `SEED=[{"login":"admin","password":"` + testPassword + `","groups":` +
		`["admin","logs:read","logs:write","pay:write","search:write","geo:write"]}]`
	words := append(m.settings(dir), noDemo, servetest.AuthKey, seed,
		"ISSUER=http://dongne.test/auth", "WEBHOOKS_PRIVATE=true")
	g := launch(m.t, m.binary, words...)
	c := g.awaitUp()
	c.AwaitReady()
	return g, c
}

// startFirstTime starts the installation, logs in, and creates the initial accounts, webhook and
// room.
func (m *installation) startFirstTime() {
	m.webhook = make(chan string, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test notices an incomplete event
		m.webhook <- string(body)
	}))
	m.t.Cleanup(receiver.Close)
	g, c := m.launch(m.dir)
	m.gateway = g
	m.useTokens(c, c.Post("/auth/login", map[string]string{"login": "admin", "password": testPassword}))
	m.admin.Post("/pay/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
	m.admin.Post("/pay/accounts", `{"id":"shop","currency":"KRW"}`, "Idempotency-Key", "shop").Want(201)
	hook := map[string]any{"url": receiver.URL, "types": []string{"dongne.pay.transfer.posted"}}
	m.admin.Post("/pay/webhooks", hook, "Idempotency-Key", "hook").Want(201)
	room := m.admin.Post("/chat/rooms", `{"kind":"group","name":"movers"}`, "Idempotency-Key", "room")
	m.roomPath = "/chat/rooms/" + idOf(room.Want(201))
	m.write()
}

func (m *installation) useTokens(c servetest.Client, reply *servetest.Reply) {
	testcheck.NoError(m.t, json.Unmarshal([]byte(reply.Want(200).Body), &m.tokens))
	m.admin = c.Bearer(m.tokens.Access)
}

func (m *installation) pay(c servetest.Client, round int) string {
	return idOf(c.Post("/pay/transfers", movedPayment, "Idempotency-Key", strconv.Itoa(round)))
}

func (m *installation) send(c servetest.Client, round int) string {
	return idOf(c.Post(m.roomPath+"/messages", `{"text":"hello"}`, "Idempotency-Key", strconv.Itoa(round)))
}

// write saves the current cursors, and then adds something to every service.
func (m *installation) write() {
	m.round++
	m.eventsCursor = servetest.Decode[struct{ Next string }](m.admin.Get("/pay/events").Want(200)).Next
	stream := m.admin.Stream("/chat/stream")
	for m.streamPosition = ""; m.streamPosition == ""; {
		m.streamPosition = stream.Next().ID
	}
	transfer := m.pay(m.admin, m.round)
	m.transferIDs = append(m.transferIDs, transfer)
	m.messageIDs = append(m.messageIDs, m.send(m.admin, m.round))
	// Delivery is at least once, so the webhook might receive the previous transfer's event again.
	// It must not receive any older event.
	for {
		testwait.Eventually(m.t, "the webhook receives an event", func() bool { return len(m.webhook) > 0 })
		event := <-m.webhook
		delivered := strings.Contains(event, transfer)
		if delivered {
			break
		}
		isPrevious := m.round > 1 && strings.Contains(event, m.transferIDs[m.round-2])
		if !isPrevious {
			m.t.Fatalf("the webhook received %s, want the transfer %s", event, transfer)
		}
	}
	for _, path := range append(writeEverywhere(m.t, m.admin, m.round), "/pay/transfers/"+transfer) {
		m.want[path] = m.admin.Get(path).Want(200).Body
	}
}

// checkRetries repeats all requests that had an idempotency key, and expects the original results.
func (m *installation) checkRetries(c servetest.Client) {
	for i := range m.round {
		transfer, message := m.pay(c, i+1), m.send(c, i+1)
		if transfer != m.transferIDs[i] || message != m.messageIDs[i] {
			m.t.Errorf("the retries of round %d returned %q and %q, want %q and %q",
				i+1, transfer, message, m.transferIDs[i], m.messageIDs[i])
		}
	}
	c.Get("/pay/accounts/shop").WantText(fmt.Sprintf(`"%d"`, 5000*m.round))
}

// resume starts the installation on the new store, checks it, and writes some more.
func (m *installation) resume() {
	g, c := m.launch(m.dir)
	m.gateway = g
	c.Bearer(m.tokens.Access).Get("/chat/rooms").Want(200)
	refresh := "grant_type=refresh_token&refresh_token=" + m.tokens.Refresh
	m.useTokens(c, c.Post("/auth/oauth2/token", refresh, "Content-Type", "application/x-www-form-urlencoded"))
	for path, body := range m.want {
		m.admin.Get(path).Want(200).WantBody(body)
	}
	m.checkRetries(m.admin)
	wantOnlyLast := func(path string, ids []string) {
		body := m.admin.Get(path).Want(200).Body
		for i, id := range ids {
			if isLast := i == len(ids)-1; strings.Contains(body, id) != isLast {
				m.t.Errorf("%s returns %s, want only %s", path, body, ids[len(ids)-1])
			}
		}
	}
	wantOnlyLast("/pay/events?after="+url.QueryEscape(m.eventsCursor), m.transferIDs)
	wantOnlyLast(m.roomPath+"/messages?since="+url.QueryEscape(m.streamPosition), m.messageIDs)
	m.write()
}

func (m *installation) move(target string) {
	m.gateway.stop()
	report := m.command("NEW_STORE="+target).MustRun(m.t, "move")
	for _, service := range []string{"auth", "chat", "desk", "market", "pay", "photos", "search"} {
		if !regexp.MustCompile(`(?m)^` + service + `: .* verified in `).MatchString(report) {
			m.t.Errorf("the move does not report %s:\n%s", service, report)
		}
	}
	m.store = target
	m.resume()
}

// backUpAndRestore backs up the running installation, and restores it into another store.
func (m *installation) backUpAndRestore(target string) {
	file := filepath.Join(m.t.TempDir(), "backup")
	m.command().MustRun(m.t, "backup", file)
	m.gateway.stop()
	m.dir, m.store = m.t.TempDir(), target
	m.command().MustRun(m.t, "restore", file)
	m.resume()
}

func idOf(reply *servetest.Reply) string { return servetest.Decode[struct{ ID string }](reply).ID }

// writeEverywhere creates the nth item in each of search, market, desk and photos, and returns the
// paths of those four items.
func writeEverywhere(t *testing.T, c servetest.Client, n int) []string {
	number := strconv.Itoa(n)
	c.Post("/search/documents:bulk", `{"id":"d`+number+`","title":"bicycle","region":"a"}`).WantText(`"accepted":1`)
	c.Post("/desk/cases", `{"kind":"question","values":{"text":"Why `+number+`?"}}`).Want(200)
	offer := `{"title":"umbrella","price":7000,"category":"other","lon":127.5552,"lat":36.6868}`
	listing := c.Post("/market/listings", offer, "Idempotency-Key", number).Want(200)
	var picture bytes.Buffer
	testcheck.NoError(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8*n, 8))))
	photo := c.Post("/photos/photos", picture.String(), "Content-Type", "image/png").Want(201)
	return []string{
		"/search/documents/d" + number, "/desk/cases/" + number, "/market/listings/" + idOf(listing),
		"/photos/photos/" + idOf(photo) + "/160",
	}
}
