package dynamolog_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/dynamolog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testserver/dynamodb/dynamodbtest"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

var keys = aws.Keys{ID: "AKIDEXAMPLE", Secret: "hush/secret", Session: "hush/session"}

func open(t testing.TB, config dynamolog.Config, name string) *dynamolog.Log {
	t.Helper()
	config.Table, config.Region, config.Keys = dynamodbtest.Table, "eu-west-1", aws.Static(keys)
	table, err := dynamolog.Connect(config)
	must(t, err)
	log, err := table.Log(name)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// newBubbleClient returns a client without idle connections, which would stop a bubble's clock.
func newBubbleClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
}

func wantCreate(t *testing.T, log *dynamolog.Log, slot uint64, data []byte, want sharedlog.Outcome) {
	t.Helper()
	if got, err := log.Create(t.Context(), slot, data); got != want {
		t.Fatalf("Create(%d) = %v, %v; want %v", slot, got, err, want)
	}
}

func TestEngineSuite(t *testing.T) {
	logCount, endpoint := 0, dynamodbtest.Start(t)
	enginetest.RunVirtual(t, func(*testing.T) func(*testing.T) live.Engine {
		logCount++
		name := fmt.Sprint("suite/", logCount)
		return func(t *testing.T) live.Engine {
			return open(t, dynamolog.Config{Endpoint: endpoint, Client: newBubbleClient()}, name)
		}
	})
}

func TestInvalidConfigIsRejected(t *testing.T) {
	for _, c := range []struct {
		config dynamolog.Config
		want   string
	}{
		{dynamolog.Config{Region: "r"}, `invalid table name ""`},
		{dynamolog.Config{Region: "r", Table: "a/b"}, `invalid table name "a/b"`},
		{dynamolog.Config{Region: "r/x", Table: "abc"}, "invalid region or endpoint"},
		{dynamolog.Config{Region: "r", Table: "abc", Endpoint: "localhost:8000"}, "invalid region or endpoint"},
		{dynamolog.Config{Region: "r", Table: "abc", Endpoint: "http://me:hush@localhost"},
			"invalid region or endpoint"},
	} {
		_, err := dynamolog.Connect(c.config)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("Connect(%+v): %v, want %q", c.config, err, c.want)
		}
	}
	table, err := dynamolog.Connect(dynamolog.Config{Region: "r", Table: "abc"})
	must(t, err)
	for _, name := range []string{"", strings.Repeat("x", 1025)} {
		if _, err := table.Log(name); err == nil {
			t.Errorf("Log() with a name of %d bytes succeeded, want an error", len(name))
		}
	}
}

// The stored items have the format that the package comment documents. Nothing remains of a large
// slot that lost a race, or of trimmed slots.
func TestStoredItems(t *testing.T) { synctest.Test(t, testStoredItems) }

func testStoredItems(t *testing.T) {
	f := newFake()
	a, b := f.log(t), f.log(t)
	large := func(writer string) []byte { return bytes.Repeat([]byte(writer), 500<<10) }
	wantCreate(t, a, 1, []byte("one"), sharedlog.Created)
	if _, err := b.Get(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	wantCreate(t, a, 2, large("a"), sharedlog.Created)
	wantCreate(t, b, 2, large("b"), sharedlog.Taken)
	wantCreate(t, a, 3, []byte("three"), sharedlog.Created)
	sum := sharedlog.Sum(large("a"))
	hash := func(data string) dynamodbtest.Value {
		h := sharedlog.Sum([]byte(data))
		return dynamodbtest.Value{B: h[:]}
	}
	part := func(i int) string { return fmt.Sprintf("part/00000000000000000002/%x/%02d", sum, i) }
	want := map[string]dynamodbtest.Item{
		"tail":                      {"slot": {N: "3"}, "hash": hash("three"), "data": {B: []byte("three")}},
		"slot/00000000000000000001": {"hash": hash("one"), "data": {B: []byte("one")}},
		"slot/00000000000000000002": {"hash": {B: sum[:]}, "parts": {N: "2"}},
		part(0):                     {"data": {B: large("a")[:384<<10]}},
		part(1):                     {"data": {B: large("a")[384<<10:]}},
	}
	for name, i := range want {
		i["log"], i["item"] = dynamodbtest.Value{S: "p"}, dynamodbtest.Value{S: name}
	}
	if d := cmp.Diff(want, f.Items(), cmp.Comparer(bytes.Equal)); d != "" {
		t.Errorf("items (-want +got)\n%.3000s", d)
	}
	must(t, b.Trim(t.Context(), 3))
	want["tail"]["floor"] = dynamodbtest.Value{N: "3"}
	if d := cmp.Diff(map[string]dynamodbtest.Item{"tail": want["tail"]}, f.Items()); d != "" {
		t.Errorf("items after a trim (-want +got)\n%.3000s", d)
	}
	if err := b.Trim(t.Context(), 5); err == nil {
		t.Error("Trim() beyond the next slot succeeded, want an error")
	}
}

// If the table has lost a running writer's slots, or another writer has replaced them, the first
// writer must stop writing. The items that the first writer leaves behind must not block other
// writers. A trimmed slot does not count as lost.
func TestWriterStopsAfterLostSlots(t *testing.T) { synctest.Test(t, testWriterStopsAfterLostSlots) }

func testWriterStopsAfterLostSlots(t *testing.T) {
	const slots = 6
	data := func(slot uint64, writer string) []byte { return fmt.Append(nil, writer, " ", slot) }
	for name, c := range map[string]struct {
		rewritten uint64 // slots that another writer creates after the loss
		trim      bool
		want      sharedlog.Outcome
	}{
		"same":     {want: sharedlog.Created},
		"emptied":  {rewritten: 0, want: sharedlog.NotApplied},
		"shorter":  {rewritten: slots - 2, want: sharedlog.NotApplied},
		"replaced": {rewritten: slots, want: sharedlog.NotApplied},
		// The create just returns Taken. The replica then detects the fork, because the next slot
		// is not chained to its own last slot.
		"longer":  {rewritten: slots + 1, want: sharedlog.Taken},
		"trimmed": {trim: true, want: sharedlog.Created},
	} {
		for _, readsFirst := range []bool{false, true} {
			f := newFake()
			writer, other := f.log(t), f.log(t)
			for slot := uint64(1); slot <= slots; slot++ {
				wantCreate(t, writer, slot, data(slot, "a"), sharedlog.Created)
			}
			switch {
			case c.trim:
				must(t, other.Trim(t.Context(), slots+1))
			case name != "same":
				f.Replace("p", nil)
				for slot := uint64(1); slot <= c.rewritten; slot++ {
					wantCreate(t, other, slot, data(slot, "b"), sharedlog.Created)
				}
			}
			if readsFirst {
				_, err := writer.Get(t.Context(), slots+1)
				lost := errors.Is(err, sharedlog.ErrAhead)
				absent := errors.Is(err, sharedlog.ErrAbsent)
				wantLost := c.want == sharedlog.NotApplied
				wantAbsent := c.want == sharedlog.Created
				if lost != wantLost || absent != wantAbsent {
					t.Errorf("%s: Get(next slot) = %v, want ErrAhead: %v, ErrAbsent: %v",
						name, err, wantLost, wantAbsent)
				}
			}
			o, err := writer.Create(t.Context(), slots+1, []byte("next"))
			stopped := errors.Is(err, sharedlog.ErrStopped) && errors.Is(err, sharedlog.ErrAhead)
			if o != c.want || stopped != (o == sharedlog.NotApplied) {
				t.Errorf("%s: Create(next slot) = %v, %v; want %v", name, o, err, c.want)
			}
			if c.want == sharedlog.Created {
				continue
			}
			for slot := c.rewritten + 1; slot <= slots+3; slot++ {
				wantCreate(t, other, slot, data(slot, "b"), sharedlog.Created)
			}
			reader := f.log(t)
			for slot := uint64(1); slot <= slots+3; slot++ {
				if got, err := reader.Get(t.Context(), slot); !bytes.Equal(got, data(slot, "b")) {
					t.Errorf("%s: Get(%d) = %q, %v; want the other writer's data", name, slot, got, err)
				}
			}
		}
	}
}

// A DynamoDB backup is not atomic, so its tail can be out of step with its other items. After a
// restore, slots that are newer than the tail are overwritten. Reading a slot that the backup lacks
// returns an error with the slot's number.
func TestRestoreOfNonAtomicBackup(t *testing.T) { synctest.Test(t, testRestoreOfNonAtomicBackup) }

func testRestoreOfNonAtomicBackup(t *testing.T) {
	f := newFake()
	writer := f.log(t)
	var oldTail dynamodbtest.Item
	for slot := uint64(1); slot <= 6; slot++ {
		wantCreate(t, writer, slot, fmt.Append(nil, "a ", slot), sharedlog.Created)
		if slot == 4 {
			oldTail = f.Items()["tail"]
		}
	}
	allItems := f.Items()
	withOldTail := maps.Clone(allItems)
	withOldTail["tail"] = oldTail
	f.Replace("p", withOldTail)
	log := f.log(t)
	for slot := uint64(5); slot <= 7; slot++ {
		wantCreate(t, log, slot, fmt.Append(nil, "b ", slot), sharedlog.Created)
	}
	// The index is the slot. Slots without an expected value are not checked.
	for slot, want := range []string{4: "a 4", 5: "b 5", 6: "b 6", 7: "b 7"} {
		if got, err := f.log(t).Get(t.Context(), uint64(slot)); want != "" && string(got) != want {
			t.Errorf("Get(%d) = %q, %v; want %q", slot, got, err, want)
		}
	}
	delete(allItems, "slot/00000000000000000005")
	f.Replace("p", allItems)
	_, err := f.log(t).Get(t.Context(), 5)
	if !errors.Is(err, sharedlog.ErrDamaged) || !strings.Contains(err.Error(), "slot 5") {
		t.Errorf("Get() of a slot that the backup lacks = %v, want ErrDamaged for slot 5", err)
	}
}

// Reading many consecutive slots takes few requests. A writer that is far behind and tries to
// create each slot also needs few requests. A poll that finds no new slot takes one request.
func TestReadsAhead(t *testing.T) { synctest.Test(t, testReadsAhead) }

func testReadsAhead(t *testing.T) {
	f := newFake()
	writer := f.log(t)
	const slots = 300
	data := func(slot uint64) []byte { return bytes.Repeat([]byte{byte(slot)}, 10<<10) }
	for slot := uint64(1); slot <= slots; slot++ {
		wantCreate(t, writer, slot, data(slot), sharedlog.Created)
	}
	const maxRequests = 2 * (slots*10/1024 + 2) // one read of the tail and one query for each MB
	before := f.requestCount()
	reader, lateWriter := f.log(t), f.log(t)
	for slot := uint64(1); slot <= slots; slot++ {
		if got, err := reader.Get(t.Context(), slot); !bytes.Equal(got, data(slot)) {
			t.Fatalf("Get(%d) = %d bytes, %v; want the written data", slot, len(got), err)
		}
	}
	if n := f.requestCount() - before; n > maxRequests {
		t.Errorf("reading %d slots took %d requests, want at most %d", slots, n, maxRequests)
	}
	before = f.requestCount()
	for slot := uint64(1); slot <= slots; slot++ {
		wantCreate(t, lateWriter, slot, []byte("late"), sharedlog.Taken)
		if _, err := lateWriter.Get(t.Context(), slot); err != nil {
			t.Fatal(err)
		}
	}
	if n := f.requestCount() - before; n > maxRequests {
		t.Errorf("catching up on %d slots took %d requests, want at most %d", slots, n, maxRequests)
	}
	before = f.requestCount()
	_, err := reader.Get(t.Context(), slots+1)
	if !errors.Is(err, sharedlog.ErrAbsent) || f.requestCount() != before+1 {
		t.Errorf("Get(next slot) = %v after %d requests, want ErrAbsent after 1", err, f.requestCount()-before)
	}
}

// faultSequence returns a function for fake.setFaults. It injects the given faults, in order, into
// the first requests of the given operation. All other requests get no fault.
func faultSequence(operation string, faults ...fault) func(string) fault {
	return func(o string) fault {
		if o != operation || len(faults) == 0 {
			return noFault
		}
		c := faults[0]
		faults = faults[1:]
		return c
	}
}

// For each sequence of faults, the test checks the outcome of a Create and whether the slot was
// written. Time is virtual.
func TestCreateOutcomeUnderFaults(t *testing.T) {
	const created, notApplied, unknown = sharedlog.Created, sharedlog.NotApplied, sharedlog.Unknown
	always := func(c fault) []fault { return slices.Repeat([]fault{c}, 1000) }
	for _, c := range []struct {
		name      string
		operation string
		faults    []fault
		want      sharedlog.Outcome
		cause     string // a part of the error, or "" for none
		written   bool   // the slot has the data in the end
	}{
		// Each row has a name, the DynamoDB operation that fails, its faults, the expected outcome,
		// a part of the expected error, and whether the slot ends up written. A Create uses
		// BatchWriteItem for the parts, PutItem to copy the old tail, and UpdateItem to replace the
		// tail.
		{"no fault", "", nil, created, "", true},
		{"throttled for a moment", "UpdateItem", []fault{throttles, throttles, throttles}, created, "", true},
		{"throttled", "UpdateItem", always(throttles), notApplied, "throttled", false},
		{"fails for a moment", "UpdateItem", []fault{fails}, created, "", true},
		{"fails", "UpdateItem", always(fails), unknown, `500`, false},
		{"applied later", "UpdateItem", always(appliesLater), unknown, "500", true},
		{"response lost", "UpdateItem", []fault{losesReply}, created, "", true},
		{"response truncated", "UpdateItem", []fault{truncatesReply}, created, "", true},
		{"hangs once", "UpdateItem", []fault{hangs}, created, "", true},
		{"hangs", "UpdateItem", always(hangs), unknown, "request timed out", false},
		{"applied twice", "UpdateItem", []fault{appliesTwice}, created, "", true},
		{"a proxy's page", "UpdateItem", always(sendsHTML), unknown, "read the response", false},
		{"no copy of the tail", "PutItem", always(hangs), notApplied, "request timed out", false},
		{"no parts", "BatchWriteItem", always(throttles), notApplied, "throttled", false},
		{"parts one by one", "BatchWriteItem", []fault{leavesUnprocessed, leavesUnprocessed}, created, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				log := f.log(t)
				wantCreate(t, log, 1, []byte("first"), created)
				f.setFaults(faultSequence(c.operation, c.faults...))
				data := bytes.Repeat([]byte("data"), 100<<10) // two parts
				start := time.Now()
				got, err := log.Create(t.Context(), 2, data)
				errorMatches := err == nil && c.cause == "" ||
					err != nil && c.cause != "" && strings.Contains(err.Error(), c.cause)
				if got != c.want || !errorMatches {
					t.Errorf("Create() = %v, %v; want %v, %q", got, err, c.want, c.cause)
				}
				if took := time.Since(start); took > 8*time.Second {
					t.Errorf("Create() took %v, want at most 8s", took)
				}
				f.setFaults(nil)
				f.applyDelayed(1000)
				found, err := f.log(t).Get(t.Context(), 2)
				if c.written != bytes.Equal(found, data) || !c.written && !errors.Is(err, sharedlog.ErrAbsent) {
					t.Errorf("the final Get(2) = %d bytes, %v; want the slot written: %v",
						len(found), err, c.written)
				}
			})
		})
	}
}

// A refused connection proves that nothing was sent.
func TestRefusedConnectionIsNotApplied(t *testing.T) {
	synctest.Test(t, testRefusedConnectionIsNotApplied)
}

func testRefusedConnectionIsNotApplied(t *testing.T) {
	log := open(t, dynamolog.Config{Endpoint: "http://" + servetest.Nobody(t)}, "p")
	if o, err := log.Create(t.Context(), 1, []byte("x")); o != sharedlog.NotApplied || err == nil {
		t.Errorf("Create() = %v, %v; want not_applied", o, err)
	}
	if data, err := log.Get(t.Context(), 1); err == nil || errors.Is(err, sharedlog.ErrAbsent) {
		t.Errorf("Get() = %q, %v; want an error other than ErrAbsent", data, err)
	}
}

// A permanent error includes DynamoDB's message, and advice if the operator can fix the problem. It
// contains no credentials.
func TestPermanentErrors(t *testing.T) {
	rejectWith := func(name, message string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/dynamodb/aws4_request") ||
				r.Header.Get("X-Amz-Security-Token") != keys.Session {
				t.Errorf("the request lacks a signature or the session token: %v", r.Header)
			}
			io.Copy(io.Discard, r.Body)
			dynamodbtest.WriteResponse(w, http.StatusBadRequest,
				dynamodbtest.ErrorBody("com.amazon.coral.service#"+name, message))
		})
	}
	for name, c := range map[string]struct {
		server  http.Handler
		want    error
		message string
	}{
		"other keys": {dynamodbtest.NewMemory("pk", "sk"), sharedlog.ErrRefused,
			`table "dongne" has the wrong keys; it needs the partition key "log" and the sort key "item"`},
		"no table": {rejectWith("ResourceNotFoundException", "Requested resource not found"),
			sharedlog.ErrRefused, `table "dongne" does not exist`},
		"signature": {rejectWith("InvalidSignatureException",
			"should have been x-amz-security-token:"+keys.Session+" of "+keys.ID),
			sharedlog.ErrRefused, "InvalidSignatureException: should have been x-amz-security-token:…"},
		"collection": {rejectWith("ItemCollectionSizeLimitExceededException",
			"Collection size exceeded."), sharedlog.ErrFull, "Collection size exceeded"},
	} {
		s := httptest.NewServer(c.server)
		t.Cleanup(s.Close)
		synctest.Test(t, func(t *testing.T) {
			log := open(t, dynamolog.Config{Endpoint: s.URL, Client: newBubbleClient()}, "p")
			o, err := log.Create(t.Context(), 1, []byte("x"))
			_, getErr := log.Get(t.Context(), 1)
			for _, err := range []error{err, getErr} {
				hasCredentials := strings.Contains(fmt.Sprint(err), "hush") ||
					strings.Contains(fmt.Sprint(err), keys.ID)
				isExpected := errors.Is(err, c.want) && strings.Contains(err.Error(), c.message)
				if o != sharedlog.NotApplied || !isExpected || hasCredentials {
					t.Errorf("%s: got outcome %v and error %v, want not_applied and %q without credentials",
						name, o, err, c.message)
				}
			}
		})
	}
}

var must = testcheck.NoError
