package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"dongne/internal/disk"
	"dongne/internal/metrics"
	"dongne/internal/sharedlog"
)

// A format is a version number for everything that a service is allowed to write to its store.
// Format 1 is the format that release 0.2.0 can read. During a rolling upgrade, processes of two
// releases share a store, so a service keeps writing the store's current format until the operator
// confirms that no older process is left.
//
// Each format after the first has a setting, which exists once that format is allowed. Settings are
// written once, so a format cannot be lowered, and backups and moves copy it like any other setting.

// ConfirmCommand is the command that calls [Store.ConfirmFormat].
const ConfirmCommand = "confirm-upgrade"

// NewestFormats returns the newest format of each service that has more than one. CONTRIBUTING.md
// explains how to add a format.
func NewestFormats() map[string]int {
	return map[string]int{
		"auth":   3, // since 0.4.0
		"chat":   2, // since 0.3.0
		"desk":   2, // since 0.5.0
		"market": 5, // since 0.6.0
		"pay":    2, // since 0.3.0
		"photos": 2, // since 0.5.0
	}
}

// NewestFormat returns the newest format that this program can read and write for a service.
func NewestFormat(service string) int { return max(1, NewestFormats()[service]) }

// formatSetting returns the name of the setting that allows a format. The name includes the
// service, because several services may share a prefix.
func (s *Store) formatSetting(format int) string {
	return fmt.Sprintf("format-%s-%d", s.service, format)
}

// Format returns the format that the service is allowed to write. The value is cached: Await reads
// it from the store, and Watch refreshes it every minute.
func (s *Store) Format() int { return int(s.format.Load()) }

// AllowsFormat reports whether the service is allowed to write the given format. As long as that
// format is not allowed, every call reads the store, so a confirmation is noticed immediately. The
// error is a *sharedlog.Error with the outcome NotApplied.
func (s *Store) AllowsFormat(ctx context.Context, format int) (bool, error) {
	if s.Format() >= format {
		return true, nil
	}
	if err := s.readFormat(ctx); err != nil {
		return false, &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err}
	}
	return s.Format() >= format, nil
}

// ConfirmFormat allows the newest format in a shared store, and reports whether that format was not
// allowed before. It writes nothing to the data directory, and fails with ErrNoData if the service
// has no data.
func (s *Store) ConfirmFormat(ctx context.Context) (changed bool, err error) {
	exists, err := s.Exists(ctx)
	if err != nil {
		return false, err
	}
	if !exists {
		return false, ErrNoData
	}
	if err := s.readFormat(ctx); err != nil {
		return false, err
	}
	if !s.Shared() || !s.upgradeUnconfirmed() {
		return false, nil
	}
	return true, s.writeFormat(ctx)
}

func (s *Store) upgradeUnconfirmed() bool { return s.Format() < NewestFormat(s.service) }

// openFormat reads the format when the service starts. It allows the newest format immediately if
// the store is a file store or is still empty, because no older process can be using such a store.
func (s *Store) openFormat(ctx context.Context) error {
	// Check for a log before reading the format. A process that starts on a new store writes the
	// format before its first log, so a process that finds that log then also finds the format.
	inUse := false
	if s.Shared() && NewestFormat(s.service) > 1 {
		var err error
		inUse, err = s.hasFirstSlot(ctx)
		if err != nil {
			return err
		}
	}
	if err := s.readFormat(ctx); err != nil || !s.upgradeUnconfirmed() {
		return err
	}
	if inUse {
		s.logger.Warn("the upgrade is not confirmed, so new features and some security fixes are off; "+
			"once all processes of this service are upgraded, run "+ConfirmCommand,
			"format", s.Format(), "newest_format", NewestFormat(s.service))
		return nil
	}
	err := s.writeFormat(ctx)
	if disk.IsFull(err) { // the service still serves reads, and a later start writes the setting
		s.format.Store(int32(NewestFormat(s.service)))
		return nil
	}
	return err
}

// hasFirstSlot reports whether the service has written to a shared store.
func (s *Store) hasFirstSlot(ctx context.Context) (bool, error) {
	if IsBuiltIn(s.service) {
		first, err := s.readSlot(ctx, s.prefix, builtIn[s.service].firstLog, 1)
		return first != nil, err
	}
	for _, name := range s.journalNames() {
		found, err := s.hasLog(ctx, s.prefix, name)
		if err != nil || found {
			return found, err
		}
	}
	return false, nil
}

// errNewerFormat means that the store has a format that this program does not know.
var errNewerFormat = errors.New("a newer version has upgraded the data")

// readFormat updates Format from the store. It fails with errNewerFormat if the store's format is
// newer than NewestFormat.
func (s *Store) readFormat(ctx context.Context) error {
	for format := s.Format() + 1; ; format++ {
		allowed, err := s.readSetting(ctx, s.formatSetting(format))
		if err != nil || allowed == "" {
			return err
		}
		if newest := NewestFormat(s.service); format > newest {
			return fmt.Errorf("STORE: %w of %s to format %d, but this program supports only formats up "+
				"to %d; upgrade this process, or restore a backup from before that upgrade",
				errNewerFormat, s.service, format, newest)
		}
		s.format.CompareAndSwap(int32(format-1), int32(format))
	}
}

// writeFormat allows each format up to the newest, in order.
func (s *Store) writeFormat(ctx context.Context) error {
	for format := s.Format() + 1; format <= NewestFormat(s.service); format++ {
		if _, err := s.backend.setting(ctx, s.formatSetting(format), "allowed"); err != nil {
			return fmt.Errorf("store: record format %d: %w", format, err)
		}
		s.format.Store(int32(format))
	}
	return nil
}

// watchFormat rereads the format to detect a confirmation, and stops the service if the format has
// become too new. It ignores other errors, because the open logs already report an unreachable
// store.
func (s *Store) watchFormat(ctx context.Context) {
	if err := s.readFormat(ctx); errors.Is(err, errNewerFormat) {
		s.abort(err)
	}
}

func (s *Store) formatMetrics(w io.Writer) {
	metrics.Gauge(w, "store_upgrade_unconfirmed",
		"1 while the service writes an older format because "+ConfirmCommand+" has not run, otherwise 0.",
	).Sample(s.upgradeUnconfirmed())
}
