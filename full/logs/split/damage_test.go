package split

import (
	"bytes"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
)

// searchFile opens a split and returns the lines that match root, in the same way as a search.
func searchFile(data []byte, footer int64, root *query.Node) ([][]byte, error) {
	ctx := context.Background()
	f, err := OpenFile(ctx, newSource(data, 1, nil), int64(len(data)), footer)
	if err != nil {
		return nil, err
	}
	granules, err := Candidates(ctx, f, root)
	if err != nil {
		return nil, err
	}
	var found [][]byte
	for i, mask := range granules {
		filter := &Filter{Root: root, From: math.MinInt64, To: math.MaxInt64}
		rows, err := f.View(i).Find(ctx, filter, mask, true)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			raw, err := row.Line(ctx)
			if err != nil {
				return nil, err
			}
			found = append(found, raw)
		}
	}
	return found, nil
}

// Wherever a bit is flipped, a search must either return the correct lines or fail with ErrDamaged.
func TestFlippedBitIsDetected(t *testing.T) {
	data, footer := writeFile(buildBlocks(t, sampleLines(rand.New(rand.NewPCG(3, 1)), 70)))
	q, err := query.Parse("refused OR NOT refused")
	testcheck.NoError(t, err)
	want, err := searchFile(data, footer, q.Root)
	if err != nil || len(want) != 70 {
		t.Fatalf("searchFile() of the intact file = %d lines, %v, want 70", len(want), err)
	}
	testcheck.NoError(t, Verify(data))
	step := len(data) / testsize.Fewer(len(data))
	for offset := 0; offset < len(data); offset += step {
		damaged := bytes.Clone(data)
		damaged[offset] ^= 1 << (offset / step % 8)
		got, err := searchFile(damaged, footer, q.Root)
		if err == nil && !slices.EqualFunc(want, got, bytes.Equal) {
			t.Fatalf("damage at byte %d of %d: searchFile() = %d lines and no error, want the %d original lines or ErrDamaged",
				offset, len(data), len(got), len(want))
		}
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatalf("damage at byte %d: searchFile() = %v, want ErrDamaged", offset, err)
		}
		// The magic string at the start of the file has no checksum.
		if err := Verify(damaged); offset >= len(magic) && !errors.Is(err, ErrDamaged) {
			t.Fatalf("damage at byte %d: Verify() = %v, want ErrDamaged", offset, err)
		}
	}
}

func TestTruncatedFileIsRejected(t *testing.T) {
	data, footer := writeFile(buildBlocks(t, sampleLines(rand.New(rand.NewPCG(3, 1)), 300)))
	for n := range len(data) {
		if _, err := Read(data[:n]); !errors.Is(err, ErrDamaged) {
			t.Fatalf("Read() of %d of %d bytes = %v, want ErrDamaged", n, len(data), err)
		}
	}
	if _, err := Read(data[int64(len(data))-footer:]); err != nil {
		t.Errorf("Read() of only the footer = %v, want no error", err)
	}
}

func TestMerge(t *testing.T) {
	lines := sampleLines(rand.New(rand.NewPCG(4, 1)), 3000)
	var files [][]byte
	next := 0
	for _, linesInFile := range []int{1, 700, 30, 1500, 769} {
		b, s := NewBuilder(), NewSealer()
		var blocks []*Sealed
		for range linesInFile {
			if b.Full() {
				blocks = append(blocks, s.Seal(b.Take()))
			}
			if _, err := b.Add(writer, uint64(next), lines[next], arrival); err != nil {
				t.Fatal(err)
			}
			next++
		}
		data, _ := writeFile(blocks, b, s)
		files = append(files, data)
	}
	data, footer, blocks, err := Merge(t.Context(), files)
	testcheck.NoError(t, err)
	if want := (len(lines) + BlockRows - 1) / BlockRows; len(blocks) != want {
		t.Errorf("Merge() = %d blocks, want %d", len(blocks), want)
	}
	count := map[string]int{}
	for _, raw := range lines {
		count[string(raw)]++
	}
	merged, err := searchFile(data, footer, &query.Node{Op: query.All})
	if err != nil || len(merged) != len(lines) {
		t.Fatalf("searchFile() of the merged split = %d lines, want %d (error: %v)",
			len(merged), len(lines), err)
	}
	for _, raw := range merged {
		count[string(raw)]--
		if count[string(raw)] < 0 {
			t.Errorf("the merged split has an extra copy of %s", raw)
		}
	}
}
