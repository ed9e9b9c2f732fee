package project

import (
	"errors"
	"fmt"
	"go/format"
	"io"
	"io/fs"
	"path"
	"strings"

	"dongne/full/internal/gateway"
)

// standaloneGo is the oldest Go version that builds the standalone example and the starters.
const standaloneGo = "1.26"

const standaloneSummary = `Created the module %s in %s. It needs only the standard library. In that directory:

  go test ./...    test it
  %-16s run it at http://127.0.0.1:%s

Commit .dongne-base with your code, so that you can get later fixes; see "Updates" in README.md.
Next, read %s and README.md.
`

// writeStandalone writes a separate module into dir. It has the starter of the service from, all
// starters if from is "all", or the standalone example if from is empty. The program is named after
// the last element of modulePath.
func writeStandalone(embedded fs.FS, dir, modulePath, from string, stdout io.Writer) error {
	if err := errors.Join(checkModulePath(modulePath), checkTarget(dir)); err != nil {
		return err
	}
	name := path.Base(versionSuffix.ReplaceAllString(modulePath, ""))
	files := fileSet{}
	// Without the patch number, an older Go tries to download a toolchain that does not exist
	// (https://go.dev/issue/62278).
	files.put("go.mod", fmt.Sprintf("module %s\n\ngo %s.0\n", modulePath, standaloneGo))
	err := files.addRenamed(embedded, gateway.StandaloneExample, ".", name)
	if err != nil {
		return fmt.Errorf("this program was built without the standalone example: %w", err)
	}
	port := "8000"
	if from != "" {
		port, err = addStarter(files, embedded, from, name)
		if err != nil {
			return err
		}
		for _, file := range files.names() {
			if path.Base(file) == "README.md" {
				files.detachStarter(path.Dir(file), modulePath)
			}
		}
	}
	if err := files.addOrigin(name); err != nil {
		return err
	}
	origin := newRecord("new", "-module", modulePath, "-from", from)
	if err := files.writeCopy(dir, origin, func() error { return nil }); err != nil {
		return err
	}
	command, source := "go run .", "main.go"
	if from == "all" {
		command, source = "go run . -demo", "shop.go"
	}
	fmt.Fprintf(stdout, standaloneSummary, modulePath, dir, command, port, source)
	return nil
}

// addRenamed adds the contents of an embedded directory to the set, under target. In their text,
// it replaces the directory's name with newName.
func (files fileSet) addRenamed(embedded fs.FS, dir, target, newName string) error {
	return fs.WalkDir(embedded, dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(embedded, name)
		text = []byte(strings.ReplaceAll(string(text), path.Base(dir), newName))
		if err == nil && isGo(name) {
			text, err = format.Source(text) // the name's length affects the alignment of comments
		}
		files.put(path.Join(target, strings.TrimPrefix(name, dir)), string(text))
		return err
	})
}
