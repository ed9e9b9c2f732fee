package cli

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// selfCommand returns the shell command that started this program, without its arguments.
func selfCommand() string {
	parent, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", os.Getppid())) // exists only on Linux
	version := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		version = info.Main.Version
	}
	return calledAs(os.Args, strings.Split(strings.TrimSuffix(string(parent), "\x00"), "\x00"), version)
}

// calledAs returns the command that started this program with args. If the parent is the go
// command, which passes its trailing arguments on, that is the start of the parent's command line.
// Otherwise a path in a go-build directory means "go run" in a checkout, whose version is (devel),
// and "go tool" in another module.
func calledAs(args, parent []string, version string) string {
	prefixLen := len(parent) - len(args) + 1 // how many of the parent's words were not passed on
	if prefixLen > 0 && strings.TrimSuffix(filepath.Base(parent[0]), ".exe") == "go" &&
		slices.Equal(parent[prefixLen:], args[1:]) {
		return shellQuote(append([]string{"go"}, parent[1:prefixLen]...)...)
	}
	switch {
	case !strings.Contains(args[0], "go-build"):
		return shellQuote(args[0])
	case version == "(devel)":
		return "go run ./maelstrom"
	}
	return "go tool maelstrom"
}

// givenOptions returns the options that were set, as command-line arguments. It omits the workload, the
// seeds, the number of runs and jobs, and -n and --node.
func (f *rawFlags) givenOptions() (all []string) {
	f.set.Visit(func(option *flag.Flag) {
		_, boolean := option.Value.(interface{ IsBoolFlag() bool })
		repeated, isRepeated := option.Value.(interface{ values() []string })
		switch value := option.Value.String(); {
		case slices.Contains([]string{"w", "workload", "n", "node", "seed", "seeds", "jobs",
			"test-count"}, option.Name):
		case isRepeated:
			for _, value := range repeated.values() {
				all = append(all, "--"+option.Name, value)
			}
		case !boolean:
			all = append(all, "--"+option.Name, value)
		case value == "true":
			all = append(all, "--"+option.Name)
		default:
			all = append(all, "--"+option.Name+"="+value)
		}
	})
	if len(f.nodeNames) > 0 {
		all = append(all, "--nodes", strings.Join(f.nodeNames, ","))
	}
	return all
}

// replayCommand returns the command line that repeats the run.
func (o *options) replayCommand(simulated bool) string {
	command := "test"
	if simulated {
		command = "sim"
	}
	parts := append([]string{command, "-w", o.Workload}, o.givenOptions...)
	parts = append(parts, "--seed", fmt.Sprint(o.Seed))
	if len(o.givenArgs) > 0 {
		parts = slices.Concat(parts, []string{"--"}, o.givenArgs)
	}
	return selfCommand() + " " + shellQuote(parts...)
}

// shellQuote joins the arguments into a shell command line, and quotes those that need it.
func shellQuote(args ...string) string {
	words := slices.Clone(args)
	for i, word := range words {
		if !shellSafe.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

var shellSafe = regexp.MustCompile(`^[-\w./,:=+@%]+$`)
