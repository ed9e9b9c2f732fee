package outbox

import (
	"cmp"
	"encoding/base32"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/webhook"
)

// Limits on the registry's size.
const (
	MaxEndpoints = 100            // across all users
	MaxSecrets   = 4              // active secrets per endpoint, including the newest
	MaxKeys      = 4096           // stored idempotency keys
	KeyLifetime  = 24 * time.Hour // how long an idempotency key is stored, in log time
	MaxAttempts  = 100            // recent attempts stored per endpoint

	// RotationOverlap is how long a replaced secret is still used for signing.
	RotationOverlap = 24 * time.Hour
)

// command is one entry of the log, encoded as JSON. This table lists the JSON fields that each kind
// of command uses. The JSON field "take" is Force.
//
//	create    user, key, url, types, secret, cursor
//	rotate    user, key, id, secret
//	delete    user, id
//	enable    user, id
//	skip      user, key, id, event
//	attempted id, attempts
//	progress  epoch, reports
//	lease     holder, ttl, take
//	release   holder
type command struct {
	Kind    string           `json:"kind"`
	User    string           `json:"user,omitempty"`
	Key     string           `json:"key,omitempty"`
	ID      string           `json:"id,omitempty"`
	URL     string           `json:"url,omitempty"`
	Types   []string         `json:"types,omitempty"`
	Secret  string           `json:"secret,omitempty"`
	Cursor  string           `json:"cursor,omitempty"`
	Event   string           `json:"event,omitempty"`
	Epoch   uint64           `json:"epoch,omitempty"`
	Reports []progressReport `json:"reports,omitempty"`
	Holder  string           `json:"holder,omitempty"`
	TTL     int64            `json:"ttl,omitempty"` // nanoseconds
	// Force takes the lease even if it has not expired, because its holder no longer exists.
	Force bool `json:"take,omitempty"`

	Attempts []attempt `json:"attempts,omitempty"` // the attempts that Resend or Test made
}

// progressReport saves the delivery progress of one endpoint.
type progressReport struct {
	ID             string   `json:"id"`
	Generation     uint64   `json:"turn"`
	Progress       progress `json:"progress"`
	DisabledReason string   `json:"disabled,omitempty"` // if not empty, disables the endpoint

	Attempts []attempt `json:"attempts,omitempty"` // the attempts since the last report
}

// progress is an endpoint's delivery position and retry state. Times are Unix nanoseconds, or 0 for
// never.
type progress struct {
	Cursor string `json:"cursor"` // all earlier events were delivered or filtered out
	// DeliveredIDs lists the events after the cursor that were already delivered or skipped. The
	// slice is never modified in place.
	DeliveredIDs  []string `json:"done,omitempty"`
	Failures      int      `json:"attempts,omitempty"` // consecutive failed scheduled attempts
	FailingEvent  string   `json:"failing,omitempty"`  // the event whose last attempt failed
	NextAttemptAt int64    `json:"next,omitempty"`     // the next scheduled attempt
	LastEvent     string   `json:"last_event,omitempty"`
	LastSuccess   int64    `json:"last_success,omitempty"`
	LastFailure   *failure `json:"last_failure,omitempty"`
	// NotBefore comes from the endpoint's Retry-After header. Only the worker's copy has it.
	NotBefore int64 `json:"-"`
}

// retryAt returns the time of the next attempt, which is either the scheduled one or an extra one
// (see webhook.RetryInterval). It returns the zero time if no retry is pending.
func (p progress) retryAt() time.Time {
	if p.NextAttemptAt == 0 || p.LastFailure == nil {
		return fromUnixNano(p.NextAttemptAt)
	}
	extra := p.LastFailure.At + int64(webhook.RetryInterval)
	return fromUnixNano(max(min(p.NextAttemptAt, extra), p.NotBefore))
}

// failure describes a failed attempt. It is immutable.
type failure struct {
	At     int64  `json:"at"`
	Status int    `json:"status,omitempty"` // 0 if there was no response
	Error  string `json:"error"`
}

// attempt records one request to an endpoint and its result.
type attempt struct {
	Event      string `json:"event"`
	At         int64  `json:"at"` // Unix nanoseconds
	DurationMS int64  `json:"ms"`
	Status     int    `json:"status,omitempty"` // 0 if there was no response
	Error      string `json:"error,omitempty"`  // empty if the event was delivered
}

// endpoint is the stored registration of a webhook endpoint. Its slices and pointers are replaced
// instead of modified, so later changes do not affect a shallow copy.
type endpoint struct {
	ID      string   `json:"id"`
	User    string   `json:"user"`
	URL     string   `json:"url"`
	Types   []string `json:"types,omitempty"`
	Created int64    `json:"created"`
	// Generation is the number of the log slot that created or last enabled the endpoint. Progress
	// reports from an earlier generation are ignored.
	Generation     uint64   `json:"turn"`
	Secrets        []secret `json:"secrets"`
	DisabledReason string   `json:"disabled,omitempty"` // empty if enabled
	Progress       progress `json:"progress"`

	Attempts []attempt `json:"attempts,omitempty"` // the most recent attempts, oldest first
}

// secret is a signing secret. The first element of endpoint.Secrets is the current secret, whose
// Until is 0. For a replaced secret, Until is the expiry time in Unix nanoseconds.
type secret struct {
	Text  string `json:"text"`
	Until int64  `json:"until,omitempty"`
}

// lease identifies the process that delivers events.
type lease struct {
	Holder string `json:"holder,omitempty"`
	// Epoch is the number of the log slot in which the holder acquired the lease. Progress reports
	// from an earlier epoch are rejected.
	Epoch uint64 `json:"epoch,omitempty"`
	Until int64  `json:"until,omitempty"`
}

// idempotencyRecord stores the result of the first request with an idempotency key.
type idempotencyRecord struct {
	User     string   `json:"user"`
	Key      string   `json:"key"`
	Kind     string   `json:"kind"`
	At       int64    `json:"at"`
	Event    string   `json:"event,omitempty"`
	Endpoint endpoint `json:"endpoint"`
}

// result is the outcome of a command.
type result struct {
	endpoint endpoint
	replayed bool
	err      error
}

// A result can have these internal errors, in addition to the exported ones.
var (
	errLeaseLost      = errors.New("outbox: another process has taken over delivery")
	errLeaseHeld      = errors.New("outbox: another process holds the lease")
	errUnknownCommand = errors.New("outbox: this version does not support the log entry")
)

// registry is the log's state machine. It holds the endpoints, their progress and the lease. Its
// JSON encoding is the snapshot.
type registry struct {
	Lease     lease               `json:"lease,omitzero"`
	Endpoints []endpoint          `json:"endpoints,omitempty"` // sorted by id
	Keys      []idempotencyRecord `json:"keys,omitempty"`      // in the order of the log

	clock sharedlog.Clock // converts log times to the wall-clock times that the registry stores
}

// Prepare returns results immediately for the commands that change nothing, and encodes the other
// commands for the log. Apply evaluates the encoded commands again, because the state might have
// changed by then.
func (r *registry) Prepare(at sharedlog.Position, requests []command) []sharedlog.Prepared[result] {
	at.Time = r.clock.TimeOfDay(at.Time)
	prepared := make([]sharedlog.Prepared[result], len(requests))
	for i, c := range requests {
		if c.Kind == "lease" && r.Lease.Until-at.Time > int64(orphanedLeaseThreshold) {
			c.Force = true
		}
		res, change := r.evaluate(c, at, i)
		if change == nil {
			prepared[i] = sharedlog.Prepared[result]{Done: true, Result: res}
			continue
		}
		data, err := json.Marshal(c)
		if err != nil {
			panic("outbox: cannot encode command: " + err.Error())
		}
		prepared[i].Commands = [][]byte{data}
	}
	return prepared
}

// Apply applies the commands of one slot. It sets b.Unreadable if it cannot decode one.
func (r *registry) Apply(b *sharedlog.Batch) []result {
	at := sharedlog.Position{Slot: b.Slot, Time: r.clock.TimeOfDay(b.Time)}
	results := make([]result, len(b.Commands))
	for i, entry := range b.Commands {
		var c command
		if err := json.Unmarshal(entry.Data, &c); err != nil {
			b.Unreadable = err
			return nil
		}
		res, change := r.evaluate(c, at, i)
		if res.err == errUnknownCommand {
			b.Unreadable = fmt.Errorf("unknown command %q", c.Kind)
			return nil
		}
		if change != nil {
			change()
		}
		results[i] = res
	}
	return results
}

// SetClock implements sharedlog.Timed.
func (r *registry) SetClock(c sharedlog.Clock) { r.clock = c }

// Correct implements sharedlog.Timed. The log calls it after a clock was found to be ahead. It
// moves back the stored times that were computed with that clock.
func (r *registry) Correct(now, _ int64) {
	now = r.clock.TimeOfDay(now)
	r.Lease.Until = min(r.Lease.Until, now)
	for i := range r.Keys {
		r.Keys[i].At = min(r.Keys[i].At, now)
	}
	for i := range r.Endpoints {
		e := &r.Endpoints[i]
		e.Secrets = slices.Clone(e.Secrets)
		for k := range e.Secrets {
			e.Secrets[k].Until = min(e.Secrets[k].Until, now+int64(RotationOverlap))
		}
		e.Progress.NextAttemptAt = min(e.Progress.NextAttemptAt, now)
	}
}

// Snapshot returns the registry as JSON.
func (r *registry) Snapshot() ([]byte, bool) {
	state, err := json.Marshal(r)
	return state, err == nil
}

// Restore replaces the registry with a snapshot.
func (r *registry) Restore(state []byte) error {
	var restored registry
	if err := json.Unmarshal(state, &restored); err != nil {
		return err
	}
	*r = restored
	return nil
}

// evaluate returns a command's result, and a function that applies the command to the registry. The
// function is nil if the command changes nothing. The index is the command's position in its slot.
func (r *registry) evaluate(c command, at sharedlog.Position, index int) (result, func()) {
	switch c.Kind {
	case "create", "rotate", "skip":
		return r.evaluateIdempotent(c, at, index)
	case "progress":
		return r.evaluateProgress(c)
	case "lease", "release":
		return r.evaluateLease(c, at)
	case "delete", "enable", "attempted":
		i, ok := r.find(c.ID)
		switch {
		case !ok:
			return result{err: ErrUnknown}, nil
		case c.Kind == "delete":
			return result{}, func() { r.Endpoints = slices.Delete(r.Endpoints, i, i+1) }
		case c.Kind == "enable":
			return result{}, func() { r.Endpoints[i].enable(at.Slot) }
		}
		return result{}, func() { r.Endpoints[i].addAttempts(c.Attempts) }
	}
	return result{err: errUnknownCommand}, nil
}

// enable enables the endpoint, starts a new generation, and resets the retry state so that the next
// attempt is made immediately.
func (e *endpoint) enable(slot uint64) {
	e.Generation = slot
	e.DisabledReason = ""
	e.Progress.Failures, e.Progress.NextAttemptAt = 0, 0
}

// addAttempts records attempts and ignores duplicates. Duplicates occur because a report is sent
// again if the outcome of its write is unknown.
func (e *endpoint) addAttempts(attempts []attempt) {
	e.Attempts = mergeAttempts(e.Attempts, withoutAttempts(attempts, e.Attempts))
}

// withoutAttempts returns a copy of attempts, without the elements that are also in the known list.
func withoutAttempts(attempts, known []attempt) []attempt {
	return slices.DeleteFunc(slices.Clone(attempts), func(a attempt) bool {
		return slices.Contains(known, a)
	})
}

// mergeAttempts combines two lists into a new slice that is sorted by time. It keeps only the
// newest MaxAttempts attempts.
func mergeAttempts(older, newer []attempt) []attempt {
	all := slices.Concat(older, newer)
	slices.SortStableFunc(all, func(a, b attempt) int { return cmp.Compare(a.At, b.At) })
	return all[max(0, len(all)-MaxAttempts):]
}

// evaluateIdempotent evaluates a create, rotate or skip command. The first request with an
// idempotency key is applied. An identical request with that key gets the same result, and a
// different one gets ErrKeyReused.
func (r *registry) evaluateIdempotent(c command, at sharedlog.Position, index int) (result, func()) {
	records := r.unexpiredKeys(at.Time)
	for _, k := range records {
		if k.User != c.User || k.Key != c.Key {
			continue
		}
		isSameRequest := k.Kind == c.Kind && k.Endpoint.ID == c.ID && k.Event == c.Event
		if c.Kind == "create" {
			isSameRequest = k.Kind == c.Kind && k.Endpoint.URL == c.URL &&
				slices.Equal(k.Endpoint.Types, c.Types)
		}
		if !isSameRequest {
			return result{err: ErrKeyReused}, nil
		}
		return result{endpoint: k.Endpoint, replayed: true}, nil
	}
	if len(records) >= MaxKeys {
		err := fmt.Errorf("%w: %d idempotency keys were used within %v",
			ErrLimit, MaxKeys, KeyLifetime)
		return result{err: err}, nil
	}
	var e endpoint
	var err error
	switch c.Kind {
	case "create":
		e, err = r.createEndpoint(c, at, index)
	case "rotate":
		e, err = r.rotateSecret(c, at)
	case "skip":
		e, err = r.skipEvent(c, at)
	}
	if err != nil {
		return result{err: err}, nil
	}
	stored := e // the result omits the fields that change with each delivery
	stored.Progress, stored.Attempts = progress{}, nil
	return result{endpoint: stored}, func() {
		record := idempotencyRecord{
			User:     c.User,
			Key:      c.Key,
			Kind:     c.Kind,
			At:       at.Time,
			Event:    c.Event,
			Endpoint: stored,
		}
		r.Keys = append(slices.Clone(r.unexpiredKeys(at.Time)), record)
		if i, ok := r.find(e.ID); ok {
			r.Endpoints[i] = e
		} else {
			r.Endpoints = slices.Insert(r.Endpoints, i, e)
		}
	}
}

// createEndpoint returns the new endpoint for a create command, without storing it.
func (r *registry) createEndpoint(c command, at sharedlog.Position, index int) (endpoint, error) {
	if len(r.Endpoints) >= MaxEndpoints {
		return endpoint{}, fmt.Errorf("%w: there are already %d endpoints", ErrLimit, MaxEndpoints)
	}
	return endpoint{
		ID:         endpointID(at.Time, index),
		User:       c.User,
		URL:        c.URL,
		Types:      c.Types,
		Created:    at.Time,
		Generation: at.Slot,
		Secrets:    []secret{{Text: c.Secret}},
		Progress:   progress{Cursor: c.Cursor},
	}, nil
}

// rotateSecret returns a copy of the endpoint in which the command's secret is the current one. It
// sets an expiry time on the previous secret, and drops expired secrets.
func (r *registry) rotateSecret(c command, at sharedlog.Position) (endpoint, error) {
	e, err := r.get(c.ID)
	if err != nil {
		return e, err
	}
	secrets := []secret{{Text: c.Secret}}
	for _, s := range e.Secrets {
		if s.Until == 0 {
			s.Until = at.Time + int64(RotationOverlap)
		}
		if s.Until > at.Time {
			secrets = append(secrets, s)
		}
	}
	if len(secrets) > MaxSecrets {
		return endpoint{}, fmt.Errorf("%w: the endpoint already has %d active secrets", ErrLimit, MaxSecrets)
	}
	e.Secrets = secrets
	return e, nil
}

// skipEvent returns a copy of the endpoint. The copy is enabled, and its failing event is marked as
// delivered.
func (r *registry) skipEvent(c command, at sharedlog.Position) (endpoint, error) {
	e, err := r.get(c.ID)
	if err != nil {
		return e, err
	}
	if c.Event == "" || e.Progress.FailingEvent != c.Event {
		return endpoint{}, ErrNotFailing
	}
	e.enable(at.Slot)
	e.Progress.DeliveredIDs = append(slices.Clone(e.Progress.DeliveredIDs), c.Event)
	e.Progress.FailingEvent = ""
	return e, nil
}

// evaluateProgress evaluates a command with progress reports. It rejects a command from an earlier
// lease epoch, and ignores each report from an earlier generation of its endpoint.
func (r *registry) evaluateProgress(c command) (result, func()) {
	if c.Epoch != r.Lease.Epoch {
		return result{err: errLeaseLost}, nil
	}
	anyCurrent := slices.ContainsFunc(c.Reports, func(p progressReport) bool {
		return r.endpointForReport(p) != nil
	})
	if !anyCurrent {
		return result{}, nil
	}
	return result{}, func() {
		for _, p := range c.Reports {
			if e := r.endpointForReport(p); e != nil {
				e.Progress, e.DisabledReason = p.Progress, cmp.Or(e.DisabledReason, p.DisabledReason)
				e.addAttempts(p.Attempts)
			}
		}
	}
}

// endpointForReport returns the report's endpoint. It returns nil if the endpoint was deleted, or
// if the endpoint and the report have different generations.
func (r *registry) endpointForReport(p progressReport) *endpoint {
	i, ok := r.find(p.ID)
	if !ok || r.Endpoints[i].Generation != p.Generation {
		return nil
	}
	return &r.Endpoints[i]
}

// evaluateLease evaluates a command that acquires, renews or releases the lease.
func (r *registry) evaluateLease(c command, at sharedlog.Position) (result, func()) {
	isHolder := r.Lease.Holder == c.Holder
	switch {
	case c.Kind == "release" && isHolder:
		return result{}, func() { r.Lease.Holder, r.Lease.Until = "", 0 }
	case c.Kind == "release":
		return result{}, nil
	case isHolder:
		return result{}, func() { r.Lease.Until = at.Time + c.TTL }
	case r.Lease.Until > at.Time && !c.Force:
		return result{err: errLeaseHeld}, nil
	}
	return result{}, func() { r.Lease = lease{Holder: c.Holder, Epoch: at.Slot, Until: at.Time + c.TTL} }
}

// unexpiredKeys returns the idempotency records that have not expired at the given time.
func (r *registry) unexpiredKeys(now int64) []idempotencyRecord {
	isUnexpired := func(k idempotencyRecord) bool { return k.At+int64(KeyLifetime) > now }
	first := slices.IndexFunc(r.Keys, isUnexpired)
	if first < 0 {
		return nil
	}
	return r.Keys[first:]
}

// get returns an endpoint, or ErrUnknown.
func (r *registry) get(id string) (endpoint, error) {
	i, ok := r.find(id)
	if !ok {
		return endpoint{}, ErrUnknown
	}
	return r.Endpoints[i], nil
}

// find returns the index of an endpoint, or the index at which to insert it.
func (r *registry) find(id string) (int, bool) {
	return slices.BinarySearchFunc(r.Endpoints, id, func(e endpoint, id string) int {
		return strings.Compare(e.ID, id)
	})
}

const idPrefix = "wh_"

// endpointID returns an ID that sorts by time. After its prefix, the ID is the base32hex encoding
// of the slot's time in Unix nanoseconds (64 bits) and the command's index in the slot (16 bits).
// IDs are unique, because no two slots have the same time.
func endpointID(at int64, index int) string {
	var b [10]byte
	binary.BigEndian.PutUint64(b[:], uint64(at))
	binary.BigEndian.PutUint16(b[8:], uint16(index))
	return idPrefix + strings.ToLower(base32.HexEncoding.EncodeToString(b[:]))
}

// subscribesTo reports whether the endpoint's filters match an event type.
func (e endpoint) subscribesTo(eventType string) bool {
	return len(e.Types) == 0 || slices.ContainsFunc(e.Types, func(filter string) bool {
		return filterMatches(filter, eventType)
	})
}

func filterMatches(filter, eventType string) bool {
	if prefix, ok := strings.CutSuffix(filter, "*"); ok {
		return strings.HasPrefix(eventType, prefix)
	}
	return eventType == filter
}

// activeSecrets returns the secrets to sign with at the given time, newest first.
func (e endpoint) activeSecrets(now int64) (secrets []string) {
	for _, s := range e.Secrets {
		if s.Until == 0 || s.Until > now {
			secrets = append(secrets, s.Text)
		}
	}
	return secrets
}
