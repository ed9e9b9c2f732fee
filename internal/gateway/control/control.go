// Package control stores the settings that operators change while a gateway runs: kill switches
// ([Switch]), canary releases ([Canary]) and migrations from a legacy upstream ([Strangler]). Each
// gateway stores them on disk, replicates them to its peers, and continues to work during a network
// partition.
//
// Start reading at [Node] (node.go), which applies changes, and at [Route.Decide] (table.go), which
// the proxy calls for every request.
//
// # Registers
//
// A register holds one kind of setting for one route. A change is an [Entry], which contains the
// register's complete new value, the operator, the time and the request ID. The entry with the
// highest [Stamp] wins. A stamp is a hybrid logical time plus the name of the node that issued it
// (Kulkarni et al., "Logical Physical Clocks", 2014), so a change always outranks the changes that
// its gateway had already received, even if the clocks disagree. Applying entries is commutative
// and idempotent, so [State] does not depend on their order. It is a map of last-writer-wins
// registers (Shapiro et al., "Conflict-free Replicated Data Types", 2011).
//
// # Network partitions
//
// Every gateway accepts changes during a partition. When the partition heals, each register takes
// the complete value with the higher stamp, so two releases are never mixed. The cost is that a
// lock excludes other operators only on gateways that can reach each other. Two operators can lock
// the same route on different sides and run different releases. Afterwards, the release with the
// higher stamp continues everywhere, and the other operator's next step fails with [ErrStep].
// Likewise, a kill switch applies only on its own side until the partition heals.
//
// Gateways whose clocks differ by more than two minutes reject each other's messages (see package
// peer), which has the same effect as a partition.
//
// # Routing a request
//
// Route.Decide reads an immutable [Table], and applies the settings in this order:
//
//  1. The kill switch may reject or divert the request.
//  2. The strangler chooses between the legacy upstream and the new one.
//  3. Unless the strangler has selected an upstream, the canary release chooses between the primary
//     and the candidate.
//
// The last two choices use a salted hash of the caller's user ID, or of the address of an anonymous
// client. A caller who has moved to the new side therefore stays there while its weight grows. The
// share of callers deviates from the weight like a series of coin tosses: for 10,000 callers, the
// standard deviation is at most 0.5 percentage points. The share of requests can deviate more if
// some callers send many more requests than the rest.
//
// # Older gateways
//
// A gateway stores and forwards entries from newer gateways even if it does not understand them. It
// treats an unknown switch mode as "on". For example, it continues to serve a route that newer
// gateways redirect to a CDN.
//
// # Automatic rollback
//
// Each gateway counts the errors and latencies of its own requests to the primary and the
// candidate, and compares them every second (see [Guard]). If the candidate is worse, the gateway
// applies the step Rollback, provided that the release has not changed in the meantime. In the phase
// All, the primary gets no requests to compare with, so only an operator can roll back.
//
// # Storage
//
// The directory holds a log of package filelog, which is snapshotted and trimmed. Each command in a
// slot is a gossip.Entry whose data is either an Entry as JSON or empty. A node retains the newest
// entry of each register, every entry that a peer may still need, and the newest 1,000 entries for
// the audit log (superseded ones without their values). Only the sequence numbers of all other
// entries remain, and a peer that requests one gets an entry without data.
package control

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Errors of a change. They are wrapped with what is wrong.
var (
	// ErrInvalid: the change makes no sense, whatever stands.
	ErrInvalid = errors.New("invalid change")
	// ErrRoute: there is no such route.
	ErrRoute = errors.New("unknown route")
	// ErrStep: the release is not where this step begins, or another has it.
	ErrStep = errors.New("step not allowed")
	// ErrLocked: the route is locked already.
	ErrLocked = errors.New("the route is locked")
	// ErrChanged: the register is no longer the one that the change expects.
	ErrChanged = errors.New("the setting has changed")
)

// Limits.
const (
	MaxBodyBytes    = 64 << 10 // of a static answer
	MaxAuditEntries = 1000     // entries in the audit
	maxNameBytes    = 128      // of a route, of who changes, of a request id, of a content type
	maxURLBytes     = 2048     // bytes of a URL
	maxReasonBytes  = 512
	maxEntryBytes   = 8 * MaxBodyBytes // of an entry as JSON, which may write a byte as six
	maxKindBytes    = 32
	maxStampWall    = 253402300799999 // milliseconds: the end of the year 9999
	maxStampCount   = 1 << 40
	maxYear         = 9999
	maxPercent      = 100
	weightSteps     = 10_000 // the finest weight is a hundredth of a percent
)

// A Kind says what a register sets.
type Kind string

// The kinds. Entries of other kinds, which a newer gateway may send, are kept and passed on.
const (
	KindSwitch    Kind = "switch"
	KindCanary    Kind = "canary"
	KindStrangler Kind = "strangler"
)

// A Stamp orders all changes. The zero Stamp is before every change.
type Stamp struct {
	Wall  int64  // Unix milliseconds, or those of the newest change known where these are more
	Count uint64 // of changes within Wall
	Node  string // that gave it out
}

// Compare orders stamps.
func (s Stamp) Compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Wall, other.Wall), cmp.Compare(s.Count, other.Count), strings.Compare(s.Node, other.Node))
}

// IsZero says whether s is before every change.
func (s Stamp) IsZero() bool { return s == Stamp{} }

// String returns the stamp as "wall.count.node"; the zero Stamp is "".
func (s Stamp) String() string {
	if s.IsZero() {
		return ""
	}
	return fmt.Sprintf("%d.%d.%s", s.Wall, s.Count, s.Node)
}

// ParseStamp reads what String writes and nothing else.
func ParseStamp(text string) (Stamp, error) {
	if text == "" {
		return Stamp{}, nil
	}
	wall, rest, _ := strings.Cut(text, ".")
	count, node, _ := strings.Cut(rest, ".")
	w, _ := strconv.ParseInt(wall, 10, 64) // after an error, String differs from the text
	c, _ := strconv.ParseUint(count, 10, 64)
	s := Stamp{w, c, node}
	if w < 0 || w > maxStampWall || c > maxStampCount || node == "" || s.String() != text {
		return Stamp{}, fmt.Errorf("%w: %.100q is not a valid stamp", ErrInvalid, text)
	}
	return s, nil
}

// MarshalText is String.
func (s Stamp) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is ParseStamp.
func (s *Stamp) UnmarshalText(text []byte) (err error) {
	*s, err = ParseStamp(string(text))
	return err
}

// next returns the stamp of a change that node makes at now and that comes after s.
func (s Stamp) next(now time.Time, node string) Stamp {
	wall := min(max(now.UnixMilli(), 0), maxStampWall)
	if wall > s.Wall {
		return Stamp{wall, 0, node}
	}
	return Stamp{s.Wall, s.Count + 1, node}
}

// An Entry is one change.
type Entry struct {
	Stamp     Stamp     `json:"stamp"`
	At        time.Time `json:"at"` // by the clock of the gateway that took it
	By        string    `json:"by"`
	RequestID string    `json:"request_id,omitempty"`
	Route     string    `json:"route"`
	Kind      Kind      `json:"kind"`
	What      string    `json:"what"` // in words: "canary 5 %"
	// Value is the register's, as JSON. It is absent from entries that were overtaken and are kept for the audit alone.
	Value json.RawMessage `json:"value,omitempty"`
}

// compare orders entries by stamp. Two different entries of one stamp come from a node that lost its disk and whose
// clock went back; they are ordered by what they say, so that all nodes agree.
func (e Entry) compare(other Entry) int {
	if c := e.Stamp.Compare(other.Stamp); c != 0 {
		return c
	}
	return cmp.Or(strings.Compare(e.metadataKey(), other.metadataKey()), strings.Compare(string(e.Value), string(other.Value)))
}

func (e Entry) metadataKey() string {
	at := strconv.FormatInt(e.At.UnixMilli(), 10)
	return strings.Join([]string{e.Route, string(e.Kind), e.By, e.RequestID, e.What, at}, "\x00")
}

// withoutValue is the entry without its value.
func (e Entry) withoutValue() Entry {
	e.Value = nil
	return e
}

func (e Entry) register() register { return register{e.Route, e.Kind} }

// encode returns the entry as JSON.
func (e Entry) encode() []byte {
	b, err := json.Marshal(e)
	if err != nil {
		panic(fmt.Sprintf("control: cannot encode an entry: %v", err))
	}
	return b
}

// decodeEntry reads what encode writes. Fields that a newer gateway added are lost here, not where it is passed on.
func decodeEntry(data []byte) (Entry, error) {
	var e Entry
	if len(data) > maxEntryBytes {
		return e, fmt.Errorf("the entry has %d bytes, want at most %d", len(data), maxEntryBytes)
	}
	if err := json.Unmarshal(data, &e); err != nil {
		return e, err
	}
	if e.Stamp.IsZero() || checkName("route", e.Route) != nil || e.Kind == "" || len(e.Kind) > maxKindBytes {
		return e, fmt.Errorf("invalid entry with stamp %q, route %.100q and kind %.40q",
			e.Stamp, e.Route, e.Kind)
	}
	return e, nil
}

// A Request says who changes something, and on what condition.
type Request struct {
	By string // of the one who asks, 1 to 128 bytes
	// ID is the id of the request, for the audit. A canary step that comes again under the id of the one that stands is
	// answered with what stands, so that a retry after a lost answer is no error.
	ID string
	// Expect is the stamp of the register that the change was decided on; zero: whatever stands, or with Unset, nothing does.
	Expect Stamp
	Unset  bool
}

func (r Request) validate() error {
	if err := checkName("the operator's name", r.By); err != nil {
		return err
	}
	if r.ID == "" {
		return nil
	}
	return checkName("the request ID", r.ID)
}

// checkName says whether a name has 1 to 128 bytes of valid UTF-8 without control characters.
func checkName(field, name string) error {
	if name == "" || len(name) > maxNameBytes {
		return fmt.Errorf("%w: %s has %d bytes, want 1 to %d", ErrInvalid, field, len(name), maxNameBytes)
	}
	return checkText(field, name, maxNameBytes)
}

func checkText(field, text string, maxBytes int) error {
	if len(text) > maxBytes {
		return fmt.Errorf("%w: %s has %d bytes, want at most %d", ErrInvalid, field, len(text), maxBytes)
	}
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("%w: %s %q contains a control character or invalid UTF-8", ErrInvalid, field, text)
	}
	return nil
}

// parseUpstream reads an absolute URL of http or https without user, query and fragment.
func parseUpstream(field, text string) (*url.URL, error) {
	if err := checkText(field, text, maxURLBytes); err != nil {
		return nil, err
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" ||
		u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, fmt.Errorf("%w: %s is %q, want an http or https URL "+
			"without credentials, a query or a fragment", ErrInvalid, field, text)
	}
	return u, nil
}

// checkUpstream is parseUpstream where none is allowed too: the route's own.
func checkUpstream(field, text string) error {
	if text == "" {
		return nil
	}
	_, err := parseUpstream(field, text)
	return err
}

// upstreamOrNil reads a URL that was checked; nil for none, and for one that a newer gateway has checked.
func upstreamOrNil(text string) *url.URL {
	u, _ := parseUpstream("upstream", text)
	return u
}
