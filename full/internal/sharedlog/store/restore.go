package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// maxSlotBytes is the size of the largest slot that every shared store accepts. It is 8 bytes above
// the batch limit, because a slot that corrects the log's clock needs those extra bytes.
const maxSlotBytes = live.LargeBatchBytes + 8

// ErrHasData means that a restore was rejected because the store has the service's data.
var ErrHasData = errors.New("already has data")

var laterShard = regexp.MustCompile("^" + shardPrefix + "[1-9]")

// A Restore writes a Source to a store. Call Begin, Copy and Complete, in that order.
//
// In a shared store, the service's marker keeps every process from starting between Begin and
// Complete. A second Restore can take over during that time. It keeps the slots that match its own
// source, and the first Restore then fails. With a file store, a Restore writes directly to the
// store's directory, which must therefore be a staging directory that no service uses.
type Restore struct {
	// Progress, if not nil, is called for each slot. Its argument step is "copied" or "verified".
	Progress func(step, log string, slot uint64)
	Totals   Totals   // set by Copy
	Warnings []string // from reading and converting the source

	store        *Store
	label        string
	id           string
	settings     map[string]string
	logs         []*SourceLog // with their names in the target
	leftoverLogs []string     // the logs that an interrupted restore has left behind
	attempt      string       // the value that this attempt writes to sharedMarker.Restoring
	markerSlot   uint64       // the last slot of the marker log
	done         bool
}

// PlanRestore verifies that a source can be written without overwriting anything except an
// incomplete restore. It writes nothing. label identifies the restore across attempts. If the
// restore with that label is already complete, the methods of the returned Restore do nothing.
// convert may be nil.
func (s *Store) PlanRestore(
	ctx context.Context, label string, source *Source, convert Converter,
) (*Restore, error) {
	if source.Settings[s.nextFormatSetting()] != "" {
		return nil, s.newerFormatError()
	}
	r := &Restore{store: s, label: label, id: cmp.Or(source.ID, rand.Text()), Warnings: source.Warnings}
	fromFiles := !source.Shared
	if source.Shared != s.Shared() && convert != nil {
		converted, err := convert(ctx, source)
		if err != nil {
			return nil, fmt.Errorf("convert the data of %s: %w", s.service, err)
		}
		r.Warnings = slices.Compact(slices.Concat(source.Warnings, converted.Warnings))
		source = converted
	}
	if err := r.addLogs(source); err != nil {
		return nil, err
	}
	if !s.Shared() {
		r.id = ""
		r.settings = source.Settings
		return r, nil
	}
	r.logs = append(source.SettingLogs(), r.logs...)
	// Pay can check a lost number only against files. Here it would store its default of 1 for good.
	isSharded := slices.ContainsFunc(r.logNames(), laterShard.MatchString)
	if s.service == "pay" && isSharded && !slices.Contains(r.logNames(), ShardsLog) {
		return nil, fmt.Errorf("pay's data lacks %s; first start pay on files with its SHARDS", ShardsLog)
	}
	if err := r.checkUnused(ctx); err != nil {
		return nil, err
	}
	if fromFiles {
		return r, r.checkSlotSizes(ctx)
	}
	return r, nil
}

// addLogs adds the logs of a source under the names that the service will look for.
func (r *Restore) addLogs(source *Source) error {
	s := r.store
	for name := range source.Settings {
		if err := checkName(name); err != nil {
			return err
		}
	}
	for _, log := range source.Logs {
		renamed := *log
		if !IsBuiltIn(s.service) && slices.Contains(s.journalNames(), log.Name) {
			renamed.Name = s.journalNames()[0]
		}
		if err := checkName(renamed.Name); err != nil {
			return fmt.Errorf("cannot copy a log of %s: %w", s.service, err)
		}
		if slices.Contains(r.logNames(), renamed.Name) {
			return fmt.Errorf("cannot copy %s, because it has two journals: %q", s.service, s.journalNames())
		}
		r.logs = append(r.logs, &renamed)
	}
	return nil
}

func (r *Restore) logNames() (names []string) {
	for _, log := range r.logs {
		names = append(names, log.Name)
	}
	return names
}

// checkUnused finds the prefix in a shared store, and fails if the restore would overwrite data there.
func (r *Restore) checkUnused(ctx context.Context) error {
	s := r.store
	loc, err := s.locateData(ctx, &Directory{})
	if err != nil {
		return err
	}
	s.prefix = loc.prefix
	r.markerSlot = loc.markerSlot
	switch {
	case loc.marker.Restored == r.label:
		r.id = loc.marker.ID
		r.done = true
		return nil
	case loc.marker.Restoring != "":
		r.leftoverLogs, err = s.claimedLogs(ctx)
	case loc.found:
		return fmt.Errorf("%s %w of %s under the prefix %q, and nothing is overwritten; "+
			"use another prefix", s.where, ErrHasData, s.service, s.prefix)
	}
	if err != nil {
		return err
	}
	bounds, err := s.remote.bulk().Bounds(ctx, s.paths(r.logNames()))
	if err != nil {
		return err
	}
	for i, log := range r.logNames() {
		owner, err := s.readSlot(ctx, s.prefix, ownerLog(log), 1)
		if err != nil {
			return err
		}
		foreign := owner != nil && string(owner) != s.service
		if foreign || !bounds[i].Empty() && !slices.Contains(r.leftoverLogs, log) {
			return fmt.Errorf("%s already has the log %s/%s, and nothing is overwritten; "+
				"use another prefix, such as %q", s.where, s.prefix, log, s.prefix+"/"+s.service)
		}
	}
	return nil
}

// claimedLogs returns the logs whose recorded owner is this service.
func (s *Store) claimedLogs(ctx context.Context) (claimed []string, err error) {
	logs, err := s.listLogs(ctx)
	if err != nil {
		return nil, err
	}
	for _, log := range logs {
		owner, err := s.readSlot(ctx, s.prefix, ownerLog(log), 1)
		if err != nil {
			return nil, err
		}
		if string(owner) == s.service {
			claimed = append(claimed, log)
		}
	}
	return claimed, nil
}

func (r *Restore) checkSlotSizes(ctx context.Context) error {
	for _, log := range r.logs {
		err := log.Read(ctx, func(slot uint64, data []byte) error {
			if len(data) <= maxSlotBytes {
				return nil
			}
			return fmt.Errorf("slot %d has %d bytes, and a shared store accepts at most %d. Keep the "+
				"service in files, or start it empty in the store and load its data through its API",
				slot, len(data), maxSlotBytes)
		})
		if err != nil {
			return fmt.Errorf("cannot copy the log %s of %s: %w", log.Name, r.store.service, err)
		}
	}
	return nil
}

// Begin marks the data as incomplete, and deletes the unusable leftovers of an interrupted restore.
func (r *Restore) Begin(ctx context.Context) error {
	s := r.store
	if r.done || !s.Shared() {
		return nil
	}
	r.attempt = rand.Text()
	if err := s.appendMarker(ctx, r.markerSlot, sharedMarker{ID: r.id, Restoring: r.attempt}); err != nil {
		return err
	}
	r.markerSlot++
	for _, log := range r.leftoverLogs {
		if err := r.clearStale(ctx, log); err != nil {
			return err
		}
	}
	for _, log := range r.logs {
		if err := s.claimLog(ctx, log.Name); err != nil {
			return err
		}
	}
	return nil
}

// Copy writes the settings and logs, and reads everything back to verify it.
func (r *Restore) Copy(ctx context.Context) error {
	if r.done {
		return nil
	}
	s := r.store
	for name, value := range r.settings {
		stored, err := fileBackend{s}.setting(ctx, name, value)
		if err == nil && stored != value {
			err = errMismatch
		}
		if err != nil {
			return fmt.Errorf("copy the setting %s of %s: %w", name, s.service, err)
		}
	}
	for _, log := range r.logs {
		if err := r.copyLog(ctx, log); err != nil {
			return fmt.Errorf("copy the log %s of %s: %w", log.Name, s.service, err)
		}
	}
	return nil
}

var errMismatch = errors.New("the copy does not match the source")

func (r *Restore) copyLog(ctx context.Context, log *SourceLog) error {
	// The source may be read more than once. Each pass starts a new digest, so the last digest
	// describes the data that was written.
	var written *digest
	observed := *log
	observed.Read = func(ctx context.Context, visit func(uint64, []byte) error) error {
		written = newDigest()
		return log.Read(ctx, func(slot uint64, data []byte) error {
			written.addSlot(slot, data)
			if batch, err := sharedlog.DecodeBatch(data); err == nil {
				written.Records += len(batch.Commands)
			}
			r.reportProgress("copied", log.Name, slot)
			return visit(slot, data)
		})
	}
	write := r.writeFileLog
	if r.store.Shared() {
		write = r.writeSharedLog
	}
	copied, err := write(ctx, &observed)
	if err != nil {
		return err
	}
	defer copied.Close() // it is only read
	want, err := written.addBlobs(ctx, log)
	if err != nil {
		return err
	}
	got, err := r.hashCopy(ctx, copied)
	if err != nil {
		return fmt.Errorf("read the copy back: %w", err)
	}
	if got != want {
		// Delete the slots, so that the next attempt starts over.
		return errors.Join(errMismatch, r.clearSlots(ctx, log.Name))
	}
	if len(copied.Logs) > 0 {
		r.Totals.Logs++
		r.Totals.Slots += written.Slots
		r.Totals.Records += written.Records
		r.Totals.Bytes += written.Bytes
	}
	return nil
}

func (r *Restore) reportProgress(step, log string, slot uint64) {
	if r.Progress != nil {
		r.Progress(step, log, slot)
	}
}

// hashCopy reads a copy back and returns its hash. The given source must contain at most one log or
// setting.
func (r *Restore) hashCopy(ctx context.Context, source *Source) (sharedlog.Hash, error) {
	d, log := newDigest(), &SourceLog{}
	for _, log = range append(source.SettingLogs(), source.Logs...) {
		err := log.Read(ctx, func(slot uint64, data []byte) error {
			d.addSlot(slot, data)
			r.reportProgress("verified", log.Name, slot)
			return nil
		})
		if err != nil {
			return sharedlog.Hash{}, err
		}
	}
	return d.addBlobs(ctx, log)
}

// Complete marks the data as complete.
func (r *Restore) Complete(ctx context.Context) error {
	if r.done || !r.store.Shared() {
		return nil
	}
	return r.store.appendMarker(ctx, r.markerSlot, sharedMarker{ID: r.id, Restored: r.label})
}

// MarkDirectory records in a data directory that it belongs to the restored data.
func (r *Restore) MarkDirectory(dir string) error {
	return writeMarker(dir, MarkerName, r.store.newDirectoryMarker(r.id))
}

// Place describes where the data is restored.
func (r *Restore) Place() string { return r.store.Place() }
