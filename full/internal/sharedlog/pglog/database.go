package pglog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/pgwire"
)

const (
	// maxCreates limits the concurrent creates. It leaves two of the pool's connections free, so
	// that reads do not have to wait for creates that are stuck.
	maxCreates         = pgwire.MaxConnections - 2
	createQueueTimeout = 3 * time.Second
)

// These SQLSTATE codes are from the appendix "PostgreSQL Error Codes" of PostgreSQL's manual.
const (
	invalidSchemaName     = "3F000"
	insufficientPrivilege = "42501"
	undefinedTable        = "42P01"
	diskFull              = "53100"
	lockNotAvailable      = "55P03"
)

// schema creates the tables. CREATE TABLE IF NOT EXISTS can fail if two transactions run it
// concurrently, so the transaction first takes an advisory lock. The lock's number is "dongne" in
// ASCII.
var schema = []pgwire.Statement{
	pgwire.SQL(`SELECT pg_advisory_xact_lock(x'646f6e676e65'::bigint)`),
	pgwire.SQL(`CREATE TABLE IF NOT EXISTS dongne_slots (
		log text COLLATE "C", slot bigint, hash bytea NOT NULL, data bytea NOT NULL,
		PRIMARY KEY (log, slot))`),
	pgwire.SQL(`CREATE TABLE IF NOT EXISTS dongne_floors (
		log text COLLATE "C" PRIMARY KEY, floor bigint NOT NULL)`),
	pgwire.SQL(`CREATE TABLE IF NOT EXISTS dongne_objects (
		prefix text COLLATE "C", name bytea, data bytea NOT NULL,
		PRIMARY KEY (prefix, name))`),
}

// A Database holds any number of logs and objects. It is safe for concurrent use.
type Database struct {
	pool    *pgwire.Pool
	creates chan struct{} // has one element for each running create
}

// Connect returns a Database. It sends nothing until it is used.
func Connect(config *pgwire.Config) *Database {
	return &Database{pool: pgwire.NewPool(config), creates: make(chan struct{}, maxCreates)}
}

// runCreate runs the transaction of a create once. It fails if too many others are running.
func (d *Database) runCreate(ctx context.Context, statements ...pgwire.Statement) ([]pgwire.Rows, error) {
	select {
	case d.creates <- struct{}{}:
		defer func() { <-d.creates }()
		return d.pool.Run(ctx, statements...)
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(createQueueTimeout):
		return nil, fmt.Errorf("%d other writes have not finished: %w", maxCreates, os.ErrDeadlineExceeded)
	}
}

// run runs a transaction that is safe to repeat. It retries once if the connection was lost, which
// happens to an idle connection when the server restarts.
func (d *Database) run(ctx context.Context, statements ...pgwire.Statement) ([]pgwire.Rows, error) {
	results, err := d.pool.Run(ctx, statements...)
	if errors.Is(err, pgwire.ErrInDoubt) && !errors.Is(err, os.ErrDeadlineExceeded) {
		results, err = d.pool.Run(ctx, statements...)
	}
	return results, classifyError(err)
}

// runCreatingTables is like run, but creates the tables if they are missing.
func (d *Database) runCreatingTables(
	ctx context.Context, statements ...pgwire.Statement,
) ([]pgwire.Rows, error) {
	results, err := d.run(ctx, statements...)
	if !lacksTables(err) {
		return results, err
	}
	if err := d.createTables(ctx); err != nil {
		return nil, err
	}
	return d.run(ctx, statements...)
}

func (d *Database) createTables(ctx context.Context) error {
	if _, err := d.run(ctx, schema...); err != nil {
		return fmt.Errorf("create the tables: %w", err)
	}
	return nil
}

func lacksTables(err error) bool { return pgwire.CodeOf(err) == undefinedTable }

// classifyError wraps err in sharedlog.ErrFull or sharedlog.ErrRefused if one of them applies. For
// some errors, it also adds advice for the operator.
func classifyError(err error) error {
	code := pgwire.CodeOf(err)
	switch {
	case code == diskFull:
		return fmt.Errorf("%w: %w", sharedlog.ErrFull, err)
	case errors.Is(err, pgwire.ErrRejected):
		return fmt.Errorf("%w: %w", sharedlog.ErrRefused, err)
	case code == pgwire.ReadOnlyTransaction:
		return fmt.Errorf("%w: %w; the server is read-only, so turn default_transaction_read_only off, "+
			"and then run RECONNECT in PgBouncer if you use it", sharedlog.ErrRefused, err)
	case code == insufficientPrivilege || code == invalidSchemaName:
		return fmt.Errorf("%w: %w; the role needs CREATE on a schema in its search_path, or SELECT, "+
			"INSERT, UPDATE and DELETE on existing dongne_ tables", sharedlog.ErrRefused, err)
	// Class 42 is "Syntax Error or Access Rule Violation", such as an undefined column.
	case strings.HasPrefix(code, "42") && code != undefinedTable:
		return fmt.Errorf("%w: %w; check that the dongne_ tables are unchanged and completely restored",
			sharedlog.ErrRefused, err)
	}
	return err
}
