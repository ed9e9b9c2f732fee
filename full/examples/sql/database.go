package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/lock"

	"dongne/full/internal/serve"
)

//go:embed migrations/*.sql
var migrationFiles embed.FS

var databaseVars = []serve.Var{{
	Name:   "DATABASE_URL",
	Help:   "URL of the service's own database: postgres://USER:PASSWORD@HOST/DATABASE",
	Secret: true,
}}

// databaseTimeout limits a transaction, including the wait for a connection.
const databaseTimeout = 5 * time.Second

// beginQuery starts a transaction. READ COMMITTED lets a statement that follows a lock see the
// writes of the lock's previous holder. The timeout releases the locks of a process that freezes or
// loses its network.
const beginQuery = `BEGIN ISOLATION LEVEL READ COMMITTED;
	SET LOCAL idle_in_transaction_session_timeout = '5s'`

// A database holds all the state of the service, so any number of processes can share it.
type database struct {
	pool *pgxpool.Pool
}

// openDatabase connects and applies the migrations. It fails if the server is unavailable, or if the
// data was used in another mode or with another identity provider (see serve.MarkData).
func openDatabase(ctx context.Context, url string) (*database, error) {
	if url == "" {
		return nil, errors.New("DATABASE_URL is not set; want postgres://USER:PASSWORD@HOST/DATABASE")
	}
	config, err := parseDatabaseURL(url)
	if err != nil {
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	config.ConnConfig.ConnectTimeout = databaseTimeout
	config.PingTimeout = time.Second // or a dead connection uses up a request's time
	if err := migrate(ctx, config.ConnConfig, migrationFiles); err != nil {
		return nil, fmt.Errorf("migrate the database in DATABASE_URL: %w", err)
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	db := &database{pool: pool}
	if err := serve.MarkData(ctx, db, name); err != nil {
		pool.Close()
		return nil, fmt.Errorf("the database in DATABASE_URL: %w", err)
	}
	return db, nil
}

// sslModeParameter matches the parameter in a URL, and in a string of keywords and values.
var sslModeParameter = regexp.MustCompile(`(^|[?&\s])sslmode\s*=\s*[^&\s]`)

// parseDatabaseURL is like pgxpool.ParseConfig, but sslmode defaults to verify-full, except on
// loopback and sockets. With pgx's default, anyone on the network could pose as the server.
func parseDatabaseURL(url string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil || sslModeParameter.MatchString(url) || os.Getenv("PGSSLMODE") != "" {
		return config, err
	}
	// pgx tries each host first with unverified TLS, and then without TLS. A socket has no TLS.
	conn := config.ConnConfig
	first := &pgconn.FallbackConfig{Host: conn.Host, TLSConfig: conn.TLSConfig}
	isVerified := map[string]bool{}
	for _, attempt := range append([]*pgconn.FallbackConfig{first}, conn.Fallbacks...) {
		if attempt.TLSConfig != nil && !serve.IsLoopback(attempt.Host) {
			attempt.TLSConfig.InsecureSkipVerify = false
			attempt.TLSConfig.ServerName = attempt.Host
			isVerified[attempt.Host] = true
		}
	}
	conn.Fallbacks = slices.DeleteFunc(conn.Fallbacks, func(attempt *pgconn.FallbackConfig) bool {
		return attempt.TLSConfig == nil && isVerified[attempt.Host]
	})
	return config, nil
}

// ReadSetting returns the value of a setting, or "" if it has none.
func (db *database) ReadSetting(ctx context.Context, name string) (value string, err error) {
	err = db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		const query = `SELECT coalesce((SELECT value FROM settings WHERE name = $1), '')`
		return tx.QueryRow(ctx, query, name).Scan(&value)
	})
	return value, err
}

// Setting stores a value unless the setting has one, and returns the setting's value.
func (db *database) Setting(ctx context.Context, name, value string) (string, error) {
	err := db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO settings VALUES ($1, $2) ON CONFLICT DO NOTHING`, name, value)
		return err
	})
	if err != nil {
		return "", err
	}
	return db.ReadSetting(ctx, name)
}

// migrate applies each new file in migrations, in its own transaction. If another process is
// already doing that, migrate waits for up to five minutes.
func migrate(ctx context.Context, config *pgx.ConnConfig, embedded fs.FS) error {
	files, err := fs.Sub(embedded, "migrations")
	if err != nil {
		return err
	}
	const retrySeconds, retries = 1, 300
	locker, err := lock.NewPostgresSessionLocker(lock.WithLockTimeout(retrySeconds, retries))
	if err != nil {
		return err
	}
	// While a migration waits for a table, all later requests for that table wait too.
	limitWait := func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `SET lock_timeout = '2s'`) // PgBouncer rejects it at startup
		return err
	}
	db := stdlib.OpenDB(*config, stdlib.OptionAfterConnect(limitWait))
	defer db.Close()
	provider, err := goose.NewProvider(goose.DialectPostgres, db, files,
		goose.WithSessionLocker(locker))
	if err != nil {
		return err
	}
	names, _ := fs.Glob(files, "*.sql")            // the pattern is valid
	if len(names) != len(provider.ListSources()) { // goose skips other names
		return fmt.Errorf("each of %v must be named like 003_stars.sql", names)
	}
	_, err = provider.Up(ctx)
	return err
}

// ready fails if the server does not respond. The error is public, so it omits the cause.
func (db *database) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, databaseTimeout)
	defer cancel()
	if err := db.pool.Ping(ctx); err != nil {
		return errors.New("the database is unavailable")
	}
	return nil
}

// transact runs f in a transaction, and commits unless f fails. It returns a 400 problem for text
// that PostgreSQL cannot store, and a 503 problem if the server is unavailable.
func (db *database) transact(ctx context.Context, f func(context.Context, pgx.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, databaseTimeout)
	defer cancel()
	err := pgx.BeginTxFunc(ctx, db.pool, pgx.TxOptions{BeginQuery: beginQuery}, func(tx pgx.Tx) error {
		return f(ctx, tx)
	})
	if hasCode(err, readOnlyCodes) {
		db.pool.Reset() // open sessions can stay read-only
	}
	switch {
	case hasCode(err, invalidTextCodes):
		return serve.Problem(http.StatusBadRequest, "text-invalid",
			"text must be valid UTF-8 without the character U+0000").Because(err)
	case hasCode(err, unavailableCodes), hasCode(err, readOnlyCodes), isConnectionError(err):
		// The server may have committed before the connection failed.
		return serve.Problem(http.StatusServiceUnavailable, "store-unavailable",
			"the database is unavailable").Outcome("unknown").RetryAfter(time.Second).Because(err)
	}
	return err
}

// awaitStandby commits, and waits until any synchronous standby has all that tx has read. Call it
// before you acknowledge a retry, because a commit that timed out is visible without being
// replicated. Only a commit that follows a write waits, hence the empty message.
func awaitStandby(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, `SELECT pg_logical_emit_message(true, 'retry', ''); COMMIT AND CHAIN`)
	return err
}

// These are codes and classes from https://www.postgresql.org/docs/current/errcodes-appendix.html.
var (
	invalidTextCodes = []string{
		"22021", // character_not_in_repertoire
		"22P05", // untranslatable_character
	}
	readOnlyCodes    = []string{"25006"}
	unavailableCodes = []string{
		"08",    // connection exception
		"25P03", // idle_in_transaction_session_timeout
		"25P04", // transaction_timeout
		"40",    // transaction rollback, as after a deadlock
		"53",    // insufficient resources
		"55P03", // lock_not_available
		"57",    // operator intervention, such as a shutdown
	}
)

// hasCode reports whether err is from the server, and its code starts with one of the prefixes.
func hasCode(err error, prefixes []string) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc(prefixes, func(prefix string) bool {
		return strings.HasPrefix(pgErr.Code, prefix)
	})
}

// isConnectionError reports whether a connection could not be opened, broke or timed out.
func isConnectionError(err error) bool {
	_, isConnect := errors.AsType[*pgconn.ConnectError](err)
	_, isNetwork := errors.AsType[net.Error](err) // includes context.DeadlineExceeded
	isClosed := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed)
	return isConnect || isNetwork || isClosed
}
