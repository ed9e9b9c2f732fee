package services

import (
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"dongne/full/internal/sse"
)

// An inbox holds the messages that a chat app would show to its user. The events of the user's
// streams update it.
type inbox struct {
	mu       sync.Mutex         // guards all other fields
	messages map[string]message // by ID
	// delivered has the IDs of the messages that streams have delivered as new since the last call
	// of replaceAll.
	delivered map[string]bool
	firstSeen map[string]time.Duration // when each text first arrived on a stream
	// deliveries has the new messages in order of arrival. Each call of replaceAll starts a new
	// slice.
	deliveries [][]message
	violations []string // each completes a sentence that starts with "the stream of USER"
	resets     []string // each reset's code, or its reason if the code is unknown
	duplicates int      // messages that a retry had duplicated, and that chat then deleted
}

const maxInboxViolations = 100

func newInbox() *inbox {
	return &inbox{
		messages:   map[string]message{},
		delivered:  map[string]bool{},
		firstSeen:  map[string]time.Duration{},
		deliveries: [][]message{nil},
	}
}

// replaceAll replaces all messages with freshly fetched histories. The stream continues from a
// position before the fetch, so it may deliver some of these messages again.
func (in *inbox) replaceAll(histories [][]message) {
	in.mu.Lock()
	defer in.mu.Unlock()
	clear(in.delivered)
	clear(in.messages)
	in.deliveries = append(in.deliveries, nil)
	for _, history := range histories {
		for _, m := range history {
			if !m.Deleted {
				in.messages[m.ID] = m
			}
		}
	}
}

// applyEvent applies one event of a stream. It returns true for a reset event, after which the
// reader must fetch all rooms and histories again.
func (in *inbox) applyEvent(e sse.Event, at time.Duration) (reset bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	var data struct {
		message
		Code string `json:"code"`
		// A retry on another node can create a duplicate message, which chat later deletes. In that
		// "deleted" event, Stays is the ID of the copy that remains.
		Stays string `json:"stays"`
	}
	if e.Data != "" && json.Unmarshal([]byte(e.Data), &data) != nil {
		in.addViolation("delivered an event with malformed data: %.200q", e.Data)
		return false
	}
	m := data.message
	switch e.Name {
	case "", "message":
		if e.Data == "" {
			return false // the event only carries the stream's position
		}
		if in.delivered[m.ID] {
			in.addViolation("delivered message %s (%q) twice", m.ID, m.Text)
		}
		in.delivered[m.ID] = true
		in.messages[m.ID] = m
		in.deliveries[len(in.deliveries)-1] = append(in.deliveries[len(in.deliveries)-1], m)
		if _, known := in.firstSeen[m.Text]; !known {
			in.firstSeen[m.Text] = at
		}
	case "edited":
		if _, known := in.messages[m.ID]; known {
			in.messages[m.ID] = m
		}
	case "deleted":
		if _, known := in.messages[m.ID]; known && data.Stays != "" {
			in.duplicates++
		}
		delete(in.messages, m.ID)
	case "reset":
		in.resets = append(in.resets, data.Code)
		return true
	}
	return false
}

// addViolation records a violation. The caller holds mu.
func (in *inbox) addViolation(format string, args ...any) {
	if len(in.violations) < maxInboxViolations {
		in.violations = append(in.violations, fmt.Sprintf(format, args...))
	}
}

// texts returns the current text of each message, by ID.
func (in *inbox) texts() map[string]string {
	in.mu.Lock()
	defer in.mu.Unlock()
	texts := make(map[string]string, len(in.messages))
	for id, m := range in.messages {
		texts[id] = m.Text
	}
	return texts
}

// firstSeenTimes returns when each text first arrived on a stream.
func (in *inbox) firstSeenTimes() map[string]time.Duration {
	in.mu.Lock()
	defer in.mu.Unlock()
	return maps.Clone(in.firstSeen)
}
