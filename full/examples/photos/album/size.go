package album

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/examples/photos/engine"
)

// Widths lists the widths, in pixels, in which photos are available.
var Widths = []int{160, 320, 480, 640, 800, 1200, 1600}

const (
	// intermediateWidth is the width of the intermediate size. All sizes that are at most half as
	// wide are generated from the intermediate size, which is several times faster than resizing
	// the stored photo. The page of examples/market also shows photos in this width, so the stored
	// photo is decoded only once for all widths that the page uses.
	intermediateWidth = 1200

	maxJobs       = 256              // resize jobs that are running or waiting
	jobTimeout    = 30 * time.Second // for one job, including its wait for memory
	fallbackDelay = 3 * time.Second  // how long a request waits before it accepts a smaller size
)

// A resizeJob generates one size of a photo. Its jpeg and err are valid once done is closed.
type resizeJob struct {
	done chan struct{}
	jpeg []byte
	err  error
}

var errWaitTimeout = errors.New("timed out waiting for the photo to be resized")

// wait waits for the job and returns its error. It returns errWaitTimeout if the timeout passes
// first, and the context's error if ctx is done first. In both cases the job continues.
func (j *resizeJob) wait(ctx context.Context, timeout time.Duration) error {
	select {
	case <-j.done:
		return j.err
	case <-time.After(timeout):
		return errWaitTimeout
	case <-ctx.Done():
		return ctx.Err()
	}
}

// cacheName returns the name of a size's file in the cache.
func cacheName(id ID, width int) string { return fmt.Sprintf("%s-%d.jpg", id, width) }

// Size returns a photo as a JPEG that is at most width pixels wide. If width is 0, Size returns the
// photo as it is stored. Concurrent calls for a size that is not cached share one resize job.
//
// If the job is slow or fails, or if there are too many jobs, Size falls back to a smaller cached
// size. The second return value is true if the JPEG has the requested size, and false after such a
// fallback.
//
// Size returns ErrUnknown or ErrDeleted if the photo does not exist. It returns ErrBusy if the
// album is overloaded and no smaller size is cached.
func (a *Album) Size(ctx context.Context, id ID, width int) (jpeg []byte, exact bool, err error) {
	if _, err := a.find(ctx, id); err != nil {
		return nil, false, err
	}
	if cached := a.cache.get(cacheName(id, width)); cached != nil {
		return cached, true, nil
	}
	job, err := a.startJob(id, width)
	if err == nil {
		err = job.wait(ctx, fallbackDelay)
	}
	if err == nil {
		return job.jpeg, true, nil
	}
	if smaller := a.findSmaller(id, width); smaller != nil {
		return smaller, false, nil
	}
	if err == errWaitTimeout {
		err = job.wait(ctx, jobTimeout)
	}
	if err != nil {
		return nil, false, err
	}
	return job.jpeg, true, nil
}

// findSmaller returns the largest cached size that is narrower than the given width, or nil. Width
// 0 means the stored photo, for which any cached size qualifies.
func (a *Album) findSmaller(id ID, width int) []byte {
	for _, w := range slices.Backward(Widths) {
		if width != 0 && w >= width {
			continue
		}
		if jpeg := a.cache.get(cacheName(id, w)); jpeg != nil {
			return jpeg
		}
	}
	return nil
}

// startJob returns the job that generates a size, and starts it if it is not running yet. It
// returns ErrBusy if there are too many jobs.
func (a *Album) startJob(id ID, width int) (*resizeJob, error) {
	name := cacheName(id, width)
	a.mu.Lock()
	defer a.mu.Unlock()
	if job := a.jobs[name]; job != nil {
		return job, nil
	}
	if len(a.jobs) >= maxJobs {
		return nil, ErrBusy
	}
	job := &resizeJob{done: make(chan struct{})}
	a.jobs[name] = job
	a.runningJobs.Go(func() {
		// The job has its own context, because it may outlive the request that started it.
		ctx, cancel := context.WithTimeout(context.Background(), jobTimeout)
		defer cancel()
		job.jpeg, job.err = a.resize(ctx, id, width)
		if ctx.Err() != nil {
			job.err = ErrBusy
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.jobs, name)
		close(job.done)
	})
	return job, nil
}

// resize generates a size and caches it.
func (a *Album) resize(ctx context.Context, id ID, width int) ([]byte, error) {
	name := cacheName(id, width)
	if jpeg := a.cache.get(name); jpeg != nil { // another job has just finished
		return jpeg, nil
	}
	jpeg, err := a.loadSource(ctx, id, width)
	if err != nil {
		return nil, err
	}
	if width > 0 {
		options := engine.Options{Width: width, Height: MaxSidePixels, Quality: resizedQuality}
		jpeg, err = a.engine.JPEG(ctx, bytes.NewReader(jpeg), options)
		if err != nil {
			return nil, err
		}
	}
	a.cache.put(name, jpeg)
	if _, err := a.find(ctx, id); err != nil { // the photo was deleted in the meantime
		a.cache.delete(name)
		return nil, err
	}
	return jpeg, nil
}

// loadSource returns the JPEG from which to generate a size. For a width of at most half of
// intermediateWidth, it generates and returns the intermediate size. For other widths, or if
// generating that size fails, it returns the stored photo.
func (a *Album) loadSource(ctx context.Context, id ID, width int) ([]byte, error) {
	if width > 0 && width <= intermediateWidth/2 {
		job, err := a.startJob(id, intermediateWidth)
		if err == nil {
			err = job.wait(ctx, jobTimeout)
		}
		if err == nil {
			return job.jpeg, nil
		}
	}
	jpeg, _, err := a.bucket.Get(ctx, id.String(), 0, -1) // the length -1 reads the whole object
	return jpeg, err
}
