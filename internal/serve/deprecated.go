package serve

import (
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"dongne/internal/metrics"
)

// Refusal is the former name of ErrorMapping.
//
// Deprecated: Use ErrorMapping.
type Refusal = ErrorMapping

// Refuse is the former name of MapError.
//
// Deprecated: Use MapError.
func Refuse(err error, status int, code string) Refusal { return MapError(err, status, code) }

// ShellRoutes is the former name of BuiltinRoutes.
//
// Deprecated: Use BuiltinRoutes.
var ShellRoutes = BuiltinRoutes

// AnswerWithin is the former name of ExtendWriteTimeout.
//
// Deprecated: Use ExtendWriteTimeout.
func AnswerWithin(r *http.Request, d time.Duration) { ExtendWriteTimeout(r, d) }

// AfterToken is the former name of AfterTokenInvalid.
//
// Deprecated: Use AfterTokenInvalid.
func AfterToken(r *http.Request, f func()) (stop func()) { return AfterTokenInvalid(r, f) }

// Send is the former name of SendTraced.
//
// Deprecated: Use SendTraced.
func Send(next http.RoundTripper, r *http.Request) (*http.Response, error) {
	return SendTraced(next, r)
}

// mergeDeprecatedFields returns a copy of s in which the value of each deprecated field has been
// added to the field that replaces it. If an old and a new field conflict, the new field takes
// precedence.
func (s Service) mergeDeprecatedFields() Service {
	s.ErrorMappings = slices.Concat(s.ErrorMappings, s.Refusals)
	s.DebugLogRoutes = slices.Concat(s.DebugLogRoutes, s.Quiet)
	s.RevocationCheckedRoutes = slices.Concat(s.RevocationCheckedRoutes, s.Strict)
	if s.WriteFailure == nil {
		s.WriteFailure = s.Lost
	}
	dynamic := map[string]Handler{}
	maps.Copy(dynamic, s.Chosen)
	maps.Copy(dynamic, s.DynamicRoutes)
	s.DynamicRoutes = dynamic
	return s
}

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

// Check validates the variables that all services have. If requireLoopback is true and AUTH_URL is
// unset, HOST must be a loopback address.
//
// Deprecated: Use Settings.Err.
func Check(getenv func(string) string, requireLoopback bool) error {
	s := NewSettings(getenv)
	s.AnyHost = !requireLoopback
	return s.Err()
}

// MainWith is like Main, with the given arguments and the given writer for the log.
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
