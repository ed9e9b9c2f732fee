package tidy

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(path.Join("../..", name))
	testcheck.NoError(t, err)
	return string(text)
}

// The rule does not apply to the services that "new" generates.
func TestFullServicesHaveThreeFiles(t *testing.T) {
	services := []string{"auth", "chat", "geo", "logs", "pay", "search"}
	small := rule(func(f file) []string {
		isSource := slices.Contains([]string{".go", ".html", ".css", ".js"}, path.Ext(f.name))
		isMain := path.Base(f.name) == "main.go" || path.Base(f.name) == "main_test.go"
		if slices.Contains(services, f.dir()) && isSource && !isMain {
			return []string{"belongs in a directory such as service or page"}
		}
		return nil
	})
	small.check(t, allFiles())
	small.wantProblems(t, file{name: "chat/http_test.go"}, "belongs in")
}

func TestDesignListsEveryInternalPackage(t *testing.T) {
	_, section, _ := strings.Cut(readText(t, "DESIGN.md"), "\n## Shared mechanisms\n")
	section, _, _ = strings.Cut(section, "\n## ")
	entries, err := fs.ReadDir(root, "internal")
	testcheck.NoError(t, err)
	for _, entry := range entries {
		if entry.IsDir() && !strings.Contains(section, "`"+entry.Name()+"`") {
			t.Errorf("DESIGN.md does not list %s under Shared mechanisms", entry.Name())
		}
	}
}
