package store

import (
	"context"
	"errors"

	"dongne/full/internal/sharedlog"
)

// sealSlot is the content of the slot that a Move appends to each log in the shared store that it
// leaves. A process must read a slot before it can write the next one, and no version can decode
// this content. The seal therefore stops every process that is still running, including versions
// that ignore markers.
const sealSlot = "dongne: this log was moved to another store"

// Seal ends each log of a shared source with sealSlot, directly after the slots that were copied.
// It fails if a process has written to that slot first. The next attempt of the move then copies
// that write too. A seal cannot be removed, so do not call Unfence afterward.
func (m *Move) Seal(ctx context.Context) error {
	if m.Restore == nil || !m.fenced && !m.wasFenced {
		return nil
	}
	logs, err := m.from.listLogs(ctx)
	if err != nil {
		return err
	}
	for _, log := range logs {
		isSetting := checkName(log) != nil
		if isSetting || m.from.mayBelongToBuiltIn(log) {
			continue
		}
		stored, err := m.from.createSlot(ctx, log, m.source.lastSlots[log]+1, []byte(sealSlot))
		if rejectsWrites(err) {
			m.warnUnfenced(err)
			return nil
		}
		if err != nil {
			return err
		}
		if string(stored) != sealSlot {
			return m.errSourceGrew()
		}
	}
	return nil
}

func rejectsWrites(err error) bool {
	return errors.Is(err, sharedlog.ErrFull) || errors.Is(err, sharedlog.ErrRefused)
}

// mayBelongToBuiltIn reports whether a log might belong to a built-in service that uses the same
// prefix. This service must not seal such a log. For data without markers, the only evidence that
// the log belongs to this service is a subdirectory with the log's name, which is too weak.
func (s *Store) mayBelongToBuiltIn(log string) bool {
	if !s.hasPrefix || IsBuiltIn(s.service) {
		return false
	}
	for service := range builtIn {
		if usesDirectory(service, log) {
			return true
		}
	}
	return false
}

// boundsWithoutSeal returns the bounds of a log without its sealSlot, if it has one.
func (s *Store) boundsWithoutSeal(
	ctx context.Context, log string, bounds sharedlog.Bounds,
) (sharedlog.Bounds, error) {
	if bounds.Empty() {
		return bounds, nil
	}
	last, err := s.readSlot(ctx, s.prefix, log, bounds.Last)
	if string(last) == sealSlot {
		bounds.Last--
	}
	return bounds, err
}
