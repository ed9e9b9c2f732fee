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

	"dongne/internal/serve"
	"dongne/internal/wait"
)

// Exit codes. As with grep, 1 is a result.
const (
	ExitOK         = 0
	ExitIncomplete = 1 // some of it was rejected; nothing was found
	ExitFailed     = 2
)

// Command is what a command has from outside.
type Command struct {
	Service        string // that it asks, such as logs
	Usage          string // of all commands of the service
	Base, Token    string // where the service is, and what it wants to see
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	Interactive, Colors, ShowProgress bool // whether somebody looks at Stdout, sees colours there, and looks at Stderr

	Now   func() time.Time
	Sleep func(context.Context, time.Duration) error
}

// Func is a command; it returns the exit code, or an error.
type Func func(ctx context.Context, c *Command, args []string) (int, error)

// Set is the commands of a service. <SERVICE>_URL says where it runs, <SERVICE>_TOKEN is an access token if it wants one.
type Set struct {
	Service string
	Port    int // where it runs, unless somebody says so
	Usage   string
	Funcs   map[string]Func
}

// Main runs the command that the arguments name and exits, or returns if the set has no such command.
func (s *Set) Main() {
	if code, handled := s.Dispatch(os.Args[1:]); handled {
		os.Exit(code)
	}
}

// Dispatch is the set as a serve.Command: Run with the environment and the streams of the process.
// SIGINT and SIGTERM cancel the command's context.
func (s *Set) Dispatch(args []string) (exitCode int, handled bool) {
	if !s.hasCommand(args) {
		return ExitOK, false // before signals are caught: one that is meant for the service would be lost
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	_, exitCode = s.Run(ctx, args, os.Getenv, os.Stdin, os.Stdout, os.Stderr)
	return exitCode, true
}

func (s *Set) hasCommand(args []string) bool { return len(args) > 0 && s.Funcs[args[0]] != nil }

// Run does what the first argument says, and returns the exit code; handled is false if that is no command of the set.
func (s *Set) Run(ctx context.Context, args []string, getenv func(string) string, in io.Reader, stdout, stderr io.Writer) (handled bool, code int) {
	if !s.hasCommand(args) {
		return false, ExitOK
	}
	urlVariable := serve.ServiceVariable(getenv, s.Service, "URL")
	token := getenv(serve.ServiceVariable(getenv, s.Service, "TOKEN"))
	c := &Command{
		Service: s.Service, Usage: s.Usage, Token: token, Stdin: in, Stdout: stdout, Stderr: stderr,
		Interactive: IsTerminal(stdout), Colors: IsTerminal(stdout) && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb",
		ShowProgress: IsTerminal(stderr) && getenv("TERM") != "dumb", Now: time.Now, Sleep: wait.Sleep,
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

// IsTerminal says whether somebody may be looking at what is written to w.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	devNull, err := os.Stat(os.DevNull) // a character device, too
	return err != nil || !os.SameFile(info, devNull)
}

// Parse reads flags, which may stand before, between and after the other arguments; those it returns.
func (c *Command) Parse(flags *flag.FlagSet, args []string) (rest []string, err error) {
	flags.SetOutput(c.Stderr)
	flags.Usage = func() {
		fmt.Fprint(c.Stderr, c.Usage, "\nFlags for "+flags.Name()+":\n")
		flags.PrintDefaults()
	}
	for len(args) > 0 {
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

// isDashedWord says whether an argument only looks like a flag: a word that is not to be there, such as -부품, or a number.
func isDashedWord(arg string) bool {
	return len(arg) > 1 && arg[0] == '-' && (arg[1] >= utf8.RuneSelf || arg[1] >= '0' && arg[1] <= '9')
}

// takesValue says whether an argument is a flag whose value is the next one.
func takesValue(flags *flag.FlagSet, arg string) bool {
	f := flags.Lookup(strings.TrimLeft(arg, "-"))
	if f == nil || arg[0] != '-' {
		return false
	}
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return !ok || !b.IsBoolFlag()
}
