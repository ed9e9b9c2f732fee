package segment_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

func TestDocumentRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := segment.Document{
			ID:       rapid.String().Draw(t, "id"),
			Title:    rapid.String().Draw(t, "title"),
			Body:     rapid.String().Draw(t, "body"),
			Category: rapid.String().Draw(t, "category"),
			Region:   rapid.String().Draw(t, "region"),
			Price:    rapid.Int64Min(-1).Draw(t, "price"),
			Created:  rapid.Int64().Draw(t, "created"),
		}
		d.Placed = rapid.Bool().Draw(t, "placed")
		if d.Placed {
			d.Lon, d.Lat = rapid.Float64().Draw(t, "lon"), rapid.Float64().Draw(t, "lat")
			d.Derived = rapid.Bool().Draw(t, "derived")
		}
		for range rapid.IntRange(0, 3).Draw(t, "fields") {
			d.Fields = append(d.Fields, segment.Field{
				Name: rapid.String().Draw(t, "name"), Value: rapid.String().Draw(t, "value"),
			})
		}
		data := d.Append(nil)
		got, err := segment.Decode(data)
		if diff := cmp.Diff(d, got); err != nil || diff != "" {
			t.Fatalf("Decode(Append): %v (-want +got):\n%s", err, diff)
		}
		truncated := data[:rapid.IntRange(0, len(data)-1).Draw(t, "cut")]
		if _, err := segment.Decode(truncated); !errors.Is(err, segment.ErrDocument) {
			t.Fatalf("Decode of a truncated document = %v, want ErrDocument", err)
		}
	})
}

// TestDocumentEncodingIsStable pins the bytes that logs and segments store. The first iteration has
// an ordinary region (location kind 01), as release 0.1.0 stored it. The second has a derived
// region (location kind 02), which that release did not support.
func TestDocumentEncodingIsStable(t *testing.T) {
	d := segment.Document{
		ID: "a", Title: "b", Region: "c", Price: 4, Placed: true, Lon: 127, Lat: 37.5, Created: 5,
		Fields: []segment.Field{{Name: "d", Value: "e"}},
	}
	for _, locationKind := range []string{"01", "02"} {
		// The pieces are the ID, title, body, category, region, price, kind of location, longitude,
		// latitude, creation time, number of fields, and the field's name and value.
		stored := "0161" + "0162" + "00" + "00" + "0163" + "05" + locationKind + "0000000000c05f40" +
			"0000000000c04240" + "0a" + "01" + "0164" + "0165"
		data, err := hex.DecodeString(stored)
		testcheck.NoError(t, err)
		got, err := segment.Decode(data)
		if diff := cmp.Diff(d, got); diff != "" || err != nil {
			t.Errorf("Decode(%s): error %v (-want +got):\n%s", stored, err, diff)
		}
		if encoded := hex.EncodeToString(d.Append(nil)); encoded != stored {
			t.Errorf("Append wrote %s, want %s", encoded, stored)
		}
		d.Derived = true
	}
}

// TestDamage flips a bit or truncates the file at many offsets. Either Open or reading a document
// must report the damage.
func TestDamage(t *testing.T) {
	versions := randomVersions(rand.New(rand.NewPCG(1, 1)), 60)
	data := segment.Build(versions)
	slices.SortFunc(versions, func(a, b segment.Version) int { return int(b.Seq) - int(a.Seq) })
	readAll := func(data []byte) error {
		s, err := segment.Open(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			return err
		}
		for n := range s.Len() {
			v, err := s.Version(uint32(n))
			if err != nil {
				return err
			}
			if !reflect.DeepEqual(versions[n], v) {
				t.Fatalf("Version(%d) (-want +got):\n%s", n, cmp.Diff(versions[n], v))
			}
		}
		return nil
	}
	testcheck.NoError(t, readAll(data))
	step := 1 + 16/testsize.Fewer(32) // 9, or 1 in long runs
	for at := 0; at < len(data); at += step {
		data[at] ^= 1 << (at % 8)
		if err := readAll(data); !errors.Is(err, segment.ErrDamaged) {
			t.Fatalf("reading with byte %d of %d flipped = %v, want ErrDamaged", at, len(data), err)
		}
		data[at] ^= 1 << (at % 8)
		if err := readAll(data[:at]); !errors.Is(err, segment.ErrDamaged) {
			t.Fatalf("reading a file truncated to %d of %d bytes = %v, want ErrDamaged", at, len(data), err)
		}
	}
}

func TestFind(t *testing.T) {
	versions := randomVersions(rand.New(rand.NewPCG(2, 1)), 500)
	s := buildSegment(t, versions)
	newest := map[string]uint64{}
	for _, v := range versions {
		newest[v.Document.ID] = v.Seq
	}
	for i := range 1000 {
		id := fmt.Sprint("d", i)
		n, ok, err := s.Find(id)
		seq, exists := newest[id]
		if err != nil || ok != exists || (ok && s.Seq(n) != seq) {
			t.Fatalf("Find(%q) = %d, %v, %v; want the version of write %d, %v", id, n, ok, err, seq, exists)
		}
	}
}

// TestMergedLexiconExcludesDeletedVersions merges the lexicons of two segments with tombstones, and
// compares the result with the lexicon of only their live versions.
func TestMergedLexiconExcludesDeletedVersions(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 1))
	versions := randomVersions(rng, 400)
	var parts []*segment.Lexicon
	var live []segment.Version
	for _, part := range [][]segment.Version{versions[:100], versions[100:]} {
		s := buildSegment(t, part)
		tombstones := segment.NewTombstones(s)
		for range 2 { // the second round counts only the new deletions
			for range 50 {
				tombstones.MarkDeleted(uint32(rng.IntN(s.Len())), 5000)
			}
			if _, err := s.Lexicon(tombstones); err != nil {
				t.Fatal(err)
			}
		}
		for n := range s.Len() {
			if tombstones.DeletedAt(uint32(n)) == 0 {
				v, _ := s.Version(uint32(n))
				live = append(live, v)
			}
		}
		l, err := s.Lexicon(tombstones)
		testcheck.NoError(t, err)
		l, err = segment.DecodeLexicon(l.Encode())
		testcheck.NoError(t, err)
		parts = append(parts, l)
	}
	s := buildSegment(t, live)
	want, err := s.Lexicon(segment.NewTombstones(s))
	testcheck.NoError(t, err)
	got := segment.MergeLexicons(parts)
	q := &query.Query{}
	for _, word := range vocabulary {
		folded := string(text.Fold(nil, word))
		q.Patterns = append(q.Patterns, text.Compile(folded, text.Whole), text.Compile(folded, text.Parts))
	}
	if diff := cmp.Diff(want.Scoring(q), got.Scoring(q)); diff != "" {
		t.Errorf("MergeLexicons(parts).Scoring (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want.Suggest(q.Patterns[1], 5), got.Suggest(q.Patterns[1], 5)); diff != "" {
		t.Errorf("Suggest (-want +got):\n%s", diff)
	}
}

func TestSearchStopsWhenContextIsCanceled(t *testing.T) {
	s := buildSegment(t, randomVersions(rand.New(rand.NewPCG(4, 1)), 100))
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	collector, err := segment.NewCollector(&segment.Request{Query: &query.Query{}, Limit: 1, At: 1 << 60})
	testcheck.NoError(t, err)
	if err := s.Search(ctx, collector, segment.NewTombstones(s)); !errors.Is(err, context.Canceled) {
		t.Errorf("Search with a canceled context = %v, want context.Canceled", err)
	}
}
