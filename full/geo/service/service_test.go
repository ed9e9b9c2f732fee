package service

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/geo/archive"
	"dongne/full/geo/demo"
	"dongne/full/geo/worker"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"
)

// newHandler returns geo's handler for the data in dir, with extra routes. Its clock is fixed at
// 2026-03-01.
func newHandler(t testing.TB, dir string, extra map[string]serve.Handler) http.Handler {
	t.Helper()
	settings := map[string]string{"DATA_DIR": dir, "CHANGE_MAX": "60"}
	getenv := servetest.Env(Vars, func(name string) string { return settings[name] })
	config := ReadConfig(serve.NewSettings(getenv), io.Discard)
	workers := worker.Pool{InProcess: true}
	config.Build, config.Compare = workers.Build, workers.Compare
	config.Now = func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }
	a, err := archive.Open(config)
	testcheck.NoError(t, err)
	t.Cleanup(func() { a.Close() })
	s := Describe(nil, a)
	maps.Copy(s.Routes, extra)
	handler, err := serve.New(t.Context(), getenv, io.Discard, s)
	testcheck.NoError(t, err)
	return handler
}

// geo is a client of the service.
type geo struct{ servetest.Client }

func start(t *testing.T, dir string) geo {
	return geo{servetest.Serve(t, servetest.Record(t, "geo", newHandler(t, dir, nil)))}
}

// publish uploads a file, waits until its run ends, and returns the version. It fails the test
// unless the run ends in wantState.
func (g geo) publish(query, file string, wantState archive.State, headers ...string) (version string) {
	g.T.Helper()
	run := servetest.Decode[archive.Run](g.Post("/datasets?"+query, file, headers...).Want(202))
	testwait.Eventually(g.T, "the run ends", func() bool {
		run = servetest.Decode[archive.Run](g.Get("/runs/" + run.ID).Want(200))
		return run.State != archive.Running
	})
	if run.State != wantState {
		g.T.Fatalf("run %+v, want the state %s", run, wantState)
	}
	return run.Version
}

// A step is a GET request with the expected status and a substring of the expected body.
type step struct {
	path   string
	status int
	want   string
}

// check sends the request of each step, and checks the response. It replaces VERSION in the steps
// with the given version.
func (g geo) check(version string, steps []step) {
	g.T.Helper()
	fill := strings.NewReplacer("VERSION", version).Replace
	for _, s := range steps {
		g.Get(fill(s.path)).Want(s.status).WantText(fill(s.want))
	}
}

func demoFile(t testing.TB, o demo.Options) string {
	t.Helper()
	var file strings.Builder
	testcheck.NoError(t, demo.Write(&file, o))
	return file.String()
}

// firstEdition has the square regions a, b and c from west to east, and the square d north of a. In
// secondEdition, b is renamed and absorbs c.
const (
	firstEdition = `{"type":"Feature","properties":{"id":"a","name":"역삼동","district":"강남구","province":"서울특별시","people":7},"geometry":{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}
{"type":"Feature","properties":{"id":"b","name":"삼성동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.1,37],[127.2,37],[127.2,37.1],[127.1,37.1],[127.1,37]]]}}
{"type":"Feature","properties":{"id":"c","name":"잠실동","district":"송파구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.2,37],[127.3,37],[127.3,37.1],[127.2,37.1],[127.2,37]]]}}
{"type":"Feature","properties":{"id":"d","name":"논현동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37.1],[127.1,37.1],[127.1,37.2],[127,37.2],[127,37.1]]]}}
`
	secondEdition = `{"type":"Feature","properties":{"id":"a","name":"역삼동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}
{"type":"Feature","properties":{"id":"b","name":"삼성1동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127.1,37],[127.3,37],[127.3,37.1],[127.1,37.1],[127.1,37]]]}}
{"type":"Feature","properties":{"id":"d","name":"논현동","district":"강남구","province":"서울특별시"},"geometry":{"type":"Polygon","coordinates":[[[127,37.1],[127.1,37.1],[127.1,37.2],[127,37.2],[127,37.1]]]}}
`
)

func TestSourceEncoding(t *testing.T) {
	source := t.TempDir()
	file := "code,name,WKT\n1,\xc3\xa5\xba\xf8,\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n" // 책빗
	testcheck.NoError(t, os.WriteFile(filepath.Join(source, "a.csv"), []byte(file), 0o600))
	// A start with a new value of SOURCE_ENCODING immediately builds the same file again.
	dir := t.TempDir()
	for i, test := range []struct{ encoding, wantError string }{
		{"", `line 2: the text at "\xba\xf8,`},
		{"utf-8", `"SOURCE_ENCODING=cp949"`},
		{"latin1", ""},
		{"EUC-KR", ""},
	} {
		settings := map[string]string{
			"DATA_DIR": dir, "SCHEDULE": "daily@04:00", "SOURCE": source, "SOURCE_ENCODING": test.encoding,
		}
		env := serve.NewSettings(servetest.Env(Vars, func(name string) string { return settings[name] }))
		config := ReadConfig(env, io.Discard)
		testcheck.NoError(t, env.Err())
		workers := worker.Pool{InProcess: true}
		config.Build, config.Compare = workers.Build, workers.Compare
		config.Now = func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }
		a, err := archive.Open(config)
		testcheck.NoError(t, err)
		testwait.Eventually(t, "the scheduled run ends", func() bool {
			runs := a.Runs()
			return len(runs) > i && runs[0].State != archive.Running
		})
		run := a.Runs()[0]
		isDone := run.State == archive.Done && !run.Unchanged
		if isDone != (test.wantError == "") || !strings.Contains(run.Error, test.wantError) {
			t.Errorf("with SOURCE_ENCODING=%s, the run is %+v, want a new build with the error %q",
				test.encoding, run, test.wantError)
		}
		testcheck.NoError(t, a.Close())
	}
	start(t, dir).Get("/lookup?lon=1.5&lat=1.5").WantText(`"책빗"`)
}

func TestUploadValidation(t *testing.T) {
	g := start(t, t.TempDir())
	// The name is "Арбат" in Windows-1251, so the upload fails unless it declares that charset.
	file := "code,name,WKT\n1,\xc0\xf0\xe1\xe0\xf2,\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n"
	g.publish("activate=true", file, archive.Failed)
	g.Get("/runs/1").WantText("line 2: the text at").WantText("charset=cp949")
	g.publish("activate=true", file, archive.Done, "Content-Type", "text/csv; charset=windows-1251")
	g.Get("/lookup?lon=1.5&lat=1.5").WantText(`"Арбат"`)

	g.Post("/datasets?activate=perhaps", "x").WantProblem(400, "query-invalid")
	g.Post("/datasets", "--x\r\n", "Content-Type", "multipart/form-data; boundary=x").
		Want(415).WantText("--data-binary")
	g.Post("/datasets", "x", "Content-Digest", "sha-256=:"+strings.Repeat("A", 43)+"=:").
		WantProblem(400, "upload-incomplete")
	g.Post("/demo", nil).WantProblem(409, "not-empty")

	large := httptest.NewRequest("POST", "http://127.0.0.1/datasets", strings.NewReader("x"))
	large.ContentLength = archive.MaxUploadBytes + 1
	response := httptest.NewRecorder()
	newHandler(t, t.TempDir(), nil).ServeHTTP(response, large)
	if response.Code != 413 || !strings.Contains(response.Body.String(), "the limit is 1073741824") {
		t.Errorf("got %d %s, want 413 with the limit", response.Code, response.Body)
	}
}

// An upload keeps the previous IDs of unchanged regions, with two exceptions. The file's ID wins if
// the file has its IDs in the same property as the previous file, or if the URL names the ID
// property.
func TestUploadKeepsIDs(t *testing.T) {
	g := start(t, t.TempDir())
	g.publish("valid_from=2026-01-01&activate=true", firstEdition, archive.Done)
	recoded := strings.Replace(firstEdition, `"id":"a"`, `"id":"z"`, 1)
	g.publish("valid_from=2026-02-01&activate=true", recoded, archive.Done)
	g.Get("/lookup?lon=127.05&lat=37.05").WantText(`"id":"z"`)
	otherKey := strings.ReplaceAll(firstEdition, `"id":`, `"code":`)
	g.publish("valid_from=2026-02-15&activate=true", otherKey, archive.Done)
	g.Get("/lookup?lon=127.05&lat=37.05").WantText(`"id":"z"`)
	g.publish("valid_from=2026-03-01&activate=true&id=code", otherKey, archive.Done)
	g.Get("/lookup?lon=127.05&lat=37.05").WantText(`"id":"a"`)
}

// TestDatasetLifecycle starts with an empty service, activates two datasets, and rolls back the
// second. It then activates a third dataset by force, withdraws it, and deletes it.
func TestDatasetLifecycle(t *testing.T) {
	g := start(t, t.TempDir())
	g.check("", []step{
		{"/", 200, "<html"},
		{"/lookup?lon=127&lat=37", 404, `"no-dataset"`},
		{"/collections", 200, `"collections":[]`},
		{"/tiles.json", 404, `"no-dataset"`},
		{"/datasets", 200, `{"items":[],"timeline":[],"runs":[]}`},
	})
	old := g.publish("valid_from=2026-01-01&activate=true", firstEdition, archive.Done)
	onlyOld := `{"items":[{"version":"` + old + `","valid_from":"2026-01-01"}]}`

	newer := g.publish("valid_from=2026-02-01", secondEdition, archive.Done)
	path := "/datasets/" + newer
	g.Get(path + "/diff?from=" + old).Want(200).WantText(`"removed":[{"id":"c","name":"잠실동"}]`)
	g.Get(path + "/diff").Want(200).WantText(`{"from":"` + old + `"`)
	g.Get(path+"/diff?from="+old, "If-None-Match", `"`+old+"-"+newer+`"`).Want(304)
	g.Post("/datasets/"+old+"/rollback", nil).WantProblem(409, "not-activated-last")
	g.Post(path+"/activate", nil).Want(200).WantText(`{"version":"` + newer + `","valid_from":"2026-02-01"}`)
	g.check(newer, []step{
		{"/lookup?lon=127.25&lat=37.05&layers=neighbourhood", 200,
			`"id":"b","name":"삼성1동","valid_from":"2026-02-01","valid_to":null}`},
		{"/lookup?lon=127.25&lat=37.05&layers=neighbourhood&at=2026-01-31", 200,
			`"id":"c","name":"잠실동","valid_from":"2026-01-01","valid_to":"2026-02-01"}`},
		{"/lookup?lon=127.05&lat=37.15&layers=neighbourhood", 200,
			`"id":"d","name":"논현동","valid_from":"2026-01-01","valid_to":null}`},
		{"/regions?cursor=" + old + ".2", 410, `"cursor-forgotten"`},
		{"/collections/neighbourhood/items?datetime=../2026-01-15", 200, `"numberMatched":4`},
		{"/datasets", 200, `"valid_from":"2026-02-01","active":true,"undo":true`},
	})
	g.Delete(path).Want(409).WantText("withdraw it first")
	g.Post(path+"/withdraw?from=2026-03-01", nil).Want(400).WantText("from=2026-03-01: ")
	g.Post(path+"/activate?force=true", nil).Want(400).WantText("force=true: ")
	g.Post(path+"/rollback", nil).WantBody(onlyOld)
	g.Get("/lookup?lon=127.25&lat=37.05&layers=neighbourhood").WantText(`"id":"c"`)

	// This dataset moves all regions to another longitude, which exceeds CHANGE_MAX.
	moved := g.publish("valid_from=2026-03-01&activate=true",
		strings.ReplaceAll(firstEdition, "127", "12"), archive.Refused)
	path = "/datasets/" + moved
	g.Post(path+"/activate", `{}`).WantProblem(409, "too-many-changes")
	g.Post(path+"/activate", `{"force":true}`).Want(200).WantText(moved)
	g.Post(path+"/withdraw", nil).WantBody(onlyOld)
	g.Delete(path).WantBody(onlyOld)
	g.Get(path+"/report").WantProblem(404, "unknown")
}

func TestQueries(t *testing.T) {
	g := start(t, t.TempDir())
	version := g.publish("valid_from=2026-01-01&activate=true", firstEdition, archive.Done)
	g.check(version, querySteps)
	g.Get("/", "Accept", "application/json").Want(200).WantText(`"rel":"service-desc"`)

	const tile = "/tiles/neighbourhood/10/873/398.mvt"
	g.Get(tile, "Accept-Encoding", "br, gzip;q=0.5").Want(200).WantText("\x1f\x8b")
	g.Get(tile, "Accept-Encoding", "*, gzip;q=0").Want(200).WantText("neighbourhood")
	g.Get(tile, "Accept-Encoding", "gzip;q=0, identity").Want(200).WantText("neighbourhood")
	g.Get(tile, "If-None-Match", `"`+version+`"`).Want(304)

	const batch = "/lookup:batch"
	g.Post(batch, `{"points":[[126.999,37.05]],"layers":["neighbourhood"],"near_m":100}`).
		Want(200).WantText(`{"ids":["a"],"border_m":88.`)
	g.Post(batch, `{"points":[[127.05,37.05],[0,0]],"layers":["neighbourhood"]}`).
		Want(200).WantText(`{"ids":[],"border_m":`)
	g.Post(batch, `{"points":[],"near_m":-1}`).Want(400).WantText("near_m")
	g.Post(batch, `{"points":[[127.05,37.05],[37.05,127.05]]}`).Want(400).WantText("points[1]: latitude")
	g.Post(batch+"?layers=neighbourhood", `{"points":[]}`).WantProblem(400, "query-invalid")
	g.Post(batch, "127,37", "Content-Type", "text/csv").WantProblem(415, "content-type")
	lines := g.With("Content-Type", "application/x-ndjson")
	lines.Post(batch+"?layers=neighbourhood", "[127.05,37.05]\n"+`{"lon":127.1,"lat":37.05}`+"\n").
		Want(200).WantText(`{"ids":["b"],"border_m":0.0,"on_border":true}` + "\n")
	lines.Post(batch, "127.05,37.05").Want(400).WantText("line 1: want [127.1,37.5] or")

	// A page from another origin is allowed to read everything, including errors, but cannot change
	// anything.
	other := g.With("Origin", "https://map.example", "Sec-Fetch-Site", "cross-site")
	for _, path := range []string{
		"/tiles.json", tile, "/lookup?lon=127&lat=37", "/collections", "/regions/nowhere",
	} {
		other.Get(path).WantHeader("Access-Control-Allow-Origin", "*")
	}
	other.Post("/datasets", firstEdition).Want(403)
}

// TestLargeRepairsNeedForce checks that REPAIR_MAX applies even to the first dataset.
func TestLargeRepairsNeedForce(t *testing.T) {
	g := start(t, t.TempDir())
	overlapping := strings.Replace(firstEdition,
		"[[[127.1,37],[127.2,37],[127.2,37.1],[127.1,37.1],[127.1,37]]]",
		"[[[127,37],[127.2,37],[127.2,37.1],[127,37.1],[127,37]]]", 1)
	path := "/datasets/" + g.publish("activate=true", overlapping, archive.Refused)
	g.Get(path + "/report").WantText(`"share":0.25`)
	report := g.Get(path + "/report").Body
	const sentence = `98.7 km² overlap \"a\" and were assigned to it, because it is smaller`
	if strings.Count(report, sentence) != 2 {
		t.Errorf("report = %s, want %s in both findings and repaired.largest", report, sentence)
	}
	g.Post(path+"/activate", `{}`).Want(409).WantText(`the largest in \"b\" (overlap, 98.7 km²); REPAIR_MAX allows`)
	g.Post(path+"/activate", `{"force":true}`).Want(200)
}

var querySteps = []step{
	{"/lookup?lon=127.05&lat=37.05", 200,
		`{"lon":127.05,"lat":37.05,"regions":[{"layer":"neighbourhood","id":"a","name":"역삼동","valid_from":"2026-01-01","valid_to":null},{"layer":"district",`},
	{"/lookup?lon=127.05&lat=37.05", 200, `"on_border":false,"version":"VERSION"}`},
	{"/lookup?lon=127.1&lat=37.05&layers=neighbourhood", 200,
		`"id":"b","name":"삼성동","valid_from":"2026-01-01","valid_to":null}],"border_m":0.0,"on_border":true`},
	{"/lookup?lon=0&lat=0", 200, `"regions":[]`},
	{"/lookup?lon=126.999&lat=37.05&layers=neighbourhood", 200, `"regions":[],"border_m":88.`},
	{"/lookup?lon=126.999&lat=37.05&layers=neighbourhood&near_m=80", 200, `"regions":[]`},
	{"/lookup?lon=126.999&lat=37.05&layers=neighbourhood&near_m=100", 200, `"id":"a"`},
	{"/lookup?lon=0&lat=0&near_m=10001", 400, `near_m: \"10001\" is not a number from 0 to 10000`},
	{"/lookup?lon=37&lat=127", 400, `"query-invalid"`},
	{"/lookup?lon=1_2&lat=37", 400, `lon: \"1_2\"`},
	{"/lookup?lon=0x1p3&lat=37", 400, `lon: \"0x1p3\"`},
	{"/lookup?lon=1.27e2&lat=37", 200, `"id":"a"`},
	{"/near?lon=127&lat=37&km=0x1p3", 400, `km: `},
	{"/lookup?lon=127&lat=37&layers=x", 400, `available: neighbourhood, district, province`},
	{"/lookup?lon=127&lat=37&at=2025-12-31", 404, `2026-01-01`},
	{"/lookup?lon=127&lat=37&at=yesterday", 400, `"day-invalid"`},
	{"/regions/a/neighbors?depth=1.5", 400, `"query-invalid"`},

	{"/regions", 200, `{"items":[{"layer":"neighbourhood","id":"a","name":"역삼동","parent":{"layer":"district",`},
	{"/regions?q=ㅇㅅㄷ", 200, `"id":"a"`},
	{"/regions?q=강남&limit=2", 200, `"next":"VERSION.2"`},
	{"/regions?q=강남&limit=2&cursor=VERSION.2", 200, `"id":"d"`},
	// The limit counts characters, not bytes. %EA%B0%80 is one character, 가.
	{"/regions?q=" + strings.Repeat("%EA%B0%80", 200), 200, `"items":[]`},
	{"/regions?q=" + strings.Repeat("%EA%B0%80", 201), 400, `q: `},
	{"/regions?layer=district&parent=서울특별시", 200, `"name":"송파구"`},
	{"/regions/a?tolerance=100", 200, `"people":7`},
	{"/regions/zz", 404, `"unknown"`},
	{"/regions/a/neighbors?depth=2", 200, `"id":"c","name":"잠실동","depth":2`},
	{"/near?lon=127.11&lat=37.05&km=2", 200,
		`{"items":[{"id":"b","name":"삼성동","km":0},{"id":"a","name":"역삼동","km":0.8`},

	{"/conformance", 200, `conf/geojson"`},
	{"/collections", 200, `"bbox":[[127,37,127.3,37.2]]`},
	{"/collections/neighbourhood", 200, `"itemType":"feature"`},
	{"/collections/x", 404, `"unknown"`},
	{"/collections/neighbourhood/items?bbox=127.21,37.01,127.22,37.02", 200,
		`"numberMatched":1,"numberReturned":1`},
	{"/collections/neighbourhood/items?limit=3", 200, `"rel":"next"`},
	{"/collections/neighbourhood/items?bbox=1,2,3", 400, `"query-invalid"`},
	{"/collections/neighbourhood/items?datetime=spring/2026-01-15", 400, `"day-invalid"`},
	{"/collections/neighbourhood/items/b", 200, `"type":"Polygon"`},

	{"/tiles.json", 200, `/tiles/VERSION/all/{z}/{x}/{y}.mvt`},
	{"/tiles.json?at=2027-01-01", 200, `/tiles/VERSION/all/{z}/{x}/{y}.mvt`},
	{"/tiles.json?at=2025-01-01", 404, `2026-01-01`},
	{"/tiles/VERSION/all/10/873/398.mvt", 200, "neighbourhood"},
	{"/tiles/neighbourhood/10/873/398.mvt", 200, "neighbourhood"},
	{"/tiles/neighbourhood/1/2/0.mvt", 404, `"unknown"`},
	{"/tiles/000000000000/all/0/0/0.mvt", 404, `"unknown"`},

	{"/datasets", 200, `"timeline":[{"version":"VERSION","valid_from":"2026-01-01"}]`},
	{"/datasets/VERSION/report", 200, `"counts":{`},
	{"/datasets/VERSION/diff", 400, `from: no other dataset is active on 2026-01-01`},
	{"/datasets/VERSION/pictures/clusters", 404, `"unknown"`},
	{"/runs/99", 404, `"unknown"`},
}

// TestStoredDataOfEarlierRelease checks that an earlier release's data directory produces the same
// responses as it did in that release. The timeline has two datasets of a small country, built from
// files with defects. The first dataset has blocks. A third dataset is not in the timeline.
func TestStoredDataOfEarlierRelease(t *testing.T) {
	g := start(t, servetest.Stored(t, "../testdata/aa7bca6.tar.gz"))
	g.check("", []step{
		{"/lookup?lon=127.7276502&lat=36.3807449", 200, `{"lon":127.7276502,"lat":36.3807449,"regions":[` +
			`{"layer":"neighbourhood","id":"r0001","name":"새빛1동","valid_from":"2026-02-01","valid_to":null},` +
			`{"layer":"district","id":"새빛구","name":"새빛구","valid_from":"2026-01-01","valid_to":null},` +
			`{"layer":"province","id":"한빛특별시","name":"한빛특별시","valid_from":"2026-01-01","valid_to":null}],"border_m":3355.3,"on_border":false,"version":"803369d5a3e2"}`},
		{"/lookup?lon=127.7276502&lat=36.3807449&layers=block&at=2026-01-31", 200,
			`"regions":[{"layer":"block","id":"r0001-1","name":"새빛동","valid_from":"2026-01-01","valid_to":"2026-02-01"}],"border_m":3355.3,"on_border":false,"version":"43ddecf1981d"}`},
		{"/datasets", 200, `{"items":[` +
			`{"version":"d26333b84b24","valid_from":"2026-03-01","active":false,"undo":false,"regions":2,"layers":["neighbourhood"],"bytes":728,"run":"3"},` +
			`{"version":"803369d5a3e2","valid_from":"2026-02-01","active":true,"undo":true,"regions":12,"layers":["neighbourhood","district","province"],"bytes":19896,"run":"2"},` +
			`{"version":"43ddecf1981d","valid_from":"2026-01-01","active":false,"undo":false,"regions":21,"layers":["block","neighbourhood","district","province"],"bytes":182438,"run":"1"}],` +
			`"timeline":[{"version":"43ddecf1981d","valid_from":"2026-01-01"},{"version":"803369d5a3e2","valid_from":"2026-02-01"}],"runs":[{"id":"3","state":"done",`},
	})
	for version, want := range map[string]string{
		"43ddecf1981d": "11c8f01e6238a92f4eb69bd48123a58780c47f030c2c31305f27e7b3a23046ac",
		"803369d5a3e2": "a8d7a48eed78f7d5559311abf9065b0ff335c411a1480b10129816e5e6270506",
	} {
		tile := g.Get("/tiles/" + version + "/all/9/437/200.mvt").Body
		if got := fmt.Sprintf("%x", sha256.Sum256([]byte(tile))); got != want {
			t.Errorf("the tile of %s has %d bytes with the SHA-256 %s, want %s",
				version, len(tile), got, want)
		}
	}
}

// The data directory that release 0.2.0 wrote has one dataset, whose report also lists the
// repaired land.
func TestStoredRepairs(t *testing.T) {
	g := start(t, servetest.Stored(t, "../testdata/69627d4.tar.gz"))
	g.check("46cdba80a0e5", []step{
		{"/lookup?lon=127.7276502&lat=36.3807449&layers=neighbourhood", 200,
			`"id":"r0003","name":"돌실동","valid_from":"2026-01-01","valid_to":null}],"border_m":489.6,`},
		{"/datasets/VERSION/report", 200, `"repaired":{"area_m2":47623781,"share":0.077581,`},
		{"/datasets/VERSION/report", 200, `which is smaller and has them"`}, // stored as a sentence
		{"/runs/1", 200, `"version":"VERSION"`},
	})
}

// Release 0.4.0 stored the findings of a report as codes with values, instead of as sentences.
func TestStoredFindingCodes(t *testing.T) {
	g := start(t, servetest.Stored(t, "../testdata/52a2603a.tar.gz"))
	g.check("5078f8e3debf", []step{
		{"/lookup?lon=127.05&lat=37.05", 200, `"border_m":4437.3,"on_border":false,"version":"VERSION"`},
		{"/datasets/VERSION/report", 200, `"the layers are neighbourhood=adm_cd:name,district=district,`},
		{"/datasets/VERSION/report", 200, `"4.9 km² overlap \"b\" and were assigned to it`},
	})
}
