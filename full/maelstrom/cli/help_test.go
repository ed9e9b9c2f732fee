package cli

import (
	"regexp"
	"strings"
	"testing"
)

// wrongDashes matches a long option with one dash, or a one-letter option with two dashes.
var wrongDashes = regexp.MustCompile(`\s(-[a-z][a-z-]+|--[a-z]\s)`)

func TestEveryCommandHasItsOwnUsage(t *testing.T) {
	for _, command := range strings.Fields("check test sim mutants services serve analyze demo doc node") {
		text := runCommand(t, exitValid, command+" -h", "usage: maelstrom "+command)
		if option := wrongDashes.FindString(text); option != "" {
			t.Errorf("%s -h lists %q, want one dash before a letter and two before a word", command, option)
		}
	}
}

// The help omits ignored options and long aliases. The error for an unknown option is one line, and
// does not include the help.
func TestHelpOmitsIgnoredOptionsAndErrorsOmitHelp(t *testing.T) {
	for _, command := range []string{"test", "sim", "serve", "analyze", "services"} {
		text := runCommand(t, exitValid, command+" -h", "usage: maelstrom "+command, "  --store ")
		if strings.Contains(text, "\n  --no-ssh") || strings.Contains(text, "\n  --workload") {
			t.Errorf("%s -h lists --no-ssh or --workload, want neither:\n%s", command, text)
		}
		if text := runCommand(t, exitArguments, command+" --speed 1"); strings.Count(text, "\n") != 1 {
			t.Errorf("%s --speed 1 printed %q, want one line", command, text)
		}
	}
	runCommand(t, exitArguments, "test echo --time-limit 1", "-w echo")
}
