// Package project implements the gateway's command "new", which generates a service from a template
// in a checkout. Start reading at runNew.
package project

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"

	"dongne/full/internal/gateway"
)

// Help is the help text for [Command].
const Help = `This command writes code in a checkout (add -h for details):

  new NAME    create a service from a template, in the directory NAME`

// module is the path of this Go module. It is not a constant, because users may rename the module.
var module = strings.TrimSuffix(reflect.TypeFor[gateway.Gateway]().PkgPath(), "/internal/gateway")

// Command is the serve.Command for "new".
func Command(args []string) (exitCode int, handled bool) {
	if len(args) == 0 || args[0] != "new" {
		return 0, false
	}
	err := runNew(args[1:], os.Stdout)
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "new:", err)
		return 1, true
	}
	return 0, true
}

// requireCheckout returns an error unless the current directory is the root of this module's
// source.
func requireCheckout() error {
	text, err := os.ReadFile("go.mod")
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("there is no go.mod here: run the command in the directory of the module %s", module)
	}
	if err == nil && !regexp.MustCompile(`(?m)^module `+regexp.QuoteMeta(module)+`$`).Match(text) {
		return fmt.Errorf("this is another module: run the command in the directory of the module %s", module)
	}
	return err
}
