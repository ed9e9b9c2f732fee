package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
)

// self is how the harness was called, as a shell takes it.
func self() string {
	parent, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", os.Getppid())) // of Linux alone
	version := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		version = info.Main.Version
	}
	return calledAs(os.Args, strings.Split(strings.TrimSuffix(string(parent), "\x00"), "\x00"), version)
}

// calledAs returns the command that ran a program with such arguments. The go command builds it somewhere, and passes on what stands
// behind its own arguments. Where the parent's command line is not known, that can be told by the folder: a checkout, whose version is
// (devel), has it by go run, and another module by go tool.
func calledAs(args, parent []string, version string) string {
	own := len(parent) - len(args) + 1 // of the parent's arguments
	if own > 0 && strings.TrimSuffix(filepath.Base(parent[0]), ".exe") == "go" && slices.Equal(parent[own:], args[1:]) {
		words := []string{"go"}
		for _, arg := range parent[1:own] {
			words = append(words, quoted(arg))
		}
		return strings.Join(words, " ")
	}
	switch {
	case !strings.Contains(args[0], "go-build"):
		return quoted(args[0])
	case version == "(devel)":
		return "go run ./maelstrom"
	}
	return "go tool maelstrom"
}
