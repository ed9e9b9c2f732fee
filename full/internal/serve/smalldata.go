package serve

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// smallServices are the services that the repository's root module has too, under the same names.
var smallServices = []string{"auth", "chat", "geo", "logs", "pay", "search"}

// smallJournalStart matches the first bytes of a small service's journal, which is empty or starts
// with a checksum and JSON.
var smallJournalStart = regexp.MustCompile(`^$|^[0-9a-f]{8} [{[]`)

// RejectSmallData fails if dir has the data of a service or of the gateway in the repository's root
// module, which this module would ignore. The argument program is the caller's name.
func RejectSmallData(program, dir string) error {
	if file := findSmallJournal(dir); file != "" {
		if !slices.Contains(smallServices, program) {
			program = "SERVICE"
		}
		return smallDataError(file, dir, "go run ./"+program)
	}
	for _, service := range smallServices {
		if file := findSmallJournal(filepath.Join(dir, service)); file != "" {
			return smallDataError(file, dir, "go run .")
		}
	}
	return nil
}

func smallDataError(file, dir, command string) error {
	absolute, _ := filepath.Abs(dir)
	return fmt.Errorf("DATA_DIR: %s is from the small services; to use that data, run %q in the "+
		"repository's top directory with DATA_DIR=%s, or else move it away", file, command, absolute)
}

// findSmallJournal returns the path of a small service's journal in dir, or "" if it has none.
func findSmallJournal(dir string) string {
	for _, pattern := range []string{"journal", "[0-9]*.journal"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			if path := filepath.Join(dir, name); isSmallJournal(path) {
				return path
			}
		}
	}
	return ""
}

// isSmallJournal checks the content, because a service of this module may use the same name.
func isSmallJournal(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	start, err := io.ReadAll(io.LimitReader(file, 10)) // this fails for a directory
	return err == nil && smallJournalStart.Match(start)
}
