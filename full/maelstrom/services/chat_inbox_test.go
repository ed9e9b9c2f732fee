package services

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sse"
)

// applyStream applies the server-sent events in text to an inbox, and returns the number of resets.
func applyStream(in *inbox, text string) (resets int) {
	events := sse.NewReader(strings.NewReader(text), maxEventLineBytes)
	for e, err := events.Next(); err == nil; e, err = events.Next() {
		if in.applyEvent(e, time.Second) {
			resets++
		}
	}
	return resets
}

func TestInboxAppliesStreamEvents(t *testing.T) {
	in := newInbox()
	in.replaceAll([][]message{{{ID: "1", Text: "one"}, {ID: "2", Deleted: true}}, {{ID: "3", Text: "three"}}})
	// The stream below has these events:
	//   - A presence event, which the inbox ignores.
	//   - Message 1, which the inbox has already fetched, and the new message 4.
	//   - Edits of message 3 and of the deleted message 2.
	//   - The deletion of message 1.
	//   - Message 5, which is ignored because no empty line completes its event.
	resets := applyStream(in, `retry: 500

id: a:1

event: presence
data: {"user":"w0","online":true}

id: a:2
data: {"id":"1","text":"one"}

id: a:3
event: message
data: {"id":"4","text":"four"}

event: edited
id: a:4
data: {"id":"3","text":"three edited"}

event: edited
data: {"id":"2","text":"of a message that is gone"}

: a comment
event: deleted
id: a:5
data: {"room":"A","id":"1"}

id: a:6
data: {"id":"5","text":"cut off"}
`)
	want := map[string]string{"3": "three edited", "4": "four"}
	if diff := cmp.Diff(want, in.texts()); diff != "" || len(in.violations) > 0 || resets > 0 {
		t.Errorf("got violations %q and %d resets, want none; texts (-want +got):\n%s",
			in.violations, resets, diff)
	}
	wantTimes := map[string]time.Duration{"one": time.Second, "four": time.Second}
	if diff := cmp.Diff(wantTimes, in.firstSeenTimes()); diff != "" {
		t.Errorf("firstSeenTimes() (-want +got):\n%s", diff)
	}
}

// Delivering a message twice is a violation, even if the message was deleted in between. A second
// delivery is legal after a reset and a full fetch.
func TestInboxReportsDuplicateAndMalformedEvents(t *testing.T) {
	in := newInbox()
	message := "data: {\"id\":\"1\",\"text\":\"one\"}\n\n"
	applyStream(in, message+"event: deleted\ndata: {\"id\":\"1\"}\n\n")
	applyStream(in, message)
	if len(in.violations) != 1 || !strings.Contains(in.violations[0], `delivered message 1 ("one") twice`) {
		t.Errorf("violations after a second delivery = %q, want one about the duplicate", in.violations)
	}
	resets := applyStream(in, "event: reset\ndata: {\"code\":\"replay-too-large\"}\n\n")
	if resets != 1 || !cmp.Equal(in.resets, []string{resetTooLarge}) {
		t.Errorf("got %d resets with the codes %q, want 1 with the code of the event", resets, in.resets)
	}
	in.replaceAll(nil)
	applyStream(in, message)
	if len(in.violations) != 1 {
		t.Errorf("violations after a delivery that follows a reset = %q, want no new one", in.violations)
	}
	applyStream(in, "data: {\n\n")
	if len(in.violations) != 2 {
		t.Errorf("violations after malformed JSON = %q, want a second one", in.violations)
	}
}

func TestInboxRecordsResetCode(t *testing.T) {
	in := newInbox()
	applyStream(in, "event: reset\ndata: "+`{"code":"node-behind","reason":"any text"}`+"\n\n")
	if !cmp.Equal(in.resets, []string{resetNodeBehind}) {
		t.Errorf("resets = %q, want %q", in.resets, resetNodeBehind)
	}
}
