package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/geo/archive"
	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
)

func TestMain(m *testing.M) { servetest.Main(m, main) }

func TestContract(t *testing.T) { servetest.Routes(t, openapi, service(nil).Routes) }

// start brings up a geo in this process, and returns where; it stops when the test ends.
func start(t *testing.T) (url string) {
	t.Helper()
	return startIn(t, t.TempDir())
}

func startIn(t *testing.T, dir string) (url string) {
	t.Helper()
	set := map[string]string{"DATA_DIR": dir, "CHANGE_MAX": "60"}
	getenv := serve.Env(vars, func(name string) string { return set[name] })
	config, err := configure(getenv, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	config.Now = func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }
	a, err := archive.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, drain := context.WithCancel(context.Background())
	handler, err := serve.New(ctx, getenv, io.Discard, service(a))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(servetest.Record(t, "geo", handler))
	t.Cleanup(func() {
		drain()
		server.Close()
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	})
	return server.URL
}

// ask makes a request, its headers as pairs, and returns the answer.
func ask(t *testing.T, method, url, body string, headers ...string) (answer *http.Response, text string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err = http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	all, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer, string(all)
}

// publish uploads a file and returns its version when the run has ended as it should.
func publish(t *testing.T, url, parameters, file string, want archive.State) (version string) {
	t.Helper()
	answer, text := ask(t, "POST", url+"/datasets?"+parameters, file, "Content-Type", "application/geo+json")
	if answer.StatusCode != http.StatusAccepted {
		t.Fatalf("POST /datasets: %s", text)
	}
	return await(t, url, text, want)
}

func await(t *testing.T, url, text string, want archive.State) (version string) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		var run archive.Run
		if err := json.Unmarshal([]byte(text), &run); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		if run.State != archive.Running {
			if run.State != want {
				t.Fatalf("run: %s, want %s", text, want)
			}
			return run.Version
		}
		<-tick.C
		_, text = ask(t, "GET", url+"/runs/"+run.ID, "")
	}
}

// Three squares side by side, and a fourth above the first; the second edition has other borders and names.
const (
	first = `{"type":"Feature","properties":{"id":"a","name":"역삼동","district":"강남구","province":"서울특별시","people":7},"geometry":{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}
{"type":"Feature","properties":{"id":"b","name":"삼성동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.1,37],[127.2,37],[127.2,37.1],[127.1,37.1],[127.1,37]]]}}
{"type":"Feature","properties":{"id":"c","name":"잠실동","district":"송파구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.2,37],[127.3,37],[127.3,37.1],[127.2,37.1],[127.2,37]]]}}
{"type":"Feature","properties":{"id":"d","name":"논현동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37.1],[127.1,37.1],[127.1,37.2],[127,37.2],[127,37.1]]]}}
`
	seconds = `{"type":"Feature","properties":{"id":"a","name":"역삼동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}
{"type":"Feature","properties":{"id":"b","name":"삼성1동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.1,37],[127.3,37],[127.3,37.1],[127.1,37.1],[127.1,37]]]}}
{"type":"Feature","properties":{"id":"d","name":"논현동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37.1],[127.1,37.1],[127.1,37.2],[127,37.2],[127,37.1]]]}}
`
)

func TestUploadCharset(t *testing.T) {
	url := start(t)
	file := "code,name,WKT\n1,\xc0\xf0\xe1\xe0\xf2,\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n"
	publish(t, url, "activate=true", file, archive.Failed)
	_, run := ask(t, "POST", url+"/datasets?activate=true", file, "Content-Type", "text/csv; charset=windows-1251")
	await(t, url, run, archive.Done)
	if _, got := ask(t, "GET", url+"/lookup?lon=1.5&lat=1.5", ""); !strings.Contains(got, `"Арбат"`) {
		t.Errorf("lookup: %s, want Арбат", got)
	}
}

// TestStory goes from an empty service to a second data set and back, by way of everything that can be asked.
func TestStory(t *testing.T) {
	url := start(t)
	steps(t, url, "", []step{
		{"GET", "/", "", nil, 200, "<html"},
		{"GET", "/lookup?lon=127&lat=37", "", nil, 404, `"no-dataset"`},
		{"GET", "/collections", "", nil, 200, `"collections":[]`},
		{"GET", "/tiles.json", "", nil, 404, `"no-dataset"`},
		{"GET", "/datasets", "", nil, 200, `{"items":[],"timeline":[],"runs":[]}`},
	})
	old := publish(t, url, "valid_from=2026-01-01&activate=true", first, archive.Done)
	steps(t, url, old, questions)
	now := publish(t, url, "valid_from=2026-02-01", seconds, archive.Done)
	steps(t, url, now, []step{
		{"GET", "/datasets/VERSION/diff?from=" + old, "", nil, 200, `"removed":[{"id":"c","name":"잠실동"}]`},
		{"GET", "/datasets/VERSION/diff", "", nil, 200, `{"from":"` + old + `"`},
		{"GET", "/datasets/VERSION/diff?from=" + old, "", []string{"If-None-Match", `"` + old + `-VERSION"`}, 304, ""},
		{"POST", "/datasets/" + old + "/rollback", "", nil, 409, `"not-activated-last"`},
		{"POST", "/datasets/VERSION/activate", "", nil, 200, `{"version":"VERSION","valid_from":"2026-02-01"}`},
		{"GET", "/lookup?lon=127.25&lat=37.05&layers=neighbourhood", "", nil, 200, `"id":"b","name":"삼성1동","valid_from":"2026-02-01","valid_to":null}`},
		{"GET", "/lookup?lon=127.25&lat=37.05&layers=neighbourhood&at=2026-01-31", "", nil, 200, `"id":"c","name":"잠실동","valid_from":"2026-01-01","valid_to":"2026-02-01"}`},
		{"GET", "/lookup?lon=127.05&lat=37.15&layers=neighbourhood", "", nil, 200, `"id":"d","name":"논현동","valid_from":"2026-01-01","valid_to":null}`},
		{"GET", "/regions?cursor=" + old + ".2", "", nil, 410, `"cursor-forgotten"`},
		{"GET", "/collections/neighbourhood/items?datetime=../2026-01-15", "", nil, 200, `"numberMatched":4`},
		{"GET", "/datasets", "", nil, 200, `"valid_from":"2026-02-01","active":true,"undo":true`},
		{"DELETE", "/datasets/VERSION", "", nil, 409, `withdraw it first`},
		{"POST", "/datasets/VERSION/withdraw?from=2026-03-01", "", nil, 400, `from=2026-03-01: `},
		{"POST", "/datasets/VERSION/activate?force=true", "", nil, 400, `force=true: `},
		{"POST", "/datasets/VERSION/rollback", "", nil, 200, `{"items":[{"version":"` + old + `","valid_from":"2026-01-01"}]}`},
		{"GET", "/lookup?lon=127.25&lat=37.05&layers=neighbourhood", "", nil, 200, `"id":"c"`},
	})
	far := strings.ReplaceAll(first, "127", "12")
	refused := publish(t, url, "valid_from=2026-03-01&activate=true", far, archive.Refused)
	steps(t, url, refused, []step{
		{"POST", "/datasets/VERSION/activate", `{}`, nil, 409, `"too-many-changes"`},
		{"POST", "/datasets/VERSION/activate", `{"force":true}`, nil, 200, `"VERSION"`},
		{"POST", "/datasets/VERSION/withdraw", "", nil, 200, `{"items":[{"version":"` + old + `","valid_from":"2026-01-01"}]}`},
		{"DELETE", "/datasets/VERSION", "", nil, 200, `{"items":[{"version":"` + old + `","valid_from":"2026-01-01"}]}`},
		{"GET", "/datasets/VERSION/report", "", nil, 404, `"unknown"`},
	})
}

// TestRepairs: a data set of which much land was repaired needs force, also the first one.
func TestRepairs(t *testing.T) {
	url := start(t)
	over := strings.Replace(first, "[[[127.1,37],[127.2,37],[127.2,37.1],[127.1,37.1],[127.1,37]]]", "[[[127,37],[127.2,37],[127.2,37.1],[127,37.1],[127,37]]]", 1)
	steps(t, url, publish(t, url, "activate=true", over, archive.Refused), []step{
		{"GET", "/datasets/VERSION/report", "", nil, 200, `"share":0.25`},
		{"POST", "/datasets/VERSION/activate", `{}`, nil, 409, `most at \"b\" (overlap, 98.7 km²); REPAIR_MAX allows`},
		{"POST", "/datasets/VERSION/activate", `{"force":true}`, nil, 200, `"VERSION"`},
	})
}

var questions = []step{
	{"GET", "/lookup?lon=127.05&lat=37.05", "", nil, 200, `{"lon":127.05,"lat":37.05,"regions":[{"layer":"neighbourhood","id":"a","name":"역삼동","valid_from":"2026-01-01","valid_to":null},{"layer":"district",`},
	{"GET", "/lookup?lon=127.05&lat=37.05", "", nil, 200, `"on_border":false,"version":"VERSION"}`},
	{"GET", "/lookup?lon=127.1&lat=37.05&layers=neighbourhood", "", nil, 200, `"id":"b","name":"삼성동","valid_from":"2026-01-01","valid_to":null}],"border_m":0.0,"on_border":true`},
	{"GET", "/lookup?lon=0&lat=0", "", nil, 200, `"regions":[]`},
	{"GET", "/lookup?lon=126.999&lat=37.05&layers=neighbourhood", "", nil, 200, `"regions":[],"border_m":88.`},
	{"GET", "/lookup?lon=126.999&lat=37.05&layers=neighbourhood&near_m=80", "", nil, 200, `"regions":[]`},
	{"GET", "/lookup?lon=126.999&lat=37.05&layers=neighbourhood&near_m=100", "", nil, 200, `"id":"a"`},
	{"GET", "/lookup?lon=0&lat=0&near_m=10001", "", nil, 400, `near_m: \"10001\" is not a number from 0 to 10000`},
	{"POST", "/lookup:batch", `{"points":[[126.999,37.05]],"layers":["neighbourhood"],"near_m":100}`, asJSON, 200, `{"ids":["a"],"border_m":88.`},
	{"POST", "/lookup:batch", `{"points":[],"near_m":-1}`, asJSON, 400, `near_m`},
	{"GET", "/lookup?lon=37&lat=127", "", nil, 400, `"query-invalid"`},
	{"GET", "/lookup?lon=1_2&lat=37", "", nil, 400, `lon: \"1_2\"`},
	{"GET", "/lookup?lon=0x1p3&lat=37", "", nil, 400, `lon: \"0x1p3\"`},
	{"GET", "/lookup?lon=1.27e2&lat=37", "", nil, 200, `"id":"a"`},
	{"GET", "/near?lon=127&lat=37&km=0x1p3", "", nil, 400, `km: `},
	{"GET", "/lookup?lon=127&lat=37&layers=x", "", nil, 400, `none of neighbourhood, district, province`},
	{"GET", "/lookup?lon=127&lat=37&at=2025-12-31", "", nil, 404, `2026-01-01`},
	{"GET", "/lookup?lon=127&lat=37&at=yesterday", "", nil, 400, `"day-invalid"`},
	{"POST", "/lookup:batch", `{"points":[[127.05,37.05],[0,0]],"layers":["neighbourhood"]}`, asJSON, 200, `{"ids":[],"border_m":`},
	{"POST", "/lookup:batch", `{"points":[[127.05,37.05],[37.05,127.05]]}`, asJSON, 400, `points[1]: latitude`},
	{"POST", "/lookup:batch?layers=neighbourhood", "[127.05,37.05]\n{\"lon\":127.1,\"lat\":37.05}\n", []string{"Content-Type", "application/x-ndjson"}, 200, "{\"ids\":[\"b\"],\"border_m\":0.0,\"on_border\":true}\n"},
	{"POST", "/lookup:batch", "127.05,37.05", []string{"Content-Type", "application/x-ndjson"}, 400, `line 1: want [127.1,37.5] or`},
	{"POST", "/lookup:batch?layers=neighbourhood", `{"points":[]}`, asJSON, 400, `"query-invalid"`},
	{"GET", "/regions/a/neighbors?depth=1.5", "", nil, 400, `"query-invalid"`},
	{"POST", "/lookup:batch", "127,37", []string{"Content-Type", "text/csv"}, 415, `"content-type"`},

	{"GET", "/regions", "", nil, 200, `{"items":[{"layer":"neighbourhood","id":"a","name":"역삼동","parent":{"layer":"district",`},
	{"GET", "/regions?q=ㅇㅅㄷ", "", nil, 200, `"id":"a"`},
	{"GET", "/regions?q=강남&limit=2", "", nil, 200, `"next":"VERSION.2"`},
	{"GET", "/regions?q=강남&limit=2&cursor=VERSION.2", "", nil, 200, `"id":"d"`},
	{"GET", "/regions?q=" + strings.Repeat("%EA%B0%80", 200), "", nil, 200, `"items":[]`},
	{"GET", "/regions?q=" + strings.Repeat("%EA%B0%80", 201), "", nil, 400, `q: `},
	{"GET", "/regions?layer=district&parent=서울특별시", "", nil, 200, `"name":"송파구"`},
	{"GET", "/regions/a?tolerance=100", "", nil, 200, `"people":7`},
	{"GET", "/regions/zz", "", nil, 404, `"unknown"`},
	{"GET", "/regions/a/neighbors?depth=2", "", nil, 200, `"id":"c","name":"잠실동","depth":2`},
	{"GET", "/near?lon=127.11&lat=37.05&km=2", "", nil, 200, `{"items":[{"id":"b","name":"삼성동","km":0},{"id":"a","name":"역삼동","km":0.8`},

	{"GET", "/", "", []string{"Accept", "application/json"}, 200, `"rel":"service-desc"`},
	{"GET", "/conformance", "", nil, 200, `conf/geojson"`},
	{"GET", "/collections", "", nil, 200, `"bbox":[[127,37,127.3,37.2]]`},
	{"GET", "/collections/neighbourhood", "", nil, 200, `"itemType":"feature"`},
	{"GET", "/collections/x", "", nil, 404, `"unknown"`},
	{"GET", "/collections/neighbourhood/items?bbox=127.21,37.01,127.22,37.02", "", nil, 200, `"numberMatched":1,"numberReturned":1`},
	{"GET", "/collections/neighbourhood/items?limit=3", "", nil, 200, `"rel":"next"`},
	{"GET", "/collections/neighbourhood/items?bbox=1,2,3", "", nil, 400, `"query-invalid"`},
	{"GET", "/collections/neighbourhood/items?datetime=spring/2026-01-15", "", nil, 400, `"day-invalid"`},
	{"GET", "/collections/neighbourhood/items/b", "", nil, 200, `"type":"Polygon"`},

	{"GET", "/tiles.json", "", nil, 200, `/tiles/VERSION/all/{z}/{x}/{y}.mvt`},
	{"GET", "/tiles.json?at=2027-01-01", "", nil, 200, `/tiles/VERSION/all/{z}/{x}/{y}.mvt`},
	{"GET", "/tiles.json?at=2025-01-01", "", nil, 404, `2026-01-01`},
	{"GET", "/tiles/VERSION/all/10/873/398.mvt", "", nil, 200, "neighbourhood"},
	{"GET", "/tiles/neighbourhood/10/873/398.mvt", "", nil, 200, "neighbourhood"},
	{"GET", "/tiles/neighbourhood/10/873/398.mvt", "", []string{"Accept-Encoding", "br, gzip;q=0.5"}, 200, "\x1f\x8b"},
	{"GET", "/tiles/neighbourhood/10/873/398.mvt", "", []string{"Accept-Encoding", "gzip;q=0, identity"}, 200, "neighbourhood"},
	{"GET", "/tiles/neighbourhood/10/873/398.mvt", "", []string{"If-None-Match", `"VERSION"`}, 304, ""},
	{"GET", "/tiles/neighbourhood/1/2/0.mvt", "", nil, 404, `"unknown"`},
	{"GET", "/tiles/000000000000/all/0/0/0.mvt", "", nil, 404, `"unknown"`},

	{"GET", "/datasets", "", nil, 200, `"timeline":[{"version":"VERSION","valid_from":"2026-01-01"}]`},
	{"GET", "/datasets/VERSION/report", "", nil, 200, `"counts":{`},
	{"GET", "/datasets/VERSION/diff", "", nil, 400, `from: no other data set holds on 2026-01-01`},
	{"GET", "/datasets/VERSION/pictures/clusters", "", nil, 404, `"unknown"`},
	{"POST", "/datasets?activate=perhaps", "x", nil, 400, `"query-invalid"`},
	{"POST", "/datasets", "--x\r\n", []string{"Content-Type", "multipart/form-data; boundary=x"}, 415, "--data-binary"},
	{"POST", "/datasets", "x", []string{"Content-Digest", "sha-256=:" + strings.Repeat("A", 43) + "=:"}, 400, `"upload-incomplete"`},
	{"POST", "/demo", "", nil, 409, `"not-empty"`},
	{"GET", "/runs/99", "", nil, 404, `"unknown"`},
}

// TestStored: the folder of an earlier version answers as it did there. It has two editions of a small country with faults, the first one with blocks, and
// a data set that holds on no day.
func TestStored(t *testing.T) {
	url := startIn(t, servetest.Stored(t, "testdata/aa7bca6.tar.gz"))
	steps(t, url, "", []step{
		{"GET", "/lookup?lon=127.7276502&lat=36.3807449", "", nil, 200, `{"lon":127.7276502,"lat":36.3807449,"regions":[` +
			`{"layer":"neighbourhood","id":"r0001","name":"새빛1동","valid_from":"2026-02-01","valid_to":null},` +
			`{"layer":"district","id":"새빛구","name":"새빛구","valid_from":"2026-01-01","valid_to":null},` +
			`{"layer":"province","id":"한빛특별시","name":"한빛특별시","valid_from":"2026-01-01","valid_to":null}],"border_m":3355.3,"on_border":false,"version":"803369d5a3e2"}`},
		{"GET", "/lookup?lon=127.7276502&lat=36.3807449&layers=block&at=2026-01-31", "", nil, 200,
			`"regions":[{"layer":"block","id":"r0001-1","name":"새빛동","valid_from":"2026-01-01","valid_to":"2026-02-01"}],"border_m":3355.3,"on_border":false,"version":"43ddecf1981d"}`},
		{"GET", "/datasets", "", nil, 200, `{"items":[` +
			`{"version":"d26333b84b24","valid_from":"2026-03-01","active":false,"undo":false,"regions":2,"layers":["neighbourhood"],"bytes":728,"run":"3"},` +
			`{"version":"803369d5a3e2","valid_from":"2026-02-01","active":true,"undo":true,"regions":12,"layers":["neighbourhood","district","province"],"bytes":19896,"run":"2"},` +
			`{"version":"43ddecf1981d","valid_from":"2026-01-01","active":false,"undo":false,"regions":21,"layers":["block","neighbourhood","district","province"],"bytes":182438,"run":"1"}],` +
			`"timeline":[{"version":"43ddecf1981d","valid_from":"2026-01-01"},{"version":"803369d5a3e2","valid_from":"2026-02-01"}],"runs":[{"id":"3","state":"done",`},
	})
	for version, want := range map[string]string{
		"43ddecf1981d": "995f2b1d041d0141caf1933dfca4555124893e550b1c6d36e2fa49844b9dc9ef",
		"803369d5a3e2": "095d7c2dde53083c8ba3b9e584473f7f7452f3415243f1cd8f07981903f5c4f8",
	} {
		_, tile := ask(t, "GET", url+"/tiles/"+version+"/all/9/437/200.mvt", "")
		if got := fmt.Sprintf("%x", sha256.Sum256([]byte(tile))); got != want {
			t.Errorf("a tile of %s: %d bytes with the SHA-256 %s, want %s", version, len(tile), got, want)
		}
	}
}

// TestOtherOrigins: a map on somebody's page may read everything, also that something is missing, and change nothing.
func TestOtherOrigins(t *testing.T) {
	url := start(t)
	publish(t, url, "valid_from=2026-01-01&activate=true", first, archive.Done)
	other := []string{"Origin", "https://map.example", "Sec-Fetch-Site", "cross-site"}
	for _, path := range []string{"/tiles.json", "/tiles/all/10/873/398.mvt", "/lookup?lon=127&lat=37", "/collections", "/regions/nowhere"} {
		if answer, text := ask(t, "GET", url+path, "", other...); answer.Header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("GET %s from another origin: %v %s", path, answer.Header, text)
		}
	}
	if answer, text := ask(t, "POST", url+"/datasets", first, other...); answer.StatusCode != http.StatusForbidden {
		t.Errorf("POST /datasets from another origin: %d %s", answer.StatusCode, text)
	}
}

var asJSON = []string{"Content-Type", "application/json"}

// step is a request and what its answer has; VERSION stands for that of the data set.
type step struct {
	method, path, body string
	headers            []string
	status             int
	want               string
}

func steps(t *testing.T, url, version string, all []step) {
	t.Helper()
	filled := func(text string) string { return strings.ReplaceAll(text, "VERSION", version) }
	for _, s := range all {
		headers := make([]string, len(s.headers))
		for i, h := range s.headers {
			headers[i] = filled(h)
		}
		if s.body != "" && len(headers) == 0 {
			headers = asJSON
		}
		answer, text := ask(t, s.method, url+filled(s.path), s.body, headers...)
		if answer.StatusCode != s.status || !strings.Contains(text, filled(s.want)) {
			t.Errorf("%s %s: %d %.1500s\nwant %d and %s", s.method, filled(s.path), answer.StatusCode, text, s.status, filled(s.want))
		}
	}
}
