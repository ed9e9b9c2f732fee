package archive

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/wait"
)

// A Schedule is a time of day at which a run starts every day. The zero value means never.
type Schedule struct {
	hour, minute int
	daily        bool
}

// ParseSchedule parses a text such as daily@04:00. An empty text means never.
func ParseSchedule(text string) (Schedule, error) {
	if text == "" {
		return Schedule{}, nil
	}
	t, err := time.Parse("daily@15:04", text)
	if err != nil {
		return Schedule{}, fmt.Errorf("%q: want a daily time such as daily@04:00", text)
	}
	return Schedule{hour: t.Hour(), minute: t.Minute(), daily: true}, nil
}

// isDue reports whether the scheduled time has passed since lastRun, which is the zero time if
// there has been no run.
func (s Schedule) isDue(lastRun, now time.Time) bool {
	lastDue := time.Date(now.Year(), now.Month(), now.Day(), s.hour, s.minute, 0, 0, now.Location())
	if lastDue.After(now) {
		lastDue = lastDue.AddDate(0, 0, -1)
	}
	return s.daily && lastRun.Before(lastDue)
}

// runTicks calls tick at the start of every minute, until ctx is done.
func (a *Archive) runTicks(ctx context.Context) {
	for ctx.Err() == nil {
		a.tick(a.Now())
		now := a.Now()
		wait.Sleep(ctx, time.Minute-now.Sub(now.Truncate(time.Minute)))
	}
}

// tick evicts idle datasets, and starts a scheduled run if one is due. When the date changes, it
// also verifies all files, and selects the dataset for the new day.
func (a *Archive) tick(now time.Time) {
	a.datasetCache.evictIdle()
	if now.Format(time.DateOnly) != a.View().Today {
		a.changeMu.Lock()
		if err := a.inspectAll(a.View().active); err != nil {
			a.Logger.Error("cannot check the dataset files", "dir", a.Dir, "error", err)
		}
		a.view.Store(a.newView(a.timelines))
		a.changeMu.Unlock()
	}
	last := a.lastScheduledRun()
	if last.Options.Charset != a.SourceCharset { // do not wait a day to correct the encoding
		last = Run{}
	}
	if a.Schedule.isDue(last.StartedAt, now) {
		a.startScheduledRun(now)
	}
}

// startScheduledRun queues a run for the newest file in a.Source. If there is no file, or Add
// fails, it records a failed run.
func (a *Archive) startScheduledRun(now time.Time) {
	o := Options{Scheduled: true, Activate: true, Charset: a.SourceCharset}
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
	r := Run{
		ID:        strconv.Itoa(a.lastRunID),
		State:     Failed,
		Error:     err.Error(),
		StartedAt: now,
		EndedAt:   now,
		Options:   o,
	}
	a.mu.Unlock()
	a.Logger.Error("scheduled run failed", "run", r.ID, "source", a.Source, "error", err)
	a.recordRun(r)
}

// lastScheduledRun returns the most recent scheduled run, or the zero Run.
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

// newestFile returns the most recently modified regular file in dir, ignoring hidden files.
func newestFile(dir string) (path string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var latest time.Time
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !info.Mode().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			continue // Info fails if the file was just deleted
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
