package split

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
)

// The test data has a split of each format version. Each must contain all lines and return the same
// results as a naive search.
func TestFilesOfEachVersionAreReadable(t *testing.T) {
	read := func(name string) []byte {
		data, err := os.ReadFile("testdata/" + name)
		testcheck.NoError(t, err)
		return data
	}
	lines := bytes.Split(bytes.TrimSpace(read("lines.json")), []byte("\n"))
	for _, version := range []string{oldMagic, magic} {
		data := read(version)
		if !bytes.HasPrefix(data, []byte(version)) || Verify(data) != nil {
			t.Errorf("%s: Verify() = %v, want nil and a file that starts with this magic",
				version, Verify(data))
		}
		f := openTestFile(t, data, int64(len(data)), nil)
		if got := everyLine(t, f); !slices.EqualFunc(lines, got, bytes.Equal) {
			t.Errorf("%s: lines (-want +got):\n%s", version, cmp.Diff(lines, got))
		}
		all := parse(t, lines)
		for _, text := range testQueries {
			q, err := query.Parse(text)
			testcheck.NoError(t, err)
			if diff := cmp.Diff(naiveSearch(all, q, 0, 1<<62), search(t, f, q, 0, 1<<62)); diff != "" {
				t.Errorf("%s: %q (-want +got):\n%.1000s", version, text, diff)
			}
		}
	}
}

// The index of a version 1 split lacks the words that follow a color code. The test file has 200
// lines, and half of them start with the word FATAL in red.
func TestV1FileFindsWordAfterColorCode(t *testing.T) {
	data, err := os.ReadFile("testdata/dongneS1-colours")
	testcheck.NoError(t, err)
	q, err := query.Parse("fatal")
	testcheck.NoError(t, err)
	f := openTestFile(t, data, int64(len(data)), nil)
	for range 2 { // the second search reuses what the first learned about color codes
		if got := search(t, f, q, 0, 1<<62); len(got) != 100 {
			t.Errorf("search(fatal) = %d lines, want 100", len(got))
		}
	}
}
