//go:build system

package system

import (
	"bytes"
	"image"
	"image/png"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
	"dongne/internal/testcheck"
	"dongne/internal/testwait"
)

// TestMoveToEtcd follows "Moving from files to etcd" in docs/operate-stores.md, and then runs two gateways
// with their services on the moved data.
func TestMoveToEtcd(t *testing.T) {
	const payment = `{"from":"bank","to":"shop","amount":{"amount":"5000","currency":"KRW"}}`
	binary, files := install(t), t.TempDir()
	events := make(chan string, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test notices an incomplete event
		events <- string(body)
	}))
	defer receiver.Close()
	start := func(words ...string) (*gateway, servetest.Client) {
		words = append(words, "ISSUER=http://dongne.test/auth", "WEBHOOKS_PRIVATE=true", "DEMO=false")
		g := launch(t, binary, words...)
		c := g.awaitUp()
		c.AwaitReady()
		return g, c
	}
	// transfer returns the response, after the webhook has received the transfer as its next event.
	transfer := func(c servetest.Client, key string) string {
		reply := c.Post("/pay/transfers", payment, "Idempotency-Key", key).Want(201)
		testwait.Eventually(t, "the webhook receives an event", func() bool { return len(events) > 0 })
		if event := <-events; !strings.Contains(event, idOf(reply)) {
			t.Errorf("the webhook received %s, want the transfer %s", event, idOf(reply))
		}
		return idOf(reply)
	}

	g, c := start("DATA_DIR=" + files)
	password := g.AwaitLine(t, `^  log in as admin +with (\S+)$`)[1]
	login := c.Post("/auth/login", map[string]string{"login": "admin", "password": password}).Want(200)
	tokens := servetest.Decode[map[string]any](login)
	admin := c.Bearer(tokens["access_token"].(string))
	admin.Post("/pay/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
	admin.Post("/pay/accounts", `{"id":"shop","currency":"KRW"}`, "Idempotency-Key", "shop").Want(201)
	hook := map[string]any{"url": receiver.URL, "types": []string{"dongne.pay.transfer.posted"}}
	admin.Post("/pay/webhooks", hook, "Idempotency-Key", "hook").Want(201)
	paid := transfer(admin, "first")
	want := map[string]string{}
	for _, path := range append(writeEverywhere(t, admin, 1), "/pay/transfers/"+paid, "/pay/accounts/shop") {
		want[path] = admin.Get(path).Want(200).Body
	}
	g.stop()

	store := "STORE=etcd://" + etcdtest.Start(t, 1).Endpoints()[0] + "/town"
	newProcess(t, binary, "DATA_DIR="+files, "NEW_"+store).MustRun(t, "move")

	first, c := start("DATA_DIR="+files, store)
	admin = c.Bearer(tokens["access_token"].(string))
	second, c := start(store)
	refresh := "grant_type=refresh_token&refresh_token=" + tokens["refresh_token"].(string)
	refreshed := c.Post("/auth/oauth2/token", refresh, "Content-Type", "application/x-www-form-urlencoded")
	other := c.Bearer(servetest.Decode[map[string]any](refreshed.Want(200))["access_token"].(string))
	for path, body := range want {
		admin.Get(path).Want(200).WantBody(body)
		if !strings.HasPrefix(path, "/photos/") { // the second machine lacks the photo's file
			other.Get(path).Want(200).WantBody(body)
		}
	}
	other.Post("/pay/transfers", payment, "Idempotency-Key", "first").WantText(paid)
	transfer(other, "second")
	admin.Get("/pay/accounts/shop").WantText(`"10000"`)
	for _, path := range writeEverywhere(t, admin, 2) {
		if !strings.HasPrefix(path, "/photos/") {
			testwait.Eventually(t, "the second process has "+path, func() bool {
				return other.Get(path).Status == 200
			})
		}
	}
	second.stop()
	first.stop()
}

func idOf(reply *servetest.Reply) string { return servetest.Decode[struct{ ID string }](reply).ID }

// writeEverywhere creates the nth item in search, market, desk and photos, and returns their paths.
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
