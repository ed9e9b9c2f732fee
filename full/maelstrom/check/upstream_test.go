package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

func ednText(value any) string { return string(edn.Append(nil, value)) }

func strictFields(r Results) edn.Map { return r.Fields.Get("strict").(edn.Map) }

// wantFields checks that each field in want has the given EDN text in result, which is an edn.Map.
func wantFields(t *testing.T, result any, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for field := range want {
		got[field] = ednText(result.(edn.Map).Get(field))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("fields mismatch (-want +got):\n%s", diff)
	}
}

// The results match those of upstream's set-full checker, even where that checker overlooks a
// node's bug. See parseScript for the notation. The latency fields map each quantile (0, 0.5, 0.95,
// 0.99 and 1) to milliseconds.
func TestUpstreamSetFull(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       Verdict
		fields     map[string]string
	}{
		{
			name: "stable",
			text: "n1 broadcast 2\nn1 broadcast 1\nn1 read [1,2]",
			want: True,
			fields: map[string]string{"attempt-count": "2", "stable-count": "2",
				"lost-count": "0", "lost": "[]", "never-read-count": "0", "never-read": "[]",
				"stale-count": "0", "stale": "[]", "worst-stale": "[]",
				"stable-latencies": "{0 0, 0.5 0, 0.95 0, 0.99 0, 1 0}", "lost-latencies": "nil",
				"duplicated-count": "0", "duplicated": "{}"},
		},
		{
			name: "known by a read",
			text: "n1 begin broadcast 1\nn2 read [1]\nn2 read []",
			want: False,
			fields: map[string]string{"lost": "[1]",
				"lost-latencies": "{0 0, 0.5 0, 0.95 0, 0.99 0, 1 0}", "stable-latencies": "nil"},
		},
		{
			name: "lost after 100 ms",
			text: "n1 broadcast 1\nwait 100\nn2 read [1]\nn2 read []\nn1 broadcast 2\nn1 read [2]",
			want: False,
			fields: map[string]string{
				"lost": "[1]", "lost-count": "1", "stable-count": "1",
				"lost-latencies": "{0 119, 0.5 119, 0.95 119, 0.99 119, 1 119}",
			},
		},
		{
			name: "never read",
			text: "n1 broadcast 1\nn1 broadcast 2\nn1 info broadcast net-timeout 3\n" +
				"n1 begin read\nn1 end read [1,2]\nn1 broadcast 4",
			want:   True,
			fields: map[string]string{"never-read": "[3 4]", "never-read-count": "2", "stable-count": "2"},
		},
		{
			name:   "absent from a read begun before it was known",
			text:   "n1 begin broadcast 1\nn2 begin read\nn1 end broadcast\nn2 end read []",
			want:   Unknown,
			fields: map[string]string{"never-read": "[1]", "lost-count": "0"},
		},
		{
			name:   "absent from a read begun after it was known",
			text:   "n1 broadcast 1\nn2 read []",
			want:   False,
			fields: map[string]string{"lost": "[1]"},
		},
		// In the next two cases, n1's read is invoked before n2's read and completes after it. The
		// read that was invoked last decides.
		{
			name:   "last by invocation",
			text:   "n1 broadcast 1\nn1 begin read\nn2 read [1]\nn1 end read []",
			want:   True,
			fields: map[string]string{"stable-count": "1"},
		},
		{
			name:   "lost by invocation",
			text:   "n1 broadcast 1\nn1 begin read\nn2 read []\nn1 end read [1]",
			want:   False,
			fields: map[string]string{"lost": "[1]"},
		},
		{
			name: "lost by the latest invocation",
			text: "n1 broadcast 1\nn1 begin read\nn2 begin read\nn3 read []\nn2 end read [1]\n" +
				"n1 end read []",
			want:   False,
			fields: map[string]string{"lost": "[1]"},
		},
		{
			name: "stable by the latest invocation",
			text: "n1 broadcast 1\nn1 begin read\nn2 begin read\nn3 read [1]\nn2 end read []\n" +
				"n1 end read [1]",
			want:   True,
			fields: map[string]string{"stable-count": "1"},
		},
		{
			name:   "known before it was acknowledged",
			text:   "n1 begin broadcast 1\nn2 read [1]\nn2 read []\nn1 end broadcast",
			want:   False,
			fields: map[string]string{"lost": "[1]"},
		},
		{
			name: "stale",
			text: "n1 broadcast 1\nn1 broadcast 2\nn2 read [1]\nwait 7\nn1 begin read\n" +
				"n2 read [2,1]\nn1 end read []",
			want: True,
			fields: map[string]string{
				"stale": "[1 2]", "stale-count": "2", "stable-latencies": "{0 36, 0.5 46, 0.95 46, 0.99 46, 1 46}",
			},
		},
		{
			name:   "duplicates",
			text:   "n1 broadcast 1\nn1 read [1,1]",
			want:   True,
			fields: map[string]string{"duplicated-count": "0", "duplicated": "{}"},
		},
		{
			name:   "phantoms",
			text:   "n1 broadcast 1\nn1 read [1,9]",
			want:   True,
			fields: map[string]string{"attempt-count": "1"},
		},
		{
			name:   "one node only",
			text:   "n1 broadcast 1\nn1 begin read\nn2 begin read\nn1 end read []\nn2 end read [1]",
			want:   True,
			fields: map[string]string{"lost-count": "0"},
		},
		{
			name:   "no element",
			text:   "n1 read []",
			want:   Unknown,
			fields: map[string]string{"attempt-count": "0", "stable-latencies": "nil"},
		},
		{
			name:   "failed reads",
			text:   "n1 broadcast 1\nn1 read [1]\nn1 fail read crash",
			want:   True,
			fields: map[string]string{"stable-count": "1"},
		},
		{
			name:   "added again",
			text:   "n1 broadcast 1\nn1 read []\nn1 begin broadcast 1",
			want:   Unknown,
			fields: map[string]string{"attempt-count": "1", "never-read": "[1]"},
		},
		{
			name:   "several types",
			text:   "n1 broadcast 1\nn1 broadcast \"a\"\nn1 read [1,\"a\"]",
			want:   Unknown,
			fields: map[string]string{"error": `"the elements have different types, so they cannot be sorted"`},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := Check(parseScript("broadcast", c.text), Options{Compat: true})
			// The overall verdict also depends on the stats checker, so look only at the workload's
			// result.
			workload := r.Fields.Get("workload").(edn.Map)
			if got := ednText(workload.Get("valid?")); got != ednText(c.want.EDN()) {
				t.Errorf("valid? %s, want %v", got, c.want)
			}
			wantFields(t, workload, c.fields)
		})
	}
}

func TestWorstStale(t *testing.T) {
	lines := ""
	for i := range 10 {
		lines += fmt.Sprintf("n1 broadcast %d\n", i)
	}
	r := Check(parseScript("broadcast", lines+"n2 read []\nn2 read [0,1,2,3,4,5,6,7,8,9]"), Options{})
	worst := r.Fields.Get("workload").(edn.Map).Get("worst-stale").(edn.Vector)
	var got []string
	for _, w := range worst {
		got = append(got, ednText(w.(edn.Map).Get("element"))+" "+ednText(w.(edn.Map).Get("stable-latency")))
	}
	// Each string has an element and its latency in milliseconds.
	if diff := cmp.Diff([]string{"0 99", "1 89", "2 79", "3 69", "4 59", "5 49", "6 39", "7 29"}, got); diff != "" {
		t.Errorf("worst-stale mismatch (-want +got):\n%s", diff)
	}
	wantFields(t, worst[0], map[string]string{"outcome": ":stable", "lost-latency": "nil",
		"known":       `{:index 1, :time 1000000, :type :ok, :process 0, :f :broadcast, :value 0, :node "n1"}`,
		"last-absent": `{:index 20, :time 100000000, :type :invoke, :process 1, :f :read, :value nil, :node "n2"}`})
}

// An element becomes stable one nanosecond after the invocation of the last read that lacks it.
func TestStableLatencyRounding(t *testing.T) {
	run := parseScript("broadcast", "n1 broadcast 1\nn2 read []\nn2 read [1]")
	// The add is acknowledged at 1 ms. Each key shifts the invocation of the empty read from 10 ms
	// by that many nanoseconds, and each value is the expected latency in whole milliseconds.
	for ns, want := range map[int]string{0: "9", -1: "9", -2: "8"} {
		run.Ops[2].Time = 10*time.Millisecond + time.Duration(ns)
		latencies := Check(run, Options{}).Fields.Get("workload").(edn.Map).Get("stable-latencies").(edn.Map)
		if got := ednText(latencies[0].Value); got != want {
			t.Errorf("with %d ns: latency %s ms, want %s", ns, got, want)
		}
	}
}

func TestQuantiles(t *testing.T) {
	hundred := make([]int, 100)
	for i := range hundred {
		hundred[i] = 99 - i
	}
	for want, values := range map[string][]int{
		"{0 0, 0.5 50, 0.95 95, 0.99 99, 1 99}": hundred,
		"{0 7, 0.5 7, 0.95 7, 0.99 7, 1 7}":     {7},
		"{0 1, 0.5 2, 0.95 3, 0.99 3, 1 3}":     {3, 1, 2},
		"{0 1, 0.5 3, 0.95 4, 0.99 4, 1 4}":     {4, 3, 2, 1},
	} {
		if got := ednText(quantiles(slices.Clone(values))); got != want {
			t.Errorf("quantiles(%v) = %s, want %s", values, got, want)
		}
	}
}

func TestUpstreamUniqueIDs(t *testing.T) {
	for name, c := range map[string]struct {
		text   string
		want   Verdict
		fields map[string]string
	}{
		"distinct": {
			text: "n1 generate 3\nn1 generate 10\nn2 generate -1\nn2 info generate crash",
			want: True,
			fields: map[string]string{"attempted-count": "4",
				"acknowledged-count": "3", "duplicated-count": "0", "duplicated": "{}", "range": "[-1 10]"},
		},
		"duplicated": {
			text: "n1 generate \"b\"\nn1 generate \"a\"\nn1 generate \"b\"\nn1 generate \"b\"\n" +
				"n1 generate \"a\"\nn1 generate \"c\"",
			want:   False,
			fields: map[string]string{"duplicated-count": "2", "duplicated": `{"a" 2, "b" 3}`, "range": `["a" "c"]`},
		},
		"none": {
			text: "n1 info generate crash",
			want: True,
			fields: map[string]string{
				"acknowledged-count": "0", "range": "[nil nil]",
			},
		},
		"mixed": {
			text:   "n1 generate 1\nn1 generate \"a\"",
			want:   Unknown,
			fields: map[string]string{"error": `"the IDs have different types, so they cannot be sorted"`},
		},
		"objects": {
			text:   "n1 generate {}\nn1 generate {\"a\":1}",
			want:   Unknown,
			fields: map[string]string{"duplicated-count": "nil"},
		},
		"one object": {
			text:   "n1 generate {}",
			want:   True,
			fields: map[string]string{"range": "[{} {}]"},
		},
		"same object": {
			text:   "n1 generate {}\nn1 generate {}",
			want:   Unknown,
			fields: map[string]string{"duplicated": "nil"},
		},
		"arrays": {
			text:   "n1 generate [2]\nn1 generate [1,5]\nn1 generate [1]",
			want:   True,
			fields: map[string]string{"range": "[[1] [1 5]]"},
		},
		"mixed arrays": {
			text:   "n1 generate [2]\nn1 generate [\"a\"]",
			want:   Unknown,
			fields: map[string]string{"duplicated": "nil"},
		},
		"null is lowest": {
			text:   "n1 generate 1\nn1 generate null\nn1 generate 2",
			want:   True,
			fields: map[string]string{"range": "[nil 2]"},
		},
		"numbers": {
			text: "n1 generate 1.5\nn1 generate 1\nn1 generate 18446744073709551616\n" +
				"n1 generate 18446744073709551617",
			want:   True,
			fields: map[string]string{"range": "[1 18446744073709551617]"},
		},
		"booleans": {
			text:   "n1 generate true\nn1 generate false",
			want:   True,
			fields: map[string]string{"range": "[false true]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			workload := Check(parseScript("unique-ids", c.text), Options{}).Fields.Get("workload").(edn.Map)
			if got := ednText(workload.Get("valid?")); got != ednText(c.want.EDN()) {
				t.Errorf("valid? %s, want %v", got, c.want)
			}
			wantFields(t, workload, c.fields)
		})
	}
}

func TestDuplicatesAreBounded(t *testing.T) {
	var lines strings.Builder
	// Generate each even ID twice, and each odd ID three times.
	for i := range 60 {
		for range 2 + i%2 {
			fmt.Fprintf(&lines, "n1 generate %d\n", i)
		}
	}
	duplicated := Check(parseScript("unique-ids", lines.String()), Options{}).
		Fields.Get("workload").(edn.Map).Get("duplicated").(edn.Map)
	triplicates := 0
	for _, p := range duplicated {
		if p.Value == 3 {
			triplicates++
		}
	}
	if len(duplicated) != maxListedDuplicates || triplicates != 30 {
		t.Errorf("%d duplicated ids, %d of them three times, want %d and 30",
			len(duplicated), triplicates, maxListedDuplicates)
	}
}

func TestUpstreamEcho(t *testing.T) {
	r := Check(parseScript("echo",
		"n1 begin echo \"a\"\nn1 end echo {\"type\":\"echo_ok\",\"echo\":\"b\"}\nn1 info echo net-timeout \"c\"\n"+
			"n1 fail echo abort \"d\"\nn2 begin echo \"e\""), Options{})
	wantFields(t, r.Fields.Get("workload"), map[string]string{"valid?": "false",
		"errors": `[["Expected a message with :echo" "a" "But received" {"type" "echo_ok" "echo" "b"}] ` +
			`["Expected a message with :echo" "d" "But received" "d"]]`})
	wantFields(t, Check(parseScript("echo", "wait 1"), Options{}).Fields.Get("workload"),
		map[string]string{"valid?": "true", "errors": "[]"})
}

func TestUpstreamFieldsOfAllWorkloads(t *testing.T) {
	run := parseScript("broadcast",
		"n1 broadcast 1\nn1 fail read net-timeout\nn1 info broadcast crash 2\nfinal\nn2 read [1]\n"+partition)
	run.Journal = history.Journal{
		All: history.Count{Sent: 10, Received: 8}, Clients: history.Count{Sent: 4, Received: 4},
		Servers: history.Count{Sent: 6, Received: 4},
	}
	run.Ops[5].Exception = "no such reply: {}"
	r := Check(run, Options{})
	wantFields(t, r.Fields, map[string]string{
		"perf":         "{:latency-graph {:valid? true}, :rate-graph {:valid? true}, :valid? true}",
		"timeline":     "{:valid? true}",
		"availability": "{:valid? true, :ok-fraction 0.5}",
		"exceptions": `{:valid? true, :exceptions [{:count 1, :class "no such reply", :example {:index 5, :time 21000000, :type :info, ` +
			`:process 0, :f :broadcast, :value 2, :error :crash, :exception "no such reply: {}", :node "n1"}}]}`,
		"stats": "{:valid? true, :count 4, :ok-count 2, :fail-count 1, :info-count 1, :by-f {" +
			":broadcast {:valid? true, :count 2, :ok-count 1, :fail-count 0, :info-count 1}, " +
			":read {:valid? true, :count 2, :ok-count 1, :fail-count 1, :info-count 0}}}",
		"net": "{:all {:send-count 10, :recv-count 8, :msg-count 10, :msgs-per-op 2.5}, :clients {:send-count 4, :recv-count 4, :msg-count 4}, " +
			":servers {:send-count 6, :recv-count 4, :msg-count 6, :msgs-per-op 1.5}, :valid? true}",
	})
	var keys []string
	for _, p := range r.Fields {
		keys = append(keys, ednText(p.Key))
	}
	want := ":perf :timeline :exceptions :stats :availability :net :workload :strict :upstream-valid? :findings :valid?"
	if diff := cmp.Diff(want, strings.Join(keys, " ")); diff != "" {
		t.Errorf("fields mismatch (-want +got):\n%s", diff)
	}
	if _, err := json.Marshal(r.Fields); err != nil {
		t.Errorf("json.Marshal(Fields) failed: %v", err)
	}
	empty := Check(parseScript("broadcast", "wait 1"), Options{Availability: 1})
	wantFields(t, empty.Fields,
		map[string]string{"stats": "{:valid? true, :count 0, :ok-count 0, :fail-count 0, :info-count 0, :by-f {}}",
			"availability": "{:valid? true, :ok-fraction 1.0}", "exceptions": "{:valid? true}",
			"upstream-valid?": ":unknown"})
}

// Upstream's verdict is the worst verdict of its checkers.
func TestUpstreamComposition(t *testing.T) {
	for _, c := range []struct {
		text    string
		options Options
		want    Verdict
	}{
		{"n1 broadcast 1\nn1 read [1]", Options{Availability: 1}, True},
		{"n1 broadcast 1\nn1 begin read", Options{Availability: 0.5}, Unknown},
		// Too little availability.
		{"n1 broadcast 1\nn1 read [1]\nn1 fail read crash", Options{Availability: 0.7}, False},
		{"n1 broadcast 1\nn1 fail read crash", Options{}, False}, // no read succeeded
		{"n1 broadcast 1\nn1 read []", Options{}, False},         // a value was lost
	} {
		c.options.Compat = true
		if r := Check(parseScript("broadcast", c.text), c.options); r.Upstream != c.want || r.Valid != c.want {
			t.Errorf("Check of %q: upstream's verdict %v, valid %v, want %v",
				c.text, r.Upstream, r.Valid, c.want)
		}
	}
}
