package node

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/units"
)

// An option is a command-line argument of a program: "--name value" or "--name=value".
type option struct {
	name string
	set  func(value string) error
}

// parseOptions sets each option that appears in args, and leaves the other options at their
// defaults. It fails if an argument is unknown or its value is invalid.
func parseOptions(args []string, options ...option) error {
	for len(args) > 0 {
		name, value, rest := nextOption(args)
		i := slices.IndexFunc(options, func(o option) bool { return o.name == name })
		if i < 0 {
			return fmt.Errorf("node: unknown argument %q; %s", name, describeOptions(options))
		}
		if err := options[i].apply(value); err != nil {
			return err
		}
		args = rest
	}
	return nil
}

// cutOption sets the option o from its first occurrence in args, and returns the other arguments.
// Use it for an option that determines which other options are valid.
func cutOption(args []string, o option) (others []string, err error) {
	for i := 0; i < len(args); {
		name, value, rest := nextOption(args[i:])
		if name == o.name {
			return slices.Concat(args[:i], rest), o.apply(value)
		}
		i = len(args) - len(rest)
	}
	return args, nil
}

// nextOption splits the first option from args, which must not be empty.
func nextOption(args []string) (name, value string, rest []string) {
	name, value, hasValue := strings.Cut(args[0], "=")
	if !hasValue && len(args) > 1 {
		return name, args[1], args[2:]
	}
	return name, value, args[1:]
}

func (o option) apply(value string) error {
	if err := o.set(value); err != nil {
		return fmt.Errorf("node: invalid value %q for %s: %w", value, o.name, err)
	}
	return nil
}

func describeOptions(options []option) string {
	if len(options) == 0 {
		return "this program has no arguments"
	}
	var names []string
	for _, o := range options {
		names = append(names, o.name)
	}
	return "available: " + strings.Join(names, ", ")
}

// durationOption returns an option that stores a non-negative duration in target.
func durationOption(name string, target *time.Duration) option {
	return option{name, func(value string) error {
		d, err := units.ParseDuration(value)
		if err != nil || d < 0 {
			return errors.New("use a duration of 0s or more, such as 100ms")
		}
		*target = d
		return nil
	}}
}

// countOption returns an option that stores an integer in target. The integer must be between low
// and high, inclusive.
func countOption(name string, target *int, low, high int) option {
	return option{name, func(value string) error {
		n, err := strconv.Atoi(value)
		if err != nil || n < low || n > high {
			return fmt.Errorf("use a number from %d to %d", low, high)
		}
		*target = n
		return nil
	}}
}

// choiceOption returns an option that stores one of the choices in target.
func choiceOption(name string, target *string, choices ...string) option {
	return option{name, func(value string) error {
		if !slices.Contains(choices, value) {
			return fmt.Errorf("use one of %s", strings.Join(choices, ", "))
		}
		*target = value
		return nil
	}}
}

// storeOption returns the option --store, which selects the key-value service that holds the shared
// log.
func storeOption(target *string) option {
	return choiceOption("--store", target, "seq-kv", "lin-kv")
}
