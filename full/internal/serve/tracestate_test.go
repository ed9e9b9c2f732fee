package serve

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

// numberedMembers returns a tracestate with n members.
func numberedMembers(n int) string {
	var members []string
	for i := range n {
		members = append(members, fmt.Sprintf("k%d=v", i))
	}
	return strings.Join(members, ",")
}

func TestTracestate(t *testing.T) {
	var everyValueByte string
	for c := ' '; c <= '~'; c++ {
		if c != ',' && c != '=' {
			everyValueByte += string(c)
		}
	}
	filler := func(n int) string { return strings.Repeat("x", n) }
	medium := "m=" + filler(100)

	const unchanged = "(unchanged)"
	for _, c := range []struct {
		rule    string
		headers string // one header per line
		want    string
	}{
		{"members keep their order", "b=1,a=2", unchanged},
		{"headers are combined", "c=1\nb=2,a=3", "c=1,b=2,a=3"},
		{"empty headers and members are skipped", "\na=1,,b=2,\n", "a=1,b=2"},
		{"whitespace around members is removed", "\t a=1 \t, \tb=2 ", "a=1,b=2"},
		{"a value may start with a space", "a= 1", unchanged},
		{"a key may be repeated", "a=1,a=2", unchanged},
		{"all key characters", "0az9_-*/@=1", unchanged},
		{"a key may have several at signs", "a@@b@=1", unchanged},
		{"all value characters", "a=" + everyValueByte, unchanged},
		{"the longest key", filler(256) + "=1", unchanged},
		{"the longest value", "a=" + filler(256), unchanged},
		{"the most members", numberedMembers(32), unchanged},

		{"an uppercase key", "ok=1,A=1", ""},
		{"a dot in a key", "ok=1,a.b=1", ""},
		{"a space after a key", "ok=1,a =1", ""},
		{"a key that starts with an at sign", "ok=1,@a=1", ""},
		{"an empty key", "ok=1,=1", ""},
		{"an empty value", "a=,ok=1", ""},
		{"no value", "a,ok=1", ""},
		{"an equals sign in a value", "ok=1,a=b=c", ""},
		{"a tab in a value", "ok=1,a=b\tc", ""},
		{"a non-ASCII value", "ok=1,a=é", ""},
		{"a key that is too long", "ok=1\n" + filler(257) + "=1", ""},
		{"a value that is too long", "ok=1\na=" + filler(257), ""},
		{"too many members", numberedMembers(32) + "\nlast=1", ""},

		{"512 bytes fit", "a=" + filler(254) + ",b=" + filler(253), unchanged},
		{"truncation removes a long member first",
			"a=" + filler(254) + ",b=" + filler(254) + ",c=1", "a=" + filler(254) + ",c=1"},
		{"truncation removes the last members",
			"a=1" + strings.Repeat(","+medium, 6), "a=1" + strings.Repeat(","+medium, 4)},
	} {
		if c.want == unchanged {
			c.want = c.headers
		}
		h := http.Header{"Traceparent": {sampleParent}, "Tracestate": strings.Split(c.headers, "\n")}
		if got := newTrace(h, rand.Uint64).state; got != c.want {
			t.Errorf("%s: tracestate = %q, want %q", c.rule, got, c.want)
		}
	}
}

func TestForwardedTraceparent(t *testing.T) {
	const ids = "-" + sampleTrace + "-" + sampleSpan + "-"
	for _, c := range []struct {
		rule      string
		headers   []string
		continued bool // whether the trace ID and tracestate are forwarded
		flags     string
	}{
		{"no flags", []string{"00" + ids + "00"}, true, "00"},
		{"sampled", []string{"00" + ids + "01"}, true, "01"},
		{"random", []string{"00" + ids + "02"}, true, "02"},
		{"sampled and random", []string{"00" + ids + "03"}, true, "03"},
		{"unknown flags are cleared", []string{"00" + ids + "fe"}, true, "02"},
		{"a later version is forwarded as 00", []string{"cc" + ids + "03-more"}, true, "03"},
		{"no header", nil, false, "01"},
		{"an invalid header", []string{"ff" + ids + "02"}, false, "01"},
		{"two headers", []string{sampleParent, sampleParent}, false, "01"},
	} {
		trace := newTrace(http.Header{"Traceparent": c.headers, "Tracestate": {"a=1"}}, rand.Uint64)
		got := trace.traceparent(trace.span)
		fields := strings.Split(got, "-")
		if fields[0] != "00" || fields[2] == sampleSpan || fields[3] != c.flags {
			t.Errorf("%s: traceparent = %s, want version 00, a new span and flags %s", c.rule, got, c.flags)
		}
		if (fields[1] == sampleTrace) != c.continued || (trace.state != "") != c.continued {
			t.Errorf("%s: forwarded %s and %q, want continued = %v", c.rule, got, trace.state, c.continued)
		}
	}
}
