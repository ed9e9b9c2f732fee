package interpreter

import (
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

func TestFindingDuringSetupHasTimeZero(t *testing.T) {
	p := &Interpreter{mainStart: time.Second}
	run := p.Result(time.Minute, history.Journal{}, []history.Finding{{Time: time.Millisecond}})
	if got := run.Findings[0].Time; got != 0 {
		t.Errorf("a finding before the first operation has the time %v, want 0", got)
	}
}
