package service

import (
	"io"
	"net/url"
	"path/filepath"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/search/elastic"
	"dongne/full/search/geo"
	"dongne/full/search/node"
	"dongne/full/search/shard"
)

// start runs search in this process until the test ends.
func start(t *testing.T, dir string, geoClient *geo.Service) (*node.Node, servetest.Client) {
	t.Helper()
	settings := map[string]string{"DATA_DIR": dir, "PATIENCE": "10"}
	getenv := servetest.Env(Vars, func(name string) string { return settings[name] })
	config, _, err := ReadConfig(getenv, io.Discard)
	testcheck.NoError(t, err)
	n, err := node.Open(t.Context(), config)
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, n.Close()) })
	handler, err := serve.New(t.Context(), getenv, io.Discard, Describe(nil, n, geoClient, ""))
	testcheck.NoError(t, err)
	return n, servetest.Serve(t, servetest.Record(t, "search", handler))
}

const (
	listings = `{"id":"1","title":"삼천리 접이식자전거 팝니다","body":"거의 안 탔어요","category":"자전거","price":90000,"region":"a","lon":127.03,"lat":37.5,"created_at":"2026-01-31T09:30:00+09:00","fields":{"brand":"삼천리"}}
{"id":"2","title":"자전거를 찾아요","category":"자전거","region":"b","lon":127.1,"lat":37.5,"created_at":"2026-02-01T00:00:00Z"}
{"id":"3","title":"아이폰 14","category":"디지털기기","price":700000,"region":"b","created_at":"2026-02-02T00:00:00Z"}
{"id":"4","title":"","region":"b"}
`
	regions = `{"items":[{"id":"a","name":"역삼동","parent":"강남구","lon":127.03,"lat":37.5,"neighbors":["b"],"documents":10,"queries":1,"users":1},` +
		`{"id":"b","name":"삼성동","lon":127.06,"lat":37.51,"neighbors":["a"],"documents":12,"queries":0,"users":0}]}`
)

// TestStory calls every route in order, starting from an empty index.
func TestStory(t *testing.T) {
	n, c := start(t, t.TempDir(), nil)
	ndjson := []string{"Content-Type", "application/x-ndjson", "Idempotency-Key", "k"}
	for _, step := range []struct {
		method, path, body string
		headers            []string
		status             int
		want               string // part of the response body
	}{
		{"GET", "/", "", nil, 200, "<html"},
		{"GET", "/search", "", nil, 200, `"items":[]`},
		{"PUT", "/regions", `{"items":[{"id":"a","lon":127.03}]}`, nil, 400,
			`"detail":"items[0]: lon or lat is missing"`},
		{"PUT", "/regions", `{"items":[{"id":"a","lon":127.03,"lat":37.5,"users":-1}]}`, nil, 400,
			`"regions-invalid"`},
		{"PUT", "/regions", regions, nil, 204, ""},
		{"GET", "/regions", "", nil, 200, `"name":"역삼동"`},
		{"PUT", "/synonyms", `{"groups":[["두 말","말"]]}`, nil, 400, `"synonyms-invalid"`},
		{"PUT", "/synonyms", `{"groups":[["자전거","두바퀴"]]}`, nil, 204, ""},
		{"GET", "/synonyms", "", nil, 200, `{"groups":[["자전거","두바퀴"]]}`},
		{"POST", "/documents:bulk", listings, ndjson, 200,
			`{"accepted":3,"rejected":[{"line":4,"id":"4","reason":"title: must not be missing or empty"}],"rejected_total":1,"position":"`},
		{"POST", "/documents:bulk", listings, ndjson, 200, `"accepted":3`},
		{"POST", "/documents:bulk", `{"delete":"1"}`, ndjson, 422, `"idempotency-key-reused"`},
		{"POST", "/documents:bulk", "", nil, 400, `"no-lines"`},
		{"PUT", "/documents/5", `{"title":"자전거 헬멧","region":"a","price":0}`, nil, 200, `"position":"`},
		{"PUT", "/documents/5", `{"title":"t"}`, nil, 400, `"document-invalid"`},
		{"GET", "/documents/1", "", nil, 200, `"created_at":"2026-01-31T00:30:00Z"`},
		{"GET", "/documents/3", "", nil, 200, `"region":"b","lon":127.06,"lat":37.51`},
		{"GET", "/documents/9", "", nil, 404, `"unknown"`},

		{"GET", "/search?q=자전거&count=true&highlight=true&explain=true", "", nil, 200, `"total":3`},
		{"GET", "/search?q=자전ㄱ&highlight=true", "", nil, 200, `["삼천리 ","접이식자전거"," 팝니다"]`},
		{"GET", "/search?q=ㅈㅈㄱ&region=b", "", nil, 200, `"id":"2"`},
		{"GET", "/search?sort=nearest&lon=127.03&lat=37.5&km=1", "", nil, 200, `"km":0`},
		{"POST", "/search", `{"sort":"cheapest","facet":["category"],"filter":"price:1..","limit":1}`,
			nil, 200, `"value":"디지털기기"`},
		{"GET", "/search?q=%28%28", "", nil, 400, `"detail":"q: column`},
		{"GET", "/search?filter=price:x", "", nil, 400, `"detail":"filter: column`},
		{"GET", "/search?cursor=made-up", "", nil, 400, `"cursor-invalid"`},
		{"GET", "/suggest?q=자전", "", nil, 200, `"value":"자전거`},

		{"GET", "/shards", "", nil, 200, `"version":`},
		{"POST", "/shards/plan", `{"k":2,"weights":{"documents":1}}`, nil, 200, `"k":2`},
		{"POST", "/shards/plan", `{"k":3}`, nil, 400, `"plan-invalid"`},
		{"GET", "/shards/plans", "", nil, 200, `"k":2`},
		{"GET", "/shards/plans/live?queries=1", "", nil, 200,
			`{"id":"live","k":8,"weights":{"documents":0,"queries":1,"users":0}`},
		{"GET", "/shards/plans/live/map", "", nil, 200, "<svg"},
		{"GET", "/shards/plans/live/map?queries=1&version=1", "", nil, 200, "load 8.00"},
		{"GET", "/shards/plans/live/map?weight=1", "", nil, 400, `"query-invalid"`},
		{"GET", "/shards/plans/live/map", "", []string{"Accept", "application/geo+json"}, 200,
			`"FeatureCollection"`},
		{"GET", "/shards/plans/none/map", "", nil, 404, `"plan-unknown"`},
		{"POST", "/shards/plans/none/activate", "", nil, 404, `"plan-unknown"`},
		{"GET", "/routing?region=a", "", nil, 200, `"routing":"`},
		{"POST", "/peer/search", "{}", nil, 403, ""},
		{"POST", "/demo", "", nil, 409, `"not-empty"`},
		{"DELETE", "/documents/1", "", nil, 204, ""},
		{"GET", "/documents/1", "", nil, 404, `"unknown"`},
		{"PUT", "/documents/6",
			`{"title":"원목 책상","region":"a","price":1234,"fields":{"seller":"minji"}}`, nil, 200, `"position":"`},
		{"PUT", "/documents/7",
			`{"title":"원목 책상!","region":"b","price":1234,"fields":{"seller":"minji"}}`, nil, 200, `"position":"`},
		{"GET", "/search?q=책상&explain=true", "", nil, 200, `"more_by_seller":1`},
		{"GET", "/search?q=책상&explain=true", "", nil, 200, `"besides":"price"`},
		{"GET", "/metrics", "", nil, 200, "\nsearch_shards 8\n"},
	} {
		if err := n.Count(t.Context()); err != nil { // otherwise new words may not be suggested yet
			t.Fatal(err)
		}
		c.Do(step.method, step.path, step.body, step.headers...).Want(step.status).WantText(step.want)
	}
}

// TestOpensDataAndCursorsOfAa7bca6 opens the data directory that release 0.1.0 left after it was
// killed. It continues searches with cursors that the same release issued. Listing d0 was changed
// from a bicycle to a chair after that, so those searches must still show the bicycle.
func TestOpensDataAndCursorsOfAa7bca6(t *testing.T) {
	_, client := start(t, servetest.Stored(t, "../testdata/aa7bca6.tar.gz"), nil)
	const (
		d0 = `{"document":{"id":"d0","title":"삼천리 자전거 팝니다","category":"자전거","price":0,"region":"a","lon":127,"lat":37.5,"created_at":"2026-03-01T12:00:00Z"},"score":`
		d1 = `{"document":{"id":"d1","title":"전기자전거 배터리 새것","price":5000,"region":"c","lon":128,"lat":36.5,"created_at":"2026-03-02T12:00:00Z"},"score":`
		d4 = `{"document":{"id":"d4","title":"미니 접이식 자전거","category":"자전거","price":4000,"region":"b","lon":127.03,"lat":37.5,"created_at":"2026-03-05T12:00:00Z"},"score":`
	)
	for _, c := range []struct{ parameters, q, cursor, want string }{
		{"sort=cheapest&facet=region,category&limit=2&count=true", "자전거", "",
			`"total":5,"facets":{"category":[{"value":"자전거","count":3}],"region":[{"value":"b","count":2},{"value":"c","count":2},{"value":"a","count":1}]}`},
		{"region=a&sort=newest&limit=1&count=true", "", "",
			`{"items":[{"document":{"id":"d0","title":"의자","region":"a","lon":127,"lat":37.5,"created_at":"2026-12-22T01:40:14.92Z"},"score":0}],`},
		// The cursor of a plain search.
		{"limit=2&count=true", "자전거",
			"eBLb2jGqJTTx55IYfs8gUnsiQXQiOjU4OTgyMywiQWZ0ZXIiOnsiVmFsdWUiOi0zODE5LCJTZXEiOjQ1ODc1Nn0sIlNjb3JpbmciOnsiZG9jdW1lbnRzIjoxMCwid29yZHMiOlsyMywwXSwiZnJlcXVlbmNpZXMiOls2XX0sIlNlYXJjaCI6WzIxMSwxNDgsMTMsMjA5LDIwNiw3NSwxOTgsNjIsMjM3LDI5LDE1NywyMSwyMTAsMjM4LDYzLDI0OV19",
			`{"items":[` + d0 + `8.891802281141281e-7},` + d1 + `6.551854312419891e-7}],"total":6,"coverage"`},
		// The cursor of a search whose word was split in two.
		{"limit=1&count=true", "접이식자전거",
			"BLlbdoDKvK0jKpWrc4pDz3siQXQiOjU4OTgyMywiQWZ0ZXIiOnsiVmFsdWUiOi01NTUyMzUxNDcwLCJTZXEiOjQ1ODc1NX0sIlNjb3JpbmciOnsiZG9jdW1lbnRzIjoxMCwid29yZHMiOlsyMywwXSwiZnJlcXVlbmNpZXMiOlsyLDZdfSwiUSI6IiDsoJHsnbTsi50g7J6Q7KCE6rGwIiwiU2VhcmNoIjpbMTg0LDEwNSw2NCw1MSwxNjYsMTEyLDE1MiwxOTUsODEsMjI1LDYyLDEyNiwyMDksMTEzLDEwNyw5N119",
			`{"items":[` + d4 + `1.0882792167831212}],"total":2,"coverage"`},
	} {
		path := "/search?" + c.parameters + "&q=" + url.QueryEscape(c.q) + "&cursor=" + c.cursor
		client.Get(path).Want(200).WantText(c.want)
	}
}

// TestOpensDataAndCursorsOf69627d4 opens a data directory of release 0.2.0, which has a snapshot,
// segments, and one later write in the log.
func TestOpensDataAndCursorsOf69627d4(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/69627d4.tar.gz")
	_, c := start(t, dir, nil)
	c.Post("/search", `{"q":"두바퀴","count":true}`).WantText(`"total":3,`, `"fields":{"brand":"삼천리"}`)
	c.Get("/documents/3").Want(404)
	c.Get("/regions").WantText(`"name":"삼성동"`)
	c.Post("/documents:bulk", `{"delete":"1"}`, "Idempotency-Key", "k").WantProblem(422, "idempotency-key-reused")
	const cursor = "v8wSmKlOb5OvZhvr7VTq3nsiQXQiOjcyMDg5NSwiQWZ0ZXIiOnsiVmFsdWUiOi0xNzcwMDc2ODAwMDAwLCJTZXEiOjY1NTM2MH0sIlNjb3JpbmciOnsiZG9jdW1lbnRzIjozLCJ3b3JkcyI6WzYsMF0sImZyZXF1ZW5jaWVzIjpbXX0sIlNlYXJjaCI6WzgzLDE2Miw4LDE0NCwyMTYsMjQ3LDE0NSwxMTYsMTQ2LDE3NSwxNTAsMjUwLDY1LDEzMCwxMTEsNTVdfQ"
	c.Get("/search?sort=newest&limit=1&cursor=" + cursor).WantText(`"id":"2"`)
	// Check that the stored segments are still in use. A shard that cannot be read is silently
	// rebuilt from the log, which would hide a change of the segment format.
	segments, _ := filepath.Glob(filepath.Join(dir, "shards", "*", "*.segment"))
	if len(segments) != 2 {
		t.Errorf("found the segments %q, want the two stored ones", segments)
	}
}

func TestActivateAndRollbackLoseNoListings(t *testing.T) {
	_, c := start(t, t.TempDir(), nil)
	wantAllListings := func() { c.Get("/search?count=true&require_complete=true").Want(200).WantText(`"total":3`) }
	c.Put("/regions", regions).Want(204)
	c.Post("/documents:bulk", listings).WantText(`"accepted":3`)
	c.Post("/shards/rollback", nil).WantProblem(404, "plan-unknown")
	plan := servetest.Decode[shard.Plan](c.Post("/shards/plan", `{"k":2}`).WantText(`"shards":[["a"],["b"]]`))
	wantAllListings()
	c.Post("/shards/plans/"+plan.ID+"/activate", nil).Want(200).
		WantText(`"shards":[{"regions":["a"],"nodes":["n1"]},{"regions":["b"],"nodes":["n1"]}]`)
	wantAllListings()
	c.Get("/search?region=a").WantText(`"shards_total":1,"answered":1`)
	c.Post("/shards/rollback", nil).Want(200).WantText(`"version":3`)
	wantAllListings()
}

// The gateway gives search and photos the same environment, so ENGINE can have a value that is
// meant for photos.
func TestIgnoresEngineOfPhotos(t *testing.T) {
	const cluster = "elasticsearch://127.0.0.1:9200/listings"
	for value, want := range map[string]string{
		"": "", "auto": "", "go": "", "vips": "", cluster: cluster, "elastic": "elastic",
	} {
		if got := elastic.ReadAddress(func(string) string { return value }); got != want {
			t.Errorf("ENGINE=%s selects the cluster %q, want %q", value, got, want)
		}
	}
}
