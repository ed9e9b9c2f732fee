package archive

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"dongne/internal/wait"
)

// Schedule is a time of the day. The zero value is no time at all.
type Schedule struct {
	hour, minute int
	daily        bool
}

// ParseSchedule reads a text such as daily@04:00. An empty one: never.
func ParseSchedule(text string) (Schedule, error) {
	if text == "" {
		return Schedule{}, nil
	}
	t, err := time.Parse("daily@15:04", text)
	if err != nil {
		return Schedule{}, fmt.Errorf("%q: want a daily time such as daily@04:00", text)
	}
	return Schedule{t.Hour(), t.Minute(), true}, nil
}

// isDue says whether such a time has come since the last run, or whether there was none yet.
func (s Schedule) isDue(last, now time.Time) bool {
	latest := time.Date(now.Year(), now.Month(), now.Day(), s.hour, s.minute, 0, 0, now.Location())
	if latest.After(now) {
		latest = latest.AddDate(0, 0, -1)
	}
	return s.daily && last.Before(latest)
}

// runTicks does what is due, once a minute.
func (a *Archive) runTicks(ctx context.Context) {
	for ctx.Err() == nil {
		a.tick(a.Now())
		now := a.Now()
		wait.Sleep(ctx, time.Minute-now.Sub(now.Truncate(time.Minute)))
	}
}

// tick: another day may have another edition, and is an occasion to look after the files.
func (a *Archive) tick(now time.Time) {
	a.loaded.evictIdle()
	if now.Format(time.DateOnly) != a.View().Today {
		a.changeMu.Lock()
		if err := a.inspectAll(a.View().active); err != nil {
			a.Logger.Error("cannot check the dataset files", "dir", a.Dir, "error", err)
		}
		a.view.Store(a.newView(a.timelines))
		a.changeMu.Unlock()
	}
	if a.Schedule.isDue(a.lastScheduledRun().StartedAt, now) {
		a.startScheduledRun(now)
	}
}

// startScheduledRun builds the newest file of the source. That there is none, or that it is not taken, is a run, too.
func (a *Archive) startScheduledRun(now time.Time) {
	o := Options{Scheduled: true, Activate: true}
	path, err := newestFile(a.Source)
	if err == nil {
		o.Source = filepath.Base(path)
		err = a.addFile(path, o)
	}
	if err == nil {
		return
	}
	a.mu.Lock()
	a.lastRunID++
	r := Run{ID: strconv.Itoa(a.lastRunID), State: Failed, Error: err.Error(), StartedAt: now, EndedAt: now, Options: o}
	a.mu.Unlock()
	a.Logger.Error("scheduled run failed", "run", r.ID, "source", a.Source, "error", err)
	a.recordRun(r)
}

// lastScheduledRun returns the last run of the schedule; the zero value: there was none.
func (a *Archive) lastScheduledRun() Run {
	for _, r := range a.Runs() {
		if r.Options.Scheduled {
			return r
		}
	}
	return Run{}
}

func (a *Archive) addFile(path string, o Options) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = a.Add(f, o)
	return err
}

// newestFile returns the file of a folder that was written last.
func newestFile(dir string) (path string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var latest time.Time
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !info.Mode().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			continue // or is gone by now
		}
		if !info.ModTime().Before(latest) {
			path, latest = filepath.Join(dir, e.Name()), info.ModTime()
		}
	}
	if path == "" {
		return "", fmt.Errorf("the directory %s has no file to build", dir)
	}
	return path, nil
}
