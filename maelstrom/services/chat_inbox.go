package services

import (
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"dongne/internal/sse"
)

// A inbox is what a user's screen shows, as its streams told it.
type inbox struct {
	mu         sync.Mutex
	messages   map[string]message       // guarded by mu: by id
	delivered  map[string]bool          // guarded by mu: ids that a stream told as new, since the picture was last fetched
	firstSeen  map[string]time.Duration // guarded by mu: when a stream first told a text
	deliveries [][]message              // guarded by mu: what streams told as new, in order; a part since each fetch
	violations []string                 // guarded by mu: violations, each a phrase that follows "the stream"
	resets     []string                 // guarded by mu: the reasons
	duplicates int                      // guarded by mu: messages that gave way to another of the same request
}

const maxInboxViolations = 100 // complaints that a picture keeps

func newInbox() *inbox {
	return &inbox{messages: map[string]message{}, delivered: map[string]bool{}, firstSeen: map[string]time.Duration{}, deliveries: [][]message{nil}}
}

// replaceAll replaces everything by what a node's lists say. The stream goes on from before they were fetched.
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

// applyEvent takes one event of a stream. It reports a reset, after which everything is to be fetched.
func (in *inbox) applyEvent(e sse.Event, at time.Duration) (reset bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	var data struct {
		message
		Reason string `json:"reason"`
		Stays  string `json:"stays"`
	}
	if e.Data != "" && json.Unmarshal([]byte(e.Data), &data) != nil {
		in.addViolation("delivered an event with malformed data: %.200q", e.Data)
		return false
	}
	m := data.message
	switch e.Name {
	case "", "message":
		if e.Data == "" {
			return false // only where the stream stands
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
		in.resets = append(in.resets, data.Reason)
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

// texts is what is shown now, by id.
func (in *inbox) texts() map[string]string {
	in.mu.Lock()
	defer in.mu.Unlock()
	texts := make(map[string]string, len(in.messages))
	for id, m := range in.messages {
		texts[id] = m.Text
	}
	return texts
}

// firstSeenTimes is when each text was first told.
func (in *inbox) firstSeenTimes() map[string]time.Duration {
	in.mu.Lock()
	defer in.mu.Unlock()
	return maps.Clone(in.firstSeen)
}
