// Package terminal supports the services' command-line tools, such as "search load". It parses
// flags, sends requests to a running service, retries them, and displays progress.
//
// Start reading at Set, which lists a service's commands and dispatches to them. Each command
// receives a Command with the service's URL, the access token and the standard streams.
package terminal

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
)

// These are the exit codes. As with grep, code 1 means that the command ran but its result is
// negative, and code 2 means that it failed.
const (
	ExitOK         = 0
	ExitIncomplete = 1 // some input was rejected, or nothing was found
	ExitFailed     = 2
)

// Command is the environment in which a command runs.
type Command struct {
	Service        string // the name of the service, such as logs
	Usage          string // the help text for all of the service's commands
	Base, Token    string // the service's URL and the access token
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	Interactive  bool // Stdout is a terminal
	Colors       bool // Stdout supports colors
	ShowProgress bool // Stderr is a terminal that can show a progress bar

	Now   func() time.Time
	Sleep func(context.Context, time.Duration) error
}

// Func implements a command. It returns the exit code or an error.
type Func func(ctx context.Context, c *Command, args []string) (int, error)

// Set lists the commands of a service. They read the service's address from <SERVICE>_URL and an
// optional access token from <SERVICE>_TOKEN.
type Set struct {
	Service string
	Port    int // the local port to use if <SERVICE>_URL is unset
	Usage   string
	Funcs   map[string]Func
}

// Dispatch calls Run with the environment and standard streams of the process. It is a
// serve.Command. SIGINT and SIGTERM cancel the command's context.
func (s *Set) Dispatch(args []string) (exitCode int, handled bool) {
	if !s.hasCommand(args) {
		// Return before catching signals. The service is about to start, and a signal that was
		// caught here would never reach it.
		return ExitOK, false
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	_, exitCode = s.Run(ctx, args, os.Getenv, os.Stdin, os.Stdout, os.Stderr)
	return exitCode, true
}

func (s *Set) hasCommand(args []string) bool { return len(args) > 0 && s.Funcs[args[0]] != nil }

// Run runs the command that the first argument names, and returns its exit code. handled is false
// if the set has no such command.
func (s *Set) Run(
	ctx context.Context, args []string, getenv func(string) string, in io.Reader, stdout, stderr io.Writer,
) (handled bool, code int) {
	if !s.hasCommand(args) {
		return false, ExitOK
	}
	urlVariable := serve.ServiceVariable(getenv, s.Service, "URL")
	token := getenv(serve.ServiceVariable(getenv, s.Service, "TOKEN"))
	c := &Command{
		Service:      s.Service,
		Usage:        s.Usage,
		Token:        token,
		Stdin:        in,
		Stdout:       stdout,
		Stderr:       stderr,
		Interactive:  IsTerminal(stdout),
		Colors:       IsTerminal(stdout) && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb",
		ShowProgress: IsTerminal(stderr) && getenv("TERM") != "dumb",
		Now:          time.Now,
		Sleep:        wait.Sleep,
	}
	base, err := serve.ParseURL(cmp.Or(getenv(urlVariable), fmt.Sprintf("http://127.0.0.1:%d", s.Port)))
	if err != nil {
		err = fmt.Errorf("%s=%w", urlVariable, err)
	} else {
		c.Base = base.String()
		code, err = s.Funcs[args[0]](ctx, c, args[1:])
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		return true, ExitOK
	case err != nil:
		fmt.Fprintf(stderr, "%s: %v\n", s.Service, err)
		return true, ExitFailed
	}
	return true, code
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	devNull, err := os.Stat(os.DevNull) // /dev/null is a character device too, but not a terminal
	return err != nil || !os.SameFile(info, devNull)
}

// Parse parses flags that appear before, between or after the positional arguments, and returns the
// positional arguments.
func (c *Command) Parse(flags *flag.FlagSet, args []string) (rest []string, err error) {
	flags.SetOutput(c.Stderr)
	flags.Usage = func() {
		fmt.Fprint(c.Stderr, c.Usage, "\nFlags for "+flags.Name()+":\n")
		flags.PrintDefaults()
	}
	for len(args) > 0 {
		// The flag package would reject a dashed word such as -5 as an unknown flag. Pass it only
		// the arguments before the next dashed word. A dashed word that is the value of a flag does
		// not count.
		end := 0
		for end < len(args) && (!isDashedWord(args[end]) || end > 0 && takesValue(flags, args[end-1])) {
			end++
		}
		if err := flags.Parse(args[:end]); err != nil {
			return nil, err
		}
		parsed := end - flags.NArg()
		if parsed > 0 && args[parsed-1] == "--" {
			return append(rest, args[parsed:]...), nil
		}
		args = args[parsed:]
		if len(args) > 0 {
			rest, args = append(rest, args[0]), args[1:]
		}
	}
	return rest, nil
}

// isDashedWord reports whether an argument starts with a dash but is not a flag. Such an argument
// is a negative number or an excluded search term that is not ASCII, such as -부품.
func isDashedWord(arg string) bool {
	if len(arg) < 2 || arg[0] != '-' {
		return false
	}
	isDigit := '0' <= arg[1] && arg[1] <= '9'
	return isDigit || arg[1] >= utf8.RuneSelf
}

// takesValue reports whether arg is a flag whose value is the next argument.
func takesValue(flags *flag.FlagSet, arg string) bool {
	f := flags.Lookup(strings.TrimLeft(arg, "-"))
	if f == nil || arg[0] != '-' {
		return false
	}
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return !ok || !b.IsBoolFlag()
}
