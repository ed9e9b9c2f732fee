package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"dongne/internal/serve"
)

// etagPattern matches a listing's ETag. A proxy that compresses responses may have added "W/".
var etagPattern = regexp.MustCompile(`^(?:W/)?"([1-9][0-9]{0,8})"$`)

// A handler returns the response to an authenticated user's request.
type handler func(r *http.Request, user string) (any, error)

// route returns a serve.Handler that authenticates the caller, catches up with the journal, and
// sends the result of handle as JSON.
func (m *market) route(handle handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := serve.User(r)
		if err != nil {
			return err
		}
		if err := m.journal.Fresh(r.Context()); err != nil { // another process may have written
			return err
		}
		response, err := handle(r, user)
		if err != nil {
			return err
		}
		if l, ok := response.(*Listing); ok {
			w.Header().Set("ETag", fmt.Sprintf(`"%d"`, l.Version))
		}
		return serve.JSON(w, http.StatusOK, response)
	}
}

// propose appends a change to the journal and returns the changed listing. It fails if the write
// fails or apply rejects the change.
func (m *market) propose(ctx context.Context, c change) (*Listing, error) {
	c, err := m.inStoredFormat(ctx, c)
	if err != nil {
		return nil, err
	}
	applied, err := m.journal.Propose(ctx, c)
	return applied.listing, cmp.Or(err, applied.err)
}

// listing returns a listing with all of its fields, or nil.
func (m *market) listing(id string) *Listing {
	var l *Listing
	m.journal.Read(func() { l = m.state.listings[id] })
	return l
}

// selectListings returns the listings that match, in any order and with all of their fields.
func (m *market) selectListings(matches func(*Listing) bool) []*Listing {
	var found []*Listing
	m.journal.Read(func() {
		for _, l := range m.state.listings {
			if matches(l) {
				found = append(found, l)
			}
		}
	})
	return found
}

// findListing returns a listing as user may see it, or errListingUnknown.
func (m *market) findListing(id, user string) (*Listing, error) {
	l := m.listing(id).viewFor(user)
	if l == nil {
		return nil, errListingUnknown
	}
	return l, nil
}

// versionedChange returns a change of the listing in r's path. If r has If-Match, it applies
// only to that version.
func versionedChange(r *http.Request, op, user string) (change, error) {
	c := change{Do: op, ID: r.PathValue("id"), By: user}
	header := strings.Join(r.Header.Values("If-Match"), ", ")
	if header == "" || header == "*" {
		return c, nil
	}
	match := etagPattern.FindStringSubmatch(header)
	if match == nil {
		return c, serve.Problem(http.StatusBadRequest, "if-match-invalid",
			`If-Match must be * or one version in quotes, such as "7", but is %.40s`, header)
	}
	c.Version, _ = strconv.Atoi(match[1]) // the pattern allows only small numbers
	return c, nil
}
