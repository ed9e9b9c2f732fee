package filelog_test

import (
	"context"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

// trimmer adapts a Log to enginetest.Trimmer.
type trimmer struct{ *filelog.Log }

func (t trimmer) Trim(_ context.Context, floor uint64) error { return t.Log.Trim(floor) }

func TestEngine(t *testing.T) {
	enginetest.Run(t, func(t *testing.T) func(*testing.T) live.Engine {
		dir := t.TempDir()
		return func(t *testing.T) live.Engine {
			log, _ := open(t, dir, filelog.Options{})
			return trimmer{log}
		}
	})
}
