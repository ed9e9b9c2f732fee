package report

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

func TestIndexShowsVerdictFindingsAndLinks(t *testing.T) {
	run := sampleRun(1, 300)
	for range maxFindings {
		run.Findings = append(run.Findings, sampleFindings...)
	}
	text := writeReport(t, run, sampleResults, Options{Replay: "maelstrom test --bin 'a b'"})["index.html"]
	all := parseElements(t, "index.html", text)
	if got := selectElements(all, "p", "verdict"); len(got) != 1 || got[0].text != "Failed" {
		t.Errorf("verdict elements = %v, want one with the text \"Failed\"", got)
	}
	shown := strings.Join(texts(all), "\n")
	for _, want := range []string{
		"5 March 2026, 14:03:05 +09:00", sampleResults.Reasons[0],
		`<script>alert("line")</script>`, `<script>alert("tail")</script>`, "n2: bad-line, at 3.20 s",
		"… and 50 more in",
		"n1, n2 | n3, n4, n5",
		"n1 receives nothing from n2; n2 receives nothing from n3; n3 receives nothing from n1", "the end",
		"stable latency, quantile 0.5", "120 ms", "partition,kill", "maelstrom test --bin 'a b'",
		"Note: this machine was too slow",
	} {
		if !strings.Contains(shown, want) {
			t.Errorf("index.html does not show %q", want)
		}
	}
	var links []string
	for _, e := range selectElements(all, "a", "") {
		links = append(links, e.attributes["href"])
	}
	for _, want := range []string{
		"timeline.html", "messages.html", "messages.svg", "messages.jsonl", "latency-raw.svg",
		"rate.svg", "results.edn", "results.json", "history.txt", "history.edn", "history.jsonl",
	} {
		if !slices.Contains(links, want) {
			t.Errorf("no link to %s in %q", want, links)
		}
	}
	logs := slices.DeleteFunc(links, func(l string) bool { return !strings.HasPrefix(l, "node-logs/") })
	wantLogs := []string{"node-logs/n1.log", "node-logs/n2.log", "node-logs/n10.log"}
	if !slices.Equal(slices.Compact(logs), wantLogs) {
		t.Errorf("links to logs %q, want %q", logs, wantLogs)
	}
	for _, img := range selectElements(all, "img", "") {
		if img.attributes["alt"] == "" {
			t.Errorf("image %s has no alt text", img.attributes["src"])
		}
	}
}

func TestAllRunsLinkIgnoresLineEndings(t *testing.T) {
	for _, page := range []string{"<main>\n</main>", "<main>\r\n</main>", "<main>\r</main>"} {
		store := fstest.MapFS{"run/index.html": {Data: []byte(page)}}
		w := httptest.NewRecorder()
		serveFile(w, httptest.NewRequest("GET", "/run/", nil), store, "run/index.html")
		if got := w.Body.String(); !strings.Contains(got, allRunsLink) {
			t.Errorf("serveFile(%q) = %q, want a link to all runs", page, got)
		}
	}
}

func TestIndexExplainsEachVerdict(t *testing.T) {
	simulated := &history.Run{
		Workload: "echo", Simulated: true, Settings: []history.Setting{{Name: "seed", Value: "42"}},
	}
	for _, c := range []struct {
		results check.Results
		want    []string
	}{
		{check.Results{Valid: check.True, Strict: check.True, Upstream: check.True},
			[]string{"Passed", "simulated, seed 42", "There were no faults"}},
		{check.Results{
			Valid: check.Unknown, Strict: check.Unknown, Upstream: check.Unknown, Vacuous: "no operation was ok",
		},
			[]string{"Unknown", "The run tested nothing: no operation was ok"}},
		{check.Results{Valid: check.False, Strict: check.False, Upstream: check.True},
			[]string{"Failed", "Upstream Maelstrom's verdict would be valid"}},
		{check.Results{Valid: check.True, Strict: check.False, Upstream: check.True},
			[]string{"Passed", "Without --compat it would be invalid."}},
	} {
		page := writeReport(t, simulated, c.results, Options{})["index.html"]
		shown := strings.Join(texts(parseElements(t, "index.html", page)), "\n")
		for _, want := range c.want {
			if !strings.Contains(shown, want) {
				t.Errorf("%+v: index.html does not show %q", c.results, want)
			}
		}
		// "pstream" matches both "Upstream" and "upstream".
		if c.results.Strict == c.results.Upstream && strings.Contains(shown, "pstream") {
			t.Errorf("%+v: index.html mentions upstream, although the two verdicts are the same", c.results)
		}
	}
}

// get sends a GET request to the handler without cleaning the path, as a hostile client could.
func get(t *testing.T, h http.Handler, path string) *httptest.ResponseRecorder {
	t.Helper()
	return getQuery(t, h, path, "")
}

func getQuery(t *testing.T, h http.Handler, path, query string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest("GET", "/", nil)
	r.URL.Path, r.URL.RawQuery = path, query
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// makeStore creates a store with three finished echo runs and one unfinished broadcast run. It also
// has symbolic links that point to a secret file outside the store.
func makeStore(t *testing.T) (store string) {
	t.Helper()
	parent := t.TempDir()
	store = filepath.Join(parent, "store")
	writeFixture(t, filepath.Join(parent, "secret.txt"), "secret")
	start := time.Date(2026, 3, 5, 14, 3, 5, 0, time.UTC)
	for i, valid := range []check.Verdict{check.True, check.Unknown, check.False} {
		dir, err := Create(store, "echo", start.Add(time.Duration(i)*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		results := sampleResults
		results.Valid = valid
		results.Fields = edn.Of("valid?", valid.EDN())
		if err := Write(dir, &history.Run{Workload: "echo"}, results, Options{}); err != nil {
			t.Fatal(err)
		}
		writeFixture(t, filepath.Join(dir, "node-logs", "n1.log"), "<script>alert(1)</script>")
		writeFixture(t, filepath.Join(dir, "odd.bin"), "<html>")
		writeFixture(t, filepath.Join(dir, "independent", "3", "linear.html"),
			"<script>drawn by another program</script>")
	}
	unfinished, err := Create(store, "broadcast", start)
	if err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{
		filepath.Join(store, "out"):           parent,
		filepath.Join(store, "out.txt"):       filepath.Join(parent, "secret.txt"),
		filepath.Join(unfinished, "up.txt"):   "../../../secret.txt",
		filepath.Join(unfinished, "gone.txt"): "nothing",
	} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	return store
}

func TestHandlerListsRunsNewestFirst(t *testing.T) {
	h := Handler(makeStore(t))
	w := get(t, h, "/")
	all := parseElements(t, "list.html", w.Body.String())
	want := []string{"Failed", "Unknown", "no verdict", "Passed"}
	if got := texts(selectElements(all, "td", "verdict")); !slices.Equal(got, want) {
		t.Errorf("verdicts %q, want %q: newest first", got, want)
	}
	for _, e := range selectElements(all, "a", "") {
		if w := get(t, h, e.attributes["href"]); w.Code != http.StatusOK {
			t.Errorf("GET %s, a link in the list, returned %d, want 200", e.attributes["href"], w.Code)
		}
	}
	echoList := parseElements(t, "list.html", get(t, h, "/echo/").Body.String())
	if got := len(selectElements(echoList, "td", "verdict")); got != 3 {
		t.Errorf("/echo/ lists %d runs, want 3", got)
	}
	w = get(t, Handler(filepath.Join(t.TempDir(), "none")), "/")
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "no runs or files here yet") {
		t.Errorf("GET / of a missing store = %d %s, want 200 and an empty list", w.Code, w.Body)
	}
}

func TestHandlerServesFilesWithTypeAndPolicy(t *testing.T) {
	h := Handler(makeStore(t))
	specialPolicies := map[string]string{"/echo/latest/independent/3/linear.html": attachmentPolicy}
	for path, want := range map[string]string{
		"/echo/latest/independent/3/linear.html": "text/html; charset=utf-8",
		// A symbolic link within the store.
		"/latest/":                        "text/html; charset=utf-8",
		"/echo/latest/index.html":         "text/html; charset=utf-8",
		"/echo/latest/node-logs/":         "text/html; charset=utf-8",
		"/echo/latest/node-logs/n1.log":   "text/plain; charset=utf-8",
		"/echo/latest/results.edn":        "text/plain; charset=utf-8",
		"/echo/latest/history.jsonl":      "text/plain; charset=utf-8",
		"/echo/latest/history.txt":        "text/plain; charset=utf-8",
		"/echo/latest/odd.bin":            "text/plain; charset=utf-8",
		"/echo/latest/results.json":       "application/json",
		"/echo/latest/messages.svg":       "image/svg+xml",
		"/echo/20260305T140305.000+0000/": "text/html; charset=utf-8",
	} {
		w := get(t, h, path)
		if got := w.Header().Get("Content-Type"); w.Code != http.StatusOK || got != want {
			t.Errorf("GET %s: %d, %s, want %s", path, w.Code, got, want)
		}
		if w.Header().Get("Content-Security-Policy") != cmp.Or(specialPolicies[path], pagePolicy) ||
			w.Header().Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("GET %s returned the headers %v, want the page's Content-Security-Policy and nosniff",
				path, w.Header())
		}
	}
	for _, path := range []string{"/echo/latest/", "/echo/latest/index.html"} {
		all := parseElements(t, "index.html", get(t, h, path).Body.String())
		if links := selectElements(all, "a", ""); len(links) == 0 || links[0].attributes["href"] != "/" {
			t.Errorf("the first link in %s does not lead to the list of all runs", path)
		}
	}
	if w := get(t, h, "/echo/latest"); w.Code != http.StatusFound || w.Header().Get("Location") != "/echo/latest/" {
		t.Errorf("GET /echo/latest = %d to %s, want 302 to /echo/latest/",
			w.Code, w.Header().Get("Location"))
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest("POST", "/", nil))
	if w.Code != http.StatusMethodNotAllowed {
		t.Errorf("POST / = %d, want 405", w.Code)
	}
}

func TestHandlerServesNothingOutsideStore(t *testing.T) {
	h := Handler(makeStore(t))
	for _, path := range []string{
		"/out.txt", "/out/", "/out/secret.txt", "/broadcast/latest/up.txt",
		"/broadcast/latest/gone.txt", "/none", "/echo/none/",
		"/../secret.txt", "/echo/../../secret.txt", "/..", "//secret.txt", "/echo//latest/index.html",
		"/./echo/", `/..\secret.txt`, "/echo\x00",
	} {
		w := get(t, h, path)
		if w.Code == http.StatusOK || strings.Contains(w.Body.String(), "secret\n") || w.Body.String() == "secret" {
			t.Errorf("GET %q = %d %s, want an error or a redirect without the secret", path, w.Code, w.Body)
		}
	}
}

// The list shows a run's program, its options and the reason for its verdict. For a failed run of
// "maelstrom services", released versions stored the reason only in test.json, so the list must
// read it from there.
func TestListShowsProgramOptionsAndReason(t *testing.T) {
	store := t.TempDir()
	writeFixture(t, filepath.Join(store, "chat", "20260305T140305.000+0000", "test.json"), `{
		"Run": {"Settings": [{"Name": "node-count", "Value": "3"}, {"Name": "nemesis", "Value": "kill"},
			{"Name": "seed", "Value": "7"}, {"Name": "program", "Value": "<b>mine"}]},
		"Summary": {"Verdict": "false", "Reasons": ["n2 lost a message"]}}`)
	writeFixture(t, filepath.Join(store, "check", "20260305T140305.000+0000", "results.json"), `{"valid?": true}`)
	shown := texts(parseElements(t, "list.html", get(t, Handler(store), "/").Body.String()))
	for _, want := range []string{"Passed", "Failed", "<b>mine", "3 nodes · nemesis kill", "n2 lost a message"} {
		if !slices.Contains(shown, want) {
			t.Errorf("the list does not show %q: %q", want, shown)
		}
	}
}

func TestIndexShowsRepeatedBadReplyOnce(t *testing.T) {
	run := sampleRun(1, 10)
	run.Findings = []history.Finding{
		{Node: "n1", Kind: history.BadReply, Text: "key 8 is null"},
		{Node: "n1", Kind: history.BadReply, Text: "a field is missing"},
		{Node: "n1", Kind: history.BadReply, Text: "key 10 is null", More: 3},
	}
	page := writeReport(t, run, sampleResults, Options{})["index.html"]
	cards := selectElements(parseElements(t, "index.html", page), "article", "finding")
	if len(cards) != 2 || !strings.Contains(string(page), "4 more times") {
		t.Errorf("the cards are %v, want two, of which one happened 4 more times", cards)
	}
}
