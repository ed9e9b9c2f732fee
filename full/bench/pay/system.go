package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dongne/full/bench/load"
	"dongne/full/bench/postgres"
	"dongne/full/bench/proc"
)

const maxClients = 64 // concurrent clients in any measurement

// A server is a running system with its accounts.
type server struct {
	*proc.Server
	readLedger func(ctx context.Context) (ledgerState, error)
	// prepare gets a peer ready for a measurement. It may be nil.
	prepare func(ctx context.Context) error
	// readEffects returns all state that a transfer changes. It is nil for the peers.
	readEffects func(ctx context.Context) (effects, error)
}

// A system is a ledger implementation to measure.
type system struct {
	name            string
	supportsBatches bool   // the system has POST /transfers:batch
	runsStorm       bool   // the system is measured in the storm part, which repeats requests
	skipReason      string // how to install the system; empty if it is installed
	start           starter
}

// A starter starts a system, with its accounts.
type starter func(ctx context.Context, c config) (*server, error)

// withDatabase returns a starter that first starts a database, and then starts the system with that
// database's address.
func (start starter) withDatabase(
	startDatabase func(ctx context.Context, dir string) (*proc.Server, error),
) starter {
	return func(ctx context.Context, c config) (*server, error) {
		db, err := startDatabase(ctx, c.Dir)
		if err != nil {
			return nil, err
		}
		c.Database = db.Addr
		s, err := start(ctx, c)
		if err != nil {
			return nil, db.StopOnError(err)
		}
		s.Database = db
		return s, nil
	}
}

// The names of the systems in the report.
const (
	procedureName      = "PostgreSQL, stored procedure"
	combinerName       = "PostgreSQL, sets of 64 per commit"
	dongneFilesName    = "ours (dongne pay), files"
	dongnePostgresName = "ours (dongne pay), PostgreSQL"
	dongneEtcdName     = "ours (dongne pay), etcd"
)

// findSystems returns all systems in the order in which they are measured, and marks those that are
// not installed. program is the pay executable.
func findSystems(program string) []system {
	bin, noPostgres := postgres.Find()
	startPostgres := func(ctx context.Context, dir string) (*proc.Server, error) {
		return postgres.Start(ctx, bin, dir)
	}
	return []system{
		{
			name:       procedureName,
			skipReason: noPostgres,
			start:      peerServer("procedure").withDatabase(startPostgres),
		},
		{name: dongneFilesName, supportsBatches: true, runsStorm: true, start: payServer(program)},
		{
			name:            dongnePostgresName,
			supportsBatches: true,
			skipReason:      noPostgres,
			start:           payServer(program).withDatabase(startPostgres),
		},
		{
			name:            combinerName,
			supportsBatches: true,
			skipReason:      noPostgres,
			start:           peerServer("combiner").withDatabase(startPostgres),
		},
		{
			name:            dongneEtcdName,
			supportsBatches: true,
			skipReason:      proc.SkipReason("etcd", "etcd-server"),
			start:           payServer(program).withDatabase(startEtcd),
		},
	}
}

// peerServer returns a starter that serves an engine over HTTP, in a new copy of this program.
func peerServer(engine string) starter {
	return func(ctx context.Context, c config) (*server, error) {
		addr, err := proc.FreeAddr()
		if err != nil {
			return nil, err
		}
		c.Engine, c.Addr = engine, addr
		text, _ := json.Marshal(c) // a config has only strings and numbers, so this cannot fail
		peer, err := proc.Serve(ctx, addr, []string{peerEnv + "=" + string(text)}, load.SelfExecutable)
		s := &server{Server: peer}
		s.readLedger = func(ctx context.Context) (ledgerState, error) { return readPeerLedger(ctx, addr) }
		s.prepare = func(ctx context.Context) error {
			_, err := load.Send(ctx, addr, http.StatusOK, "POST", "/settle", "", nil)
			return err
		}
		return s, err
	}
}

func readPeerLedger(ctx context.Context, addr string) (ledgerState, error) {
	var ledger ledgerState
	text, err := load.Get(ctx, addr, "/books")
	if err != nil {
		return ledger, err
	}
	return ledger, json.Unmarshal(text, &ledger)
}

// payServer returns a starter that starts the pay service and opens its accounts.
func payServer(program string) starter {
	return func(ctx context.Context, c config) (*server, error) {
		s, err := startPay(ctx, []string{program}, c.Dir, c.Database)
		if err != nil {
			return nil, err
		}
		return s, s.StopOnError(openAccounts(ctx, s.Addr, c.Accounts, c.Opening))
	}
}

// startPay starts the pay service. The database argument selects the store: a PostgreSQL URL, the
// address of an etcd server, or an empty string for files.
func startPay(ctx context.Context, command []string, dir, database string) (*server, error) {
	env := []string{"SHARDS=1"}
	switch {
	case strings.HasPrefix(database, "postgres://"):
		env = append(env, "STORE="+database)
	case database != "":
		env = append(env, "STORE=etcd://"+database)
	}
	pay, err := proc.StartService(ctx, filepath.Join(dir, "pay"), env, command...)
	s := &server{Server: pay}
	s.readLedger, s.readEffects = s.readPayLedger, s.payEffects
	return s, err
}

const (
	commonHeaders    = "X-User: bench\r\nContent-Type: application/json\r\n"
	fundingBatchSize = 500 // transfers in a batch that gives the accounts their opening balances
	accountsPerPage  = 500
)

// keyHeader returns all header lines for a write request with the given idempotency key.
func keyHeader(key string) string { return commonHeaders + "Idempotency-Key: " + key + "\r\n" }

// openAccounts creates the bank, which is an asset account, and the other accounts. It then
// transfers the opening balance from the bank to each other account.
func openAccounts(ctx context.Context, addr string, accounts int, opening int64) error {
	if err := createAccounts(ctx, addr, accounts, `,"kind":"asset"`, ""); err != nil {
		return err
	}
	conn, err := load.DialHTTP(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	var funds []order
	for i := 1; i <= accounts; i++ {
		funds = append(funds, order{key: "fund-" + strconv.Itoa(i), from: bank, to: i, amount: opening})
	}
	var b batcher
	for batch := range slices.Chunk(funds, fundingBatchSize) {
		if err := b.post(conn, batch[0].key, batch); err != nil {
			return err
		}
	}
	return nil
}

// createAccounts creates the bank and the other accounts. bankFields and otherFields are additional
// JSON fields, each preceded by a comma.
func createAccounts(ctx context.Context, addr string, accounts int, bankFields, otherFields string) error {
	return load.RunClients(ctx, addr, maxClients, func(conn *load.HTTP, client int) error {
		for i := client; i <= accounts; i += maxClients {
			fields := otherFields
			if i == bank {
				fields = bankFields
			}
			body := fmt.Appendf(nil, `{"id":%q,"currency":%q%s}`, accountName(i), currency, fields)
			headers := keyHeader("open-" + strconv.Itoa(i))
			if _, err := conn.Expect(http.StatusCreated, "POST", "/accounts", headers, body); err != nil {
				return err
			}
		}
		return nil
	})
}

// readPayLedger reads all pages of accounts. It derives the number of transfers from the accounts'
// entry counts, because each transfer creates two entries.
func (s *server) readPayLedger(ctx context.Context) (ledgerState, error) {
	ledger, entries := ledgerState{Balances: map[string]int64{}}, 0
	conn, err := load.DialHTTP(ctx, s.Addr)
	if err != nil {
		return ledger, err
	}
	defer conn.Close()
	path := fmt.Sprintf("/accounts?limit=%d", accountsPerPage)
	for cursor := ""; ; {
		response, err := conn.Expect(http.StatusOK, "GET", path+cursor, commonHeaders, nil)
		if err != nil {
			return ledger, err
		}
		next, pageEntries, err := ledger.addPage(response)
		if err != nil {
			return ledger, err
		}
		entries += pageEntries
		if next == "" {
			ledger.Transfers = entries / 2
			return ledger, nil
		}
		cursor = "&cursor=" + next
	}
}

// addPage records the balances in a page of accounts. It returns the next page's cursor and the
// accounts' total number of entries.
func (ledger *ledgerState) addPage(page []byte) (next string, entries int, err error) {
	var body struct {
		Items []struct {
			ID, Kind string
			Entries  json.Number
			Posted   struct {
				Amount int64 `json:",string"`
			}
		}
		Next string
	}
	if err := json.Unmarshal(page, &body); err != nil {
		return "", 0, err
	}
	for _, account := range body.Items {
		balance := account.Posted.Amount
		// In pay, the balance of an asset account, such as the bank, grows when the account pays.
		// The peers report a negative balance for the bank instead, so negate pay's balance to
		// match.
		if account.Kind == "asset" {
			balance = -balance
		}
		n, err := strconv.Atoi(account.Entries.String())
		if err != nil {
			return "", 0, fmt.Errorf("count the entries of %s: %w", account.ID, err)
		}
		ledger.Balances[account.ID] = balance
		entries += n
	}
	return body.Next, entries, nil
}
