package topic

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

// rig is a queue behind HTTP.
type rig struct {
	servetest.Client
	dir   string
	queue *Queue
	drain func()
	stop  func()
	clock atomic.Int64 // of the queue, Unix ns
	small int64        // segmentBytes
}

func start(t testing.TB) *rig {
	g := &rig{Client: servetest.Client{T: t}, dir: t.TempDir()}
	g.clock.Store(1e18)
	g.open()
	t.Cleanup(func() { g.stop() })
	return g
}

func (g *rig) open() {
	g.T.Helper()
	logger := slog.New(slog.NewTextHandler(g.T.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	q, err := Open(context.Background(), g.dir, Options{Now: func() time.Time { return time.Unix(0, g.clock.Load()) }, Logger: logger,
		segmentBytes: g.small, tidyEvery: time.Hour})
	testcheck.NoError(g.T, err)
	ctx, cancel := context.WithCancel(context.Background())
	env := serve.Env(serve.Common("logs", 8086), func(string) string { return "" })
	handler, err := serve.New(ctx, env, io.Discard, serve.Service{Name: "logs", Routes: q.Routes(), Metrics: q.Metrics})
	testcheck.NoError(g.T, err)
	g.Client = servetest.Serve(g.T, servetest.Record(g.T, "logs", handler))
	g.queue, g.drain = q, cancel
	g.stop = sync.OnceFunc(func() {
		cancel()
		testcheck.NoError(g.T, q.Close())
	})
}

func (g *rig) restart() {
	g.stop()
	g.open()
}

// polled is the answer to a poll.
type polled struct {
	Items []struct {
		Partition int
		Offset    int64
		Time      time.Time
		Key       string
		Value     json.RawMessage
	}
	Offsets map[string]int64
	Skipped int64
}

func (g *rig) poll(path string) polled {
	g.T.Helper()
	return servetest.Decode[polled](g.Get(path).Want(200))
}

// wantValues fails the test unless a poll returns messages with these values.
func (g *rig) wantValues(path string, want ...string) {
	g.T.Helper()
	var got []string
	for _, m := range g.poll(path).Items {
		got = append(got, string(m.Value))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		g.T.Errorf("GET %s (-want +got):\n%s", path, diff)
	}
}

func TestSendAndPoll(t *testing.T) {
	g := start(t)
	g.Get("/queue").WantBody(`{"items":[]}`)
	g.Get("/queue/orders").WantProblem(404, "topic-unknown")
	g.Post("/queue/orders", "{\"n\":1}\n\n hello \r\n[2, \"<b>\"]").
		WantBody(`{"items":[{"partition":0,"offset":0,"messages":3}]}`)
	g.Post("/queue/orders", "{\n\t\"n\": 2\n}").WantBody(`{"items":[{"partition":0,"offset":3,"messages":1}]}`)
	g.Post("/queue/orders?key=a%22b", "\"x\"").WantBody(`{"items":[{"partition":0,"offset":4,"messages":1}]}`)
	const at = `"time":"2001-09-09T01:46:40Z"`
	g.Get("/queue/orders?limit=3").
		WantBody(`{"items":[{"partition":0,"offset":0,` + at + `,"value":{"n":1}},{"partition":0,"offset":1,` + at + `,"value":"hello"},` +
			`{"partition":0,"offset":2,` + at + `,"value":[2, "<b>"]}],"offsets":{"0":3},"skipped":0}`)
	g.Get("/queue/orders?partition=0&offset=3").
		WantBody(`{"items":[{"partition":0,"offset":3,` + at + `,"value":{` + "\n\t" + `"n": 2` + "\n" + `}},` +
			`{"partition":0,"offset":4,` + at + `,"key":"a\"b","value":"x"}],"offsets":{"0":5},"skipped":0}`)
	g.Get("/queue/orders?offset=5").WantBody(`{"items":[],"offsets":{"0":5},"skipped":0}`)
	g.restart()
	g.wantValues("/queue/orders?offset=1&limit=2", `"hello"`, `[2, "<b>"]`)
	g.Get("/queue").WantBody(`{"items":[{"topic":"orders","partitions":1,"retention_bytes":1073741824,"retention":"168h0m0s","messages":5,"bytes":` +
		fmt.Sprint(g.queue.about()[0].Bytes) + `}]}`)
	g.Get("/metrics").WantText(`queue_messages_total{topic="orders"} 5`)
}

// Messages of one key have one partition and their order; those without a key go to each in turn.
func TestPartitions(t *testing.T) {
	g := start(t)
	g.Put("/queue/t", `{"partitions":3}`).Want(201).
		WantBody(`{"topic":"t","partitions":3,"retention_bytes":1073741824,"retention":"168h0m0s","messages":0,"bytes":` +
			fmt.Sprint(g.queue.about()[0].Bytes) + `}`)
	var lines []string
	for i := range 60 {
		lines = append(lines, fmt.Sprintf(`{"n":%d,"user":{"id":%d}}`, i, i%7))
	}
	g.Post("/queue/t?key_field=user.id", strings.Join(lines, "\n"))
	at, last, total := map[string]int{}, map[string]int{}, 0
	for _, m := range g.poll("/queue/t?offset=0").Items {
		var value struct {
			N    int
			User struct{ ID json.Number }
		}
		json.Unmarshal(m.Value, &value)
		if before, ok := at[m.Key]; m.Key != value.User.ID.String() || ok && (before != m.Partition || last[m.Key] >= value.N) {
			t.Errorf("%+v in partition %d, behind %d in %d", value, m.Partition, last[m.Key], before)
		}
		at[m.Key], last[m.Key], total = m.Partition, value.N, total+1
	}
	if total != 60 || len(at) != 7 {
		t.Errorf("%d messages of %d keys", total, len(at))
	}
	used := map[int]bool{}
	for range 3 {
		sent := servetest.Decode[struct{ Items []place }](g.Post("/queue/t", "a\nb"))
		if len(sent.Items) != 1 || sent.Items[0].Messages != 2 {
			t.Errorf("without a key: %+v", sent)
		}
		used[sent.Items[0].Partition] = true
	}
	if len(used) != 3 {
		t.Errorf("three sends used the partitions %v", used)
	}
	if p := g.poll("/queue/t?partition=1&partition=2&partition=1"); len(p.Offsets) != 2 {
		t.Errorf("two partitions were wanted, and came: %v", p.Offsets)
	}
}

// A send of many messages is written down in several runs, which nobody sees.
func TestManyMessages(t *testing.T) {
	g := start(t)
	var lines []string
	for i := range 300 {
		lines = append(lines, fmt.Sprintf(`"%03d %s"`, i, strings.Repeat("x", 1000)))
	}
	g.Post("/queue/t", strings.Join(lines, "\n")).WantBody(`{"items":[{"partition":0,"offset":0,"messages":300}]}`)
	g.wantValues("/queue/t?offset=50&limit=200", lines[50:250]...)
}

func TestGroups(t *testing.T) {
	g := start(t)
	g.Post("/queue/t", "0\n1\n2\n3")
	g.wantValues("/queue/t?group=g&limit=3", "0", "1", "2")
	commit := func(body string) *servetest.Reply { return g.Post("/queue/t/commit", body) }
	commit(`{"group":"g","offsets":{"0":3}}`).WantBody(`{"group":"g","offsets":{"0":3}}`)
	commit(`{"group":"g","offsets":{"0":2}}`).WantBody(`{"group":"g","offsets":{"0":3}}`)
	commit(`{"group":"h","offsets":{"0":1}}`).WantBody(`{"group":"h","offsets":{"0":1}}`)
	commit(`{"group":"g","offsets":{"0":5}}`).WantProblem(400, "offset-invalid")
	commit(`{"group":"g","offsets":{"1":0}}`).WantProblem(400, "request-invalid")
	commit(`{"group":"","offsets":{}}`).WantProblem(400, "request-invalid")
	g.restart()
	g.wantValues("/queue/t?group=g", "3")
	g.Get("/queue/t/offsets?group=g").WantBody(`{"items":[{"partition":0,"first":0,"next":4,"committed":3}]}`)
	g.Get("/queue/t/offsets").WantBody(`{"items":[{"partition":0,"first":0,"next":4}]}`)
	commit(`{"group":"g","offsets":{"0":2},"back":true}`).WantBody(`{"group":"g","offsets":{"0":2}}`)
	g.clock.Add(int64(time.Second))
	g.Delete("/queue/t").Want(204)
	g.Post("/queue/t", "again")
	g.Get("/queue/t/offsets?group=g").WantBody(`{"items":[{"partition":0,"first":0,"next":1}]}`)
}

func TestIdempotencyKey(t *testing.T) {
	g := start(t)
	const placed = `{"items":[{"partition":0,"offset":0,"messages":2}]}`
	g.Post("/queue/t", "a\nb", "Idempotency-Key", "k").WantBody(placed)
	g.restart()
	g.Post("/queue/t", "a\nb", "Idempotency-Key", "k").WantBody(placed).WantHeader("Idempotency-Replayed", "true")
	g.Post("/queue/t", "a\nc", "Idempotency-Key", "k").WantProblem(422, "idempotency-key-reused")
	g.Post("/queue/t", "a\nb", "Idempotency-Key", "k", "X-User", "bo").
		WantBody(`{"items":[{"partition":0,"offset":2,"messages":2}]}`)
}

func TestRefusals(t *testing.T) {
	g := start(t)
	g.Post("/queue/t", "x")
	deep := strings.Repeat("[", 100) + strings.Repeat("]", 100)
	for _, c := range []struct {
		method, path, body string
		status             int
		code               string
	}{
		{"POST", "/queue/t", " \n", 400, "messages-missing"},
		{"POST", "/queue/t", "ok\n\xff", 400, "message-invalid"},
		{"POST", "/queue/t", deep, 400, "message-invalid"},
		{"POST", "/queue/t", `{"a":` + deep + `}`, 400, "message-invalid"},
		{"POST", "/queue/t", strings.Repeat("x", 1<<20+1), 400, "message-invalid"},
		{"POST", "/queue/t", strings.Repeat("1\n", messagesMax+1), 413, "too-many-messages"},
		{"POST", "/queue/t", strings.Repeat("x\n", sendBytesMax/2+1), 413, "body-too-large"},
		{"POST", "/queue/t", strings.Repeat(strings.Repeat("\x01", 1<<19)+"\n", 7), 413, "too-large"},
		{"POST", "/queue/t?key=" + strings.Repeat("k", keyBytesMax+1), "x", 400, "message-invalid"},
		{"POST", "/queue/.x", "x", 400, "topic-invalid"},
		{"GET", "/queue/t?limit=0", "", 400, "query-invalid"},
		{"GET", "/queue/t?wait=31s", "", 400, "query-invalid"},
		{"GET", "/queue/t?offset=-1", "", 400, "query-invalid"},
		{"GET", "/queue/t?offset=2", "", 400, "offset-invalid"},
		{"GET", "/queue/t?partition=1", "", 400, "request-invalid"},
		{"GET", "/queue/t?partition=00", "", 400, "request-invalid"},
		{"GET", "/queue/t?groups=g", "", 400, "query-invalid"},
		{"POST", "/queue/t?partition=1", "x", 400, "query-invalid"},
		{"GET", "/queue/t/offsets?g=g", "", 400, "query-invalid"},
		{"POST", "/queue/t/commit", `{"group":"g"}`, 400, "request-invalid"},
		{"PUT", "/queue/t", `{"partitions":0}`, 400, "request-invalid"},
		{"PUT", "/queue/t", `{"retention":"1"}`, 400, "request-invalid"},
		{"PUT", "/queue/t", `{"retention_bytes":1}`, 400, "request-invalid"},
		{"PUT", "/queue/t", `{"partitions":2}`, 200, ""},
		{"PUT", "/queue/t", `{"partitions":1}`, 409, "partitions-fewer"},
		{"DELETE", "/queue/u", "", 404, "topic-unknown"},
	} {
		g.Do(c.method, c.path, c.body).WantProblem(c.status, c.code)
	}
	g.wantValues("/queue/t", `"x"`) // nothing that was rejected
}

// A poll that waits ends with a message, with its time, when the topic is dropped, and with the service.
func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := start(t)
		// during returns the response to a poll that waits when event happens.
		during := func(event func()) *servetest.Reply {
			began := time.Now()
			time.AfterFunc(time.Second, event)
			reply := g.Get("/queue/t?wait=30s&offset=0")
			if took := time.Since(began); took != time.Second {
				t.Errorf("%v after %v, want 1s", reply, took)
			}
			synctest.Wait()
			return reply
		}
		g.Put("/queue/t", nil)
		g.wantValues("/queue/t?wait=1ms")
		during(func() { g.Try("DELETE", "/queue/t", nil) }).WantProblem(404, "topic-unknown")
		g.Put("/queue/t", nil)
		during(g.drain).WantBody(`{"items":[],"offsets":{"0":0},"skipped":0}`)
		g.restart()
		during(func() { g.Try("POST", "/queue/t", "7") }).WantText(`"value":7}`)
	})
}
