package checkpoint

import (
	"errors"
	"fmt"
	"runtime/debug"

	"dongne/full/internal/history"
)

// Guard calls f, which is allowed to use the history. Call Guard with Config.Lock held, at least
// for reading.
//
// If f reads damaged data, the read panics, so f must release its own locks with defer. Guard
// recovers, discards the checkpoint and returns an error that wraps history.ErrDamaged. Once the
// Dir has failed for any reason, Guard returns the error of that failure without calling f, because
// the owner's state might be incomplete.
func (d *Dir) Guard(f func()) error {
	if err := d.Err(); err != nil {
		return err
	}
	err := catchDamage(f)
	if err != nil {
		d.fail(err)
	}
	return err
}

// Err returns the reason why the Dir can no longer be used, or nil.
func (d *Dir) Err() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// fail records the first failure and reports it to the owner.
func (d *Dir) fail(err error) {
	err = fmt.Errorf("%s: %w", d.path, err)
	isFirstFailure := d.failure.CompareAndSwap(nil, &err)
	if !isFirstFailure {
		return
	}
	if errors.Is(err, history.ErrDamaged) {
		d.removeManifest() // if this fails, Close tries again and reports the error
	}
	d.config.OnFailure(err)
}

// catchDamage calls f, and converts the panic of a checksum mismatch to an error. It also converts
// a memory fault, which is how the kernel reports that a mapped file is unreadable or has been
// truncated.
func catchDamage(f func()) (err error) {
	previous := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(previous)
		switch cause := recover().(type) {
		case nil:
		case *history.DamageError:
			err = cause
		case interface{ Addr() uintptr }: // see debug.SetPanicOnFault
			err = fmt.Errorf("%w: a file is truncated or cannot be read", history.ErrDamaged)
		default:
			panic(cause)
		}
	}()
	f()
	return nil
}

// verify reads all files, and returns an error as soon as it finds damaged data.
func verify(files []history.File, salt uint32) error {
	return catchDamage(func() {
		for _, f := range files {
			f.Verify(salt)
		}
	})
}
