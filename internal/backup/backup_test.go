package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/journal"
)

// A site has a data directory and a backup. It writes the journals itself, in place of the services.
type site struct {
	*testing.T
	data, backup string
	count        int
}

// newSite returns a stopped site. Its backup has three moments, with two records of each journal.
func newSite(t *testing.T) *site {
	s := &site{T: t, data: t.TempDir(), backup: filepath.Join(t.TempDir(), "backup")}
	for range 3 {
		s.add("auth", "auth", "pay", "pay", "shop", "shop")
		s.start()
	}
	return s
}

func (s *site) journal(name string) string { return filepath.Join(s.data, name, "journal") }

func (s *site) add(names ...string) {
	for _, name := range names {
		s.count++
		record := fmt.Appendf(nil, `{"n":%3d,"text":"자전거 a/journal b"}`, s.count)
		must(s.T, journal.CreateFile(s.journal(name), journal.Line(record)))
	}
}

func (s *site) start() *File {
	s.Helper()
	b, err := Open(s.backup, s.data)
	must(s.T, err)
	must(s.T, b.begin())
	return b
}

func (s *site) read(path string) []byte {
	data, err := os.ReadFile(path)
	must(s.T, err)
	return data
}

func (s *site) write(path string, data []byte) { must(s.T, os.WriteFile(path, data, 0o600)) }

// editLines replaces a file's lines from start to end with the result of edit.
func (s *site) editLines(path string, start, end int, edit func([]byte) []byte) {
	lines := slices.Collect(bytes.Lines(s.read(path)))
	edited := edit(slices.Concat(lines[start:end]...))
	s.write(path, slices.Concat(slices.Replace(lines, start, end, edited)...))
}

func zeroAll(data []byte) []byte { return make([]byte, len(data)) }
func dropAll([]byte) []byte      { return nil }

func flipBit(data []byte) []byte {
	data[len(data)-3] ^= 1
	return data
}

// readFiles returns the contents of the files in dir whose names match a pattern.
func readFiles(t *testing.T, dir string, patterns ...string) map[string]string {
	files := map[string]string{}
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(dir), pattern)
		for _, name := range names {
			data, _ := os.ReadFile(filepath.Join(dir, name))
			files[name] = string(data)
		}
	}
	return files
}

// wantRestore checks that the backup restores the current journals.
func (s *site) wantRestore() {
	s.Helper()
	dir := s.TempDir()
	must(s.T, Restore(s.backup, dir, io.Discard))
	got, want := readFiles(s.T, dir, "*/*", idFile), readFiles(s.T, s.data, "*/journal")
	if !maps.Equal(got, want) {
		s.Errorf("restore wrote %q, want %q", got, want)
	}
}

func TestEveryCutRestoresItsLastMoment(t *testing.T) {
	s := newSite(t)
	whole, original := s.read(s.backup), readFiles(t, s.data, "*/journal")
	moment := regexp.MustCompile(`moment (\S+) \d+\n`)
	for size := range len(whole) + 1 {
		if size < len(whole) && size%29 > 0 && whole[size] != '\n' { // A sample is enough.
			continue
		}
		s.write(s.backup, whole[:size])
		dir, moments := t.TempDir(), moment.FindAllSubmatch(whole[:size], -1)
		var out strings.Builder
		err := Restore(s.backup, dir, &out)
		want := map[string]string{}
		if moments == nil {
			wantError(t, err, "first line|before its first moment")
		} else {
			must(t, err)
			wantError(t, errors.New(out.String()), string(moments[len(moments)-1][1]))
			for name, journal := range original {
				want[name] = journal[:len(journal)/3*len(moments)]
			}
		}
		if got := readFiles(t, dir, "*/*", restoringFile); !maps.Equal(got, want) {
			t.Fatalf("%d of %d bytes restore %q, want %q", size, len(whole), got, want)
		}
	}
}

// In newSite's backup, the lines 7, 14 and 21 are moments, if the first line is 0.
func TestFailedStartChangesNothing(t *testing.T) {
	const restoreIt = `\.\nThe backup has every intact record, so restore it\.\n.*moment: \d+-`
	const wouldLose = `\.\nA restore would lose [^:]*: `
	for name, c := range map[string]struct {
		fault func(s *site)
		want  string
	}{
		"zeros": {func(s *site) {
			s.editLines(s.journal("pay"), 1, 3, zeroAll)
		}, "pay.journal is damaged in line 2" + restoreIt},
		"a line end is damaged": {func(s *site) {
			s.editLines(s.journal("pay"), 1, 2, bytes.TrimSpace)
		}, "pay.journal is damaged in line 2"},
		"a lost end": {func(s *site) {
			s.editLines(s.journal("pay"), 5, 6, dropAll)
		}, "pay.journal lacks records of the backup" + restoreIt},
		"a zeroed end": {func(s *site) {
			s.editLines(s.journal("shop"), 4, 6, zeroAll)
		}, "shop.journal lacks records of the backup" + restoreIt},
		"a missing journal": {func(s *site) {
			os.Remove(s.journal("auth"))
		}, "auth.journal is missing" + restoreIt},
		"a lost directory": {func(s *site) {
			os.RemoveAll(s.data)
		}, "^[^\n]*auth.journal is missing; .*shop.journal is missing" + restoreIt},
		"damage in the only newer record": {func(s *site) {
			s.add("pay")
			s.editLines(s.journal("pay"), 6, 7, flipBit)
		}, "pay.journal is damaged in line 7" + restoreIt},
		"a stale backup": {func(s *site) {
			s.add("auth", "auth", "geo")
			s.editLines(s.journal("pay"), 0, 1, flipBit)
		}, "pay.journal is damaged in line 1" + wouldLose + `2 in \S*auth.journal, 1 in \S*geo.journal\.`},
		"a newer record after zeros": {func(s *site) {
			s.add("pay", "pay")
			s.editLines(s.journal("pay"), 5, 7, zeroAll)
		}, wouldLose + `1 in \S*pay.journal\.`},
		"a newer record, and garbage before an older one": {func(s *site) {
			s.add("pay")
			s.editLines(s.journal("pay"), 1, 2, func(line []byte) []byte {
				return bytes.Repeat([]byte("x"), len(line))
			})
		}, wouldLose + `1 in \S*pay.journal\.`},
		"another, shorter history": {func(s *site) {
			s.editLines(s.journal("pay"), 3, 6, dropAll)
			s.add("pay")
		}, "pay.journal lacks records of the backup" + wouldLose + `1 in \S*pay.journal\.`},
		"an unreadable journal": {func(s *site) {
			os.Remove(s.journal("pay"))
			os.Mkdir(s.journal("pay"), 0o700)
		}, `^[^\n]*pay.journal[^\n]*\nThe backup's last`},
		"a damaged backup": {func(s *site) {
			s.editLines(s.backup, 9, 10, flipBit)
		}, "is damaged, but the journals are complete"},
		"a backup that lacks a line": {func(s *site) {
			s.editLines(s.backup, 9, 10, dropAll)
		}, "is damaged, but the journals are complete"},
		"a damaged backup, and a lost end": {func(s *site) {
			s.editLines(s.backup, 9, 10, flipBit)
			s.editLines(s.journal("pay"), 5, 6, dropAll)
		}, "is damaged, and had records that the journals lack"},
		"a damaged backup, and a zeroed end": {func(s *site) {
			s.editLines(s.backup, 9, 10, flipBit)
			s.editLines(s.journal("pay"), 5, 6, zeroAll)
		}, "is damaged, and had records that the journals lack"},
		"a damaged backup, and an interrupted write": {func(s *site) {
			s.editLines(s.backup, 9, 10, flipBit)
			journal.AppendFile(s.journal("pay"), []byte("a part"))
		}, "is damaged, but the journals are complete"},
		"a restored copy": {func(s *site) {
			s.data = s.TempDir()
			must(s.T, Restore(s.backup, s.data, io.Discard))
		}, "belongs to another DATA_DIR"},
		"a restored copy that is behind": {func(s *site) {
			drill := s.TempDir()
			must(s.T, Restore(s.backup, drill, io.Discard))
			s.add("pay")
			s.start()
			s.data = drill
		}, "another DATA_DIR; .*for a drill, unset BACKUP.*pay.journal lacks"},
		"another file": {func(s *site) {
			s.write(s.backup, []byte("some text without a line end"))
		}, "is another file"},
		"a journal as the backup": {func(s *site) {
			s.write(s.backup, s.read(s.journal("pay")))
		}, "is another file"},
		"a deleted backup":  {func(s *site) { os.Remove(s.backup) }, "missing or empty.*delete .*backup-id"},
		"an emptied backup": {func(s *site) { s.write(s.backup, nil) }, "missing or empty"},
		"a deleted ID":      {func(s *site) { os.Remove(filepath.Join(s.data, idFile)) }, "another DATA_DIR"},
		"another directory's new backup": {func(s *site) {
			s.write(s.backup, journal.Line([]byte(format+"OTHER")))
		}, "another DATA_DIR"},
		"a newer format": {func(s *site) {
			s.write(s.backup, journal.Line([]byte("dongne-journals 10 ID")))
		}, "dongne-journals 1 ID"},
		"a missing disk at a first start": {func(s *site) {
			s.data = s.TempDir()
			s.backup = filepath.Join(s.backup+"-disk", "backup")
		}, "backup-disk"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			root := filepath.Dir(s.data) // of all temporary directories
			c.fault(s)
			before := readFiles(t, root, "*", "*/*", "*/*/*")
			_, err := Open(s.backup, s.data)
			wantError(t, err, c.want)
			if after := readFiles(t, root, "*", "*/*", "*/*/*"); !maps.Equal(after, before) {
				t.Errorf("the start changed the files from %q to %q", before, after)
			}
		})
	}
}

func TestStartContinuesTheBackup(t *testing.T) {
	for name, event := range map[string]func(s *site){
		"a kill":          func(s *site) { os.Truncate(s.backup, journal.FileSize(s.backup)-5) },
		"a power failure": func(s *site) { s.editLines(s.backup, 16, 22, holeAndNoMoment) },
		"a new backup on purpose": func(s *site) {
			os.Remove(filepath.Join(s.data, idFile))
			os.Remove(s.backup)
		},
		"a kill before the first line": func(s *site) {
			os.Remove(filepath.Join(s.data, idFile))
			s.write(s.backup, nil)
		},
		"a kill before the ID": func(s *site) {
			os.Remove(filepath.Join(s.data, idFile))
			s.editLines(s.backup, 1, 22, dropAll)
		},
		"a kill while the ID is written": func(s *site) {
			s.write(filepath.Join(s.data, idFile), nil)
			s.editLines(s.backup, 1, 22, dropAll)
		},
		"only a first line": func(s *site) { s.editLines(s.backup, 1, 22, dropAll) },
		"new journals":      func(s *site) { s.add("moment", "my reviews") },
		"a moved directory": func(s *site) {
			must(s.T, os.Rename(s.data, s.data+"-moved"))
			s.data += "-moved"
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			event(s)
			s.add("pay")
			s.start()
			s.wantRestore()
			s.start()
		})
	}
}

func holeAndNoMoment(lines []byte) []byte {
	clear(lines[:30])
	return lines[:bytes.LastIndex(lines, []byte("moment"))]
}

func TestOnlyCompleteRecordsAreCopied(t *testing.T) {
	s := newSite(t)
	b, line := s.start(), journal.Line(bytes.Repeat([]byte("long"), 50_000))
	for _, part := range [][]byte{line[:12], line[12:]} {
		must(t, journal.AppendFile(s.journal("pay"), part))
		must(t, b.update(false))
		b = s.start()
	}
	s.wantRestore()
}

// Each record goes to the journal a before it goes to z, so z is never longer. A single reading
// would see a longer z, because it passes many other directories between the two.
func TestBackupCopiesOneInstant(t *testing.T) {
	s := newSite(t)
	for n := range 200 {
		must(t, os.Mkdir(filepath.Join(s.data, fmt.Sprint("m", n)), 0o700))
	}
	var files []*os.File
	for _, name := range []string{"a", "z"} {
		s.add(name)
		file, err := os.OpenFile(s.journal(name), os.O_WRONLY|os.O_APPEND, 0)
		must(t, err)
		defer file.Close()
		files = append(files, file)
	}
	b := s.start()
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for n := range 40_000 {
			files[n%2].Write(journal.Line([]byte("{}"))) // A sync would make this too slow.
		}
	})
	for start := b.copied["z"]; b.copied["z"] == start; {
		must(t, b.update(false))
	}
	if b.copied["z"] > b.copied["a"] {
		t.Errorf("the backup has these bytes, which no instant had: %v", b.copied)
	}
}

// The shop may be out of file descriptors, for example, which is not the fault of another process.
func TestBackupReportsReadErrors(t *testing.T) {
	s := newSite(t)
	b, id := s.start(), filepath.Join(s.data, idFile)
	must(t, os.Remove(id))
	must(t, os.Mkdir(id, 0o700))
	wantError(t, b.update(false), "^read .*"+idFile)
	_, err := Open(s.backup, s.data)
	wantError(t, err, "^read .*"+idFile)

	b.dataDir = s.backup // It is not a directory.
	if sizes, err := b.journalSizes(); err == nil {
		t.Errorf("journalSizes() = %v, want an error", sizes)
	}
}

func TestBackupFollowsEachSecondAndAtTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.add("auth")
		b, err := Open(s.backup, s.data)
		must(t, err)
		serve := func() error {
			s.wantRestore()
			s.add("pay")
			time.Sleep(updateInterval + 1)
			s.wantRestore()
			size := journal.FileSize(s.backup)
			time.Sleep(time.Minute)
			if journal.FileSize(s.backup) != size {
				t.Error("the backup has grown without a change")
			}
			s.add("shop")
			return context.Canceled
		}
		if err := b.Follow(serve, nil); err != context.Canceled {
			t.Errorf("Follow() = %v, want the result of serve", err)
		}
		s.wantRestore()
	})
}

func TestGatewayStopsIfItCannotKeepTheBackup(t *testing.T) {
	for name, fault := range map[string]func(s *site){
		"renamed":      func(s *site) { os.Rename(s.backup, s.backup+"-old") },
		"deleted":      func(s *site) { os.Remove(s.backup) },
		"shortened":    func(s *site) { s.editLines(s.backup, 22, 23, dropAll) },
		"lost records": func(s *site) { s.editLines(s.journal("pay"), 5, 6, dropAll) },
		"lost journal": func(s *site) { os.Remove(s.journal("pay")) },
		"bad record":   func(s *site) { journal.AppendFile(s.journal("pay"), []byte("00000000 {}\n")) },
		"restored": func(s *site) {
			os.Rename(s.data, s.data+"-old")
			must(s.T, Restore(s.backup, s.data, io.Discard))
		},
	} {
		for _, isStopping := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				b, err := Open(s.backup, s.data)
				must(t, err)
				ctx, stop := context.WithCancelCause(t.Context())
				var before []byte
				err = b.Follow(func() error {
					fault(s)
					before, _ = os.ReadFile(s.backup)
					if !isStopping {
						<-ctx.Done()
					}
					return context.Canceled
				}, stop)
				after, _ := os.ReadFile(s.backup)
				if !errors.Is(err, ErrUpdate) || !bytes.Equal(after, before) {
					t.Errorf("%s: Follow() = %v, and left %q, want ErrUpdate and %q", name, err, after, before)
				}
			})
		}
	}
}

func TestGatewayStopsIfAnUpdateHangs(t *testing.T) {
	for delay, want := range map[time.Duration]error{29 * time.Second: nil, 31 * time.Second: ErrUpdate} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancelCause(t.Context())
			defer stop(nil)
			check := func() {
				if got := context.Cause(ctx); !errors.Is(got, want) {
					t.Errorf("an update of %v stopped the gateway with %v, want %v", delay, got, want)
				}
			}
			update := func(bool) error {
				time.Sleep(delay)
				check()
				return nil
			}
			must(t, stopIfHung(update, stop))
			time.Sleep(time.Hour)
			check()
		})
	}
}

func TestDamagedCopyNamesItsIntactPart(t *testing.T) {
	for _, edit := range []func([]byte) []byte{flipBit, zeroAll, dropAll} {
		s := newSite(t)
		dir := t.TempDir()
		length := len(slices.Concat(slices.Collect(bytes.Lines(s.read(s.backup)))[:15]...))
		s.editLines(s.backup, 16, 17, edit)
		wantError(t, Restore(s.backup, dir, io.Discard), fmt.Sprintf(`moment \d+-.* to %d bytes`, length))
		s.editLines(s.backup, 2, 3, edit)
		wantError(t, Restore(s.backup, dir, io.Discard), "before its first moment")
		if files := readFiles(t, dir, "*"); len(files) > 0 {
			t.Errorf("a failed restore left %q", files)
		}
	}
}

func TestRestoreWritesOnlyIntoAnEmptyDirectory(t *testing.T) {
	s := newSite(t)
	wantError(t, Restore(s.backup, s.data, io.Discard), "not empty")

	// This directory has only the backup's services, and a record that a restore would lose.
	must(t, os.Remove(filepath.Join(s.data, idFile)))
	s.add("pay")
	wantError(t, Restore(s.backup, s.data, io.Discard), "not empty")
	s.editLines(s.journal("pay"), 6, 7, dropAll)

	// This is what a killed restore leaves on a disk of its own.
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	must(t, journal.CreateFile(filepath.Join(dir, restoringFile), nil))
	must(t, journal.CreateFile(filepath.Join(dir, "pay", "journal"), []byte("a part")))
	wantError(t, CheckRestored(dir), "run -restore again")

	logs := filepath.Join(dir, "logs") // An older gateway has run, so the journal may have real data.
	must(t, os.Mkdir(logs, 0o700))
	wantError(t, Restore(s.backup, dir, io.Discard), "not empty")
	must(t, os.Remove(logs))
	must(t, Restore(s.backup, dir, io.Discard))
	must(t, CheckRestored(dir))
	if got, want := readFiles(t, dir, "*/*"), readFiles(t, s.data, "*/*"); !maps.Equal(got, want) {
		t.Errorf("the second restore wrote %q, want %q", got, want)
	}

	s.editLines(s.backup, 1, 22, func([]byte) []byte {
		return append(journal.Line([]byte("../out/journal {}")), journal.Line([]byte("moment 0 12"))...)
	})
	wantError(t, Restore(s.backup, t.TempDir(), io.Discard), "damaged")
}

func wantError(t *testing.T, err error, pattern string) {
	t.Helper()
	if err == nil || !regexp.MustCompile("(?s)"+pattern).MatchString(err.Error()) {
		t.Errorf("the error is %v, want a match of %s", err, pattern)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
