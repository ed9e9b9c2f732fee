package main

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

	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
)

// way is a node's way to the shared logs.
type way struct {
	cut  atomic.Bool  // no request arrives
	deaf atomic.Bool  // requests arrive, but no response comes back
	hold atomic.Bool  // creates wait
	loss atomic.Value // func(percent int) bool, which says whether a create or its response is lost
}

var errCut = errors.New("the link is cut")

// clocksOff: on shared logs a wrong clock puts nothing in the wrong order.
var clocksOff = map[string]time.Duration{"n2": -40 * time.Second, "n3": 30 * time.Second}

func (w *way) to(log *enginetest.Memory) *enginetest.Memory {
	fail := func(broken bool, percent int) error {
		if lose, _ := w.loss.Load().(func(int) bool); broken || lose != nil && lose(percent) {
			return errCut
		}
		return nil
	}
	e := log.Another()
	e.OnCreate = func(uint64) error {
		for w.hold.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		return fail(w.cut.Load(), 5)
	}
	e.OnCreated = func(uint64) error { return fail(w.cut.Load() || w.deaf.Load(), 10) }
	e.OnGet = func(uint64) error { return fail(w.cut.Load() || w.deaf.Load(), 0) }
	return e
}

// TestOrderOfArrival: two nodes that do not hear of each other's writes stream both in one order if
// they share a log. With a log each, they stream in the order of arrival.
func TestOrderOfArrival(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		at1, at2 := c.as("bo", "n1").stream(""), c.as("bo", "n2").stream("")
		id := c.as("ana", "n1").create("group", "bo")
		at2.next("room")
		c.link("n1", "n2", false)
		c.as("ana", "n1").post(id, "a")
		c.as("ana", "n2").post(id, "b")
		c.link("n1", "n2", true)
		got := at1.nextMessage().Text + at1.nextMessage().Text + at2.nextMessage().Text + at2.nextMessage().Text
		if shared := c.logs != nil; shared && got != "abab" || !shared && got != "abba" {
			t.Errorf("n1 and then n2 stream %s", got)
		}
	})
}

const publishers, publishEach = 8, 25

// crowd starts three nodes, and has eight publishers send to one room. They retry each message on
// another node until it is acknowledged. The stream and the history of every node must show the same
// order, and every message once. disturb is called first, and then after every acknowledgement.
func (c *cluster) crowd(disturb func(acknowledged int)) {
	names := []string{"n1", "n2", "n3"}
	c.start(names...)
	var members []string
	for i := range publishers {
		members = append(members, fmt.Sprint("p", i))
	}
	id := c.as("p0", "n1").create("group", members...)
	streams := map[string]*feed{}
	for _, name := range names {
		streams[name] = c.as("p0", name).stream("-")
		streams[name].next("room")
	}
	disturb(0)
	var publishing sync.WaitGroup
	var acknowledged atomic.Int64
	for i, user := range members {
		publishing.Go(func() {
			for k := range publishEach {
				text := fmt.Sprint(user, "-", k)
				for try, status := i+k, 503; status == 503; try++ {
					status = c.as(user, names[try%3]).send(id, text, "Idempotency-Key", text).Status
				}
				disturb(int(acknowledged.Add(1)))
			}
		})
	}
	publishing.Wait()
	c.as("p0", "n1").post(id, "end")
	order := c.as("p0", "n1").texts(id)
	distinct := slices.Compact(slices.Sorted(slices.Values(order)))
	if len(order) != publishers*publishEach+1 || len(distinct) != len(order) {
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

// TestOneOrder: some requests to the shared logs and some responses are lost, and all hints between
// two of the three nodes.
func TestOneOrder(t *testing.T) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(testsize.Seed(t), 1))
	lose := func(percent int) bool {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(100) < percent
	}
	simulate(t, func(t *testing.T, c *cluster) {
		c.share(2).link("n1", "n2", false)
		c.crowd(func(acknowledged int) {
			for _, m := range c.nodes {
				m.way.loss.Store(func(percent int) bool {
					return acknowledged < publishers*publishEach && lose(percent)
				})
			}
		})
	})
}

// TestCutOff: a node that cannot reach the shared logs answers writes in time with 503 and what is known of them: the
// one under way may yet have happened, those behind it have not. It goes on serving what it has, live and in history. When
// it is back, what was unknown is settled by its key, once, on whichever node.
func TestCutOff(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(*way) *atomic.Bool
		want  string // the history
	}{
		"no request arrives":     {func(w *way) *atomic.Bool { return &w.cut }, "before meanwhile under-way end"},
		"no response comes back": {func(w *way) *atomic.Bool { return &w.deaf }, "before under-way meanwhile end"},
		"a request is stuck":     {func(w *way) *atomic.Bool { return &w.hold }, "before meanwhile under-way end"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.share(1).start("n1", "n2")
				ana1, bo2 := c.as("ana", "n1"), c.as("bo", "n2")
				at2 := bo2.stream("")
				id := ana1.create("group", "bo")
				before := ana1.post(id, "before")
				at2.message("before")
				position := at2.id

				fault := test.fault(&c.nodes["n2"].way)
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
					t.Errorf("room while cut off = %+v", r)
				}
				ana1.typing(id)
				at2.next("typing")
				again := bo2.stream(position)
				bo2.read(before)
				meanwhile := ana1.post(id, "meanwhile")
				sends.Wait()
				fault.Store(false)
				for _, s := range []*feed{at2, again} {
					if m := s.message("meanwhile"); m != meanwhile {
						t.Errorf("after the cut %+v is streamed, want %+v", m, meanwhile)
					}
				}
				first := c.as("bo", "n1").post(id, "under-way", "Idempotency-Key", "under-way")
				if second := bo2.post(id, "under-way", "Idempotency-Key", "under-way"); second != first {
					t.Errorf("one key makes %+v on n1 and %+v on n2", first, second)
				}
				at2.next("read")
				ana1.post(id, "end")
				at2.message("end")
				ana1.wantTexts(id, test.want)
				bo2.wantTexts(id, test.want)
			})
		})
	}
}

// TestMovesAtOnce: a reader that moves before the other node has heard of what it saw is told nothing twice and misses nothing.
func TestMovesAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.share(3).start("n1", "n2").link("n1", "n2", false) // without hints
		ana := c.as("ana", "n1")
		at := c.as("bo", "n1").stream("")
		id, other := ana.create("group", "bo"), ana.create("group", "bo")
		at.next("room")
		at.next("room")
		for i, on := range []string{"n2", "n1", "n2", "n1"} {
			ana.post(id, fmt.Sprint("a", i))
			at.message(fmt.Sprint("a", i)) // or the other one, from another log, might be streamed before it
			ana.post(other, fmt.Sprint("b", i))
			at.message(fmt.Sprint("b", i))
			at = c.as("bo", on).stream(at.id)
		}
	})
}

// TestExactAcrossNodes: what one node has answered holds on every other at once, without that it has heard of it.
func TestExactAcrossNodes(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.share(4).start("n1", "n2")
		c.link("n1", "n2", false)
		ana1, bo1, bo2 := c.as("ana", "n1"), c.as("bo", "n1"), c.as("bo", "n2")
		for i := range 8 {
			user := fmt.Sprint("user", i)
			direct := ana1.create("direct", user)
			c.as(user, "n2").Put("/blocks/ana", nil).Want(204)
			ana1.send(direct, "x").WantProblem(403, "blocked")
			c.as(user, "n2").Delete("/blocks/ana").Want(204)
			m := ana1.post(direct, "x", "Idempotency-Key", "to-"+user)
			if again := c.as("ana", "n2").post(direct, "x", "Idempotency-Key", "to-"+user); again != m {
				t.Errorf("the same request on n2 makes %+v, want %+v", again, m)
			}
			ana1.send(direct, "y", "Idempotency-Key", "to-"+user).WantProblem(422, "idempotency-key-reused")

			create := map[string]any{"kind": "group", "name": user, "members": []string{"bo"}}
			made := servetest.Decode[roomJSON](ana1.Post("/rooms", create, "Idempotency-Key", user).Want(201))
			again := servetest.Decode[roomJSON](
				c.as("ana", "n2").Post("/rooms", create, "Idempotency-Key", user).Want(201))
			if again.ID != made.ID {
				t.Errorf("one key makes room %v on n1 and %v on n2", made.ID, again.ID)
			}
			bo2.post(made.ID, "hello")
			ana1.removeMember(made.ID, "bo")
			bo2.send(made.ID, "x").WantProblem(403, "not-a-member")
			bo1.Get("/rooms/"+made.ID).WantProblem(403, "not-a-member")
		}
	})
}

var traceIDs = regexp.MustCompile(`"trace_id":"[0-9a-f]*",?`)

// TestReplayEqualsLive: a node that reads the logs one after the other at its start answers as those that took their
// slots in as they came.
func TestReplayEqualsLive(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.share(4).start("n1", "n2")
		users := []string{"ana", "bo", "chae"}
		luck := rand.New(rand.NewPCG(4, 2))
		var ids []string
		for i := range 12 {
			kind := "group"
			if i < 3 {
				kind = "direct"
			}
			ids = append(ids, c.as(users[i%3], []string{"n1", "n2"}[i%2]).create(kind, users[(i+1)%3]))
		}
		for i := range 150 {
			a, id := c.as(users[luck.IntN(3)], []string{"n1", "n2"}[luck.IntN(2)]), ids[luck.IntN(len(ids))]
			got := a.send(id, fmt.Sprint(i), "Idempotency-Key", fmt.Sprint(i%100))
			if got.Status != 201 {
				continue
			}
			m := servetest.Decode[messageJSON](got)
			switch luck.IntN(4) {
			case 0:
				a.edit(m, "edited")
			case 1:
				a.remove(m)
			case 2:
				a.read(m)
			}
		}
		c.restart("n2", nil) // which writes what is gathered of read positions
		say := func(name string) string {
			var b strings.Builder
			for _, user := range users {
				fmt.Fprintf(&b, "%s\n", c.as(user, name).Get("/rooms").Want(200).Body)
				for _, id := range ids {
					fmt.Fprintf(&b, "%s\n", c.as(user, name).Get("/rooms/"+id+"/messages?limit=200").Body)
				}
			}
			return traceIDs.ReplaceAllString(b.String(), "")
		}
		testwait.Eventually(t, "n1 and n2 say the same", func() bool { return say("n1") == say("n2") })
		got := say("n1")
		if strings.Count(got, "\n") < 39 || !strings.Contains(got, `"edited"`) || !strings.Contains(got, `"read":`) {
			t.Errorf("they say little: %s", got)
		}
	})
}
