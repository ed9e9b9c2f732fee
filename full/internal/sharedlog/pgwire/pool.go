// Package pgwire is a small PostgreSQL client with one operation: [Pool.Run] runs a few statements as
// one durable transaction on the primary server, in one round trip.
//
// It implements the part of protocol version 3.0 that package pglog needs. Section names in comments
// refer to the chapter "Frontend/Backend Protocol" of the PostgreSQL manual. Start reading at
// pool.go. config.go parses the URL, environment.go adds libpq's variables and default files, dial.go
// and auth.go open a connection, and conn.go exchanges the messages.
//
// The client works through PgBouncer in transaction mode. It sets nothing for longer than a
// transaction, and a connection stops using prepared statements if the pooler loses one.
package pgwire

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// MaxConnections is the size of a pool.
const MaxConnections = 6

// ReadOnlyTransaction is the SQLSTATE of a write in a session that is read-only.
const ReadOnlyTransaction = "25006"

// unknownStatement is the SQLSTATE for a prepared statement that the session does not have.
const unknownStatement = "26000"

// Errors of Run wrap these. Use errors.Is to test them.
var (
	// ErrInDoubt means that the transaction may have committed, or may still commit. After any other
	// error it has had no effect.
	ErrInDoubt = errors.New("the outcome of the transaction is unknown")
	// ErrRejected means that no connection is possible until the configuration changes, for example
	// because the password is wrong.
	ErrRejected = errors.New("cannot log in")
)

var (
	errStandby  = errors.New("the server is a read-only standby; list the primary's address, or promote it")
	errReadOnly = errors.New("the server is read-only (default_transaction_read_only is on)")
)

// A Statement is SQL with the values of $1, $2 and so on. A value is an int64, a string or a []byte,
// and has the type bigint, text or bytea.
type Statement struct {
	SQL     string
	Args    []any
	prepare bool
}

// SQL returns a Statement.
func SQL(text string, args ...any) Statement { return Statement{SQL: text, Args: args} }

// Prepared returns a Statement that the server keeps for the session, so that it can reuse the plan.
// The text must be a constant, because nothing limits the number of such statements.
func Prepared(text string, args ...any) Statement {
	return Statement{SQL: text, Args: args, prepare: true}
}

// preamble starts every transaction, so that the server's defaults do not matter.
var preamble = []Statement{
	// SET TRANSACTION would need a BEGIN, but this form does not. The setting still lasts for only
	// one transaction. It must precede the first snapshot, so it is not prepared: older servers take a
	// snapshot when they revalidate any prepared statement.
	SQL(`SET transaction_isolation = 'read committed'`),
	// A connection pooler can switch servers at any time, so each transaction checks whether it
	// runs on a standby or is read-only. The statement also turns synchronous_commit on if it is
	// off. The lock timeout ends a statement that would otherwise keep waiting on the server after
	// the client has given up and closed the connection.
	//
	// The last four settings make the server plan a prepared statement once, as a plain index lookup;
	// see the notes on PREPARE. Such a plan ignores the parameters, and outlives the table's size. By
	// default, it would scan a table that was small, and use JIT and workers on a large one.
	Prepared(`SELECT pg_is_in_recovery(), current_setting('transaction_read_only')::boolean,
		set_config('synchronous_commit',
			coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), true),
		set_config('lock_timeout', '2s', true),
		set_config('client_min_messages', 'warning', true),
		set_config('enable_seqscan', 'off', true),
		set_config('max_parallel_workers_per_gather', '0', true),
		CASE WHEN current_setting('server_version_num')::int >= 120000 THEN
			set_config('jit', 'off', true) || set_config('plan_cache_mode', 'force_generic_plan', true)
		END`),
}

// A Pool holds the connections to one database. It is safe for concurrent use.
type Pool struct {
	config  *Config
	permits chan struct{} // has one element for each running transaction

	preferred atomic.Int64 // the index of the host that accepted the last connection

	mu   sync.Mutex
	idle []*conn
}

// NewPool returns a pool. It connects when it is first used.
func NewPool(config *Config) *Pool {
	return &Pool{config: config, permits: make(chan struct{}, MaxConnections)}
}

// Run runs statements as one transaction, and returns the rows of each. The isolation level is read
// committed, so each statement sees everything that was committed before it started. The commit is
// flushed to disk even if the server's synchronous_commit is off. Run never uses a standby.
//
// Run fails if ctx ends or if the server is silent for a few seconds. An error from the server wraps
// an *Error.
func (p *Pool) Run(ctx context.Context, statements ...Statement) ([]Rows, error) {
	select {
	case p.permits <- struct{}{}:
		defer func() { <-p.permits }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(silenceTimeout):
		return nil, fmt.Errorf("all %d connections are busy", MaxConnections)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c, err := p.acquire(ctx)
	if err != nil {
		return nil, err
	}
	results, err := p.runOn(ctx, c, statements)
	if CodeOf(err) != ReadOnlyTransaction {
		return results, err
	}
	// The value of default_transaction_read_only is copied from the database and the role when a
	// session starts (see ALTER DATABASE). Only a new session shows whether writes are allowed now.
	p.CloseIdle()
	c, err = p.connect(ctx)
	if err != nil {
		return nil, err
	}
	return p.runOn(ctx, c, statements)
}

// runOn runs a transaction on c, and then releases or closes c.
func (p *Pool) runOn(ctx context.Context, c *conn, statements []Statement) ([]Rows, error) {
	results, err := p.transact(ctx, c, statements)
	if c.broken {
		c.close()
		p.CloseIdle() // the idle connections go to the same server, so they are probably broken too
	} else {
		p.release(c)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.address, err)
	}
	return results, nil
}

// transact runs statements after the preamble. It marks c as broken if the server is not a primary
// that the configuration allows.
func (p *Pool) transact(ctx context.Context, c *conn, statements []Statement) ([]Rows, error) {
	statements = slices.Concat(preamble, statements)
	results, err := c.exchange(ctx, statements)
	if CodeOf(err) == unknownStatement && !c.broken {
		// A pooler has switched sessions and does not track prepared statements; see
		// max_prepared_statements in pgbouncer(5). The server has confirmed the rollback, so it is
		// safe to repeat the transaction.
		c.prepared = nil
		results, err = c.exchange(ctx, statements)
	}
	if len(results) < len(preamble) {
		return nil, err
	}
	row := results[len(preamble)-1].First()
	isStandby, isReadOnly := row.Bool(0), row.Bool(1)
	switch {
	case isStandby:
		c.broken = true
		return nil, errStandby
	case isReadOnly && p.config.needsWritable:
		c.broken = true
		return nil, errReadOnly
	}
	return results[len(preamble):], err
}

// acquire returns an idle connection or a new one.
func (p *Pool) acquire(ctx context.Context) (*conn, error) {
	p.mu.Lock()
	if len(p.idle) == 0 {
		p.mu.Unlock()
		return p.connect(ctx)
	}
	defer p.mu.Unlock()
	c := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return c, nil
}

func (p *Pool) release(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, c)
}

// connect tries each host once, the preferred one first, and returns a connection to the primary.
func (p *Pool) connect(ctx context.Context) (*conn, error) {
	first := int(p.preferred.Load())
	var failures []string
	allRejected := true
	for i := range p.config.hosts {
		index := (first + i) % len(p.config.hosts)
		c, err := p.connectTo(ctx, p.config.hosts[index])
		if err == nil {
			p.preferred.Store(int64(index))
			return c, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		allRejected = allRejected && isRejection(err)
		failures = append(failures, fmt.Sprintf("%s: %v", p.config.hosts[index].address(), err))
	}
	if allRejected {
		return nil, p.config.withInherited(fmt.Errorf("%w: %s", ErrRejected, strings.Join(failures, "; ")))
	}
	return nil, fmt.Errorf("cannot connect: %s", strings.Join(failures, "; "))
}

func (p *Pool) connectTo(ctx context.Context, h host) (*conn, error) {
	timeout := p.config.connectTimeout
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	c, err := dial(ctx, p.config, h)
	if err != nil {
		return nil, err
	}
	_, err = p.transact(ctx, c, nil)
	if err == nil && c.broken { // ctx ended just after the response
		err = context.Cause(ctx)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// CloseIdle closes the connections that are not in use. The pool remains usable.
func (p *Pool) CloseIdle() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, c := range idle {
		c.close()
	}
}
