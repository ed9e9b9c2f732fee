package archive

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"dongne/full/geo/dataset"
)

// TestStartDatePrecedence checks that the start date in the options takes precedence over the start
// date in the dataset, and that the default is today.
func TestStartDatePrecedence(t *testing.T) {
	for _, test := range []struct{ requested, own, want string }{
		{requested: "1998-01-01", own: "1999-01-01", want: "1998-01-01"},
		{own: "1999-01-01", want: "1999-01-01"},
		{requested: "1998-01-01", want: "1998-01-01"},
		{want: "2000-01-01"}, // today, on the fake clock
	} {
		synctest.Test(t, func(t *testing.T) {
			a := openArchive(t, t.TempDir(), func(c *Config) {
				c.Build = func(
					ctx context.Context, file io.Reader, _ Options, progress func(string, float64),
				) (*dataset.Dataset, error) {
					return buildStrips(ctx, file, Options{ValidFrom: test.own}, progress)
				}
			})
			r := buildAndActivate(t, a, "a 가동 100\n", Options{ValidFrom: test.requested})
			e := wantActive(t, a, "", r.Version)
			if e.From != test.want || e.ValidFrom != test.want || r.Options.ValidFrom != test.want {
				t.Errorf("requested %q, dataset's own %q: run %+v is active from %s, want %s",
					test.requested, test.own, r, e.From, test.want)
			}
		})
	}
}
