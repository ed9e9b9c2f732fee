// Package project implements two commands of the gateway. The "new" command generates a service
// from a template, and the "take" command copies services into a separate module. Both must run in
// a checkout, except for "new -standalone" and "new -update". With -update, each merges its output
// into a module that it has written earlier; start reading that at update.go.
package project

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"reflect"
	"regexp"
	"strings"

	"dongne/full/internal/gateway"
	"dongne/full/internal/serve"
	"dongne/full/internal/terminal"
)

// Help is the help text for the commands that [Command] handles.
const Help = `These commands write code (add -h for details). Only the first two work without a checkout:

  new -standalone DIR -module PATH       create a one-file service as a separate module;
                                         add -from chat for a small chat, or -from all for a system
  new -update DIR                        merge this release into such a module
  new NAME                               create a service from a template, in the directory NAME
  take DIR -module PATH -services A,B    copy services and their dependencies into a separate module
  take -update DIR                       merge this checkout into such a copy`

// module is the path of this Go module. It is not a constant, because users may rename the module.
var module = strings.TrimSuffix(reflect.TypeFor[gateway.Gateway]().PkgPath(), "/internal/gateway")

// Command returns the handler of the "new" and "take" commands. The file system must contain the
// directory gateway.StandaloneExample and the starters, which "new -standalone" copies.
func Command(embedded fs.FS) serve.Command {
	return func(args []string) (exitCode int, handled bool) {
		if len(args) == 0 {
			return 0, false
		}
		var err error
		switch args[0] {
		case "new":
			err = runNew(args[1:], embedded, os.Stdout)
		case "take":
			err = runTake(args[1:], os.Stdout)
		default:
			return 0, false
		}
		if err != nil && !errors.Is(err, flag.ErrHelp) {
			fmt.Fprintf(os.Stderr, "%s: %v\n", args[0], err)
			return 1, true
		}
		return 0, true
	}
}

// parseArgs parses the flags, which can be anywhere in args, and returns the other arguments. For
// -h it prints the usage and returns flag.ErrHelp.
func parseArgs(flags *flag.FlagSet, usage string, args []string, stdout io.Writer) ([]string, error) {
	var help strings.Builder
	command := terminal.Command{Usage: usage, Stderr: &help}
	positional, err := command.Parse(flags, args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, help.String())
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w (see %s -h)", err, flags.Name())
	}
	return positional, nil
}

// requireCheckout returns an error unless the current directory is the root of this module's
// source.
func requireCheckout() error {
	text, err := os.ReadFile("go.mod")
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("there is no go.mod here: run the command at the root of a checkout of %s", module)
	}
	if err == nil && !regexp.MustCompile(`(?m)^module `+regexp.QuoteMeta(module)+`$`).Match(text) {
		return fmt.Errorf("this is another module: run the command at the root of a checkout of %s", module)
	}
	return err
}
