package serve

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/units"
)

// Settings reads typed values from the environment and collects the errors, so that a program can
// report all invalid variables together before it opens anything:
//
//	env := serve.NewSettings(getenv)
//	config := node.Config{
//		Dir:       env.String("DATA_DIR"),
//		Shards:    env.Int("SHARDS", 1, 16),
//		Retention: serve.Parse(env, "RETENTION", room.ParseRetention),
//	}
//	if err := env.Err(); err != nil {
//		return err
//	}
//
// Do not use the value that is returned for an invalid variable. Defaults and help texts come from
// the program's list of Var.
type Settings struct {
	// OptionalAuthURL allows AUTH_URL to be unset without -demo. Set it in a program that verifies
	// tokens itself, and in a command that does not listen.
	OptionalAuthURL bool

	getenv  func(string) string
	invalid []string // the names of the variables in errs
	errs    []error
}

// NewSettings returns a reader of the variables in getenv, which comes from Env.
func NewSettings(getenv func(string) string) *Settings {
	return &Settings{getenv: getenv}
}

// Err validates the common variables, and returns the first error of each invalid variable, joined
// into one. It returns nil if all variables are valid.
func (s *Settings) Err() error {
	s.readCommon()
	return s.readErr()
}

// readErr returns the errors of the variables that have been read so far, joined into one. It does
// not validate the common variables.
func (s *Settings) readErr() error { return errors.Join(s.errs...) }

// Check records err as the reason why the named variable is invalid, unless err is nil. It prefixes
// the message with the variable's name if the message does not already start with it. It does not
// add the variable's value, which may be a secret.
func (s *Settings) Check(name string, err error) {
	if err == nil || slices.Contains(s.invalid, name) {
		return
	}
	if !strings.HasPrefix(err.Error(), name+":") && !strings.HasPrefix(err.Error(), name+"=") {
		err = fmt.Errorf("%s: %w", name, err)
	}
	s.invalid = append(s.invalid, name)
	s.errs = append(s.errs, err)
}

// Reject records that a variable is invalid, with a message of the form NAME="value": reason. If
// the value is a URL, its credentials are hidden. For a variable that holds any other secret, use
// Check instead.
func (s *Settings) Reject(name, format string, args ...any) {
	s.Check(name, fmt.Errorf("%s=%q: %w", name, Redact(s.getenv(name)), fmt.Errorf(format, args...)))
}

// Parse calls parse with the value of the named variable, even if that value is empty. It returns
// the parsed value, and passes any error to Check.
func Parse[T any](s *Settings, name string, parse func(value string) (T, error)) T {
	value, err := parse(s.getenv(name))
	s.Check(name, err)
	return value
}

// String returns the value of a variable, or its default. The method value s.String can be used as
// a getenv function.
func (s *Settings) String(name string) string { return s.getenv(name) }

// OneOf returns the value of a variable, which must be one of two or more choices.
func (s *Settings) OneOf(name string, choices ...string) string {
	value := s.getenv(name)
	if !slices.Contains(choices, value) {
		last := len(choices) - 1
		s.Reject(name, "want %s or %s", strings.Join(choices[:last], ", "), choices[last])
	}
	return value
}

// Bool returns the value of a boolean variable, in any form that strconv.ParseBool accepts.
func (s *Settings) Bool(name string) bool {
	value, err := strconv.ParseBool(s.getenv(name))
	if err != nil {
		s.Reject(name, "want true or false")
	}
	return value
}

// Int returns the value of a variable, which must be a decimal integer from min to max.
func (s *Settings) Int(name string, min, max int) int {
	n, err := strconv.Atoi(s.getenv(name))
	if err != nil || n < min || n > max {
		s.Reject(name, "want an integer from %d to %d", min, max)
		return 0
	}
	return n
}

// Duration returns the value of a variable, which must be a duration from min to max, such as 1.5s
// or 30d.
func (s *Settings) Duration(name string, min, max time.Duration) time.Duration {
	d, err := units.ParseDuration(s.getenv(name))
	if err != nil || d < min || d > max {
		s.Reject(name, "want a duration from %s to %s, with a unit such as s, h or d",
			units.FormatDuration(min), units.FormatDuration(max))
		return 0
	}
	return d
}

// URL parses the value of a variable with ParseURL. It returns nil if the variable is unset.
func (s *Settings) URL(name string) *url.URL {
	if s.getenv(name) == "" {
		return nil
	}
	u, err := ParseURL(s.getenv(name))
	if err != nil {
		s.Check(name, fmt.Errorf("%s=%w", name, err))
	}
	return u
}

// Logger returns the service's logger, which writes JSON lines at LOG_LEVEL and above, with times in
// UTC. Handlers should use the package's Logger function instead, which adds the trace ID.
func (s *Settings) Logger(stdout io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: s.logLevel()}
	return slog.New(utcHandler{slog.NewJSONHandler(stdout, options)})
}

func (s *Settings) logLevel() slog.Level {
	switch s.OneOf("LOG_LEVEL", "debug", "info", "warn", "error") {
	case "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	}
	return slog.LevelInfo
}
