package album

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/examples/photos/engine"
)

// Widths are those in pixels that there are.
var Widths = []int{160, 320, 480, 640, 800, 1200, 1600}

const (
	middle     = 800              // from which those are made that are half as wide and less, five times as quickly
	makingMax  = 256              // sizes that are made at once, or wait for that
	makingTime = 30 * time.Second // for one of them, with waiting
	patience   = 3 * time.Second  // before a smaller size is good enough
)

// made is a size that is being made. The other fields stand once done is closed.
type made struct {
	done chan struct{}
	jpeg []byte
	err  error
}

var errLate = errors.New("it takes long")

// wait returns the error of the making once that is done, or errLate after a time.
func (m *made) wait(ctx context.Context, within time.Duration) error {
	select {
	case <-m.done:
		return m.err
	case <-time.After(within):
		return errLate
	case <-ctx.Done():
		return ctx.Err()
	}
}

func nameOf(id ID, width int) string { return fmt.Sprintf("%s-%d.jpg", id, width) }

// Size returns a photo as a JPEG of a width, or less if it has less; of width 0 as it is kept. All who ask for one that is not there wait for the same
// making. When that takes long, or there is too much to do, they get a smaller one that is there, and whole is false.
func (a *Album) Size(ctx context.Context, id ID, width int) (jpeg []byte, whole bool, err error) {
	if _, err := a.find(ctx, id); err != nil {
		return nil, false, err
	}
	if jpeg := a.cache.get(nameOf(id, width)); jpeg != nil {
		return jpeg, true, nil
	}
	m, err := a.make(id, width)
	if err == nil {
		err = m.wait(ctx, patience)
	}
	if err == nil {
		return m.jpeg, true, nil
	}
	if jpeg := a.smaller(id, width); jpeg != nil {
		return jpeg, false, nil
	}
	if err == errLate {
		err = m.wait(ctx, makingTime)
	}
	if err != nil {
		return nil, false, err
	}
	return m.jpeg, true, nil
}

// smaller returns the largest of the smaller sizes that are there, or nil.
func (a *Album) smaller(id ID, width int) []byte {
	for _, w := range slices.Backward(Widths) {
		if w < width || width == 0 {
			if jpeg := a.cache.get(nameOf(id, w)); jpeg != nil {
				return jpeg
			}
		}
	}
	return nil
}

// make begins to make a size, unless somebody has. It may have too much to do.
func (a *Album) make(id ID, width int) (*made, error) {
	name := nameOf(id, width)
	a.mu.Lock()
	defer a.mu.Unlock()
	if m := a.making[name]; m != nil {
		return m, nil
	}
	if len(a.making) >= makingMax {
		return nil, ErrBusy
	}
	m := &made{done: make(chan struct{})}
	a.making[name] = m
	a.running.Go(func() { // whoever asked first may leave
		ctx, cancel := context.WithTimeout(context.Background(), makingTime)
		defer cancel()
		m.jpeg, m.err = a.scale(ctx, id, width)
		if ctx.Err() != nil {
			m.err = ErrBusy
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.making, name)
		close(m.done)
	})
	return m, nil
}

// scale makes a size and keeps it.
func (a *Album) scale(ctx context.Context, id ID, width int) ([]byte, error) {
	name := nameOf(id, width)
	if jpeg := a.cache.get(name); jpeg != nil { // it was made a moment ago
		return jpeg, nil
	}
	var jpeg []byte
	if width > 0 && width <= middle/2 {
		if m, err := a.make(id, middle); err == nil && m.wait(ctx, makingTime) == nil {
			jpeg = m.jpeg
		}
	}
	var err error
	if jpeg == nil {
		jpeg, _, err = a.bucket.Get(ctx, id.String(), 0, -1)
	}
	if err == nil && width > 0 {
		jpeg, err = a.engine.JPEG(ctx, bytes.NewReader(jpeg), engine.Wanted{Width: width, Height: SideMax, Quality: sizeQuality})
	}
	if err != nil {
		return nil, err
	}
	a.cache.put(name, jpeg)
	if _, err := a.find(ctx, id); err != nil { // it was deleted in the meantime
		a.cache.delete(name)
		return nil, err
	}
	return jpeg, nil
}
