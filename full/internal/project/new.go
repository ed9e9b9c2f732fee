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

const newUsage = `Usage:
  go run . new NAME
  go run . new -standalone DIR -module PATH [-from SERVICE]
  go run . new -update DIR

The first form writes a service into the directory NAME of this checkout. The service creates, reads,
updates and deletes items, and the gateway serves it under /NAME/. NAME has up to 32 lowercase
letters, digits and hyphens, and starts with a letter: reviews, user-profile, oauth2.

The second form writes a one-file service as a separate module that needs only the standard library.
With -from, that file is the starter of auth, chat, geo, logs, pay or search.
With -from all, the module has all six, a gateway that serves them at one URL, and a test harness.
This form needs no checkout: dongne new -standalone hello -module example.com/you/hello

The third form merges this release into such a module, as one git commit. It needs no checkout either,
and the module's file .dongne-base has the options that created it.

See docs/your-service.md, and docs/upgrade-starters.md for updates.
`

const newSummary = `Created %[1]s/ with main.go, handlers.go, openapi.yaml, a page and tests.

  go test ./%[1]s    test it, and check its responses against openapi.yaml
  go run ./%[1]s     run it at http://127.0.0.1:%[2]d, with an API reference at /docs
  go run . %[1]s     run it behind the gateway, at http://127.0.0.1:8080/%[1]s/

Next, read docs/your-service.md.
`

// runNew runs the "new" command.
func runNew(args []string, embedded fs.FS, stdout io.Writer) error {
	flags := flag.NewFlagSet("new", flag.ContinueOnError)
	dir := flags.String("standalone", "", "write a separate module into the `directory`")
	modulePath := flags.String("module", "", "module `path` for -standalone, such as example.com/you/notes")
	from := flags.String("from", "", "with -standalone, copy the starter of this `service`, such as chat, or all")
	copyDir := flags.String("update", "", "merge this release into the module in the `directory`")
	names, err := parseArgs(flags, newUsage, args, stdout)
	switch {
	case err != nil:
		return err
	case *copyDir != "" && (*dir != "" || len(names) > 0):
		return errors.New("-update accepts one directory, and no -standalone")
	case *copyDir != "":
		return newUpdate(flags, *copyDir, func(dir string, options []string) error {
			return runNew(append(options, "-standalone", dir), embedded, io.Discard)
		}).run(stdout)
	case *dir != "" && *modulePath != "" && len(names) == 0:
		return writeStandalone(embedded, *dir, *modulePath, *from, stdout)
	case *dir == "" && *modulePath == "" && *from == "" && len(names) == 1:
		return createService(names[0], stdout)
	}
	return errors.New("want either NAME, -update DIR, or -standalone DIR -module PATH (see new -h)")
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
