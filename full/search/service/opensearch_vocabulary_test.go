//go:build system

package service

import (
	"context"
	"fmt"
	"strings"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/api"
	"dongne/full/search/elastic"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// testManyWords searches for a prefix that matches 66,000 words. That is more than the 65,536 that
// the cluster accepts in one terms query.
func testManyWords(index *testIndex) {
	const listings, wordsPerListing = 66, 1000
	var lines []string
	for i := range listings {
		var body strings.Builder
		for k := range wordsPerListing {
			fmt.Fprintf(&body, "part%dx%d ", i, k)
		}
		d := api.Document{ID: fmt.Sprint(i), Region: "r0", Title: "kit", Body: body.String()}
		lines = append(lines, bulkLine(d))
	}
	s := index.start()
	s.load(lines...)
	s.search("part*", "count=true&limit=1").WantText(fmt.Sprintf(`"total":%d,`, listings))
}

// testLargeIndex uses an index that is too large for its words to be counted after each write.
func testLargeIndex(index *testIndex) {
	writer := index.start()
	const listings = 2100
	var lines []string
	for i := range listings {
		lines = append(lines, titled(fmt.Sprint(i), fmt.Sprint("chair", i)))
	}
	writer.load(lines...)

	reader := index.start()
	reader.search("chair*", "count=true&limit=1").WantText(fmt.Sprintf(`"total":%d,`, listings))

	writer.load(titled("new", "전기자전거"))
	reader.position = writer.position
	reader.check(searchCase{q: "ㅈㅈㄱ", want: "new"})
	reader.Get("/suggest?q=전기").WantText("전기자전거")

	writer.Delete("/documents/new").Want(204)
	testwait.Eventually(index.t, "a full count removes the deleted word", func() bool {
		return !strings.Contains(reader.Get("/suggest?q=전기").Body, "전기자전거")
	})
}

// testRelocate checks that a border change moves only the listings whose region was looked up, and
// does not undo a concurrent write.
func testRelocate(index *testIndex) {
	t := index.t
	engine, err := elastic.Open(t.Context(), index.config)
	testcheck.NoError(t, err)
	defer engine.Close()
	write := func(id, region string, derived bool) {
		d := segment.Document{ID: id, Title: "의자", Region: region, Placed: true, Derived: derived}
		_, err := engine.Write(t.Context(), "", []node.Write{{ID: id, Document: &d}})
		testcheck.NoError(t, err)
	}
	const derived, explicit = true, false
	write("derived", "before", derived)
	write("explicit", "before", explicit)
	write("rewritten", "before", derived)

	// lookUp puts every point in the region "after". While Relocate waits for it, it also writes
	// one listing again.
	lookUp := func(_ context.Context, points [][2]float64) (regions []string, _ error) {
		write("rewritten", "chosen", explicit)
		for range points {
			regions = append(regions, "after")
		}
		return regions, nil
	}
	moved, err := engine.Relocate(t.Context(), lookUp, false)
	if moved != 1 || err != nil {
		t.Errorf("Relocate returned %d, %v; want 1", moved, err)
	}
	want := map[string]string{"derived": "after", "explicit": "before", "rewritten": "chosen"}
	for id, region := range want {
		d, err := engine.Document(t.Context(), id)
		if d.Region != region || err != nil {
			t.Errorf("%s: got the region %q, %v; want %q", id, d.Region, err, region)
		}
	}
}
