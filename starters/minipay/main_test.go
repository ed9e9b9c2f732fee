package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A step is a request and the expected response. It is a POST if it has a body.
type step struct {
	user, key, path, body string
	status                int
	contains              string
}

const wallet = "acct_minji:KRW"

var setup = []step{
	{"admin", "a", "/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`, 201, "asset"},
	{"minji", "a", "/accounts", `{"user":"minji","currency":"KRW"}`, 201, wallet},
	{"junho", "a", "/accounts", `{"id":"shop","currency":"KRW"}`, 201, `"owner":"junho"`},
	{"minji", "b", "/transfers", pay(wallet, "shop", 30), 409, "insufficient-funds"},
	{"admin", "b", "/transfers", pay("cash", wallet, 100), 201, "tr_4"},
}

func pay(from, to string, amount int64) string {
	const format = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}}`
	return fmt.Sprintf(format, from, to, amount)
}

func TestAPI(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.check(t, []step{
		{"junho", "", "/accounts/shop/entries", "", 200, `{"items":[]}`},
		{"minji", "", "/transfers", pay(wallet, "shop", 30), 400, "idempotency-key-missing"},
		{"minji", "c", "/transfers", pay(wallet, "shop", -1), 400, "request-invalid"},
		{"minji", "c", "/transfers", pay(wallet, wallet, 30), 400, "legs-invalid"},
		{"minji", "c", "/transfers", `{"hold":true}`, 400, "json-unknown-field"},
		{"minji", "c", "/transfers", `{"hold":true,"amount":{"amount":"x"}}`, 400, "json-type"},
		{"minji", "c", "/transfers", pay(wallet, "shop", 30), 201, "tr_5"},
		{"minji", "c", "/transfers", pay(wallet, "shop", 31), 422, "idempotency-key-reused"},
		{"minji", "d", "/transfers", pay("shop", wallet, 1), 403, "forbidden"},
		{"minji", "e", "/transfers", pay(wallet, "cash", 1), 403, "forbidden"},
		{"minji", "f", "/accounts", `{"id":"x","currency":"KRW","kind":"asset"}`, 403, "forbidden"},
		{"admin", "c", "/transfers", pay("cash", wallet, maxAmount), 409, "balance-overflow"},
		{"admin", "d", "/transfers", pay("cash", wallet, maxAmount+1), 400, "request-invalid"},
		{"junho", "", "/accounts/shop", "", 200, `"amount":"30"`},
		{"minji", "", "/accounts/shop", "", 404, "account-unknown"},
		{"minji", "", "/accounts/" + wallet + "/entries?limit=1", "", 200, `"next":"1"`},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=1", "", 200, `"balance":"70"`},
		{"minji", "", "/accounts/" + wallet + "/entries?cursor=3", "", 400, "cursor-invalid"},
		{"", "", "/accounts/shop", "", 401, "unauthenticated"},
	})
}

func TestAccountRules(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	long := strings.Repeat("a", 64)
	s.check(t, []step{
		{"minji", "c", "/accounts", `{"id":"shop","currency":"KRW"}`, 409, "account-exists"},
		{"minji", "i", "/accounts", `{"id":"shop","currency":"USD"}`, 409, "account-exists"},
		{"minji", "j", "/transfers", pay("shop", wallet, 1), 403, "forbidden"}, // It is also empty.
		{"minji", "b", "/transfers", pay(wallet, "shop", 1), 422, "idempotency-key-reused"},
		{"admin", "e", "/transfers", pay("cash", "shop", maxAmount), 409, "balance-overflow"},
		{"minji", "d", "/accounts", `{"id":"acct_bo:KRW","currency":"KRW"}`, 400, "request-invalid"},
		{"minji", "e", "/accounts", `{"id":"dollars","currency":"USD"}`, 201, ""},
		{"minji", "f", "/transfers", pay(wallet, "dollars", 1), 400, "currency-mismatch"},
		{"admin", "c", "/accounts", `{"id":"bank","currency":"KRW","kind":"asset"}`, 201, ""},
		{"admin", "d", "/transfers", pay(wallet, "bank", 1), 409, "insufficient-funds"},
		{"minji", "g", "/accounts", `{"id":"` + long + `","currency":"KRW"}`, 201, ""},
		{"minji", "h", "/transfers", pay(wallet, long, 1), 201, ""},
		{"minji", "h", "/transfers", pay(wallet, long, 2), 422, "idempotency-key-reused"},
		{"minji", "H", "/transfers", pay(wallet, long, 2), 201, ""},
		{"minji", "", "/accounts/" + wallet + "/entries?limit=1&cursor=1", "", 200, `"next":"2"`},
	})
}

func TestRestartWithAnotherAdmin(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	s.stop()

	s = start(t, "hana")
	s.check(t, setup) // Retries get their stored outcomes, although today's would differ.
	s.check(t, []step{
		{"admin", "", "/accounts/cash", "", 404, "account-unknown"},
		{"admin", "c", "/transfers", pay("cash", wallet, 1), 403, "forbidden"},
		{"hana", "c", "/transfers", pay("cash", wallet, 1), 201, ""},
		{"hana", "", "/accounts/cash", "", 200, `"amount":"101"`},
	})
}

func TestDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	s.check(t, setup)
	checkStartFails(t, "another process")
	s.stop()

	data, err := os.ReadFile("data/journal")
	if err != nil {
		t.Fatal(err)
	}
	write := func(text string) {
		if err := os.WriteFile("data/journal", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(strings.Replace(string(data), `"100"`, `"900"`, 1))
	checkStartFails(t, "wrong checksum")

	_, withoutFirst, _ := strings.Cut(string(data), "\n")
	write(withoutFirst)
	checkStartFails(t, "slot 0 holds record 1")

	write(string(data) + withoutFirst)
	checkStartFails(t, "slot 5 holds record 1")

	write(string(data[:len(data)-5])) // The deposit is torn, so it never happened.
	s = start(t, "admin")
	s.check(t, []step{{"admin", "", "/accounts/cash", "", 200, `"amount":"0"`}})
	s.check(t, setup)
	s.stop()
	start(t, "admin").check(t, []step{{"admin", "", "/accounts/cash", "", 200, `"amount":"100"`}})
}

// The harness replaces the journal, so only these tests cover it. A copy of the file after a
// response has what a crash at that moment would leave.
func TestOutcomesAreStoredBeforeTheResponse(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t, "admin")
	for i, request := range setup {
		s.check(t, []step{request, request}) // The retry must store nothing.
		data, err := os.ReadFile("data/journal")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile("copy", data, 0o600); err != nil {
			t.Fatal(err)
		}
		var stored []record
		j, err := openJournal("copy", slog.New(slog.DiscardHandler), func(rec record) {
			stored = append(stored, rec)
		})
		if err != nil {
			t.Fatal(err)
		}
		j.file.Close()
		if len(stored) != i+1 || stored[i].ID != (requestID{request.user, request.key}) {
			t.Fatalf("after %+v, the journal is\n%swant that request in line %d", request, data, i+1)
		}
	}
}

func TestFailedWriteIsInvisible(t *testing.T) {
	file, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	l := newLedger(&fileLog{journal: &journal{file: file}}, "admin")
	server := httptest.NewServer(newMux(slog.New(slog.DiscardHandler), api{ledger: l}.routes()))
	defer server.Close()
	write := step{"admin", "a", "/accounts", setup[0].body, 503, "outcome-unknown"}
	read := step{"admin", "", "/accounts/cash", "", 404, "account-unknown"}
	testServer{url: server.URL}.check(t, []step{write, read, write})
}

// A pipe accepts a write but no sync, which ends the process. This test therefore starts another one.
func TestWritesAreSynced(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems can sync a pipe")
	}
	if os.Getenv("JOURNAL_IS_STDOUT") != "" {
		l := newLedger(&fileLog{journal: &journal{file: os.Stdout}}, "admin")
		l.commit(requestID{"admin", "a"}, &openAccount{ID: "cash"})
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^TestWritesAreSynced$")
	child.Env = append(os.Environ(), "JOURNAL_IS_STDOUT=1", "TMPDIR="+t.TempDir())
	output, err := child.CombinedOutput()
	if err == nil || !strings.Contains(string(output), "check the disk") {
		t.Errorf("the process printed %s and ended with %v, want it to stop at the sync", output, err)
	}
}

// memoryLog never fails. Like a disk, it lets other goroutines run during a write.
type memoryLog struct{ slots sync.Map }

func (m *memoryLog) read(slot int) (*record, error) {
	value, _ := m.slots.Load(slot)
	rec, _ := value.(*record)
	return rec, nil
}

func (m *memoryLog) create(slot int, rec *record) (bool, error) {
	_, taken := m.slots.LoadOrStore(slot, rec)
	runtime.Gosched()
	return !taken, nil
}

func TestConcurrentSpending(t *testing.T) {
	log := &memoryLog{}
	writer, reader := newLedger(log, "admin"), newLedger(log, "admin")
	commit := func(key string, cmd command) {
		if _, _, err := writer.commit(requestID{"admin", key}, cmd); err != nil {
			t.Error(err)
		}
	}
	commit("a", &openAccount{ID: "cash", Currency: "KRW", Kind: "asset"})
	commit("b", &openAccount{ID: "buyer", Currency: "KRW", Kind: "liability"})
	commit("c", &openAccount{ID: "shop", Currency: "KRW", Kind: "liability"})
	commit("d", &moveMoney{From: "cash", To: "buyer", Amount: money{1000, "KRW"}})
	reader.account("admin", "shop") // The reader must not keep this balance.

	purchase := &moveMoney{From: "buyer", To: "shop", Amount: money{3, "KRW"}}
	var clients sync.WaitGroup
	for i := range 500 {
		clients.Go(func() { commit(fmt.Sprint(i), purchase) })
		clients.Go(func() { writer.account("admin", "shop") })
	}
	clients.Wait()

	for name, l := range map[string]*ledger{"writer": writer, "reader": reader} {
		for id, want := range map[string]int64{"buyer": 1, "shop": 999} {
			got, err := l.account("admin", id)
			if err != nil || got.Posted.Amount != want {
				t.Errorf("%s.account(%q) = %v, %v, want %d", name, id, got.Posted, err, want)
			}
		}
	}
	if !reflect.DeepEqual(reader.accounts, writer.accounts) {
		t.Error("the reader and the writer have different accounts or entries")
	}
}

func TestStaleLedgerDoesNotReopenAnAccount(t *testing.T) {
	log := &memoryLog{}
	for _, user := range []string{"minji", "junho"} {
		rec, _, err := newLedger(log, "admin").commit(requestID{user, "a"}, &openAccount{ID: "shop"})
		if err != nil || (rec.Account != nil) != (user == "minji") {
			t.Errorf("%s got %+v, %v, want only the first user to get the account", user, rec, err)
		}
	}
}

// flakyLog has stale reads, and loses requests and their replies.
type flakyLog struct {
	random *rand.Rand
	slots  map[int]*record
}

func (f flakyLog) read(slot int) (*record, error) {
	if f.random.IntN(4) == 0 {
		return nil, errors.New("request lost")
	}
	if f.random.IntN(3) == 0 {
		return nil, nil
	}
	return f.slots[slot], nil
}

func (f flakyLog) create(slot int, rec *record) (bool, error) {
	if f.random.IntN(4) == 0 {
		return false, errors.New("request lost")
	}
	if f.slots[slot] != nil {
		return false, nil
	}
	f.slots[slot] = rec
	if f.random.IntN(4) == 0 {
		return false, errors.New("reply lost")
	}
	return true, nil
}

func TestTwoLedgersActLikeOneMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	log := flakyLog{random, map[int]*record{}}
	ledgers := []*ledger{newLedger(log, "admin"), newLedger(log, "admin")}
	commit := func(key string, cmd command) *ledger {
		for {
			l := ledgers[random.IntN(2)]
			if _, _, err := l.commit(requestID{"admin", key}, cmd); err == nil {
				return l
			}
		}
	}
	ids := []string{"cash", "a", "b"}
	for i, kind := range []string{"asset", "liability", "liability"} {
		commit(ids[i], &openAccount{ID: ids[i], Currency: "KRW", Kind: kind})
	}

	want := map[string]int64{}
	for i := range 2000 {
		order := random.Perm(3)
		from, to := ids[order[0]], ids[order[1]]
		amount := 1 + random.Int64N(1000)
		if from == "cash" || want[from] >= amount {
			want[from] -= amount
			want[to] += amount
		}
		want["cash"] = want["a"] + want["b"]

		l := commit(fmt.Sprint(i), &moveMoney{From: from, To: to, Amount: money{amount, "KRW"}})
		for _, id := range ids {
			if got := l.accounts[id].Posted.Amount; got != want[id] {
				t.Fatalf("after transfer %d, %s has %d, want %d", i, id, got, want[id])
			}
		}
	}
}

func TestRoutesMatchSpec(t *testing.T) {
	served := []string{"GET /health", "GET /openapi.yaml"}
	for _, route := range (api{}).routes() {
		served = append(served, route.pattern)
	}
	var documented []string
	path := ""
	for line := range strings.Lines(string(openapi)) {
		key := strings.TrimSuffix(strings.TrimSpace(line), ":")
		if strings.HasPrefix(key, "/") {
			path = key
		} else if slices.Contains([]string{"get", "post", "put", "patch", "delete"}, key) {
			documented = append(documented, strings.ToUpper(key)+" "+path)
		}
	}
	slices.Sort(served)
	slices.Sort(documented)
	if !slices.Equal(served, documented) {
		t.Errorf("the routes differ:\nmain.go:      %q\nopenapi.yaml: %q", served, documented)
	}
}

type testServer struct {
	url  string
	stop func()
}

func settings(admin string) func(string) string {
	env := map[string]string{"PORT": "0", "DATA_DIR": "data", "ADMIN": admin}
	return func(name string) string { return env[name] }
}

// start runs the service until stop is called or the test ends.
func start(t *testing.T, admin string) testServer {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	logs, output := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() {
		output.CloseWithError(run(ctx, settings(admin), slog.New(slog.NewJSONHandler(output, nil))))
	})
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)

	defer logs.Close()
	var line struct{ Addr string }
	for decoder := json.NewDecoder(logs); line.Addr == ""; {
		if err := decoder.Decode(&line); err != nil {
			t.Fatal(err)
		}
	}
	return testServer{"http://" + line.Addr, stop}
}

func checkStartFails(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, settings("admin"), slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

func (s testServer) check(t *testing.T, steps []step) {
	t.Helper()
	for _, step := range steps {
		method := "GET"
		if step.body != "" {
			method = "POST"
		}
		request, err := http.NewRequest(method, s.url+step.path, strings.NewReader(step.body))
		if err != nil {
			t.Fatal(err)
		}
		request.Close = true
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("X-User", step.user)
		if step.key != "" {
			request.Header.Set("Idempotency-Key", step.key)
		}

		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		if response.StatusCode != step.status || !strings.Contains(string(body), step.contains) {
			t.Errorf("got %d %s, want %+v", response.StatusCode, body, step)
		}
	}
}
