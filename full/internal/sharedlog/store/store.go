// Package store opens a service's logs in the store that the STORE variable selects. A store is
// either the service's own files, or a database that several processes share:
//
//	file                                   files in the service's directory, for one process
//	postgres://user:password@host:port,host:port/database[?prefix=…&sslmode=…]
//	                                       PostgreSQL; the default prefix is <service>
//	etcd://host:port,host:port[/prefix]    etcd; the default prefix is dongne/<service>
//	etcd://user:password@host:port…        etcd with a percent-encoded user and password
//	etcds://…                              etcd with TLS
//	dynamodb://table[/prefix][?region=…&endpoint=http://host:port]
//	                                       DynamoDB; the default prefix is <service>
//
// TLS files and AWS credentials come from separate variables (see [Vars]). [Where] adds them to the
// URL as parameters, such as ?ca=FILE&cert=FILE&key=FILE.
//
// [Open] returns a [Store], and [Store.Log] returns an engine for package live. [Logs] reports the
// health of a service's logs. Start reading at store.go, and then kind.go.
//
// Each kind of store implements the interface backend in its own file. Only that file imports the
// kind's engine. kind.go lists the kinds.
//
// # Layout
//
// A file store has these entries in the service's directory:
//
//	<log>/                 a log; see package filelog
//	settings/<setting>     the raw value of a setting
//
// A shared store uses these names, with the logs of package pglog, etcdlog or dynamolog:
//
//	<prefix>/<log>                 a log
//	<prefix>/<log>/snapshots       shared snapshots; see package snapshots
//	<prefix>/<log>/base            a base, in the same format; see Based
//	<prefix>/<log>/turns           the object "request", a sharedlog.TurnRequest; it may be deleted
//	<prefix>/settings/<setting>    a log whose slot 1 is the value of a setting
//
// With a shared store, each process also saves its own snapshot in the local file <log>/snapshot
// (see sharedlog.Snapshot). Periodically one process uploads its snapshot, so that a process without
// that file can start from it. The local file lost-writes/<log> identifies the newest slot that the
// process has seen, so that a later start detects if the store has lost it (lost.go). A start also
// verifies that no older slot is missing (gaps.go).
//
// The settings format-<service>-<number> record the format of the data; see format.go.
//
// # Markers
//
// Before a service reads or writes anything, this package verifies that its data directory and its
// store belong together (claim.go). Three records make that possible:
//
//	store.json                            in the directory: service, engine, table, prefix and data ID
//	<prefix>/settings/service-<service>   a log; its last slot has the data ID and any running restore
//	<prefix>/<log>/owner                  a log; slot 1 is the name of the service that owns <log>
//
// The first two records are JSON; see directoryMarker and sharedMarker. Earlier versions ignore all
// three records. Data without a marker is recognized by the names of its logs (names.go) and is
// marked at the first start.
//
// The objects under <prefix>/settings/service-<service>/logs list the service's logs and settings.
// When the gateway starts the services, they all get the same prefix, and each adds its own name to
// it; see Store.locateData.
//
// # Copying
//
// The commands backup, restore and move share one mechanism. A [Source] is a service's data, read
// from files (sourcefiles.go), from a shared store (sourceshared.go) or from a backup. A [Restore]
// writes it to any store and reads it back. A [Move] joins the two and switches the data directory.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/snapshots"
	"dongne/full/internal/wait"
)

const (
	maxNameBytes     = 64
	maxValueBytes    = 4096
	settingsName     = "settings"
	retryPause       = 50 * time.Millisecond
	awaitPause       = 250 * time.Millisecond // between two attempts to reach the store
	awaitLogInterval = 10 * time.Second       // between two warnings that the store is unreachable
)

// Log is an open log. In a file store, it is a *filelog.Log, which is exclusive, stores snapshots
// and can read parts of a slot. In any other store, it is shared with other processes and saves its
// snapshots in local files.
type Log interface {
	live.Engine
	io.Closer
}

// Store opens the logs and settings of one service.
type Store struct {
	// Offline is set by a command that only reads. It keeps the command from recording the newest
	// slots in the data directory (see lost.go), because the command may run as another user or on
	// another server than the service.
	Offline bool

	service string
	dir     string
	kind    *kind
	backend backend
	remote  sharedBackend // the same value as backend if that is shared, and otherwise nil
	where   string        // describes the servers in messages
	table   string        // empty unless the kind has tables
	logger  *slog.Logger  // the logger that was last passed to Await

	configuredPrefix string // the prefix in STORE, or the default
	hasPrefix        bool   // STORE has a prefix
	installation     bool   // see ForInstallation
	isMoveSource     bool   // the store is the source of a Move, so it may already be marked as moved
	gapsChecked      bool   // checkGaps has succeeded; it is too expensive to repeat

	claimMu sync.Mutex
	claimed bool   // guarded by claimMu
	prefix  string // prefix of the service's keys; constant once claimed

	snapshotDue func(own *sharedlog.Head, newest *snapshots.Stored) bool // isSnapshotDue, except in tests

	knownWriters writerSet   // see checkWriter
	abort        func(error) // stops the service that called Await

	moved            atomic.Pointer[error] // not nil once Watch has found that the data was moved
	compactionNeeded atomic.Bool           // something was deleted since the last compaction was planned

	mu       sync.Mutex
	logs     []*sharedLog        // the open shared logs; guarded by mu
	rejected map[string][]uint64 // the slots of rejected snapshots, by log; guarded by mu
}

// Option configures how Store.Log opens a log.
type Option int

const (
	// Trim declares that the log's state machine needs none of the slots that its snapshot covers.
	// In a shared store, Watch deletes them.
	Trim Option = 1 + iota
	// TrimBased is like Trim, for a service that needs more from the old slots than the snapshot
	// contains. Those slots are deleted once a base covers them too; see Based.
	TrimBased
)

// Open parses the value of STORE, in the form that Where returns. An empty value selects files. dir
// is the service's data directory, and service is its name.
//
// Open reads only certificate files, and does not contact the store. Its errors describe the
// problem with the value, and contain no password.
func Open(store, dir, service string) (*Store, error) {
	kind, err := kindOf(store)
	if err != nil {
		return nil, err
	}
	s := &Store{service: service, dir: dir, kind: kind, snapshotDue: isSnapshotDue, logger: slog.Default()}
	s.rejected = map[string][]uint64{}
	s.abort = func(error) {}
	store, s.installation = cutInstallation(store)
	s.backend, err = kind.open(s, store)
	if err != nil {
		return nil, err
	}
	s.remote, _ = s.backend.(sharedBackend)
	if !s.Shared() {
		return s, nil
	}
	s.hasPrefix = HasPrefix(store)
	s.configuredPrefix = cmp.Or(strings.TrimSuffix(s.prefix, "/"), kind.prefix+service)
	s.prefix = s.configuredPrefix
	if _, err := s.openEngine("x"); err != nil { // opening any log validates the prefix
		return nil, err
	}
	return s, nil
}

// Shared reports whether several processes can have the store's logs open at the same time.
func (s *Store) Shared() bool { return s.remote != nil }

// Await waits until the store can be reached, verifies that it belongs to the data directory, and
// writes a marker to each. It logs a warning after the first failed attempt and then every 10 s. It
// fails if ctx ends, if the store and the directory do not match, or if the store rejects this
// process (sharedlog.ErrRefused). Log and Setting make the same checks, but they wait for an
// unreachable store only after the checks have succeeded once.
//
// Await also raises the format of the data (see format.go), and fails if that is too new, or if
// serve.MarkData rejects the data.
func (s *Store) Await(ctx context.Context, logger *slog.Logger) error {
	s.logger = cmp.Or(logger, s.logger)
	s.abort = func(err error) { serve.Abort(ctx, err) }
	return s.retryUntilReachable(ctx, func() error {
		if err := s.claim(ctx); err != nil {
			return err
		}
		if err := s.markData(ctx); err != nil {
			return err
		}
		return s.raiseFormat(ctx)
	})
}

// markData calls serve.MarkData. A service on a full disk or store still serves reads, and a later
// start writes the marks.
func (s *Store) markData(ctx context.Context) error {
	err := serve.MarkData(ctx, s, s.service)
	if disk.IsFull(err) || errors.Is(err, sharedlog.ErrFull) {
		return nil
	}
	return err
}

// retryUntilReachable repeats a step of the start while it fails with errRequest, until ctx ends.
func (s *Store) retryUntilReachable(ctx context.Context, step func() error) error {
	message := "waiting for " + s.kind.title + ": " + s.kind.unreachableHint
	start := time.Now()
	var lastWarning time.Time
	for {
		err := step()
		if !errors.Is(err, errRequest) {
			return err
		}
		if ctx.Err() == nil && time.Since(lastWarning) >= awaitLogInterval {
			lastWarning = time.Now()
			waited := lastWarning.Sub(start).Round(time.Second)
			s.logger.Warn(message, "store", s.where, "waited", waited.String(), "error", err)
		}
		if wait.Sleep(ctx, awaitPause) != nil {
			return fmt.Errorf("store: stopped waiting for %s: %w", s.where, ctx.Err())
		}
	}
}

// Log opens a log, and returns a one-line description of it. A name has 1 to 64 letters, digits,
// '-' and '_'.
func (s *Store) Log(ctx context.Context, name string, options ...Option) (Log, string, error) {
	if err := checkName(name); err != nil {
		return nil, "", err
	}
	if err := s.claim(ctx); err != nil {
		return nil, "", err
	}
	trim := Option(0)
	if len(options) > 0 {
		trim = options[0]
	}
	var log Log
	var found string
	err := s.retryUntilReachable(ctx, func() (err error) {
		log, found, err = s.backend.openLog(ctx, name, trim)
		return err
	})
	if err != nil {
		return nil, "", err
	}
	return log, "log " + name + ": " + found, nil
}

// Setting stores a value that must never change, such as the number of shards. The first value that
// any caller provides is permanent, and Setting returns it to every caller. A value has 1 to 4096
// bytes.
func (s *Store) Setting(ctx context.Context, name, value string) (string, error) {
	if err := checkName(name); err != nil {
		return "", err
	}
	if value == "" || len(value) > maxValueBytes {
		return "", fmt.Errorf("store: setting %s has %d bytes, but must have 1 to %d",
			name, len(value), maxValueBytes)
	}
	if err := s.claim(ctx); err != nil {
		return "", err
	}
	var stored string
	err := s.retryUntilReachable(ctx, func() (err error) {
		stored, err = s.backend.setting(ctx, name, value)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("store: setting %s: %w", name, err)
	}
	return stored, nil
}

// Record is like Setting, but does not retry.
func (s *Store) Record(ctx context.Context, name, value string) error {
	_, err := s.backend.setting(ctx, name, value)
	return err
}

// ReadSetting returns the value of a setting, or "" if it has none. It retries failed requests until
// ctx ends.
func (s *Store) ReadSetting(ctx context.Context, name string) (value string, err error) {
	err = s.retryUntilReachable(ctx, func() (err error) {
		value, err = s.readSetting(ctx, name)
		return err
	})
	return value, err
}

func (s *Store) readSetting(ctx context.Context, name string) (string, error) {
	if s.Shared() {
		value, err := s.readSlot(ctx, s.prefix, settingsName+"/"+name, 1)
		return string(value), err
	}
	value, err := os.ReadFile(filepath.Join(s.dir, settingsName, name))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return string(value), err
}

func checkName(name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	if name == "" || len(name) > maxNameBytes || strings.Trim(name, allowed) != "" || name == settingsName {
		return fmt.Errorf("store: invalid name %q; use 1 to %d letters, digits, '-' and '_', "+
			"and not the reserved name %q", name, maxNameBytes, settingsName)
	}
	return nil
}
