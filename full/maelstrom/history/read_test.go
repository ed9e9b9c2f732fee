package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
)

// Read returns the same operations for each format in which other tools write a history.
func TestReadAcceptsAllFormats(t *testing.T) {
	want := []Op{
		{
			Index: 0, Time: 5, Type: Invoke, Process: 3, F: "txn",
			Value: json.RawMessage(`[["append","x",1],["r",2,null]]`),
		},
		{
			Index: 1, Time: 9, Type: OK, Process: 3, F: "txn",
			Value: json.RawMessage(`[["append","x",1],["r",2,[1,2]]]`),
		},
	}
	invokeEDN := `{:type :invoke, :f :txn, :value [[:append :x 1] [:r 2 nil]], :process 3, :time 5, :index 7}`
	okEDN := `{:type :ok :f :txn :value [[:append :x 1] [:r 2 [1 2]]] :process 3 :time 9}`
	invokeJSON := `{"type":"invoke","f":"txn","value":[["append","x",1],["r",2,null]],"process":3,"time":5}`
	okJSON := `{"time": 9, "type": "ok", "f": "txn", "value": [["append", "x", 1], ["r", 2, [1, 2]]], "process": 3}`
	for name, text := range map[string]string{
		"one operation per line":    invokeEDN + "\n" + okEDN + "\n",
		"a vector":                  "[" + invokeEDN + "\n " + okEDN + "]\n",
		"a list with comments":      "; a history\n(" + invokeEDN + " ; the first\n" + okEDN + ")",
		"tagged":                    "#jepsen.history.Op" + invokeEDN + "\n#jepsen.history.Op" + okEDN,
		"a vector of tagged maps":   "[#jepsen.history.Op" + invokeEDN + " #jepsen.history.Op" + okEDN + "]",
		"JSON":                      "[" + invokeJSON + ",\n" + okJSON + "]",
		"JSON, one object per line": invokeJSON + "\n" + okJSON,
	} {
		got, err := Read([]byte(text))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: Read: %v, mismatch (-want +got):\n%s", name, err, diff)
		}
	}
}

// The time, the process and the function of an operation are optional.
func TestReadDefaultsMissingFields(t *testing.T) {
	got, err := Read([]byte(`{:type :invoke :value 1} ` +
		`{:process :nemesis :type :info :f :start :value #{"n1"}} ` +
		`{:type :fail :value 1 :error [:abort "no"]}`))
	want := []Op{
		{Value: json.RawMessage("1")},
		{
			Index: 1, Time: time.Millisecond, Type: Info, Process: Nemesis, F: "start",
			Value: json.RawMessage(`["n1"]`),
		},
		{
			Index: 2, Time: 2 * time.Millisecond, Type: Fail, Value: json.RawMessage("1"),
			Error: Error{"abort", "no"},
		},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("Read: %v, mismatch (-want +got):\n%s", err, diff)
	}
}

// An error describes the problem and gives its line.
func TestReadErrors(t *testing.T) {
	const invoke = "{:type :invoke :process 1}\n"
	for text, want := range map[string]string{
		"":             "contains no operations",
		" \n; nothing": "contains no operations",
		"[]":           "contains no operations",

		invoke + "{:type :ok :process 2}":      "line 2: process 2 completes an operation (ok) that it never invoked",
		invoke + "\n" + invoke:                 "line 3: process 1 invokes an operation before its operation on line 1 has completed",
		invoke + "{:type :done :process 1}":    `line 2: the type of an operation must be invoke, ok, fail or info, but it is "done"`,
		invoke + "{:process 1}":                "line 2: the type of an operation must be invoke, ok, fail or info, but it is missing",
		invoke + "{:type :ok :time :now}":      `line 2: the time must be an integer in nanoseconds, not "now"`,
		invoke + "17":                          "line 2: an operation must be a map, not 17",
		invoke + "{:type :ok, :value [1 2}":    `line 2: unexpected '}'; a bracket before it is missing or does not match`,
		invoke + "{:type :ok,\n:value":         "line 3: unexpected end of input in the middle of a value",
		invoke + "{:type :ok, :value}":         "line 2: the last key of a map has no value",
		invoke + "{:type :ok, :value \"a\n\n}": "line 2: unterminated string",
		`{"type": invoke}`:                     `line 1: "invoke" is not a valid JSON value`,
		"[" + invoke + "]\n" + invoke:          "line 3: unexpected text after the closing bracket",
		"[" + invoke:                           "line 2: unexpected end of input in the middle of a value",
		invoke + strings.Repeat("[", 100_000):  "line 2: values are nested more than 1000 levels deep",
	} {
		if ops, err := Read([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Read(%.60q) = %v, %v, want %q", text, ops, err, want)
		}
	}
}

// anyJSON generates arbitrary JSON values that are nested at most depth levels deep.
func anyJSON(depth int) *rapid.Generator[any] {
	generators := []*rapid.Generator[any]{
		rapid.Just[any](nil), rapid.Bool().AsAny(), rapid.Int().AsAny(), rapid.Float64().AsAny(),
		rapid.String().AsAny(),
	}
	if depth > 0 {
		inner := anyJSON(depth - 1)
		generators = append(generators, rapid.SliceOfN(inner, 0, 4).AsAny(),
			rapid.MapOfN(rapid.String(), inner, 0, 4).AsAny())
	}
	return rapid.OneOf(generators...)
}

// Read restores the output of WriteEDN and WriteJSON, for any value that a node could return.
func TestReadRestoresWrittenHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value, err := json.Marshal(anyJSON(3).Draw(t, "value"))
		if err != nil {
			t.Fatal(err)
		}
		f := rapid.SampledFrom([]string{"read", "txn", "poll", "send", "echo", "cas", "generate"}).Draw(t, "f")
		request := json.RawMessage(fmt.Sprintf(`[["append",1,%s],["r",{"a":1},null],["poll"]]`, value))
		want := []Op{{Type: Invoke, F: f, Value: request, Node: "n1"},
			{Index: 1, Time: 7, Type: OK, F: f, Value: value, Final: true, Node: "n1"},
			{
				Index: 2, Time: 8, Type: Info, Process: Nemesis, F: "start-partition",
				Value: json.RawMessage(`["isolated",{"n1":["n2"]}]`),
			}}
		for name, write := range map[string]func(*bytes.Buffer) error{
			"EDN":  func(b *bytes.Buffer) error { return WriteEDN(b, want) },
			"JSON": func(b *bytes.Buffer) error { return WriteJSON(b, want) },
		} {
			var b bytes.Buffer
			if err := write(&b); err != nil {
				t.Fatal(err)
			}
			got, err := Read(b.Bytes())
			if diff := cmp.Diff(want, got, nilEqualsNull); err != nil || diff != "" {
				t.Fatalf("%s\n%s: Read: %v, mismatch (-want +got):\n%s", &b, name, err, diff)
			}
		}
	})
}
