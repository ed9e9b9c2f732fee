package network

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/maelstrom/edn"
)

const (
	keyMissing = `{"type":"error","code":20,"text":"key does not exist"}`
	writeOK    = `{"type":"write_ok"}`
	casOK      = `{"type":"cas_ok"}`
)

func readOK(value string) string     { return `{"type":"read_ok","value":` + value + `}` }
func casMismatch(text string) string { return errorJSON(22, "current value "+text) }
func malformed(text string) string   { return errorJSON(12, text) }

func errorJSON(code int, text string) string {
	return fmt.Sprintf(`{"type":"error","code":%d,"text":%q}`, code, text)
}

func read(key string) string { return fmt.Sprintf(`{"type":"read","key":%s}`, key) }

func write(key, value string) string {
	return fmt.Sprintf(`{"type":"write","key":%s,"value":%s}`, key, value)
}

func cas(key, from, to string) string {
	return fmt.Sprintf(`{"type":"cas","key":%s,"from":%s,"to":%s}`, key, from, to)
}

func create(key, from, to string) string {
	return strings.TrimSuffix(cas(key, from, to), "}") + `,"create_if_not_exists":true}`
}

func newRand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

// handle returns a service's reply, or "" if there is none.
func handle(s Service, src, body string) string {
	reply, ok := s.Handle(src, json.RawMessage(body))
	if !ok {
		return ""
	}
	return string(reply)
}

// asService wraps a store's implementation in a Service.
func asService(execute func(string, request) json.RawMessage) Service {
	return &server{"store", false, storeRequests, execute}
}

func TestStoresHandleReadWriteAndCAS(t *testing.T) {
	services := Services(newRand(1), false)
	// There is only one client, which always sees its own writes, so seq-kv must behave exactly
	// like lin-kv.
	for _, c := range []struct{ request, want string }{
		{read(`"x"`), keyMissing},
		{cas(`"x"`, `1`, `2`), keyMissing},
		{cas(`"x"`, `null`, `2`), keyMissing},
		{write(`"x"`, `1`), writeOK},
		{read(`"x"`), readOK(`1`)},
		{cas(`"x"`, `2`, `3`), casMismatch(`1 is not 2`)},
		{cas(`"x"`, `1.0`, `3`), casMismatch(`1 is not 1.0`)},
		{cas(`"x"`, `"1"`, `3`), casMismatch(`1 is not "1"`)},
		{create(`"x"`, `2`, `3`), casMismatch(`1 is not 2`)},
		{cas(`"x"`, `1`, `3`), casOK},
		{read(`"x"`), readOK(`3`)},

		{create(`"y"`, `7`, `{"b":[1,null],"a":true}`), casOK},
		{read(`"y"`), readOK(`{"a":true,"b":[1,null]}`)},
		{cas(`"y"`, `null`, `0`), casMismatch(`{"a" true "b" [1 nil]} is not nil`)},
		{cas(`"y"`, ` { "a" : true , "b" : [ 1 , null ] } `, `0`), casOK},

		{`{"type":"cas","key":"z","to":1,"create_if_not_exists":true}`, casOK},
		{read(`"z"`), readOK(`1`)},
		{`{"type":"cas","key":"none","from":0,"to":1,"create_if_not_exists":false}`, keyMissing},
		{`{"type":"cas","key":"none","from":0,"to":1,"create_if_not_exists":null}`, keyMissing},

		{write(`"null"`, `null`), writeOK},
		{read(`"null"`), readOK(`null`)},
		{create(`"null"`, `0`, `1`), casMismatch(`nil is not 0`)},
		{cas(`"null"`, `null`, `1`), casOK},
		{read(`null`), keyMissing},

		{write(`{"b":1,"a":[1e2]}`, `0`), writeOK},
		{read(`{"a":[100.0],"b":1}`), readOK(`0`)},
		{read(`{"a":[100],"b":1}`), keyMissing},
		{write(`1`, `"one"`), writeOK},
		{read(`1`), readOK(`"one"`)},
		{read(`1.0`), keyMissing},
		{read(`"1"`), keyMissing},
	} {
		for _, name := range []string{"lin-kv", "seq-kv"} {
			if got := handle(services[name], "n1", c.request); got != c.want {
				t.Errorf("%s: Handle(%s) = %s, want %s", name, c.request, got, c.want)
			}
		}
	}
}

func TestTimestampsIncrease(t *testing.T) {
	tso := Services(newRand(1), false)["lin-tso"]
	for i := range 3 {
		want := fmt.Sprintf(`{"type":"ts_ok","ts":%d}`, i)
		if got := handle(tso, fmt.Sprint("n", i), `{"type":"ts","msg_id":7}`); got != want {
			t.Errorf("request %d = %s, want %s", i, got, want)
		}
	}
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	unsupported := func(name, kind string) string {
		return errorJSON(10, fmt.Sprintf("%s does not support requests of type %q", name, kind))
	}
	// An empty wantWithCompat means that the service does not reply in compat mode.
	for _, c := range []struct{ name, request, want, wantWithCompat string }{
		{"lin-kv", `{"type":"ts"}`, unsupported("lin-kv", "ts"), ""},
		{"seq-kv", `{"type":"delete","key":1}`, unsupported("seq-kv", "delete"), ""},
		{"lww-kv", `{"type":"Read","key":1}`, unsupported("lww-kv", "Read"), ""},
		{"lin-tso", read(`1`), unsupported("lin-tso", "read"), ""},
		{"lin-kv", `{"type":"error","code":10}`, "", ""},
		{"lin-kv", `{"key":1}`, malformed("the body needs a \"type\" that is a string"), ""},
		{"lin-kv", `{"type":1}`, malformed("the body needs a \"type\" that is a string"), ""},
		{"lin-kv", `null`, malformed("the body needs a \"type\" that is a string"), ""},
		{"lin-kv", `{"type":"read","Key":1}`, malformed(`a read request needs the field "key"`), keyMissing},
		{"lin-kv", `{"type":"write","value":1}`, malformed(`a write request needs the field "key"`), writeOK},
		{"seq-kv", `{"type":"write","key":1}`, malformed(`a write request needs the field "value"`), writeOK},
		{"lww-kv", `{"type":"cas","key":1,"to":1}`, malformed(`a cas request needs the field "from"`), keyMissing},
		{"lin-kv", `{"type":"cas","key":1,"from":1}`, malformed(`a cas request needs the field "to"`), keyMissing},
		{"lin-kv", `{"type":"cas","key":1,"create_if_not_exists":true}`,
			malformed(`a cas request needs the field "to"`), casOK},
	} {
		if got := handle(Services(newRand(1), false)[c.name], "n1", c.request); got != c.want {
			t.Errorf("%s: Handle(%s) = %s, want %s", c.name, c.request, got, c.want)
		}
		if got := handle(Services(newRand(1), true)[c.name], "n1", c.request); got != c.wantWithCompat {
			t.Errorf("%s: Handle(%s) with compat = %s, want %s", c.name, c.request, got, c.wantWithCompat)
		}
	}
}

func TestInReplyTo(t *testing.T) {
	for _, c := range []struct{ request, want string }{
		{`{"type":"ts","msg_id":7}`, `{"type":"ts_ok","ts":0,"in_reply_to":7}`},
		{`{"type":"ts","msg_id":0}`, `{"type":"ts_ok","ts":0,"in_reply_to":0}`},
		{`{"type":"ts","msg_id":-9223372036854775809}`,
			`{"type":"ts_ok","ts":0,"in_reply_to":-9223372036854775809}`},
		{`{"type":"ts","msg_id":"3f0c"}`, `{"type":"ts_ok","ts":0,"in_reply_to":"3f0c"}`},
		{`{"type":"ts","msg_id":null}`, `{"type":"ts_ok","ts":0}`},
		{`{"type":"ts"}`, `{"type":"ts_ok","ts":0}`},
	} {
		reply := json.RawMessage(`{"type":"ts_ok","ts":0}`)
		if got := string(inReplyTo(json.RawMessage(c.request), reply)); got != c.want {
			t.Errorf("inReplyTo(%s, %s) = %s, want %s", c.request, reply, got, c.want)
		}
	}
}

// Each row of spellings has different encodings of the same JSON value, starting with the canonical
// one.
var spellings = [][]string{
	{`null`},
	{`0`, `-0`},
	{`0.0`, `-0.0`, `0e5`, `1e-400`},
	{`1`},
	{`1.0`, `1.00`, `10e-1`},
	{`100000000000000000000`},
	{`1e+20`, `100000000000000000000.0`, `1E20`},
	{`1e400`},
	{`true`},
	{`"true"`},
	{`"1"`, `"\u0031"`},
	{`"é<\"\\\n"`, `"\u00e9\u003c\u0022\u005c\u000a"`},
	{`[]`, `[ ]`},
	{`[1,2]`, "[\t1,\n2]"},
	{`[2,1]`},
	{`[1.0,2]`, `[1.000,2]`},
	{`{}`},
	{`{"a":{"b":1.5,"c":-0.5},"d":[{}]}`, `{ "d": [{}], "a": {"c": -5e-1, "b": 15e-1} }`,
		`{"a":7,"d":[{}],"\u0061":{"c":-0.5,"b":1.5}}`},
}

func TestCanonical(t *testing.T) {
	for _, row := range spellings {
		for _, text := range row {
			if got := edn.Canonical(json.RawMessage(text)); got != row[0] {
				t.Errorf("edn.Canonical(%s) = %s, want %s", text, got, row[0])
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		raw, err := json.Marshal(rapid.OneOf(rapid.String().AsAny(), rapid.Int64().AsAny(), rapid.Float64().AsAny(),
			rapid.MapOf(rapid.String(), rapid.SliceOf(rapid.Float32())).AsAny()).Draw(t, "value"))
		if err != nil {
			t.Fatal(err)
		}
		text := edn.Canonical(raw)
		if again := edn.Canonical([]byte(" " + text)); again != text {
			t.Errorf("edn.Canonical(%s) = %s, but a second pass changes it to %s", raw, text, again)
		}
		var want, got any
		if json.Unmarshal(raw, &want) != nil || json.Unmarshal([]byte(text), &got) != nil || !cmp.Equal(want, got) {
			t.Errorf("edn.Canonical(%s) = %s, which means something else", raw, text)
		}
	})
}

// An operation is a request whose key and values are row indexes of spellings.
type operation struct {
	src, kind            string
	key, value, from, to int
	create               bool
}

// A model is the reference store. Its keys and values are row indexes of spellings.
type model map[int]int

var genOperation = rapid.Custom(func(t *rapid.T) operation {
	value := func(name string) int { return rapid.IntRange(0, 3).Draw(t, name) }
	return operation{
		src:  rapid.SampledFrom([]string{"n0", "n1", "n2"}).Draw(t, "src"),
		kind: rapid.SampledFrom([]string{"read", "write", "cas"}).Draw(t, "kind"),
		key:  rapid.IntRange(3, 5).Draw(t, "key"), value: value("value"), from: value("from"), to: value("to"),
		create: rapid.Bool().Draw(t, "create"),
	}
})

// genOperations generates sequences of operations, some of which are longer than the maxStates
// states that seq-kv remembers. A plain rapid.SliceOf would generate only five elements on average.
var genOperations = rapid.Custom(func(t *rapid.T) []operation {
	count := rapid.SampledFrom([]int{1, 5, 20, 100, 300}).Draw(t, "count")
	return rapid.SliceOfN(genOperation, count, count).Draw(t, "operations")
})

// body encodes the operation as a request. It uses the last spelling of each value, while the
// expected replies use the first, canonical spelling.
func (o operation) body() string {
	last := func(row int) string { return spellings[row][len(spellings[row])-1] }
	return fmt.Sprintf(`{"type":%q,"key":%s,"value":%s,"from":%s,"to":%s,"create_if_not_exists":%t}`,
		o.kind, last(o.key), last(o.value), last(o.from), last(o.to), o.create)
}

// apply runs the operation on a model, and returns the new state and the expected reply.
func (o operation) apply(before model) (after model, reply string) {
	current, ok := before[o.key]
	after = maps.Clone(before)
	switch {
	case o.kind == "write":
		after[o.key] = o.value
		return after, writeOK
	case o.kind == "cas" && (ok && current == o.from || !ok && o.create):
		after[o.key] = o.to
		return after, casOK
	case !ok:
		return after, keyMissing
	case o.kind == "read":
		return after, readOK(spellings[current][0])
	}
	// The error text shows values in Clojure's notation, in which null is nil.
	clojure := strings.NewReplacer("null", "nil")
	return after, casMismatch(clojure.Replace(spellings[current][0] + " is not " + spellings[o.from][0]))
}

func TestLinKVIsAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lin, state := Services(newRand(1), false)["lin-kv"], model{}
		for _, o := range genOperations.Draw(t, "operations") {
			var want string
			state, want = o.apply(state)
			if got := handle(lin, o.src, o.body()); got != want {
				t.Fatalf("Handle(%s) = %s, want %s", o.body(), got, want)
			}
		}
	})
}

func TestServicesShareNothing(t *testing.T) {
	services := Services(newRand(1), false)
	want := []string{"lin-kv", "lin-tso", "lww-kv", "seq-kv"}
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(services))); diff != "" {
		t.Errorf("Services' names mismatch (-want +got):\n%s", diff)
	}
	handle(services["lin-kv"], "n1", write(`1`, `1`))
	for _, s := range []Service{services["seq-kv"], services["lww-kv"], Services(newRand(1), false)["lin-kv"]} {
		if got := handle(s, "n1", read(`1`)); got != keyMissing {
			t.Errorf("a read after a write elsewhere = %s, want %s", got, keyMissing)
		}
	}
}

// For any input, the reply is valid JSON, and the service still handles the next request.
func FuzzHandle(f *testing.F) {
	f.Add(`{}`)
	f.Add(`{"type":"\ud800"}`)
	f.Add(read(`{"a":[1e999,-0,"\ud800"]}`))
	f.Add(create(`"\u0000"`, `-0.0`, strings.Repeat(`[`, 100)+strings.Repeat(`]`, 100)))
	f.Fuzz(func(t *testing.T, body string) {
		for _, compat := range []bool{false, true} {
			for name, s := range Services(newRand(1), compat) {
				for range 3 {
					reply, ok := s.Handle("n1", json.RawMessage(body))
					if ok && !json.Valid(reply) || !ok && !compat {
						t.Errorf("%s: Handle(%s) = %s, %v; want a valid JSON reply", name, body, reply, ok)
					}
				}
			}
		}
	})
}
