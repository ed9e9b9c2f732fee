package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var sampleOps = []Op{
	{Index: 0, Time: 0, Type: Info, Process: Nemesis, F: "start-partition", Value: json.RawMessage(`"majority"`)},
	{Index: 1, Time: 1, Type: Invoke, Process: 0, F: "broadcast", Value: json.RawMessage("5"), Node: "n0"},
	{
		Index: 2, Time: 2, Type: Info, Process: Nemesis, F: "start-partition",
		Value: json.RawMessage(`["isolated",{"n1":["n2","n3"],"n2":[]}]`),
	},
	{Index: 3, Time: 3, Type: Invoke, Process: 1, F: "read", Node: "n1"},
	{
		Index: 4, Time: 4, Type: Info, Process: 0, F: "broadcast", Value: json.RawMessage("5"),
		Error: Error{Name: "net-timeout"}, Node: "n0",
	},
	{
		Index: 5, Time: 5, Type: OK, Process: 1, F: "read", Value: json.RawMessage(`["a",{"k":null}]`),
		Final: true, Node: "n1",
	},
	{Index: 6, Time: 6, Type: Info, Process: Nemesis, F: "stop-partition"},
	{Index: 7, Time: 7, Type: Invoke, Process: 1, F: "broadcast", Value: json.RawMessage("6"), Node: "n1"},
	{
		Index: 8, Time: 8, Type: Info, Process: Nemesis, F: "stop-partition",
		Value: json.RawMessage(`"network-healed"`),
	},
	{
		Index: 9, Time: 9, Type: Fail, Process: 1, F: "broadcast", Value: json.RawMessage("6"),
		Error: Error{Name: "abort", Text: `no "luck"`}, Node: "n1",
	},
	{Index: 10, Time: 10, Type: Info, Process: Nemesis, F: "kill"},
	{Index: 11, Time: 11, Type: Info, Process: Nemesis, F: "kill", Value: json.RawMessage(`["killed",["n1"]]`)},
	{Index: 12, Time: 12, Type: Invoke, Process: 3, F: "read", Node: "n0"},
	{
		Index: 13, Time: 13, Type: Info, Process: 3, F: "read", Error: Error{Text: "indeterminate: x"},
		Exception: "x", Node: "n0",
	},
}

func TestWriteEDN(t *testing.T) {
	want := `{:index 0, :time 0, :type :info, :process :nemesis, :f :start-partition, :value :majority}
{:index 1, :time 1, :type :invoke, :process 0, :f :broadcast, :value 5, :node "n0"}
{:index 2, :time 2, :type :info, :process :nemesis, :f :start-partition, :value [:isolated {"n1" #{"n2" "n3"}, "n2" #{}}]}
{:index 3, :time 3, :type :invoke, :process 1, :f :read, :value nil, :node "n1"}
{:index 4, :time 4, :type :info, :process 0, :f :broadcast, :value 5, :error :net-timeout, :node "n0"}
{:index 5, :time 5, :type :ok, :process 1, :f :read, :value ["a" {"k" nil}], :final? true, :node "n1"}
{:index 6, :time 6, :type :info, :process :nemesis, :f :stop-partition, :value nil}
{:index 7, :time 7, :type :invoke, :process 1, :f :broadcast, :value 6, :node "n1"}
{:index 8, :time 8, :type :info, :process :nemesis, :f :stop-partition, :value :network-healed}
{:index 9, :time 9, :type :fail, :process 1, :f :broadcast, :value 6, :error [:abort "no \"luck\""], :node "n1"}
{:index 10, :time 10, :type :info, :process :nemesis, :f :kill, :value nil}
{:index 11, :time 11, :type :info, :process :nemesis, :f :kill, :value [:killed ["n1"]]}
{:index 12, :time 12, :type :invoke, :process 3, :f :read, :value nil, :node "n0"}
{:index 13, :time 13, :type :info, :process 3, :f :read, :value nil, :error "indeterminate: x", :exception "x", :node "n0"}
`
	var out bytes.Buffer
	if err := WriteEDN(&out, sampleOps); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("WriteEDN mismatch (-want +got):\n%s", diff)
	}
}

func TestJSONRoundTrip(t *testing.T) {
	var out bytes.Buffer
	if err := WriteJSON(&out, sampleOps); err != nil {
		t.Fatal(err)
	}
	got, err := ReadJSON(&out)
	if diff := cmp.Diff(sampleOps, got, nilEqualsNull); err != nil || diff != "" {
		t.Errorf("ReadJSON of WriteJSON: %v, mismatch (-want +got):\n%s", err, diff)
	}
	for text, want := range map[string]string{
		`{"type":"ok"}` + "\n{": "line 2",
		`{"type":"maybe"}`:      `line 1: unknown type "maybe"`,
	} {
		if _, err := ReadJSON(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadJSON(%s) = %v, want an error with %q", text, err, want)
		}
	}
}

// nilEqualsNull makes cmp treat a nil Value and the JSON null as equal.
var nilEqualsNull = cmp.Transformer("null", func(v json.RawMessage) string {
	return strings.TrimPrefix(string(v), "null")
})

// decodedValues makes cmp compare Values after decoding them, because the encoder may change their
// escapes. Numbers keep their spelling, and a nil Value equals the JSON null.
var decodedValues = cmp.Transformer("decode", func(v json.RawMessage) (decoded any) {
	decoder := json.NewDecoder(bytes.NewReader(v))
	decoder.UseNumber()
	if err := decoder.Decode(&decoded); err != nil && v != nil {
		return "invalid JSON: " + string(v)
	}
	return decoded
})

// A random history survives WriteJSON and ReadJSON, and then encodes to the same JSON and EDN as
// before.
func TestRandomHistoriesRoundTrip(t *testing.T) {
	write := func(ops []Op) (asJSON, asEDN string) {
		var j, e bytes.Buffer
		if err := errors.Join(WriteJSON(&j, ops), WriteEDN(&e, ops)); err != nil {
			t.Fatal(err)
		}
		return j.String(), e.String()
	}
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 1))
		want := make([]Op, 20)
		for i := range want {
			want[i] = randomOp(rng, i)
		}
		asJSON, asEDN := write(want)
		got, err := ReadJSON(strings.NewReader(asJSON))
		if diff := cmp.Diff(want, got, decodedValues); err != nil || diff != "" {
			t.Fatalf("seed %d: ReadJSON of WriteJSON: %v, mismatch (-want +got):\n%s", seed, err, diff)
		}
		againJSON, againEDN := write(got)
		if diff := cmp.Diff([]string{asJSON, asEDN}, []string{againJSON, againEDN}); diff != "" {
			t.Fatalf("seed %d: the encoding changed after a round trip (-before +after):\n%s", seed, diff)
		}
	}
}

func randomOp(rng *rand.Rand, i int) Op {
	op := Op{
		Index: i, Time: time.Duration(rng.Int64N(1 << 40)), Type: Type(rng.IntN(4)),
		Process: rng.IntN(9), F: pick(rng, "read", "add"), Node: pick(rng, "", "n1"), Final: rng.IntN(2) == 0,
	}
	if rng.IntN(3) == 0 {
		op = Op{Index: i, Time: op.Time, Type: Info, Process: Nemesis, F: pick(rng, "start-partition", "kill")}
		if rng.IntN(2) == 0 { // a completion, which has a value
			op.Value = []byte(pick(rng, `"network-healed"`, `["killed",["n1"]]`,
				`["isolated",{"n2":["n3","n1"],"n1":[]}]`, `["started","loss"]`))
		}
		return op
	}
	if rng.IntN(4) > 0 {
		op.Value = randomValue(rng, 3)
	}
	if op.Type == Info || op.Type == Fail {
		op.Error = Error{pick(rng, "", "abort"), pick(rng, "", "é <\"\\\n>")}
		op.Exception = pick(rng, "", "no array: [\t1]")
	}
	return op
}

// randomValue returns compact JSON with edge cases that a node could send. Arrays and objects are
// nested at most depth levels deep.
func randomValue(rng *rand.Rand, depth int) json.RawMessage {
	switch rng.IntN(3 + min(depth, 2)) {
	case 3:
		return slices.Concat([]byte("["), randomValue(rng, depth-1), []byte(","),
			randomValue(rng, depth-1), []byte("]"))
	case 4:
		return slices.Concat([]byte(`{"null":`), randomValue(rng, depth-1), []byte(`,"b:, ":`),
			randomValue(rng, depth-1), []byte("}"))
	}
	return []byte(pick(rng, "null", "true", "0", "-0", "1.50", "1e400", "-9223372036854775809", "[]",
		"{}", `""`, `"null"`, `"é<&>\"\\\n\u2028\/\ud83d"`, "\"\u2028\x7f\""))
}

func pick(rng *rand.Rand, choices ...string) string { return choices[rng.IntN(len(choices))] }

func TestCompletions(t *testing.T) {
	// want[i] is the index of the entry that matches sampleOps[i]. For example, entry 2 completes
	// entry 0.
	want := []int{2, 4, 0, 5, 1, 3, 8, 9, 6, 7, 11, 10, 13, 12}
	if diff := cmp.Diff(want, Completions(sampleOps)); diff != "" {
		t.Errorf("Completions mismatch (-want +got):\n%s", diff)
	}
}

func TestFaults(t *testing.T) {
	r := &Run{Ops: sampleOps, Elapsed: 20 * time.Nanosecond}
	want := []Fault{
		{Name: "partition", From: 2, To: 8, Value: sampleOps[2].Value},
		{Name: "kill", From: 11, To: 20, Value: sampleOps[11].Value, Unfinished: true},
	}
	if diff := cmp.Diff(want, r.Faults()); diff != "" {
		t.Errorf("Faults mismatch (-want +got):\n%s", diff)
	}
	for f, want := range map[string]struct {
		name   string
		starts bool
	}{
		"start-one-way": {"one-way", true},
		"stop-one-way":  {"one-way", false},
		"pause":         {"pause", true},
		"resume":        {"pause", false},
		"start":         {"kill", false},
	} {
		if name, starts := parseFaultOp(f); name != want.name || starts != want.starts {
			t.Errorf("parseFaultOp(%s) = %s, %v, want %s, %v", f, name, starts, want.name, want.starts)
		}
	}
}
