package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"
	"dongne/full/internal/servicetoken"
)

// followDeletions erases the texts of each user whom auth deletes, until ctx is done.
func (d *desk) followDeletions(ctx context.Context, c servicetoken.Credentials, log *slog.Logger) {
	people.Deletions{
		Credentials: c,
		Log:         log,
		Position: func(ctx context.Context) (position string, err error) {
			err = d.db.Fresh(ctx)
			d.db.ReadLocal(func(s *state) { position = s.Position })
			return position, err
		},
		Save: func(ctx context.Context, step feed.Step) error {
			_, err := d.db.Propose(ctx, change{Feed: &step})
			return err
		},
		Users: func(context.Context) (users []string, err error) {
			cases, _ := d.readState()
			for _, c := range cases {
				users = append(users, c.people()...)
			}
			return users, nil
		},
		Remove: func(ctx context.Context, user string) error {
			_, err := d.db.Propose(ctx, change{Erase: user})
			return err
		},
	}.Run(ctx)
}

// copyAccount returns a change.Report with the account, if any, that an anonymous report names.
// It returns nil and false if the login is the account's ID, or if auth is down.
func (d *desk) copyAccount(r *http.Request, c *Case) (account *Case, needsMark bool) {
	login := c.author()
	if !c.isAnonymous() || login == "" || c.State == stateDecided {
		return nil, false
	}
	id, err := d.names.ID(r, "@"+login)
	if problemStatus(err) == http.StatusNotFound { // only administrators find a private login
		user, _ := d.callService(r, http.MethodGet, "/auth/users/@"+escapeURL(login), "", "")
		id = lookupJSON(user, "sub")
		login = "" // it may be a contact detail
	} else if err != nil || id == login {
		return nil, false
	}
	if id == "" {
		return nil, true
	}
	user, _ := json.Marshal(map[string]string{"user": id, "login": login}) // strings always encode
	return &Case{Copies: map[string]json.RawMessage{"@" + id: user}}, true
}

// markForErasure makes the decision of a case erase its values. The mark is the deletion of a user
// who cannot exist.
func (d *desk) markForErasure(r *http.Request, c *Case) error {
	_, err := d.db.Propose(r.Context(), change{Erase: c.erasureMark()})
	return err
}

func (c *Case) erasureMark() string { return fmt.Sprint("reporter of case ", c.ID) }

// eraseUser records that a user is deleted, and removes their texts from all cases.
func (s *state) eraseUser(user string) {
	s.Deleted[user] = true
	for i, c := range s.Cases {
		if slices.Contains(c.people(), user) {
			erased := *c
			erased.erase(s.Deleted)
			s.Cases[i] = &erased
		}
	}
}

// erase removes the texts of deleted users from a case. Copies stay until the case is decided, so
// that a reported user cannot destroy the evidence by deleting their account.
func (c *Case) erase(deleted map[string]bool) {
	if deleted[c.author()] || c.State == stateDecided && deleted[c.erasureMark()] {
		c.Values = maps.Clone(c.Values)
		// A value that has a copy is the ID of a resource, which the actions need.
		maps.DeleteFunc(c.Values, func(field, _ string) bool { return c.Copies[field] == nil })
	}
	if c.State == stateDecided {
		c.Copies = maps.Clone(c.Copies)
		maps.DeleteFunc(c.Copies, func(_ string, resource json.RawMessage) bool {
			return deleted[ownerOf(resource)]
		})
	}
}

// people returns the users whose texts a case has. An unknown user appears as "".
func (c *Case) people() []string { return append(c.owners(), c.author()) }

// owners returns the users whose resources a case has copied.
func (c *Case) owners() []string {
	var users []string
	for _, resource := range c.Copies {
		users = append(users, ownerOf(resource))
	}
	return users
}

// author returns the user who filled in the form. For an anonymous report, that is the user whom
// its field "login" names, if any.
func (c *Case) author() string {
	if c.isAnonymous() {
		return c.Values["login"]
	}
	return c.By
}

func (c *Case) isAnonymous() bool { return strings.HasPrefix(c.By, "@") }

// ownerOf returns the user whose listing, message or profile a copy is (see resourcePaths).
func ownerOf(resource json.RawMessage) string {
	type listing struct{ Seller string }
	var r struct {
		Seller, From, User string
		Fields             listing   // in a document from search
		Items              []listing // a person's listings
	}
	_ = json.Unmarshal(resource, &r) // a field of another type stays empty
	if len(r.Items) > 0 {
		return r.Items[0].Seller
	}
	return cmp.Or(r.Seller, r.Fields.Seller, r.From, r.User)
}
