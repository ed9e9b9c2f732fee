package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/memory"
	"dongne/full/internal/subprocess"
)

// A RunFunc runs a service until ctx is canceled. It reads its settings from getenv (see Env) and
// writes its log to stdout. Both are arguments so that a test can supply its own.
type RunFunc = func(ctx context.Context, getenv func(string) string, stdout io.Writer) error

// repeatedSignalWindow is the period after the first signal in which more signals are ignored as
// duplicates. One request to stop can arrive twice: Ctrl-C signals every foreground process, and
// the parent may then signal its child too. Similarly, timeout(1) signals its child and then the
// whole process group.
const repeatedSignalWindow = 500 * time.Millisecond

// A Command is a subcommand of a Program. If args[0] is one of the command's names, the command
// runs and returns its exit code and true. Otherwise it does nothing and returns false.
type Command = func(args []string) (exitCode int, handled bool)

// A Program describes the executable of a service.
type Program struct {
	// About starts the -h text. It is the service's name, a colon, and a short description.
	About string
	// Vars are the service's variables. The -h text lists them after the common ones.
	Vars []Var
	// Run is the service. Main calls it unless the arguments name a command.
	Run RunFunc
	// Commands are the executable's subcommands, such as backup and restore.
	Commands []Command

	// AcceptsArgs allows arguments that are neither commands nor flags. Run reads them from os.Args,
	// where it must skip -demo.
	AcceptsArgs bool
	// Log receives the log lines. The default is standard output.
	Log io.Writer
}

// Main runs the command that the arguments name, or else the service, and exits. It also
// handles -h, -version, and -demo, which sets DEMO=true.
//
// The first SIGINT, SIGTERM or SIGHUP cancels the context of Run. A second one, at least half a
// second later, exits immediately with code 1. So does the exit of the gateway that started the
// service. Otherwise the exit code is 0 if Run returns nil, 1 if it returns an error or calls
// [Abort], and 2 for an unknown argument. Each invalid setting gets a line of its own.
//
// Main also sets up these process-wide features:
//
//   - It does not start on a small program's data; see [RejectSmallData].
//   - It lets the store reject data of another mode or issuer; see [MarkData].
//   - It sets the Go memory limit from the cgroup (see memory.Share), unless GOMEMLIMIT is set.
//   - It writes profiles to DATA_DIR/profiles when CPU or memory use stays high.
//   - It starts a Shipper that sends the log to LOGS_URL, if that is set.
func (p Program) Main() {
	os.Exit(p.execute(os.Args[1:], os.Stdout, os.Stderr))
}

// execute does the work of Main and returns the exit code.
func (p Program) execute(args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && IsDemoFlag(args[0]) { // it may precede a command
		os.Setenv("DEMO", "true")
		args = args[1:]
	}
	for _, command := range p.Commands {
		code, handled := command(args)
		if handled {
			return code
		}
	}
	for _, arg := range args {
		switch {
		case arg == "-h" || arg == "-help" || arg == "--help":
			printHelp(stdout, p.About, p.Vars)
			return 0
		case arg == "-version" || arg == "--version":
			fmt.Fprintln(stdout, p.name(), parseBuild(debug.ReadBuildInfo()).describe())
			return 0
		case IsDemoFlag(arg):
			os.Setenv("DEMO", "true") // for child processes too
		case !p.AcceptsArgs || strings.HasPrefix(arg, "-"):
			fmt.Fprintf(stderr, "unknown argument %q: use environment variables (see -h)\n", arg)
			return 2
		}
	}
	if p.Log != nil {
		stdout = p.Log
	}
	return p.runService(stdout, stderr)
}

// IsDemoFlag reports whether a command-line argument is -demo.
func IsDemoFlag(arg string) bool { return arg == "-demo" || arg == "--demo" }

// name returns the service's name, which is the part of About before the colon.
func (p Program) name() string {
	name, _, _ := strings.Cut(p.About, ":")
	return name
}

// runService calls Run, cancels its context at the first signal, and returns the exit code.
func (p Program) runService(stdout, stderr io.Writer) int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup(1), keep running when the terminal closes
		signal.Notify(signals, syscall.SIGHUP)
	}
	secondSignal := make(chan struct{})
	go func() {
		awaitSignals(signals, cancel)
		close(secondSignal)
	}()
	parentExited := subprocess.WatchParent()
	result := make(chan error, 1)
	go func() { result <- p.runProcess(ctx, stdout) }()
	select {
	case err := <-result:
		if err != nil {
			fmt.Fprintln(stderr, err.Error()+remedy(err))
			return 1
		}
		return 0
	case <-secondSignal:
		fmt.Fprintln(stderr, "received a second signal; exiting immediately")
		return 1
	case <-parentExited:
		return 1 // print nothing, because only the parent read this process's output
	}
}

// remedy returns the advice to append to err if a directory or a port is in use, and otherwise "".
func remedy(err error) string {
	switch {
	case errors.Is(err, disk.ErrLocked):
		return "; stop that process, or set DATA_DIR to another directory"
	case errors.Is(err, syscall.EADDRINUSE):
		return "; stop the process that uses the port, or configure another port"
	}
	return ""
}

// awaitSignals calls cancel at the first signal and returns at the second. It ignores signals within
// repeatedSignalWindow of the first.
func awaitSignals(signals <-chan os.Signal, cancel func()) {
	<-signals
	cancel()
	first := time.Now()
	for time.Since(first) < repeatedSignalWindow {
		<-signals
	}
}

// runProcess sets up the process-wide features that Main describes, and calls Run.
func (p Program) runProcess(ctx context.Context, stdout io.Writer) error {
	getenv := claimNotifySocket(Env(p.Vars, os.Getenv))
	if err := RejectSmallData(p.name(), getenv("DATA_DIR")); err != nil {
		return err
	}
	env := NewSettings(getenv) // errors are left to Run, which reports all invalid settings together
	if logs := env.URL("LOGS_URL"); logs != nil {
		shipper := Ship(logs, getenv("LOGS_KEY"), p.name(), stdout)
		defer shipper.Close()
		stdout = shipper
	}
	log := env.Logger(stdout)
	root := os.DirFS("/")
	containerBytes, _ := memory.Container(root)
	limitBytes := setMemoryLimit(containerBytes, os.Getenv("GOMEMLIMIT"))
	if limitBytes > 0 {
		log.Info("set the Go memory limit from the cgroup", "bytes", limitBytes)
		go memory.Share(ctx, root, containerBytes-limitBytes)
	}
	profileDir := filepath.Join(getenv("DATA_DIR"), "profiles")
	stop := startProfiler(profileDir, memory.ContainerCPUs(root), containerBytes, log)
	defer stop()
	return Abortable(WithMarks(ctx, getenv), func(ctx context.Context) error {
		return p.Run(ctx, getenv, stdout)
	})
}
