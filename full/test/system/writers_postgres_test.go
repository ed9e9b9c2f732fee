//go:build system

package system

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// A replica is a process behind a relay. The relay adds the header Replica, with the relay's URL,
// to each response.
type replica struct {
	*servetest.Process
	url string
}

// startReplicas starts three processes of a service, and returns them sorted by URL.
func startReplicas(t *testing.T, service string, env ...string) (replicas []replica, urls []string) {
	for i := range 3 {
		p := newProcess(t, servetest.Program(t, "dongne/full/"+service), env...)
		p.Env = append(p.Env, fmt.Sprint("NODE_ID=n", i))
		p.Start(t)
		p.Client(t).AwaitReady()
		target, err := url.Parse(p.URL())
		testcheck.NoError(t, err)
		proxy := httputil.NewSingleHostReverseProxy(target)
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Replica", fmt.Sprint("http://", r.Context().Value(http.LocalAddrContextKey)))
			proxy.ServeHTTP(w, r)
		}))
		t.Cleanup(relay.Close)
		replicas = append(replicas, replica{Process: p, url: relay.URL})
		urls = append(urls, relay.URL)
	}
	slices.SortFunc(replicas, func(a, b replica) int { return strings.Compare(a.url, b.url) })
	return replicas, urls
}

// TestPreferredWriters runs three processes each of pay and chat on PostgreSQL, behind a gateway.
// The gateway must send each write to the process that is preferred for that write. On a busy
// machine, any process can look stalled for a moment, and the gateway then chooses another. The
// test therefore repeats each write until the expected process gets it three times in a row, which
// never happens with round robin.
func TestPreferredWriters(t *testing.T) {
	const shards = 5
	auth := servetest.NewAuth(t)
	env := []string{noDemo, "STORE=" + postgrestest.Start(t).URL(), "AUTH_URL=" + auth.URL}
	pays, payURLs := startReplicas(t, "pay", env...)
	chats, chatURLs := startReplicas(t, "chat",
		append(env, fmt.Sprint("SHARDS=", shards), "SENDS_PER_SECOND=1000")...)
	g := launch(t, servetest.Program(t, "dongne/full"), "pay", "chat", "AUTH_URL="+auth.URL,
		"PAY_URL="+strings.Join(payURLs, ","), "CHAT_URL="+strings.Join(chatURLs, ","))
	admin := g.awaitUp().Bearer(auth.Token("ana", "admin", "pay:write"))

	awaitReplica := func(description string, want replica, send func() *servetest.Reply) {
		t.Helper()
		streak := 0
		testwait.Eventually(t, description+" go to "+want.url, func() bool {
			reply := send()
			streak++
			if reply.Status != 201 || reply.Header.Get("Replica") != want.url {
				streak = 0
			}
			return streak == 3
		})
	}
	count := 0
	openAccount := func() *servetest.Reply {
		count++
		id := fmt.Sprint("account", count)
		body := map[string]string{"id": id, "currency": "EUR"}
		return admin.With("Idempotency-Key", id).Post("/pay/accounts", body)
	}
	awaitReplica("pay's writes", pays[0], openAccount)
	readers := map[string]bool{}
	testwait.Eventually(t, "all processes serve reads", func() bool {
		readers[admin.Get("/pay/accounts/account1").Want(200).Header.Get("Replica")] = true
		return len(readers) == 3
	})
	pays[0].Kill()
	awaitReplica("pay's writes after a kill", pays[1], openAccount)

	// Find a group and a direct room in every shard.
	type kindAndShard struct {
		kind  string
		shard int
	}
	rooms := map[kindAndShard]room.ID{}
	for i := 0; len(rooms) < 2*shards; i++ {
		kind := []string{"group", "direct"}[i%2]
		member := fmt.Sprint("user", i)
		auth.SetStatus(member, "active")
		body := map[string]any{"kind": kind, "members": []string{member}}
		if kind == "group" {
			body["name"] = "neighbors"
		}
		created := servetest.Decode[struct{ ID room.ID }](admin.Post("/chat/rooms", body).Want(201))
		rooms[kindAndShard{kind, created.ID.Shard(shards)}] = created.ID
	}
	for key, id := range rooms {
		awaitReplica(fmt.Sprint("messages in ", key), chats[key.shard%3], func() *servetest.Reply {
			return admin.Post("/chat/rooms/"+id.String()+"/messages", `{"text":"hello"}`)
		})
	}
	g.stop()
}
