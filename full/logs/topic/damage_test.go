package topic

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// A damaged topic must be reported instead of recreated, and the other topics must still work.
func TestDamagedTopicIsReportedAndOthersWork(t *testing.T) {
	srv := startServer(t)
	for _, topic := range []string{"sound", "bad"} {
		for _, body := range []string{`{"m":"one"}`, `{"m":"two"}`, `{"m":"three"}`} {
			srv.Post("/queue/"+topic, body).Want(200)
		}
	}
	srv.stop()
	files, _ := filepath.Glob(filepath.Join(srv.dir, "topics", "bad@*", "*.log"))
	data, err := os.ReadFile(files[0])
	offset := bytes.Index(data, []byte("two"))
	if err != nil || offset < 0 {
		t.Fatalf("looking for the second message in the log: offset %d, error %v", offset, err)
	}
	data[offset] ^= 1
	testcheck.NoError(t, os.WriteFile(files[0], data, 0o600))
	srv.open()
	srv.wantValues("/queue/sound", `{"m":"one"}`, `{"m":"two"}`, `{"m":"three"}`)
	srv.Get("/queue/bad").WantProblem(503, "topic-damaged")
	srv.Post("/queue/bad", `{}`).WantProblem(503, "topic-damaged")
	srv.Put("/queue/bad", `{"partitions":2}`).WantProblem(503, "topic-damaged")
}
