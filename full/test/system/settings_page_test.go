//go:build system

package system

import (
	"flag"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the generated pages, and a new release's data")

const updateCommand = "go test -tags system -run Page ./test/system -update"

// documentedPrograms are the directories of the programs that the generated pages cover.
var documentedPrograms = []string{
	".", "auth", "chat", "geo", "logs", "pay", "search",
	"examples/desk", "examples/market", "examples/photos",
}

func programName(dir string) string {
	if dir == "." {
		return "gateway"
	}
	return path.Base(dir)
}

// checkGenerated fails unless a file has the given text. With -update, it first writes the text to
// the file.
func checkGenerated(t *testing.T, name, text string) {
	if *update {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(text, readFile(t, name)); diff != "" {
		t.Errorf("%s is outdated; run %s (-want +got):\n%s", name, updateCommand, diff)
	}
}

// A setting is a row of the table that -h prints.
type setting struct{ name, defaultValue, help string }

// readSettings returns the variables that a program prints with -h.
func readSettings(t *testing.T, dir string) (settings []setting) {
	result := (&servetest.Process{Binary: servetest.Program(t, "./"+dir)}).Run(t, "-h")
	help := result.Stdout + result.Stderr
	// HOST is the first row of the table. All rows are aligned, so this row shows in which columns
	// the default and the help text start. host[0], host[2] and host[4] are the offsets of the row,
	// its default and its help text.
	host := regexp.MustCompile(`(?m)^  HOST +(\S+) +(\S)`).FindStringSubmatchIndex(help)
	if host == nil {
		t.Fatalf("%s -h does not list HOST:\n%s", dir, help)
	}
	defaultColumn, helpColumn := host[2]-host[0], host[4]-host[0]
	for line := range strings.Lines(help[host[0]:]) {
		row := []rune(strings.TrimRight(line, " \n"))
		if len(row) <= helpColumn {
			t.Fatalf("%s -h has no help text in the row %q", dir, line)
		}
		settings = append(settings, setting{
			name:         strings.TrimSpace(string(row[:defaultColumn])),
			defaultValue: strings.TrimSpace(string(row[defaultColumn:helpColumn])),
			help:         string(row[helpColumn:]),
		})
	}
	return settings
}

var escapeMarkdown = strings.NewReplacer(`|`, `\|`, `<`, `\<`, `*`, `\*`, `[`, `\[`).Replace

func settingsTable(settings []setting) string {
	table := "| variable | default | description |\n| --- | --- | --- |\n"
	for _, s := range settings {
		if s.defaultValue != "" {
			s.defaultValue = "`" + s.defaultValue + "`"
		}
		table += fmt.Sprintf("| `%s` | %s | %s |\n", s.name, s.defaultValue, escapeMarkdown(s.help))
	}
	return table
}

const settingsIntro = `# Settings

<!-- Generated from -h. To update it: ` + updateCommand + ` -->

You configure every program with environment variables, and ` + "`-h`" +
	` lists them. An empty value is the same as an
unset one. A program with an invalid value exits before it opens any data. Services that the gateway starts inherit
[its environment](gateway.md#shared-variables).

A duration has a unit, as in 500ms, 90s, 1h30m or 30d. You can also use w for weeks, and y for years of 365 days.

## Common settings

Every program has these settings. If its own table repeats one of them, that row applies.

`

var storagePrefix = regexp.MustCompile(`^(STORE|PG|AWS|HOME$)`)

// TestSettingsPage checks that docs/settings.md lists what the programs print with -h.
func TestSettingsPage(t *testing.T) {
	settings := map[string][]setting{}
	programsWith := map[setting]int{}
	programsWithName := map[string]int{}
	for _, dir := range documentedPrograms {
		settings[dir] = readSettings(t, dir)
		for _, s := range settings[dir] {
			programsWith[s]++
			programsWithName[s.name]++
		}
	}
	all := len(documentedPrograms)
	// A setting is common if every program has its name, and most programs have the same default
	// and help text for it.
	isCommon := func(s setting) bool { return programsWithName[s.name] == all && programsWith[s] > all/2 }
	// Several services have the same settings for their store and its credentials.
	isStorage := func(s setting) bool {
		return storagePrefix.MatchString(s.name) && programsWith[s] > 1
	}

	var common, storage []setting
	var sections string
	for _, dir := range documentedPrograms {
		var own []setting
		var storageNames []string
		for _, s := range settings[dir] {
			switch {
			case isCommon(s):
				common = appendNew(common, s)
			case isStorage(s):
				storage = appendNew(storage, s)
				if s.name != "HOME" {
					storageNames = appendNew(storageNames, "`"+storagePrefix.FindString(s.name)+"*`")
				}
			default:
				own = append(own, s)
			}
		}
		name := programName(dir)
		sections += fmt.Sprintf("\n## %s\n\n%s", name, settingsTable(own))
		if len(storageNames) > 0 {
			sections += fmt.Sprintf("\nIt also has the [storage settings](#storage-settings) %s.\n",
				strings.Join(storageNames, ", "))
		}
	}
	page := settingsIntro + settingsTable(common) + sections
	page += "\n## Storage settings\n\n" + settingsTable(storage)
	checkGenerated(t, "docs/settings.md", page)
}

// appendNew appends an item unless the list already has it.
func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
