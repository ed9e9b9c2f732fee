// Command pay is a double-entry ledger with accounts, transfers and statements.
//
// An asset account is money that you have, and a liability account is money that you owe to a
// user. The legs of a transfer sum to zero, so assets always equal liabilities in each currency.
//
// The ledger is a log of numbered slots, each of which is written once. Slot n holds the outcome of
// one request, which was decided from exactly the slots before n:
//
//	slot  user   key  outcome
//	0     admin  k1   opened cash, an asset account
//	1     minji  k1   opened acct_minji:KRW
//	2     admin  k2   cash -100, acct_minji:KRW +100 (a deposit, so both balances are 100)
//	3     minji  k2   rejected with account-unknown
//
// If two writers want slot 4, one creates it, and the other reads it and decides again, so no money
// is spent twice. A retry finds its idempotency key in the log, and gets the stored outcome.
//
// Start reading at ledger.commit. The log is a file for one process (fileLog), or is in etcd for
// several (etcdLog).
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	_ "embed"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who controls all accounts (admin)
  ETCD             the URLs of etcd's members, separated by commas, to share a ledger (none)
  ETCD_CA          a PEM file with the CA of those members (the system's CAs)
  ETCD_CERT        a PEM file with a client certificate for etcd (none)
  ETCD_KEY         a PEM file with that certificate's key (none)
The command "pay init" creates the ledger in ETCD, from the journal in DATA_DIR if there is one.`

const (
	defaultPort     = "8085"
	defaultDir      = "data/pay"
	maxBodyBytes    = 16 << 10
	defaultPageSize = 50
	maxPageSize     = 500
	maxAmount       = 1<<62 - 1 // also the highest balance, so a balance plus an amount fits in int64
)

func main() {
	if slices.Equal(os.Args[1:], []string{"init"}) {
		serve.ExitOnError(runInit(os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))))
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

var (
	currencies     = []string{"EUR", "GBP", "JPY", "KRW", "USD"}
	newIDPattern   = regexp.MustCompile(`^[A-Za-z0-9][\w.:-]{0,63}$`)
	accountPattern = regexp.MustCompile(`^[!-~]{1,264}$`) // A wallet's ID contains its user's name.
	keyPattern     = regexp.MustCompile(`^[!-~]{1,255}$`)
)

// money counts minor units, such as cents. JSON has them as a string, which no client rounds.
type money struct {
	Amount   int64  `json:"amount,string"`
	Currency string `json:"currency"`
}

type account struct {
	ID       string  `json:"id"`
	Currency string  `json:"currency"`
	Kind     string  `json:"kind"`
	Owner    string  `json:"owner"`
	Posted   money   `json:"posted"` // the balance
	entries  []entry `json:"-"`      // only appended to, so a copy can be read without the lock
}

// change returns what a leg adds to the balance. The sign is reversed for an asset account, because
// a deposit goes from cash to a wallet and increases both.
func (a account) change(leg leg) int64 {
	if a.Kind == "asset" {
		return -leg.Amount.Amount
	}
	return leg.Amount.Amount
}

// An entry is one line of an account's statement.
type entry struct {
	Transfer string    `json:"transfer"`
	Amount   int64     `json:"amount,string"`
	Balance  int64     `json:"balance,string"`
	Time     time.Time `json:"time"`
}

type transfer struct {
	ID        string    `json:"id"`
	Legs      []leg     `json:"legs"`
	CreatedAt time.Time `json:"created_at"`
}

// A leg is the amount that one account pays (negative) or receives (positive).
type leg struct {
	Account string `json:"account"`
	Amount  money  `json:"amount"`
}

// A record is the content of a slot. It has an account, a transfer or a rejection. It stores the
// outcome instead of the request, so you can change a rule without changing the past.
type record struct {
	Slot        int            `json:"slot"`
	ID          requestID      `json:"id"`
	Fingerprint string         `json:"fingerprint"` // a hash of the command
	Account     *account       `json:"account,omitempty"`
	Transfer    *transfer      `json:"transfer,omitempty"`
	Rejection   *serve.Problem `json:"rejection,omitempty"`

	MovedToEtcd bool `json:"moved_to_etcd,omitzero"` // ends a journal, and is never in a slot
}

type requestID struct {
	User string `json:"user"`
	Key  string `json:"key"` // the Idempotency-Key header
}

// A slotLog stores the records. Any store with compare-and-swap can implement it.
type slotLog interface {
	// read calls visit for each record from a slot on, until that fails. If the store's reads can be
	// stale, it may miss the latest records.
	read(slot int, visit func(*record) error) error
	// create writes a slot if it is empty. After an error, the write may or may not take effect.
	create(slot int, rec *record) (created bool, err error)
}

// fileLog is a slotLog for a single ledger, with one line of the journal per slot.
type fileLog struct {
	journal *journal.Journal[*record]
	records []*record
	isMoved bool // by "pay init"
}

func openFileLog(dir *journal.Dir) (f *fileLog, err error) {
	f = &fileLog{}
	f.journal, err = journal.Open(dir, "journal", func(rec *record) {
		if rec.MovedToEtcd {
			f.isMoved = true
			return
		}
		f.records = append(f.records, rec)
	})
	return f, err
}

func (f *fileLog) read(slot int, visit func(*record) error) error {
	for _, rec := range f.records[slot:] {
		if err := visit(rec); err != nil {
			return err
		}
	}
	return nil
}

func (f *fileLog) create(slot int, rec *record) (bool, error) {
	if slot != len(f.records) {
		return false, nil
	}
	if err := f.journal.Add(rec); err != nil {
		return false, err
	}
	f.records[slot] = rec // The ledger keeps rec, so the journal's copy would double the memory.
	return true, nil
}

// A ledger is the state that results from the slots before nextSlot.
type ledger struct {
	admin string

	mu       sync.Mutex // guards the fields below; commit and account lock it
	log      slotLog
	nextSlot int
	accounts map[string]account
	outcomes map[requestID]*record
	byAdmins map[string]*record // by key: the transfers that only an admin could make
	receipts map[string]bool    // the keys of all deposits, in lowercase
}

func newLedger(log slotLog, admin string) *ledger {
	return &ledger{
		admin:    admin,
		log:      log,
		accounts: map[string]account{},
		outcomes: map[requestID]*record{},
		byAdmins: map[string]*record{},
		receipts: map[string]bool{},
	}
}

// commit returns the outcome of a valid command once it is in the log. If the log fails, the
// outcome is unknown, and it is safe to call commit again with the same ID.
func (l *ledger) commit(id requestID, cmd command) (rec *record, replayed bool, err error) {
	data, err := json.Marshal(cmd)
	if err != nil {
		return nil, false, err
	}
	fingerprint := fmt.Sprintf("%x", sha256.Sum256(data))

	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		earlier := l.outcome(id)
		if earlier != nil && earlier.Fingerprint != fingerprint {
			return reject(422, "idempotency-key-reused", "another request has this key"), false, nil
		}
		if earlier != nil {
			return earlier, true, nil
		}

		// The state may be stale, but then the slot is taken, and this decision is discarded.
		rec = cmd.decide(l, id.User)
		if l.isDeposit(rec) && l.receipts[strings.ToLower(id.Key)] { // People type R-1 as r-1.
			const detail = "another deposit has this key, but in other letter case"
			return reject(422, "idempotency-key-reused", detail), false, nil
		}
		rec.Slot = l.nextSlot
		rec.ID = id
		rec.Fingerprint = fingerprint
		created, err := l.log.create(rec.Slot, rec)
		if err != nil {
			return nil, false, err
		}
		if created {
			l.apply(rec)
			return rec, false, nil
		}

		// The slot holds another request, or an attempt at this one whose reply was lost.
		if err := l.catchUp(); err != nil {
			return nil, false, err
		}
	}
}

// outcome returns the record of an earlier request with this ID, or nil. The admin also has the keys
// of all earlier admins' deposits and refunds, so that repeating one does not pay twice.
func (l *ledger) outcome(id requestID) *record {
	if id.User == l.admin {
		return cmp.Or(l.outcomes[id], l.byAdmins[id.Key])
	}
	return l.outcomes[id]
}

// isDeposit reports whether a record is a transfer from an asset account.
func (l *ledger) isDeposit(rec *record) bool {
	return rec.Transfer != nil && slices.ContainsFunc(rec.Transfer.Legs, func(leg leg) bool {
		return leg.Amount.Amount < 0 && l.accounts[leg.Account].Kind == "asset"
	})
}

// catchUp applies the slots that the ledger has not seen yet.
func (l *ledger) catchUp() error { return l.log.read(l.nextSlot, l.applyNext) }

// applyNext applies a record from the log, and fails if it belongs to another slot.
func (l *ledger) applyNext(rec *record) error {
	if rec.Slot != l.nextSlot {
		return fmt.Errorf("slot %d holds record %d; restore a backup", l.nextSlot, rec.Slot)
	}
	l.apply(rec)
	return nil
}

// apply is the only function that changes the state. It checks no rules, because decide did.
func (l *ledger) apply(rec *record) {
	l.nextSlot++
	l.outcomes[rec.ID] = rec
	if rec.Account != nil {
		l.accounts[rec.Account.ID] = *rec.Account
	}
	if l.isDeposit(rec) {
		l.receipts[strings.ToLower(rec.ID.Key)] = true
	}
	if t := rec.Transfer; t != nil {
		for _, leg := range t.Legs {
			a := l.accounts[leg.Account]
			change := a.change(leg)
			a.Posted.Amount += change
			a.entries = append(a.entries, entry{t.ID, change, a.Posted.Amount, t.CreatedAt})
			l.accounts[a.ID] = a
			isFromOtherUser := leg.Amount.Amount < 0 && a.Owner != rec.ID.User
			if a.Kind == "asset" || isFromOtherUser {
				l.byAdmins[rec.ID.Key] = rec
			}
		}
	}
}

// account returns a copy of an account that the user controls. It is as fresh as the log's reads.
func (l *ledger) account(user, id string) (account, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.catchUp(); err != nil {
		return account{}, errors.Join(serve.Errorf(503, "unavailable", "try again later"), err)
	}
	a, found := l.accounts[id]
	if !found || !l.controls(user, a) {
		return account{}, serve.Errorf(404, "account-unknown", "you have no account %q", id)
	}
	return a, nil
}

// controls reports whether a user may open, read and pay from an account. An asset account creates
// money, so it belongs to the current admin, and not to the user who opened it.
func (l *ledger) controls(user string, a account) bool {
	return user == l.admin || (user == a.Owner && a.Kind != "asset")
}

// A command is the body of a POST request. Retries are compared by a hash of its JSON, so give each
// type different fields, and tag a new field with omitzero so that old hashes still match.
type command interface {
	// validate checks the fields and fills in defaults. Its errors are not stored.
	validate() error
	// decide returns the outcome. It can run several times, so it must change nothing.
	decide(l *ledger, user string) *record
}

func reject(status int, code, format string, args ...any) *record {
	return &record{Rejection: new(serve.Errorf(status, code, format, args...))}
}

type openAccount struct {
	ID       string `json:"id"`
	User     string `json:"user"` // opens this user's wallet, whose ID no other user can take
	Currency string `json:"currency"`
	Kind     string `json:"kind"`
}

func (c *openAccount) validate() error {
	c.Kind = cmp.Or(c.Kind, "liability")
	switch {
	case c.Kind != "liability" && c.Kind != "asset":
		return serve.Errorf(400, "request-invalid", "kind must be liability or asset")
	case !slices.Contains(currencies, c.Currency):
		return serve.Errorf(400, "request-invalid", "currency must be one of %v", currencies)
	case c.User == "" && (!newIDPattern.MatchString(c.ID) || strings.HasPrefix(c.ID, "acct_")):
		return serve.Errorf(400, "request-invalid", "id must match %s, but not ^acct_", newIDPattern)
	case c.User != "" && (!serve.UserPattern.MatchString(c.User) || c.ID != "" || c.Kind == "asset"):
		return serve.Errorf(400, "request-invalid", "a wallet needs a valid user, and no id or kind")
	}
	return nil
}

func (c *openAccount) decide(l *ledger, user string) *record {
	a := account{
		ID:       cmp.Or(c.ID, "acct_"+c.User+":"+c.Currency),
		Currency: c.Currency,
		Kind:     c.Kind,
		Owner:    cmp.Or(c.User, user),
		Posted:   money{0, c.Currency},
	}
	if _, exists := l.accounts[a.ID]; exists {
		return reject(409, "account-exists", "%s already exists", a.ID)
	}
	if !l.controls(user, a) {
		return reject(403, "forbidden", "only the admin opens assets and other users' wallets")
	}
	return &record{Account: &a}
}

type moveMoney struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Amount money  `json:"amount"`
}

func (c *moveMoney) validate() error {
	switch {
	case !accountPattern.MatchString(c.From) || !accountPattern.MatchString(c.To):
		return serve.Errorf(400, "request-invalid", "from and to must be account IDs")
	case c.Amount.Amount < 1 || c.Amount.Amount > maxAmount:
		return serve.Errorf(400, "request-invalid", "amount must be from 1 to %d", int64(maxAmount))
	case !slices.Contains(currencies, c.Amount.Currency):
		return serve.Errorf(400, "request-invalid", "currency must be one of %v", currencies)
	case c.From == c.To:
		return serve.Errorf(400, "legs-invalid", "from and to must be different accounts")
	}
	return nil
}

func (c *moveMoney) decide(l *ledger, user string) *record {
	legs := []leg{{c.From, money{-c.Amount.Amount, c.Amount.Currency}}, {c.To, c.Amount}}
	if rejection := l.checkLegs(user, legs); rejection != nil {
		return rejection
	}
	id := "tr_" + strconv.Itoa(l.nextSlot)
	return &record{Transfer: &transfer{id, legs, time.Now().UTC()}}
}

// checkLegs returns a rejection, or nil if the user may apply the legs in this order. An account can
// have several legs, such as a price and a fee, so each leg starts from the balance after the last.
func (l *ledger) checkLegs(user string, legs []leg) *record {
	for _, leg := range legs {
		a, found := l.accounts[leg.Account]
		if !found {
			return reject(404, "account-unknown", "%s does not exist", leg.Account)
		}
		if a.Currency != leg.Amount.Currency {
			return reject(400, "currency-mismatch", "%s is in another currency", a.ID)
		}
	}

	changes := map[string]int64{} // by account
	for _, leg := range legs {
		a := l.accounts[leg.Account]
		changes[a.ID] += a.change(leg)
		balance := a.Posted.Amount + changes[a.ID]
		switch {
		case (leg.Amount.Amount < 0 || a.Kind == "asset") && !l.controls(user, a):
			return reject(403, "forbidden", "%s is not your account", a.ID)
		case balance < 0:
			return reject(409, "insufficient-funds", "%s has insufficient funds", a.ID)
		case balance > maxAmount:
			return reject(409, "balance-overflow", "%s would exceed the maximum balance", a.ID)
		}
	}
	return nil
}

type api struct {
	serve.Access
	ledger *ledger
}

func (s api) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "POST /accounts", Handle: s.WithUser(s.postAccount)},
		{Pattern: "POST /transfers", Handle: s.WithUser(s.postTransfer)},
		{Pattern: "GET /accounts/{account}", Handle: s.WithUser(s.getAccount)},
		{Pattern: "GET /accounts/{account}/entries", Handle: s.WithUser(s.getEntries),
			Query: "limit cursor"},
		{Pattern: "GET /metrics", Handle: s.WithOperator(serve.WriteMetrics)},
		serve.DebugRoute(s.WithOperator),
	}
}

func (s api) postAccount(w http.ResponseWriter, r *http.Request, user string) error {
	return s.post(w, r, user, &openAccount{})
}

func (s api) postTransfer(w http.ResponseWriter, r *http.Request, user string) error {
	err := s.post(w, r, user, &moveMoney{})
	p, _ := errors.AsType[serve.Problem](err)
	if p.Code == "json-type" { // The decoder's own message is about a Go struct tag.
		const example = `{"from":"a","to":"b","amount":{"amount":"5000","currency":"KRW"}}`
		return serve.Errorf(400, p.Code,
			"a field is malformed; write an amount as plain digits in quotes, as in %s", example)
	}
	return err
}

// post decodes the body into cmd, commits it, and responds with the outcome.
func (s api) post(w http.ResponseWriter, r *http.Request, user string, cmd command) error {
	keys := r.Header.Values("Idempotency-Key")
	switch {
	case len(keys) == 0:
		return serve.Errorf(400, "idempotency-key-missing", "the header Idempotency-Key is missing")
	case len(keys) > 1 || !keyPattern.MatchString(keys[0]):
		return serve.Errorf(400, "idempotency-key-invalid", "send one key that matches %s", keyPattern)
	}
	if err := serve.ReadJSON(r, cmd); err != nil {
		return err
	}
	if err := cmd.validate(); err != nil {
		return err
	}

	rec, replayed, err := s.ledger.commit(requestID{user, keys[0]}, cmd)
	if err != nil {
		return errors.Join(serve.Errorf(503, "outcome-unknown", "retry with the same key"), err)
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	switch {
	case rec.Rejection != nil:
		return *rec.Rejection
	case rec.Account != nil:
		return serve.WriteJSON(w, 201, rec.Account)
	}
	return serve.WriteJSON(w, 201, rec.Transfer)
}

func (s api) getAccount(w http.ResponseWriter, r *http.Request, user string) error {
	a, err := s.ledger.account(user, r.PathValue("account"))
	if err != nil {
		return err
	}
	return serve.WriteJSON(w, 200, a)
}

// getEntries responds with a page of the statement, oldest first. The cursor is an entry's index.
func (s api) getEntries(w http.ResponseWriter, r *http.Request, user string) error {
	a, err := s.ledger.account(user, r.PathValue("account"))
	if err != nil {
		return err
	}
	limit, err := serve.ReadLimit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	start, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("cursor"), "0"))
	if err != nil || start < 0 || start > len(a.entries) {
		return serve.Errorf(400, "cursor-invalid", "cursor must be the field next of an earlier page")
	}

	end := min(start+limit, len(a.entries))
	page := map[string]any{"items": append([]entry{}, a.entries[start:end]...)} // never null
	if end < len(a.entries) {
		page["next"] = strconv.Itoa(end)
	}
	return serve.WriteJSON(w, 200, page)
}

// run loads the data, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	access, err := serve.OpenAccess(getenv, dir)
	if err != nil {
		return err
	}
	if getenv("ETCD") != "" {
		dir.Close() // Only the access key needed the lock, so processes can share the directory.
		return runOnEtcd(ctx, getenv, log, access)
	}

	slots, err := openFileLog(dir)
	if err != nil {
		return err
	}
	if slots.isMoved {
		return fmt.Errorf(`"pay init" has moved the ledger in %s to etcd; set ETCD`, dir.Path)
	}
	l := newLedger(slots, access.Admin)
	if err := l.catchUp(); err != nil {
		return fmt.Errorf("cannot read the journal in %s: %w", dir.Path, err)
	}

	handler := serve.Handler(openapi, maxBodyBytes, api{access, l}.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	return errors.Join(err, serve.Shutdown(server))
}

// The rest of this file is only for the setting ETCD.

// runOnEtcd is like run, but stops if etcd loses data.
func runOnEtcd(
	ctx context.Context, getenv func(string) string, log *slog.Logger, access serve.Access,
) error {
	etcd, err := newEtcdClient(getenv)
	if err != nil {
		return err
	}
	dir := journal.NewDir(cmp.Or(getenv("DATA_DIR"), defaultDir), log)
	if err := checkMoved(dir.Path); err != nil {
		return err
	}
	marks, err := etcd.count(ledgerMark.Key, slotKey(0))
	if err != nil {
		return err
	}
	if marks == 0 {
		return errors.New(`etcd has no ledger; check ETCD, restore a snapshot, or finish "pay init"`)
	}
	slots := &etcdLog{etcd: etcd, last: ledgerMark}
	l := newLedger(slots, access.Admin)
	if err := slots.readMany(0, l.applyNext); err != nil {
		return err
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(slots.watch(ctx, l)) }()
	health := serve.Route{Pattern: "GET /health", Handle: etcd.health}
	handler := serve.Handler(openapi, maxBodyBytes, append(api{access, l}.routes(), health))
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	if errors.Is(context.Cause(ctx), errUnusable) {
		err = context.Cause(ctx)
	}
	return errors.Join(err, serve.Shutdown(server))
}

// checkMoved fails if a directory's journal has records that "pay init" has not moved to etcd.
func checkMoved(dir string) error {
	path := filepath.Join(dir, "journal")
	var last []byte // Decoding the others would slow the startup.
	err := journal.EachLine(path, 0, math.MaxInt64, func(line []byte) error {
		last = append(last[:0], line...)
		return nil
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if last != nil && !bytes.Contains(last, []byte(`"moved_to_etcd":true`)) {
		return fmt.Errorf(`%s has its own ledger; run "pay init", or set another DATA_DIR`, path)
	}
	return nil
}

// runInit creates the ledger in etcd. It copies the journal, ends it, and only then writes
// ledgerMark. So wherever it is interrupted, at most one of the two copies accepts transfers.
func runInit(getenv func(string) string, log *slog.Logger) error {
	etcd, err := newEtcdClient(getenv)
	if err != nil {
		return err
	}
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	file, err := openFileLog(dir)
	if err != nil {
		return err
	}
	if err := newLedger(file, "").catchUp(); err != nil {
		return fmt.Errorf("cannot read the journal in %s: %w", dir.Path, err)
	}

	if err := copyToEtcd(file, etcd); err != nil {
		return err
	}
	if !file.isMoved {
		if err := file.journal.Append(&record{MovedToEtcd: true}); err != nil {
			return err
		}
	}
	noMoreSlots := pair{Key: slotKey(len(file.records))}
	if err := etcd.create([]pair{ledgerMark}, noMoreSlots); err != nil {
		return err
	}
	log.Info("the ledger is in etcd", "copied_records", len(file.records), "from", dir.Path)
	return nil
}

// copyToEtcd fails unless etcd is empty, or has only the keys of an earlier "pay init" of this file.
func copyToEtcd(file *fileLog, etcd *etcdClient) error {
	var slots []pair
	for _, rec := range file.records {
		slots = append(slots, slotPair(rec))
	}
	wanted := append(slots, ledgerMark)
	stored, err := etcd.count([]byte{0}, []byte{0}) // For etcd, this range means all keys.
	switch {
	case err != nil:
		return err
	case stored > len(wanted):
		return errOtherData
	case stored < len(slots) && file.isMoved:
		return errors.New("the journal was moved before, so it lacks all later transfers; " +
			"check ETCD, or restore a snapshot of etcd")
	}
	for batch := range slices.Chunk(wanted[:stored], maxTxnKeys) {
		if err := etcd.create(nil, batch...); err != nil { // This only compares.
			return err
		}
	}
	noMark := pair{Key: ledgerMark.Key} // Another "pay init" may be running.
	for batch := range slices.Chunk(slots[min(stored, len(slots)):], maxTxnKeys) {
		if err := etcd.create(batch, noMark); err != nil {
			return err
		}
	}
	return nil
}

const (
	attemptTimeout = time.Second     // for one request to one member of etcd
	retryTimeout   = 3 * time.Second // An election takes about 2 s with etcd's default settings.
	pageSlots      = 1000
	pagesAhead     = 4
	maxCountKeys   = 10_000
	maxTxnKeys     = 50 // etcd allows 128 operations, and create needs two for each key.

	lossAdvice = "find out if etcd was wiped or restored, or if ETCD names several clusters"
)

var (
	// ledgerMark precedes slot 0. Without it, a wiped etcd would look like a new ledger.
	ledgerMark = pair{slotKey(-1), []byte("dongne pay 1")}

	errOtherData = errors.New("etcd has a ledger or other data; start pay, or use an empty etcd")
	errUnusable  = errors.New("the ledger in etcd is unusable")
)

// slotKey pads the number, because etcd sorts keys as text.
func slotKey(slot int) []byte { return fmt.Appendf(nil, "pay/%012d", slot) }

func slotPair(rec *record) pair {
	data, _ := json.Marshal(rec) // A record is plain data.
	return pair{slotKey(rec.Slot), data}
}

// etcdLog is a slotLog with one key per slot. Its reads are never stale. Each call also checks the
// last key that it has seen, so it never builds on an etcd that was wiped or restored.
type etcdLog struct {
	etcd *etcdClient

	// The ledger's lock guards these.
	last    pair
	written int // the last slot that this process has created
}

func (e *etcdLog) create(slot int, rec *record) (bool, error) {
	if err := e.etcd.lastError(); err != nil {
		return false, err
	}
	// A busy process would win every slot against one that is farther from etcd. So at every 100th
	// slot, the recent writers give the others a turn.
	if slot%100 == 0 && slot-e.written < 50 {
		time.Sleep(25 * time.Millisecond)
	}
	next := slotPair(rec)
	err := e.etcd.create([]pair{next}, e.last)
	if errors.Is(err, errOtherData) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	e.last = next
	e.written = slot
	return true, nil
}

func (e *etcdLog) read(slot int, visit func(*record) error) error {
	if err := e.etcd.lastError(); err != nil {
		return err
	}
	page, err := e.fetchPage(slot, math.MaxInt)
	if err != nil {
		return err
	}
	if err := e.visitPage(page, visit); err != nil || len(page) <= pageSlots {
		return err
	}
	return e.readMany(slot+pageSlots, visit)
}

// readMany is like read, but fetches several pages at a time. Each range ends with its page, because
// etcd walks through all keys of a range, despite a limit.
func (e *etcdLog) readMany(slot int, visit func(*record) error) error {
	var pending []func() ([]pair, error)
	for ; ; slot += pageSlots {
		for len(pending) < pagesAhead {
			first := slot + len(pending)*pageSlots
			fetch := sync.OnceValues(func() ([]pair, error) {
				return e.fetchPage(first, first+pageSlots)
			})
			go fetch()
			pending = append(pending, fetch)
		}
		page, err := pending[0]()
		pending = pending[1:]
		if err != nil {
			return err
		}
		if len(page) <= pageSlots { // It may be older than the previous page, or end at a gap.
			return e.read(slot, visit)
		}
		if err := e.visitPage(page, visit); err != nil {
			return err
		}
	}
}

// fetchPage returns the key before the slot first, and at most pageSlots of the slots before end.
func (e *etcdLog) fetchPage(first, end int) ([]pair, error) {
	request := object{"key": slotKey(first - 1), "range_end": slotKey(end), "limit": 1 + pageSlots}
	reply, err := e.etcd.call("range", request)
	return reply.KVs, err
}

// visitPage calls visit for each record in a page. It fails with errUnusable unless the page
// continues the records that this process has seen.
func (e *etcdLog) visitPage(page []pair, visit func(*record) error) error {
	if len(page) == 0 || !bytes.Equal(page[0].Value, e.last.Value) {
		return fmt.Errorf("%w: it has lost %s; %s", errUnusable, e.last.Key, lossAdvice)
	}
	asInJournal := jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))
	for _, p := range page[1:] {
		var rec record
		err := jsonv2.Unmarshal(p.Value, &rec, asInJournal)
		if err == nil {
			err = visit(&rec)
		}
		if err != nil {
			return fmt.Errorf("%w: %s: %w", errUnusable, p.Key, err)
		}
		e.last = p
	}
	return nil
}

// watch runs until ctx is canceled, or returns errUnusable. Each second, it reads the new slots, and
// counts some of the old ones. That count also finds out when an outage has ended.
func (e *etcdLog) watch(ctx context.Context, l *ledger) error {
	for first := 0; ctx.Err() == nil; time.Sleep(time.Second) {
		l.mu.Lock()
		err := l.catchUp()
		seen := l.nextSlot
		l.mu.Unlock()
		if errors.Is(err, errUnusable) {
			return err
		}
		end := min(first+maxCountKeys, seen)
		stored, err := e.etcd.count(slotKey(first), slotKey(end))
		if err == nil && stored < end-first {
			return fmt.Errorf("%w: it has lost a slot before %d; %s", errUnusable, end, lossAdvice)
		}
		first = end
		if first == seen {
			first = 0
		}
	}
	return nil
}

// An etcdClient calls etcd's JSON API: https://etcd.io/docs/v3.7/dev-guide/api_grpc_gateway/.
type etcdClient struct {
	urls    []string
	http    *http.Client
	current atomic.Int64          // the index of the URL to try first
	failure atomic.Pointer[error] // nil unless the last call has failed
}

type object map[string]any

// A pair is a key and its value. In a condition, a nil value means that the key is absent.
type pair struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

type etcdReply struct {
	KVs       []pair `json:"kvs"`
	Count     int    `json:"count,string"`
	Succeeded bool   `json:"succeeded"`
	Responses []struct {
		Txn etcdReply `json:"response_txn"`
	} `json:"responses"`
}

func newEtcdClient(getenv func(string) string) (*etcdClient, error) {
	var config tls.Config
	if path := getenv("ETCD_CA"); path != "" {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("ETCD_CA: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(data) {
			return nil, fmt.Errorf("ETCD_CA: %s has no certificate in PEM format", path)
		}
	}
	if cert, key := getenv("ETCD_CERT"), getenv("ETCD_KEY"); cert != "" || key != "" {
		certificate, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("cannot use ETCD_CERT=%q with ETCD_KEY=%q: %w", cert, key, err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}

	var urls []string
	for entry := range strings.FieldsSeq(strings.ReplaceAll(getenv("ETCD"), ",", " ")) {
		base, err := url.Parse(entry)
		if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") {
			return nil, fmt.Errorf("ETCD: %q must have the form http://127.0.0.1:2379", entry)
		}
		if base.Scheme == "http" && (config.RootCAs != nil || config.Certificates != nil) {
			return nil, fmt.Errorf("ETCD: %q must start with https, to use your certificates", entry)
		}
		urls = append(urls, base.JoinPath("v3/kv/").String())
	}
	if urls == nil {
		return nil, errors.New("set ETCD to the URLs of etcd's members, separated by commas")
	}
	transport := &http.Transport{TLSClientConfig: &config}
	client := &http.Client{Transport: transport, Timeout: attemptTimeout}
	return &etcdClient{urls: urls, http: client}, nil
}

// lastError returns the error of the last call. While there is one, requests must fail immediately,
// or each of those that wait for the ledger's lock would add its own timeout.
func (c *etcdClient) lastError() error {
	if err := c.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (c *etcdClient) health(w http.ResponseWriter, _ *http.Request) error {
	if err := c.lastError(); err != nil {
		return errors.Join(serve.Errorf(503, "unhealthy", "cannot reach a quorum of etcd"), err)
	}
	return serve.WriteHealth(w, nil)
}

func (c *etcdClient) count(first, end []byte) (int, error) {
	reply, err := c.call("range", object{"key": first, "range_end": end, "count_only": true})
	return reply.Count, err
}

// create writes pairs in one transaction, and fails with errOtherData if a key exists or a condition
// is false. It also succeeds if an earlier attempt has written them, whose reply was lost.
func (c *etcdClient) create(pairs []pair, conditions ...pair) error {
	var before, puts []object
	for _, p := range conditions {
		before = append(before, comparison(p))
	}
	after := slices.Clone(before)
	for _, p := range pairs {
		before = append(before, comparison(pair{Key: p.Key}))
		puts = append(puts, object{"request_put": p})
		after = append(after, comparison(p))
	}
	checkAfter := []object{{"request_txn": object{"compare": after}}}
	reply, err := c.call("txn", object{"compare": before, "success": puts, "failure": checkAfter})
	wasWritten := len(reply.Responses) == 1 && reply.Responses[0].Txn.Succeeded
	if err == nil && !reply.Succeeded && !wasWritten {
		return errOtherData
	}
	return err
}

func comparison(p pair) object {
	if p.Value == nil {
		return object{"key": p.Key, "target": "VERSION", "version": 0}
	}
	return object{"key": p.Key, "target": "VALUE", "value": p.Value}
}

// call sends a request to one member after another, until one responds or retryTimeout has passed.
func (c *etcdClient) call(method string, request object) (etcdReply, error) {
	body, _ := json.Marshal(request) // A request is plain data.
	deadline := time.Now().Add(retryTimeout)
	for {
		i := c.current.Load()
		reply, status, err := c.post(c.urls[i]+method, body)
		if err == nil || status == 429 { // At its quota, etcd rejects writes, but reads still work.
			c.failure.Store(nil)
			return reply, err
		}
		c.current.CompareAndSwap(i, (i+1)%int64(len(c.urls)))
		if time.Now().After(deadline) {
			err = fmt.Errorf("etcd has no quorum, or ETCD, ETCD_CA or ETCD_CERT is wrong: %w", err)
			c.failure.Store(&err)
			return etcdReply{}, err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (c *etcdClient) post(address string, body []byte) (reply etcdReply, status int, err error) {
	response, err := c.http.Post(address, "application/json", bytes.NewReader(body))
	if err != nil {
		return reply, 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != 200 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 300))
		return reply, response.StatusCode, fmt.Errorf("%s: %s: %s", address, response.Status, text)
	}
	err = jsonv2.UnmarshalRead(response.Body, &reply)
	return reply, 200, err
}
