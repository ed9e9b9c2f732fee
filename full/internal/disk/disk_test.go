package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	errFailed := errors.New("failed")
	for _, c := range []struct {
		options     Options
		tempPattern string // matches the name of the temporary file
		data        string
		writeErr    error // returned by the function that writes the data
		wantErr     error
		wantContent string
	}{
		// The cases run in order on the same file.
		{
			options: Options{Rename: os.Link}, tempPattern: "state.tmp",
			data: "first", wantContent: "first",
		},
		{ // os.Link fails, because the file now exists
			options: Options{Rename: os.Link}, tempPattern: "state.tmp",
			data: "second", wantErr: fs.ErrExist, wantContent: "first",
		},
		{
			options: Options{Suffix: ".new"}, tempPattern: "state.new",
			data: "third", writeErr: errFailed, wantErr: errFailed, wantContent: "first",
		},
		{
			options: Options{Unique: true}, tempPattern: "state-?*.tmp",
			data: "4", wantContent: "4",
		},
	} {
		err := Write(path, c.options, func(f *os.File) error {
			if ok, _ := filepath.Match(c.tempPattern, filepath.Base(f.Name())); !ok {
				t.Errorf("the temporary file is %s, want %s", f.Name(), c.tempPattern)
			}
			f.WriteString(c.data)
			return c.writeErr
		})
		got, _ := os.ReadFile(path)
		files, _ := filepath.Glob(path + "*")
		if !errors.Is(err, c.wantErr) || string(got) != c.wantContent || len(files) != 1 {
			t.Errorf("Write of %q = %v, with the content %q and the files %v; want %v, %q and one file",
				c.data, err, got, files, c.wantErr, c.wantContent)
		}
	}
}

func TestWriteFileAfterCrash(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	os.WriteFile(path+".tmp", []byte("left by a crash"), 0o600)
	err := WriteFile(path, []byte("new"), Options{})
	if got, _ := os.ReadFile(path); err != nil || string(got) != "new" {
		t.Errorf("WriteFile returned %v and left the content %q, want \"new\"", err, got)
	}
}

func TestMkdirAll(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b") + "/"
	err := errors.Join(MkdirAll(dir, 0o700), MkdirAll(dir, 0o700), WriteFile(dir+"file", nil, Options{}))
	if err != nil {
		t.Fatal(err)
	}
	if MkdirAll(dir+"file", 0o700) == nil {
		t.Error("MkdirAll of an existing file = nil, want an error")
	}
}

func TestLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "LOCK")
	for range 2 { // the second iteration shows that Close has released the lock
		f, err := Lock(path, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Lock(path, 0o600); err != ErrLocked {
			t.Errorf("second Lock = %v, want ErrLocked", err)
		}
		f.Close()
	}
}
