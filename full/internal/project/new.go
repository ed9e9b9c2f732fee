package project

import (
	"embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/terminal"
)

// example is the template for the "new" command. It is an ordinary service, which the system tests
// build and test.
//
//go:embed testdata/example
var example embed.FS

// These are the service name and the port in the template. The two strings have no other meaning in
// its text, so it is safe to replace every occurrence.
const (
	exampleName = "example-service"
	examplePort = "18080"
)

const newUsage = `Usage: go run . new NAME

Writes a service into the directory NAME of this module. The service creates, reads, updates and
deletes items, and the gateway serves it under /NAME/. NAME has up to 32 lowercase letters, digits
and hyphens, and starts with a letter: reviews, user-profile, oauth2.

See docs/your-service.md.
`

const newSummary = `Created %[1]s/ with main.go, handlers.go, openapi.yaml, a page and tests.

  go test ./%[1]s          test it, and check its responses against openapi.yaml
  go run ./%[1]s -demo     run it at http://127.0.0.1:%[2]d, with an API reference at /docs
  go run . -demo %[1]s     run it behind the gateway, at http://127.0.0.1:8080/%[1]s/

Next, read docs/your-service.md.
`

// runNew runs the "new" command. For -h, it prints the usage and returns flag.ErrHelp.
func runNew(args []string, stdout io.Writer) error {
	var help strings.Builder
	command := terminal.Command{Usage: newUsage, Stderr: &help}
	names, err := command.Parse(flag.NewFlagSet("new", flag.ContinueOnError), args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, help.String())
		return err
	}
	if err != nil {
		return fmt.Errorf("%w (see new -h)", err)
	}
	if len(names) != 1 {
		return errors.New("want one NAME (see new -h)")
	}
	return createService(names[0], stdout)
}

// createService writes a service into the current directory, and prints the next steps.
func createService(name string, stdout io.Writer) error {
	if err := requireCheckout(); err != nil {
		return err
	}
	if err := checkName(name); err != nil {
		return err
	}
	port := nextDefaultPort()
	if err := writeFiles(name, renderTemplate(name, port)); err != nil {
		return err
	}
	fmt.Fprintf(stdout, newSummary, name, port)
	return nil
}

// writeFiles creates dir with the given texts, by file name. If a write fails, it removes dir.
func writeFiles(dir string, texts map[string]string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for name, text := range texts {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return errors.Join(err, os.RemoveAll(dir))
		}
	}
	return nil
}

// nextDefaultPort returns the lowest port, starting at 8081, that no service has as its default.
func nextDefaultPort() int {
	declaration := regexp.MustCompile(`serve\.Common\([^,()]+, (\d+)\)`)
	files, _ := filepath.Glob("*/*.go") // the patterns are valid
	builtIn, _ := filepath.Glob("*/service/*.go")
	examples, _ := filepath.Glob("examples/*/*.go")
	taken := map[string]bool{}
	for _, file := range slices.Concat(files, builtIn, examples) {
		text, _ := os.ReadFile(file) // an unreadable service cannot run either
		for _, m := range declaration.FindAllSubmatch(text, -1) {
			taken[string(m[1])] = true
		}
	}
	port := 8081
	for taken[strconv.Itoa(port)] {
		port++
	}
	return port
}

// renderTemplate returns the template's files by name, for a service with the given name and port.
func renderTemplate(name string, port int) map[string]string {
	replacer := strings.NewReplacer(
		// The first pair replaces the module's import prefix with itself. The later pairs then
		// cannot change the prefix, even if it contains the template's name.
		`"`+module+"/", `"`+module+"/",
		exampleName, name,
		capitalize(exampleName), capitalize(name),
		examplePort, strconv.Itoa(port),
	)
	files := map[string]string{}
	paths, _ := fs.Glob(example, "testdata/example/*") // embedded files can always be read
	for _, file := range paths {
		text, _ := example.ReadFile(file)
		files[path.Base(file)] = replacer.Replace(string(text))
	}
	return files
}

func capitalize(name string) string { return strings.ToUpper(name[:1]) + name[1:] }
