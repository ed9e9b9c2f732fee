package archive

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/geo/dataset"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testutil/testcheck"
)

// buildStrips is a fake Config.Build. Each line of the file has a region's ID, name and width, such
// as "a 가동 100". The regions are adjacent strips from west to east, and must be sorted by ID.
func buildStrips(
	_ context.Context, file io.Reader, o Options, progress func(string, float64),
) (*dataset.Dataset, error) {
	const top = plane.Unit / 10
	var (
		x       int32
		regions []region.Region
		arcs    []region.Arc
	)
	border := func(left, right int32, points ...plane.Point) {
		arcs = append(arcs, region.Arc{Points: points, Zooms: make([]uint8, len(points)), Left: left, Right: right})
	}
	progress("read", 0)
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var id, name string
		var width int32
		if _, err := fmt.Sscan(lines.Text(), &id, &name, &width); err != nil {
			return nil, fmt.Errorf("%q: %w", lines.Text(), err)
		}
		n := int32(len(regions))
		regions = append(regions, region.Region{ID: id, Name: name, Parent: region.None})
		next := x + width*plane.Unit/1000
		border(n-1, n, plane.Point{X: x}, plane.Point{X: x, Y: top})
		border(n, region.None, plane.Point{X: x}, plane.Point{X: next})
		border(n, region.None, plane.Point{X: next, Y: top}, plane.Point{X: x, Y: top})
		x = next
	}
	progress("arrange", 0.5)
	border(int32(len(regions)-1), region.None, plane.Point{X: x}, plane.Point{X: x, Y: top})
	c, err := region.New(arcs, []region.Layer{{Name: "neighbourhood", Regions: regions}})
	return &dataset.Dataset{ValidFrom: o.ValidFrom, Coverage: c}, err
}

// compareAreas is a fake Config.Compare. It adds up how much each region has grown from one dataset
// file to the next, and returns that as a share of all land.
func compareAreas(_ context.Context, previous, next string) (Comparison, error) {
	var coverages []*region.Coverage
	for _, path := range []string{previous, next} {
		data, err := os.ReadFile(path)
		if err != nil {
			return Comparison{}, err
		}
		d, err := dataset.Decode(data)
		if err != nil {
			return Comparison{}, err
		}
		coverages = append(coverages, d.Coverage)
	}
	before, after := coverages[0], coverages[1]
	areas, all := map[string]float64{}, 0.0
	for i, r := range before.Layers()[0].Regions {
		areas[r.ID] = before.Measurements(0, int32(i)).Area
		all += areas[r.ID]
	}
	moved := 0.0
	for i, r := range after.Layers()[0].Regions {
		moved += math.Max(0, after.Measurements(0, int32(i)).Area-areas[r.ID])
	}
	return Comparison{Changed: moved / all}, nil
}

func openArchive(t *testing.T, dir string, configure ...func(*Config)) *Archive {
	t.Helper()
	c := Config{
		Dir:        dir,
		Build:      buildStrips,
		Compare:    compareAreas,
		MaxChanged: 0.2,
		Now:        func() time.Time { return time.Now().UTC() },
	}
	for _, apply := range configure {
		apply(&c)
	}
	a, err := Open(c)
	testcheck.NoError(t, err)
	t.Cleanup(func() { a.Close() }) // most tests have already closed it
	return a
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

// wantNoUploads fails the test if the file of an upload is left.
func wantNoUploads(t *testing.T, a *Archive) {
	t.Helper()
	if files, err := os.ReadDir(filepath.Join(a.Dir, uploadsDir)); err != nil || len(files) > 0 {
		t.Errorf("ReadDir(uploads) = %v, %v; want it empty", files, err)
	}
}

// buildAndActivate uploads a text with Activate set, and returns the finished run. It must be
// called within synctest.Test.
func buildAndActivate(t *testing.T, a *Archive, text string, o Options) Run {
	t.Helper()
	o.Activate = true
	r, err := a.Add(strings.NewReader(text), o)
	testcheck.NoError(t, err)
	synctest.Wait()
	if r, err = a.Run(r.ID); err != nil || r.State == Running {
		t.Fatalf("Run = %+v, %v; want a finished run", r, err)
	}
	return r
}

// wantActive fails the test unless the given version is active at the given time. An empty time
// means now. If version is empty, the test fails if any dataset is active.
func wantActive(t *testing.T, a *Archive, at, version string) *Edition {
	t.Helper()
	e, err := a.View().On(at)
	if version == "" {
		if !errors.Is(err, ErrNoDataset) {
			t.Fatalf("On(%q) = %v, %v, want none", at, e, err)
		}
		return nil
	}
	if err != nil || e.Version != version {
		t.Fatalf("On(%q) = %v, %v, want version %s", at, e, err, version)
	}
	return e
}

// The fake clock of synctest starts on 2000-01-01.

func TestTimelineSelectsVersionByDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		wantActive(t, a, "", "")
		first := buildAndActivate(t, a, "a 가동 100\nb 나동 100\nc 다동 100\n", Options{ValidFrom: "1998-01-01"})
		second := buildAndActivate(t, a, "a 가동 100\nb 나동 110\nc 다동 90\n", Options{ValidFrom: "1999-01-01"})
		third := buildAndActivate(t, a, "a 가동 100\nb 너동 110\nc 다동 90\n", Options{})
		future := buildAndActivate(t, a, "a 가동 100\nb 너동 110\n", Options{ValidFrom: "2000-01-03", Force: true})
		check := func() {
			t.Helper()
			for at, version := range map[string]string{
				"1997-12-31":           "", // no dataset
				"1998-01-01":           first.Version,
				"1998-12-31":           first.Version,
				"1999-01-01T00:00:00Z": second.Version,
				"1999-06-01":           second.Version,
				"":                     third.Version, // now
				"2000-01-01":           third.Version,
				"2000-01-03":           future.Version,
				"2026-01-01":           future.Version,
			} {
				wantActive(t, a, at, version)
			}
		}
		check()
		if _, err := a.View().On("yesterday"); !errors.Is(err, ErrInvalidDate) {
			t.Errorf("On(yesterday) = %v, want ErrInvalidDate", err)
		}
		// These are the periods in which regions a, b and c are unchanged.
		want := [][2]string{{"1998-01-01", ""}, {"2000-01-01", ""}, {"1999-01-01", "2000-01-03"}}
		e := wantActive(t, a, "", third.Version)
		for i, w := range want {
			if from, to := e.Valid(0, int32(i)); from != w[0] || to != w[1] {
				t.Errorf("Valid(region %d) = %q, %q; want %q", i, from, to, w)
			}
		}
		if e.From != "2000-01-01" || e.To != "2000-01-03" {
			t.Errorf("the edition is active from %q to %q, want 2000-01-01 to 2000-01-03", e.From, e.To)
		}
		testcheck.NoError(t, a.Close())
		a = openArchive(t, dir)
		check()
		time.Sleep(2*24*time.Hour - time.Second)
		wantActive(t, a, "", third.Version)
		synctest.Sleep(time.Second)
		wantActive(t, a, "", future.Version)
	})
}

func TestActivateAndRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir)
		wantError(t, a.Rollback(""), ErrRollback)
		first := buildAndActivate(t, a, "a 가동 100\nb 나동 100\n", Options{})
		wantError(t, a.Rollback(first.Version), ErrRollback)
		second := buildAndActivate(t, a, "a 가동 150\nb 나동 50\n", Options{})
		if second.State != Refused || second.Version == "" || !strings.Contains(second.Error, "25.0 %") {
			t.Fatalf("run = %+v, want it refused because 25 %% of the land changed", second)
		}
		wantActive(t, a, "", first.Version)
		wantError(t, a.Activate(second.Version, false), ErrTooManyChanges)
		testcheck.NoError(t, a.Activate(second.Version, true))
		wantActive(t, a, "", second.Version)
		wantError(t, a.Rollback(first.Version), ErrRollback)
		testcheck.NoError(t, a.Close())
		a = openArchive(t, dir)
		wantActive(t, a, "", second.Version)
		testcheck.NoError(t, a.Rollback(second.Version))
		wantActive(t, a, "", first.Version)
		for _, version := range []string{"", "../../timeline", "0123456789ab"} {
			wantError(t, a.Activate(version, true), ErrNotFound)
			if _, err := a.Dataset(version); !errors.Is(err, ErrNotFound) {
				t.Errorf("Dataset(%q) = %v, want ErrNotFound", version, err)
			}
		}
		all := a.Versions()
		if len(all) != 2 || len(a.Damaged()) > 0 {
			t.Fatalf("Versions = %+v, Damaged = %v; want two versions and no damage", all, a.Damaged())
		}
		i := slices.IndexFunc(all, func(v Version) bool { return v.Active })
		if i < 0 || all[i].Version != first.Version || all[i].Run != first.ID || all[i].Regions != 2 ||
			all[i].Bytes == 0 {
			t.Errorf("Versions = %+v, want the first run's version active, with two regions", all)
		}
	})
}

// TestRunProgressFailureAndPruning follows a slow run, a panicking run and a failing run, and then
// checks that old runs are deleted.
func TestRunProgressFailureAndPruning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		a := openArchive(t, dir, func(c *Config) {
			c.Build = func(
				ctx context.Context, file io.Reader, o Options, progress func(string, float64),
			) (*dataset.Dataset, error) {
				time.Sleep(time.Second)
				return buildStrips(ctx, file, o, func(stage string, share float64) {
					progress(stage, share)
					time.Sleep(2 * time.Second)
				})
			}
		})
		r, err := a.Add(strings.NewReader("a 가동 100\n"), Options{Source: "a.txt"})
		testcheck.NoError(t, err)
		time.Sleep(4 * time.Second)
		r, _ = a.Run(r.ID)
		if r.State != Running || r.Stage != "arrange" || r.Share != 0.5 ||
			!slices.Equal(r.Stages, []Stage{{"read", 2000}}) {
			t.Errorf("run after 4 s = %+v, want it halfway in the stage arrange", r)
		}
		time.Sleep(time.Minute)
		r, _ = a.Run(r.ID)
		if r.State != Done || r.Stage != "" || r.EndedAt.Sub(r.StartedAt) != 5*time.Second || len(r.Stages) != 3 {
			t.Errorf("run after a minute = %+v, want it done after 5 s and three stages", r)
		}
		wantActive(t, a, "", "") // Activate was not set
		a.Build = func(context.Context, io.Reader, Options, func(string, float64)) (*dataset.Dataset, error) {
			panic("oh")
		}
		panicked := buildAndActivate(t, a, "?", Options{})
		a.Build = buildStrips
		invalid := buildAndActivate(t, a, "?", Options{})
		if panicked.State != Failed || !strings.Contains(panicked.Error, "oh") ||
			invalid.State != Failed || invalid.Stage != "read" {
			t.Errorf("runs = %+v and %+v; want one failed by the panic, and one failed in the stage read",
				panicked, invalid)
		}
		// Fill the list with newer runs, so that the next run causes the first one to be deleted.
		a.mu.Lock()
		for range maxRuns {
			a.runs = slices.Insert(a.runs, 0, &Run{State: Failed})
		}
		a.mu.Unlock()
		buildAndActivate(t, a, "?", Options{})
		if _, err := a.Run(r.ID); !errors.Is(err, ErrNotFound) || len(a.Runs()) != maxRuns ||
			len(a.Versions()) != 0 {
			t.Errorf("Run(oldest) = %v, with %d runs and the versions %v; "+
				"want ErrNotFound, maxRuns runs and no version",
				err, len(a.Runs()), a.Versions())
		}
		wantNoUploads(t, a)
	})
}

// TestInterrupted checks that queued runs resume after a restart, and that clean shutdowns do not
// count as attempts.
func TestInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		stuck := func(c *Config) {
			c.Build = func(
				ctx context.Context, _ io.Reader, _ Options, _ func(string, float64),
			) (*dataset.Dataset, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
		}
		a := openArchive(t, dir, stuck)
		for range maxPendingRuns {
			if _, err := a.Add(strings.NewReader("a 가동 100\n"), Options{Activate: true}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := a.Add(strings.NewReader("a"), Options{}); !errors.Is(err, ErrBusy) {
			t.Errorf("Add with a full queue = %v, want ErrBusy", err)
		}
		for range maxAttempts + 1 {
			synctest.Wait()
			testcheck.NoError(t, a.Close())
			a = openArchive(t, dir, stuck)
		}
		synctest.Wait()
		testcheck.NoError(t, a.Close())
		a = openArchive(t, dir)
		synctest.Wait()
		for _, r := range a.Runs() {
			if r.State != Done || r.Attempts != 1 {
				t.Errorf("run = %+v, want it done after one attempt", r)
			}
		}
		wantActive(t, a, "", a.Runs()[0].Version)
	})
}

// TestFinishedRunIsDurable checks that a run's final state is on disk before any caller can see it.
func TestFinishedRunIsDurable(t *testing.T) {
	dir := t.TempDir()
	a := openArchive(t, dir)
	for i := range 10 {
		r, err := a.Add(strings.NewReader(fmt.Sprintf("a 가동 %d\n", 100+i)),
			Options{ValidFrom: "1999-01-01", Activate: true})
		for ; err == nil && r.State == Running; r, err = a.Run(r.ID) {
			runtime.Gosched()
		}
		testcheck.NoError(t, err)
		var saved []Run
		if err := a.loadJSON(runsName, &saved); err != nil || saved[0].State != Done {
			t.Fatalf("run %+v is visible, but loading the runs returned %v and %+v; want it saved as done",
				r, err, saved[0])
		}
	}
}
