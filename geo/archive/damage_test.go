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

	"dongne/geo/dataset"
	"dongne/internal/testutil/testcheck"
)

// flip changes a bit of a file in its middle, and returns what the file was.
func flip(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	testcheck.NoError(t, err)
	other := bytes.Clone(data)
	other[len(other)/2] ^= 4
	testcheck.NoError(t, os.WriteFile(path, other, 0o600))
	return data
}

// TestFlipped: one bit of a version's file is another one.
func TestFlipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := open(t, dir)
		past := built(t, a, "a 가동 100\n", Options{ValidFrom: "1999-01-01"}).Version
		present := built(t, a, "a 가동 101\n", Options{}).Version
		other := built(t, a, "a 가동 102\n", Options{Activate: true}).Version
		testcheck.NoError(t, a.Rollback(other))
		testcheck.NoError(t, a.Close())

		// It serves.
		a = open(t, dir)
		flip(t, a.path(other))
		if err := a.Activate(other, true); !errors.Is(err, dataset.ErrDamaged) || a.Damaged()[other+suffix] == "" {
			t.Errorf("activated: %v; damaged: %v", err, a.Damaged())
		}
		flip(t, a.path(past))
		if _, err := a.View().On("1999-01-01"); !errors.Is(err, dataset.ErrDamaged) {
			t.Errorf("the past: %v", err)
		}
		whole := flip(t, a.path(present))
		wantOn(t, a, "", present)
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		wantOn(t, a, "", present)
		if data, err := os.ReadFile(a.path(present)); err != nil || !bytes.Equal(data, whole) || len(a.Damaged()) != 2 {
			t.Errorf("not written anew the next day: %v; damaged: %v", err, a.Damaged())
		}
		testcheck.NoError(t, a.Close())

		// It starts.
		flip(t, a.path(past))
		flip(t, a.path(present))
		a = open(t, dir)
		if e := wantOn(t, a, "", past); e.To != "" || a.Damaged()[present+suffix] == "" {
			t.Errorf("until %s; damaged: %v", e.To, a.Damaged())
		}
		testcheck.NoError(t, a.Close())
		testcheck.NoError(t, os.Remove(a.path(past)))
		a = open(t, dir)
		wantOn(t, a, "", "")
		if len(a.Damaged()) != 3 {
			t.Errorf("damaged: %v", a.Damaged())
		}
		again := built(t, a, "a 가동 101\n", Options{ValidFrom: "2000-01-01"})
		if again.Version != present {
			t.Errorf("%+v, want version %s", again, present)
		}
		wantOn(t, a, "", present)
	})
}

// TestTimelineDamaged flips bits of timeline.json, and cuts it: what was before the last activation holds.
func TestTimelineDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := open(t, dir)
		before := built(t, a, "a 가동 100\n", Options{}).Version
		last := built(t, a, "a 가동 101\n", Options{}).Version
		testcheck.NoError(t, a.Close())
		path := filepath.Join(dir, timelineName)
		old, err := os.ReadFile(path + ".before")
		testcheck.NoError(t, err)
		whole, err := os.ReadFile(path)
		testcheck.NoError(t, err)
		try := func(data []byte, want string) {
			t.Helper()
			os.WriteFile(path, data, 0o600)
			os.WriteFile(path+".before", old, 0o600)
			a := open(t, dir)
			wantOn(t, a, "", want)
			if (len(a.Damaged()) > 0) != (want == before) {
				t.Errorf("damaged: %v", a.Damaged())
			}
			testcheck.NoError(t, a.Close())
		}
		try(whole, last)
		for at := 0; at < len(whole); at += 5 {
			try(whole[:at], before)
			whole[at] ^= 1 << (at % 8)
			try(whole, before)
			whole[at] ^= 1 << (at % 8)
		}
	})
}

func TestUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := open(t, dir)
		const text = "a 가동 100\n"
		version := built(t, a, text, Options{}).Version
		for name, try := range map[string]struct {
			o    Options
			text string
		}{
			"shorter than said": {Options{Bytes: int64(len(text)) + 1}, text},
			"longer than said":  {Options{Bytes: int64(len(text)) - 1}, text},
			"another digest":    {Options{SHA256: strings.Repeat("0", 64)}, text},
			"empty":             {Options{}, ""},
		} {
			if r, err := a.Add(strings.NewReader(try.text), try.o); !errors.Is(err, ErrUpload) {
				t.Errorf("%s: %+v, %v", name, r, err)
			}
		}
		broken := iotest.TimeoutReader(iotest.OneByteReader(strings.NewReader(text)))
		if _, err := a.Add(broken, Options{}); !errors.Is(err, ErrUpload) || !errors.Is(err, iotest.ErrTimeout) {
			t.Errorf("broken off: %v", err)
		}
		if _, err := a.Add(strings.NewReader(text), Options{ValidFrom: "tomorrow"}); !errors.Is(err, ErrDay) {
			t.Errorf("from tomorrow on: %v", err)
		}
		if _, err := (&upload{from: strings.NewReader(text), sum: sha256.New(), bytes: UploadBytesMax}).Read(make([]byte, 1)); !errors.Is(err, ErrLarge) {
			t.Errorf("too large: %v", err)
		}
		if files, err := os.ReadDir(filepath.Join(dir, uploadsDir)); err != nil || len(files) > 0 || len(a.Runs()) != 1 {
			t.Errorf("left: %v, %v, %+v", files, err, a.Runs())
		}
		wantOn(t, a, "", version)
		digest := a.Runs()[0].Options.SHA256
		if r := built(t, a, text, Options{Bytes: int64(len(text)), SHA256: strings.ToUpper(digest)}); r.State != Done || r.Version != version {
			t.Errorf("as said: %+v", r)
		}
	})
}

func TestOneProcess(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir)
	defer a.Close()
	if b, err := Open(Config{Dir: dir}); err == nil || !strings.Contains(fmt.Sprint(err), "another process") {
		t.Errorf("opened twice: %v, %v", b, err)
	}
}
