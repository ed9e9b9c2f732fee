package cli

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"", "", 0}, {"", "abc", 3}, {"test", "tset", 1}, {"kitten", "sitting", 3}, {"ca", "abc", 3}, {"–x", "-x", 1}} {
		if got := distance(c.a, c.b); got != c.want {
			t.Errorf("distance(%q, %q) is %d, want %d", c.a, c.b, got, c.want)
		}
	}
	rapid.Check(t, func(r *rapid.T) {
		word := rapid.StringOfN(rapid.RuneFrom([]rune("abc")), 0, 6, -1)
		a, b := word.Draw(r, "a"), word.Draw(r, "b")
		there, back := distance(a, b), distance(b, a)
		if there != back || (there == 0) != (a == b) || there > max(len(a), len(b)) {
			r.Errorf("from %q to %q it is %d, and back %d", a, b, there, back)
		}
	})
}

// Who mistypes something is told what he most likely meant.
func TestMeant(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		says string
		args []string
	}{
		{"type --nemesis instead", []string{"test", "-w", "echo", "–-nemesis", "partition"}},
		{"type --nemesis instead", []string{"test", "-w", "echo", "—nemesis", "partition"}},
		{"type --nemesis=kill instead", []string{"sim", "-w", "echo", "−−nemesis=kill"}},
		{"type --node-count instead", []string{"test", "-w", "echo", "—node–cuont", "3"}},
		{"type -w instead", []string{"test", "–w", "echo"}},
		{"type -- instead", []string{"test", "-w", "echo", "—", "argument"}},
		{"type --port instead", []string{"serve", "—port", "80"}},
		{"type --store instead", []string{"analyze", "–-store", "runs"}},
		{"type --seeds instead", []string{"mutants", "echo-other", "–-seeds", "1-5"}},
		{"type --workload instead", []string{"services", "—workload", "pay"}},
		{"type --rate instead", []string{"demo", "—rate", "5"}},
		{"do you mean --node-count?", []string{"test", "-w", "echo", "--node–count", "3"}},
		{"do you mean --nemesis-interval?", []string{"sim", "-w", "echo", "--nemisis-interval=3"}},
		{"there is no option --quick;", []string{"test", "-w", "echo", "--quick", "3"}},
		{"--rate needs a value", []string{"test", "-w", "echo", "--rate"}},
		{`--compat "perhaps": true or false`, []string{"analyze", "--compat=perhaps"}},
		{`"store/latest" belongs to no option`, []string{"analyze", "store/latest"}},
		{"do you mean analyze?", []string{"analyse"}},
		{"the command comes first, and then its options: maelstrom test --bin …", []string{"—bin", "./node", "test"}},
		{`--workload "brodcast": do you mean broadcast?`, []string{"test", "-w", "brodcast"}},
		{`--nemesis "partion": do you mean partition?`, []string{"test", "-w", "echo", "--nemesis", "partion"}},
		{`--topology "liner": do you mean line?`, []string{"test", "-w", "broadcast", "--topology", "liner"}},
		{`--consistency-models "Serialisable": do you mean serializable?`, []string{"test", "-w", "txn-rw-register", "--consistency-models", "Serialisable"}},
		{`--latency-dist "exponental": do you mean exponential?`, []string{"sim", "-w", "echo", "--latency-dist", "exponental"}},
		{`--mutant "id-clock": do you mean ids-clock?`, []string{"sim", "--mutant", "id-clock"}},
		{"do you mean ids-clock?", []string{"mutants", "id-clock"}},
		{"do you mean ids-clock?", []string{"node", "mutant", "id-clock"}},
		{"type --profile instead", []string{"node", "broadcast", "—profile", "balanced"}},
		{"do you mean unique-ids?", []string{"node", "unique-id"}},
		{"do you mean protocol?", []string{"doc", "protocoll"}},
		{"without the blank it is 10s", []string{"test", "-w", "echo", "--time-limit", "10", "s"}},
		{"without the blank it is partition,kill", []string{"test", "-w", "echo", "--nemesis", "partition,", "kill"}},
		{`--latency "fast": a number of milliseconds, or one with its unit, as 100ms`, []string{"test", "-w", "echo", "--latency", "fast"}},
		{`--time-limit "1e99": a number of seconds`, []string{"test", "-w", "echo", "--time-limit", "1e99"}},
		{`--recovery "NaN": a number of seconds`, []string{"test", "-w", "echo", "--recovery", "NaN"}},
	} {
		code, _, errs := inProcess(t, c.args...)
		if code != exitArguments || !strings.Contains(errs, c.says) {
			t.Errorf("%q: exit code %d, want %q in %s", c.args, code, c.says, errs)
		}
	}
}

// What a system cannot do is refused there.
func TestPossible(t *testing.T) {
	if err := possible("windows", []string{"kill", "pause"}); !errors.Is(err, errArguments) {
		t.Errorf("pause on Windows: %v", err)
	}
	if err := errors.Join(possible("windows", []string{"kill"}), possible("linux", []string{"pause"})); err != nil {
		t.Error(err)
	}
}

// A time may bring its unit along.
func TestSpan(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"--latency", "100", "--time-limit", "2"}, {"--latency", "100ms", "--time-limit", "2s"}, {"--latency", "0.1 s", "--time-limit", "2000 ms"}} {
		code, said, errs := inProcess(t, append([]string{"sim", "-w", "echo", "--seeds", "1–1", "--store", t.TempDir()}, args...)...)
		if code != exitValid || !strings.Contains(said, " --latency 100 ") || !strings.Contains(said, " --time-limit 2 ") {
			t.Errorf("%q: exit code %d\n%s%s", args, code, said, errs)
		}
	}
}
