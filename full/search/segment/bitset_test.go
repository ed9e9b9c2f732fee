package segment

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// commonWords returns a segment in which each of n words is common enough for a bitmap.
func commonWords(t *testing.T, n int) *Segment {
	var body strings.Builder
	for word := range n {
		fmt.Fprintf(&body, "w%d ", word)
	}
	var versions []Version
	for seq := uint64(minBitmapDocs); seq > 0; seq-- {
		versions = append(versions, Version{seq, Document{ID: fmt.Sprint(seq), Body: body.String()}})
	}
	data := Build(versions)
	s, err := Open(bytes.NewReader(data), int64(len(data)))
	testcheck.NoError(t, err)
	return s
}

func TestFullBitmapCacheBuildsFewBitmaps(t *testing.T) {
	const words = 2 * maxBitmaps
	s := commonWords(t, words)
	built := map[*bitmap]bool{}
	get := func(term uint32) *bitmap {
		list := s.postingList(term)
		b := s.bitmaps.get(s, term, &list)
		if b != nil {
			built[b] = true
		}
		return b
	}
	const gets = 4 * words
	for i := range uint32(gets) {
		get(i % words)
	}
	if most := maxBitmaps + gets/missesPerEviction; len(built) > most {
		t.Errorf("the cache built %d bitmaps, want at most %d", len(built), most)
	}

	// A word that becomes popular later still gets a bitmap.
	for term := range uint32(words) {
		for range missesPerEviction {
			get(term)
		}
		if get(term) == nil || len(s.bitmaps.entries) > maxBitmaps {
			t.Fatalf("term %d has the bitmap %v among %d, want one among at most %d",
				term, get(term), len(s.bitmaps.entries), maxBitmaps)
		}
	}
}
