package topic

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"dongne/internal/testutil/testcheck"
)

// One topic is damaged: the others are served, and it is named instead of made anew.
func TestDamagedTopic(t *testing.T) {
	g := start(t)
	for _, topic := range []string{"sound", "bad"} {
		for _, body := range []string{`{"m":"one"}`, `{"m":"two"}`, `{"m":"three"}`} {
			g.Post("/queue/"+topic, body).Want(200)
		}
	}
	g.stop()
	files, _ := filepath.Glob(filepath.Join(g.dir, "topics", "bad@*", "*.log"))
	data, err := os.ReadFile(files[0])
	at := bytes.Index(data, []byte("two"))
	if err != nil || at < 0 {
		t.Fatal(at, err)
	}
	data[at] ^= 1
	testcheck.NoError(t, os.WriteFile(files[0], data, 0o600))
	g.open()
	g.wantValues("/queue/sound", `{"m":"one"}`, `{"m":"two"}`, `{"m":"three"}`)
	g.Get("/queue/bad").WantProblem(503, "topic-damaged")
	g.Post("/queue/bad", `{}`).WantProblem(503, "topic-damaged")
	g.Put("/queue/bad", `{"partitions":2}`).WantProblem(503, "topic-damaged")
}
