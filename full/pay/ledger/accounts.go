package ledger

import (
	"cmp"
	"strings"
)

// Settings contains an account's type and limits.
type Settings struct {
	Asset       bool // an asset account instead of a liability account
	Overdraft   bool // the available balance may be negative
	Closed      bool
	PerTransfer int64 // the most that the account may pay in one transfer, or 0 for no limit
	PerDay      int64 // the most that the account may pay in one day, or 0 for no limit
	Offset      int16 // the time zone for PerDay, in minutes east of UTC
}

// SettingMask selects fields of [Settings].
type SettingMask uint8

// The settings that [ChangeAccount] can change.
const (
	SetOverdraft SettingMask = 1 << iota
	SetClosed
	SetPerTransfer
	SetPerDay
	SetOffset
)

// The bits that store the boolean fields of Settings.
const (
	flagAsset = 1 << iota
	flagOverdraft
	flagClosed
	flagRetired // set by the Retire action; Settings has no field for this bit
)

// flags packs the boolean settings into one byte.
func (s Settings) flags() byte {
	var flags byte
	if s.Asset {
		flags |= flagAsset
	}
	if s.Overdraft {
		flags |= flagOverdraft
	}
	if s.Closed {
		flags |= flagClosed
	}
	return flags
}

func settingsFromFlags(flags byte) Settings {
	return Settings{
		Asset:     flags&flagAsset != 0,
		Overdraft: flags&flagOverdraft != 0,
		Closed:    flags&flagClosed != 0,
	}
}

// OpenAccount creates an account. Only a privileged caller may open an asset account, an account
// with overdraft, or an account for another user.
type OpenAccount struct {
	// Account is the ID of the new account. If it is empty, the ledger generates an ID.
	Account string

	// User is the owner of the account. If it is set, Account must be UserAccount(User, Currency).
	// If it is empty, the caller owns the account.
	User string

	Currency Currency
	Settings Settings

	// Set is SetOffset if the client chose Settings.Offset. It is 0 if the server filled in the
	// offset of its own time zone. Set affects only the request's fingerprint, which leaves out an
	// offset that the server filled in. The new account gets all of Settings in either case.
	Set SettingMask
}

func (o *OpenAccount) visitFields(c *coder) {
	c.account(&o.Account)
	c.currency(&o.Currency)
	c.settings(&o.Settings, &o.Set)
	c.user(hasUser, &o.User)
	c.offset(&o.Settings.Offset)
}

// withoutDefaultOffset returns the action as the client sent it, without an offset that the server
// filled in. A retry thus has the same fingerprint on a server in another time zone.
func (o *OpenAccount) withoutDefaultOffset() *OpenAccount {
	if o.Set&SetOffset != 0 || o.Settings.Offset == 0 {
		return o
	}
	original := *o
	original.Settings.Offset = 0
	return &original
}

func (o *OpenAccount) apply(s *State, q *Request) Result {
	id := o.Account
	validID := id == "" || ValidateAccountID(id) == nil
	if o.User != "" {
		validID = id == UserAccount(o.User, o.Currency)
	}
	forAnotherUser := o.User != "" && o.User != q.By
	switch {
	case !validID, id != "" && !s.isLocal(id):
		return reject(AccountUnknown)
	case id != "" && s.findAccount(id) != 0:
		return reject(AccountExists)
	case !q.Privileged && (o.Settings.Asset || o.Settings.Overdraft || forAnotherUser):
		return reject(Forbidden)
	}

	rec := s.nextRecord()
	if id == "" {
		id = accountPrefix + s.idOf(&record{number: rec, time: s.position.Time}).String()
	}
	owner := s.internUser(cmp.Or(o.User, q.By))
	n := s.addAccount(&account{
		id:          strings.Clone(id), // id may share memory with the entire command
		currency:    o.Currency,
		flags:       o.Settings.flags(),
		perTransfer: o.Settings.PerTransfer,
		perDay:      o.Settings.PerDay,
		utcOffset:   o.Settings.Offset,
		owner:       owner,
		openRecord:  rec,
		version:     1,
	})
	r := record{kind: recOpened, currency: o.Currency, account: n}
	s.appendRecord(q, r, &details{Settings: o.Settings}, nil)
	return Result{Record: rec}
}

// ChangeAccount updates an account's settings. The owner may close the account, and every other
// change requires a privileged caller.
type ChangeAccount struct {
	Account   string
	Settings  Settings
	Set       SettingMask // the fields of Settings to apply
	IfVersion uint32      // if nonzero, the version that the account must have
}

func (ch *ChangeAccount) visitFields(c *coder) {
	c.account(&ch.Account)
	c.settings(&ch.Settings, &ch.Set)
	c.ifVersion(&ch.IfVersion)
	c.offset(&ch.Settings.Offset)
}

func (ch *ChangeAccount) closes() bool { return ch.Set&SetClosed != 0 && ch.Settings.Closed }

// authorize checks that the account exists, that the caller is allowed to make the change, and that
// the account's version matches IfVersion. It returns a rejection code, or 0 if all checks pass.
func (ch *ChangeAccount) authorize(s *State, q *Request) Code {
	n := s.findAccount(ch.Account)
	if n == 0 || s.accounts[n].isSystem() {
		return AccountUnknown
	}
	a := s.accounts[n]
	onlyCloses := ch.closes() && ch.Set == SetClosed
	switch {
	case !q.Privileged && (s.ownerName(a) != q.By || !onlyCloses):
		return Forbidden
	case ch.IfVersion != 0 && ch.IfVersion != a.version:
		return PreconditionFailed
	}
	return 0
}

func (ch *ChangeAccount) apply(s *State, q *Request) Result {
	if code := ch.authorize(s, q); code != 0 {
		return reject(code)
	}
	n := s.findAccount(ch.Account)
	a := s.accounts[n]
	disablesOverdraft := ch.Set&SetOverdraft != 0 && !ch.Settings.Overdraft
	switch {
	case ch.closes() && !a.isEmpty():
		return reject(AccountNotEmpty)
	case disablesOverdraft && a.available() < 0:
		return reject(InsufficientFunds)
	}

	settings := ch.mergeInto(a.settings())
	a = s.touchAccount(n)
	s.setUTCOffset(a, settings.Offset)
	staysRetired := a.isRetired() && settings.Closed
	a.flags = settings.flags()
	if staysRetired {
		a.flags |= flagRetired
	}
	a.perTransfer = settings.PerTransfer
	a.perDay = settings.PerDay
	r := record{kind: recChanged, currency: a.currency, account: n}
	rec := s.appendRecord(q, r, &details{Settings: settings}, nil)
	return Result{Record: rec}
}

// mergeInto copies the fields that ch.Set selects from ch.Settings to settings, and returns the result.
func (ch *ChangeAccount) mergeInto(settings Settings) Settings {
	if ch.Set&SetOverdraft != 0 {
		settings.Overdraft = ch.Settings.Overdraft
	}
	if ch.Set&SetClosed != 0 {
		settings.Closed = ch.Settings.Closed
	}
	if ch.Set&SetPerTransfer != 0 {
		settings.PerTransfer = ch.Settings.PerTransfer
	}
	if ch.Set&SetPerDay != 0 {
		settings.PerDay = ch.Settings.PerDay
	}
	if ch.Set&SetOffset != 0 {
		settings.Offset = ch.Settings.Offset
	}
	return settings
}
