//go:build system

// Package small tests the root module's programs together with this module's: it compares their
// responses, moves their data, and runs each module's nodes in the other one's harness. This file has
// the helpers. Their argument service is a name such as "chat".
package small

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// repository is the directory of the root module.
const repository = "../../.."

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	testcheck.NoError(t, err)
	return string(text)
}

// startSmall starts a small service with an empty DATA_DIR and the given NAME=value settings.
// It trusts X-User as a full demo does, so that one client can call both.
func startSmall(t *testing.T, service string, env ...string) *servetest.Process {
	t.Helper()
	env = append([]string{"USER_HEADER=X-User"}, env...)
	return startProgram(t, servetest.SmallProgram(t, service), env)
}

// startFull is like startSmall, for the full service. It runs as a demo without sample data, unless
// env has DEMO=false.
func startFull(t *testing.T, service string, env ...string) *servetest.Process {
	t.Helper()
	env = append([]string{"DEMO=true", noSampleCountry(t)}, env...)
	p := startProgram(t, servetest.Program(t, "dongne/full/"+service), env)
	p.Client(t).AwaitReady()
	return p
}

// noSampleCountry returns a setting with which a demo's geo starts without borders.
func noSampleCountry(t *testing.T) string { return "SOURCE=" + t.TempDir() }

func startProgram(t *testing.T, binary string, env []string) *servetest.Process {
	t.Helper()
	p := &servetest.Process{
		Binary: binary,
		Dir:    t.TempDir(),
		Env:    append([]string{"DATA_DIR=data"}, env...), // relative, because a socket's path is short
	}
	p.Start(t)
	return p
}

// compare runs scenario against both programs, and compares their responses in order. The statuses
// and problem codes must be equal, and the small service's JSON must be a subset of the full service's.
// Fields that are named in byType, such as IDs and times, only need the same type, at any depth.
//
// Streams are not recorded. To leave out other requests, send them with unrecorded(c).
func compare(
	t *testing.T, small, full *servetest.Process, scenario func(c servetest.Client), byType ...string,
) {
	t.Helper()
	record := func(name string, p *servetest.Process) (replies []*servetest.Reply) {
		t.Log("running the scenario against the", name)
		c := p.Client(t)
		c.Check = func(r *servetest.Reply) { replies = append(replies, r) }
		scenario(c)
		return replies
	}
	got, want := record("small service", small), record("full service", full)
	if len(got) != len(want) || len(got) == 0 {
		t.Errorf("the small service received %d requests, and the full service %d", len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		if diff := replyDiff(got[i], want[i], byType); diff != "" {
			t.Errorf("request %d: %s\nsmall: %v\nfull:  %v", i+1, diff, got[i], want[i])
		}
	}
}

// unrecorded returns a client whose responses compare ignores, for example to poll.
func unrecorded(c servetest.Client) servetest.Client {
	c.Check = nil
	return c
}

func replyDiff(small, full *servetest.Reply, byType []string) string {
	if small.Status != full.Status || small.Code() != full.Code() {
		return "the status or the problem code differs"
	}
	if small.Code() != "" || small.Body == "" || small.Body == full.Body {
		return ""
	}
	return subsetDiff(small.Body, full.Body, byType...)
}

// subsetDiff compares two JSON texts as compare does. It returns the first difference, or "".
func subsetDiff(small, full string, byType ...string) string {
	var got, want any
	if json.Unmarshal([]byte(small), &got) != nil || json.Unmarshal([]byte(full), &want) != nil {
		return "a body is not JSON"
	}
	return valueDiff("body", got, want, byType)
}

func valueDiff(path string, got, want any, byType []string) string {
	if reflect.TypeOf(got) != reflect.TypeOf(want) {
		return fmt.Sprintf("%s has type %T, want %T", path, got, want)
	}
	switch got := got.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(got)) {
			field, ok := want.(map[string]any)[name]
			if !ok && (name == "version" || name == "key") {
				continue // Only the small services show a listing's version and a room's key.
			}
			if !ok {
				return fmt.Sprintf("the full service has no %s.%s", path, name)
			}
			if slices.Contains(byType, name) && reflect.TypeOf(got[name]) == reflect.TypeOf(field) {
				continue
			}
			if diff := valueDiff(path+"."+name, got[name], field, byType); diff != "" {
				return diff
			}
		}
	case []any:
		want := want.([]any)
		if len(got) != len(want) {
			return fmt.Sprintf("%s has %d items, want %d", path, len(got), len(want))
		}
		for i := range got {
			if diff := valueDiff(fmt.Sprintf("%s[%d]", path, i), got[i], want[i], byType); diff != "" {
				return diff
			}
		}
	default:
		if got != want {
			return fmt.Sprintf("%s = %v, want %v", path, got, want)
		}
	}
	return ""
}
