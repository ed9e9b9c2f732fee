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

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// testServer serves a queue over HTTP.
type testServer struct {
	servetest.Client
	dir          string
	queue        *Queue
	drain        func()
	stop         func()
	clock        atomic.Int64 // the queue's time in Unix ns
	segmentBytes int64
}

func startServer(t testing.TB) *testServer {
	srv := &testServer{Client: servetest.Client{T: t}, dir: t.TempDir()}
	srv.clock.Store(1e18)
	srv.open()
	t.Cleanup(func() { srv.stop() })
	return srv
}

func (srv *testServer) open() {
	srv.T.Helper()
	logger := slog.New(slog.NewTextHandler(srv.T.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	q, err := Open(context.Background(), srv.dir, Options{
		Now:               func() time.Time { return time.Unix(0, srv.clock.Load()) },
		Logger:            logger,
		segmentBytes:      srv.segmentBytes,
		retentionInterval: time.Hour,
	})
	testcheck.NoError(srv.T, err)
	ctx, cancel := context.WithCancel(context.Background())
	env := servetest.Env(serve.Common("logs", 8086), func(string) string { return "" })
	handler, err := serve.New(ctx, env, io.Discard, serve.Service{
		Name: "logs", Routes: q.Routes(), Metrics: q.Metrics,
	})
	testcheck.NoError(srv.T, err)
	srv.Client = servetest.Serve(srv.T, servetest.Record(srv.T, "logs", handler))
	srv.queue, srv.drain = q, cancel
	srv.stop = sync.OnceFunc(func() {
		cancel()
		testcheck.NoError(srv.T, q.Close())
	})
}

func (srv *testServer) restart() {
	srv.stop()
	srv.open()
}

type pollResponse struct {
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

func (srv *testServer) poll(path string) pollResponse {
	srv.T.Helper()
	return servetest.Decode[pollResponse](srv.Get(path).Want(200))
}

// wantValues fails the test unless a poll returns messages with these values.
func (srv *testServer) wantValues(path string, want ...string) {
	srv.T.Helper()
	var got []string
	for _, m := range srv.poll(path).Items {
		got = append(got, string(m.Value))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		srv.T.Errorf("GET %s (-want +got):\n%s", path, diff)
	}
}

func TestSendAndPoll(t *testing.T) {
	srv := startServer(t)
	srv.Get("/queue").WantBody(`{"items":[]}`)
	srv.Get("/queue/orders").WantProblem(404, "topic-unknown")
	srv.Post("/queue/orders", "{\"n\":1}\n\n hello \r\n[2, \"<b>\"]").
		WantBody(`{"items":[{"partition":0,"offset":0,"messages":3}]}`)
	srv.Post("/queue/orders", "{\n\t\"n\": 2\n}").WantBody(`{"items":[{"partition":0,"offset":3,"messages":1}]}`)
	srv.Post("/queue/orders?key=a%22b", "\"x\"").WantBody(`{"items":[{"partition":0,"offset":4,"messages":1}]}`)
	const timeField = `"time":"2001-09-09T01:46:40Z"`
	srv.Get("/queue/orders?limit=3").
		WantBody(`{"items":[{"partition":0,"offset":0,` + timeField +
			`,"value":{"n":1}},{"partition":0,"offset":1,` + timeField + `,"value":"hello"},` +
			`{"partition":0,"offset":2,` + timeField + `,"value":[2, "<b>"]}],"offsets":{"0":3},"skipped":0}`)
	srv.Get("/queue/orders?partition=0&offset=3").
		WantBody(`{"items":[{"partition":0,"offset":3,` + timeField + `,"value":{` + "\n\t" +
			`"n": 2` + "\n" + `}},` +
			`{"partition":0,"offset":4,` + timeField + `,"key":"a\"b","value":"x"}],"offsets":{"0":5},"skipped":0}`)
	srv.Get("/queue/orders?offset=5").WantBody(`{"items":[],"offsets":{"0":5},"skipped":0}`)
	srv.restart()
	srv.wantValues("/queue/orders?offset=1&limit=2", `"hello"`, `[2, "<b>"]`)
	srv.Get("/queue").
		WantBody(`{"items":[{"topic":"orders","partitions":1,"retention_bytes":1073741824,"retention":"168h0m0s","messages":5,"bytes":` +
			fmt.Sprint(srv.queue.topicInfos()[0].Bytes) + `}]}`)
	srv.Get("/metrics").WantText(`queue_messages_total{topic="orders"} 5`)
}

// Messages with the same key stay in order in one partition. Sends without a key rotate through the
// partitions.
func TestPartitions(t *testing.T) {
	srv := startServer(t)
	srv.Put("/queue/t", `{"partitions":3}`).Want(201).
		WantBody(`{"topic":"t","partitions":3,"retention_bytes":1073741824,"retention":"168h0m0s","messages":0,"bytes":` +
			fmt.Sprint(srv.queue.topicInfos()[0].Bytes) + `}`)
	var lines []string
	for i := range 60 {
		lines = append(lines, fmt.Sprintf(`{"n":%d,"user":{"id":%d}}`, i, i%7))
	}
	srv.Post("/queue/t?key_field=user.id", strings.Join(lines, "\n"))
	partitionOf, lastN, total := map[string]int{}, map[string]int{}, 0
	for _, m := range srv.poll("/queue/t?offset=0").Items {
		var value struct {
			N    int
			User struct{ ID json.Number }
		}
		json.Unmarshal(m.Value, &value)
		previousPartition, seen := partitionOf[m.Key]
		inOrder := !seen || previousPartition == m.Partition && lastN[m.Key] < value.N
		if m.Key != value.User.ID.String() || !inOrder {
			t.Errorf("got %+v in partition %d after n=%d in partition %d, want one partition per user, in order",
				value, m.Partition, lastN[m.Key], previousPartition)
		}
		partitionOf[m.Key] = m.Partition
		lastN[m.Key] = value.N
		total++
	}
	if total != 60 || len(partitionOf) != 7 {
		t.Errorf("got %d messages with %d keys, want 60 with 7", total, len(partitionOf))
	}
	used := map[int]bool{}
	for range 3 {
		sent := servetest.Decode[struct{ Items []placement }](srv.Post("/queue/t", "a\nb"))
		if len(sent.Items) != 1 || sent.Items[0].Messages != 2 {
			t.Errorf("send without a key = %+v, want both messages in one partition", sent)
		}
		used[sent.Items[0].Partition] = true
	}
	if len(used) != 3 {
		t.Errorf("three sends used the partitions %v, want all three", used)
	}
	if p := srv.poll("/queue/t?partition=1&partition=2&partition=1"); len(p.Offsets) != 2 {
		t.Errorf("poll of two partitions returned the offsets %v, want two", p.Offsets)
	}
}

// A large send is stored in several runs, which must be invisible to clients.
func TestLargeSendLooksLikeOneRun(t *testing.T) {
	srv := startServer(t)
	var lines []string
	for i := range 300 {
		lines = append(lines, fmt.Sprintf(`"%03d %s"`, i, strings.Repeat("x", 1000)))
	}
	srv.Post("/queue/t", strings.Join(lines, "\n")).
		WantBody(`{"items":[{"partition":0,"offset":0,"messages":300}]}`)
	srv.wantValues("/queue/t?offset=50&limit=200", lines[50:250]...)
}

func TestGroupsCommitOffsets(t *testing.T) {
	srv := startServer(t)
	srv.Post("/queue/t", "0\n1\n2\n3")
	srv.wantValues("/queue/t?group=g&limit=3", "0", "1", "2")
	commit := func(body string) *servetest.Reply { return srv.Post("/queue/t/commit", body) }
	commit(`{"group":"g","offsets":{"0":3}}`).WantBody(`{"group":"g","offsets":{"0":3}}`)
	commit(`{"group":"g","offsets":{"0":2}}`).WantBody(`{"group":"g","offsets":{"0":3}}`)
	commit(`{"group":"h","offsets":{"0":1}}`).WantBody(`{"group":"h","offsets":{"0":1}}`)
	commit(`{"group":"g","offsets":{"0":5}}`).WantProblem(400, "offset-invalid")
	commit(`{"group":"g","offsets":{"1":0}}`).WantProblem(400, "request-invalid")
	commit(`{"group":"","offsets":{}}`).WantProblem(400, "request-invalid")
	srv.restart()
	srv.wantValues("/queue/t?group=g", "3")
	srv.Get("/queue/t/offsets?group=g").WantBody(`{"items":[{"partition":0,"first":0,"next":4,"committed":3}]}`)
	srv.Get("/queue/t/offsets").WantBody(`{"items":[{"partition":0,"first":0,"next":4}]}`)
	// "back" allows a commit to lower the offset.
	commit(`{"group":"g","offsets":{"0":2},"back":true}`).WantBody(`{"group":"g","offsets":{"0":2}}`)
	// A new topic with the same name must not inherit the committed offsets.
	srv.clock.Add(int64(time.Second))
	srv.Delete("/queue/t").Want(204)
	srv.Post("/queue/t", "again")
	srv.Get("/queue/t/offsets?group=g").WantBody(`{"items":[{"partition":0,"first":0,"next":1}]}`)
}

func TestIdempotencyKey(t *testing.T) {
	srv := startServer(t)
	const placed = `{"items":[{"partition":0,"offset":0,"messages":2}]}`
	srv.Post("/queue/t", "a\nb", "Idempotency-Key", "k").WantBody(placed)
	srv.restart()
	srv.Post("/queue/t", "a\nb", "Idempotency-Key", "k").WantBody(placed).WantHeader("Idempotency-Replayed", "true")
	srv.Post("/queue/t", "a\nc", "Idempotency-Key", "k").WantProblem(422, "idempotency-key-reused")
	// Another user's request with the same key is not a retry.
	srv.Post("/queue/t", "a\nb", "Idempotency-Key", "k", "X-User", "bo").
		WantBody(`{"items":[{"partition":0,"offset":2,"messages":2}]}`)
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	srv := startServer(t)
	srv.Post("/queue/t", "x")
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
		{"POST", "/queue/t", strings.Repeat("1\n", maxSendMessages+1), 413, "too-many-messages"},
		{"POST", "/queue/t", strings.Repeat("x\n", maxSendBytes/2+1), 413, "body-too-large"},
		// These messages fit in a request, but not in a slot of the log once their bytes are
		// escaped.
		{"POST", "/queue/t", strings.Repeat(strings.Repeat("\x01", 1<<19)+"\n", 7), 413, "too-large"},
		{"POST", "/queue/t?key=" + strings.Repeat("k", maxKeyBytes+1), "x", 400, "message-invalid"},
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
		srv.Do(c.method, c.path, c.body).WantProblem(c.status, c.code)
	}
	srv.wantValues("/queue/t", `"x"`) // no rejected message was stored
}

// A waiting poll ends when a message arrives, the wait time passes, the topic is dropped, or the
// service shuts down.
func TestLongPollEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := startServer(t)
		// pollDuring starts a waiting poll, calls event after one second, and returns the poll's
		// response.
		pollDuring := func(event func()) *servetest.Reply {
			start := time.Now()
			time.AfterFunc(time.Second, event)
			reply := srv.Get("/queue/t?wait=30s&offset=0")
			if elapsed := time.Since(start); elapsed != time.Second {
				t.Errorf("poll returned %v after %v, want 1s", reply, elapsed)
			}
			synctest.Wait()
			return reply
		}
		srv.Put("/queue/t", nil)
		srv.wantValues("/queue/t?wait=1ms")
		pollDuring(func() { srv.Try("DELETE", "/queue/t", nil) }).WantProblem(404, "topic-unknown")
		srv.Put("/queue/t", nil)
		pollDuring(srv.drain).WantBody(`{"items":[],"offsets":{"0":0},"skipped":0}`)
		srv.restart()
		pollDuring(func() { srv.Try("POST", "/queue/t", "7") }).WantText(`"value":7}`)
	})
}
