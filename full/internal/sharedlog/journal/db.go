package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"dongne/full/internal/sharedlog/store"
)

const (
	defaultCompactAfter = 5 * time.Minute
	requestTimeout      = 10 * time.Second // how long Propose and Read wait for the store
	pollInterval        = time.Second      // how often to fetch the changes of other processes
)

// Config describes a [DB] with the state S, changes of the type C, and results of the type R. Only
// Service and Apply are required.
type Config[S, C, R any] struct {
	// Service is the name of the service.
	Service string

	// Apply applies a change to the state. The argument at is the time when the change was written.
	// Propose returns Apply's result and error. To reject a change, return an error before you
	// modify the state. The journal records whether there was an error, and stops a program that
	// decides otherwise for the same change.
	Apply func(state *S, at time.Time, change C) (R, error)

	// Index computes the fields of the state that are not stored. These are unexported and have the
	// tag `journal:"derived"`. Index is called for the empty state and after a snapshot is loaded.
	// After that, Apply must keep the fields up to date.
	Index func(state *S)

	// Copy lets writes continue while a snapshot is encoded. It returns a copy of all stored fields,
	// which must not share a map, slice or pointer whose content Apply modifies. A mistake here
	// stores wrong data, so test the function with package journaltest.
	Copy func(state *S) *S

	// Version is the version of S and C. The default is 1. Programs with the same Version can share
	// a journal, even if one has more fields. Once a program has written an entry or a snapshot,
	// programs with a lower Version cannot read the journal.
	Version int

	// Migrations convert older data. The key is the version that a migration leads to.
	Migrations map[int]Migration

	// CompactAfter is the longest time between a change and the next snapshot. With a file store,
	// deleted data is removed from the disk within twice this time. The default is 5 minutes.
	CompactAfter time.Duration

	// Logger receives panics and storage errors. The default is slog.Default().
	Logger *slog.Logger
}

// DB is a state in memory whose changes are stored in a journal. It is safe for concurrent use.
type DB[S, C, R any] struct {
	journal *Journal[C, outcome[R]]
	state   *dbState[S]
	close   func() error
}

// An outcome holds the return values of Config.Apply.
type outcome[R any] struct {
	result R
	err    error
	slot   uint64 // the change's slot
}

// OpenDB loads the state of a service from the store that STORE and DATA_DIR select. getenv must
// also provide the variables in [Vars]. OpenDB fails if encoding S or C as JSON would lose data, or
// if stored data does not fit these types. It can open a journal that [Open] wrote.
func OpenDB[S, C, R any](ctx context.Context, getenv func(string) string,
	config Config[S, C, R]) (*DB[S, C, R], error) {
	config.Version = cmp.Or(config.Version, 1)
	config.CompactAfter = cmp.Or(config.CompactAfter, defaultCompactAfter)
	config.Logger = cmp.Or(config.Logger, slog.Default())
	if err := config.check(); err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	release := newRelease(config)
	codec := &codec{version: config.Version, migrations: config.Migrations,
		release: release, warn: release.warnOutdated, warned: map[string]bool{}}
	state := &dbState[S]{codec: codec, index: config.Index, copy: config.Copy}
	if err := state.load(nil); err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	m := &machine[C, outcome[R]]{codec: codec, state: state, logger: config.Logger}
	m.apply = func(at time.Time, change C) outcome[R] {
		result, err := config.Apply(state.value, at, change)
		return outcome[R]{result, err, m.slot}
	}
	m.isRejection = func(o outcome[R]) bool { return o.err != nil }
	j, err := open(ctx, getenv, config.Service, m, getenv(skipVar))
	if err != nil {
		return nil, err
	}
	if err := j.startRecording(ctx); err != nil {
		j.Close() // its error would be the same as err
		return nil, err
	}
	j.PollEvery(pollInterval)
	stopCompacting := startCompacting(j, config.CompactAfter)
	closeAll := sync.OnceValue(func() error {
		stopCompacting()
		return cmp.Or(j.Close(), m.snapshotErr)
	})
	return &DB[S, C, R]{journal: j, state: state, close: closeAll}, nil
}

func (c Config[S, C, R]) check() error {
	state := reflect.TypeFor[S]()
	switch {
	case c.Service == "" || c.Apply == nil:
		return errors.New("the Config needs a Service and an Apply function")
	case c.CompactAfter < 0:
		return fmt.Errorf("CompactAfter is %s, but must not be negative", c.CompactAfter)
	case state.Kind() != reflect.Struct:
		return fmt.Errorf("the state has the type %s, but must be a struct", state)
	}
	return cmp.Or(
		checkType(state, stateKind, c.Index != nil),
		checkType(reflect.TypeFor[C](), changeKind, false),
		checkMigrations(c.Version, c.Migrations),
	)
}

// Propose stores a change, applies it, and returns what Config.Apply returned. Any error that does
// not come from Apply is a serve.Problem for the client, whose outcome reports whether the change
// may have been stored. The result must not share maps, slices or pointers that Apply modifies
// later.
func (db *DB[S, C, R]) Propose(ctx context.Context, change C) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	applied, err := db.journal.Propose(ctx, change)
	if err == nil {
		err = db.journal.awaitRecord(ctx, applied.slot)
	}
	if err != nil {
		var none R
		return none, err
	}
	return applied.result, applied.err
}

// Read calls f with a state that includes every change that any process has acknowledged, and
// returns f's error. Changes wait while f runs, so copy what you need and write the response
// afterwards. f must not modify the state or call the DB.
func (db *DB[S, C, R]) Read(ctx context.Context, f func(state *S) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := db.journal.Fresh(ctx)
	if err != nil {
		return err
	}
	db.journal.Read(func() {
		err = toProblem(db.journal.machine.stopped) // it may have stopped since Fresh returned
		if err == nil {
			err = f(db.state.value)
		}
	})
	return err
}

// Ready returns an error if the journal has stopped or its store is unreachable. Use it as
// serve.Service.Ready.
func (db *DB[S, C, R]) Ready(context.Context) error {
	err := db.journal.blockedErr()
	// After a panic in Apply, the journal is blocked until a skip record discards the entry. That
	// is usually brief, so the journal stays ready until skipTimeout has passed.
	blocked, isBlocked := errors.AsType[*blockedError](err)
	if err != nil && (!isBlocked || time.Since(blocked.since) > skipTimeout) {
		return toProblem(err)
	}
	return store.Logs{"journal": db.journal.Stats()}.Readable()
}

// Fresh returns once the state includes every change that any process has acknowledged.
func (db *DB[S, C, R]) Fresh(ctx context.Context) error {
	return db.Read(ctx, func(*S) error { return nil })
}

// ReadLocal is like Read, but does not contact the store. The state can lack changes that other
// processes have made since the last call of Fresh.
func (db *DB[S, C, R]) ReadLocal(f func(state *S)) {
	db.journal.Read(func() { f(db.state.value) })
}

// Changed returns a channel that is closed after the next change. Call it before you read the state.
func (db *DB[S, C, R]) Changed() <-chan struct{} { return db.journal.Changed() }

// Close lets the changes in progress finish, and compacts the journal. It returns an error if the
// journal had stopped, or if the state cannot be stored in a snapshot.
func (db *DB[S, C, R]) Close() error { return db.close() }

// dbState is the ownedState of a DB.
type dbState[S any] struct {
	value *S
	codec *codec
	index func(*S)
	copy  func(*S) *S
}

func (s *dbState[S]) canCopy() bool { return s.copy != nil }

func (s *dbState[S]) copyForSnapshot() (ownedState, error) {
	copied := &dbState[S]{codec: s.codec}
	err := catchPanic(func() error {
		copied.value = s.copy(s.value)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("Config.Copy: %w", err)
	}
	return copied, nil
}

// measure implements ownedState. It verifies that the snapshot decodes, because the snapshot is
// about to become the only copy of the state.
func (s *dbState[S]) measure() (int, error) {
	encoder := pieceEncoder{out: io.Discard, verify: true}
	err := encoder.encode(s.value)
	if err == nil {
		err = checkValue(s.value, stateKind)
	}
	return len(s.codec.versionPrefix()) + encoder.size, err
}

func (s *dbState[S]) appendSnapshot(buffer []byte) ([]byte, error) {
	out := bytes.NewBuffer(buffer)
	out.Write(s.codec.versionPrefix())
	encoder := pieceEncoder{out: out}
	err := encoder.encode(s.value)
	return out.Bytes(), err
}

func (s *dbState[S]) load(snapshot []byte) error {
	value := new(S)
	if snapshot != nil {
		snapshot, _ = cutOutcomes(snapshot)
		if err := s.codec.decode(snapshot, stateKind, value); err != nil {
			return err
		}
	}
	createMaps(reflect.ValueOf(value).Elem())
	if err := catchPanic(func() error { return s.runIndex(value) }); err != nil {
		return fmt.Errorf("Config.Index: %w", err)
	}
	s.value = value
	return nil
}

// runIndex calls Config.Index, and fails if that modifies stored fields. An Index function that
// resets them by mistake would otherwise lose everything that was loaded.
func (s *dbState[S]) runIndex(value *S) error {
	if s.index == nil {
		return nil
	}
	before, err := hashJSON(value)
	if err != nil {
		return err
	}
	s.index(value)
	after, err := hashJSON(value)
	if err == nil && before != after {
		return errors.New("it modified stored fields, but may set only derived ones")
	}
	return err
}
