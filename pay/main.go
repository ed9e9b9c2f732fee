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
// Start reading at ledger.commit.
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who controls all accounts (admin)`

const (
	defaultPort     = "8085"
	defaultDir      = "data/pay"
	maxBodyBytes    = 16 << 10
	defaultPageSize = 50
	maxPageSize     = 500
	maxAmount       = 1<<62 - 1 // also the highest balance, so a balance plus an amount fits in int64
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

var (
	currencies     = []string{"EUR", "GBP", "JPY", "KRW", "USD"}
	newIDPattern   = regexp.MustCompile(`^[A-Za-z0-9][\w.:-]{0,63}$`)
	accountPattern = regexp.MustCompile(`^[\w.:-]{1,73}$`) // A wallet's ID can be longer.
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
}

func openFileLog(dir *journal.Dir) (f *fileLog, err error) {
	f = &fileLog{}
	f.journal, err = journal.Open(dir, "journal", func(rec *record) {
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
}

func newLedger(log slotLog, admin string) *ledger {
	return &ledger{
		admin:    admin,
		log:      log,
		accounts: map[string]account{},
		outcomes: map[requestID]*record{},
		byAdmins: map[string]*record{},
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
			"a field has the wrong type; put an amount in quotes, as in %s", example)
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
	case r.Header.Get("If-Match") != "":
		return serve.Errorf(400, "if-match-invalid", "If-Match is not supported")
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
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), log)
	if err != nil {
		return err
	}
	defer dir.Close()

	slots, err := openFileLog(dir)
	if err != nil {
		return err
	}
	access := serve.ReadAccess(getenv)
	l := newLedger(slots, access.Admin)
	if err := l.catchUp(); err != nil {
		return fmt.Errorf("cannot read the journal in %s: %w", dir.Path, err)
	}

	handler := serve.Handler(log, openapi, maxBodyBytes, api{access, l}.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: dir.Gate(handler)}
	err = serve.ListenUntil(dir.Watch(ctx), log, server)
	return errors.Join(err, serve.Shutdown(server), dir.Err())
}
