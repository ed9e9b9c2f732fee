package serve

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/disk"
	"dongne/full/internal/testutil/testcheck"
)

func TestDevelopmentMarker(t *testing.T) {
	type start struct {
		isReal     bool  // the service does not run in development mode
		noData     bool  // no data appears during the start
		err        error // the start fails before the service serves
		wantMarker bool
	}
	development := start{wantMarker: true}
	for name, starts := range map[string][]start{
		"only development mode":  {development, development},
		"development, then real": {development, {isReal: true}, {}},
		"real, then development": {{isReal: true}, {}},
		"invalid setting":        {{noData: true, err: errors.ErrUnsupported}, development},
		"interrupted start":      {{err: context.Canceled, wantMarker: true}},
		"lost race for the lock": {{err: disk.ErrLocked}},
		"failed real start":      {development, {isReal: true, err: disk.ErrLocked, wantMarker: true}},
		"service without data":   {{noData: true}},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		for i, s := range starts {
			run := func(ctx context.Context) error {
				if !s.noData {
					testcheck.NoError(t, os.MkdirAll(filepath.Join(dir, "log"), 0o700))
				}
				if s.err != nil {
					return s.err
				}
				ctx, stop := context.WithCancel(ctx)
				stop()
				return Run(ctx, Env(nil, func(string) string { return "" }), io.Discard, Service{})
			}
			var logged strings.Builder
			err := runWithMarker(t.Context(), dir, !s.isReal, slog.New(slog.NewTextHandler(&logged, nil)), run)
			_, statErr := os.Stat(filepath.Join(dir, DevelopmentMarker))
			if hasMarker := statErr == nil; hasMarker != s.wantMarker || err != s.err || logged.Len() > 0 {
				t.Errorf("%s: start %d has the error %v, the marker %v and the log %q; want %+v",
					name, i+1, err, hasMarker, &logged, s)
			}
		}
	}
}
