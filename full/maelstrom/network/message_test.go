package network

import (
	"encoding/json"
	"strings"
	"testing"

	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

func TestParseLine(t *testing.T) {
	for line, want := range map[string]Message{
		`{"src":"n1","dest":"c2","body":{"type":"x"}}`: {
			Src: "n1", Dest: "c2", Body: json.RawMessage(`{"type":"x"}`),
		},
		` { "id" : 7 , "body" : { "a" : [ 1 , "}" ] } , "dest":"n2","src":"n1"} `: {
			Src: "n1", Dest: "n2", Body: json.RawMessage(`{ "a" : [ 1 , "}" ] }`),
		},
		`{"src":"n1","dest":"n2","body":{},"id":9223372036854775808}`: {
			Src: "n1", Dest: "n2", Body: json.RawMessage(`{}`),
		},
		`{"src":"n\u0031","\u0064est":"n2","body":{},"id":null}`: {
			Src: "n1", Dest: "n2", Body: json.RawMessage(`{}`),
		},
	} {
		got, err := ParseLine([]byte(line))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("ParseLine(%s): %v, mismatch (-want +got):\n%s", line, err, diff)
		}
	}
	for line, want := range map[string]string{
		"hello":         "byte 1: invalid JSON",
		`{'src': 'n1'}`: "JSON needs double quotes",
		`{"src":"n1","dest":"n2","body":{}}{"src":"n1"}`: "two messages on one line",

		"":                                                 "invalid JSON",
		`{"src":"n1","dest":"n2","body":{}} {}`:            "invalid JSON",
		`[1]`:                                              "must be a JSON object",
		`{"dest":"n2","body":{}}`:                          `no "src"`,
		`{"src":"n1","body":{}}`:                           `no "dest"`,
		`{"src":"n1","dest":"n2"}`:                         `no "body"`,
		`{"src":1,"dest":"n2","body":{}}`:                  `byte 7: "src" must be a string`,
		`{"src":"n1","dest":null,"body":{}}`:               `"dest" must be a string`,
		`{"src":"n1","dest":"n2","body":[]}`:               `"body" must be an object`,
		`{"src":"n1","dest":"n2","body":{},"id":"x"}`:      `"id" must be an integer`,
		`{"src":"n1","dest":"n2","body":{},"id":1.5}`:      `"id" must be an integer`,
		`{"src":"n1","dest":"n2","body":{},"type":"echo"}`: `unexpected field "type"`,
		`{"src":"n1","src":"n3","dest":"n2","body":{}}`:    `"src" appears twice`,

		`{"src":"n1","dest":"n2","body":{"type":"echo"` + "\x01" + `}`: "invalid JSON",
		" ": "an empty line",
		"{": "a message must be on one line",
	} {
		if _, err := ParseLine([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseLine(%s) = %v, want an error with %q", line, err, want)
		}
	}
}

// Every line that ParseLine accepts has the same meaning for encoding/json.
func FuzzParseLine(f *testing.F) {
	f.Add(`{"src":"n1","dest":"c2","body":{"type":"x","a":["\"}",{"b":null}]},"id":3}`)
	f.Add(`{"src":"\u00e9\\","dest":"","body":{}}`)
	f.Fuzz(func(t *testing.T, line string) {
		m, err := ParseLine([]byte(line))
		if err != nil {
			return
		}
		var want struct {
			Src, Dest string
			Body      json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &want); err != nil || want.Src != m.Src ||
			want.Dest != m.Dest || string(want.Body) != string(m.Body) {
			t.Errorf("ParseLine(%q) = %+v, but encoding/json returns %+v, %v", line, m, want, err)
		}
	})
}

func TestAppendLine(t *testing.T) {
	m := Message{ID: 3, Src: "n1", Dest: "n2", Body: json.RawMessage(`{"type":"x"}`)}
	want := `{"id":3,"src":"n1","dest":"n2","body":{"type":"x"}}` + "\n"
	if got := string(m.AppendLine(nil)); got != want {
		t.Errorf("AppendLine = %s, want %s", got, want)
	}
}

func TestParseBody(t *testing.T) {
	head, members, err := ParseBody(json.RawMessage(`{"type":"read_ok","msg_id":0,"in_reply_to":4,"messages":[1]}`))
	if err != nil || head.Type != "read_ok" || head.MsgID == nil || *head.MsgID != 0 ||
		*head.InReplyTo != 4 || string(members["messages"]) != "[1]" {
		t.Errorf("ParseBody() = %+v, %s, %v; want read_ok with msg_id 0, in_reply_to 4 and messages [1]",
			head, members, err)
	}
	for body, want := range map[string]string{
		`{"type":1}`:               `"type" must be a string, not 1`,
		`{"in_reply_to":"4"}`:      `"in_reply_to" must be an integer, not "4"`,
		`{"msg_id":1.5}`:           `"msg_id" must be an integer`,
		`{"type":"x","msg_id":{}}`: `"msg_id" must be an integer`,
	} {
		if _, _, err := ParseBody(json.RawMessage(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseBody(%s) = %v, want an error with %q", body, err, want)
		}
	}
}

func TestValidName(t *testing.T) {
	for name, valid := range map[string]bool{
		"n1": true, "10.0.0.1:80": true, "lin-kv": true, "a_b": true, "": false, "n 1": false,
		`n"`: false, "né": false,
	} {
		if err := ValidName(name); (err == nil) != valid {
			t.Errorf("ValidName(%q) = %v, want valid: %v", name, err, valid)
		}
	}
}

func TestInspect(t *testing.T) {
	net := New(0, Constant, nil)
	for _, name := range []string{"n1", "n2", "c0", "c1"} {
		net.Open(name)
	}
	for _, client := range []string{"c0", "c1"} {
		body := json.RawMessage(`{"type":"read","key":"x","msg_id":3}`)
		if _, err := net.Send(0, Message{Src: client, Dest: "n1", Body: body}); err != nil {
			t.Fatal(err)
		}
	}
	net.Close("c0")
	// In each case, n1 prints the line. The fields kind and text describe the expected finding, and
	// are empty if no finding is expected.
	for _, c := range []struct {
		line, text string
		kind       history.Kind
		compat     bool
	}{
		{line: `{"src":"n1","dest":"n2","body":{}}`},
		{line: `{"src":"n1","dest":"c1","body":{}}`},
		{line: `{"src":"n2","dest":"c1","body":{}}`, compat: true},
		{line: `{"src":"n2","dest":"c1","body":{}}`, kind: history.BadAddress,
			text: `n1 sent a message with the wrong sender: "src" is "n2"`},
		{line: `{"src":"n7","dest":"c1","body":{}}`, kind: history.BadAddress, text: `"src" is "n7"`, compat: true},
		{
			line: `{"src":"n1","dest":"n9","body":{}}`, kind: history.BadAddress,
			text: `n1 sent a message to "n9", which does not exist`,
		},
		{line: `{"src":"n1","dest":"c0","body":{}}`, kind: history.LateReply, text: "was no longer waiting"},
		{line: `{"src":"c1","dest":"n2","body":{"type":"read","key":"x","msg_id":3}}`,
			kind: history.ForwardedRequest, text: "n1 forwarded requests"},
		// A request may be re-encoded, and may be forwarded after its client was closed.
		{
			line: `{"id":7,"src":"c0","dest":"n2","body":{"msg_id": 3, "key": "x", "type": "read"}}`,
			kind: history.ForwardedRequest,
		},
		{line: `{"src":"c1","dest":"n2","body":{"type":"read","key":"x","msg_id":3}}`, compat: true},
		{line: `{"src":"c1","dest":"n2","body":{"type":"read","key":"y","msg_id":3}}`,
			kind: history.BadAddress, text: `"src" is "c1"`},
		{line: `{"src":"c2","dest":"n2","body":{"type":"read","key":"x","msg_id":3}}`,
			kind: history.BadAddress, text: `"src" is "c2"`},
		{line: `{"src":"c1","dest":"c1","body":{"type":"read","key":"x","msg_id":3}}`,
			kind: history.BadAddress, text: `"src" is "c1"`},
		{line: `starting up`, kind: history.BadLine, text: "write logs to stderr"},
	} {
		m, f := Inspect("n1", []byte(c.line), c.compat, net)
		isExpectedFinding := f != nil && f.Kind == c.kind && f.Node == "n1" && f.Line == c.line &&
			strings.Contains(f.Text, c.text)
		switch {
		case (m.By == "n1") != (c.kind == history.ForwardedRequest):
			t.Errorf("Inspect(%s) returned Src %q and By %q, want By only for a forwarded request",
				c.line, m.Src, m.By)
		case c.kind == "" && f != nil:
			t.Errorf("Inspect(%s) returned the finding %q, want none", c.line, f.Text)
		case c.kind != "" && !isExpectedFinding:
			t.Errorf("Inspect(%s) returned the finding %+v, want %s with %q", c.line, f, c.kind, c.text)
		}
	}
}
