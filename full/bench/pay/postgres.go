package main

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

//go:embed postgres.sql
var postgresSchema string

// A procedureEngine calls the SQL function pay once for each transfer. Its pool has a connection
// for each client.
type procedureEngine struct {
	pool     *pgxpool.Pool
	database string
}

func openProcedure(ctx context.Context, c config) (engine, error) {
	pool, err := openPostgresLedger(ctx, c, maxClients, nil)
	if err != nil {
		return nil, err
	}
	return &procedureEngine{pool, c.Database}, nil
}

// openPostgresLedger creates the schema and the accounts, and returns a pool with the given number
// of connections.
func openPostgresLedger(
	ctx context.Context, c config, connections int, params map[string]string,
) (*pgxpool.Pool, error) {
	settings, err := pgxpool.ParseConfig(c.Database)
	if err != nil {
		return nil, err
	}
	settings.MinConns, settings.MaxConns = int32(connections), int32(connections)
	maps.Copy(settings.ConnConfig.RuntimeParams, params)
	pool, err := pgxpool.NewWithConfig(ctx, settings)
	if err != nil {
		return nil, err
	}
	statements := []string{
		postgresSchema,
		fmt.Sprintf(`INSERT INTO accounts VALUES ('%s', %d, true)`,
			accountName(bank), -int64(c.Accounts)*c.Opening),
		fmt.Sprintf(`INSERT INTO accounts SELECT 'a' || i, %d, false FROM generate_series(1, %d) AS i`,
			c.Opening, c.Accounts),
		"VACUUM ANALYZE",
		"CHECKPOINT",
	}
	for _, statement := range statements {
		if _, err := pool.Exec(ctx, statement); err != nil {
			pool.Close()
			return nil, fmt.Errorf("%.40s: %w", statement, err)
		}
	}
	return pool, nil
}

func (e *procedureEngine) pay(ctx context.Context, p payment) (result, error) {
	row := e.pool.QueryRow(ctx, "SELECT status, transfer, replayed FROM pay($1, $2, $3, $4)",
		p.key, p.from, p.to, p.amount)
	return scanResult(row)
}

func scanResult(row pgx.Row) (result, error) {
	var r result
	var id *int64
	if err := row.Scan(&r.status, &id, &r.replayed); err != nil {
		return r, err
	}
	if id != nil {
		r.transfer = strconv.FormatInt(*id, 10)
	}
	return r, nil
}

// readLedger returns the balances and the number of transfers. It uses a separate connection,
// because the combiner's pool has planner settings that would make these full scans slow.
func (e *procedureEngine) readLedger(ctx context.Context) (ledgerState, error) {
	ledger := ledgerState{Balances: map[string]int64{}}
	conn, err := pgx.Connect(ctx, e.database)
	if err != nil {
		return ledger, err
	}
	defer conn.Close(ctx)
	// Count only transfers that have exactly two balanced entries and a matching key.
	const count = `SELECT count(*) FROM transfers t
		JOIN (SELECT transfer FROM entries GROUP BY 1 HAVING count(*) = 2 AND sum(amount) = 0) e ON e.transfer = t.id
		JOIN keys k ON k.transfer = t.id AND (k.payer, k.payee, k.amount, k.status) = (t.payer, t.payee, t.amount, 1)`
	if err := conn.QueryRow(ctx, count).Scan(&ledger.Transfers); err != nil {
		return ledger, err
	}
	var entries int
	if err := conn.QueryRow(ctx, "SELECT count(*) FROM entries").Scan(&entries); err != nil {
		return ledger, err
	}
	if entries != 2*ledger.Transfers {
		return ledger, fmt.Errorf("found %d complete transfers and %d entries, want two entries per transfer",
			ledger.Transfers, entries)
	}
	rows, err := conn.Query(ctx, "SELECT id, balance FROM accounts")
	if err != nil {
		return ledger, err
	}
	var id string
	var balance int64
	_, err = pgx.ForEachRow(rows, []any{&id, &balance}, func() error {
		ledger.Balances[id] = balance
		return nil
	})
	return ledger, err
}

func (e *procedureEngine) prepare(ctx context.Context) error {
	_, err := e.pool.Exec(ctx, "VACUUM ANALYZE")
	return err
}

func (e *procedureEngine) close() error {
	e.pool.Close()
	return nil
}
