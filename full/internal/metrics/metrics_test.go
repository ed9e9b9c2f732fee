package metrics

import (
	"math"
	"strings"
	"testing"
)

func TestFormat(t *testing.T) {
	var b strings.Builder
	g := Gauge(&b, "g", "A \\ and a\nbreak.")
	g.Sample(true)
	g.Sample(false, "a", "\"한\\\n", "b", "")
	g.Sample(math.Inf(1), "a", "x")
	Counter(&b, "c_total", "C.").SampleBy("k", map[string]uint64{"b": math.MaxUint64, "a": 0})
	bucket, sum, count := Histogram(&b, "h", "H.")
	bucket.Sample(2, "le", "+Inf")
	sum.Sample(0.25)
	count.Sample(2)
	want := `# HELP g A \\ and a\nbreak.
# TYPE g gauge
g 1
g{a="\"한\\\n",b=""} 0
g{a="x"} +Inf
# HELP c_total C.
# TYPE c_total counter
c_total{k="a"} 0
c_total{k="b"} 18446744073709551615
# HELP h H.
# TYPE h histogram
h_bucket{le="+Inf"} 2
h_sum 0.25
h_count 2
`
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &b, want)
	}
}
