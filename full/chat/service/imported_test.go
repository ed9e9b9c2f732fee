package service

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
)

// A storedImport is the content of a shared store with two shards. The store's first data was
// imported from a node that used files. Its room has the messages "first" and "second" from before
// that import, and then "third".
type storedImport struct {
	Room     string
	Position string // a stream position after the first message
	Settings map[string]string
	Logs     map[string][][]byte
}

func readStoredImport(t *testing.T) (stored storedImport) {
	text, err := os.ReadFile("../testdata/imported.json")
	testcheck.NoError(t, err)
	testcheck.NoError(t, json.Unmarshal(text, &stored))
	return stored
}

// write writes the content to the empty store that location selects.
func (stored storedImport) write(t *testing.T, location string) {
	s, err := store.Open(location, t.TempDir(), "chat")
	testcheck.NoError(t, err)
	for name, value := range stored.Settings {
		_, err := s.Setting(t.Context(), name, value)
		testcheck.NoError(t, err)
	}
	for name, slots := range stored.Logs {
		log, _, err := s.Log(t.Context(), name)
		testcheck.NoError(t, err)
		for i, data := range slots {
			_, err := log.Create(t.Context(), uint64(i+1), data)
			testcheck.NoError(t, err)
		}
		testcheck.NoError(t, log.Close())
	}
}

func TestStoredImport(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	simulate(t, func(t *testing.T, c *cluster) {
		stored := readStoredImport(t)
		stored.write(t, etcd.Store)
		c.env["STORE"] = etcd.Store
		c.env["SHARDS"] = "2"
		junho := c.start("n1").as("junho", "n1")
		junho.wantTexts(stored.Room, "first second third")
		s := junho.stream(stored.Position)
		if got := s.nextMessage().Text + " " + s.nextMessage().Text; got != "second third" {
			t.Errorf("the resumed stream has the messages %q, want second and third", got)
		}
	})
}

// TestIncompleteImport checks that a node refuses to start if the log with the imported messages is
// missing.
func TestIncompleteImport(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	simulate(t, func(t *testing.T, _ *cluster) {
		stored := readStoredImport(t)
		delete(stored.Logs, "imported")
		stored.write(t, etcd.Store)
		env := map[string]string{"STORE": etcd.Store, "SHARDS": "2", "DATA_DIR": t.TempDir()}
		config, err := ReadConfig(environment(env), io.Discard)
		testcheck.NoError(t, err)
		if _, err := Open(t.Context(), config); !errors.Is(err, sharedlog.ErrDamaged) {
			t.Errorf("open returned the error %v, want ErrDamaged", err)
		}
	})
}
