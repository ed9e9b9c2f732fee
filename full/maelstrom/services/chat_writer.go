package services

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"dongne/full/maelstrom/history"
)

const (
	maxAttempts       = 64 // the most attempts for one operation, on all nodes together
	maxRecentMessages = 16 // a writer edits, deletes or marks only its latest messages

	// The mix of a writer's operations. The remaining operations mark a message as read.
	sendPercent   = 88
	editPercent   = 4
	deletePercent = 3
)

// A certainty is what a client knows about whether an operation took effect.
type certainty uint8

const (
	never certainty = iota // it did not take effect, and never will
	maybe                  // the outcome is unknown
	definitely
)

// A sentMessage is a message that a writer tried to send, with its later edits and deletion.
type sentMessage struct {
	text, room, author string
	// id is the ID in the acknowledgement. If a retry created a duplicate, chat might keep that
	// copy instead, which has another ID.
	id             string
	posted         certainty
	sentAt         time.Duration
	acknowledgedAt time.Duration
	edits          []string  // the texts that edits may have given it, oldest first
	edited         certainty // whether at least one edit took effect
	deleted        certainty
}

// A writer sends messages, each with its own idempotency key, and retries until a node accepts
// them. Sometimes it edits or deletes an earlier message, or marks it as read.
type writer struct {
	user
	rooms  []string
	pinned bool           // retry on the same node instead of the next one
	sent   []*sentMessage // read it only after run has returned

	requests  atomic.Int64 // attempts, each of which may have appended a log entry
	textBytes atomic.Int64 // the total size of the texts in those attempts
	retries   atomic.Int64
	readMarks atomic.Int64
}

// run writes until ctx is done, and then waits for the request in flight.
func (w *writer) run(ctx context.Context) {
	for w.awaitTurn(ctx) {
		roll := w.rng.IntN(100)
		switch m := w.pickRecent(); {
		case roll < sendPercent || m == nil:
			w.send(ctx, w.rooms[w.rng.IntN(len(w.rooms))])
		case roll < sendPercent+editPercent:
			w.edit(ctx, m)
		case roll < sendPercent+editPercent+deletePercent:
			w.delete(ctx, m)
		default:
			w.markRead(ctx, m)
		}
	}
}

// pickRecent picks one of the writer's latest messages at random. It returns nil if there is none,
// or if the picked message was not acknowledged. Because the message is not always the newest, a
// fault can start or end between sending the message and changing it.
func (w *writer) pickRecent() *sentMessage {
	recent := w.sent[max(0, len(w.sent)-maxRecentMessages):]
	if len(recent) == 0 {
		return nil
	}
	m := recent[w.rng.IntN(len(recent))]
	if m.posted != definitely {
		return nil
	}
	return m
}

func (w *writer) send(ctx context.Context, room string) *sentMessage {
	m := &sentMessage{
		text:   fmt.Sprintf("%s-%d", w.client.user, len(w.sent)),
		room:   room,
		author: w.client.user,
	}
	w.sent = append(w.sent, m)
	var created message
	m.posted, m.sentAt, m.acknowledgedAt = w.tryOnNodes(ctx, "send", m.text, func(node string) error {
		return w.do(ctx, node, http.MethodPost, "/rooms/"+m.room+"/messages", m.text,
			map[string]string{"text": m.text}, &created)
	})
	m.id = created.ID
	return m
}

func (w *writer) edit(ctx context.Context, m *sentMessage) {
	if m.deleted != never {
		return
	}
	text := fmt.Sprintf("%s edit %d", m.text, len(m.edits)+1)
	w.moveToNextNode() // so that two edits of one message can be on both sides of a partition
	edited, _, _ := w.tryOnNodes(ctx, "edit", text, func(node string) error {
		return w.do(ctx, node, http.MethodPatch, w.messagePath(m), "", map[string]string{"text": text}, nil)
	})
	if edited != never {
		m.edits = append(m.edits, text)
		m.edited = max(m.edited, edited)
	}
}

func (w *writer) delete(ctx context.Context, m *sentMessage) {
	if m.deleted != never {
		return
	}
	m.deleted, _, _ = w.tryOnNodes(ctx, "delete", m.text, func(node string) error {
		return w.do(ctx, node, http.MethodDelete, w.messagePath(m), "", nil, nil)
	})
}

// markRead moves the writer's read position in a room to one of its own messages.
func (w *writer) markRead(ctx context.Context, m *sentMessage) {
	w.readMarks.Add(1)
	w.tryOnNodes(ctx, "mark", m.text, func(node string) error {
		return w.do(ctx, node, http.MethodPut, "/rooms/"+m.room+"/read", "",
			map[string]string{"message": m.id}, nil)
	})
}

// do sends a request, and waits for the response until a random timeout. Canceling ctx does not
// interrupt the request.
func (w *writer) do(ctx context.Context, node, method, path, key string, body, v any) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.randomTimeout())
	defer cancel()
	return w.client.do(ctx, node, method, path, key, body, v)
}

func (w *writer) messagePath(m *sentMessage) string { return "/rooms/" + m.room + "/messages/" + m.id }

// tryOnNodes calls attempt with one node after another, until it succeeds, ctx is done or
// maxAttempts is reached. It records the operation in the history. It returns whether the operation
// took effect, and when it started and ended.
func (w *writer) tryOnNodes(
	ctx context.Context, operation string, value any, attempt func(node string) error,
) (result certainty, sentAt, doneAt time.Duration) {
	end, sentAt := w.begin(operation, value)
	var node string
	var err error
	for i := range maxAttempts {
		if i > 0 {
			w.retries.Add(1)
			if !w.pinned {
				w.moveToNextNode()
			}
			if !w.backOff(ctx) {
				break
			}
		}
		node = w.node()
		w.requests.Add(1)
		w.textBytes.Add(int64(len(fmt.Sprint(value))))
		if err = attempt(node); err == nil {
			return definitely, sentAt, end(history.OK, node, value, nil)
		}
		if !isNotApplied(err) {
			result = maybe
		}
	}
	if result == maybe {
		return result, sentAt, end(history.Info, node, value, err)
	}
	return never, sentAt, end(history.Fail, node, value, err)
}
