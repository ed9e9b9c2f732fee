package cli

import (
	"regexp"
	"strings"
	"testing"

	"dongne/full/maelstrom/workload"
)

// Every workload has a guarantee, and example requests with successful replies.
func TestDocCoversEveryWorkload(t *testing.T) {
	for _, name := range workload.Names() {
		text := runCommand(t, exitValid, "doc "+name, "\n  reply   {\"type\":\"")
		if guarantees[name] == "" || strings.Contains(text, `"type":"error"`) {
			t.Errorf("doc %s lacks a guarantee or shows an error reply:\n%s", name, text)
		}
	}
	runCommand(t, exitValid, "doc protocol services errors", `"node_ids":["n1"`, `reply   {"type":"cas_ok"}`,
		`reply   {"type":"ts_ok","ts":0}`, "22  precondition-failed      definite",
		"13  crash                    indefinite")
	runCommand(t, exitArguments, "doc chess", `doc "chess": must be one of protocol`)
}

// An example shows the whole format: no collection is empty, and a transaction reads and writes.
func TestDocExamplesShowTheFormat(t *testing.T) {
	patterns := map[string][]string{
		"kafka":           {`"list_committed_offsets_ok","offsets":\{"\d+":\d+`, `"msgs":\{"\d+":\[\[\d+,\d+\]`},
		"txn-list-append": {`"txn_ok".*\["r",\d+,\[\d`, `"txn_ok".*\["append",`},
		"txn-rw-register": {`"txn_ok".*\["r",\d+,\d`, `"txn_ok".*\["w",`},
	}
	for _, name := range workload.Names() {
		text := runCommand(t, exitValid, "doc "+name)
		if strings.Contains(text, "{}") || strings.Contains(text, "[]") {
			t.Errorf("doc %s has an empty collection:\n%s", name, text)
		}
		for _, pattern := range patterns[name] {
			if !regexp.MustCompile(pattern).MatchString(text) {
				t.Errorf("doc %s does not match %s:\n%s", name, pattern, text)
			}
		}
	}
}
