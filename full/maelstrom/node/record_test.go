package node

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// A program repeats its outputs for the same inputs, and Replay reports any difference.
func TestReplayDetectsDifferences(t *testing.T) {
	var file bytes.Buffer
	spec, _ := Find("broadcast")
	spec = Recorded(spec, func(Start) (io.Writer, error) { return &file, nil })
	p, err := spec.New(Start{ID: "n0", Nodes: []string{"n0", "n1", "n2"}, Incarnation: 5, Durable: true,
		Rand: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 50 {
		now := time.Duration(i) * 300 * time.Millisecond
		if i%5 == 0 {
			p.Receive(now, "c1",
				json.RawMessage(`{"type":"broadcast","message":"<`+strings.Repeat("x", i)+`>","msg_id":1}`))
		}
		if out := p.Ready(now); len(out.Write) > 0 {
			p.Persisted(now, len(out.Write))
		}
	}
	recording := file.String()
	calls, err := Replay(strings.NewReader(recording+`{"torn`), Find)
	// The 70 calls are 50 of Ready, 10 of Receive and 10 of Persisted.
	if err != nil || calls != 70 {
		t.Errorf("Replay = %d, %v; want 70 calls", calls, err)
	}
	lines := strings.SplitAfter(recording, "\n")
	for want, altered := range map[string][]string{
		// The first Receive is missing.
		"line 2: the program's output": slices.Delete(slices.Clone(lines), 1, 2),
		"line 1: EOF":                  nil,
		"line 1: expected the start":   lines[1:],
		"line 2: unexpected end":       {lines[0], "{\n"},
	} {
		_, err := Replay(strings.NewReader(strings.Join(altered, "")), Find)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Replay() = %v, want an error with %q", err, want)
		}
	}
}

// A recording still replays if the text of an error has changed since it was made, but not if the
// error's code has changed.
func TestReplayIgnoresErrorTexts(t *testing.T) {
	const recording = `{"Program":"echo","Start":{"ID":"n0"},"Seeds":[1,2],"Now":0}
{"Now":1,"Src":"c1","Body":{"type":"echo","msg_id":1}}
{"Now":1,"Output":{"Write":null,"Send":[{"To":"c1","Body":{"code":12,"in_reply_to":1,` +
		`"text":"echo without \"echo\"","type":"error"}}],"Print":null,"Exit":false}}
`
	if _, err := Replay(strings.NewReader(recording), Find); err != nil {
		t.Error(err)
	}
	otherCode := strings.Replace(recording, `"code":12`, `"code":13`, 1)
	if _, err := Replay(strings.NewReader(otherCode), Find); err == nil {
		t.Error("Replay accepted a different error code")
	}
}

// Replay also ignores the wording of a rejection in a forward_ok message. It still distinguishes a
// rejection from a success.
func TestReplayIgnoresRejectionTexts(t *testing.T) {
	normalize := func(reason string) string {
		reply := forwardReply(1, []BankResult{{Refused: reason}}, false)
		return string(withoutErrorTexts(rawjson.Marshal(reply)))
	}
	rejected := normalize(`account "1" is closed`)
	if reworded := normalize("the account is closed"); reworded != rejected {
		t.Errorf("a reworded rejection is compared as %s, want %s", reworded, rejected)
	}
	if normalize("") == rejected {
		t.Errorf("a success and a rejection are both compared as %s", rejected)
	}
}
