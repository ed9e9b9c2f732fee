package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var timeField = regexp.MustCompile(`"time":"\d{4}-[^"]*Z"`)

// relayOutput writes the pieces to a Relay. It returns the output with the timestamps replaced, and
// the addresses that the Relay reported.
func relayOutput(pieces ...string) (output string, addrs []string) {
	var out bytes.Buffer
	r := NewRelay(&Lines{out: &out}, "chat", "INFO", func(addr string) { addrs = append(addrs, addr) })
	for _, p := range pieces {
		if n, err := r.Write([]byte(p)); n != len(p) || err != nil {
			panic(fmt.Sprintf("Write(%q) = %d, %v", p, n, err))
		}
	}
	if err := r.Close(); err != nil {
		panic(err)
	}
	return timeField.ReplaceAllString(out.String(), `"time":"now"`), addrs
}

func TestRelay(t *testing.T) {
	const wrapped = `{"service":"chat","time":"now","level":"INFO","msg":`
	for _, c := range []struct{ name, in, want string }{
		{"object", `{"level":"INFO","msg":"x"}` + "\n", `{"service":"chat","level":"INFO","msg":"x"}` + "\n"},
		{"empty object", "{}\n", `{"service":"chat"}` + "\n"},
		{"spaces and CR", " { \"a\": 1 } \r\n", `{"service":"chat", "a": 1 }` + "\n"},
		{"has a service", `{"service":"geo","a":1}` + "\n", `{"service":"geo","a":1}` + "\n"},
		{"nested service", `{"a":{"service":"geo"}}` + "\n", `{"service":"chat","a":{"service":"geo"}}` + "\n"},
		{"numbers stay", `{"n":12345678901234567890,"f":1.0e0}` + "\n",
			`{"service":"chat","n":12345678901234567890,"f":1.0e0}` + "\n"},
		{"empty lines", "\n\r\n  \n", ""},
		{"text", "panic: oh\n", wrapped + `"panic: oh"}` + "\n"},
		{"array", "[1]\n", wrapped + `"[1]"}` + "\n"},
		{"null", "null\n", wrapped + `"null"}` + "\n"},
		{"torn object", `{"a":` + "\n", wrapped + `"{\"a\":"}` + "\n"},
		{"two objects", "{}{}\n", wrapped + `"{}{}"}` + "\n"},
		{"no newline at the end", "bye", wrapped + `"bye"}` + "\n"},
		{"bad UTF-8 in JSON", "{\"a\":\"\xff\"}\n", wrapped + `"{\"a\":\"` + "\ufffd" + `\"}"}` + "\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, _ := relayOutput(c.in)
			got = strings.ReplaceAll(got, `\ufffd`, "\ufffd") // the encoder may use either form
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("relay of %q mismatch (-want +got):\n%s", c.in, diff)
			}
		})
	}
}

func TestRelayReportsListeningAddress(t *testing.T) {
	_, addrs := relayOutput(
		`{"msg":"listening","addr":"127.0.0.1:4242"}`+"\n",
		`{"msg":"not listening","addr":"127.0.0.1:1"}`+"\n",
		`{"msg":"listening","addr":7}`+"\n",
		`{"a":{"msg":"listening"},"addr":"127.0.0.1:2"}`+"\n")
	if diff := cmp.Diff([]string{"127.0.0.1:4242"}, addrs); diff != "" {
		t.Errorf("addresses mismatch (-want +got):\n%s", diff)
	}
}

// A line is truncated to maxLineBytes, and the next line is not affected.
func TestRelayTruncatesLongLine(t *testing.T) {
	const extra = 1000
	long := strings.Repeat("x", maxLineBytes+extra)
	got, _ := relayOutput(long[:100], long[100:]+"\n"+`{"a":1}`+"\n")
	truncated, next, _ := strings.Cut(got, "\n")
	var line struct {
		Msg  string `json:"msg"`
		Lost int    `json:"lost_bytes"`
	}
	if err := json.Unmarshal([]byte(truncated), &line); err != nil {
		t.Fatal(err)
	}
	if len(line.Msg) != maxLineBytes || line.Lost != extra {
		t.Errorf("kept %d bytes and lost %d, want %d and %d", len(line.Msg), line.Lost, maxLineBytes, extra)
	}
	if want := `{"service":"chat","a":1}` + "\n"; next != want {
		t.Errorf("the next line is %q, want %q", next, want)
	}
}

// However the input is split into writes, the output is the same. Each output line is a JSON object
// with the service's name.
func TestRelayOutputIsIndependentOfWriteBoundaries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := strings.Join(rapid.SliceOf(rapid.OneOf(
			rapid.SampledFrom([]string{
				"\n", "{", `{"a":"b"}`, `{"msg":"listening","addr":"h:1"}`, "\r\n", "\xff", `"service"`,
			}),
			rapid.String())).Draw(t, "input"), "")
		cuts := rapid.SliceOf(rapid.IntRange(0, len(in))).Draw(t, "cuts")
		var pieces []string
		rest := in
		for _, c := range cuts {
			c = min(c, len(rest))
			pieces = append(pieces, rest[:c])
			rest = rest[c:]
		}
		whole, addrs := relayOutput(in)
		got, gotAddrs := relayOutput(append(pieces, rest)...)
		if diff := cmp.Diff(whole, got); diff != "" {
			t.Fatalf("the output changes if the input is written as %q (-whole +pieces):\n%s", pieces, diff)
		}
		if diff := cmp.Diff(addrs, gotAddrs); diff != "" {
			t.Fatalf("the addresses change if the input is written as %q (-whole +pieces):\n%s", pieces, diff)
		}
		for line := range strings.Lines(whole) {
			var object struct{ Service string }
			if err := json.Unmarshal([]byte(line), &object); err != nil || object.Service == "" {
				t.Fatalf("line %q: error = %v, service = %q; want a JSON object with a service",
					line, err, object.Service)
			}
		}
	})
}

func TestRelayFromSlogMatchesValidatingRelay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"service", "\xff", "\n", `"`}))
		var line, got bytes.Buffer
		slog.New(slog.NewJSONHandler(&line, nil)).Info(text.Draw(t, "message"),
			text.Draw(t, "key"), text.Draw(t, "value"), "number", rapid.Float64().Draw(t, "number"))
		var want bytes.Buffer
		NewRelay(&Lines{out: &want}, "chat", "INFO", nil).Write(line.Bytes())
		relay := NewRelay(&Lines{out: &got}, "chat", "INFO", nil)
		relay.fromSlog = true
		relay.Write(line.Bytes())
		if diff := cmp.Diff(want.String(), got.String()); diff != "" {
			t.Fatalf("relay of %q mismatch (-validating +fromSlog):\n%s", line.String(), diff)
		}
	})
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

func TestRelayReportsAFailingOutput(t *testing.T) {
	r := NewRelay(&Lines{out: fullDisk{}}, "chat", "INFO", nil)
	if _, err := r.Write([]byte("{}\n")); err == nil {
		t.Error("Write to a failing output succeeded, want an error")
	}
}
