package check

import (
	"slices"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// These histories are typical of the nodes that people write while they learn. Some of the
// histories look wrong but are valid. See kafkaScript and parseScript for the notation.
func TestTypicalLearnerNodes(t *testing.T) {
	const silent = "n1 begin assign 9\nn2 lose send 9 17"
	for _, c := range []struct {
		name string
		run  *history.Run
		want []string // the reasons, or nil if the run is valid
	}{
		{
			name: "offsets are nanoseconds",
			run: kafkaScript(
				"n1 send 9 17 1797913715532884067\nn1 send 9 18 1797913715532891112\nn1 poll 9 1797913715532884067=17\n" +
					"n1 poll 9 1797913715532891112=18\nfinal\nn1/2 poll 9 1797913715532884067=17 1797913715532891112=18"),
			want: nil,
		},
		{
			name: "offsets start at 1 and have gaps, and a committed offset decreases",
			run: kafkaScript("n1 send 9 17 1\nn1 send 10 18 2\nn1 send 9 19 3\nn1 assign 9\n" +
				"n1 poll 9 1=17 3=19\nn1 assign 10\nn1 assign 9\nn1 poll 9 3=19\nfinal\nn1/2 poll 9 1=17 3=19 10 2=18"),
			want: nil,
		},
		{
			name: "the node replies only to init",
			run:  kafkaScript(silent),
			want: []string{
				"n1 never replied to the assign request sent at 0 s, although no fault had occurred. (This is one of 2 such requests, on n1 and n2.)"},
		},
		{
			name: "IDs restart after a crash",
			run: parseScript("unique-ids", "n1 generate \"n1-1\"\n"+killed("n1")+
				"\nnemesis start [\"started\",[\"n1\"]]\nn1 generate \"n1-1\""),
			want: []string{`an ID is not unique: "n1-1" was returned 2 times, by n1 at 0.001 s and by n1 at 0.031 s.`},
		},
	} {
		c.run.Elapsed = max(c.run.Elapsed, 20*time.Second)
		r := Check(c.run, Options{})
		if (r.Strict == True) != (c.want == nil) || !slices.Equal(r.Reasons, c.want) {
			t.Errorf("%s: Check = %v with reasons %q, want reasons %q", c.name, r.Strict, r.Reasons, c.want)
		}
	}
}
