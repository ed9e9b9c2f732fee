//go:build system && opensearch

package elastic

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/opensearch/opensearchtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

var update = flag.Bool("update", false, "record OpenSearch's results in "+recordedFile)

const maxRejectedPercent = 1 // the share of valid generated searches that logs may reject

// TestOpenSearch loads the same documents into logs and into a real OpenSearch, and compares their
// results.
func TestOpenSearch(t *testing.T) {
	theirs := opensearchtest.Start(t).URL()
	t.Run("recorded", func(t *testing.T) { testRecorded(t, theirs) })
	t.Run("generated", func(t *testing.T) { testGenerated(t, theirs) })
}

func testGenerated(t *testing.T, url string) {
	g := newGenerator(testsize.Seed(t))
	documents := g.documents(300)
	theirs := servetest.NewClient(t, url)
	loadDocuments(theirs, "generated", documents)
	s := newStore(t)
	ours := newClient(t, s, "")
	loadDocuments(ours, "generated", documents[:200])
	testcheck.NoError(t, s.Compact(t.Context())) // so that there are lines in a split and in memory
	loadDocuments(ours, "generated", documents[200:])

	searches := testsize.Number(t, "DONGNE_SEARCHES", 5000)
	var equal, selective, bothReject, onlyLogsRejects, failures int
	for range searches {
		search := g.search()
		want, theirRejection := runSearch(theirs, "generated", search)
		want.Total = len(want.Hits) // OpenSearch's total for an exists query omits texts without tokens
		got, ourRejection := runSearch(ours, "generated", search)
		switch {
		case got.Rejected && !strings.HasPrefix(ourRejection, "400"):
			t.Errorf("%s\nlogs returned %s, want a result or a 400", search, ourRejection)
		case got.Rejected && want.Rejected:
			bothReject++
		case got.Rejected:
			onlyLogsRejects++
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
		len(documents), searches, equal, selective, bothReject, onlyLogsRejects)
	if 100*onlyLogsRejects > maxRejectedPercent*(equal+onlyLogsRejects) {
		t.Errorf("logs rejected more than %d%% of the valid searches", maxRejectedPercent)
	}
	if selective < searches/2 {
		t.Errorf("%d searches match some documents but not all, want at least %d", selective, searches/2)
	}
}

// testRecorded checks that OpenSearch still returns the results in recordedFile, and that each
// documented difference still exists.
func testRecorded(t *testing.T, url string) {
	theirs := servetest.NewClient(t, url)
	loadDocuments(theirs, "recorded", recordedDocuments())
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
		loadDocuments(theirs, index, d.documents())
		if got, _ := runSearch(theirs, index, d.search); toJSON(got) == d.want {
			t.Errorf("%s: OpenSearch also returns %s", d.name, d.want)
		}
	}
}
