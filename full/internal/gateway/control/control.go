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
// highest [Stamp] wins. A stamp consists of a hybrid logical time (Kulkarni et al., "Logical
// Physical Clocks", 2014) and the name of the node that issued the stamp. A new change therefore
// outranks all changes that its gateway has already received, even if the clocks disagree. Applying
// entries is commutative and idempotent, so [State] does not depend on their order. A State is a
// map of last-writer-wins registers (Shapiro et al., "Conflict-free Replicated Data Types", 2011).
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
// client. A caller who has moved to the new side therefore stays there while that side's weight
// grows. Because the hash is effectively random, the share of callers on a side differs slightly
// from the weight. For 10,000 callers, the standard deviation is at most 0.5 percentage points. The
// share of requests can differ more if some callers send many more requests than the rest.
//
// # Older gateways
//
// A gateway stores and forwards entries from newer gateways even if it does not understand them. It
// treats an unknown switch mode as "on". For example, a gateway that predates the mode "redirect"
// continues to serve a route that newer gateways redirect to a CDN.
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
// A node's directory holds a log in the format of package filelog. The node regularly writes a
// snapshot and trims the log. Each command in that log is a gossip.Entry, whose data is either
// empty or an Entry as JSON. A node retains these entries:
//   - The newest entry of each register.
//   - Every entry that a peer might still need.
//   - The newest 1,000 entries, for the audit log. Superseded ones lose their values.
//
// For any other entry, the node stores only the sequence number. A peer that requests such an entry
// gets it without data.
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

// Errors that a change can fail with. They are wrapped with the details.
var (
	// ErrInvalid means that the change is malformed, regardless of the current state.
	ErrInvalid = errors.New("invalid change")
	// ErrRoute means that the route does not exist.
	ErrRoute = errors.New("unknown route")
	// ErrStep means that the step is not allowed in the current phase, or that another operator
	// holds the lock.
	ErrStep = errors.New("step not allowed")
	// ErrLocked means that the route is already locked.
	ErrLocked = errors.New("the route is locked")
	// ErrChanged means that the register does not have the stamp that the request expects.
	ErrChanged = errors.New("the setting has changed")
)

// Limits.
const (
	MaxBodyBytes    = 64 << 10 // for the body of a static response
	MaxAuditEntries = 1000
	maxNameBytes    = 128 // for a route, an operator's name, a request ID or a content type
	maxURLBytes     = 2048
	maxReasonBytes  = 512
	maxEntryBytes   = 8 * MaxBodyBytes // for an entry as JSON, where an escaped byte can take six bytes
	maxKindBytes    = 32
	maxStampWall    = 253402300799999 // the end of the year 9999 in Unix milliseconds
	maxStampCount   = 1 << 40
	maxYear         = 9999
	maxPercent      = 100
	weightSteps     = 10_000 // weights have a resolution of 0.01 percent
)

// A Kind is the type of setting that a register holds.
type Kind string

// The known kinds. A newer gateway may send entries of other kinds, which are stored and forwarded.
const (
	KindSwitch    Kind = "switch"
	KindCanary    Kind = "canary"
	KindStrangler Kind = "strangler"
)

// A Stamp is a hybrid logical timestamp that orders all changes. The zero Stamp precedes every
// change.
type Stamp struct {
	Wall  int64  // Unix milliseconds; at least the Wall of every stamp that the node knew
	Count uint64 // orders the changes with the same Wall
	Node  string // the node that issued the stamp
}

// Compare returns -1, 0 or +1 if s is before, equal to or after other.
func (s Stamp) Compare(other Stamp) int {
	return cmp.Or(cmp.Compare(s.Wall, other.Wall), cmp.Compare(s.Count, other.Count),
		strings.Compare(s.Node, other.Node))
}

// IsZero reports whether s is the zero Stamp.
func (s Stamp) IsZero() bool { return s == Stamp{} }

// String returns the stamp as "wall.count.node"; the zero Stamp is "".
func (s Stamp) String() string {
	if s.IsZero() {
		return ""
	}
	return fmt.Sprintf("%d.%d.%s", s.Wall, s.Count, s.Node)
}

// ParseStamp parses exactly the format that String returns. The error wraps ErrInvalid.
func ParseStamp(text string) (Stamp, error) {
	if text == "" {
		return Stamp{}, nil
	}
	wall, rest, _ := strings.Cut(text, ".")
	count, node, _ := strings.Cut(rest, ".")
	// Parse errors are caught below, by comparing s.String() with text.
	wallMillis, _ := strconv.ParseInt(wall, 10, 64)
	counter, _ := strconv.ParseUint(count, 10, 64)
	s := Stamp{Wall: wallMillis, Count: counter, Node: node}
	inRange := 0 <= s.Wall && s.Wall <= maxStampWall && s.Count <= maxStampCount
	if !inRange || node == "" || s.String() != text {
		return Stamp{}, fmt.Errorf("%w: %.100q is not a valid stamp", ErrInvalid, text)
	}
	return s, nil
}

// MarshalText encodes the stamp like String.
func (s Stamp) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes a stamp like ParseStamp.
func (s *Stamp) UnmarshalText(text []byte) (err error) {
	*s, err = ParseStamp(string(text))
	return err
}

// next returns a stamp that is later than s, for a change that the given node makes at the given
// time.
func (s Stamp) next(now time.Time, node string) Stamp {
	wall := min(max(now.UnixMilli(), 0), maxStampWall)
	if wall > s.Wall {
		return Stamp{Wall: wall, Node: node}
	}
	return Stamp{Wall: s.Wall, Count: s.Count + 1, Node: node}
}

// An Entry records one change to a register.
type Entry struct {
	Stamp     Stamp     `json:"stamp"`
	At        time.Time `json:"at"` // according to the gateway that accepted the change
	By        string    `json:"by"`
	RequestID string    `json:"request_id,omitempty"`
	Route     string    `json:"route"`
	Kind      Kind      `json:"kind"`
	What      string    `json:"what"` // a description, such as "canary 5 %"
	// Value is the register's new value as JSON. It is nil in superseded entries that are retained
	// only for the audit log.
	Value json.RawMessage `json:"value,omitempty"`
}

// compare orders entries by stamp. It breaks a tie by content, so that all nodes choose the same
// order. Different entries can have the same stamp if a node lost its disk and its clock was set
// back.
func (e Entry) compare(other Entry) int {
	if c := e.Stamp.Compare(other.Stamp); c != 0 {
		return c
	}
	return cmp.Or(strings.Compare(e.metadataKey(), other.metadataKey()),
		strings.Compare(string(e.Value), string(other.Value)))
}

// metadataKey joins all fields except the stamp and the value, for use as a sort key.
func (e Entry) metadataKey() string {
	at := strconv.FormatInt(e.At.UnixMilli(), 10)
	return strings.Join([]string{e.Route, string(e.Kind), e.By, e.RequestID, e.What, at}, "\x00")
}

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

// decodeEntry decodes and validates the output of encode. It ignores fields that a newer gateway
// has added. Peers still receive those fields, because the original bytes are forwarded.
func decodeEntry(data []byte) (Entry, error) {
	var e Entry
	if len(data) > maxEntryBytes {
		return e, fmt.Errorf("the entry has %d bytes, want at most %d", len(data), maxEntryBytes)
	}
	if err := json.Unmarshal(data, &e); err != nil {
		return e, err
	}
	validKind := e.Kind != "" && len(e.Kind) <= maxKindBytes
	if e.Stamp.IsZero() || checkName("route", e.Route) != nil || !validKind {
		return e, fmt.Errorf("invalid entry with stamp %q, route %.100q and kind %.40q",
			e.Stamp, e.Route, e.Kind)
	}
	return e, nil
}

// A Request identifies the operator who makes a change, and holds the change's precondition.
type Request struct {
	By string // the operator's name, 1 to 128 bytes
	// ID is the request ID for the audit log. It also lets a client retry a canary step after a
	// lost response. If a step has the same ID as the register's current entry, Node.Step returns
	// that entry and changes nothing.
	ID string
	// Expect is the stamp that the register must have. If it is zero and Unset is false, the change
	// is unconditional.
	Expect Stamp
	// Unset requires that the register has never been set.
	Unset bool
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

// checkName returns an error unless name has 1 to 128 bytes of valid UTF-8 without control
// characters. The argument field identifies the value in the error message.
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
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	if !utf8.ValidString(text) || strings.ContainsFunc(text, isControl) {
		return fmt.Errorf("%w: %s %q contains a control character or invalid UTF-8", ErrInvalid, field, text)
	}
	return nil
}

// parseUpstream parses an absolute http or https URL without credentials, a query or a fragment.
func parseUpstream(field, text string) (*url.URL, error) {
	if err := checkText(field, text, maxURLBytes); err != nil {
		return nil, err
	}
	u, err := url.Parse(text)
	isHTTP := err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, fmt.Errorf("%w: %s is %q, want an http or https URL "+
			"without credentials, a query or a fragment", ErrInvalid, field, text)
	}
	return u, nil
}

// checkUpstream validates a URL like parseUpstream, but also accepts "", which selects the route's
// configured upstream.
func checkUpstream(field, text string) error {
	if text == "" {
		return nil
	}
	_, err := parseUpstream(field, text)
	return err
}

// upstreamOrNil parses a stored URL. It returns nil if the text is empty or invalid. A stored URL
// can be invalid if a newer gateway wrote it.
func upstreamOrNil(text string) *url.URL {
	u, _ := parseUpstream("upstream", text)
	return u
}
