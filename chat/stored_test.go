package main

import (
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/chat/node"
	"dongne/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

// answered is what a program of an earlier version answered on a folder of its own, and when.
type answered struct {
	At      int64 // Unix milliseconds
	Answers []struct {
		User, Method, Path, Key string
		Body                    any
		Status                  int
		Answer                  any
	}
	Streams []struct {
		User, From string
		Events     []toldEvent // until a message "end", sent then
	}
}

type toldEvent struct {
	Name, ID string
	Data     any
}

var summed = regexp.MustCompile(`^--\.[0-9a-z]+:1,`)

// TestStored opens the data directories of the released versions. This version must give the same
// responses, also to retries, and the same events to resumed streams: from the log, from a snapshot,
// and after deleted messages were erased. 69627d4's directory also has items, requests, settings,
// a deletion of all messages, a silence and a disabled webhook.
func TestStored(t *testing.T) {
	unchanged := func(string) error { return nil }
	removeSnapshot := func(dir string) error { return os.Remove(filepath.Join(dir, "snapshot")) }
	addSnapshot := func(dir string) error {
		data, err := os.ReadFile("testdata/b064934.snapshot")
		return errors.Join(err, os.WriteFile(filepath.Join(dir, "snapshot"), data, 0o600))
	}
	erase := func(dir string) error {
		done, err := node.Erase(t.Context(), dir, nil, time.Now())
		if err == nil && done.Messages == 0 {
			err = errors.New("nothing was erased")
		}
		return err
	}
	for name, change := range map[string]func(dir string) error{
		"aa7bca6 log": unchanged, "aa7bca6 snapshot": addSnapshot, "aa7bca6 erased": erase,
		"69627d4 log": removeSnapshot, "69627d4 snapshot": unchanged,
	} {
		t.Run(name, func(t *testing.T) { stored(t, "testdata/"+strings.Fields(name)[0], change) })
	}
}

func stored(t *testing.T, version string, change func(dir string) error) {
	text, err := os.ReadFile(version + ".json")
	var want answered
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := start(t, "n1")
	c.stop("n1")
	n1 := c.nodes["n1"]
	n1.server, n1.dir = httptest.NewUnstartedServer(nil), servetest.Stored(t, version+".tar.gz")
	if err := change(n1.dir); err != nil {
		t.Fatal(err)
	}
	c.now = func() time.Time { return time.UnixMilli(want.At) } // keys are kept for a day
	c.open("n1")

	for _, w := range want.Answers {
		var headers []string
		if w.Key != "" {
			headers = []string{"Idempotency-Key", w.Key}
		}
		got := c.as(w.User, "n1").do(w.Method, w.Path, w.Body, headers...)
		answer := decode[any](got)
		if problem, _ := answer.(map[string]any); problem != nil {
			delete(problem, "trace_id")
		}
		if diff := cmp.Diff(w.Answer, answer); diff != "" || got.status != w.Status {
			t.Errorf("%s as %s: status %d, want %d; (-want +got):\n%s", got.what, w.User, got.status, w.Status, diff)
		}
		if replayed := got.header.Get("Idempotency-Replayed") != ""; replayed != (w.Key != "") {
			t.Errorf("%s as %s: replayed %v", got.what, w.User, replayed)
		}
	}
	room := want.Answers[0].Answer.(map[string]any)["items"].([]any)[0].(map[string]any)["id"].(string)
	for _, w := range want.Streams {
		s := c.as(w.User, "n1").stream(w.From)
		c.as("chae", "n1").do("POST", "/rooms/"+room+"/messages", `{"text":"end"}`).want(201, "")
		got := []toldEvent{}
		for e, _ := s.any(); !strings.Contains(e.data, `"end"`); e, _ = s.any() {
			if e.data == "" { // where the stream stands, told now and then
				continue
			}
			told := toldEvent{Name: e.name, ID: summed.ReplaceAllString(e.id, "")} // the earlier version's had no sum
			if err := json.Unmarshal([]byte(e.data), &told.Data); err != nil {
				t.Fatal(err)
			}
			got = append(got, told)
		}
		if diff := cmp.Diff(w.Events, got); diff != "" {
			t.Errorf("%s from %s hears (-want +got):\n%s", w.User, w.From, diff)
		}
	}
}
