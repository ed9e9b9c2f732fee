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

// calledAs returns the shell command that started this program, without the program's arguments.
// args and parent are the command lines of this process and of its parent process. version is the
// version of the main module.
//
// If the parent is the go command, its command line ends with this program's arguments, and the
// result is everything before those arguments. Otherwise the result depends on the executable:
//
//   - An executable outside a go-build directory was started directly.
//   - An executable in a go-build directory with the version "(devel)" was started by "go run" in a
//     checkout.
//   - An executable in a go-build directory with any other version was started by "go tool" in
//     another module.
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

// givenOptions returns the options that were set, as command-line arguments for a replay. It omits
// the workload and the seeds, because the caller adds them. It also omits --jobs and --test-count,
// and combines -n and --node into one --nodes.
func (f *rawFlags) givenOptions() (all []string) {
	f.set.Visit(func(option *flag.Flag) {
		_, isBoolean := option.Value.(interface{ IsBoolFlag() bool })
		repeated, isRepeated := option.Value.(interface{ values() []string })
		omitted := []string{"w", "workload", "n", "node", "seed", "seeds", "jobs", "test-count"}
		switch value := option.Value.String(); {
		case slices.Contains(omitted, option.Name):
		case isRepeated:
			for _, value := range repeated.values() {
				all = append(all, "--"+option.Name, value)
			}
		case !isBoolean:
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

// shellSafe matches a word that needs no quotes. zsh replaces =NAME with the path of a program.
var shellSafe = regexp.MustCompile(`^[-\w./,:+@%][-\w./,:=+@%]*$`)
