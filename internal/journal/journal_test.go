package journal

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log/slog"
	"math"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

// A state is what a program builds from a journal.
type state[T any] struct {
	*Journal[T]
	records []T
}

// start opens the journal in path as a new process would.
func start[T any](t *testing.T, path string) (*state[T], error) {
	dir := NewDir(filepath.Dir(path), slog.New(slog.NewTextHandler(t.Output(), nil)))
	t.Cleanup(dir.Close)
	s := &state[T]{}
	j, err := Open(dir, filepath.Base(path), func(record T) { s.records = append(s.records, record) })
	s.Journal = j
	return s, err
}

func mustStart[T any](t *testing.T, path string) *state[T] {
	t.Helper()
	s, err := start[T](t, path)
	must(t, err)
	return s
}

func newPath(t *testing.T) string { return filepath.Join(t.TempDir(), "new", "journal") }

// A crash leaves a prefix of the file. The records that it contains completely are the
// acknowledged ones, and at most one more.
func TestEveryCutReopensWithItsAcknowledgedRecords(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		path := newPath(t)
		var want []string
		for range rapid.IntRange(1, 3).Draw(rt, "crashes") {
			s := mustStart[string](t, path)
			ends := slices.Repeat([]int64{0}, len(want))
			before := s.Size()
			for _, record := range rapid.SliceOfN(rapid.String(), 0, 3).Draw(rt, "records") {
				must(rt, s.Append(record))
				want = append(want, record)
				ends = append(ends, s.Size())
			}

			cut := rapid.Int64Range(before, s.Size()).Draw(rt, "cut")
			must(rt, os.Truncate(path, cut))
			s.dir.Close()
			acknowledged, _ := slices.BinarySearch(ends, cut+1)
			want = want[:acknowledged]
			got := mustStart[string](t, path).records
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
				rt.Fatalf("the records after a cut at byte %d (-want +got):\n%s", cut, diff)
			}
		}
	})
}

func TestFormat(t *testing.T) {
	path := newPath(t)
	must(t, mustStart[map[string]string](t, path).Append(map[string]string{"id": "a"}))
	if got, want := readFile(t, path), "9aa4e643 {\"id\":\"a\"}\n"; got != want {
		t.Errorf("the file is %q, want %q", got, want)
	}
	for path, want := range map[string]os.FileMode{path: 0o600, filepath.Dir(path): 0o700} {
		info, err := os.Stat(path)
		must(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %o, want %o", path, got, want)
		}
	}
}

func TestEveryChangedByteIsNoticed(t *testing.T) {
	path := newPath(t)
	intact := slices.Concat(Line([]byte(`"a"`)), Line([]byte(`"b"`)))
	for i := range len(intact) - 1 { // Without the last byte, the last record is only incomplete.
		damaged := slices.Clone(intact)
		damaged[i] ^= 1
		os.Remove(path)
		must(t, CreateFile(path, damaged))
		s, err := start[string](t, path)
		wantError(t, err, "wrong checksum")
		if s.Journal != nil || readFile(t, path) != string(damaged) {
			t.Errorf("with byte %d changed, Open returned a journal or changed the file", i)
		}
	}
}

func TestUnreadableRecordStopsTheDirectory(t *testing.T) {
	for data, want := range map[string]string{
		`{"Newer":1}`: `at byte 12: json: unknown field "Newer"`,
		`{"Old":"1"}`: "cannot unmarshal",
		``:            "unexpected end",
		`{"Old":`:     "unexpected end",
		`{}{}`:        "after top-level value",
	} {
		dir := NewDir(t.TempDir(), slog.New(slog.DiscardHandler))
		defer dir.Close()
		lines := slices.Concat(Line([]byte("{}")), Line([]byte(data)))
		must(t, CreateFile(filepath.Join(dir.Path, "a"), lines))
		_, err := Open(dir, "a", func(struct{ Old int }) {})
		wantError(t, err, want)
		wantError(t, dir.Err(), want)
	}
}

// The defaults of encoding/json/v2 would reject each of these values, or leave its field empty.
func TestRecordsKeepTheirFirstSemantics(t *testing.T) {
	type record struct {
		Text  string
		Line  json.RawMessage
		Wait  time.Duration
		Bytes [2]byte
	}
	const line = `{"a":1,"a":"\ud83d"}`
	path := newPath(t)
	must(t, CreateFile(path, Line([]byte(`{"text":"a","Line":`+line+`,"Wait":5,"Bytes":[1,2]}`))))
	want := []record{{"a", json.RawMessage(line), 5, [2]byte{1, 2}}}
	if diff := cmp.Diff(want, mustStart[record](t, path).records); diff != "" {
		t.Errorf("the records (-want +got):\n%s", diff)
	}
}

func TestOpenLogsTheDroppedBytes(t *testing.T) {
	var log strings.Builder
	dir := NewDir(t.TempDir(), slog.New(slog.NewTextHandler(&log, nil)))
	defer dir.Close()
	must(t, CreateFile(filepath.Join(dir.Path, "a"), append(Line([]byte("1")), "torn"...)))
	_, err := Open(dir, "a", func(int) {})
	must(t, err)
	if !strings.Contains(log.String(), " bytes=11 dropped_bytes=4") {
		t.Errorf("the log is %s, want 11 bytes and 4 dropped ones", &log)
	}
}

func TestLongRecords(t *testing.T) {
	path, long := newPath(t), strings.Repeat("x", 1<<20)
	must(t, CreateFile(path, slices.Repeat(Line([]byte(`"`+long+`"`)), 3)))
	if got := mustStart[string](t, path).records; !slices.Equal(got, []string{long, long, long}) {
		t.Errorf("the start applied %d records, want the three complete ones", len(got))
	}
}

func TestAppendAppliesWhatAStartReads(t *testing.T) {
	type record struct {
		Number float64
		Cause  error // It can be encoded, but not decoded.
		hidden int   `json:"-"`
	}
	path := newPath(t)
	s := mustStart[record](t, path)
	wantError(t, s.Append(record{Number: math.NaN()}), "cannot encode")
	wantError(t, s.Append(record{Cause: os.ErrExist}), "was not stored")
	must(t, s.Append(record{Number: 1, hidden: 2}))
	for _, got := range [][]record{s.records, mustStart[record](t, path).records} {
		if want := []record{{Number: 1}}; !slices.Equal(got, want) {
			t.Errorf("the applied records are %v, want %v", got, want)
		}
	}
}

func TestRecordThatPanicsIsNotStored(t *testing.T) {
	path := newPath(t)
	s := mustStart[int](t, path)
	s.apply = func(n int) { _ = 1 / n }
	must(t, s.Append(1))
	err := s.Append(0)
	wantError(t, err, "was not stored: a panic in apply: runtime error: integer divide by zero")
	if errors.Is(err, ErrFailed) {
		t.Error("the outcome is unknown, so a client would repeat the request")
	}
	wantError(t, s.Append(2), "a panic in apply") // The state may have a part of the record.
	if got := mustStart[int](t, path).records; !slices.Equal(got, []int{1}) {
		t.Errorf("the next start applied %v, want only the first record", got)
	}

	// New code can still fail at an old record.
	_, err = Read(path, math.MaxInt64, func(int) { panic("boom") })
	wantError(t, err, "journal at byte 0: a panic in apply: boom")
}

func TestOpenRejectsFieldsThatAreNotStored(t *testing.T) {
	type note struct{ Text, secret string }
	type count int
	type base struct{ ID string }
	type tree struct {
		base
		At       time.Time
		Address  netip.Addr
		Children []*tree
		cache    *note `json:"-"`
		_        int
	}
	path := newPath(t)
	_, direct := start[note](t, path)
	_, nested := start[[]struct{ ByUser map[string][1]*note }](t, path)
	_, embedded := start[struct{ note }](t, path)
	for _, err := range []error{direct, nested, embedded} {
		wantError(t, err, "the field secret of journal.note would not be stored")
	}
	_, err := start[struct{ count }](t, path)
	wantError(t, err, "the field count of")
	if _, err := os.Stat(path); err == nil {
		t.Error("a failed start has created the journal")
	}
	must(t, mustStart[tree](t, path).Append(tree{base: base{"a"}, cache: &note{secret: "b"}}))
}

func TestSkippedRecordsAreStillChecked(t *testing.T) {
	path := newPath(t)
	must(t, CreateFile(path, slices.Concat(Line([]byte("skip")), Line([]byte(" 1 ")), Line([]byte("2")))))
	open := func(apply func(int)) (*Journal[int], error) {
		dir := NewDir(filepath.Dir(path), discard)
		t.Cleanup(dir.Close)
		return OpenSkipping(dir, "journal", apply, func(data []byte) bool { return data[0] == 's' })
	}
	var got []int
	j, err := open(func(n int) { got = append(got, n) })
	must(t, err)
	if !slices.Equal(got, []int{1, 2}) || j.Size() != FileSize(path) {
		t.Errorf("the start applied %v, and kept %d bytes, want [1 2] and all bytes", got, j.Size())
	}
	must(t, AppendFile(path, []byte("00000000 skip\n")))
	_, err = open(func(int) {})
	wantError(t, err, "wrong checksum")
}

func TestReadStopsAtItsLimit(t *testing.T) {
	path := newPath(t)
	must(t, CreateFile(path, slices.Concat(Line([]byte("1")), Line([]byte("2")))))
	var got []int
	end, err := Read(path, 21, func(n int) { got = append(got, n) })
	if end != 11 || err != nil || !slices.Equal(got, []int{1}) {
		t.Errorf("Read(21 of 22 bytes) = %d, %v with %v, want 11 with the first record", end, err, got)
	}
	for _, path := range []string{path + "-missing", filepath.Dir(path)} {
		if _, err := Read(path, 21, func(int) {}); err == nil {
			t.Errorf("Read(%s) succeeded, want an error", path)
		}
	}
}

func TestFailureStopsAllWrites(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(j *Journal[int], path string) error
		want  string
	}{
		"removed": {func(_ *Journal[int], path string) error {
			return os.Remove(path)
		}, "changed while in use: stat "},
		"replaced": {func(_ *Journal[int], path string) error {
			copied := CreateFile(path+".new", []byte(readFile(t, path)))
			return errors.Join(copied, os.Rename(path+".new", path))
		}, "was replaced or shortened"},
		"shortened": {func(_ *Journal[int], path string) error {
			return os.Truncate(path, FileSize(path)-1)
		}, "was replaced or shortened"},
		"closed": {func(j *Journal[int], _ string) error { return j.Close() }, "already closed"},
		"read-only": {func(j *Journal[int], path string) (err error) {
			j.file, err = os.Open(path)
			return err
		}, "check the disk"},
	} {
		t.Run(name, func(t *testing.T) {
			path := newPath(t)
			must(t, CreateFile(path, Line([]byte("1")))) // The size must count both records.
			s := mustStart[int](t, path)
			must(t, s.Append(2))
			other, err := Open(s.dir, "other", func(int) { t.Error("a record was applied") })
			must(t, err)
			ctx := s.dir.Watch(t.Context())
			must(t, errors.Join(s.dir.Err(), ctx.Err(), test.fault(s.Journal, path)))

			size := FileSize(path)
			err = s.Append(3)
			wantError(t, err, test.want)
			if !errors.Is(err, ErrFailed) {
				t.Fatalf("the error is %v, want ErrFailed", err)
			}
			<-ctx.Done()
			_, openErr := Open(s.dir, "third", func(int) {})
			for _, err := range []error{context.Cause(ctx), s.dir.Err(), other.Append(4), openErr} {
				wantError(t, err, test.want)
			}
			if FileSize(path) != size || FileSize(other.file.Name()) > 0 {
				t.Error("a file has grown, want no change")
			}
		})
	}
}

// On Linux, the null device accepts a write but no sync. The record may then be on disk.
func TestRecordIsAcknowledgedOnlyAfterItsSync(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems can sync the null device")
	}
	s := mustStart[int](t, newPath(t))
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	must(t, err)
	defer null.Close()
	s.file = null
	wantError(t, s.Append(1), "sync /dev/null")
	wantError(t, s.dir.Err(), "sync /dev/null")

	wantError(t, AppendFile(os.DevNull, []byte("x")), "sync /dev/null")
	_, err = start[int](t, os.DevNull) // A start syncs what it is about to apply.
	wantError(t, err, "sync /dev/null")
}

// Without these syncs, a power failure could lose a new journal's name, and so all its records.
// Only a trace of the system calls can show them.
func TestNewNamesAreSynced(t *testing.T) {
	if path := os.Getenv("NEW_JOURNAL"); path != "" {
		mustStart[int](t, path)
		return
	}
	if exec.Command("strace", "true").Run() != nil {
		t.Skip("this test needs strace")
	}
	path := newPath(t)
	child := exec.Command("strace", "-f", "-y", "-e", "trace=fsync",
		os.Args[0], "-test.run=^TestNewNamesAreSynced$")
	child.Env = append(os.Environ(), "NEW_JOURNAL="+path)
	trace, err := child.CombinedOutput()
	must(t, err)
	for _, name := range []string{path, filepath.Dir(path), filepath.Dir(filepath.Dir(path))} {
		if !strings.Contains(string(trace), name+">") {
			t.Errorf("the trace lacks a sync of %s:\n%s", name, trace)
		}
	}
}

// A start rewrites MaxSyncBytes, so no more than that may depend on one sync.
func TestStartRewritesAllThatOneSyncCovers(t *testing.T) {
	if path := os.Getenv("LONG_JOURNAL"); path != "" {
		s := mustStart[string](t, path)
		must(t, s.Append(strings.Repeat("x", MaxSyncBytes)))
		s.dir.Close()
		mustStart[string](t, path)
		return
	}
	if exec.Command("strace", "true").Run() != nil {
		t.Skip("this test needs strace")
	}
	path := newPath(t)
	child := exec.Command("strace", "-f", "-P", path, "-e", "trace=fsync,write,pwrite64",
		"-e", "signal=none", os.Args[0], "-test.run=^TestStartRewritesAllThatOneSyncCovers$")
	child.Env = append(os.Environ(), "LONG_JOURNAL="+path)
	trace, err := child.CombinedOutput()
	must(t, err)
	want := `(?s) write\(.*, 1048576\).* fsync\(.* write\(.*, 12\).* fsync\(` +
		`.* pwrite64\(.*, 1048576, 12\).* fsync\(`
	if !regexp.MustCompile(want).Match(trace) {
		t.Errorf("the trace does not match %s:\n%s", want, trace)
	}
}

func TestNameIsOpenedOnlyOnce(t *testing.T) {
	s := mustStart[int](t, newPath(t))
	_, err := Open(s.dir, "journal", func(int) {})
	wantError(t, err, "is in use")
	must(t, s.Append(1))
}

func TestCloseClosesTheFiles(t *testing.T) {
	s := mustStart[int](t, newPath(t))
	s.dir.Close()
	wantError(t, s.Append(1), "they are closed")
	wantError(t, s.file.Close(), "already closed")
}

func readFile(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want one with %q", err, want)
	}
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Package json has always ignored a mistake in a tag, so an owner's journal can have such records.
func TestRecordWithAMalformedTagIsDecoded(t *testing.T) {
	field := reflect.StructField{Name: "Name", Type: reflect.TypeFor[string](), Tag: `json:"name,omitEmpty"`}
	record := reflect.New(reflect.StructOf([]reflect.StructField{field})) // go vet would reject the tag.
	err := Decode([]byte(`{"name":"anna"}`), record.Interface())
	if got := record.Elem().Field(0).String(); got != "anna" || err != nil {
		t.Errorf("Decode() = %q, %v, want anna", got, err)
	}
}
