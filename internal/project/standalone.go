package project

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"dongne/internal/gateway"
)

// standaloneGo is the oldest Go version that builds the standalone example.
const standaloneGo = "1.26"

const standaloneSummary = `Created the module %s in %s. It needs only the standard library. In that directory:

  go test ./...    test it
  go run .         run it at http://127.0.0.1:8000

Next, read main.go and README.md.
`

// writeStandalone writes the standalone example into dir as a separate module. The service is named
// after the last element of modulePath.
func writeStandalone(starter fs.FS, dir, modulePath string, stdout io.Writer) error {
	if err := errors.Join(checkModulePath(modulePath), checkTarget(dir)); err != nil {
		return err
	}
	oldName := path.Base(gateway.StandaloneExample)
	newName := path.Base(versionSuffix.ReplaceAllString(modulePath, ""))
	files := map[string]string{"go.mod": fmt.Sprintf("module %s\n\ngo %s\n", modulePath, standaloneGo)}
	const root = gateway.StandaloneExample
	err := fs.WalkDir(starter, root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(starter, name)
		files[strings.TrimPrefix(name, root+"/")] = strings.ReplaceAll(string(text), oldName, newName)
		return err
	})
	if err != nil {
		return fmt.Errorf("this program was built without the standalone example: %w", err)
	}
	if err := writeFiles(dir, files); err != nil {
		return err
	}
	fmt.Fprintf(stdout, standaloneSummary, modulePath, dir)
	return nil
}
