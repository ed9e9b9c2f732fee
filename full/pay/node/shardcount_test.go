package node_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/pay/node"
)

// commands are the three ways to open a ledger.
var commands = map[string]func(*testing.T, node.Config) error{
	"verify": func(t *testing.T, c node.Config) error {
		return node.Verify(t.Context(), c, io.Discard)
	},
	"export": func(t *testing.T, c node.Config) error {
		return node.Export(t.Context(), c, io.Discard)
	},
	"start": func(t *testing.T, c node.Config) error {
		n, err := node.Open(t.Context(), c)
		if err != nil {
			return err
		}
		return n.Close()
	},
}

// createLedger returns the directory of a stopped ledger with two shards, without the given paths.
func createLedger(t *testing.T, lost ...string) string {
	t.Helper()
	dir := t.TempDir()
	c := openBank(t, config(dir, 2))
	c.do(moveRequest("cash", "a", 100))
	c.stop()
	for _, name := range lost {
		must(t, os.RemoveAll(filepath.Join(dir, name)))
	}
	return dir
}

func wantStoredShards(t *testing.T, dir, want string) {
	t.Helper()
	got, err := os.ReadFile(filepath.Join(dir, "settings/shards"))
	if err != nil || string(got) != want {
		t.Errorf("settings/shards = %q, %v; want %q", got, err, want)
	}
}

func TestLostShardCountRejectsAnotherNumber(t *testing.T) {
	for _, lost := range [][]string{
		{"settings/shards"},
		{"settings", "history"},
		{"settings", "history", "shard-0"},
		{"settings", "shard-1"}, // Only its history shows the second shard.
	} {
		dir := createLedger(t, lost...)
		path := filepath.Join(dir, "settings/shards")
		for name, run := range commands {
			for _, shards := range []int{1, 3} {
				err := run(t, config(dir, shards))
				if err == nil || !strings.Contains(err.Error(), path+" is missing") {
					t.Errorf("without %q, %s with SHARDS=%d = %v, want an error that names %s",
						lost, name, shards, err, path)
				}
				if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
					t.Fatalf("without %q, %s with SHARDS=%d stored a number", lost, name, shards)
				}
			}
		}
	}
}

func TestLostShardCountAcceptsTheRightNumber(t *testing.T) {
	for name, run := range commands {
		t.Run(name, func(t *testing.T) {
			dir := createLedger(t, "settings/shards")
			shard := os.DirFS(filepath.Join(dir, "shard-1"))
			must(t, os.CopyFS(filepath.Join(dir, "shard-2.old"), shard))
			must(t, os.Mkdir(filepath.Join(dir, "shard-2"), 0o755))
			must(t, run(t, config(dir, 2)))
			wantStoredShards(t, dir, "2")

			c := openNode(t, config(dir, 2))
			defer c.stop()
			if got := c.balances("a")["a"]; got != "100" {
				t.Errorf("the balance is %s, want 100", got)
			}
		})
	}
}

func TestStoredShardCountOutweighsTheDirectories(t *testing.T) {
	// A first start stores the number before it creates the logs, so a crash can leave only some.
	interrupted := t.TempDir()
	openNode(t, config(interrupted, 2)).stop()
	for _, name := range []string{"shard-1", "history", "webhooks", "settings/plain-webhook-ids"} {
		must(t, os.RemoveAll(filepath.Join(interrupted, name)))
	}
	openBank(t, config(interrupted, 2)).verify()

	dir := createLedger(t)
	must(t, os.CopyFS(filepath.Join(dir, "shard-2"), os.DirFS(filepath.Join(dir, "shard-1"))))
	for name, run := range commands {
		if err := run(t, config(dir, 2)); err != nil {
			t.Errorf("%s with a leftover log = %v, want nil", name, err)
		}
	}
}

func TestDamagedShardCountIsReported(t *testing.T) {
	dir := createLedger(t)
	path := filepath.Join(dir, "settings/shards")
	for _, content := range []string{"", "\x00", "0", "65", "2\n"} {
		must(t, os.WriteFile(path, []byte(content), 0o644))
		for name, run := range commands {
			err := run(t, config(dir, 2))
			if err == nil || !strings.Contains(err.Error(), "delete "+path) {
				t.Errorf("%s with the number %q = %v, want an error that names the file", name, content, err)
			}
		}
		wantStoredShards(t, dir, content)
	}
}
