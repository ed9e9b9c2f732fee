//go:build system

package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// A relay is a proxy whose address stays the same when its target restarts. While cut is set, it
// aborts every request.
type relay struct {
	url string
	cut atomic.Bool
}

func startRelay(t *testing.T, target func() string) *relay {
	r := new(relay)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			to, _ := url.Parse(target())
			p.SetURL(to)
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if r.cut.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

// processes are the nodes n0, n1 and n2 as real processes.
type processes struct {
	t      *testing.T
	nodes  [3]servetest.Process
	relays map[[2]int]*relay // by sending and receiving node
}

func startProcesses(t *testing.T) *processes {
	p := &processes{t: t, relays: map[[2]int]*relay{}}
	for from := range p.nodes {
		var peers []string
		for to := range p.nodes {
			if to != from {
				r := startRelay(t, p.nodes[to].URL)
				p.relays[[2]int{from, to}] = r
				peers = append(peers, fmt.Sprint("n", to, "=", r.url))
			}
		}
		p.nodes[from].Binary = servetest.Program(t, "..")
		p.nodes[from].Env = []string{fmt.Sprint("NODE_ID=n", from), "DEMO=true", "DATA_DIR=" + t.TempDir(),
			"PEERS=" + strings.Join(peers, ","), "PEER_SECRET=" + secret, "SENDS_PER_SECOND=100000"}
	}
	for i := range p.nodes {
		p.nodes[i].Start(t)
	}
	return p
}

// as returns a client that sends requests to a node as the given user. The node number is taken
// modulo 3.
func (p *processes) as(user string, node int) userClient {
	return userClient{p.nodes[node%3].Client(p.t).As(user)}
}

// accepted reports whether a status means success. It fails the test if the status means neither
// success nor that the client should retry. The status 0 means that there was no response.
func (p *processes) accepted(status int) bool {
	if !slices.Contains([]int{0, 200, 201, 429, 503}, status) {
		p.t.Errorf("unexpected status %d", status)
	}
	return status/100 == 2
}

// runWriter sends numbered messages until ctx ends. If a message is not accepted, it retries on the
// next node, with the same idempotency key.
func (p *processes) runWriter(ctx context.Context, id, user string, node int, acknowledged chan<- string) {
	for i := 0; ctx.Err() == nil; {
		text := fmt.Sprint(user, "-", i)
		reply, _ := p.as(user, node).Try("POST", "/rooms/"+id+"/messages", `{"text":"`+text+`"}`,
			"Idempotency-Key", text)
		if p.accepted(reply.Status) {
			acknowledged <- text
			i++
		} else {
			node++
		}
	}
}

// runReader follows a user's stream from the start, and resumes on the next node whenever the
// stream ends. The test finally posts a message "end" on each node. Once runReader has seen all of
// those, it returns the sorted texts that a client would show.
func (p *processes) runReader(user string, node int, resumed *atomic.Int64) []string {
	shown := map[string]string{} // texts by message ID
	position := fromStart
	ends := 0
	for ; ends < len(p.nodes) && p.t.Context().Err() == nil; node++ {
		c := p.as(user, node)
		response, err := c.HTTP.Do(c.Request("GET", "/stream", nil, "Last-Event-ID", position))
		if err != nil {
			continue
		}
		events := sse.NewReader(response.Body, 1<<20)
		for p.accepted(response.StatusCode) && ends < len(p.nodes) {
			e, err := events.Next()
			if err != nil {
				resumed.Add(1)
				break
			}
			position = cmp.Or(e.ID, position)
			var m messageJSON
			json.Unmarshal([]byte(e.Data), &m) // events without a message leave it empty
			switch {
			// An event without a name is a message.
			case e.Name == "reset", e.Name == "" && shown[m.ID] != "":
				p.t.Errorf("%s got a reset, or a message twice: %+v", user, e)
			case e.Name == "deleted":
				delete(shown, m.ID)
			case e.Name == "" && m.ID != "":
				shown[m.ID] = m.Text
				ends += strings.Count(m.Text, "end")
			}
		}
		response.Body.Close()
	}
	return slices.Sorted(maps.Values(shown))
}

// TestKilledInMidStream runs three processes under load. One is killed and restarted, and then some
// links are cut and restored. No acknowledged message may be lost or shown twice, and all histories
// must be equal.
func TestKilledInMidStream(t *testing.T) {
	p := startProcesses(t)
	users := strings.Fields("u0 u1 u2 u3 u4 u5")
	id := p.as("u0", 0).createRoom("group", users...)
	for node := range p.nodes {
		p.as("u0", node).stream(fromStart).next("room")
	}

	ctx, stopWriters := context.WithCancel(t.Context())
	defer stopWriters()
	acknowledged := make(chan string, 1000) // bounds how far the writers get ahead of the test
	views := make(chan []string, len(users))
	var writers sync.WaitGroup
	var resumed atomic.Int64
	for i, user := range users {
		writers.Go(func() { p.runWriter(ctx, id, user, i, acknowledged) })
		go func() { views <- p.runReader(user, i, &resumed) }()
	}
	var want []string
	// continueWriting collects the waiting acknowledgments, and then waits for a number of new
	// ones.
	continueWriting := func() {
		for range len(acknowledged) + testsize.Fewer(800) {
			want = append(want, testwait.Receive(t, "an acknowledgement", acknowledged))
		}
	}
	continueWriting()
	p.nodes[0].Kill()
	continueWriting()
	p.nodes[0].Start(t)
	continueWriting()
	for _, cut := range []bool{true, false} {
		// Each link is a sending node and a receiving node.
		for _, link := range [][2]int{{1, 2}, {2, 1}, {0, 2}} {
			p.relays[link].cut.Store(cut)
		}
		continueWriting()
	}
	stopWriters()
	go func() { writers.Wait(); close(acknowledged) }()
	for text := range acknowledged {
		want = append(want, text)
	}

	for node := range p.nodes {
		p.as("u0", node).post(id, "end")
	}
	// A node that has another node's "end" also has that node's earlier messages.
	for node := range p.nodes {
		all := p.as("u1", node).stream(fromStart)
		for range p.nodes {
			all.awaitMessage("end")
		}
	}
	history := p.as("u1", 0).texts(id)
	for node := range p.nodes {
		if !slices.Equal(history, p.as("u1", node).texts(id)) {
			t.Errorf("the histories of n0 and n%d differ", node)
		}
	}
	slices.Sort(history)
	for _, text := range want {
		i, found := slices.BinarySearch(history, text)
		isRepeated := i+1 < len(history) && history[i+1] == text
		if !found || isRepeated {
			t.Errorf("%s was acknowledged, but is not in the history exactly once", text)
		}
	}
	for range users {
		if shown := testwait.Receive(t, "a reader's last message", views); !slices.Equal(history, shown) {
			t.Errorf("a reader shows\n%v, but the history is\n%v", shown, history)
		}
	}
	if resumed.Load() == 0 {
		t.Error("no reader had to resume, want the kill to disconnect at least one")
	}
}

// TestEtcd checks that three nodes on a real etcd agree on the order of concurrent messages. The
// node n3 is cut off from etcd for a while.
func TestEtcd(t *testing.T) {
	store := "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
	n3Relay := startRelay(t, func() string { return strings.Replace(store, "etcd", "http", 1) })
	c := newCluster(t)
	c.clockOffsets = skewedClocks
	c.adjustConfig = func(config *Config) {
		config.node.Store, config.node.StoreTimeout = store, testwait.Timeout
		if config.node.Name == "n3" {
			config.node.Store = strings.Replace(n3Relay.url, "http", "etcd", 1)
			config.node.StoreTimeout = time.Second
		}
	}
	c.checkConcurrentPublishers(func(acknowledged int) {
		switch acknowledged {
		case publishers * messagesPerPublisher / 4:
			n3Relay.cut.Store(true)
		case publishers * messagesPerPublisher / 2:
			n3Relay.cut.Store(false)
		}
	})
	if c.as("p0", "n3").metric("chat_shared_log_failures_total") == "0" {
		t.Error("n3 counted no failures of the shared log, want some while it was cut off")
	}
	other := environment(map[string]string{"STORE": store, "SHARDS": "5", "DATA_DIR": t.TempDir()})
	err := tryOpen(t, other)
	if err == nil || !strings.Contains(err.Error(), "SHARDS: 5, but this store was created with 4") {
		t.Errorf("Open with SHARDS=5 = %v, want an error that the store has 4 shards", err)
	}
	c.restart("n2", nil)
	c.as("p1", "n2").Get("/rooms").WantBody(c.as("p1", "n1").Get("/rooms").Body)
}
