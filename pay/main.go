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
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"
)

const usage = `The settings are environment variables, with these defaults:
  HOST, PORT   the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR     the data directory (` + defaultDir + `)
  USER_HEADER  the header in which your proxy names the user (X-User, only on localhost)
  ADMIN        the user who controls all accounts (admin)`

const (
	defaultPort  = "8085"
	defaultDir   = "data/pay"
	maxBodyBytes = 16 << 10
	maxAmount    = 1<<62 - 1 // also the highest balance, so a balance plus an amount fits in int64
)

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
	entries  []entry // only appended to, so a copy of the account can be read without the lock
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
	Slot        int       `json:"slot"`
	ID          requestID `json:"id"`
	Fingerprint string    `json:"fingerprint"` // a hash of the command
	Account     *account  `json:"account,omitempty"`
	Transfer    *transfer `json:"transfer,omitempty"`
	Rejection   *problem  `json:"rejection,omitempty"`
}

type requestID struct {
	User string `json:"user"`
	Key  string `json:"key"` // the Idempotency-Key header
}

// A slotLog stores the records. Any store with compare-and-swap can implement it.
type slotLog interface {
	// read returns nil for an empty slot. A stale read may also return nil for a recent slot.
	read(slot int) (*record, error)
	// create writes a slot if it is empty. After an error, the write may or may not take effect.
	create(slot int, rec *record) (created bool, err error)
}

// fileLog is a slotLog for a single ledger, with one line of the journal per slot.
type fileLog struct {
	journal *journal
	records []*record
}

func (f *fileLog) read(slot int) (*record, error) {
	if slot >= len(f.records) {
		return nil, nil
	}
	return f.records[slot], nil
}

func (f *fileLog) create(slot int, rec *record) (bool, error) {
	if slot != len(f.records) {
		return false, nil
	}
	if err := f.journal.append(rec); err != nil {
		return false, err
	}
	f.records = append(f.records, rec)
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
}

func newLedger(log slotLog, admin string) *ledger {
	return &ledger{
		admin:    admin,
		log:      log,
		accounts: map[string]account{},
		outcomes: map[requestID]*record{},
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
		earlier := l.outcomes[id]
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

// catchUp applies the slots that the ledger has not seen yet.
func (l *ledger) catchUp() error {
	for {
		rec, err := l.log.read(l.nextSlot)
		if err != nil || rec == nil {
			return err
		}
		if rec.Slot != l.nextSlot {
			return fmt.Errorf("slot %d holds record %d; restore a backup", l.nextSlot, rec.Slot)
		}
		l.apply(rec)
	}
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
		}
	}
}

// account returns a copy of an account that the user controls. It is as fresh as the log's reads.
func (l *ledger) account(user, id string) (account, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.catchUp(); err != nil {
		return account{}, err
	}
	a, found := l.accounts[id]
	if !found || !l.controls(user, a) {
		return account{}, problemf(404, "account-unknown", "you have no account %q", id)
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
	return &record{Rejection: new(problemf(status, code, format, args...))}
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
		return problemf(400, "request-invalid", "kind must be liability or asset")
	case !slices.Contains(currencies, c.Currency):
		return problemf(400, "request-invalid", "currency must be one of %v", currencies)
	case c.User == "" && (!newIDPattern.MatchString(c.ID) || strings.HasPrefix(c.ID, "acct_")):
		return problemf(400, "request-invalid", "id must match %s, but not ^acct_", newIDPattern)
	case c.User != "" && (!userPattern.MatchString(c.User) || c.ID != "" || c.Kind == "asset"):
		return problemf(400, "request-invalid", "a wallet needs a valid user, and no id or kind")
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
		return problemf(400, "request-invalid", "from and to must be account IDs")
	case c.Amount.Amount < 1 || c.Amount.Amount > maxAmount:
		return problemf(400, "request-invalid", "amount must be from 1 to %d", int64(maxAmount))
	case !slices.Contains(currencies, c.Amount.Currency):
		return problemf(400, "request-invalid", "currency must be one of %v", currencies)
	case c.From == c.To:
		return problemf(400, "legs-invalid", "from and to must be different accounts")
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
	ledger     *ledger
	userHeader string
}

func (s api) routes() []route {
	return []route{
		{"POST /accounts", s.postAccount, ""},
		{"POST /transfers", s.postTransfer, ""},
		{"GET /accounts/{account}", s.getAccount, ""},
		{"GET /accounts/{account}/entries", s.getEntries, "limit cursor"},
	}
}

func (s api) postAccount(w http.ResponseWriter, r *http.Request) error {
	return s.post(w, r, &openAccount{})
}

func (s api) postTransfer(w http.ResponseWriter, r *http.Request) error {
	err := s.post(w, r, &moveMoney{})
	if p, _ := errors.AsType[problem](err); p.Code == "json-type" { // Go's text is about a struct tag.
		const example = `{"from":"a","to":"b","amount":{"amount":"5000","currency":"KRW"}}`
		return problemf(400, p.Code, "a field has the wrong type; put an amount in quotes, as in %s", example)
	}
	return err
}

// post decodes the body into cmd, commits it, and responds with the outcome.
func (s api) post(w http.ResponseWriter, r *http.Request, cmd command) error {
	user, err := caller(r, s.userHeader)
	keys := r.Header.Values("Idempotency-Key")
	switch {
	case err != nil:
		return err
	case len(keys) == 0:
		return problemf(400, "idempotency-key-missing", "the header Idempotency-Key is missing")
	case len(keys) > 1 || !keyPattern.MatchString(keys[0]):
		return problemf(400, "idempotency-key-invalid", "send one key that matches %s", keyPattern)
	case r.Header.Get("If-Match") != "":
		return problemf(400, "if-match-invalid", "If-Match is not supported")
	}
	if err := readJSON(r, cmd); err != nil {
		return err
	}
	if err := cmd.validate(); err != nil {
		return err
	}

	rec, replayed, err := s.ledger.commit(requestID{user, keys[0]}, cmd)
	if err != nil {
		return errors.Join(problemf(503, "outcome-unknown", "retry with the same key"), err)
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	switch {
	case rec.Rejection != nil:
		return *rec.Rejection
	case rec.Account != nil:
		return writeJSON(w, 201, rec.Account)
	}
	return writeJSON(w, 201, rec.Transfer)
}

func (s api) accountInPath(r *http.Request) (account, error) {
	user, err := caller(r, s.userHeader)
	if err != nil {
		return account{}, err
	}
	return s.ledger.account(user, r.PathValue("account"))
}

func (s api) getAccount(w http.ResponseWriter, r *http.Request) error {
	a, err := s.accountInPath(r)
	if err != nil {
		return err
	}
	return writeJSON(w, 200, a)
}

// getEntries responds with a page of the statement, oldest first. The cursor is an entry's index.
func (s api) getEntries(w http.ResponseWriter, r *http.Request) error {
	a, err := s.accountInPath(r)
	if err != nil {
		return err
	}
	limit, err := readLimit(r, 50, 500)
	if err != nil {
		return err
	}
	start, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("cursor"), "0"))
	if err != nil || start < 0 || start > len(a.entries) {
		return problemf(400, "cursor-invalid", "cursor must be the field next of an earlier page")
	}

	end := min(start+limit, len(a.entries))
	page := map[string]any{"items": append([]entry{}, a.entries[start:end]...)} // never null
	if end < len(a.entries) {
		page["next"] = strconv.Itoa(end)
	}
	return writeJSON(w, 200, page)
}

// run loads the data, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()

	var records []*record
	path := filepath.Join(dir, "journal")
	j, err := openJournal(path, log, func(rec record) { records = append(records, &rec) })
	if err != nil {
		return err
	}
	defer j.file.Close()

	l := newLedger(&fileLog{j, records}, cmp.Or(getenv("ADMIN"), "admin"))
	if err := l.catchUp(); err != nil {
		return fmt.Errorf("cannot read %s: %w", path, err)
	}
	return serve(ctx, getenv, log, api{l, getenv("USER_HEADER")}.routes())
}

// Plumbing: files and HTTP. Nothing below this line is specific to this service.

func main() {
	if len(os.Args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "ignoring %q: use environment variables (see -h)\n", os.Args[1:])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	if os.Getenv("DONGNE_IGNORE_SIGNALS") != "" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // The gateway's open requests need this service.
	}
	if os.Getenv("DONGNE_WATCH_STDIN") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // This returns when the gateway stops or is killed.
			stop()
		}()
	}
	if err := run(ctx, os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rejectFullData fails if dir has files of the larger services, which this program would ignore.
func rejectFullData(dir string) error {
	service := "./" + filepath.Base(defaultDir)
	for _, mark := range []struct{ pattern, program string }{
		{"auth/store.json", "."},
		{"gateway/0000000000*.log", "."},
		{"store.json", service},
		{"timeline.json", service},
		{"*/0000000000*.log", service},
	} {
		if files, _ := fs.Glob(os.DirFS(dir), mark.pattern); len(files) > 0 {
			path, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, path)
		}
	}
	return nil
}

// lockDir creates dir, and fails if it belongs to another process or program. Go has no portable
// file lock, so the owner listens on a socket in dir.
func lockDir(dir string, log *slog.Logger) (unlock func() error, err error) {
	if err := rejectFullData(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(dir, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	path := filepath.Join(dir, "lock")
	if len(path) > 100 { // This is too long for a socket, so reach dir through a short link.
		link := filepath.Join(os.TempDir(), fmt.Sprint(time.Now().UnixNano()))
		target, _ := filepath.Abs(dir)
		os.Symlink(target, link) // If this fails, so does Listen.
		defer os.Remove(link)
		path = filepath.Join(link, "lock")
	}
	if conn, err := net.Dial("unix", path); err == nil {
		conn.Close()
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; stop it, or set DATA_DIR", dir)
	}
	os.Remove(path) // A process that was killed leaves its socket behind.
	listener, err := net.Listen("unix", path)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return func() error { return nil }, nil
	}
	go http.Serve(listener, http.NotFoundHandler())
	return listener.Close, nil
}

// A journal is a file with one record per line: the CRC-32 of its JSON in hex, a space, and that
// JSON. It is not safe for concurrent use.
type journal struct {
	file        *os.File
	size        int64 // after the last write
	isTemporary bool  // if so, the file may be deleted while it is open
}

// openJournal calls apply for each record. It drops an incomplete last line, which was never
// acknowledged, and fails for any other damage.
func openJournal[T any](path string, log *slog.Logger, apply func(T)) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // This makes a new file's name durable. Windows does not support it.
		dir.Close()
	}
	reader := bufio.NewReader(file)
	for offset := int64(0); ; {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			log.Info("journal loaded", "file", path, "bytes", offset, "dropped_bytes", len(line))
			return &journal{file: file, size: offset}, errors.Join(os.Truncate(path, offset), file.Sync())
		}
		_, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if err == nil && !bytes.Equal(line, journalLine(data)) {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		var record T
		if err := cmp.Or(err, decodeStrictly(bytes.NewReader(data), &record)); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot read %s at byte %d: %w", path, offset, err)
		}
		apply(record)
		offset += int64(len(line))
	}
}

// decodeStrictly rejects unknown fields. An older version of this program therefore stops at a
// newer one's data instead of misreading it, and no option in a request is ignored.
func decodeStrictly(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// append returns when the record is on disk. If the disk fails, it ends the process, because the
// file's content is unknown until the next start reads it.
func (j *journal) append(record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	j.exitIfChanged()
	written, err := j.file.Write(journalLine(data))
	j.size += int64(written)
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil && !errors.Is(err, os.ErrClosed) { // A shutdown closes the file.
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	return err
}

// exitIfChanged ends the process if the file has lost its name or its end. For example, sed -i
// replaces a file, and no start would then find the lines that are appended to the old one.
func (j *journal) exitIfChanged() {
	opened, err := j.file.Stat() // If this fails, so does the write.
	named, cause := os.Stat(j.file.Name())
	if err == nil && !j.isTemporary && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		cause = cmp.Or(cause, fmt.Errorf("%s was replaced or shortened", j.file.Name()))
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", cause)
		os.Exit(1)
	}
}

//go:embed openapi.yaml
var openapi []byte

// A route's handler writes a response or returns an error. The client sees only errors from
// problemf. Any other error is logged, and becomes a 500. An error after the response has started
// breaks the connection.
type route struct {
	pattern string
	handle  func(http.ResponseWriter, *http.Request) error
	query   string // the names of the allowed query parameters, separated by spaces
}

// serve handles requests until ctx is canceled, and then lets the open ones finish.
func serve(ctx context.Context, getenv func(string) string, log *slog.Logger, routes []route) error {
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	server := &http.Server{
		Handler:      newMux(log, routes),
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
	}
	log.Info("listening", "addr", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return server.Shutdown(ctx)
}

// newMux returns a handler that calls the routes, responds with their errors, and logs each request.
func newMux(log *slog.Logger, routes []route) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "openapi.yaml") // relative, because a proxy may add a prefix
		w.WriteHeader(302)
	})
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, 200, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi) // as text/plain, because a browser would download application/yaml
	})
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			w.(*recorder).err = route.call(w, r)
		})
	}

	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		result := &recorder{ResponseWriter: w, level: slog.LevelInfo}
		// This limits the body in a copy of r. If r.Body itself were replaced, net/http would wait
		// for a rejected upload that a client with "Expect: 100-continue" never sends.
		http.MaxBytesHandler(mux, maxBodyBytes).ServeHTTP(result, r)

		status := cmp.Or(result.status, 200)
		p := problemf(500, "internal", "see the server's log for the cause")
		if result.err != nil {
			errors.As(result.err, &p)
			status = p.Status
		}
		if status >= 500 {
			result.level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		log.Log(r.Context(), result.level, "request",
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", status, "seconds", time.Since(start).Seconds(), "error", result.err)

		if result.err != nil && result.status != 0 {
			panic(http.ErrAbortHandler) // The response has started, so it is too late for a problem.
		}
		if result.err != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
			json.NewEncoder(w).Encode(p)
		}
	}
}

// A recorder holds the status that a handler wrote, or the error that it returned.
type recorder struct {
	http.ResponseWriter
	status int // 0 until the response has started
	err    error
	level  slog.Level // of the request's log line; a handler can lower it to omit the line
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.status = cmp.Or(r.status, 200)
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.status = cmp.Or(r.status, 200)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// call checks the query and runs the handler. It turns a panic into an error.
func (route route) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.query), name) {
			return problemf(400, "query-invalid", "%q is repeated or is not supported", name)
		}
	}
	return route.handle(w, r)
}

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

func problemf(status int, code, format string, args ...any) problem {
	return problem{status, code, fmt.Sprintf(format, args...)}
}

var (
	userPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	localHost   = regexp.MustCompile(`^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$`)
)

// caller returns the user that a proxy has put in the given header. Without a proxy, it trusts
// X-User, but only under a local name, so that a website cannot send it by DNS rebinding.
func caller(r *http.Request, header string) (string, error) {
	if header == "" && !localHost.MatchString(r.Host) {
		return "", problemf(421, "host-not-loopback", "use localhost, or a proxy with USER_HEADER")
	}
	header = cmp.Or(header, "X-User")
	user := strings.Join(r.Header.Values(header), ",")
	if user == "" {
		return "", problemf(401, "unauthenticated", "the header %s is missing; see USER_HEADER", header)
	}
	if !userPattern.MatchString(user) {
		return "", problemf(400, "user-invalid", "%s must match %s", header, userPattern)
	}
	return user, nil
}

func readLimit(r *http.Request, defaultLimit, maxLimit int) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), strconv.Itoa(defaultLimit)))
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, problemf(400, "query-invalid", "limit must be a number from 1 to %d", maxLimit)
	}
	return limit, nil
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, problemf(413, "body-too-large", "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return nil, problemf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

func readJSON(r *http.Request, value any) error {
	body, err := readBody(r)
	switch {
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json"):
		return problemf(415, "content-type", "Content-Type must be application/json")
	case !utf8.Valid(body):
		return problemf(400, "json-encoding", "the body is not UTF-8")
	case !json.Valid(body):
		return problemf(400, "json-syntax", "the body is not valid JSON")
	}
	strictErr := decodeStrictly(bytes.NewReader(body), value)
	if strictErr == nil {
		return nil
	}
	// An unknown field has no error type. If a lenient decoder accepts the body, that was the cause.
	if err := json.Unmarshal(body, value); err != nil {
		return problemf(400, "json-type", "%v", err)
	}
	return problemf(400, "json-unknown-field", "%v", strictErr)
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
