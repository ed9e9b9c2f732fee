package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dongne/full/examples/photos/album"
	"dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

type fullBucket struct{ bucket.Bucket }

func (fullBucket) Put(context.Context, string, []byte, bucket.When) (string, error) {
	return "", &os.PathError{Op: "write", Path: "photo", Err: syscall.ENOSPC}
}

func TestFullDisk(t *testing.T) {
	getenv := environment(t.TempDir())
	c, err := readConfig(getenv)
	testcheck.NoError(t, err)
	a, err := album.Open(t.Context(), getenv, fullBucket{}, c.engine, t.TempDir(), c.cacheBytes)
	testcheck.NoError(t, err)
	defer a.Close()
	handler, err := serve.New(t.Context(), getenv, io.Discard, service(a, c.purger))
	testcheck.NoError(t, err)
	client := servetest.Serve(t, servetest.Contract(t, "photos", openapi, handler))
	client.As("minji").Post("/photos", photo(t, 20, 10, 50), "Content-Type", "image/jpeg").
		WantProblem(507, "disk-full")
}

// The first start replays a release's journal, and the second loads a snapshot.
func TestStoredSurvivesSnapshot(t *testing.T) {
	for _, want := range []struct {
		release, id string
		status      int
	}{
		{"33e86fe", "85814c40d666cd87d0f098ebfce22175", 200},
		{"69627d4", "85814c40d666cd87d0f098ebfce22175", 410},
		{"52a2603a", "fe7ba1e8e1c9643071d79a61f9d8381a", 200},
		{"52a2603a", "569c1279f1a0dd013dcf759df976859d", 404}, // hidden
		{"c12b911c", "518d128db2f740dde6c3abb648d3ab5e", 200},
		{"c12b911c", "166396e1f1e5709f5ec7c0a2e748dda8", 410},
	} {
		dir := servetest.Stored(t, filepath.Join("testdata", want.release+".tar.gz"))
		for range 2 {
			c, stop := start(t, dir)
			c.Get("/photos/" + want.id).Want(want.status)
			testcheck.NoError(t, stop())
		}
	}
}

// TestStoredSnapshot opens the data of release 0.5.0, which has format 2. Minji and junho uploaded
// the same photo, another photo of minji was hidden, and a third one was deleted with its uploader's
// account. All that is in the snapshot. The log repeats it with other photos, and has a deletion
// that was rejected.
func TestStoredSnapshot(t *testing.T) {
	dir := servetest.Stored(t, "testdata/c12b911c.tar.gz")
	c, stop := start(t, dir)
	for _, ids := range []struct{ shared, hidden, deleted string }{
		{
			shared:  "518d128db2f740dde6c3abb648d3ab5e",
			hidden:  "308dcd93b9f9cd2c61760d54888f87de",
			deleted: "6dd0b35c021bc893c80bf052c5797d15",
		},
		{
			shared:  "e650991087e5646dc539478e478987f1",
			hidden:  "1d1d7afbbbded100a1171d224788ec73",
			deleted: "166396e1f1e5709f5ec7c0a2e748dda8",
		},
	} {
		shared, hidden := "/photos/"+ids.shared, "/photos/"+ids.hidden
		c.As("minji").Delete(shared).Want(204)
		wantSize(c.Get(shared), 20, 10)
		c.As("junho").Delete(shared).Want(204)
		c.Get(shared).WantProblem(410, "photo-deleted")

		c.Get(hidden).WantProblem(404, "photo-unknown")
		c.Delete(hidden + "/uploaders/minji/hidden").Want(204)
		wantSize(c.Get(hidden+"/160"), 20, 10)
		c.Get("/photos/"+ids.deleted).WantProblem(410, "photo-deleted")
	}
	testcheck.NoError(t, stop())

	getenv := environment(dir)
	config, err := readConfig(getenv)
	testcheck.NoError(t, err)
	a, err := openAlbum(t.Context(), getenv, config)
	testcheck.NoError(t, err)
	defer a.Close()
	const want = "29-1798671804000"
	if got, err := a.Position(t.Context()); got != want {
		t.Errorf("Position() = %q, %v; want %q", got, err, want)
	}
}
