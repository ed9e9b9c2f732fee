package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/convert"
	"dongne/full/search/node"
	"dongne/full/search/query"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// fakeEngine is an Engine that records its calls and returns preset results.
type fakeEngine struct {
	Engine
	documents  map[string]segment.Document
	lastSearch node.Search
	found      node.SearchResult
	words      []segment.Facet
	lastKey    string
	err        error
}

func (f *fakeEngine) Write(_ context.Context, key string, writes []node.Write) (node.WriteResult, error) {
	for _, w := range writes {
		if w.Document == nil {
			delete(f.documents, w.ID)
		} else {
			f.documents[w.ID] = *w.Document
		}
	}
	replayed := key != "" && key == f.lastKey
	f.lastKey = key
	return node.WriteResult{Position: "p1", Replayed: replayed}, f.err
}

func (f *fakeEngine) Document(_ context.Context, id string) (segment.Document, error) {
	d, ok := f.documents[id]
	if !ok {
		return d, node.ErrUnknown
	}
	return d, nil
}

func (f *fakeEngine) Search(_ context.Context, s node.Search) (node.SearchResult, error) {
	f.lastSearch = s
	return f.found, f.err
}

func (f *fakeEngine) Suggest(_ context.Context, _ string, limit int) ([]segment.Facet, error) {
	return f.words[:min(limit, len(f.words))], f.err
}

func (f *fakeEngine) Regions() []shard.Region { return nil }

func newFakeEngine() *fakeEngine { return &fakeEngine{documents: map[string]segment.Document{}} }

// startServer serves the API for an engine. It verifies tokens if authURL is given.
func startServer(t *testing.T, engine Engine, authURL ...string) servetest.Client {
	t.Helper()
	settings := map[string]string{"AUTH_URL": strings.Join(authURL, "")}
	getenv := servetest.Env(serve.Common("search", 8084), func(name string) string { return settings[name] })
	handler, err := serve.New(t.Context(), getenv, io.Discard,
		serve.Service{Name: "search", Routes: Routes(engine, nil, ""), ErrorMappings: ErrorMappings})
	testcheck.NoError(t, err)
	return servetest.Serve(t, handler)
}

func TestDocumentRoundTrip(t *testing.T) {
	c := startServer(t, newFakeEngine())
	for _, document := range []string{
		`{"id":"a","title":"자전거","region":"1","created_at":"2026-01-31T00:30:00Z"}`,
		`{"id":"a/b?#","title":"\"<b>&amp;\u2028","body":"line\n\tline","category":"c","price":0,"region":"1","lon":0,"lat":-90,"created_at":"1969-12-31T23:59:59.999Z","fields":{"brand":"삼천리","색":"빨강"}}`,
		`{"id":"👨‍👩‍👧","title":"t","price":9007199254740991,"region":"1","created_at":"9999-12-31T23:59:59Z"}`,
	} {
		var parsed struct{ ID string }
		testcheck.NoError(t, json.Unmarshal([]byte(document), &parsed))
		path := "/documents/" + strings.NewReplacer("/", "%2F", "?", "%3F", "#", "%23").Replace(parsed.ID)
		c.Put(path, document).WantBody(`{"position":"p1"}`)
		c.Get(path).WantBody(document)
		c.Delete(path).Want(204)
		c.Get(path).WantProblem(404, "unknown")
	}
}

// TestInvalidIDsAreRejected sends invalid IDs in the URL path, with both PUT and DELETE.
func TestInvalidIDsAreRejected(t *testing.T) {
	c, url := startServer(t, newFakeEngine()), "/documents/"
	for id, want := range map[string]string{
		"%FF":                             `id: \"\\xff\" is not valid UTF-8`,
		"a%0A":                            "id: contains a control character (U+000A) at byte 1",
		strings.Repeat("x", maxIDBytes+1): "id: must be 1 to 128 bytes long, got 129",
	} {
		for method, body := range map[string]string{"PUT": `{"title":"t","region":"1"}`, "DELETE": ""} {
			c.Do(method, url+id, body).Want(400).WantText(want)
		}
	}
}

// TestBulkRejectsOnlyInvalidLines checks that each invalid line is reported with its reason, and
// that the other lines are stored.
func TestBulkRejectsOnlyInvalidLines(t *testing.T) {
	listingWith := func(more string) string { return `{"id":"x","title":"t","region":"1",` + more + `}` }
	// Each case has a line of the body, and the reason why it is rejected. The reason is empty if
	// the line is valid.
	lines := []struct{ line, reason string }{
		{listingWith(`"price":1`), ""},
		{"", ""},
		{`{"delete":"gone"}`, ""},
		{`not JSON`, json.Unmarshal([]byte(`not JSON`), new(any)).Error() + ", at byte 1"},
		{`{"title":"t","region":"1"}`, "id: must not be missing or empty"},
		{`{"id":"x","title":"t"}`, errRegion.Error() + "; use the option region=ID to give a default"},
		{`{"id":"x","title":" \u3000\u3164\u200b","region":"1"}`, "title: must contain a visible character"},
		{listingWith(`"price":true`), `"price": want a string or a number; ` +
			"use the option columns=fields.NAME=KEY to store it in fields instead"},
		{listingWith(`"price":-1`), "price: -1 is not between 0 and 9007199254740991"},
		{`{"id":"x","title":"t","lon":127,"lat":37.5}`, errRegion.Error()},
		{listingWith(`"lon":1`), "lon and lat: set both or neither"},
		{listingWith(`"lon":181,"lat":1`), "lon: 181 is not between -180 and 180"},
		{listingWith(`"created_at":"yesterday"`),
			`created_at: "yesterday" is not a date such as 2026-01-31 or 2026-01-31 09:30; ` + keepHint},
		{listingWith(`"fields":{},"colour":"red"`), `"colour" is not a known field`},
		{listingWith(`"colour":"red","colour":"blue"`), `"colour" appears more than once`},
		{listingWith(`"body":"\ud800"`), "unpaired surrogate at byte 43"},
		{listingWith(`"body":"a\u0007"`), "body: contains a control character (U+0007) at byte 1"},
		{listingWith(`"body":"` + strings.Repeat("x", maxBodyBytes+1) + `"`),
			"body: must be 0 to 20000 bytes long, got 20001" + ignoreHint},
		{listingWith(`"body":"` + strings.Repeat("x", 3*convert.MaxLineBytes) + `"`),
			"the line exceeds the limit of 131072 bytes"},
		{`{"delete":"a","id":"x","title":"t","region":"1"}`,
			"delete: cannot be combined with id or title; use a separate line"},
		{`{"delete":""}`, "delete: must not be missing or empty"},
		{`{"id":"..","title":"t","region":"1"}`,
			`id: ".." is not allowed, because it has a special meaning in a URL path`},
		{`{"id":"last","title":"t","region":"1"}`, ""},
	}
	var body strings.Builder
	want := []rejection{}
	for i, l := range lines {
		body.WriteString(l.line)
		if i < len(lines)-1 {
			body.WriteByte('\n')
		}
		if l.reason != "" {
			// The rejection includes the listing's ID, if the server can read it from the line.
			id := "x"
			switch {
			case !strings.Contains(l.line, `"id":"`) || len(l.line) > convert.MaxLineBytes:
				id = ""
			case strings.Contains(l.line, `..`):
				id = ".."
			}
			want = append(want, rejection{Line: int64(i + 1), ID: id, Reason: l.reason})
		}
	}
	engine := &fakeEngine{documents: map[string]segment.Document{"gone": {}}}
	got := servetest.Decode[bulkResponse](startServer(t, engine).Post("/documents:bulk", body.String()).Want(200))
	if diff := cmp.Diff(want, got.Rejected); diff != "" || got.Total != len(want) {
		t.Errorf("rejected %d lines, want %d; rejections (-want +got):\n%s", got.Total, len(want), diff)
	}
	if got.Accepted != 3 || len(engine.documents) != 2 {
		t.Errorf("accepted %d lines and stored %d listings, want 3 and 2",
			got.Accepted, len(engine.documents))
	}
}

func TestBulkOverLimitIsRejectedEntirely(t *testing.T) {
	engine := newFakeEngine()
	c, url := startServer(t, engine), "/documents:bulk"
	line := `{"id":"%d","title":"t","region":"1"}` + "\n"
	lines := make([]string, maxBulkLines+1)
	for i := range lines {
		lines[i] = fmt.Sprintf(line, i)
	}
	for _, test := range []struct {
		body   string
		status int
		want   string
	}{
		{strings.Join(lines, ""), 413, `"too-many-lines"`},
		{strings.Repeat(strings.Repeat(" ", 1000)+"\n", maxBulkBytes/1000), 413, `"body-too-large"`},
		{"\n \r\n", 400, `"no-lines"`},
		{"\ufeff\n", 400, `"no-lines"`},
	} {
		c.Post(url, test.body).Want(test.status).WantText(test.want)
	}
	c.Post(url, "\x1f\x8b", "Content-Encoding", "gzip").Want(415)
	if len(engine.documents) > 0 {
		t.Errorf("%d documents of rejected requests were written", len(engine.documents))
	}
	c.Post(url, strings.Join(lines[1:], "")).WantText(`"accepted":10000,`)
}

// TestBulkAcceptsCSVAndArrays checks that the format is detected regardless of Content-Type. It
// also checks that each rejection has its line number in the file, and that rejections are grouped
// by cause.
func TestBulkAcceptsCSVAndArrays(t *testing.T) {
	engine := newFakeEngine()
	c, url := startServer(t, engine), "/documents:bulk"
	c = c.With("Content-Type", "application/x-www-form-urlencoded") // curl's default
	table := "내 물건\n\n번호;상품명;가격;지역;등록일;색\n7;의자;12만원;a;2026-01-31;빨강\n8;책상;문의;a;;\n"
	want := `{"accepted":1,"rejected":[{"line":5,"id":"8","reason":"price: \"문의\" is not a price such as 12000 or 12,000; ` + keepHint + `"}],"rejected_total":1,"position":"p1",` +
		`"causes":[{"reason":"price: \"문의\" is not a price such as 12000 or 12,000; ` + keepHint +
		`","count":1,"lines":[5]}],"columns":["id=번호","title=상품명","price=가격","region=지역","created_at=등록일"],"fields":["색"],"time_zone":"` + zoneOf(time.Now()) + `"}`
	c.Post(url, table).WantBody(want)
	created := time.Date(2026, 1, 31, 0, 0, 0, 0, time.Local).UnixMilli()
	chair := segment.Document{
		ID: "7", Title: "의자", Price: 120_000, Region: "a", Created: created,
		Fields: []segment.Field{{Name: "색", Value: "빨강"}},
	}
	if diff := cmp.Diff(chair, engine.documents["7"]); diff != "" {
		t.Errorf("document mismatch (-want +got):\n%s", diff)
	}
	want = `{"accepted":1,"rejected":[{"line":3,"id":"2","reason":"\"colour\" is not a known field"}],"rejected_total":1,"position":"p1","causes":[{"reason":"\"colour\" is not a known field","count":1,"lines":[3]}]}`
	const array = `[{"id":"1","title":"t","region":"a"},` + "\n\n" +
		`{"id":"2","title":"t","region":"a","fields":{},"colour":"red"}]`
	c.Post(url, array).WantBody(want)
	const columns = "?columns=title=%ED%92%88%EB%AA%A9,region=b" // title=품목
	c.Post(url+columns, "품목,b\n의자,a\n").WantText(`{"accepted":1,"rejected":[],"rejected_total":0,"position"`)
	invalidRows := "title,region,price\n" + strings.Repeat("의자,a,문의\n", 901)
	response := c.Post(url, invalidRows).WantText(`,"count":901,"lines":[2,3,4,5,6]}],`).Body
	if strings.Count(response, `"line":`) != maxRejections {
		t.Errorf("the response to 901 invalid rows does not list exactly maxRejections of them: %s", response)
	}
	for _, test := range []struct {
		parameters, body string
		status           int
		want             string
	}{
		{"", "품목,b\n의자,a\n", 400,
			`"cannot find the title column; select it with ?columns=title=NAME; the columns are 품목, b"`},
		{"?columns=titel=b", "", 400, `columns: unknown attribute \"titel\"`},
		{"?column=title=b", "품목,b\n의자,a\n", 400, `column: there is no such parameter`},
		{"?pretty", `{"id":"1","title":"t","region":"a"}`, 200, `"accepted":1`},
		{"", "title,region\n", 400, `"no-lines"`},
		{"", "[{},", 400, `"listings-invalid"`},
	} {
		c.Post(url+test.parameters, test.body).Want(test.status).WantText(test.want)
	}
}

func TestGetAndPostSearchAreEquivalent(t *testing.T) {
	engine := &fakeEngine{}
	c, url := startServer(t, engine), "/search"
	for _, test := range []struct {
		parameters, body string
		want             node.Search
	}{
		{"", "{}", node.Search{Match: text.Parts, Limit: 20}},
		{"all=true&match=words&sort=newest&limit=100&count=1",
			`{"all":true,"match":"words","sort":"newest","limit":100,"count":true}`,
			node.Search{Match: text.Whole, Sort: segment.Newest, Limit: 100, Count: true}},
		{"q=%EC%9E%90%EC%A0%84%E3%84%B1&region=1,2&region=3&facet=category&filter=price:1..2&cursor=c&highlight=true&explain=true&require_complete=true&min_position=p",
			`{"q":"자전ㄱ","region":["1","2","3"],"facet":["category","category"],"filter":"price:1..2","cursor":"c","highlight":true,"explain":true,"require_complete":true,"min_position":"p"}`,
			node.Search{Q: "자전ㄱ", Match: text.Parts, Regions: []string{"1", "2", "3"},
				Facets: []string{"category"}, Filter: "price:1..2", Limit: 20, Cursor: "c",
				Highlight: true, Explain: true, RequireComplete: true, MinPosition: "p"}},
		{"region=1,a%FF%FF", `{"region":["1","a\ufffd\ufffd"]}`,
			node.Search{Match: text.Parts, Regions: []string{"1", "a\ufffd\ufffd"}, Limit: 20}},
		{"lon=126.98&lat=37.57&km=6&sort=nearest", `{"lon":126.98,"lat":37.57,"km":6,"sort":"nearest"}`,
			node.Search{
				Match: text.Parts, Near: &segment.Near{Lon: 126.98, Lat: 37.57, Km: 6},
				Sort: segment.Nearest, Limit: 20,
			}},
	} {
		for _, request := range []struct{ method, query, body string }{
			{method: "GET", query: "?" + test.parameters},
			{method: "POST", body: test.body},
		} {
			engine.lastSearch = node.Search{}
			c.Do(request.method, url+request.query, request.body).Want(200)
			if diff := cmp.Diff(test.want, engine.lastSearch); diff != "" {
				t.Errorf("%s %s: search passed to the engine (-want +got):\n%s",
					request.method, test.parameters, diff)
			}
		}
	}
}

func TestInvalidSearchParametersAreNamed(t *testing.T) {
	c, url := startServer(t, &fakeEngine{}), "/search"
	for parameters, want := range map[string]string{
		"regoin=1":                "regoin: there is no such parameter; want cursor, filter, match",
		"q=a&q=b":                 "q: may appear only once, but appears 2 times",
		"q=%zz":                   "cannot parse the query string",
		"limit=101":               `limit: "101" is not a number from 1 to 100`,
		"sort=best":               `sort: must be relevance, newest, cheapest, dearest or nearest, got "best"`,
		"match=all":               `match: must be parts or words, got "all"`,
		"count=maybe":             `count: must be true or false, got "maybe"`,
		"lon=1&lat=2":             "lon, lat and km: set all three or none",
		"lon=x&lat=2&km=1":        `lon: "x" is not a number`,
		"lon=1&lat=91&km=1":       "lat: 91 is not between -90 and 90",
		"lon=1&lat=1&km=0":        "km: must be greater than 0 and at most 20100, got 0",
		"sort=nearest":            "sort: nearest requires lon, lat and km",
		"all=1&region=1":          "all: cannot be combined with region",
		"facet=a,b,c,d,e,f,g,h,i": "facet: 9 facets exceed the limit of 8",
		"facet=category,colour":   `facet: must be category, region or fields.<name>, got "colour"`,
		"facet=price":             `facet: must be category, region or fields.<name>, got "price"`,
		"facet=fields.":           `facet: must be category, region or fields.<name>, got "fields."`,
	} {
		problem := servetest.Decode[struct{ Detail string }](c.Get(url + "?" + parameters).Want(400))
		if !strings.HasPrefix(problem.Detail, want) {
			t.Errorf("%s: the detail is %q, want it to start with %q", parameters, problem.Detail, want)
		}
	}
	c.Post(url+"?q=a", `{}`).Want(400).WantText("does not accept URL parameters")
	c.Post(url, `{"limit":101}`).Want(400).WantText("limit: 101 is not between 1 and 100")
}

// TestHighlightsAreFragmentsOfAnExcerpt checks that a long body is cut to an excerpt around the
// match.
func TestHighlightsAreFragmentsOfAnExcerpt(t *testing.T) {
	long := strings.Repeat("가", 100) + "자전거" + strings.Repeat("나", 200)
	engine := &fakeEngine{found: node.SearchResult{Total: -1, Items: []node.Item{{
		Document: segment.Document{ID: "a", Title: "새 자전거 <b>", Body: long, Region: "1", Price: -1},
		Score:    1.5, Km: -1,
		Highlights: map[string][]query.Span{"title": {{Start: 4, End: 13}}, "body": {{Start: 300, End: 309}}},
	}}}}
	// Each Hangul syllable has 3 bytes. The excerpt is 400 bytes long and starts 100 bytes before
	// the match. Both ends are then moved outward to a character boundary.
	response := startServer(t, engine).Get("/search").WantText(`"score":1.5,"highlights"`,
		`"title":["새 ","자전거"," <b>"]`,
		`"body":["…`+strings.Repeat("가", 34)+`","자전거","`+strings.Repeat("나", 97)+`…"]`).Body
	if strings.Contains(response, `"total"`) || strings.Contains(response, `"km"`) {
		t.Errorf("GET /search = %s, want neither total nor km", response)
	}
}

func TestSyntaxErrorsNameParameterAndColumn(t *testing.T) {
	engine := &fakeEngine{}
	c := startServer(t, engine)
	// The engine returns this error for every search. The handler must blame the filter if the
	// filter is invalid, and otherwise the query.
	_, engine.err = query.ParseFilter("price:x", time.UTC)
	c.Get("/search?filter=price:x").Want(400).WantText(`"detail":"filter: column 7: `)
	c.Get("/search?q=(").Want(400).WantText(`"detail":"q: column 7: `)
}

func TestFailedWriteReportsOutcome(t *testing.T) {
	engine := newFakeEngine()
	c := startServer(t, engine)
	for _, test := range []struct {
		err    error
		status int
		want   string
	}{
		{&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: context.DeadlineExceeded}, 503,
			`"code":"too-slow","outcome":"not_applied"`},
		{&sharedlog.Error{Outcome: sharedlog.Unknown, Err: context.DeadlineExceeded}, 503,
			`"code":"too-slow","outcome":"unknown"`},
		{context.DeadlineExceeded, 503, `"code":"too-slow","outcome":"unknown"`},
		{&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrBusy}, 503,
			`"code":"busy","outcome":"not_applied"`},
		{&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrFull}, 507,
			`"code":"disk-full","outcome":"not_applied"`},
	} {
		engine.err = test.err
		c.Delete("/documents/a").Want(test.status).WantText(strings.Split(test.want, ",")...)
	}
}

// TestSuggestOmitsInflectedForms checks that a word is not suggested again with a particle. A word
// whose ending only resembles a particle is still suggested.
func TestSuggestOmitsInflectedForms(t *testing.T) {
	engine := &fakeEngine{}
	// In these words, 를, 에서 and 는 are particles. 고양이 and 자전거포 are words of their own. 의자는 stays,
	// because it comes before 의자.
	for _, word := range strings.Fields("자전거 자전거를 고양 고양이 자전거에서 자전거포 의자는 의자") {
		engine.words = append(engine.words, segment.Facet{Value: word, Count: 1})
	}
	c, url := startServer(t, engine), "/suggest"
	for limit, want := range map[int]string{8: "자전거 고양 고양이 자전거포 의자는 의자", 3: "자전거 고양 고양이"} {
		got := servetest.Decode[struct{ Items []segment.Facet }](c.Get(fmt.Sprint(url, "?limit=", limit)))
		var words []string
		for _, w := range got.Items {
			words = append(words, w.Value)
		}
		if diff := cmp.Diff(strings.Fields(want), words); diff != "" {
			t.Errorf("limit %d (-want +got):\n%s", limit, diff)
		}
	}
}

// TestWritesRequireScope checks that any valid token can search, but that writes need the scope
// Write.
func TestWritesRequireScope(t *testing.T) {
	authority := servetest.NewAuth(t)
	c := startServer(t, newFakeEngine(), authority.URL)
	c.AwaitReady()
	reader, writer := authority.Token("minji"), authority.Token("admin", Write)
	for _, test := range []struct {
		method, path, token string
		status              int
	}{
		{"GET", "/search", "", 401},
		{"GET", "/search", reader, 200},
		{"GET", "/search", writer, 200},
		{"DELETE", "/documents/a", reader, 403},
		{"DELETE", "/documents/a", writer, 204},
		{"POST", "/documents:bulk", reader, 403},
		{"PUT", "/regions", reader, 403},
		{"POST", "/shards/plan", reader, 403},
		{"POST", "/shards/plans/p/activate", reader, 403},
		{"POST", "/shards/rollback", reader, 403},
		{"POST", "/demo", reader, 403},
		{"POST", "/demo", writer, 403}, // this is no demo
		{"GET", "/regions", reader, 200},
		{"GET", "/search", authority.LimitedKey("minji", Write), 200},
		{"GET", "/search", authority.LimitedKey("minji", "logs:read"), 403},
	} {
		c.Bearer(test.token).Do(test.method, test.path, nil).Want(test.status)
	}
}
