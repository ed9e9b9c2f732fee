package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// run runs a command line with GEO_URL set to url.
func run(t *testing.T, url, stdin, line string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errOut bytes.Buffer
	getenv := func(name string) string { return map[string]string{"GEO_URL": url}[name] }
	handled, code := Commands.Run(t.Context(), strings.Fields(line), getenv,
		strings.NewReader(stdin), &out, &errOut)
	if !handled {
		t.Fatalf("Run(%s) did not recognize the command", line)
	}
	return code, out.String(), errOut.String()
}

// wantRun runs a command without a service, and checks its exit code and parts of its output.
func wantRun(t *testing.T, stdin, line string, wantCode int, parts ...string) (stdout string) {
	t.Helper()
	code, stdout, stderr := run(t, "", stdin, line)
	missing := func(part string) bool { return !strings.Contains(stdout+stderr, part) }
	if code != wantCode || slices.ContainsFunc(parts, missing) {
		t.Fatalf("%s: code %d: %.1000s%s\nwant %d and %q", line, code, stdout, stderr, wantCode, parts)
	}
	return stdout
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	testcheck.NoError(t, os.WriteFile(name, []byte(text), 0o600))
}

// TestGenerateBuildDiffAndLookup generates a country, builds a dataset, compares it with another,
// and looks up points.
func TestGenerateBuildDiffAndLookup(t *testing.T) {
	t.Chdir(t.TempDir())
	country := wantRun(t, "", "generate -regions 8 -buildings 100", terminal.ExitOK, `"district"`)
	wantRun(t, country, "build -in - -out a.geo -valid-from 2026-01-01", terminal.ExitOK,
		", neighbourhood 8, ", "a.geo: version ")
	wantRun(t, "", "build -in a.geo -out later.geo -valid-from 2026-02-01", terminal.ExitOK)
	if later, err := os.ReadFile("later.geo"); !bytes.Contains(later, []byte("2026-02-01")) {
		t.Errorf("later.geo does not contain the start date 2026-02-01 (ReadFile error: %v)", err)
	}

	writeFile(t, "b.geojson", strings.Replace(country, `"name":"`, `"name":"새`, 1))
	// The flag -name applies only to b.geojson, because a.geo is already built.
	wantRun(t, "", "diff -name name a.geo b.geojson", terminal.ExitIncomplete, `"from":"`)
	wantRun(t, "", "diff -json=false a.geo b.geojson", terminal.ExitIncomplete, "1 renamed\n")
	wantRun(t, "", "diff a.geo a.geo", terminal.ExitOK)

	blocks := wantRun(t, "", "narrow -in a.geo -pictures .", terminal.ExitOK)
	if pictures, _ := filepath.Glob("*.svg"); len(pictures) == 0 || strings.Count(blocks, "\n") < 8 {
		t.Errorf("narrow wrote the pictures %q and the blocks %.1000s; "+
			"want some pictures and at least 8 blocks",
			pictures, blocks)
	}
	_, coordinates, _ := strings.Cut(country, "[[[")
	corner, _, _ := strings.Cut(strings.TrimLeft(coordinates, "["), "]")
	wantRun(t, corner+"\n0,0\n", "lookup -in a.geo -", terminal.ExitIncomplete, corner+"\t", "\t0.0 m\n0,0\t-\t-\t")
	wantRun(t, "\uFEFF\r\n \n"+corner+"\r\n\n", "lookup -in a.geo -", terminal.ExitIncomplete, corner+"\t")
}

// TestFileOrderDoesNotMatter passes two levels as arguments and with -in, in different orders.
func TestFileOrderDoesNotMatter(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "fine.json",
		`{"type":"Polygon","id":"a","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}{"type":"Polygon","id":"b","coordinates":[[[0,0],[1,1],[0,1],[0,0]]]}`)
	writeFile(t, "all.json", `{"type":"Polygon","id":"c","coordinates":[[[0,0],[1,0],[1,1],[0,1],[0,0]]]}`)
	for _, line := range []string{
		"build fine.json all.json", "build all.json -in fine.json", "build -in fine.json -in all.json",
	} {
		wantRun(t, "", line+" -layers dong,gu", terminal.ExitOK, "dong 2, gu 1; built in")
	}
}

func TestLookupQueriesService(t *testing.T) {
	var requests []string
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests = append(requests, r.URL.String())
		fmt.Fprint(w,
			`{"regions":[{"layer":"neighbourhood","id":"a","name":"역삼동"},{"layer":"district","id":"g","name":"강남구"}],"border_m":132.4}`)
	}))
	defer service.Close()
	code, out, errOut := run(t, service.URL, "", "lookup -73.9,40.7 -at 2026-01-01")
	if code != terminal.ExitOK || out != "-73.9,40.7\t강남구 역삼동\ta\t132.4 m\n" || errOut != "" ||
		len(requests) != 1 || requests[0] != "/lookup?at=2026-01-01&lat=40.7&lon=-73.9" {
		t.Errorf("lookup: code %d, stdout %q, stderr %q, requests %q; "+
			"want success with one line and one request",
			code, out, errOut, requests)
	}
}

func TestInvalidCommandLinesFail(t *testing.T) {
	for _, line := range []string{"build", "build x", "build -in none.geojson",
		"build -in - -valid-from today", "generate x", "generate -regions 0", "lookup",
		"lookup 127.1", "lookup 37,127", "diff a", "narrow -in none", "diff none none"} {
		wantRun(t, "", line, terminal.ExitFailed, "geo: ")
	}
}
