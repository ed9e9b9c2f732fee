package service

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// A storeLink injects faults between a node and the shared logs.
type storeLink struct {
	cut           atomic.Bool // no request arrives
	dropResponses atomic.Bool // requests arrive, but no response comes back
	stall         atomic.Bool // calls of Create block

	// loss holds a func(percent int) bool, if it is set. That function decides at random whether a
	// request or a response is lost. Its argument is the probability of the loss, in percent.
	loss atomic.Value
}

var errCut = errors.New("the link is cut")

// skewedClocks are clock offsets for tests with shared logs, where a wrong clock must not affect
// the order of messages or events.
var skewedClocks = map[string]time.Duration{"n2": -40 * time.Second, "n3": 30 * time.Second}

// connect returns a new handle for log, whose requests are subject to the link's faults.
func (link *storeLink) connect(log *enginetest.Memory) *enginetest.Memory {
	// fail returns errCut if the link is broken, or else at random if link.loss is set.
	fail := func(broken bool, lossPercent int) error {
		lose, _ := link.loss.Load().(func(int) bool)
		if broken || (lose != nil && lose(lossPercent)) {
			return errCut
		}
		return nil
	}
	e := log.Another()
	// OnCreate runs before a slot is written, and OnCreated runs afterward. An error from OnCreated
	// therefore simulates a lost response.
	e.OnCreate = func(uint64) error {
		for link.stall.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		return fail(link.cut.Load(), 5)
	}
	e.OnCreated = func(uint64) error { return fail(link.cut.Load() || link.dropResponses.Load(), 10) }
	e.OnGet = func(uint64) error { return fail(link.cut.Load() || link.dropResponses.Load(), 0) }
	return e
}

// Two disconnected nodes each accept a message. With shared logs, both stream the messages in the
// same order. With gossip, each streams them in the order of arrival.
func TestStreamOrderAcrossNodes(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		stream1, stream2 := c.as("bo", "n1").stream(fromNow), c.as("bo", "n2").stream(fromNow)
		id := c.as("ana", "n1").createRoom("group", "bo")
		stream2.next("room")
		c.cutLink("n1", "n2")
		c.as("ana", "n1").post(id, "a")
		c.as("ana", "n2").post(id, "b")
		c.healLink("n1", "n2")
		got := stream1.nextMessage().Text + stream1.nextMessage().Text
		got += stream2.nextMessage().Text + stream2.nextMessage().Text
		// The first two letters are n1's order, and the last two are n2's order.
		want := "abba"
		if c.sharedLogs != nil {
			want = "abab"
		}
		if got != want {
			t.Errorf("the streams of n1 and then n2 have the texts %s, want %s", got, want)
		}
	})
}

const publishers, messagesPerPublisher = 8, 25

// checkConcurrentPublishers starts three nodes, and has eight publishers send to one room. They
// retry each message on another node until it is acknowledged. On every node, the stream and the
// history must have every message once, in the same order. injectFaults is called at the start and
// after every acknowledgment.
func (c *cluster) checkConcurrentPublishers(injectFaults func(acknowledged int)) {
	names := []string{"n1", "n2", "n3"}
	c.start(names...)
	var members []string
	for i := range publishers {
		members = append(members, fmt.Sprint("p", i))
	}
	id := c.as("p0", "n1").createRoom("group", members...)
	streams := map[string]*eventStream{}
	for _, name := range names {
		streams[name] = c.as("p0", name).stream(fromStart)
		streams[name].next("room")
	}
	injectFaults(0)
	var publishing sync.WaitGroup
	var acknowledged atomic.Int64
	for i, user := range members {
		publishing.Go(func() {
			for k := range messagesPerPublisher {
				text := fmt.Sprint(user, "-", k)
				for try, status := i+k, 503; status == 503; try++ {
					status = c.as(user, names[try%3]).send(id, text, "Idempotency-Key", text).Status
				}
				injectFaults(int(acknowledged.Add(1)))
			}
		})
	}
	publishing.Wait()
	c.as("p0", "n1").post(id, "end")
	order := c.as("p0", "n1").texts(id)
	distinct := slices.Compact(slices.Sorted(slices.Values(order)))
	if len(order) != publishers*messagesPerPublisher+1 || len(distinct) != len(order) {
		c.t.Fatalf("the history does not have every message once: %v", order)
	}
	for _, name := range names {
		for _, want := range order {
			if got := streams[name].nextMessage().Text; got != want {
				c.t.Fatalf("%s streams %s, want %s", name, got, want)
			}
		}
		c.as("p1", name).wantTexts(id, strings.Join(order, " "))
	}
}

// All nodes agree on the order of messages, although some requests to the shared logs and some
// responses are lost. The link between n1 and n2 is also cut, so they cannot send each other hints
// that a log has new entries.
func TestSameOrderDespiteLostRequests(t *testing.T) {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(testsize.Seed(t), 1))
	lose := func(percent int) bool {
		mu.Lock()
		defer mu.Unlock()
		return rng.IntN(100) < percent
	}
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(2).cutLink("n1", "n2")
		c.checkConcurrentPublishers(func(acknowledged int) {
			for _, n := range c.nodes {
				n.storeLink.loss.Store(func(percent int) bool {
					return acknowledged < publishers*messagesPerPublisher && lose(percent)
				})
			}
		})
	})
}

// A node that cannot reach the shared logs fails writes with 503 instead of hanging. It reports the
// outcome "unknown" for the write in progress, and "not_applied" for the writes that are queued
// after that one. The node continues to serve streams and history. Once the node is reconnected,
// the client can retry the write with the unknown outcome, with the same key and on any node. That
// results in exactly one message.
func TestNodeCutOffFromStore(t *testing.T) {
	// During the outage, bo sends "under-way" to the affected node, and ana sends "meanwhile" to
	// the other node. "under-way" comes first in the history only if its first attempt reached the
	// log.
	for name, test := range map[string]struct {
		fault func(*storeLink) *atomic.Bool
		want  string // the history
	}{
		"no request arrives": {
			fault: func(link *storeLink) *atomic.Bool { return &link.cut },
			want:  "before meanwhile under-way end",
		},
		"no response comes back": {
			fault: func(link *storeLink) *atomic.Bool { return &link.dropResponses },
			want:  "before under-way meanwhile end",
		},
		"a request is stuck": {
			fault: func(link *storeLink) *atomic.Bool { return &link.stall },
			want:  "before meanwhile under-way end",
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.useSharedLogs(1).start("n1", "n2")
				ana1, bo2 := c.as("ana", "n1"), c.as("bo", "n2")
				stream2 := bo2.stream(fromNow)
				id := ana1.createRoom("group", "bo")
				before := ana1.post(id, "before")
				stream2.awaitMessage("before")
				position := stream2.lastID

				fault := test.fault(&c.nodes["n2"].storeLink)
				fault.Store(true)
				defer fault.Store(false)
				var sends sync.WaitGroup
				send := func(text, outcome string) {
					sends.Go(func() {
						bo2.send(id, text, "Idempotency-Key", text).WantProblem(503, "store-unreachable").
							WantText(`"outcome":"`+outcome).WantHeader("Retry-After", "1")
					})
					synctest.Wait()
				}
				send("under-way", "unknown")
				send("behind", "not_applied")

				bo2.wantTexts(id, "before")
				if r := bo2.room(id); r.Unread != 1 || r.Last.Text != "before" {
					t.Errorf("the room during the outage is %+v, want 1 unread and the last message \"before\"", r)
				}
				ana1.sendTyping(id)
				stream2.next("typing")
				resumed := bo2.stream(position)
				bo2.markRead(before)
				duringOutage := ana1.post(id, "meanwhile")
				sends.Wait()
				fault.Store(false)
				for _, s := range []*eventStream{stream2, resumed} {
					if m := s.awaitMessage("meanwhile"); m != duringOutage {
						t.Errorf("after the outage the stream has %+v, want %+v", m, duringOutage)
					}
				}
				first := c.as("bo", "n1").post(id, "under-way", "Idempotency-Key", "under-way")
				if second := bo2.post(id, "under-way", "Idempotency-Key", "under-way"); second != first {
					t.Errorf("the same key returned %+v on n1 and %+v on n2, want the same message", first, second)
				}
				stream2.next("read")
				ana1.post(id, "end")
				stream2.awaitMessage("end")
				ana1.wantTexts(id, test.want)
				bo2.wantTexts(id, test.want)
			})
		})
	}
}

// A client that resumes on a node which has not yet read up to the client's position still receives
// every later message.
func TestResumingOnLaggingNodeMissesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(3).start("n1", "n2")
		c.cutLink("n1", "n2") // n1 cannot send n2 hints that a log has new entries
		ana := c.as("ana", "n1")
		stream := c.as("bo", "n1").stream(fromNow)
		id, other := ana.createRoom("group", "bo"), ana.createRoom("group", "bo")
		stream.next("room")
		stream.next("room")
		for i, nextNode := range []string{"n2", "n1", "n2", "n1"} {
			ana.post(id, fmt.Sprint("a", i))
			// Wait for this message, because the next one is in another log and could overtake it.
			stream.awaitMessage(fmt.Sprint("a", i))
			ana.post(other, fmt.Sprint("b", i))
			stream.awaitMessage(fmt.Sprint("b", i))
			stream = c.as("bo", nextNode).stream(stream.lastID)
		}
	})
}

// With shared logs, once one node has acknowledged a write, every other node takes it into account
// for later writes. That holds even if the nodes cannot reach each other directly.
func TestSharedLogWritesApplyOnAllNodes(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(4).start("n1", "n2")
		c.cutLink("n1", "n2")
		ana1, bo1, bo2 := c.as("ana", "n1"), c.as("bo", "n1"), c.as("bo", "n2")
		for i := range 8 {
			user := fmt.Sprint("user", i)
			direct := ana1.createRoom("direct", user)
			c.as(user, "n2").Put("/blocks/ana", nil).Want(204)
			ana1.send(direct, "x").WantProblem(403, "blocked")
			c.as(user, "n2").Delete("/blocks/ana").Want(204)
			m := ana1.post(direct, "x", "Idempotency-Key", "to-"+user)
			if again := c.as("ana", "n2").post(direct, "x", "Idempotency-Key", "to-"+user); again != m {
				t.Errorf("the retry on n2 returned %+v, want %+v", again, m)
			}
			ana1.send(direct, "y", "Idempotency-Key", "to-"+user).WantProblem(422, "idempotency-key-reused")

			create := map[string]any{"kind": "group", "name": user, "members": []string{"bo"}}
			created := servetest.Decode[roomJSON](ana1.Post("/rooms", create, "Idempotency-Key", user).Want(201))
			retry := c.as("ana", "n2").Post("/rooms", create, "Idempotency-Key", user).Want(201)
			again := servetest.Decode[roomJSON](retry)
			if again.ID != created.ID {
				t.Errorf("the same key created room %v on n1 and %v on n2, want one room", created.ID, again.ID)
			}
			bo2.post(created.ID, "hello")
			ana1.removeMember(created.ID, "bo")
			bo2.send(created.ID, "x").WantProblem(403, "not-a-member")
			bo1.Get("/rooms/"+created.ID).WantProblem(403, "not-a-member")
		}
	})
}

var traceIDs = regexp.MustCompile(`"trace_id":"[0-9a-f]*",?`)

// A node that replays the logs one after another at startup gives the same responses as a node that
// applied the slots as they arrived.
func TestReplayEqualsLive(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(4).start("n1", "n2")
		users := []string{"ana", "bo", "chae"}
		rng := rand.New(rand.NewPCG(4, 2))
		var ids []string
		for i := range 12 {
			kind := "group"
			if i < 3 {
				kind = "direct"
			}
			ids = append(ids, c.as(users[i%3], []string{"n1", "n2"}[i%2]).createRoom(kind, users[(i+1)%3]))
		}
		for i := range 150 {
			a := c.as(users[rng.IntN(3)], []string{"n1", "n2"}[rng.IntN(2)])
			id := ids[rng.IntN(len(ids))]
			// The last 50 requests reuse earlier keys, so some of them are rejected.
			got := a.send(id, fmt.Sprint(i), "Idempotency-Key", fmt.Sprint(i%100))
			if got.Status != 201 {
				continue
			}
			m := servetest.Decode[messageJSON](got)
			switch rng.IntN(4) {
			case 0:
				a.edit(m, "edited")
			case 1:
				a.deleteMessage(m)
			case 2:
				a.markRead(m)
			}
		}
		c.restart("n2", nil) // this also writes its queued read positions
		dumpState := func(name string) string {
			var b strings.Builder
			for _, user := range users {
				fmt.Fprintf(&b, "%s\n", c.as(user, name).Get("/rooms").Want(200).Body)
				for _, id := range ids {
					fmt.Fprintf(&b, "%s\n", c.as(user, name).Get("/rooms/"+id+"/messages?limit=200").Body)
				}
			}
			return traceIDs.ReplaceAllString(b.String(), "")
		}
		testwait.Eventually(t, "n1 and n2 give the same responses", func() bool {
			return dumpState("n1") == dumpState("n2")
		})
		got := dumpState("n1")
		// Each of the 3 users has one line for the room list, and one line for each of the 12
		// rooms.
		if strings.Count(got, "\n") < 39 || !strings.Contains(got, `"edited"`) ||
			!strings.Contains(got, `"read":`) {
			t.Errorf("the responses cover too little, want 39 lines with edits and read positions: %s", got)
		}
	})
}
