package archive

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"dongne/full/geo/dataset"
	"dongne/full/internal/testutil/testcheck"
)

// flipBit flips a bit in the middle of a file, and returns the original contents.
func flipBit(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	corrupted := bytes.Clone(data)
	corrupted[len(corrupted)/2] ^= 4
	testcheck.NoError(t, os.WriteFile(path, corrupted, 0o600))
	return data
}

// TestDamagedDatasetIsNeverServed flips one bit in the files of three datasets: one that is not in
// the timeline, one that was active in the past, and the active one.
func TestDamagedDatasetIsNeverServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		past := buildAndActivate(t, a, "a 가동 100\n", Options{ValidFrom: "1999-01-01"}).Version
		present := buildAndActivate(t, a, "a 가동 101\n", Options{}).Version
		inactive := buildAndActivate(t, a, "a 가동 102\n", Options{Activate: true}).Version
		testcheck.NoError(t, a.Rollback(inactive))
		testcheck.NoError(t, a.Close())

		// Damage while the archive is open.
		a = openArchive(t, dir)
		flipBit(t, a.path(inactive))
		if err := a.Activate(inactive, true); !errors.Is(err, dataset.ErrDamaged) ||
			a.Damaged()[inactive+datasetSuffix] == "" {
			t.Errorf("Activate of a damaged version = %v, Damaged = %v; "+
				"want ErrDamaged and the file listed",
				err, a.Damaged())
		}
		flipBit(t, a.path(past))
		if _, err := a.View().On("1999-01-01"); !errors.Is(err, dataset.ErrDamaged) {
			t.Errorf("On(a damaged past version) = %v, want ErrDamaged", err)
		}
		intact := flipBit(t, a.path(present))
		wantActive(t, a, "", present)
		synctest.Sleep(24 * time.Hour)
		wantActive(t, a, "", present)
		if data, err := os.ReadFile(a.path(present)); err != nil || !bytes.Equal(data, intact) ||
			len(a.Damaged()) != 2 {
			t.Errorf("a day later: ReadFile error %v, Damaged = %v; "+
				"want the active file rewritten and two others listed",
				err, a.Damaged())
		}
		testcheck.NoError(t, a.Close())

		// Damage while the archive is closed. Flipping the same bit again repairs the past
		// version's file.
		flipBit(t, a.path(past))
		flipBit(t, a.path(present))
		a = openArchive(t, dir)
		if e := wantActive(t, a, "", past); e.To != "" || a.Damaged()[present+datasetSuffix] == "" {
			t.Errorf("the past version is active until %q, Damaged = %v; "+
				"want no end, and the newer file listed",
				e.To, a.Damaged())
		}
		testcheck.NoError(t, a.Close())
		testcheck.NoError(t, os.Remove(a.path(past)))
		a = openArchive(t, dir)
		wantActive(t, a, "", "")
		if len(a.Damaged()) != 3 {
			t.Errorf("Damaged = %v, want three files", a.Damaged())
		}
		again := buildAndActivate(t, a, "a 가동 101\n", Options{ValidFrom: "2000-01-01"})
		if again.Version != present {
			t.Errorf("rebuilt run = %+v, want version %s", again, present)
		}
		wantActive(t, a, "", present)
	})
}

// TestDamagedTimelineFallsBackToBackup corrupts and truncates timeline.json. The archive must then
// use the timeline from before the last activation.
func TestDamagedTimelineFallsBackToBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		before := buildAndActivate(t, a, "a 가동 100\n", Options{}).Version
		last := buildAndActivate(t, a, "a 가동 101\n", Options{}).Version
		testcheck.NoError(t, a.Close())
		path := filepath.Join(dir, timelineName)
		old, err := os.ReadFile(path + ".before")
		testcheck.NoError(t, err)
		intact, err := os.ReadFile(path)
		testcheck.NoError(t, err)
		// openWith opens the archive with the given content of timeline.json, and checks that the
		// version want is active.
		openWith := func(data []byte, want string) {
			t.Helper()
			os.WriteFile(path, data, 0o600)
			os.WriteFile(path+".before", old, 0o600)
			a := openArchive(t, dir)
			wantActive(t, a, "", want)
			if (len(a.Damaged()) > 0) != (want == before) {
				t.Errorf("Damaged = %v, want an entry only if the timeline was corrupted", a.Damaged())
			}
			testcheck.NoError(t, a.Close())
		}
		openWith(intact, last)
		for at := 0; at < len(intact); at += 5 {
			openWith(intact[:at], before)
			intact[at] ^= 1 << (at % 8)
			openWith(intact, before)
			intact[at] ^= 1 << (at % 8)
		}
	})
}

func TestInvalidUploadIsDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		const text = "a 가동 100\n"
		version := buildAndActivate(t, a, text, Options{}).Version
		for name, test := range map[string]struct {
			o    Options
			text string
		}{
			"shorter than declared": {Options{Bytes: int64(len(text)) + 1}, text},
			"longer than declared":  {Options{Bytes: int64(len(text)) - 1}, text},
			"another digest":        {Options{SHA256: strings.Repeat("0", 64)}, text},
			"empty":                 {Options{}, ""},
		} {
			if r, err := a.Add(strings.NewReader(test.text), test.o); !errors.Is(err, ErrUpload) {
				t.Errorf("%s: Add = %+v, %v; want ErrUpload", name, r, err)
			}
		}
		broken := iotest.TimeoutReader(iotest.OneByteReader(strings.NewReader(text)))
		if _, err := a.Add(broken, Options{}); !errors.Is(err, ErrUpload) || !errors.Is(err, iotest.ErrTimeout) {
			t.Errorf("Add with a failing reader = %v, want ErrUpload that wraps the reader's error", err)
		}
		_, err := a.Add(strings.NewReader(text), Options{ValidFrom: "tomorrow"})
		if !errors.Is(err, ErrInvalidDate) {
			t.Errorf("Add with an invalid start date = %v, want ErrInvalidDate", err)
		}
		atLimit := &uploadReader{from: strings.NewReader(text), sum: sha256.New(), bytes: MaxUploadBytes}
		if _, err := atLimit.Read(make([]byte, 1)); !errors.Is(err, ErrTooLarge) {
			t.Errorf("Read beyond the size limit = %v, want ErrTooLarge", err)
		}
		if files, err := os.ReadDir(filepath.Join(dir, uploadsDir)); err != nil || len(files) > 0 ||
			len(a.Runs()) != 1 {
			t.Errorf("uploads = %v, %v; runs = %+v; want no uploads and only the first run",
				files, err, a.Runs())
		}
		wantActive(t, a, "", version)
		digest := a.Runs()[0].Options.SHA256
		r := buildAndActivate(t, a, text, Options{Bytes: int64(len(text)), SHA256: strings.ToUpper(digest)})
		if r.State != Done || r.Version != version {
			t.Errorf("run with the correct size and digest = %+v, want it done with the same version", r)
		}
	})
}

func TestSecondOpenIsRejected(t *testing.T) {
	dir := t.TempDir()
	a := openArchive(t, dir)
	defer a.Close()
	if b, err := Open(Config{Dir: dir}); err == nil || !strings.Contains(fmt.Sprint(err), "another process") {
		t.Errorf("second Open = %v, %v; want an error about another process", b, err)
	}
}
