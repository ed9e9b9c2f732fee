package cli

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestEditDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{
		{"", "", 0},
		{"", "abc", 3},
		{"test", "tset", 1}, // one swap
		{"kitten", "sitting", 3},
		{"ca", "abc", 3}, // a swapped pair cannot be edited again
		{"–x", "-x", 1},  // a multi-byte dash is one character
	} {
		if got := editDistance(c.a, c.b); got != c.want {
			t.Errorf("editDistance(%q, %q) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
	rapid.Check(t, func(r *rapid.T) {
		word := rapid.StringOfN(rapid.RuneFrom([]rune("abc")), 0, 6, -1)
		a, b := word.Draw(r, "a"), word.Draw(r, "b")
		forward, backward := editDistance(a, b), editDistance(b, a)
		if forward != backward || (forward == 0) != (a == b) || forward > max(len(a), len(b)) {
			r.Errorf("editDistance(%q, %q) = %d, and %d in reverse; want the same value, "+
				"0 only for equal words, and at most the longer length", a, b, forward, backward)
		}
	})
}

func TestTyposGetSuggestions(t *testing.T) {
	// Many of these command lines have a typographic dash in place of a hyphen.
	for line, want := range map[string]string{
		"test -w echo –-nemesis partition":                          "type --nemesis instead",
		"test -w echo —nemesis partition":                           "type --nemesis instead",
		"sim -w echo −−nemesis=kill":                                "type --nemesis=kill instead",
		"test -w echo —node–cuont 3":                                "type --node-count instead",
		"test –w echo":                                              "type -w instead",
		"test -w echo — argument":                                   "type -- instead",
		"serve —port 80":                                            "type --port instead",
		"analyze –-store runs":                                      "type --store instead",
		"mutants echo-other –-seeds 1-5":                            "type --seeds instead",
		"services —workload pay":                                    "type --workload instead",
		"demo —rate 5":                                              "type --rate instead",
		"test -w echo --node–count 3":                               "did you mean --node-count?",
		"sim -w echo --nemisis-interval=3":                          "did you mean --nemesis-interval?",
		"test -w echo --quick 3":                                    "unknown option --quick;",
		"test -w echo --rate":                                       "--rate needs a value",
		"analyze --compat=perhaps":                                  `--compat "perhaps": must be true or false`,
		"analyze store/latest":                                      `unexpected argument "store/latest"`,
		"analyse":                                                   "did you mean analyze?",
		"—bin ./node test":                                          "put the command before its options: maelstrom test --bin …",
		"test -w brodcast":                                          `--workload "brodcast": did you mean broadcast?`,
		"test -w echo --nemesis partion":                            `--nemesis "partion": did you mean partition?`,
		"test -w broadcast --topology liner":                        `--topology "liner": did you mean line?`,
		"test -w txn-rw-register --consistency-models Serialisable": `--consistency-models "Serialisable": did you mean serializable?`,
		"sim -w echo --latency-dist exponental":                     `--latency-dist "exponental": did you mean exponential?`,
		"sim --mutant id-clock":                                     `--mutant "id-clock": did you mean ids-clock?`,
		"mutants id-clock":                                          "did you mean ids-clock?",
		"node mutant id-clock":                                      "did you mean ids-clock?",
		"node broadcast —profile balanced":                          "type --profile instead",
		"node unique-id":                                            "did you mean unique-ids?",
		"doc protocoll":                                             "did you mean protocol?",
		"test -w echo --time-limit 10 s":                            "remove the space: 10s",
		"test -w echo --nemesis partition, kill":                    "remove the space: partition,kill",
		"test -w echo --latency fast":                               `--latency "fast": must be a number of milliseconds, or a duration such as 100ms`,
		"test -w echo --time-limit 1e99":                            `--time-limit "1e99": must be a number of seconds`,
		"test -w echo --recovery NaN":                               `--recovery "NaN": must be a number of seconds`,
	} {
		runCommand(t, exitArguments, line, want)
	}
}

func TestPauseIsRejectedOnWindows(t *testing.T) {
	if err := checkFaultsSupported("windows", []string{"kill", "pause"}); !errors.Is(err, errArguments) {
		t.Errorf("checkFaultsSupported(windows, pause) = %v, want errArguments", err)
	}
	err := errors.Join(
		checkFaultsSupported("windows", []string{"kill"}),
		checkFaultsSupported("linux", []string{"pause"}),
	)
	if err != nil {
		t.Error(err)
	}
}

func TestDurationFlagAcceptsUnits(t *testing.T) {
	for _, times := range []string{"--latency 100 --time-limit 2", "--latency 100ms --time-limit 2s"} {
		runWithStore(t, exitValid, "sim -w echo --seeds 1–1 "+times, " --latency 100 ", " --time-limit 2 ")
	}
	var d time.Duration
	if err := (durationFlag{&d, time.Second}).Set("2000 ms"); err != nil || d != 2*time.Second {
		t.Errorf("Set(\"2000 ms\") gave %v, %v; want 2s", d, err)
	}
}
