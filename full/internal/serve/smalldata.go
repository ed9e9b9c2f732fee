package serve

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// smallServices are the services that the repository's root module has too, under the same names.
var smallServices = []string{"auth", "chat", "geo", "logs", "pay", "search"}

// RejectSmallData fails if dir has the data of a program in the repository's root module, which
// this module would ignore. The program is "gateway" or a service's name. A service that the root
// lacks may name its files freely, so it always passes.
func RejectSmallData(program, dir string) error {
	var dirs []string
	command := "go run ./" + program
	switch {
	case slices.Contains(smallServices, program):
		dirs = []string{dir}
	case program == "gateway":
		command = "go run ."
		for _, service := range smallServices {
			dirs = append(dirs, filepath.Join(dir, service))
		}
	}
	for _, serviceDir := range dirs {
		if file := findSmallJournal(serviceDir); file != "" {
			return fmt.Errorf("DATA_DIR: %s is from the small services; use that data with %q "+
				"in the repository's top directory, or set another DATA_DIR", file, command)
		}
	}
	return nil
}

// findSmallJournal returns the path of a small service's journal in dir, or "" if it has none.
func findSmallJournal(dir string) string {
	for _, pattern := range []string{"journal", "[0-9]*.journal"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			path := filepath.Join(dir, name)
			info, err := os.Stat(path)
			if err == nil && !info.IsDir() { // In this module, "journal" is a directory.
				return path
			}
		}
	}
	return ""
}
