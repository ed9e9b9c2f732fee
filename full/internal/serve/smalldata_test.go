package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestRejectSmallData(t *testing.T) {
	const record = "0123abcd {}\n"
	for _, c := range []struct{ program, file, text, command string }{
		{"chat", "journal", "", "go run ./chat"},
		{"logs", "000000000000020.journal", "0123abcd [{}]\n", "go run ./logs"},
		{"reviews", "journal", record, "go run ./SERVICE"},
		{"gateway", "pay/journal", record, "go run ."},
		{"chat", "auth/journal", record, "go run ."},

		{"reviews", "journal", "the service's own format", ""},
		{"logs", "journal/00000000000000000001.log", record, ""},
		{"gateway", "logs/journal/writer", "", ""},
		{"gateway", "dongne/auth/journal", record, ""},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.file)
		testcheck.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testcheck.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
		err := RejectSmallData(c.program, dir)
		if (err == nil) != (c.command == "") || err != nil && !strings.Contains(err.Error(), c.command+`"`) {
			t.Errorf("RejectSmallData(%q) with %s = %v, want the command %q", c.program, c.file, err, c.command)
		}
	}
}
