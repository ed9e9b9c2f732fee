package cli

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/search/api"
)

// fakeServer is a search server that records its requests. It needs a lock, because after an
// aborted connection, the client's retry is not synchronized with the earlier handler.
type fakeServer struct {
	sync.Mutex
	bodies   [][]byte       // the bodies of the applied writes, in order
	keys     map[string]int // the body size for each Idempotency-Key
	faults   []int          // the statuses for the next writes, or abortAfterWrite
	searches []string       // the bodies of the search requests
	respond  func(request string) string
}

// abortAfterWrite is a fault that applies the write, and then aborts the connection.
const abortAfterWrite = 0

const regionsJSON = `{"items":[` +
	`{"id":"r1","name":"새빛동","parent":"한빛시 솔내구"},` +
	`{"id":"r2","name":"솔내동","parent":"한빛시 솔내구"},` +
	`{"id":"r3","name":"새빛동","parent":"가온도 참들군"}]}`

func (s *fakeServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.Lock()
	defer s.Unlock()
	switch {
	case r.Method == http.MethodGet && r.URL.Path == "/regions":
		io.WriteString(w, regionsJSON)
	case r.URL.Path == "/search":
		s.searches = append(s.searches, string(body))
		io.WriteString(w, s.respond(string(body)))
	default:
		s.write(w, r, body)
	}
}

// write handles a bulk request or a request that sets the regions. It rejects each nonempty line
// that does not start with a brace. The reason contains a terminal escape sequence, which load must
// not print unescaped.
func (s *fakeServer) write(w http.ResponseWriter, r *http.Request, body []byte) {
	fault := http.StatusOK
	if len(s.faults) > 0 {
		fault, s.faults = s.faults[0], s.faults[1:]
	}
	if fault >= 400 {
		w.Header().Set("Retry-After", "3")
		w.WriteHeader(fault)
		fmt.Fprintf(w, `{"detail":"fault %d"}`, fault)
		return
	}
	key := r.Header.Get("Idempotency-Key")
	if _, seen := s.keys[key]; !seen || key == "" {
		s.bodies = append(s.bodies, body)
	}
	s.keys[key] = len(body)
	if fault == abortAfterWrite {
		panic(http.ErrAbortHandler)
	}
	if r.URL.Path == "/regions" {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	accepted, rejected := 0, []string{}
	for i, line := range strings.Split(string(body), "\n") {
		if strings.HasPrefix(line, "{") {
			accepted++
		} else if line != "" {
			rejected = append(rejected, fmt.Sprintf(`{"lines":[%d],"count":1,"reason":"no \u001b[2J"}`, i+1))
		}
	}
	fmt.Fprintf(w, `{"accepted":%d,"causes":[%s],"rejected_total":%d}`,
		accepted, strings.Join(rejected, ","), len(rejected))
}

// run runs a command against a fake server.
func run(t *testing.T, s *fakeServer, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	server := httptest.NewServer(s)
	defer server.Close()
	s.keys = map[string]int{}
	var out, errOut bytes.Buffer
	env := map[string]string{"SEARCH_URL": server.URL}
	handled, code := Commands.Run(t.Context(), args, func(name string) string { return env[name] },
		strings.NewReader(stdin), &out, &errOut)
	if !handled {
		t.Fatalf("%q is not handled", args)
	}
	return code, out.String(), errOut.String()
}

func TestGenerate(t *testing.T) {
	code, out, stderr := run(t, &fakeServer{}, "", "generate", "-n", "500", "-regions", "50")
	if code != terminal.ExitOK || stderr != "" {
		t.Errorf("generate exited with %d and printed %q, want success and no message", code, stderr)
	}
	_, again, _ := run(t, &fakeServer{}, "", "generate", "-n", "500", "-regions", "50", "-seed=1")
	if again != out {
		t.Error("generate printed different listings for the same seed, want the same")
	}
	lines := strings.Split(strings.TrimSpace(out), "\n")
	for _, line := range lines {
		var d api.Document
		err := json.Unmarshal([]byte(line), &d)
		if err != nil || d.ID == "" || d.Title == "" || d.Region == "" || d.Created == "" {
			t.Fatalf("generated an incomplete or invalid listing (error %v): %s", err, line)
		}
	}
	_, out, _ = run(t, &fakeServer{}, "", "generate", "-what=regions", "-regions", "50")
	if len(lines) != 500 || strings.Count(out, `"id"`) != 50 || !strings.HasPrefix(out, `{"items":[`) {
		t.Errorf("generated %d listings and the regions %.200s, want 500 listings and 50 regions",
			len(lines), out)
	}
	reader, writer, err := os.Pipe()
	testcheck.NoError(t, err)
	reader.Close()
	defer writer.Close()
	var errOut bytes.Buffer
	endless, noEnv := []string{"generate", "-n=0", "-regions=50"}, func(string) string { return "" }
	_, code = Commands.Run(t.Context(), endless, noEnv, nil, writer, &errOut)
	if code != terminal.ExitOK || errOut.Len() > 0 {
		t.Errorf("generate into a closed pipe exited with %d and printed %q, want success and no message",
			code, &errOut)
	}
}

// TestLoadSendsEachLineOnceDespiteFailures checks that the server applies each line exactly once
// and in order, although some requests fail. It also checks that load honors Retry-After.
func TestLoadSendsEachLineOnceDespiteFailures(t *testing.T) {
	var text strings.Builder
	for i := 0; text.Len() < 5*batchBytes/2; i++ {
		fmt.Fprintf(&text, `{"id":"%d","title":"%s"}`+"\n", i, strings.Repeat("x", i%1000))
	}
	text.WriteString(strings.Repeat("{}\n", batchLines) + `{"id":"no line end"}`)
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	io.WriteString(z, text.String())
	z.Close()
	file := filepath.Join(t.TempDir(), "a.ndjson.gz")
	testcheck.NoError(t, os.WriteFile(file, compressed.Bytes(), 0o600))
	s := &fakeServer{keys: map[string]int{}, faults: []int{abortAfterWrite, 503, 200, abortAfterWrite, 429}}
	server := httptest.NewServer(s)
	defer server.Close()
	var stderr bytes.Buffer
	var slept []time.Duration
	c := &terminal.Command{
		Service: "search", Stderr: &stderr, Base: server.URL, Now: time.Now,
		Sleep: func(_ context.Context, d time.Duration) error { slept = append(slept, d); return nil },
	}
	code, err := load(t.Context(), c, []string{file})
	if err != nil || code != terminal.ExitOK || !strings.Contains(stderr.String(), " listings stored in ") {
		t.Errorf("load() = %d, %v and printed %q, want success and a summary", code, err, &stderr)
	}
	const maxGatewayBytes = 1 << 20
	if slices.ContainsFunc(s.bodies, func(b []byte) bool { return len(b) > maxGatewayBytes }) {
		t.Error("a body is too large for the gateway")
	}
	text.WriteByte('\n')
	if got := string(bytes.Join(s.bodies, nil)); got != text.String() || len(s.bodies) != 4 {
		t.Errorf("the server received %d bytes in %d requests, want %d in 4",
			len(got), len(s.bodies), text.Len())
	}
	// Ignore the 200 ms pauses after aborted requests. Their number varies, because net/http
	// retries some of those requests itself.
	slept = slices.DeleteFunc(slept, func(d time.Duration) bool { return d == 200*time.Millisecond })
	if want := []time.Duration{3 * time.Second, 3 * time.Second}; !slices.Equal(slept, want) {
		t.Errorf("slept %v, want %v", slept, want)
	}
}

func TestLoadMessagesAndExitCodes(t *testing.T) {
	s := &fakeServer{}
	code, _, stderr := run(t, s, "{}\n\nbad\n{}\n", "load", "-")
	if code != terminal.ExitIncomplete ||
		!strings.HasPrefix(stderr, `standard input:3: no \u001b[2J`+"\n2 listings stored in ") ||
		!strings.HasSuffix(stderr, "; 1 line rejected\n") {
		t.Errorf("load with an invalid line exited with %d and printed %q, "+
			"want ExitIncomplete with the rejection and a summary",
			code, stderr)
	}
	code, _, stderr = run(t, s, regionsJSON, "load", "-regions", "-")
	if code != terminal.ExitOK || stderr != "" || string(s.bodies[1]) != regionsJSON {
		t.Errorf("load -regions exited with %d and printed %q, "+
			"want success, no message and the file sent unchanged",
			code, stderr)
	}
	// The title is 자전거 in the encoding CP949.
	run(t, s, "{\"title\":\"\xc0\xda\xc0\xfc\xb0\xc5\"}\n", "load", "-encoding", "cp949", "-")
	if string(s.bodies[2]) != `{"title":"자전거"}`+"\n" {
		t.Errorf("load of CP949 sent %q, want UTF-8", s.bodies[2])
	}
	s.faults = []int{507}
	code, _, stderr = run(t, s, "{}", "load", "-")
	if code != terminal.ExitFailed || !strings.Contains(stderr, "fault 507; 0 listings stored so far") {
		t.Errorf("load with a full disk exited with %d and printed %q, "+
			"want ExitFailed with the server's error",
			code, stderr)
	}
	// Each of these command lines is invalid.
	for _, args := range [][]string{
		{"load"}, {"load", "none.ndjson"}, {"load", "-x"},
		{"find", "-n", "0"}, {"find", "-near", "1,2"}, {"find", "-region", "솔"},
		{"generate", "-what", "x"}, {"generate", "x"},
	} {
		if code, _, stderr := run(t, s, "", args...); code != terminal.ExitFailed || stderr == "" {
			t.Errorf("%q exited with %d and printed %q, want ExitFailed with a message", args, code, stderr)
		}
	}
	if handled, _ := Commands.Run(t.Context(), []string{"-h"}, os.Getenv, nil, nil, nil); handled {
		t.Error("Commands handled -h, want it left to the service")
	}
}

// TestLoadGroupsRejectionsByCause checks that each cause is printed once, with its count and its
// first line numbers, even if the server does not group them.
func TestLoadGroupsRejectionsByCause(t *testing.T) {
	s := &fakeServer{}
	var lines strings.Builder
	for i := range batchLines {
		fmt.Fprintf(&lines, "{}\n\nbad %d\n", i)
	}
	const wantReport = ":3: no \\u001b[2J (5,000 lines like this: 3, 6, 9, 12, 15, …)\n5,000 listings stored in "
	if _, _, stderr := run(t, s, lines.String(), "load", "-"); !strings.HasPrefix(stderr, "standard input"+wantReport) {
		t.Errorf("load printed %s, want one line for all 5,000 rejections", stderr)
	}
	_, _, stderr := run(t, s, "재고\n\n품명,동네,가격,색\n의자,a,#N/A,빨강\n책상,b,1,\n침대,b,1,#N/A\n장,b,#REF!,\n", "load", "-")
	const want = `standard input: columns used as attributes: title=품명, region=동네, price=가격
standard input: columns stored in fields: 색
standard input:4: price: "#N/A" is a spreadsheet formula error; correct it, or skip the column with -columns ignore=가격 (2 lines like this: 4, 7)
standard input:6: fields.색: "#N/A" is a spreadsheet formula error; correct it, or skip the column with -columns ignore=색
1 listing stored in `
	if !strings.HasPrefix(stderr, want) {
		t.Errorf("load printed %s\nwant %s", stderr, want)
	}
}

const completeCoverage = `"coverage":{"complete":true}`

func TestFind(t *testing.T) {
	// The server returns two pages with one listing each. The second page has incomplete coverage.
	s := &fakeServer{respond: func(request string) string {
		if !strings.Contains(request, "cursor") {
			return `{"items":[{"document":{"id":"a","title":"전기자전거\u001b","region":"r1","price":150000,"created_at":"2026-03-01T12:00:00Z"},"score":12.345,` +
				`"highlights":{"title":["전기","자전거","\u001b"]}}],"next":"c","total":2,"corrected":true,` + completeCoverage + `}`
		}
		return `{"items":[{"document":{"id":"b","title":"자전거","region":"x"},"score":1,"km":2.25}],"total":2,"coverage":{"complete":false,"shards_total":4,"answered":3,"doc_share":0.75}}`
	}}
	code, out, stderr := run(t, s, "", "find", "전기", "-region", "솔내구,r3", "-n", "150", "자전거",
		"-sort=newest", "-near", "127,37.5,6")
	if code != terminal.ExitFailed || strings.Count(out, "\n") != 2 ||
		!strings.HasPrefix(out, `{"document":{"id":"a"`) {
		t.Errorf("find exited with %d and printed %s, want ExitFailed and two lines of JSON", code, out)
	}
	const wantNotes = "search: no exact matches; showing results for similar words\n" +
		"search: results may be incomplete: 3 of 4 shards responded, covering 75% of the listings\n"
	if stderr != wantNotes {
		t.Errorf("find printed %q on stderr, want %q", stderr, wantNotes)
	}
	wantSearches := []string{`{"q":"전기 자전거","sort":"newest","region":["r1","r2","r3"],"lon":127,"lat":37.5,"km":6,"limit":100}`,
		`{"q":"전기 자전거","sort":"newest","region":["r1","r2","r3"],"lon":127,"lat":37.5,"km":6,"limit":100,"cursor":"c"}`}
	if diff := cmp.Diff(wantSearches, s.searches); diff != "" {
		t.Errorf("search requests (-want +got):\n%s", diff)
	}
	server := httptest.NewServer(s)
	defer server.Close()
	var terminalOut bytes.Buffer
	c := &terminal.Command{
		Stdout: &terminalOut, Stderr: io.Discard, Base: server.URL, Interactive: true, Colors: true,
	}
	if _, err := find(t.Context(), c, []string{"자전거"}); err != nil {
		t.Fatal(err)
	}
	// On a terminal, matches are bold (\x1b[1m) and details are faint (\x1b[2m). The escape
	// character in the title must be printed as \u001b.
	want := " 12.35      150,000  전기\x1b[1m자전거\x1b[0m\\u001b  \x1b[2m한빛시 솔내구 새빛동\x1b[0m\n  1.00            -  자전거  \x1b[2mx, 2.2 km\x1b[0m\n"
	if diff := cmp.Diff(want, terminalOut.String()); diff != "" {
		t.Errorf("output on a terminal (-want +got):\n%s", diff)
	}
	s.respond = func(string) string { return `{"items":[],` + completeCoverage + `}` }
	s.searches = nil
	for _, args := range [][]string{
		{"-부품"}, {"-n", "5", "-부품"}, {"--", "-x"}, {"a", "-부품", "-n=5", "b"}, {"-n=5", "--", "-부품", "-n"},
	} {
		run(t, s, "", append([]string{"find"}, args...)...)
	}
	wantSearches = []string{
		`{"q":"-부품","limit":20}`, `{"q":"-부품","limit":5}`, `{"q":"-x","limit":20}`,
		`{"q":"a -부품 b","limit":5}`, `{"q":"-부품 -n","limit":5}`,
	}
	if diff := cmp.Diff(wantSearches, s.searches); diff != "" {
		t.Errorf("search requests for words that look like flags (-want +got):\n%s", diff)
	}
	if code, out, stderr := run(t, s, "", "find", "x"); code != terminal.ExitIncomplete || out+stderr != "" {
		t.Errorf("find without results exited with %d and printed %s%s, want ExitIncomplete and no output",
			code, out, stderr)
	}
}

func TestMeter(t *testing.T) {
	var stderr bytes.Buffer
	now := time.Unix(0, 0)
	c := &terminal.Command{Stderr: &stderr, Now: func() time.Time { return now }}
	m := &meter{start: now, lastShown: now, size: 100e6, bytesRead: 25e6, listingsStored: 1234567}
	now = now.Add(2 * time.Second)
	m.show(c) // too early
	now = now.Add(lineInterval)
	m.show(c)
	c.ShowProgress = true
	now = now.Add(barInterval)
	m.show(c)
	// The first update is a plain line. The second clears the line (\r\x1b[K) and draws a bar.
	want := " 25 %  1,234,567 listings, 102,880/s, 2.1 MB/s, 36s left\n\r\x1b[K███████░░░░░░░░░░░░░░░░░░░░░░░  25 %  1,234,567 listings, 101,194/s, 2.0 MB/s, 37s left"
	if diff := cmp.Diff(want, stderr.String()); diff != "" {
		t.Errorf("progress mismatch (-want +got):\n%s", diff)
	}
}

func TestLoadMapsJSON(t *testing.T) {
	s := &fakeServer{}
	const file = `[{"id":7,"headline":"Lamp","cost":"12"}]`
	_, _, stderr := run(t, s, file, "load", "-region", "r", "-columns", "title=headline", "-")
	const want = `standard input: columns used as attributes: title=headline, id=id
standard input: columns stored in fields: cost
standard input: warning: no listing has a price; select its column with -columns price=NAME
`
	if !strings.HasPrefix(stderr, want) {
		t.Errorf("load printed\n%swant\n%s", stderr, want)
	}
	const wantBody = `{"fields":{"cost":"12"},"id":7,"title":"Lamp"}` + "\n"
	if got := string(s.bodies[0]); got != wantBody {
		t.Errorf("load sent %s, want %s", got, wantBody)
	}
}
