// Package project has two commands of the gateway: new writes a service to start from, and take copies services into a module of
// one's own. Both need the checkout, and Go.
package project

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"regexp"
	"strings"

	"dongne/internal/gateway"
)

// Help says what Dispatch understands.
const Help = `In a checkout of its source it also has two commands:

  new NAME                                 writes a service to start from into the folder NAME
  take DIR -module PATH -services A,B      copies services, and what they need, into a module of one's own`

// module is the path of this module, whatever it is called now.
var module = strings.TrimSuffix(reflect.TypeFor[gateway.Gateway]().PkgPath(), "/internal/gateway")

// Dispatch is the serve.Command that runs new and take.
func Dispatch(args []string) (exitCode int, handled bool) {
	commands := map[string]func(args []string, stdout io.Writer) error{"new": create, "take": take}
	if len(args) == 0 || commands[args[0]] == nil {
		return 0, false
	}
	err := checkout()
	if err == nil {
		err = commands[args[0]](args[1:], os.Stdout)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", args[0], err)
		return 1, true
	}
	return 0, true
}

// checkout returns nil if the current folder is the root of this module's source.
func checkout() error {
	text, err := os.ReadFile("go.mod")
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("there is no go.mod here: start it at the root of a checkout of %s", module)
	}
	if err == nil && !regexp.MustCompile(`(?m)^module `+regexp.QuoteMeta(module)+`$`).Match(text) {
		return fmt.Errorf("this is another module: start it at the root of a checkout of %s", module)
	}
	return err
}
