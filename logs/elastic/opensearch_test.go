//go:build system && opensearch

package elastic

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve/servetest"
	"dongne/internal/testcheck"
	"dongne/internal/testsize"
)

var update = flag.Bool("update", false, "record OpenSearch's results in "+recordedFile)

const maxRejectedPercent = 1 // of the generated searches that OpenSearch accepts

// TestOpenSearch loads the same documents into logs and into a real OpenSearch, and compares their
// results. DONGNE_OPENSEARCH is the directory in which conda-forge's package is installed.
func TestOpenSearch(t *testing.T) {
	theirs := startOpenSearch(t)
	t.Run("recorded", func(t *testing.T) { testRecorded(t, theirs) })
	t.Run("generated", func(t *testing.T) { testGenerated(t, theirs) })
}

func testGenerated(t *testing.T, url string) {
	g := newGenerator(testsize.Seed(t))
	documents := g.documents(300)
	theirs := servetest.NewClient(t, url)
	load(theirs, "generated", documents)
	s := newStore(t)
	ours := newClient(t, s, "")
	load(ours, "generated", documents[:200])
	testcheck.NoError(t, s.Compact(t.Context())) // so that there are lines in a split and in memory
	load(ours, "generated", documents[200:])

	searches := testsize.Number(t, "DONGNE_SEARCHES", 5000)
	var equal, selective, bothReject, weReject, failures int
	for range searches {
		search := g.search()
		want, theirRejection := runSearch(theirs, "generated", search)
		want.Total = len(want.Hits) // OpenSearch's total for exists omits texts without tokens
		got, ourRejection := runSearch(ours, "generated", search)
		switch {
		case got.Rejected && !strings.HasPrefix(ourRejection, "400"):
			t.Errorf("%s\n%s", search, ourRejection)
		case got.Rejected && want.Rejected:
			bothReject++
		case got.Rejected:
			weReject++
			t.Logf("rejected: %.300s", ourRejection)
		case !reflect.DeepEqual(want, got):
			failures++
			t.Errorf("%s\n%s (-OpenSearch +logs):\n%.700s", search, theirRejection, cmp.Diff(want, got))
		default:
			equal++
			if got.Total > 0 && got.Total < len(documents) {
				selective++
			}
		}
		if failures == 20 {
			t.FailNow()
		}
	}
	t.Logf("%d documents, %d searches: %d equal (%d match some documents but not all), "+
		"%d rejected by both, %d rejected only by logs",
		len(documents), searches, equal, selective, bothReject, weReject)
	if 100*weReject > maxRejectedPercent*(equal+weReject) {
		t.Errorf("logs rejected more than %d%% of the valid searches", maxRejectedPercent)
	}
	if selective < searches/2 {
		t.Error("too few searches match some documents but not all")
	}
}

// testRecorded checks that the recorded results are OpenSearch's, and that each documented
// difference still exists.
func testRecorded(t *testing.T, url string) {
	theirs := servetest.NewClient(t, url)
	load(theirs, "recorded", recordedDocuments())
	var recording strings.Builder
	for _, line := range readLines(t, recordedFile) {
		search, recorded, _ := strings.Cut(line, "\t")
		got, _ := runSearch(theirs, "recorded", search)
		fmt.Fprintf(&recording, "%s\t%s\n", search, got.digest())
		if got.digest() != recorded && !*update {
			t.Errorf("%s: OpenSearch returns %s, but the file has %s", search, got.digest(), recorded)
		}
	}
	if *update {
		testcheck.NoError(t, os.WriteFile(recordedFile, []byte(recording.String()), 0o644))
	}
	for i, d := range differences {
		index := fmt.Sprint("difference", i)
		load(theirs, index, d.documents())
		if got, _ := runSearch(theirs, index, d.search); toJSON(got) == d.want {
			t.Errorf("%s: OpenSearch also returns %s", d.name, d.want)
		}
	}
}

// startOpenSearch starts one node on a free loopback port, and returns its URL.
func startOpenSearch(t *testing.T) string {
	prefix := os.Getenv("DONGNE_OPENSEARCH")
	if prefix == "" {
		t.Fatal("run micromamba create -p DIR -c conda-forge opensearch, and set DONGNE_OPENSEARCH=DIR")
	}
	home := filepath.Join(prefix, "libexec", "opensearch")
	plugins := filepath.Join(home, "plugins") // required, but missing from the package
	testcheck.NoError(t, os.MkdirAll(plugins, 0o755))
	dir, err := os.MkdirTemp("", "opensearch") // another user cannot enter t.TempDir
	testcheck.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	config := filepath.Join(dir, "config")
	testcheck.NoError(t, os.CopyFS(config, os.DirFS(filepath.Join(home, "config"))))
	// The optimizing compiler would only slow the start. The default options are filtered, because
	// they write logs of the garbage collector into the installation.
	options := "-Xms512m\n-Xmx512m\n-XX:TieredStopAtLevel=1\n"
	defaults, err := os.ReadFile(filepath.Join(config, "jvm.options"))
	testcheck.NoError(t, err)
	for line := range strings.Lines(string(defaults)) {
		if !strings.Contains(line, "Xlog") && !strings.HasPrefix(line, "-Xm") {
			options += line
		}
	}
	testcheck.NoError(t, os.WriteFile(filepath.Join(config, "jvm.options"), []byte(options), 0o644))
	command := []string{
		filepath.Join(home, "bin", "opensearch"),
		"-Ediscovery.type=single-node", "-Enetwork.host=127.0.0.1",
		"-Ehttp.port=0", "-Etransport.port=0",
		"-Epath.data=" + filepath.Join(dir, "data"), "-Epath.logs=" + filepath.Join(dir, "logs"),
		"-Ecluster.routing.allocation.disk.threshold_enabled=false",
	}
	if os.Geteuid() == 0 { // OpenSearch does not run as root
		(&servetest.Process{Binary: "chown"}).MustRun(t, "-R", "nobody", dir)
		setpriv := []string{"setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"}
		command = append(setpriv, command...)
	}
	node := &servetest.Process{Binary: command[0], Args: command[1:], Dir: dir, Env: []string{
		"OPENSEARCH_JAVA_HOME=" + filepath.Join(prefix, "lib", "jvm"),
		"OPENSEARCH_PATH_CONF=" + config,
		"OPENSEARCH_TMPDIR=" + dir,
	}}
	node.Launch(t)
	address := node.AwaitLine(t, `HttpServerTransport.*publish_address \{([^}]+)\}`)[1]
	node.AwaitLine(t, `recovered \[0\] indices`)
	return "http://" + address
}
