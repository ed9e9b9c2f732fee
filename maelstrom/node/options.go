package node

import (
	"fmt"
	"iter"
	"strings"
	"time"
)

// options yields the name and value of each argument of the form "--name value" or "--name=value".
func options(args []string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for len(args) > 0 {
			name, value, joined := strings.Cut(args[0], "=")
			args = args[1:]
			if !joined && len(args) > 0 {
				value, args = args[0], args[1:]
			}
			if !yield(name, value) {
				return
			}
		}
	}
}

// parseDuration parses the value of an option. It fails for a negative duration.
func parseDuration(option, value, example string) (time.Duration, error) {
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("node: %s %q: want a duration like %s", option, value, example)
	}
	return d, nil
}
