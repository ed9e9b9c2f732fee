// Package pglog stores shared logs in PostgreSQL, so that several processes can use them.
//
// [Connect] returns a [Database], and [Database.Log] returns a [Log], which is an engine for package
// live. Start reading at [Log.Create] in pglog.go. Package pgwire is the client.
//
// # Tables
//
// All logs share three tables, which the first write creates in the role's default schema. The
// columns before the semicolon are the primary key.
//
//	dongne_slots    log text, slot bigint; hash bytea, data bytea
//	dongne_floors   log text; floor bigint
//	dongne_objects  prefix text, name bytea; data bytea
//
// The column data is the content of a slot or an object, and hash is the SHA-256 of that content.
// The column floor is the first slot that has not been trimmed. A log without a row in
// dongne_floors has the floor 1. Slots below the floor are ignored. From the floor on, the slots
// have no gaps. Slots are never updated, so writing leaves no dead rows.
//
// # Creating a slot
//
// A create is one transaction. It inserts the slot if the slot is at the floor or follows an
// existing slot, and the primary key decides between concurrent writers. Later statements of the
// transaction read the slot and then the floor. They see any trim that committed before the insert,
// so a stalled writer never reports a trimmed slot as Created. A writer that loses gets the winning
// slots in the same round trip.
//
// If the server confirms the commit, the outcome is Created or Taken. It is NotApplied if nothing was
// sent or the server confirms a rollback, and Unknown in all other cases.
//
// # Lost slots
//
// A Log remembers its tail, which is the number and hash of the newest slot that it has read or
// created. Every create, read and trim checks that the table still has that slot with that hash,
// unless the slot was trimmed. The check fails if the server was restored from a backup, or is a
// promoted replica that lacks acknowledged slots. The operation then fails with
// sharedlog.ErrStopped and ErrAhead.
//
// # Synchronous replication
//
// A commit is invisible while it waits for a synchronous standby. If that wait is canceled or the
// server restarts, the commit becomes visible although the standby may lack it. The writer's
// outcome is then Unknown. When the writer repeats the create and finds its own slot, it commits
// one more write. It reports Created only after this write has been replicated, which proves that
// the standby has the slot too. Other processes may read the slot before that.
//
// # Reading
//
// Reads are linearizable, because they use only the primary. Sequential reads fetch and cache a
// growing range of up to about 1 MiB. The absence of a slot is never cached.
package pglog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"sync"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/pgwire"
)

const (
	maxDataBytes = 4 << 20 // in a slot or an object
	maxNameBytes = 1024    // PostgreSQL limits an index entry to about 2700 bytes
	maxSlot      = math.MaxInt64 / 2

	maxWinners       = 6 // slots returned to a create that loses; six full slots fit in a response
	minReadSlots     = 8
	catchUpReadSlots = 64 // for the slots after the tail, so that one read usually reaches the end
	maxReadSlots     = 4096
	maxReadBytes     = 1 << 20 // a read ends with the slot that reaches this size
	maxDeleteSlots   = 1000
	maxDeleteBytes   = 16 << 20
)

// In all statements, $1 is the log's name. In those that check the tail, $2 is the tail's slot and
// $3 is its hash. Planning costs more than execution, so the frequent statements are prepared. They
// also avoid subqueries, because some poolers do not support prepared statements.
const (
	selectHash  = `SELECT hash FROM dongne_slots WHERE log = $1 AND slot = $2`
	selectFloor = `SELECT floor FROM dongne_floors WHERE log = $1`
	floorOfLog  = `coalesce((` + selectFloor + `), 1)`
	// logState is a table with one row, which has the floor and has_tail. has_tail is true if the
	// tail still exists with its hash, or was trimmed. OFFSET 0 keeps the planner from repeating
	// the subquery.
	logState = `(SELECT floor, $2 < floor OR EXISTS (
			SELECT FROM dongne_slots WHERE log = $1 AND slot = $2 AND hash = $3) AS has_tail
		FROM (SELECT ` + floorOfLog + ` AS floor OFFSET 0) AS once) AS state`

	// insertSlot inserts the slot $4 with the hash $5 and the data $6. insertNext is a faster form
	// for the usual case, in which the slot directly follows an untrimmed tail.
	insertNext = `INSERT INTO dongne_slots (log, slot, hash, data) SELECT $1, $4, $5, $6
		FROM dongne_slots WHERE log = $1 AND slot = $2 AND hash = $3
		ON CONFLICT (log, slot) DO NOTHING`
	insertSlot = `INSERT INTO dongne_slots (log, slot, hash, data) SELECT $1, $4, $5, $6 FROM ` + logState + `
		WHERE has_tail AND ($4 = floor OR $4 > floor AND EXISTS (
			SELECT FROM dongne_slots WHERE log = $1 AND slot = $4 - 1))
		ON CONFLICT (log, slot) DO NOTHING`
	// selectWinners returns the slots in [$2, $3). It omits the data of our own slot, whose hash is
	// $4.
	selectWinners = `SELECT slot, hash, CASE WHEN hash <> $4 THEN data END FROM dongne_slots
		WHERE log = $1 AND slot >= $2 AND slot < $3`
	// raiseFloor raises the floor to $4. It writes the row even if the floor is already that high.
	// It can therefore also be used to force a transaction to write, without changing anything.
	raiseFloor = `INSERT INTO dongne_floors (log, floor) SELECT $1, $4 FROM ` + logState + ` WHERE has_tail
		ON CONFLICT (log) DO UPDATE SET floor = greatest(dongne_floors.floor, excluded.floor)`

	// selectSlots returns up to $3 slots, starting at slot $2. It stops once their total size has
	// reached $4 bytes. Adding up the sizes is cheap, because octet_length does not fetch large
	// values.
	selectSlots = `SELECT slot, hash, data FROM (
			SELECT *, sum(octet_length(data)) OVER (ORDER BY slot) - octet_length(data) AS bytes_before
			FROM dongne_slots WHERE log = $1 AND slot >= $2 AND slot < $2 + $3) AS slots
		WHERE bytes_before < $4`
	// deleteTrimmed deletes the slots that selectSlots would return, except for those at or above
	// the floor.
	deleteTrimmed = `DELETE FROM dongne_slots WHERE log = $1 AND slot >= $2 AND slot <= (
		SELECT max(slot) FROM (` + selectSlots + `) AS slots WHERE slot < ` + floorOfLog + `)`
	selectNextSlot = `SELECT min(slot) FROM dongne_slots WHERE log = $1 AND slot >= $2`
)

// A Log is a log in a Database. It is safe for concurrent use.
type Log struct {
	db   *Database
	name string

	mu          sync.Mutex
	tail        entry
	cache       map[uint64]entry // the slots of the last read that found any
	inDoubtSlot uint64           // the slot of the last create whose outcome was Unknown
}

// entry is a row of dongne_slots.
type entry struct {
	slot       uint64
	hash, data []byte
}

// Log returns the log with a name, which has 1 to 1024 printable ASCII characters. It sends nothing.
func (d *Database) Log(name string) (*Log, error) {
	// ASCII is the same in all encodings that a database can have.
	invalid := strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' })
	if name == "" || len(name) > maxNameBytes || invalid {
		return nil, fmt.Errorf("pglog: invalid log name %q; use 1 to %d ASCII characters without spaces",
			name, maxNameBytes)
	}
	return &Log{db: d, name: name}, nil
}

// Close closes the database's idle connections.
func (l *Log) Close() error {
	l.db.pool.CloseIdle()
	return nil
}

// Linearizable returns true, because Get finds every slot that was created before it was called.
func (l *Log) Linearizable() bool { return true }

// Create stores data in a slot unless the slot exists or has been trimmed. The previous slot must
// exist, unless this one is at the floor. The package comment describes the outcomes.
func (l *Log) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	outcome, err := l.create(ctx, slot, data)
	if outcome == sharedlog.Unknown {
		l.mu.Lock()
		l.inDoubtSlot = slot
		l.mu.Unlock()
	}
	if pgwire.CodeOf(err) == lockNotAvailable || errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("%w; if the server is up, a commit is probably waiting for a synchronous "+
			"standby that is down, so check pg_stat_replication", err)
	}
	if err != nil {
		return outcome, fmt.Errorf("pglog: create slot %d: %w", slot, err)
	}
	return outcome, nil
}

func (l *Log) create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if slot == 0 || slot > maxSlot || len(data) == 0 {
		return sharedlog.NotApplied, errors.New("invalid slot number or empty data")
	}
	if len(data) > maxDataBytes {
		return sharedlog.NotApplied, fmt.Errorf("%w: %d bytes", sharedlog.ErrTooLarge, len(data))
	}
	l.mu.Lock()
	tail := l.tail
	isRetry := l.inDoubtSlot == slot
	cached := l.cache[slot]
	l.mu.Unlock()
	hash := sharedlog.Sum(data)
	if cached.hash != nil && !bytes.Equal(cached.hash, hash[:]) {
		return sharedlog.Taken, nil // saves a round trip for a writer that has fallen behind
	}
	row := entry{slot: slot, hash: hash[:], data: data}
	if tail.slot > 0 && slot == tail.slot+1 {
		outcome, err := l.insert(ctx, insertNext, row, tail, isRetry)
		if !errors.Is(err, errGap) {
			return outcome, err
		}
	}
	return l.insert(ctx, insertSlot, row, tail, isRetry)
}

var errGap = errors.New("the previous slot does not exist")

// insert runs the transaction of a create. sql is insertNext or insertSlot.
func (l *Log) insert(ctx context.Context, sql string, row, tail entry,
	isRetry bool) (sharedlog.Outcome, error) {
	statements := []pgwire.Statement{l.tailStatement(sql, tail, int64(row.slot), row.hash, row.data)}
	if isRetry {
		// An earlier attempt may be visible without having been replicated. A commit waits for
		// synchronous standbys only if it has written something, so add a write that changes
		// nothing.
		statements = append(statements, l.tailStatement(raiseFloor, tail, int64(1)))
	}
	winnersResult := len(statements)
	statements = append(statements,
		pgwire.Prepared(selectWinners, l.name, int64(row.slot), int64(row.slot+maxWinners), row.hash))
	statements = l.withTailCheck(tail, statements...)
	results, err := l.db.runCreate(ctx, statements...)
	if lacksTables(err) {
		if tail.slot > 0 {
			return sharedlog.NotApplied, errLost(tail)
		}
		if err := l.db.createTables(ctx); err != nil {
			return sharedlog.NotApplied, err
		}
		results, err = l.db.runCreate(ctx, statements...)
	}
	if errors.Is(err, pgwire.ErrInDoubt) {
		return sharedlog.Unknown, classifyError(err)
	}
	if err != nil {
		return sharedlog.NotApplied, classifyError(err)
	}
	winners, _ := parseSlots(results[winnersResult])
	hash := winners[row.slot].hash
	floor, err := checkTail(results, tail)
	switch {
	case err != nil:
		return sharedlog.NotApplied, err
	case row.slot < floor:
		return sharedlog.Taken, nil
	case hash == nil:
		return sharedlog.NotApplied, errGap
	case !bytes.Equal(hash, row.hash):
		// Fewer than maxWinners rows mean that the log ends here. Otherwise the rows are not
		// cached, because it is faster to catch up by reading a larger range.
		if len(winners) < maxWinners {
			l.setCache(winners)
			live.ReportEnd(ctx, row.slot+uint64(len(winners))-1)
		}
		return sharedlog.Taken, nil
	}
	l.advanceTail(row.slot, row.hash)
	return sharedlog.Created, nil
}

// Get returns the content of a slot, which the caller must not modify. If the server responded but
// has no valid slot, the error wraps sharedlog.ErrAbsent, ErrTrimmed, ErrDamaged or ErrStopped.
func (l *Log) Get(ctx context.Context, slot uint64) ([]byte, error) {
	found, err := l.findSlot(ctx, slot)
	if err != nil {
		return nil, fmt.Errorf("pglog: slot %d: %w", slot, err)
	}
	hash := sharedlog.Sum(found.data)
	if !bytes.Equal(found.hash, hash[:]) {
		return nil, fmt.Errorf("pglog: slot %d: %w: the data does not match its hash",
			slot, sharedlog.ErrDamaged)
	}
	l.advanceTail(slot, hash[:])
	return found.data, nil
}

// findSlot returns a slot from the cache, or reads a range that starts with it.
func (l *Log) findSlot(ctx context.Context, slot uint64) (entry, error) {
	l.mu.Lock()
	tail, cache := l.tail, l.cache
	l.mu.Unlock()
	if found, ok := cache[slot]; ok {
		return found, nil
	}
	if slot > maxSlot {
		return entry{}, sharedlog.ErrAbsent
	}
	count := minReadSlots
	if slot == tail.slot+1 {
		count = catchUpReadSlots
	}
	if _, sequential := cache[slot-1]; sequential {
		count = min(max(count, 2*len(cache)), maxReadSlots)
	}
	read := pgwire.Prepared(selectSlots, l.name, int64(slot), int64(count), int64(maxReadBytes))
	results, err := l.db.run(ctx, l.withTailCheck(tail, read)...)
	switch {
	case lacksTables(err) && tail.slot > 0:
		return entry{}, errLost(tail)
	case lacksTables(err):
		return entry{}, sharedlog.ErrAbsent
	case err != nil:
		return entry{}, err
	}
	floor, err := checkTail(results, tail)
	switch {
	case err != nil:
		return entry{}, err
	case slot < floor:
		return entry{}, fmt.Errorf("%w: the log starts at slot %d", sharedlog.ErrTrimmed, floor)
	case len(results[0]) == 0:
		return entry{}, sharedlog.ErrAbsent
	}
	cache, size := parseSlots(results[0])
	found, ok := cache[slot]
	if !ok {
		return entry{}, fmt.Errorf("%w: the slot is missing, but later slots exist", sharedlog.ErrDamaged)
	}
	if len(cache) < count && size < maxReadBytes {
		live.ReportEnd(ctx, slot+uint64(len(cache))-1)
	}
	l.setCache(cache)
	return found, nil
}

// parseSlots returns rows of dongne_slots by their slot, and the total size of their data.
func parseSlots(rows pgwire.Rows) (slots map[uint64]entry, size int) {
	slots = make(map[uint64]entry, len(rows))
	for _, row := range rows {
		e := entry{slot: uint64(row.Int(0)), hash: row.Bytes(1), data: row.Bytes(2)}
		slots[e.slot] = e
		size += len(e.data)
	}
	return slots, size
}

// Trim raises the floor and deletes the slots below it, a limited number in each transaction. The
// caller must ensure that a snapshot covers those slots. It is safe to retry a failed Trim. On an
// empty log, Trim sets the number of the first slot.
func (l *Log) Trim(ctx context.Context, floor uint64) error {
	if floor <= 1 {
		return nil
	}
	if err := l.trim(ctx, floor); err != nil {
		return fmt.Errorf("pglog: trim below slot %d: %w", floor, err)
	}
	return nil
}

func (l *Log) trim(ctx context.Context, floor uint64) error {
	if floor > maxSlot {
		return errors.New("invalid slot number")
	}
	l.setCache(nil)
	l.mu.Lock()
	tail := l.tail
	l.mu.Unlock()
	results, err := l.db.runCreatingTables(ctx,
		l.withTailCheck(tail, l.tailStatement(raiseFloor, tail, int64(floor)))...)
	if err != nil {
		return err
	}
	if _, err := checkTail(results, tail); err != nil {
		return err
	}
	for from := int64(0); ; {
		results, err := l.db.run(ctx,
			pgwire.SQL(deleteTrimmed, l.name, from, int64(maxDeleteSlots), int64(maxDeleteBytes)),
			pgwire.SQL(selectNextSlot, l.name, from))
		if err != nil {
			return err
		}
		next := results[1].First().Int(0)
		if next <= from || next >= int64(floor) {
			return nil
		}
		from = next
	}
}

// tailStatement returns a statement that checks the tail. It sets $1 to the log's name, $2 and $3
// to the tail's slot and hash, and the remaining parameters to args.
func (l *Log) tailStatement(sql string, tail entry, args ...any) pgwire.Statement {
	return pgwire.Prepared(sql, append([]any{l.name, int64(tail.slot), tail.hash}, args...)...)
}

// withTailCheck appends two statements, which read the tail's hash and the floor. The floor is read
// last. If a concurrent trim has deleted a slot that an earlier statement looked for, the floor is
// then already above that slot.
func (l *Log) withTailCheck(tail entry, statements ...pgwire.Statement) []pgwire.Statement {
	return append(statements,
		pgwire.Prepared(selectHash, l.name, int64(tail.slot)), pgwire.Prepared(selectFloor, l.name))
}

// checkTail returns the floor from the results of withTailCheck. It fails if the tail is lost.
func checkTail(results []pgwire.Rows, tail entry) (floor uint64, err error) {
	hash := results[len(results)-2].First().Bytes(0)
	floor = uint64(max(1, results[len(results)-1].First().Int(0)))
	if tail.slot >= floor && !bytes.Equal(hash, tail.hash) {
		return 0, errLost(tail)
	}
	return floor, nil
}

func errLost(tail entry) error {
	return fmt.Errorf("%w: %w: slot %d is missing or has changed since this process read or wrote it; "+
		"PostgreSQL failed over to a replica that lacks it, or was restored from a backup",
		sharedlog.ErrStopped, sharedlog.ErrAhead, tail.slot)
}

// advanceTail remembers a slot unless a newer one is known.
func (l *Log) advanceTail(slot uint64, hash []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slot > l.tail.slot {
		l.tail = entry{slot: slot, hash: hash}
	}
}

func (l *Log) setCache(cache map[uint64]entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cache = cache
}
