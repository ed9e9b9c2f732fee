package outbox

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"dongne/full/internal/webhook"
)

// Limits of a request.
const (
	maxTypes     = 32 // filters per endpoint
	maxTypeBytes = 128
	maxKeyBytes  = 255
	maxUserBytes = 255
)

// Statuses of an Endpoint.
const (
	StatusEnabled  = "enabled"
	StatusDisabled = "disabled"
)

// Endpoint is the API representation of a registration.
type Endpoint struct {
	ID             string    `json:"id"`   // sorts by time
	User           string    `json:"user"` // the user who registered it
	URL            string    `json:"url"`
	Types          []string  `json:"types"` // an empty list selects all events
	CreatedAt      time.Time `json:"created_at"`
	Secret         string    `json:"secret,omitempty"`          // only in the results of Create and Rotate
	OldSecretUntil time.Time `json:"old_secret_until,omitzero"` // when the previous secret expires
	Status         string    `json:"status"`                    // enabled or disabled
	DisabledReason string    `json:"disabled_reason,omitempty"`
	LastEventID    string    `json:"last_event_id,omitempty"` // the last event that was delivered
	LastSuccessAt  time.Time `json:"last_success_at,omitzero"`
	LastFailure    *Failure  `json:"last_failure,omitempty"` // can be older than the last success
	// Failures is the number of failed scheduled attempts to deliver the current event.
	Failures       int       `json:"consecutive_failures,omitempty"`
	FailingEventID string    `json:"failing_event_id,omitempty"` // the event whose last attempt failed
	NextAttemptAt  time.Time `json:"next_attempt_at,omitzero"`   // the next retry of that event
}

// Failure is an attempt that failed.
type Failure struct {
	At     time.Time `json:"at"`
	Status int       `json:"status,omitempty"` // HTTP status; 0 if there was no response
	Error  string    `json:"error"`
}

// Attempt is one request to an endpoint.
type Attempt struct {
	EventID    string    `json:"event_id"`
	At         time.Time `json:"at"`
	DurationMS int64     `json:"duration_ms"`
	Status     int       `json:"status,omitempty"` // HTTP status; 0 if there was no response
	Error      string    `json:"error,omitempty"`  // empty if the event was delivered
}

func (a attempt) view() Attempt {
	return Attempt{
		EventID:    a.Event,
		At:         fromUnixNano(a.At),
		DurationMS: a.DurationMS,
		Status:     a.Status,
		Error:      a.Error,
	}
}

// view returns the endpoint's API representation, without its secret.
func (e endpoint) view() Endpoint {
	v := Endpoint{
		ID:             e.ID,
		User:           e.User,
		URL:            e.URL,
		Types:          append([]string{}, e.Types...),
		CreatedAt:      fromUnixNano(e.Created),
		Status:         StatusEnabled,
		DisabledReason: e.DisabledReason,
		LastEventID:    e.Progress.LastEvent,
		LastSuccessAt:  fromUnixNano(e.Progress.LastSuccess),
		Failures:       e.Progress.Failures,
		FailingEventID: e.Progress.FailingEvent,
	}
	if len(e.Secrets) > 1 {
		v.OldSecretUntil = fromUnixNano(e.Secrets[1].Until)
	}
	if e.DisabledReason != "" {
		v.Status = StatusDisabled
	} else {
		v.NextAttemptAt = e.Progress.retryAt()
	}
	if f := e.Progress.LastFailure; f != nil {
		v.LastFailure = &Failure{At: fromUnixNano(f.At), Status: f.Status, Error: f.Error}
	}
	return v
}

// fromUnixNano converts Unix nanoseconds to a time. It returns the zero time for 0.
func fromUnixNano(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}

func checkRequest(user, key string) error {
	if user == "" || len(user) > maxUserBytes {
		return &InvalidError{"user", fmt.Sprintf("must be 1 to %d bytes long", maxUserBytes)}
	}
	if key == "" || len(key) > maxKeyBytes {
		detail := fmt.Sprintf("an idempotency key of 1 to %d bytes is required", maxKeyBytes)
		return &InvalidError{"key", detail}
	}
	return nil
}

func checkURL(text string, allowPrivate bool) error {
	if err := webhook.CheckURL(text, allowPrivate); err != nil {
		return &InvalidError{"url", err.Error()}
	}
	return nil
}

// typeFilter matches an event type, or a prefix followed by ".*".
var typeFilter = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*(\.\*)?$`)

func checkTypes(types, known []string) error {
	if len(types) > maxTypes {
		return &InvalidError{"types", fmt.Sprintf("must have at most %d entries", maxTypes)}
	}
	for i, t := range types {
		field := fmt.Sprintf("types[%d]", i)
		matches := func(eventType string) bool { return filterMatches(t, eventType) }
		switch {
		case len(t) > maxTypeBytes || !typeFilter.MatchString(t):
			detail := `must be an event type such as "a.b.c", or a prefix such as "a.b.*"`
			return &InvalidError{field, detail}
		case slices.Contains(types[:i], t):
			return &InvalidError{field, "is listed more than once"}
		case len(known) > 0 && !slices.ContainsFunc(known, matches):
			detail := fmt.Sprintf("matches no event type; use a full type name such as %q", known[0])
			return &InvalidError{field, detail}
		}
	}
	return nil
}
