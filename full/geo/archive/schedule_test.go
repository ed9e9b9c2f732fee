package archive

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

func TestParseSchedule(t *testing.T) {
	for text, want := range map[string]Schedule{
		"":            {},
		"daily@04:00": {hour: 4, daily: true},
		"daily@23:59": {hour: 23, minute: 59, daily: true},
	} {
		if s, err := ParseSchedule(text); err != nil || s != want {
			t.Errorf("ParseSchedule(%q) = %v, %v; want %v", text, s, err, want)
		}
	}
	for _, text := range []string{"daily", "04:00", "daily@24:00", "daily@04:00 ", "hourly@04:00"} {
		if s, err := ParseSchedule(text); err == nil {
			t.Errorf("ParseSchedule(%q) = %v, want an error", text, s)
		}
	}
}

func TestIsDue(t *testing.T) {
	at := func(text string) time.Time {
		when, err := time.Parse("2 15:04", text)
		testcheck.NoError(t, err)
		return when
	}
	for _, test := range []struct {
		last, now string // a day of the month and a time
		want      bool
	}{
		{last: "1 04:00", now: "1 04:00", want: false},
		{last: "1 04:00", now: "2 03:59", want: false},
		{last: "1 04:00", now: "2 04:00", want: true},
		{last: "1 12:00", now: "2 04:00", want: true},
		{last: "1 03:59", now: "1 04:00", want: true},
		{last: "1 04:00", now: "9 01:00", want: true},
		{last: "2 04:00", now: "1 12:00", want: false}, // the clock was set back
	} {
		if got := (Schedule{hour: 4, daily: true}).isDue(at(test.last), at(test.now)); got != test.want {
			t.Errorf("isDue(%s, %s) = %v, want %v", test.last, test.now, got, test.want)
		}
	}
	if (Schedule{}).isDue(time.Time{}, at("1 04:00")) {
		t.Error("isDue of the zero Schedule = true, want false")
	}
}

func TestScheduleBuildsNewestFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, source := t.TempDir(), t.TempDir()
		writeSource := func(name, text string, age time.Duration) {
			t.Helper()
			path, when := filepath.Join(source, name), time.Now().Add(-age)
			testcheck.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			testcheck.NoError(t, os.Chtimes(path, when, when))
		}
		daily := func(c *Config) {
			c.Source = source
			c.Schedule, _ = ParseSchedule("daily@04:00")
		}
		var a *Archive
		// wantRuns checks the number of runs. It also checks the state, the Unchanged flag and the
		// source file of the most recent run.
		wantRuns := func(runs int, state State, unchanged bool, file string) Run {
			t.Helper()
			synctest.Wait()
			all := a.Runs()
			if len(all) != runs || all[0].State != state || all[0].Unchanged != unchanged ||
				all[0].Options.Source != file {
				t.Fatalf("%s: %d runs, the last one %+v; want %d, %s",
					time.Now().UTC(), len(all), all[0], runs, state)
			}
			return all[0]
		}
		writeSource("old.txt", "a 가동 100\n", time.Hour)
		writeSource("new.txt", "a 가동 101\n", 0)
		writeSource(".hidden", "?", -time.Hour)
		a = openArchive(t, dir, daily)
		first := wantRuns(1, Done, false, "new.txt") // the first run starts immediately
		wantActive(t, a, "", first.Version)
		time.Sleep(4*time.Hour - time.Second)
		wantRuns(1, Done, false, "new.txt")
		time.Sleep(time.Second)
		if r := wantRuns(2, Done, true, "new.txt"); r.Version != first.Version {
			t.Errorf("unchanged run = %+v, want version %s", r, first.Version)
		}
		wantNoUploads(t, a)
		writeSource("old.txt", "a 가동 102\n", 0)
		time.Sleep(24 * time.Hour)
		second := wantRuns(3, Done, false, "old.txt")
		if e := wantActive(t, a, "", second.Version); e.From != "2000-01-02" {
			t.Errorf("the second version is active from %s, want 2000-01-02", e.From)
		}
		testcheck.NoError(t, a.Close())
		writeSource("old.txt", "a 가동 999\n", 0)
		time.Sleep(30 * 24 * time.Hour)
		a = openArchive(t, dir, daily) // one run makes up for all missed days
		wantRuns(4, Refused, false, "old.txt")
		wantActive(t, a, "", second.Version)
		testcheck.NoError(t, os.RemoveAll(source))
		time.Sleep(24 * time.Hour)
		if r := wantRuns(5, Failed, false, ""); !strings.Contains(r.Error, source) {
			t.Errorf("run = %+v, want an error that names the missing directory", r)
		}
		wantActive(t, a, "", second.Version)
	})
}
