package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dongne/full/bench/report"
	"dongne/full/examples/photos/album"
	"dongne/full/examples/photos/engine"
	"dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
)

const (
	batches        = 3 // only the batch with the least CPU time is reported
	minBatchPhotos = 5 // enough to include the cost of garbage collection
	// maxAlbumBytes limits both the image engine's memory and the cache of resized photos.
	maxAlbumBytes = 1 << 30
)

// These are the names of the steps for one photo, and of their sum. A resize is named after its
// width. peer.mjs uses the same names.
const (
	uploadStep      = "upload"
	largeResizeStep = "1200"
	smallResizeStep = "320"
	total           = "total"
)

// A task is the measurement of one system, which runs in a separate process.
type task struct {
	System, Photo, DataDir string
	Duration               time.Duration
}

// A system is a function that performs one step with the software being measured. It returns the
// total CPU time that this software has used since it was started.
type system func(step string) (used time.Duration, err error)

// measure returns the figures of the batch with the least CPU time. That batch is the most
// accurate, because other load on the machine can only increase the CPU time.
func (t task) measure() (report.Figures, error) {
	perform, err := t.start()
	if err != nil {
		return nil, err
	}
	var best report.Figures
	for range batches {
		figures, err := measureBatch(perform, t.Duration/batches)
		if err != nil {
			return nil, err
		}
		if best == nil || figures[total] < best[total] {
			best = figures
		}
	}
	return best, nil
}

// measureBatch processes photos for at least minDuration, and returns each step's mean CPU time in
// ms.
func measureBatch(perform system, minDuration time.Duration) (report.Figures, error) {
	before, err := perform(uploadStep) // only warms up the system and reads its clock
	if err != nil {
		return nil, err
	}
	figures, photos := report.Figures{}, 0
	for start := time.Now(); photos < minBatchPhotos || time.Since(start) < minDuration; photos++ {
		for _, step := range []string{uploadStep, largeResizeStep, smallResizeStep} {
			after, err := perform(step)
			if err != nil {
				return nil, err
			}
			millis := (after - before).Seconds() * 1e3
			figures[step] += millis
			figures[total] += millis
			before = after
		}
	}
	for name := range figures {
		figures[name] /= float64(photos)
	}
	return figures, nil
}

func (t task) start() (system, error) {
	switch t.System {
	case dongneVips:
		return t.openAlbum("vips")
	case dongneGo:
		return t.openAlbum("go")
	}
	return t.startSharp()
}

// openAlbum returns a system that calls package album in the same way as the photos service does.
// The measurement includes storing the photos.
func (t task) openAlbum(engineName string) (system, error) {
	ctx := context.Background()
	settings := map[string]string{"DATA_DIR": t.DataDir}
	vars := slices.Concat(serve.Common("photos", 0), store.Vars, journal.Vars)
	getenv := serve.Env(vars, func(name string) string { return settings[name] })
	photo, photoErr := os.ReadFile(t.Photo)
	e, engineErr := engine.Open(engineName, maxAlbumBytes)
	originals, bucketErr := bucket.Open("dir", filepath.Join(t.DataDir, "originals"), getenv)
	if err := errors.Join(photoErr, engineErr, bucketErr); err != nil {
		return nil, err
	}
	a, err := album.Open(ctx, getenv, originals, e, filepath.Join(t.DataDir, "sizes"), maxAlbumBytes)
	if err != nil {
		return nil, err
	}
	var id album.ID
	return func(step string) (_ time.Duration, err error) {
		switch step {
		case uploadStep:
			// Append random bytes, so that each upload gets a new ID. Decoders ignore bytes after
			// the end of the image.
			file := slices.Concat(photo, []byte(rand.Text()))
			id, err = a.Add(ctx, "minji", bytes.NewReader(file))
		case largeResizeStep:
			_, _, err = a.Size(ctx, id, 1200)
		case smallResizeStep:
			_, _, err = a.Size(ctx, id, 320)
		}
		return ownCPUTime(), err
	}, nil
}

// ownCPUTime returns the CPU time of this process and of its children that have exited.
func ownCPUTime() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		syscall.Getrusage(who, &usage) // fails only if the first argument is invalid
		sum += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return sum
}

// startSharp starts peer.mjs, which runs until this process exits. The script reads the name of a
// step from its input, performs the step, and prints its total CPU time in microseconds.
func (t task) startSharp() (system, error) {
	cmd := exec.Command("node", "peer.mjs", t.Photo)
	cmd.Dir = filepath.Join(filepath.Dir(t.Photo), "node")
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	return func(step string) (time.Duration, error) {
		if _, err := fmt.Fprintln(in, step); err != nil {
			return 0, err
		}
		var micros int64
		_, err := fmt.Fscanln(out, &micros)
		return time.Duration(micros) * time.Microsecond, err
	}, nil
}
