package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// usageExamples are the examples at the top of each command's help.
var usageExamples = map[string]string{
	"test": `  maelstrom test -w echo --bin ./node --node-count 1 --time-limit 10
  maelstrom test -w broadcast --bin ./node --node-count 5 --rate 20 --time-limit 20 --nemesis partition
  maelstrom test -w lin-kv --concurrency 2n --bin ./node -- NODE ARGUMENTS

maelstrom doc WORKLOAD shows a workload's requests and replies.
-w is short for --workload, and -n for --node.

`,
	"sim": `  maelstrom sim -w broadcast --seeds 1-1000 --nemesis partition,kill,loss
  maelstrom sim --mutant broadcast-four-tries --seed 1 --shrink

`,
	"services": `  maelstrom services -w chat --nemesis partition,kill,pause --time-limit 20
  maelstrom services -w pay --store postgres --shards 3 --nemesis partition

`,
	"analyze": `  maelstrom analyze
  maelstrom analyze -t store/echo/latest
  maelstrom analyze --history history.edn -w txn-list-append --consistency-models serializable

Without -t or --history, the command analyzes the newest run.

`,
}

// longAliases are the options that also have a one-letter name. The help lists only the one-letter
// name.
var longAliases = []string{"workload", "node", "host", "port", "test"}

// wantsHelp reports whether the first argument is a help flag.
func wantsHelp(args []string) bool {
	return len(args) > 0 && slices.Contains([]string{"-h", "-help", "--help"}, args[0])
}

// parseFlags parses the options of a command that accepts no positional arguments.
func parseFlags(set *flag.FlagSet, inv invocation) error {
	if err := parseLeadingFlags(set, inv, inv.args); err != nil {
		return err
	}
	if set.NArg() > 0 {
		return badArgument("unexpected argument %q; maelstrom %s -h lists the options",
			set.Arg(0), set.Name())
	}
	return nil
}

// parseLeadingFlags parses the options up to the first positional argument. For -h it prints the
// help and returns errHelp. For an invalid option it prints nothing and returns an error, because
// the list of all options would make the error hard to see.
func parseLeadingFlags(set *flag.FlagSet, inv invocation, args []string) error {
	set.SetOutput(io.Discard)
	err := set.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		printHelp(set, inv.stdout)
		return errHelp
	} else if err != nil {
		return badArgument("%s; maelstrom %s -h lists the options", describeFlagError(set, err), set.Name())
	}
	return rejectTypographicDash(set.Arg(0), flagNames(set))
}

func flagNames(set *flag.FlagSet) (names []string) {
	set.VisitAll(func(f *flag.Flag) { names = append(names, f.Name) })
	return names
}

// invalidValuePattern matches package flag's error for an invalid value. Its groups are the quoted
// value, the option's name and the reason.
var invalidValuePattern = regexp.MustCompile(`^invalid (?:boolean )?value (".*") for (?:flag )?-(\S+): (.*)$`)

// describeFlagError rewords an error from package flag. For an unknown option it suggests a similar
// one.
func describeFlagError(set *flag.FlagSet, err error) string {
	if name, ok := strings.CutPrefix(err.Error(), "flag provided but not defined: -"); ok {
		if suggestion := closestName(normalizeDashes(name), flagNames(set)); suggestion != "" {
			return fmt.Sprintf("unknown option %s (did you mean %s?)",
				withDashes(name), withDashes(suggestion))
		}
		return "unknown option " + withDashes(name)
	}
	if name, ok := strings.CutPrefix(err.Error(), "flag needs an argument: -"); ok {
		return withDashes(name) + " needs a value"
	}
	m := invalidValuePattern.FindStringSubmatch(err.Error())
	if m == nil {
		return err.Error()
	}
	value, name, requirement := m[1], m[2], m[3]
	if option, ok := set.Lookup(name).Value.(flag.Getter); ok { // one of package flag's built-in types
		switch option.Get().(type) {
		case int, uint64:
			requirement = "must be an integer"
		case float64:
			requirement = "must be a number"
		case bool:
			requirement = "must be true or false"
		}
	}
	return fmt.Sprintf("%s %s: %s", withDashes(name), value, requirement)
}

// printHelp prints a command's examples and options. It prints long options with two dashes, as the
// documentation does, although package flag would print only one.
func printHelp(set *flag.FlagSet, out io.Writer) {
	fmt.Fprintf(out, "usage: maelstrom %s [OPTIONS]\n\n%s", set.Name(), usageExamples[set.Name()])
	shown := flag.NewFlagSet(set.Name(), flag.ContinueOnError)
	shown.SetOutput(out)
	set.VisitAll(func(f *flag.Flag) {
		_, ignored := ignoredOptions[f.Name]
		if !ignored && !slices.Contains(longAliases, f.Name) {
			shown.Var(f.Value, f.Name, f.Usage)
			option := shown.Lookup(f.Name)
			option.DefValue = f.DefValue
			option.Name = withDashes(f.Name)[1:] // PrintDefaults adds the first dash
		}
	})
	shown.PrintDefaults()
}
