package services

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"dongne/full/internal/wait"
)

// createRooms creates the clients and the rooms, and waits until every node lists all rooms. The
// first writer and the first reader are members of every room. Each other user is in two of the
// three rooms.
func (cw *chatWorkload) createRooms(ctx context.Context) error {
	cause := fmt.Errorf("it did not list all rooms within %v", setupTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, setupTimeout, cause)
	defer cancel()
	users := cw.newClients()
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
		owner := cw.writers[0].client
		key := fmt.Sprint("room", i)
		err := owner.do(ctx, cw.cluster.names[0], http.MethodPost, "/rooms", key, body, &created)
		if err != nil {
			return fmt.Errorf("create a room: %w", err)
		}
		cw.rooms[created.ID] = members
	}
	for _, w := range cw.writers {
		for _, id := range sortedKeys(cw.rooms) {
			if slices.Contains(cw.rooms[id], w.client.user) {
				w.rooms = append(w.rooms, id)
			}
		}
	}
	for _, name := range cw.cluster.names {
		for {
			known, err := cw.writers[0].client.fetchRooms(ctx, name)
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
func (cw *chatWorkload) newClients() map[string]int {
	users := map[string]int{}
	for i := range cw.Concurrency {
		w := &writer{user: cw.newUser("w", 0, i)}
		cw.writers = append(cw.writers, w)
		users[w.client.user] = i
	}
	for i := range cw.Readers {
		reader := &reader{
			user:       cw.newUser("r", cw.Concurrency, i),
			inbox:      newInbox(),
			stopMoving: cw.stopMoving,
		}
		cw.readers = append(cw.readers, reader)
		users[reader.client.user] = i
	}
	return users
}
