package store

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/bucket"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/logs/catalog"
	"dongne/full/logs/split"
)

// go127Data returns a directory that release 0.6.0 wrote when it was built with Go 1.27. It has four
// splits, in which X stands for U+2EBF0 and Y for the capital U+A7CB:
//
//  1. the lines 1 to 3, with 王X明, orderXalpha and Yamma
//  2. line 4, with escapedXalpha, where X is a JSON escape
//  3. line 5, with alpha and an emoji of Unicode 16, which both versions index alike
//  4. 1,000 other lines, and line 6 with verbatimXalpha, which is also in a filter of words
func go127Data(t *testing.T) string {
	dir := servetest.Stored(t, "../testdata/e72738e2-go1.27.tar.gz")
	testcheck.NoError(t, os.Rename(filepath.Join(dir, "lines"), filepath.Join(dir, "splits")))
	return dir
}

const unaffectedSplit = "splits/00000003-21d1dc55e7b86e48"

// wantNumbers checks the field n of the lines that a query finds. Each must have one digit.
func wantNumbers(t *testing.T, s *Store, query, want string) {
	t.Helper()
	got := ""
	for _, found := range searchAllPages(t, s, Search{Query: parse(t, query), Limit: 10, Ascending: true}) {
		_, rest, _ := strings.Cut(found, `"n": `)
		got += rest[:1]
	}
	if got != want {
		t.Errorf("Search(%+q) = the lines %q, want %q", query, got, want)
	}
}

func wantCompleteResults(t *testing.T, s *Store) {
	t.Helper()
	wantNumbers(t, s, "user:=\"王\U0002EBF0明\"", "1")
	wantNumbers(t, s, "alpha", "2456")
	wantNumbers(t, s, "\ua7cbamma", "3")
	wantNumbers(t, s, "n:<9 -alpha", "13")
}

// watchedBucket counts the reads of entire splits, and can prevent the check of older splits.
type watchedBucket struct {
	bucket.Bucket
	preventCheck bool
	wholeReads   atomic.Int64
}

func (b *watchedBucket) Get(ctx context.Context, name string, offset, length int64) ([]byte, string, error) {
	if name == "checked" && b.preventCheck {
		return nil, "", errors.New("not now")
	}
	if strings.HasPrefix(name, "splits/") && length < 0 {
		b.wholeReads.Add(1)
	}
	return b.Bucket.Get(ctx, name, offset, length)
}

func (b *watchedBucket) install(o *Options) { b.Bucket, o.Bucket = o.Bucket, b }

// awaitCheck waits until no more than the given number of splits lack a current index.
func awaitCheck(t *testing.T, s *Store, left int) {
	t.Helper()
	testwait.Eventually(t, "the older splits are checked", func() bool {
		isCurrent := func(o catalog.Split) bool { return s.catalog.IndexIsCurrent(o.ID) }
		return len(slices.DeleteFunc(slices.Clone(s.currentManifest().Splits), isCurrent)) <= left
	})
}

func TestUncheckedSplitsAreScanned(t *testing.T) {
	s := open(t, go127Data(t), (&watchedBucket{preventCheck: true}).install)
	wantCompleteResults(t, s)
	for _, query := range []string{"alpha", "user:=\"王\U0002EBF0明\""} {
		_, err := s.Delete(t.Context(), parse(t, query), math.MinInt64, math.MaxInt64)
		testcheck.NoError(t, err)
	}
	wantNumbers(t, s, "n:<9", "3")
	if got := s.Stats().Lines; got != 1001 {
		t.Errorf("Stats().Lines = %d, want 1001", got)
	}
}

func TestOlderSplitsAreCheckedOnce(t *testing.T) {
	dir := go127Data(t)
	s := open(t, dir, nil)
	awaitCheck(t, s, 0)
	wantCompleteResults(t, s)
	if m := s.currentManifest(); len(m.Dropped) != 3 || "splits/"+m.Splits[0].ID != unaffectedSplit {
		t.Errorf("the manifest is %+v, want that only %s was not replaced", m, unaffectedSplit)
	}
	testwait.Eventually(t, "the result is saved", func() bool {
		_, _, err := s.options.Bucket.Get(t.Context(), "checked", 0, -1)
		return err == nil
	})
	testcheck.NoError(t, s.Close())

	watched := &watchedBucket{}
	s = open(t, dir, watched.install)
	awaitCheck(t, s, 0)
	if got := watched.wholeReads.Load(); got != 0 {
		t.Errorf("the second start read %d splits, want 0", got)
	}
	found, err := s.Search(t.Context(), Search{Query: parse(t, "absent"), Limit: 1})
	if err != nil || found.Coverage.Pruned != 4 {
		t.Errorf("Search() = %+v, %v; want that the indexes rule out all 4 splits", found.Coverage, err)
	}
}

func TestDamagedSplitDoesNotStopTheCheck(t *testing.T) {
	dir := go127Data(t)
	testcheck.NoError(t, os.Truncate(filepath.Join(dir, "splits", unaffectedSplit), 100))
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	testcheck.NoError(t, err)
	defer output.Close()
	s := open(t, dir, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(output, nil)) })
	awaitCheck(t, s, 1)
	var logged []byte
	testwait.Eventually(t, "the check has ended", func() bool {
		logged, _ = os.ReadFile(output.Name())
		return strings.Contains(string(logged), "left=0")
	})
	if !strings.Contains(string(logged), "a split is damaged") {
		t.Errorf("the check logged %s, want the damage", logged)
	}
	found, err := s.Search(t.Context(), Search{Query: parse(t, "alpha"), Limit: 10})
	if err != nil || len(found.Hits) != 3 || len(found.Coverage.Failed) != 1 {
		t.Errorf("Search() = %q, %+v, %v; want 3 lines and 1 failed split",
			linesOf(found.Hits), found.Coverage, err)
	}
}

// A deletion must continue with the new split if the check or a merge has just replaced the old one.
func TestDeletionNoticesReplacedSplit(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	publish(t, s, `{"n":1}`)
	id := s.currentManifest().Splits[0].ID
	_, err := s.rewrite(t.Context(), split.Merge, chooseByID(id))
	testcheck.NoError(t, err)
	if changed, err := s.rewriteWithout(t.Context(), id, nil); !changed || err != nil {
		t.Errorf("rewriteWithout(a replaced split) = %t, %v, want true", changed, err)
	}
}
