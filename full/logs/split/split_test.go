package split

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// sampleLines returns n random lines. Most have the same shape, and a few have unusual ones.
func sampleLines(r *rand.Rand, n int) (lines [][]byte) {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	words := strings.Fields("the listing was captured after buyer confirmed handover at station " +
		"and refused connection timeout by upstream 동네 마켓 결제가 실패했습니다")
	t := int64(1766021153_000_000_000)
	for i := range n {
		t += r.Int64N(20_000_000) - 2_000_000
		var msg []string
		for range 3 + r.IntN(10) {
			msg = append(msg, words[min(r.IntN(len(words)), r.IntN(len(words)))])
		}
		timestamp := appendTime(nil, t/1000*1000, 6)
		text := fmt.Sprintf(`{"time":"%s","service":"%s","level":"%s","trace_id":"%016x%016x","user":"u%d","status":%d,"latency_ms":%.3f,"http":{"path":"/%s/%d"},"msg":"%s"}`,
			timestamp, pick("pay", "chat", "auth", "geo"),
			pick("info", "info", "info", "warn", "error"), r.Uint64(), r.Uint64(), r.IntN(1000),
			200+r.IntN(5)*100, r.ExpFloat64()*20,
			pick("rooms", "transfers"), r.IntN(50), strings.Join(msg, " "))
		switch r.IntN(40) {
		case 0: // spaces, arrays, nested objects, and a status that is a string
			text = fmt.Sprintf(
				`{ "level" : "%s", "status":"%d", "tags":["a","b\n%d"], "deep":{"er":[{"x":%d},{"x":null}]}, "ok":%s }`,
				pick("info", "debug"), 200+i%3, i, i, pick("true", "false"))
		case 1: // a field that no other line has
			text = fmt.Sprintf(`{"k%d":%d,"msg":"odd one out","ts":%d}`, i, i, t/1e6)
		case 2: // no fields
			text = `{}`
		case 3: // so many values that the line is stored verbatim
			text = `{"msg":"wide","n":[` + strings.Repeat("1,", maxCellsPerLine) + fmt.Sprint(i) +
				`],"level":"warn","time":"` + string(timestamp) + `"}`
		}
		lines = append(lines, []byte(text))
	}
	return lines
}

// These are the writer's ID and the arrival time (Unix ns) of the test lines.
const (
	writer  = 7
	arrival = 1766021153_000_000_001
)

// buildBlocks adds lines to a Builder and seals the full blocks. The last block stays open in the
// Builder.
func buildBlocks(t testing.TB, lines [][]byte) ([]*Sealed, *Builder, *Sealer) {
	t.Helper()
	b, s := NewBuilder(), NewSealer()
	var blocks []*Sealed
	for i, raw := range lines {
		if b.Full() {
			blocks = append(blocks, s.Seal(b.Take()))
			blocks[len(blocks)-1].ID = uint64(len(blocks))
		}
		if _, err := b.Add(writer, uint64(i), raw, arrival); err != nil {
			t.Fatalf("Add(%s) = %v, want no error", raw, err)
		}
	}
	return blocks, b, s
}

// writeFile seals the open block, and encodes all blocks as a split.
func writeFile(blocks []*Sealed, b *Builder, s *Sealer) (data []byte, footer int64) {
	return Write(append(blocks, s.Seal(b.Take())))
}

func newSource(data []byte, id uint64, cache *Cache) Source {
	return Source{ID: id, Cache: cache, Shared: cache,
		Get: func(_ context.Context, offset, length int64) ([]byte, error) {
			if offset+length > int64(len(data)) {
				return nil, errors.New("beyond the end")
			}
			return data[offset : offset+length], nil
		}}
}

func openTestFile(t testing.TB, data []byte, footer int64, cache *Cache) *File {
	t.Helper()
	s, err := Read(data[int64(len(data))-footer:])
	testcheck.NoError(t, err)
	return &File{s, newSource(data, 1000, cache)}
}

// everyLine returns all lines of a set, and checks that they are numbered consecutively.
func everyLine(t testing.TB, s Set) [][]byte {
	t.Helper()
	var found [][]byte
	for i := range s.Len() {
		err := s.View(i).Each(t.Context(), func(w, number uint64, raw []byte, at int64) error {
			if w != writer || number != uint64(len(found)) {
				t.Errorf("Each() visited line %d of writer %d, want line %d of writer %d",
					number, w, len(found), writer)
			}
			found = append(found, bytes.Clone(raw))
			return nil
		})
		testcheck.NoError(t, err)
	}
	return found
}

func TestLinesRoundTripExactly(t *testing.T) {
	want := sampleLines(rand.New(rand.NewPCG(1, 1)), 3*BlockRows+77)
	blocks, b, sealer := buildBlocks(t, want)
	inMemory := &Memory{Blocks: blocks, Open: []*Open{b.Peek()}}
	data, footer := writeFile(blocks, b, sealer)
	for name, set := range map[string]Set{
		"memory": inMemory, "file": openTestFile(t, data, footer, nil),
		"cached": openTestFile(t, data, footer, NewCache(1<<20)),
	} {
		if got := everyLine(t, set); !slices.EqualFunc(want, got, bytes.Equal) {
			t.Errorf("%s: lines (-want +got):\n%s", name, cmp.Diff(want, got))
		}
	}
	totalBytes := 0
	for _, line := range want {
		totalBytes += len(line)
	}
	t.Logf("%d lines of %d bytes take %.1f bytes each",
		len(want), totalBytes/len(want), float64(len(data))/float64(len(want)))
}

// parsedLine is a fully parsed line, for naiveSearch.
type parsedLine struct {
	raw        string
	time       int64
	cells      []query.Cell
	levelCells []query.Cell
}

func parse(t testing.TB, lines [][]byte) (all []parsedLine) {
	t.Helper()
	for _, raw := range lines {
		cells, err := line.Scan(raw, nil)
		testcheck.NoError(t, err)
		p := parsedLine{raw: string(raw), time: arrival}
		paths := line.Paths(raw, cells)
		for i, c := range cells {
			p.cells = append(p.cells, query.Cell{
				Path: paths[i], Kind: c.Kind, Plain: line.Unescape(raw[c.Start:c.End], nil),
			})
		}
		if level := line.LevelOf(raw); level != "" {
			p.levelCells = append(p.levelCells, query.Cell{Path: "level", Kind: line.String, Plain: []byte(level)})
		}
		ns, ok := line.Clock{Now: arrival}.LineTime(raw, cells, line.TimeCells(paths))
		if ok && !line.IsTooFarAhead(ns, arrival) {
			p.time = ns
		}
		all = append(all, p)
	}
	return all
}

// naiveSearch returns the matching lines by testing each one.
func naiveSearch(lines []parsedLine, q *query.Query, from, to int64) (found []string) {
	for _, p := range lines {
		if from <= p.time && p.time < to && q.MatchRow(p.cells, p.levelCells...) {
			found = append(found, p.raw)
		}
	}
	return found
}

// search returns the matching lines of a set, using its index.
func search(t testing.TB, s Set, q *query.Query, from, to int64) (found []string) {
	t.Helper()
	granules, err := Candidates(t.Context(), s, q.Root)
	testcheck.NoError(t, err)
	for i, mask := range granules {
		if mask == 0 {
			continue
		}
		rows, err := s.View(i).Find(t.Context(), &Filter{q.Root, from, to}, mask, true)
		testcheck.NoError(t, err)
		for _, row := range rows {
			raw, err := row.Line(t.Context())
			testcheck.NoError(t, err)
			found = append(found, string(raw))
		}
	}
	return found
}

var testQueries = []string{
	"", "*", "error", "level:error", "connection refused", `"connection refused"`,
	`"refused connection"~2`, "service:pay level:error", "NOT level:info", "-level:info -service:ch*",
	"status:>=400",
	"status:400", "latency_ms:[1 TO 2}", "http.path:/rooms/7", "path:x", "user:u1*", "ti*out",
	"tags:b", "tags:*", "deep.er.x:*", "ok:true", "k17:*", "n:1 level:warn", "동네", "마켓 OR odd", "결제",
	`"결제 실패"`, "결제가 -실", `"by upstream" *tream*`, "msg:~\"(refused|timeout) by\"",
	"service:IN [pay geo] NOT refused",
	"(level:warn OR level:error) AND NOT (service:auth OR upstream)", "trace_id:0*", "wide", "n:300",
	"status:\"400\"", "ok:IN [true false]",
}

func TestQueriesLikeNaive(t *testing.T) {
	lines := sampleLines(rand.New(rand.NewPCG(2, 1)), 2*BlockRows+300)
	blocks, b, sealer := buildBlocks(t, lines)
	sets := map[string]Set{"memory": &Memory{Blocks: blocks, Open: []*Open{b.Peek()}, Cache: NewCache(1 << 20)}}
	data, footer := writeFile(blocks, b, sealer)
	sets["file"] = openTestFile(t, data, footer, NewCache(200<<10))
	remote := openTestFile(t, data, footer, NewCache(200<<10))
	remote.Gap = networkGap
	sets["remote"] = remote
	parsed := parse(t, lines)
	firstTime := int64(1766021153_000_000_000)
	queries := slices.Clone(testQueries)
	for i := range testsize.Fewer(20) { // add queries for trace IDs that exist
		cells, _ := line.Scan(lines[i*97], nil)
		for _, c := range cells {
			if value := lines[i*97][c.Start:c.End]; c.Kind == line.String && len(value) == 32 {
				queries = append(queries, string(value), "trace_id:"+string(value))
			}
		}
	}
	for _, text := range queries {
		q, err := query.Parse(text)
		if err != nil {
			t.Fatalf("Parse(%s) = %v, want no error", text, err)
		}
		for _, span := range [][2]int64{{math.MinInt64, math.MaxInt64}, {firstTime + 3e9, firstTime + 20e9}} {
			want := naiveSearch(parsed, q, span[0], span[1])
			for name, set := range sets {
				got := search(t, set, q, span[0], span[1])
				if slices.Equal(want, got) {
					continue
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Fatalf("%s: %q in %v: %d lines, want %d (-want +got):\n%.1000s",
						name, text, span, len(got), len(want), diff)
				}
			}
		}
	}
}

func BenchmarkBuild(b *testing.B) {
	lines := sampleLines(rand.New(rand.NewPCG(2, 1)), 16*BlockRows)
	size := 0
	for _, line := range lines {
		size += len(line)
	}
	b.SetBytes(int64(size))
	for b.Loop() {
		writeFile(buildBlocks(b, lines))
	}
}

// TestRedate checks that each line dated in the future gets the latest time of the lines before it,
// and that other lines keep their times.
func TestRedate(t *testing.T) {
	const minute, now = int64(60e9), int64(1800000000e9)
	b, s := NewBuilder(), NewSealer()
	const farAhead = 1e18
	times := []int64{
		now + farAhead, // no line precedes it, so it gets the block's earliest time
		now - 9*minute,
		now + farAhead,  // gets the time of the previous line
		now + 20*minute, // is within the tolerance, and keeps its time
		now + 40*minute, // is beyond the tolerance, and gets the current time
		now - 5*minute,
	}
	for i, at := range times {
		if _, err := b.Add(writer, uint64(i), fmt.Appendf(nil, `{"time":%d}`, at), now+2e18); err != nil {
			t.Fatal(err)
		}
	}
	data, _ := writeFile(nil, b, s)
	data, footer, _, err := Redate(t.Context(), data, now)
	testcheck.NoError(t, err)
	var got []int64
	block := openTestFile(t, data, footer, nil).View(0)
	err = block.Each(t.Context(), func(_, _ uint64, _ []byte, at int64) error {
		got = append(got, (at-now)/minute)
		return nil
	})
	if diff := cmp.Diff([]int64{-9, -9, -9, 20, 0, -5}, got); diff != "" || err != nil {
		t.Errorf("Each() error = %v; times after Redate, in minutes from now (-want +got):\n%s", err, diff)
	}
}
