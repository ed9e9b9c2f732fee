package service

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// A recording holds the responses and stream events that a released version produced for its data
// directory.
type recording struct {
	At      int64 // time of the recording, in Unix milliseconds
	Answers []struct {
		User, Method, Path, Key string
		Body                    any
		Status                  int
		Answer                  any
	}
	Streams []struct {
		User, From string          // From is the position at which the stream resumed
		Events     []recordedEvent // the events up to a message "end", which marks the end
	}
}

type recordedEvent struct {
	Name, ID string
	Data     any
}

// checksumPrefix matches the checksum at the start of a stream position. The recorded versions did
// not have it.
var checksumPrefix = regexp.MustCompile(`^--\.[0-9a-z]+:1,`)

// ignoreNewFields ignores the fields that rooms and deletions have gained since the recordings.
var ignoreNewFields = cmp.FilterPath(func(path cmp.Path) bool {
	field, ok := path.Last().(cmp.MapIndex)
	if !ok {
		return false
	}
	recorded, _ := field.Values()
	name := field.Key().String()
	return !recorded.IsValid() && (name == "requested_by" || name == "from" || name == "at")
}, cmp.Ignore())

// TestStored opens the data directories of the released versions. This version must give the same
// responses as those versions did, including the responses to retries. It must also send the same
// events to resumed streams. That must hold whether the directory has only a log, also has a
// snapshot, or had its deleted messages erased. The directory of version 0.2.0 also has items,
// chat requests, settings, a deletion of all messages, a silenced user and a disabled webhook.
// The directories of versions 0.3.0 and 0.5.0 have history files instead of a snapshot, in
// different formats.
func TestStored(t *testing.T) {
	removeSnapshot := func(dir string) error { return os.Remove(filepath.Join(dir, "snapshot")) }
	removeHistory := func(dir string) error { return os.RemoveAll(filepath.Join(dir, "history")) }
	addSnapshot := func(dir string) error {
		data, err := os.ReadFile("../testdata/b064934.snapshot")
		return errors.Join(err, os.WriteFile(filepath.Join(dir, "snapshot"), data, 0o600))
	}
	// Each name consists of a version and the state of the directory. The function, if any, brings
	// the stored directory into that state.
	for name, change := range map[string]func(dir string) error{
		"aa7bca6 log":      nil,
		"aa7bca6 snapshot": addSnapshot,
		"aa7bca6 erased":   erase,
		"69627d4 log":      removeSnapshot,
		"69627d4 snapshot": nil,
		"99e0cae3 log":     removeHistory,
		"99e0cae3 history": nil,
		"c12b911c log":     removeHistory,
		"c12b911c history": nil,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				want := c.startStored(strings.Fields(name)[0], change)
				want.check(t, c)
			})
		})
	}
}

// startStored starts n1 on the data directory of a released version. If change is not nil, it is
// called with the directory first. startStored returns the recorded responses of that version.
func (c *cluster) startStored(version string, change func(dir string) error) recording {
	t := c.t
	text, err := os.ReadFile("../testdata/" + version + ".json")
	testcheck.NoError(t, err)
	var want recording
	testcheck.NoError(t, json.Unmarshal(text, &want))
	dir := servetest.Stored(t, "../testdata/"+version+".tar.gz")
	if change != nil {
		testcheck.NoError(t, change(dir))
	}
	// Set the clock back to the time of the recording, because silences and webhooks' keys expire.
	c.clockOffsets = map[string]time.Duration{"n1": time.Until(time.UnixMilli(want.At))}
	c.env["DATA_DIR"] = dir
	c.start("n1")
	return want
}

// check compares the responses and streams of n1 with the recorded ones.
func (want recording) check(t *testing.T, c *cluster) {
	for _, w := range want.Answers {
		got := c.as(w.User, "n1").Do(w.Method, w.Path, w.Body, "Idempotency-Key", w.Key).Want(w.Status)
		response := servetest.Decode[any](got)
		if problem, _ := response.(map[string]any); problem != nil {
			delete(problem, "trace_id")
		}
		if diff := cmp.Diff(w.Answer, response, ignoreNewFields); diff != "" {
			t.Errorf("%v (-want +got):\n%s", got, diff)
		}
		if replayed := got.Header.Get("Idempotency-Replayed") != ""; replayed != (w.Key != "") {
			t.Errorf("%v: Idempotency-Replayed present = %v, want it only for requests with a key", got, replayed)
		}
	}
	// The first recorded response is a list of rooms. Use its first room for the message "end".
	rooms := want.Answers[0].Answer.(map[string]any)["items"].([]any)
	room := rooms[0].(map[string]any)["id"].(string)
	for _, w := range want.Streams {
		s := c.as(w.User, "n1").stream(w.From)
		c.as("chae", "n1").post(room, "end")
		got := []recordedEvent{}
		for e := s.nextEvent(); !strings.Contains(e.Data, `"end"`); e = s.nextEvent() {
			// Skip position updates. The recorded versions had no event for a block.
			if e.Data == "" || strings.Contains(e.Data, "blocks-changed") {
				continue
			}
			event := recordedEvent{Name: e.Name, ID: checksumPrefix.ReplaceAllString(e.ID, "")}
			testcheck.NoError(t, json.Unmarshal([]byte(e.Data), &event.Data))
			got = append(got, event)
		}
		if diff := cmp.Diff(w.Events, got, ignoreNewFields); diff != "" {
			t.Errorf("events of %s resumed at %s (-want +got):\n%s", w.User, w.From, diff)
		}
	}
}

// Release 0.16.0 wrote the first directory. It has the key "once" from one day, and the keys "twice"
// and "reused" from that day and again from 25 hours later. The second directory has format 3. Its
// message was retried on another node after a partition of two days. Release 0.17.0 wrote the third
// directory, also in format 3. Its message was retried on another node while the first one was down.
func TestStoredKeys(t *testing.T) {
	type request struct{ key, text, wantID string }
	for _, test := range []struct {
		version, room string
		history       []string
		retries       []request
	}{
		{
			version: "8e77906b", room: "0srtdyec401vb",
			history: []string{
				"0srtdyecc01vb hello", "0srtdyecg01vb once", "0srtdyecr01vb monday",
				"0ss558se401vb hello", "0ss558se801vb tuesday",
			},
			retries: []request{
				{"once", "once", "0srtdyecg01vb"},
				{"twice", "hello", "0ss558se401vb"},
				{"reused", "monday", "0srtdyecr01vb"},
				{"reused", "tuesday", "0ss558se801vb"},
			},
		},
		{
			version: "76bed7a5", room: "0srtdygaw01vb",
			history: []string{"0srtdyr6401vb hello", "0ssfwkdmw0140 end"},
			retries: []request{{"twice", "hello", "0srtdyr6401vb"}},
		},
		{
			version: "fedf7194", room: "0sstrf3ww01vb",
			history: []string{"0sstrfbqr01vb hello", "0sstrfc5g0140 end"},
			retries: []request{{"twice", "hello", "0sstrfbqr01vb"}},
		},
	} {
		simulate(t, func(t *testing.T, c *cluster) {
			dir := servetest.Stored(t, "../testdata/"+test.version+".tar.gz")
			c.env["DATA_DIR"] = dir
			later := time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)
			c.clockOffsets = map[string]time.Duration{"n1": time.Until(later)}
			ana := c.start("n1").as("ana", "n1")
			for _, source := range []string{"history files", "log"} {
				for _, r := range test.retries {
					got := ana.post(test.room, r.text, "Idempotency-Key", r.key)
					if got.ID != r.wantID {
						t.Errorf("%s, from the %s: retry %+v returned %s", test.version, source, r, got.ID)
					}
				}
				var got []string
				for _, m := range ana.history(test.room) {
					got = append(got, m.ID+" "+m.Text)
				}
				if diff := cmp.Diff(test.history, got); diff != "" {
					t.Errorf("%s, from the %s (-want +got):\n%s", test.version, source, diff)
				}
				c.restart("n1", func(string) error { return removeHistory(dir) })
			}
		})
	}
}
