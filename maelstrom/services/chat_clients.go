package services

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"dongne/internal/wait"
)

// createRooms creates the clients and the rooms, and waits until every node lists all rooms. The
// first writer and the first reader are members of every room. Each other user is in two of the
// three rooms.
func (r *chatWorkload) createRooms(ctx context.Context) error {
	cause := fmt.Errorf("it did not list all rooms within %v", setupTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, setupTimeout, cause)
	defer cancel()
	users := r.newClients()
	for i := range roomCount {
		var members []string
		for user, number := range users {
			if number == 0 || number%roomCount != i {
				members = append(members, user)
			}
		}
		slices.Sort(members)
		var created roomEntry
		body := map[string]any{"kind": "group", "name": fmt.Sprintf("room %d", i), "members": members}
		owner := r.writers[0].client
		if err := owner.do(ctx, r.cluster.names[0], http.MethodPost, "/rooms", fmt.Sprint("room", i), body, &created); err != nil {
			return fmt.Errorf("create a room: %w", err)
		}
		r.rooms[created.ID] = members
	}
	for _, w := range r.writers {
		for _, id := range sortedKeys(r.rooms) {
			if slices.Contains(r.rooms[id], w.client.user) {
				w.rooms = append(w.rooms, id)
			}
		}
	}
	for _, name := range r.cluster.names {
		for {
			known, err := r.writers[0].client.fetchRooms(ctx, name)
			if err == nil && len(known) == roomCount {
				break
			}
			if wait.Sleep(ctx, maxRetryDelay) != nil {
				return fmt.Errorf("wait for %s: %w", name, context.Cause(ctx))
			}
		}
	}
	return nil
}

// newClients creates the writers and the readers. It returns each user's index among the writers or
// among the readers, by user name.
func (r *chatWorkload) newClients() map[string]int {
	users := map[string]int{}
	for i := range r.Concurrency {
		w := &writer{user: r.newUser("w", 0, i)}
		r.writers = append(r.writers, w)
		users[w.client.user] = i
	}
	for i := range r.Readers {
		reader := &reader{user: r.newUser("r", r.Concurrency, i), inbox: newInbox(), stopMoving: r.stopMoving}
		r.readers = append(r.readers, reader)
		users[reader.client.user] = i
	}
	return users
}
