package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"
)

// followAuth records which users are disabled or deleted, until ctx is done.
func (m *market) followAuth(ctx context.Context, authURL *url.URL, httpClient *http.Client) {
	auth := people.NewClient(authURL, httpClient)
	follower := m.newFollower("auth", authURL.JoinPath("people/events").String(), httpClient)
	follower.Handle = func(ctx context.Context, data []byte, step feed.Step) error {
		var event people.Event
		if err := json.Unmarshal(data, &event); err != nil {
			return fmt.Errorf("decode an event of auth: %w", err)
		}
		if event.Status == people.Disabled {
			// When auth gets newer data back, it repeats old events. They must not cancel the
			// reservations that the user got after being enabled again.
			users, err := auth.ByIDs(ctx, "", []string{event.User})
			if err != nil {
				return err
			}
			if len(users) == 1 && users[0].Status == people.Active {
				return feed.ErrIgnored
			}
		}
		return m.recordUserStatus(ctx, event.User, event.Status, step)
	}
	follower.Resync = m.reportBlocked("auth", func(ctx context.Context, guard feed.Step) error {
		return m.resyncUsers(ctx, auth, guard)
	})
	// No event reports that auth has a user again, so check before each connection to the feed. The
	// stored position can be too old to reveal a lost sign-up, so the first check has all sellers.
	readPosition, isFirst := follower.Position, true
	recheck := m.reportBlocked("auth", func(ctx context.Context, guard feed.Step) error {
		return m.recheckUnknown(ctx, auth, isFirst, guard)
	})
	follower.Position = func(ctx context.Context) (string, error) {
		position, err := readPosition(ctx)
		if err != nil {
			return "", err
		}
		err = recheck(ctx, feed.Step{From: position, To: position})
		isFirst = isFirst && err != nil
		return position, err
	}
	follower.Run(ctx)
}

// resyncUsers fetches and records the current status of every user that the market has data about.
// Each change carries guard, which makes it take effect only if no other process has advanced the
// position in auth's feed in the meantime.
func (m *market) resyncUsers(ctx context.Context, auth *people.Client, guard feed.Step) error {
	var ids []string
	statuses := map[string]string{}
	m.db.ReadLocal(func(s *state) {
		ids = s.users()
		for seller := range s.People {
			statuses[seller] = cmp.Or(s.Gone[seller], unknown)
		}
	})
	users, err := auth.ByIDs(ctx, "", ids)
	if err != nil {
		return err
	}
	for _, user := range users {
		statuses[user.ID] = user.Status
	}
	return m.recordStatuses(ctx, statuses, guard)
}

// recordStatuses calls recordUserStatus for each user, and warns about those who become unknown.
func (m *market) recordStatuses(ctx context.Context, statuses map[string]string, guard feed.Step) error {
	for user, status := range statuses {
		err := m.recordUserStatus(ctx, user, status, guard)
		switch {
		case errors.Is(err, feed.ErrIgnored):
		case err != nil:
			return err
		case status == unknown:
			m.logger.Warn("auth does not know a seller, so their listings are hidden", "user", user)
		}
	}
	return nil
}

// recheckUnknown records the status of each unknown user whom auth knows again. With allSellers, it
// also records the active sellers whom auth does not know. It leaves all other changes to the feed.
func (m *market) recheckUnknown(
	ctx context.Context, auth *people.Client, allSellers bool, guard feed.Step,
) error {
	var wereUnknown, sellers []string
	m.db.ReadLocal(func(s *state) {
		wereUnknown = slices.DeleteFunc(slices.Sorted(maps.Keys(s.Gone)), s.isGone)
		if allSellers {
			sellers = slices.DeleteFunc(slices.Collect(maps.Keys(s.People)), s.isGone)
		}
	})
	users, err := auth.ByIDs(ctx, "", slices.Concat(wereUnknown, sellers))
	if err != nil {
		return err
	}
	statuses := map[string]string{}
	for _, seller := range sellers {
		statuses[seller] = unknown
	}
	for _, user := range users {
		delete(statuses, user.ID)
		if _, wasUnknown := slices.BinarySearch(wereUnknown, user.ID); wasUnknown {
			statuses[user.ID] = user.Status
		}
	}
	return m.recordStatuses(ctx, statuses, guard)
}

// recordUserStatus stores the status of a user's account. It returns feed.ErrIgnored if the status
// has not changed.
func (m *market) recordUserStatus(ctx context.Context, user, status string, step feed.Step) error {
	var known string
	m.db.ReadLocal(func(s *state) { known = s.userStatus(user) })
	if status == known {
		return feed.ErrIgnored
	}
	c := change{Do: opSetUser, By: user, Status: status, Feed: "auth", Step: step}
	_, err := m.propose(ctx, c)
	return err
}
