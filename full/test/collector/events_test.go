package collector

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

func TestJSONLines(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	// The runtime splits this long line into parts. The first part ends with a space, and the next
	// ones end in the middle of a UTF-8 character.
	long := `{"level":"error","order":9000,"msg":"`
	long += strings.Repeat("x", maxPartBytes-len(long)-1) + " " + strings.Repeat("결제 ", 5000) + `"}`
	// The agent must skip this first container, because it is the agent's own.
	p.newContainer(t, "logging", "log-agent-x2k", "otelcol").print(t, "stderr", orderLines(0, 10)...)
	p.newContainer(t, "shop", "cart-1", "cart").print(t, "stdout", orderLines(0, 3000)...)
	p.newContainer(t, "shop", "cart-2", "cart").print(t, "stdout", orderLines(3000, 2000)...)
	p.newContainer(t, "bank", "ledger-0", "proxy").print(t, "stderr", long)
	p.startCollectors(t)
	p.logs.awaitCount(t, "", 5001)

	for query, want := range map[string]int{
		"":                                     5001,
		"level:error":                          501,
		"level:error k8s.namespace.name:=shop": 500,
		"order:17 k8s.container.name:=cart":    1,
		"order:>=4990 k8s.pod.name:=cart-2":    10,
		"order:9000 log.iostream:=stderr":      1,
	} {
		if got := p.logs.count(t, query); got != want {
			t.Errorf("%q matches %d lines, want %d", query, got, want)
		}
	}

	for label, want := range map[string][]string{
		"k8s_namespace_name": {"bank", "shop"},
		"k8s_pod_name":       {"cart-1", "cart-2", "ledger-0"},
		"k8s_container_name": {"cart", "proxy"},
		"service_name":       {"cart", "proxy"},
	} {
		type list struct{ Data []string }
		names := servetest.Decode[list](p.logs.get(t, "/loki/api/v1/labels", nil)).Data
		if !slices.Contains(names, label) {
			t.Errorf("the labels are %q, want %s among them", names, label)
		}
		values := servetest.Decode[list](p.logs.get(t, "/loki/api/v1/label/"+label+"/values", nil)).Data
		if !slices.Equal(values, want) {
			t.Errorf("the values of %s are %q, want %q", label, values, want)
		}
	}

	for query, want := range map[string][]string{
		`{k8s_namespace_name="shop", k8s_container_name="cart"} | json | order="17"`: orderLines(17, 1),
		`{k8s_pod_name="ledger-0"}`: {long},
	} {
		var got []string
		for _, stream := range queryLogQL(t, p.logs, "query_range", query) {
			for _, entry := range stream.Values {
				got = append(got, entry[1].(string))
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", query, diff)
		}
	}

	const byPod = `sum by (k8s_pod_name) (count_over_time({k8s_namespace_name="shop"}[1h]))`
	counts := map[string]any{}
	for _, series := range queryLogQL(t, p.logs, "query", byPod) {
		counts[series.Metric["k8s_pod_name"]] = series.Value[1]
	}
	if diff := cmp.Diff(map[string]any{"cart-1": "3000", "cart-2": "2000"}, counts); diff != "" {
		t.Errorf("%s (-want +got):\n%s", byPod, diff)
	}
}

// A lokiResult is a stream or a sample in a response of Loki's API.
type lokiResult struct {
	Metric map[string]string
	// Value is a sample: a timestamp and a number. Each element of Values is an entry of a stream:
	// a timestamp and a line.
	Value  []any
	Values [][]any
}

func queryLogQL(t *testing.T, logs *logsService, route, query string) []lokiResult {
	t.Helper()
	reply := logs.get(t, "/loki/api/v1/"+route, url.Values{"query": {query}})
	return servetest.Decode[struct{ Data struct{ Result []lokiResult } }](reply).Data.Result
}

const javaTrace = `2026-03-04 09:00:01.123 ERROR [main] com.example.Cart - order 17 failed
java.lang.IllegalStateException: no stock
	at com.example.Cart.add(Cart.java:42)
	at com.example.Main.main(Main.java:9)
Caused by: com.example.Stock$Empty: shelf 3
	at com.example.Stock.take(Stock.java:7)
	... 2 more`

const goTrace = `panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x47b0e2]

goroutine 18 [running]:
example.com/shop/cart.(*Cart).Add(0x0, {0x4a1f20, 0x3})
	example.com/shop/cart/cart.go:42 +0x22
main.main.func1()
	example.com/shop/main.go:12 +0x25
created by main.main in goroutine 1
	example.com/shop/main.go:11 +0x1a`

const pythonTrace = `2026-03-04 09:00:01,123 - shop - ERROR - order 17 failed
Traceback (most recent call last):
  File "/app/cart.py", line 7, in add
    stock[item] -= 1
    ~~~~~^^^^^^
KeyError: 'pear'

The above exception was the direct cause of the following exception:

Traceback (most recent call last):
  File "/app/cart.py", line 9, in add
    raise OutOfStock(item) from error
shop.errors.OutOfStock: pear`

func TestTextLines(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	_, uncaught, _ := strings.Cut(pythonTrace, "\n")
	events := map[string][]string{ // keyed by the container's name
		"java":   {"starting", javaTrace, "stopping"},
		"go":     {"starting", goTrace, "starting"},
		"python": {"starting", pythonTrace, "stopping"},
	}
	for name, texts := range events {
		p.newContainer(t, "shop", "cart-1", name).print(t, "stderr", texts...)
	}
	// This trace follows a JSON line, and a line on the other stream interrupts it.
	mixed := p.newContainer(t, "shop", "cart-1", "mixed")
	head, tail, _ := strings.Cut(uncaught, "\n")
	mixed.print(t, "stderr", orderLines(1, 1)[0], head)
	mixed.print(t, "stdout", "still serving")
	mixed.print(t, "stderr", tail)
	events["mixed"] = []string{uncaught, "still serving"}
	// The agent does not decode lines, and invalid UTF-8 must not make its message unreadable.
	p.newContainer(t, "shop", "cart-1", "binary").print(t, "stdout", "bad \xff byte")
	events["binary"] = []string{`bad \xff byte`}
	p.startCollectors(t)
	// There are 3 events for each language, 3 in "mixed" and 1 in "binary".
	p.logs.awaitCount(t, "", 13)

	for name, want := range events {
		var got []string
		for _, hit := range p.logs.search(t, "NOT checkout k8s.container.name:="+name) {
			got = append(got, hit.Line.Msg)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the events of the container %s (-want +got):\n%s", name, diff)
		}
	}
	for query, want := range map[string]int{
		"level:error IllegalStateException": 1,
		"level:error KeyError":              2, // the logged exception and the uncaught one
		"order:=1":                          1,
	} {
		if got := p.logs.count(t, query); got != want {
			t.Errorf("%q matches %d events, want %d", query, got, want)
		}
	}
}

// Kafka and the logs service both reject messages of more than about 1 MB, so the agent must split
// larger events.
func TestLargeEventsAreSplit(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	const size = 2 << 20
	frame := "\n\tat " + strings.Repeat("#", 8<<10)
	p.newContainer(t, "shop", "cart-1", "cart").print(t, "stdout",
		"line "+strings.Repeat("#", size), "trace"+strings.Repeat(frame, size/(8<<10)), "done")
	p.startCollectors(t)
	p.logs.awaitCount(t, "done", 1)
	testwait.Eventually(t, "all parts arrive", func() bool {
		got := 0
		for _, hit := range p.logs.search(t, "") {
			got += strings.Count(hit.Line.Msg, "#")
		}
		return got == 2*size
	})
}
