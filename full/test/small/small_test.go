//go:build system

// Package starters tests the built starters: against their full services, with SIGKILL, and in the
// harness. This file has the helpers. Their argument service is a name such as "chat".
package starters

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"
)

// startStarter starts a service's starter with an empty DATA_DIR and the given NAME=value settings.
func startStarter(t *testing.T, service string, env ...string) *servetest.Process {
	t.Helper()
	return startProgram(t, "dongne/starters/mini"+service, env)
}

// startFull is like startStarter, for the full service.
func startFull(t *testing.T, service string, env ...string) *servetest.Process {
	t.Helper()
	p := startProgram(t, "dongne/"+service, env)
	p.Client(t).AwaitReady()
	return p
}

func startProgram(t *testing.T, path string, env []string) *servetest.Process {
	t.Helper()
	p := &servetest.Process{
		Binary: servetest.Program(t, path),
		Dir:    t.TempDir(),
		Env:    append([]string{"DATA_DIR=data"}, env...), // relative, because a socket's path is short
	}
	p.Start(t)
	return p
}

// compare runs scenario against both programs, and compares their responses in order. The statuses
// and problem codes must be equal, and the starter's JSON must be a subset of the full service's.
// Fields that are named in byType, such as IDs and times, only need the same type, at any depth.
//
// Streams are not recorded. To leave out other requests, send them with unrecorded(c).
func compare(
	t *testing.T, starter, full *servetest.Process, scenario func(c servetest.Client), byType ...string,
) {
	t.Helper()
	record := func(name string, p *servetest.Process) (replies []*servetest.Reply) {
		t.Log("running the scenario against the", name)
		c := p.Client(t)
		c.Check = func(r *servetest.Reply) { replies = append(replies, r) }
		scenario(c)
		return replies
	}
	got, want := record("starter", starter), record("full service", full)
	if len(got) != len(want) || len(got) == 0 {
		t.Errorf("the starter received %d requests, and the full service %d", len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		if diff := replyDiff(got[i], want[i], byType); diff != "" {
			t.Errorf("request %d: %s\nstarter: %v\nfull:    %v", i+1, diff, got[i], want[i])
		}
	}
}

// unrecorded returns a client whose responses compare ignores, for example to poll.
func unrecorded(c servetest.Client) servetest.Client {
	c.Check = nil
	return c
}

func replyDiff(starter, full *servetest.Reply, byType []string) string {
	if starter.Status != full.Status || starter.Code() != full.Code() {
		return "the status or the problem code differs"
	}
	if starter.Code() != "" || starter.Body == "" || starter.Body == full.Body {
		return ""
	}
	return subsetDiff(starter.Body, full.Body, byType...)
}

// subsetDiff compares two JSON texts as compare does. It returns the first difference, or "".
func subsetDiff(starter, full string, byType ...string) string {
	var got, want any
	if json.Unmarshal([]byte(starter), &got) != nil || json.Unmarshal([]byte(full), &want) != nil {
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

// killUnderLoad calls write from four goroutines, each time with a new number. It kills p with
// SIGKILL after at least minWrites successes, and starts it again on a new port. It returns the
// acknowledged responses by number. write must use c.Try, and any status from 300 fails the test.
func killUnderLoad(
	t *testing.T, p *servetest.Process, minWrites int,
	write func(c servetest.Client, n int) (*servetest.Reply, error),
) map[int]*servetest.Reply {
	t.Helper()
	var (
		writers      sync.WaitGroup
		last         atomic.Int64
		mu           sync.Mutex
		acknowledged = map[int]*servetest.Reply{}
	)
	for range 4 {
		writers.Go(func() {
			for {
				n := int(last.Add(1))
				reply, err := write(p.Client(t), n)
				if err != nil {
					return
				}
				if reply.Status >= 300 {
					t.Errorf("write %d: %v", n, reply)
					return
				}
				mu.Lock()
				acknowledged[n] = reply
				mu.Unlock()
			}
		})
	}
	testwait.Eventually(t, "enough writes are acknowledged", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged) >= minWrites || t.Failed()
	})
	p.Kill()
	writers.Wait()
	p.Start(t)
	return acknowledged
}
