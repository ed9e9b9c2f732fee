package etcdlog_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// open returns a log without sending anything.
func open(t testing.TB, endpoints []string, prefix string) *etcdlog.Log {
	t.Helper()
	return openWithTimeout(t, endpoints, prefix, time.Minute)
}

// openWithTimeout is open with a timeout for each request.
func openWithTimeout(t testing.TB, endpoints []string, prefix string, timeout time.Duration) *etcdlog.Log {
	t.Helper()
	return logOf(t, connect(t, etcdlog.Config{Endpoints: endpoints, Timeout: timeout}), prefix)
}

// fill creates slots 1 to n. The content of each slot is the text followed by the slot's number.
func fill(t *testing.T, log *etcdlog.Log, n uint64, text string) {
	t.Helper()
	for slot := uint64(1); slot <= n; slot++ {
		enginetest.MustCreate(t, log, slot, fmt.Append(nil, text, slot))
	}
}

var must = testcheck.NoError

func runSuite(t *testing.T, endpoints []string) {
	logCount := 0
	enginetest.Run(t, func(*testing.T) func(*testing.T) live.Engine {
		logCount++
		prefix := fmt.Sprint("suite/", logCount)
		return func(t *testing.T) live.Engine { return open(t, endpoints, prefix) }
	})
}

func TestSuiteOnFake(t *testing.T) { runSuite(t, []string{newFake().serve(t)}) }

func TestBadConfig(t *testing.T) {
	for want, endpoints := range map[string][]string{
		"0 endpoints":                nil,
		"17 endpoints":               make([]string, 17),
		`"localhost"; use host:port`: {"localhost"},
		"use host:port":              {"http://localhost:2379"},
	} {
		_, err := etcdlog.Connect(etcdlog.Config{Endpoints: endpoints})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Connect(%q): %v, want %q", endpoints, err, want)
		}
	}
	cluster := connect(t, etcdlog.Config{Endpoints: []string{"a:1"}})
	for _, prefix := range []string{"", "/p", "p/", strings.Repeat("p", 513)} {
		if _, err := cluster.Log(prefix); err == nil || !strings.Contains(err.Error(), "prefix") {
			t.Errorf("Log(%q) = %v, want an error about the prefix", prefix, err)
		}
	}
}

// The stored keys have the format that the package comment documents.
func TestStoredKeys(t *testing.T) {
	f := newFake()
	log := open(t, []string{f.serve(t)}, "a/b")
	fill(t, log, 3, "data ")
	must(t, log.Trim(t.Context(), 2))
	must(t, log.Trim(t.Context(), 3))
	want := map[string]string{
		"a/b/slot/00000000000000000003":  "data 3",
		"a/b/floor/00000000000000000003": "",
	}
	got := map[string]string{}
	for key, kv := range f.Keys {
		got[key] = string(kv.Data)
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("keys (-want +got)\n%s", d)
	}
}

// A writer stops if etcd has lost its slots, or if another writer has replaced them. A trimmed slot
// does not count as lost.
func TestWriterStopsAfterLostSlots(t *testing.T) {
	endpoints := etcdtest.Start(t, 1).Endpoints()
	// The Log compares only the first 80 bytes of a slot, so each slot must be unique within those
	// bytes, as a real batch is.
	slotData := func(slot uint64, writer string) []byte {
		// The head has 79 bytes. Adding 0 to 3 bytes gives slots that are shorter than, equal to
		// and longer than the 80 bytes that are compared.
		head := fmt.Appendf(nil, "%-79s", fmt.Sprint(writer, " ", slot))
		return append(head, bytes.Repeat([]byte{0xff}, int(slot%4))...)
	}
	for name, c := range map[string]struct {
		// After the first writer's slots are deleted, another writer creates this many. The number
		// applies to a log of 5 slots, and grows by one for each additional slot.
		rewritten uint64
		trim      bool // the slots are trimmed instead of deleted
		want      sharedlog.Outcome
	}{
		"same":     {want: sharedlog.Created},
		"emptied":  {rewritten: 0, want: sharedlog.NotApplied},
		"shorter":  {rewritten: 4, want: sharedlog.NotApplied},
		"replaced": {rewritten: 5, want: sharedlog.NotApplied},
		// The slot exists, so Create reports Taken. The replica would then detect the fork from the
		// hash in that slot.
		"longer":  {rewritten: 6, want: sharedlog.Taken},
		"trimmed": {trim: true, want: sharedlog.Created},
	} {
		for slots := uint64(5); slots < 9; slots++ {
			prefix := fmt.Sprint(name, slots)
			writer, other := open(t, endpoints, prefix), open(t, endpoints, prefix)
			for slot := uint64(1); slot <= slots; slot++ {
				if o := enginetest.Create(t, writer, slot, slotData(slot, "a")); o != sharedlog.Created {
					t.Fatalf("Create(%d) = %v, want created", slot, o)
				}
			}
			switch {
			case c.trim:
				must(t, other.Trim(t.Context(), slots+1))
			case name != "same":
				deletePrefix(t, endpoints[0], prefix)
				for slot := uint64(1); slot <= slots-5+c.rewritten; slot++ {
					if o := enginetest.Create(t, other, slot, slotData(slot, "b")); o != sharedlog.Created {
						t.Fatalf("Create(%d) by the other writer = %v, want created", slot, o)
					}
				}
			}
			_, err := writer.Get(t.Context(), slots+1)
			lost := errors.Is(err, sharedlog.ErrAhead)
			absent := errors.Is(err, sharedlog.ErrAbsent)
			wantLost := c.want == sharedlog.NotApplied
			wantAbsent := c.want == sharedlog.Created
			if lost != wantLost || absent != wantAbsent {
				t.Errorf("%s after %d slots: Get(next slot) = %v, want ErrAhead: %v, ErrAbsent: %v",
					name, slots, err, wantLost, wantAbsent)
			}
			o, err := writer.Create(t.Context(), slots+1, []byte("next"))
			if o == sharedlog.Unknown && c.trim {
				o, err = writer.Create(t.Context(), slots+1, []byte("next"))
			}
			stopped := errors.Is(err, sharedlog.ErrStopped) && errors.Is(err, sharedlog.ErrAhead)
			if o != c.want || stopped != (o == sharedlog.NotApplied) {
				t.Errorf("%s after %d slots: Create(next slot) = %v, %v; want %v", name, slots, o, err, c.want)
			}
		}
	}
}

// deletePrefix deletes all keys under a prefix, which simulates the restore of an older backup.
func deletePrefix(t *testing.T, endpoint, prefix string) {
	t.Helper()
	// "0" is the character after "/", so the range covers all keys under the prefix.
	all := map[string][]byte{"key": []byte(prefix + "/"), "range_end": []byte(prefix + "0")}
	servetest.NewClient(t, "http://"+endpoint).Post("/v3/kv/deleterange", all).Want(200)
}

// A trim of many slots takes several requests.
func TestTrimOfManySlots(t *testing.T) {
	f := newFake()
	log := open(t, []string{f.serve(t)}, "p")
	const slots = 2500
	for slot := uint64(1); slot <= slots; slot++ {
		f.Keys[fmt.Sprintf("p/slot/%020d", slot)] = etcdtest.Value{Data: []byte("x"), Created: 1}
	}
	must(t, log.Trim(t.Context(), slots))
	if len(f.Keys) != 2 {
		t.Errorf("%d keys are left, want a slot and the floor", len(f.Keys))
	}
	if o, err := log.Create(t.Context(), 7, []byte("late")); o != sharedlog.Taken || err != nil {
		t.Errorf("Create() below the floor = %v, %v; want taken", o, err)
	}
}

// Reading many consecutive slots takes few requests. A writer that is far behind, and tries to
// create each of those slots, also needs few requests.
func TestReadsAhead(t *testing.T) {
	f := newFake()
	endpoints := []string{f.serve(t)}
	writer := open(t, endpoints, "p")
	const slots = 1000
	fill(t, writer, slots, "")
	reader, lateWriter := open(t, endpoints, "p"), open(t, endpoints, "p")
	// The read-ahead doubles, so it takes 7 requests to reach 64 slots. A few more are needed at
	// the end.
	const maxRequests = 7 + slots/64 + 3
	before := f.requests
	for slot := uint64(1); slot <= slots; slot++ {
		if data, err := reader.Get(t.Context(), slot); err != nil || string(data) != fmt.Sprint(slot) {
			t.Fatalf("Get(%d) = %q, %v; want the slot's number", slot, data, err)
		}
	}
	if n := f.requests - before; n > maxRequests {
		t.Errorf("reading %d slots took %d requests, want at most %d", slots, n, maxRequests)
	}
	before = f.requests
	for slot := uint64(1); slot <= slots; slot++ {
		if o, err := lateWriter.Create(t.Context(), slot, []byte("late")); o != sharedlog.Taken {
			t.Fatalf("Create(%d) = %v, %v; want taken", slot, o, err)
		}
		if _, err := lateWriter.Get(t.Context(), slot); err != nil {
			t.Fatal(err)
		}
	}
	if n := f.requests - before; n > maxRequests {
		t.Errorf("catching up on %d slots took %d requests, want at most %d", slots, n, maxRequests)
	}
}

// faultOnce injects a fault into the first request only.
func faultOnce(c fault) func(string) fault { return faultSequence(c) }

// faultSequence injects the faults into the first requests in order, and none into later requests.
func faultSequence(faults ...fault) func(string) fault {
	return func(string) fault {
		if len(faults) == 0 {
			return noFault
		}
		c := faults[0]
		faults = faults[1:]
		return c
	}
}

// For each fault in the only attempt of a Create, the test checks the outcome and whether the slot
// was written.
func TestCreateOutcomeUnderFaults(t *testing.T) {
	const (
		created    = sharedlog.Created
		taken      = sharedlog.Taken
		notApplied = sharedlog.NotApplied
		unknown    = sharedlog.Unknown
	)
	for _, c := range []struct {
		name    string
		faults  []fault // injected into consecutive requests
		want    sharedlog.Outcome
		cause   string // a part of the error, or "" for no error
		written bool   // the slot has the data in the end
	}{
		{name: "no fault", want: created, written: true},
		{name: "unavailable", faults: []fault{unavailable},
			want: unknown, cause: `503 "etcdserver: request timed out"`},
		{name: "unavailableNewFormat", faults: []fault{unavailableNewFormat},
			want: unknown, cause: `503 "etcdserver: request timed out"`},
		{name: "appliesLater", faults: []fault{appliesLater},
			want: unknown, cause: "503", written: true},
		{name: "losesReply", faults: []fault{losesReply},
			want: unknown, cause: "EOF", written: true},
		{name: "truncatesReply", faults: []fault{truncatesReply},
			want: unknown, cause: "read the response", written: true},
		{name: "hangs", faults: []fault{hangs},
			want: unknown, cause: "canceled"},
		{name: "hangsThenApplies", faults: []fault{hangsThenApplies},
			want: unknown, cause: "canceled", written: true},
		{name: "appliesTwice", faults: []fault{appliesTwice},
			want: created, written: true},
		{name: "omitsSuccess", faults: []fault{omitsSuccess},
			want: unknown, cause: "failed without its reads", written: true},
		{name: "sendsNothing", faults: []fault{sendsNothing},
			want: unknown, cause: "failed without its reads", written: true},
		{name: "sendsHTML", faults: []fault{sendsHTML},
			want: unknown, cause: "read the response"},

		// If etcd reports that it is full, Create sends two more requests to find the outcome: a
		// delete that serves as a barrier, and a read of the slot.
		{name: "appliesButFull", faults: []fault{appliesButFull},
			want: created, written: true},
		{name: "rejectsAsFull", faults: []fault{rejectsAsFull},
			want: notApplied, cause: "database space exceeded"},
		{name: "rejectsAsFull, then hangs", faults: []fault{rejectsAsFull, hangs},
			want: unknown, cause: "database space exceeded"},
		{name: "appliesButFull, then reads stale", faults: []fault{appliesButFull, noFault, readsStale},
			want: unknown, cause: "was stale", written: true},
		{name: "rejectsAsFull, then reads stale", faults: []fault{rejectsAsFull, noFault, readsStale},
			want: unknown, cause: "was stale"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFake()
			f.saveStaleState()
			f.Revision++ // so that a stale read has a lower revision
			f.hung, f.hangEnded = make(chan struct{}, 1), make(chan struct{}, 1)
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			go func() {
				select {
				case <-f.hung:
					giveUp()
				case <-ctx.Done():
				}
			}()
			log := open(t, []string{f.serve(t)}, "p")
			f.setFaults(faultSequence(c.faults...))
			got, err := log.Create(ctx, 1, []byte("data"))
			causeMatches := err == nil
			if c.cause != "" {
				causeMatches = err != nil && strings.Contains(err.Error(), c.cause)
			}
			if got != c.want || !causeMatches {
				t.Errorf("Create() = %v, %v; want %v, %q", got, err, c.want, c.cause)
			}
			wantFull := c.want == notApplied
			if len(c.faults) == 1 && errors.Is(err, sharedlog.ErrFull) != wantFull {
				t.Errorf("Create() = %v, want ErrFull: %v", err, wantFull)
			}
			if slices.Contains(c.faults, hangsThenApplies) {
				<-f.hangEnded
			}
			f.applyDelayed(1)
			wantNext := created
			if c.written {
				wantNext = taken
			}
			if got, err := log.Create(t.Context(), 1, []byte("other")); got != wantNext {
				t.Errorf("the next Create() = %v, %v; want %v", got, err, wantNext)
			}
		})
	}
}

// A refused connection proves that nothing was sent, so the next endpoint is tried. The outcome is
// NotApplied only if no endpoint received the request.
func TestRefusedConnections(t *testing.T) {
	closedPorts := []string{servetest.Nobody(t), servetest.Nobody(t)}
	o, err := open(t, closedPorts, "p").Create(t.Context(), 1, []byte("x"))
	if o != sharedlog.NotApplied || err == nil {
		t.Errorf("Create() with only closed ports = %v, %v; want not_applied", o, err)
	}
	f := newFake()
	log := open(t, append(closedPorts, f.serve(t)), "p")
	enginetest.MustCreate(t, log, 1, []byte("x"))
	// If one endpoint received the request and gave no definite result, errors from the others
	// prove nothing.
	f.setFaults(faultOnce(unavailable))
	if o, err := log.Create(t.Context(), 2, []byte("x")); o != sharedlog.Unknown || err == nil {
		t.Errorf("Create() after one endpoint timed out = %v, %v; want unknown", o, err)
	}
	f.setFaults(faultOnce(unavailable))
	log = open(t, []string{f.serve(t), f.serve(t)}, "p")
	f.setFaults(faultSequence(unavailable, rejectsAsFull))
	o, err = log.Create(t.Context(), 2, []byte("x"))
	if o != sharedlog.Unknown || !errors.Is(err, sharedlog.ErrFull) {
		t.Errorf("Create() after one endpoint timed out and the other was full = %v, %v; want unknown", o, err)
	}
	f.setFaults(faultOnce(unavailable))
	enginetest.MustCreate(t, log, 2, []byte("x"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if o, err := log.Create(ctx, 3, []byte("x")); o != sharedlog.NotApplied || !errors.Is(err, context.Canceled) {
		t.Errorf("Create() with a canceled context = %v, %v; want not_applied", o, err)
	}
	if data, err := log.Get(ctx, 3); !errors.Is(err, context.Canceled) {
		t.Errorf("Get() with a canceled context = %q, %v; want %v", data, err, context.Canceled)
	}
}

// silentTransport counts requests and never responds.
type silentTransport struct{ requests int }

func (s *silentTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	s.requests++
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// If no endpoint responds, Create tries each of them once, for one second plus the transfer time.
func TestCreateTimesOutOnEachEndpoint(t *testing.T) {
	// The map has the expected wait for each slot size. The timeout allows 2 s to transfer 1 MiB.
	for size, minWait := range map[int]time.Duration{1: time.Second, 1 << 20: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var network silentTransport
			log := logOf(t, connect(t, etcdlog.Config{
				Endpoints: []string{"a:1", "b:1", "c:1"},
				Client:    &http.Client{Transport: &network},
			}), "p")
			start := time.Now()
			outcome, err := log.Create(t.Context(), 1, make([]byte, size))
			perAttempt := time.Since(start) / 3
			waitInRange := minWait <= perAttempt && perAttempt <= minWait+time.Second
			if outcome != sharedlog.Unknown || network.requests != 3 || !waitInRange {
				t.Errorf("Create() of %d bytes = %v, %v after %d attempts of %v; "+
					"want unknown after 3 of %v or a little more",
					size, outcome, err, network.requests, perAttempt, minWait)
			}
		})
	}
}

// slowTransport delivers the responses of a fake etcd at 1 MB per second.
type slowTransport struct{ etcd *fake }

func (s slowTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.etcd.ServeHTTP(w, r)
	response := w.Result()
	response.Body = io.NopCloser(&slowBody{r.Context(), response.Body})
	return response, nil
}

type slowBody struct {
	ctx context.Context
	io.Reader
}

func (b *slowBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	select {
	case <-time.After(time.Duration(n) * time.Microsecond):
		return n, err
	case <-b.ctx.Done():
		return 0, b.ctx.Err()
	}
}

// A large slot that could be written over a slow network can also be read over it.
func TestLargeSlotOnSlowNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := logOf(t, connect(t, etcdlog.Config{
			Endpoints: []string{"a:1"},
			Client:    &http.Client{Transport: slowTransport{newFake()}},
		}), "p")
		large := bytes.Repeat([]byte("x"), live.LargeBatchBytes)
		enginetest.MustCreate(t, log, 1, large)
		if got, err := log.Get(t.Context(), 1); !bytes.Equal(got, large) {
			t.Errorf("Get(1) = %d bytes, %v; want %d", len(got), err, len(large))
		}
	})
}

// Create returns Created if the slot already has the same data, and Taken if it has other data.
// Invalid and oversized slots are NotApplied.
func TestCreateRetriesAndInvalidSlots(t *testing.T) {
	f := newFake()
	endpoints := []string{f.serve(t)}
	a, b := open(t, endpoints, "p"), open(t, endpoints, "p")
	wantCreate := func(log *etcdlog.Log, slot uint64, data string, want sharedlog.Outcome) {
		t.Helper()
		if got, err := log.Create(t.Context(), slot, []byte(data)); got != want {
			t.Errorf("Create(%d) = %v, %v; want %v", slot, got, err, want)
		}
	}
	f.setFaults(faultOnce(losesReply))
	wantCreate(a, 1, "ours", sharedlog.Unknown)
	wantCreate(a, 1, "ours", sharedlog.Created)
	wantCreate(b, 1, "theirs", sharedlog.Taken)
	wantCreate(b, 1, "ours", sharedlog.Created) // from the cache
	wantCreate(b, 0, "zero", sharedlog.NotApplied)
	wantCreate(b, 2, "", sharedlog.NotApplied)
	// The first size exceeds etcd's limit, and the second also exceeds the Log's own limit.
	for _, size := range []int{2 << 20, 5 << 20} {
		o, err := a.Create(t.Context(), 2, make([]byte, size))
		if o != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrTooLarge) {
			t.Errorf("Create() of %d bytes = %v, %v; want not_applied, %v", size, o, err, sharedlog.ErrTooLarge)
		}
	}
}

// If slots become so large that a response exceeds the limit, the reader requests fewer of them.
func TestReadAheadShrinksForLargeSlots(t *testing.T) {
	f := newFake()
	endpoints := []string{f.serve(t)}
	const smallSlots = 80
	slots := uint64(smallSlots + testsize.Fewer(20))
	for slot := uint64(1); slot <= slots; slot++ {
		data := make([]byte, 1<<20)
		if slot <= smallSlots {
			data = data[:1]
		}
		f.Keys[fmt.Sprintf("p/slot/%020d", slot)] = etcdtest.Value{Data: data, Created: 1}
	}
	log := open(t, endpoints, "p")
	for slot := uint64(1); slot <= slots; slot++ {
		if data, err := log.Get(t.Context(), slot); err != nil {
			t.Fatalf("Get(%d) = %d bytes, %v; want no error", slot, len(data), err)
		}
	}
	lateWriter := open(t, endpoints, "p")
	unknown := 0
	for slot := uint64(1); slot <= slots; slot++ {
		o, err := lateWriter.Create(t.Context(), slot, []byte("late"))
		if o == sharedlog.Unknown {
			unknown++
			o, err = lateWriter.Create(t.Context(), slot, []byte("late"))
		}
		if o != sharedlog.Taken {
			t.Fatalf("Create(%d) = %v, %v; want taken", slot, o, err)
		}
	}
	if unknown > 2 {
		t.Errorf("%d creates needed a second attempt, want at most 2", unknown)
	}
}
