package alert

import (
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve"
	"dongne/full/internal/units"
	"dongne/full/internal/webhook"
	"dongne/full/logs/api"
	"dongne/full/logs/query"
)

const maxQueryBytes = 4096

// validName matches an alert's name. The name must be short enough to be part of an event ID, and
// must not need escaping in a URL.
var validName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,40}$`)

// comparison is an alert's threshold, such as >10.
type comparison struct {
	operator string
	number   int64
}

func (c comparison) isUpperBound() bool { return c.operator[0] == '<' }

// holds reports whether a count satisfies the comparison.
func (c comparison) holds(count int64) bool {
	switch c.operator {
	case ">":
		return count > c.number
	case ">=":
		return count >= c.number
	case "<":
		return count < c.number
	}
	return count <= c.number
}

// parseComparison parses an operator and a non-negative number, such as >=10.
func parseComparison(text string) (c comparison, ok bool) {
	digits := strings.TrimLeft(text, "<>=")
	number, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	c = comparison{operator: strings.TrimSuffix(text, digits), number: number}
	switch c.operator {
	case ">", ">=", "<", "<=":
		return c, err == nil && number >= 0
	}
	return c, false
}

// windowAndThreshold parses the fields Within and Count. The alert must be valid.
func (a *Alert) windowAndThreshold() (within time.Duration, c comparison) {
	within, _ = units.ParseDuration(a.Within)
	c, _ = parseComparison(a.Count)
	return within, c
}

// validate returns a serve.Problem if the alert or its name is invalid.
func (a *Alert) validate(name string, allowPrivate, isNew bool) error {
	invalid := func(field, format string, args ...any) error {
		return serve.Problem(http.StatusBadRequest, "alert-invalid", field+": "+format, args...)
	}
	if !validName.MatchString(name) {
		return invalid("name", "want 1 to 40 characters from A-Z, a-z, 0-9, _ and -")
	}
	if len(a.Q) > maxQueryBytes {
		return invalid("q", "the query exceeds the limit of %d bytes", maxQueryBytes)
	}
	q, err := query.Follow(a.Q, noKnownFields)
	if err == nil && isNew {
		err = q.Root.CheckStorable()
	}
	if err != nil {
		return invalid("q", "%v", err)
	}
	if _, ok := parseComparison(a.Count); !ok {
		return invalid("count", "want a comparison such as >10 or <1, not %q", a.Count)
	}
	within, err := units.ParseDuration(a.Within)
	if err != nil || within < minWindow || within > maxWindow {
		return invalid("within", "want a duration from 1m to 7d, not %q", a.Within)
	}
	if err := webhook.CheckURL(a.URL, allowPrivate); err != nil {
		return invalid("url", "%v", err)
	}
	return nil
}

// RevocationCheckedRoutes lists the routes that a revoked token must never reach.
var RevocationCheckedRoutes = []string{"PUT /alerts/{alert}", "DELETE /alerts/{alert}"}

// Routes returns the handlers. They require both the read and the write scope. An alert reveals
// which lines exist, like a search, and it also makes this process send requests.
func (a *Alerts) Routes() map[string]serve.Handler {
	return map[string]serve.Handler{
		"GET /alerts":            withScopes(a.list),
		"PUT /alerts/{alert}":    withScopes(a.put),
		"DELETE /alerts/{alert}": withScopes(a.delete),
	}
}

func withScopes(handle serve.Handler) serve.Handler {
	return serve.Scoped(api.ReadScope, serve.Scoped(api.WriteScope, handle))
}

func (a *Alerts) list(w http.ResponseWriter, _ *http.Request) error {
	return serve.List(w, a.List(), "")
}

func (a *Alerts) put(w http.ResponseWriter, r *http.Request) error {
	var alert Alert
	if err := serve.Decode(r, &alert); err != nil {
		return err
	}
	v, created, err := a.Put(r.PathValue("alert"), alert)
	if err != nil {
		return toProblem(err)
	}
	status := http.StatusOK
	if created {
		status = http.StatusCreated
	}
	return serve.JSON(w, status, v)
}

func (a *Alerts) delete(w http.ResponseWriter, r *http.Request) error {
	found, err := a.Delete(r.PathValue("alert"))
	if err == nil && !found {
		err = serve.Problem(http.StatusNotFound, "alert-unknown", "the alert %q does not exist",
			r.PathValue("alert"))
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return toProblem(err)
}

// toProblem converts known errors to a serve.Problem, and returns any other error unchanged.
func toProblem(err error) error {
	switch {
	case errors.Is(err, ErrLimit):
		return serve.Problem(http.StatusConflict, "limit-reached", "%v", err)
	case disk.IsFull(err):
		return serve.Problem(http.StatusInsufficientStorage, "disk-full",
			"the disk is full; nothing was changed").Outcome("not_applied")
	}
	return err
}
