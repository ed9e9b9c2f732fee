package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for id, body := range map[string]string{
		"bike":   `{"region":"mapo","title":"전기자전거를 팝니다"}`,
		"helmet": `{"region":"jung","title":"헬멧","body":"자전거\n탈 때"}`,
		"stand":  `{"region":"mapo","title":"자전 충전거치대"}`,
		"book":   `{"region":"guro","title":"동화\u110e\u1162\u11a8"}`, // decomposed 책
		"phone":  `{"region":"mapo","title":"❤️iPhone 아이폰15 Pro, USB-C"}`,
	} {
		c.want("PUT /documents/"+id, body, 200, "")
	}
	for _, test := range [][2]string{
		{"자전거", "bike helmet"},
		{"헬멧,자전거!", "helmet"},
		{"책", "book"},
		{"\u1111\u1169\u11ab", "phone"}, // decomposed 폰
		{"ＩＰＨＯＮＥ 15", "phone"},
		{"phone", ""},
		{"usb-c", "phone"},
		{"c-usb", ""},
	} {
		c.wantIDs("q="+url.QueryEscape(test[0]), test[1])
	}
	c.wantIDs("region=jung,guro,jung,nowhere", "book helmet")
	c.wantIDs("limit=1", "bike")
}

func TestNewestFirst(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	for _, id := range []string{"b", "d", "a", "c", "d"} {
		c.want("PUT /documents/"+id, `{"title":"bike","region":"`+id+`"}`, 200, "")
	}
	c.wantIDs("sort=newest", "d c a b")
	stop()
	c, _ = start(t)
	c.wantIDs("sort=newest&q=bike&limit=3", "d c a")
	c.wantIDs("sort=relevance", "a b c d")
}

func TestRejections(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for _, q := range []string{
		"a OR b", "a|b", "a,-b", "－a", `"a b"`, "“a”", "a*", "ㅈㅈㄱ", "자전ㄱ", "!", "a\xff",
		"a -(b c)", "(-a)", "NOT(a)", "(a)OR(b)", "()",
		strings.Repeat("a ", maxQueryWords+1),
	} {
		c.want("GET /search?q="+url.QueryEscape(q), "", 400, "query-invalid")
	}
	c.want("GET /search?sort=cheapest", "", 400, "query-invalid")
	c.want("PUT /documents/a", `{"title":"a"}`, 400, "document-invalid")
	c.want("PUT /documents/%ff", `{"title":"a","region":"r"}`, 400, "document-invalid")
	c.want("PUT /documents/a", `{"title":"a","region":"r","lat":1}`, 400, "json-unknown-field")
	c.with("Idempotency-Key", "k").want("DELETE /documents/a", "", 400, "request-invalid")
	c.with("X-User", "kim").want("PUT /documents/a", "{}", 403, "scope-missing")
	c.with("X-User", "kim").want("DELETE /documents/a", "", 403, "scope-missing")
	c.with("X-User", "").want("GET /search", "", 401, "unauthenticated")
	c.with("X-User", "kim").wantIDs("", "")
}

func TestIndexMatchesScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomText := func(length int) (text string) {
		for range length {
			text += string([]rune("자전거책 ")[random.IntN(5)])
		}
		return text
	}
	x := newIndex()
	documents := make([]*document, 50)
	for range 3000 {
		n := random.IntN(len(documents))
		id := fmt.Sprintf("%02d", n)
		documents[n] = &document{ID: id, Title: randomText(12), Region: randomText(1)}
		if random.IntN(4) == 0 {
			documents[n] = nil
		}
		x.apply(change{ID: id, Document: documents[n]})

		words := strings.Fields(randomText(random.IntN(5)))
		region := randomText(1)
		var got, want []string
		for _, hit := range x.search(words, []string{region}, "relevance", len(documents)) {
			got = append(got, hit.Document.ID)
		}
		for _, d := range documents {
			isMissing := func(word string) bool { return !strings.Contains(d.Title, word) }
			if d != nil && d.Region == region && !slices.ContainsFunc(words, isMissing) {
				want = append(want, d.ID)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("search(%q, %q) = %v, want %v", words, region, got, want)
		}
	}

	for id := range x.listings {
		x.apply(change{ID: id})
	}
	if len(x.regions) != 0 || len(x.listingsWith) != 0 || x.totalLength != 0 {
		t.Errorf("the index without listings is %+v, want it empty", x)
	}
}

func TestScore(t *testing.T) {
	x := newIndex()
	x.add(document{ID: "a", Region: "mapo", Title: "desk"})
	x.add(document{ID: "b", Region: "jung", Title: "old red chair"})
	// One of two listings has the term. It counts twice there, in a text of half the average length.
	want := math.Log(2) * 2 * 2.2 / (2 + 1.2*(0.25+0.75*0.5))
	if got := x.search([]string{"<desk>"}, nil, "relevance", 1)[0].Score; math.Abs(got-want) > 1e-9 {
		t.Errorf("the score is %v, want %v", got, want)
	}
}

func TestScoreOfLongQueryIsBounded(t *testing.T) {
	var word []rune
	for i := range rune(160) {
		word = append(word, '가'+i)
	}
	filler := strings.Repeat("책", 1000)
	x := newIndex()
	x.add(document{ID: "once", Title: "a", Body: filler + string(word)})
	x.add(document{ID: "twice", Title: "a", Body: filler + string(word) + string(word)})
	for length, wantRepeatCounts := range map[int]bool{10: true, 160: false} {
		terms := termsOf(string(word[:length]), false)
		once, twice := x.score(x.listings["once"], terms), x.score(x.listings["twice"], terms)
		if once <= 0 || (twice > once) != wantRepeatCounts {
			t.Errorf("%d syllables: the scores are %v and %v, want the repeat to count = %t",
				length, once, twice, wantRepeatCounts)
		}
	}
}

func TestAbandonedSearchIsSkipped(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost/search", nil)
	r.Header.Set("X-User", "kim")
	s := &service{index: newIndex()}
	if err := s.search(httptest.NewRecorder(), r); !strings.HasPrefix(fmt.Sprint(err), "499") {
		t.Errorf("search() = %v, want a 499", err)
	}
}

func TestNewestMatchesScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	x := newIndex()
	var newestFirst []document
	for range 2000 {
		d := document{ID: fmt.Sprint(random.IntN(60)), Region: pick("a", "b", "c")}
		d.Title = pick("자전거", "자전 충전거치대", "책")
		newestFirst = slices.DeleteFunc(newestFirst, func(old document) bool { return old.ID == d.ID })
		if random.IntN(4) == 0 {
			x.apply(change{ID: d.ID})
		} else {
			x.apply(change{ID: d.ID, Document: &d})
			newestFirst = slices.Insert(newestFirst, 0, d)
		}

		word, regions, limit := pick("", "자전거", "책"), pick("", "a", "b c"), 1+random.IntN(10)
		var got, want []string
		for _, hit := range x.search(strings.Fields(word), strings.Fields(regions), "newest", limit) {
			got = append(got, hit.Document.ID)
		}
		for _, d := range newestFirst {
			isInRegions := regions == "" || strings.Contains(regions, d.Region)
			if isInRegions && strings.Contains(d.Title, word) && len(want) < limit {
				want = append(want, d.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("search(%q, %q, newest, %d) = %v, want %v", word, regions, limit, got, want)
		}
	}
}

func TestRestart(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	c.want("PUT /documents/a", `{"title":"desk","region":"mapo","price":0}`, 200, "")
	c.want("PUT /documents/b", `{"title":"desk","region":"mapo"}`, 200, "")
	stop()

	editFile(t, "journal", func(s string) string { return s + s[:20] }) // a torn record
	c, stop = start(t)
	c.want("DELETE /documents/b", "", 204, "")
	stop()

	c, stop = start(t)
	c.wantIDs("q=desk", "a")
	c.want("GET /documents/a", "", 200, `"price":0`)
	c.want("GET /documents/b", "", 404, "unknown")
	stop()

	editFile(t, "journal", func(s string) string { return strings.Replace(s, "desk", "disk", 1) })
	wantFailedStart(t, "checksum")
	newer := journalLine([]byte(`{"id":"a","sold":true}`)) // from a newer version
	editFile(t, "journal", func(string) string { return string(newer) })
	wantFailedStart(t, `unknown field "sold"`)
}

func TestRoutesMatchSpec(t *testing.T) {
	served := []string{"GET /health", "GET /openapi.yaml"}
	for _, route := range new(service).routes() {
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

func TestSecondProcess(t *testing.T) {
	t.Chdir(t.TempDir())
	start(t)
	wantFailedStart(t, "another process")
}

func testEnv(name string) string { return map[string]string{"PORT": "0"}[name] }

// An addrWriter receives the service's log, and passes on the address that it listens on.
type addrWriter chan string

func (w addrWriter) Write(line []byte) (int, error) {
	var record struct{ Addr string }
	err := json.Unmarshal(line, &record)
	if record.Addr != "" {
		w <- record.Addr
	}
	return len(line), err
}

type client struct {
	t      *testing.T
	url    string
	header http.Header
}

// start runs the service in the current directory, and returns a client for the user admin.
func start(t *testing.T) (c client, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	listening := make(addrWriter, 1)
	done := make(chan error, 1)
	go func() { done <- run(ctx, testEnv, slog.New(slog.NewJSONHandler(listening, nil))) }()
	stop = sync.OnceFunc(func() {
		cancel()
		must(t, <-done)
	})
	select {
	case err := <-done:
		t.Fatal(err)
	case addr := <-listening:
		c = client{t, "http://" + addr, http.Header{"Content-Type": {"application/json"}}}
	}
	t.Cleanup(stop)
	return c.with("X-User", "admin"), stop
}

func wantFailedStart(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, testEnv, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

func (c client) with(header, value string) client {
	c.header = c.header.Clone()
	c.header.Set(header, value)
	return c
}

// want sends a request, checks the response's status and a part of its body, and returns the body.
func (c client) want(request, body string, status int, part string) []byte {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	must(c.t, err)
	r.Header = c.header
	response, err := http.DefaultClient.Do(r)
	must(c.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(c.t, err)
	if response.StatusCode != status || !strings.Contains(string(got), part) {
		c.t.Errorf("%s %.80q = %d %s, want %d %s", request, body, response.StatusCode, got, status, part)
	}
	return got
}

// wantIDs checks the IDs that a search returns, which are separated by spaces in want.
func (c client) wantIDs(query, want string) {
	c.t.Helper()
	var result struct{ Items []hit }
	must(c.t, json.Unmarshal(c.want("GET /search?"+query, "", 200, `"items":[`), &result))
	var ids []string
	for _, item := range result.Items {
		ids = append(ids, item.Document.ID)
	}
	if got := strings.Join(ids, " "); got != want {
		c.t.Errorf("GET /search?%s found %q, want %q", query, got, want)
	}
}

func editFile(t *testing.T, name string, edit func(string) string) {
	t.Helper()
	path := filepath.Join(defaultDir, name)
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(edit(string(content))), 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
