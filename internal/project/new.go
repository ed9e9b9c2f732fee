package project

import (
	"embed"
	"errors"
	"fmt"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dongne/internal/gateway"
)

// example is a service like any other, which the tests here vet and test. What new writes is its text with another name and port.
//
//go:embed testdata/example
var example embed.FS

const examplePort = "8080"

func create(args []string, stdout io.Writer) error {
	if len(args) != 1 {
		return errors.New("want the name of the service, and nothing else: go run . new reviews")
	}
	name := args[0]
	if err := checkName(name); err != nil {
		return err
	}
	port := freePort()
	if err := writeService(name, port); err != nil {
		return err
	}
	fmt.Fprintf(stdout, `%s/ is a service: main.go, openapi.yaml, a page, and a test.

  go test ./%[1]s    tests it, and all that it answers against openapi.yaml
  go run ./%[1]s     runs it alone, on http://127.0.0.1:%d
  go run .%s     runs all services, with this one at http://127.0.0.1:8080/%[1]s/

docs/your-service.md goes on from here.
`, name, port, strings.Repeat(" ", len("/"+name)))
	return nil
}

// reserved are names that mean something else to Go, to git or to the gateway: its commands, and services that it treats in a way of
// their own, where this tree has them no more.
var reserved = []string{"vendor", "testdata", "internal", "data", "bin", "store", "new", "take", "auth", "chat", "geo", "logs", "search"}

// variableOwners maps a name to the service that already reads NAME_URL. The gateway would take
// that variable for the address of the new service.
var variableOwners = map[string]string{"messages": "auth", "purge": "photos"}

func checkName(name string) error {
	switch {
	case !regexp.MustCompile(`^[a-z]+$`).MatchString(name):
		return fmt.Errorf("%q: a name has letters from a to z alone, such as reviews", name)
	case token.IsKeyword(name):
		return fmt.Errorf("%s is a keyword of Go", name)
	}
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("there is a %s here already", name)
	}
	if owner := variableOwners[name]; owner != "" {
		return fmt.Errorf("%q is reserved: the gateway would read its address from %s, "+
			"which is a setting of %s; choose another name", name, gateway.Variable(name), owner)
	}
	if slices.Contains(reserved, name) || name == path.Base(module) || !gateway.ValidName(name) {
		return fmt.Errorf("%s is a name that the gateway, git or Go has for something else, or too long", name)
	}
	return nil
}

// freePort returns the first port from 8081 on that is no service's default.
func freePort() int {
	declaration := regexp.MustCompile(`serve\.Common\("\w+", (\d+)\)`)
	files, _ := filepath.Glob("*/main.go") // the patterns are valid
	examples, _ := filepath.Glob("examples/*/main.go")
	taken := map[string]bool{}
	for _, file := range append(files, examples...) {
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

// writeService copies the example to a new directory, with another name and default port.
func writeService(name string, port int) error {
	if err := os.Mkdir(name, 0o755); err != nil {
		return err
	}
	changed := strings.NewReplacer(
		module+"/", module+"/", // which may have the word too
		"example", name, "Example", strings.ToUpper(name[:1])+name[1:], examplePort, strconv.Itoa(port))
	files, _ := fs.Glob(example, "testdata/example/*") // embedded files are always there
	for _, file := range files {
		text, _ := example.ReadFile(file)
		err := os.WriteFile(filepath.Join(name, path.Base(file)), []byte(changed.Replace(string(text))), 0o644)
		if err != nil {
			return err
		}
	}
	return nil
}
