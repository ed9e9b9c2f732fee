package serve

import (
	"io"
	"log/slog"
	"net/url"
	"os"
	"time"

	"dongne/internal/metrics"
)

// Int reads an integer from min to max. The error names the variable.
//
// Deprecated: Use Settings.Int.
func Int(getenv func(string) string, name string, min, max int) (int, error) {
	s := NewSettings(getenv)
	n := s.Int(name, min, max)
	return n, s.readErr()
}

// Duration reads a duration from min to max. The error names the variable.
//
// Deprecated: Use Settings.Duration.
func Duration(getenv func(string) string, name string, min, max time.Duration) (time.Duration, error) {
	s := NewSettings(getenv)
	d := s.Duration(name, min, max)
	return d, s.readErr()
}

// URL reads a URL, which is nil if the variable is empty. The error names the variable.
//
// Deprecated: Use Settings.URL.
func URL(getenv func(string) string, name string) (*url.URL, error) {
	s := NewSettings(getenv)
	u := s.URL(name)
	return u, s.readErr()
}

// NewLogger returns the service's logger. It fails if LOG_LEVEL is invalid.
//
// Deprecated: Use Settings.Logger.
func NewLogger(getenv func(string) string, stdout io.Writer) (*slog.Logger, error) {
	s := NewSettings(getenv)
	logger := s.Logger(stdout)
	return logger, s.readErr()
}

// Check validates the variables that all services have. If open is set, HOST must be a loopback
// address unless AUTH_URL is set.
//
// Deprecated: Use Settings.Err.
func Check(getenv func(string) string, open bool) error {
	s := NewSettings(getenv)
	s.AnyHost = !open
	return s.Err()
}

// MainWith is Main with the given arguments, and the given writer for the log.
//
// Deprecated: Use Program.
func MainWith(args []string, log io.Writer, about string, vars []Var, run RunFunc) {
	p := Program{About: about, Vars: vars, Run: withLogCheck(run), Log: log}
	os.Exit(p.execute(args, os.Stdout, os.Stderr))
}

// WriteCounter writes a counter that has one label, with a sample for each key of values.
//
// Deprecated: Use metrics.Counter.
func WriteCounter(w io.Writer, name, help, label string, values map[string]uint64) {
	metrics.Counter(w, name, help).SampleBy(label, values)
}
