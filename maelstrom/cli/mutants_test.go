package cli

import (
	"bytes"
	"strings"
	"testing"
)

// The command finds mutants, says which seeds it takes none in, and says so when the right program is called wrong.
func TestMutants(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		want []string
	}{
		{"echo-other ids-nameless --seeds 1-3", exitValid, []string{"the right program passes 3 of 3 seeds", "echo-other", "ids-nameless", "found in   3 of 3"}},
		{"echo --rate 0.01 --seeds 1-9", exitInvalid, []string{"echo-silent", "found in   0 of 9", "missed by seeds 1, 2, 3, 4, 5, …"}},
		{"ids-restart --seeds 1-2 --availability total", exitInvalid, []string{"the right program passes 0 of 2 seeds", "FALSE ALARM: seed 1: only "}},
		{"nobody", exitArguments, []string{`there is no mutant "nobody"`}},
		{"echo --jobs 0", exitArguments, []string{"--jobs 0"}},
		{"-h", exitValid, []string{"usage: maelstrom mutants"}},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), append([]string{"mutants"}, strings.Fields(c.args)...), nil, &out, &out, nil)
		if code != c.code {
			t.Errorf("mutants %s exits with %d, want %d", c.args, code, c.code)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("mutants %s: no %q in\n%s", c.args, want, &out)
			}
		}
	}
}
