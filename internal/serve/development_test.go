package serve

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"dongne/internal/testutil/testcheck"
)

func TestDevelopmentMarker(t *testing.T) {
	type start struct {
		isDevelopment bool
		fails         bool // the service fails before it has opened its data
		stateless     bool
		wantMarker    bool
	}
	development := start{isDevelopment: true, wantMarker: true}
	for name, starts := range map[string][]start{
		"only development mode":       {development, development},
		"development, then real":      {development, {}, {isDevelopment: true}},
		"real, then development":      {{}, {isDevelopment: true}},
		"failed development start":    {{isDevelopment: true, fails: true}, development},
		"failed real start":           {development, {fails: true, wantMarker: true}},
		"service that stores nothing": {{isDevelopment: true, stateless: true}},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		t.Setenv("DATA_DIR", dir)
		for i, s := range starts {
			run := func(ctx context.Context, _ func(string) string, stdout io.Writer) error {
				if s.fails {
					return errors.New("invalid setting")
				}
				if !s.stateless {
					testcheck.NoError(t, os.MkdirAll(filepath.Join(dir, "log"), 0o700))
				}
				ctx, stop := context.WithCancel(ctx)
				stop()
				return Run(ctx, Env(nil, func(string) string { return "" }), stdout, Service{})
			}
			p := Program{Run: run, IsDevelopment: func(func(string) string) bool { return s.isDevelopment }}
			code := p.execute(nil, io.Discard, io.Discard)
			_, err := os.Stat(filepath.Join(dir, DevelopmentMarker))
			if hasMarker := err == nil; hasMarker != s.wantMarker || (code != 0) != s.fails {
				t.Errorf("%s: after start %d, exit code %d and marker %v; want %+v",
					name, i+1, code, hasMarker, s)
			}
		}
	}
}
