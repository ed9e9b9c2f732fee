package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dongne/full/internal/outbox"
	"dongne/full/internal/webhook"
)

// UnseenType is the type of the events that are sent to webhooks.
const UnseenType = "dongne.chat.message.unseen"

// unseenData is the data of an event of UnseenType.
type unseenData struct {
	Room    string   `json:"room"`
	Message string   `json:"message"`
	From    string   `json:"from"`
	Text    string   `json:"text"`
	Users   []string `json:"users"`
}

// webhookSource provides the recorded events to package outbox, which delivers them to the
// webhooks. Its cursors are decimal numbers: the cursor n is the position after the first n events.
type webhookSource struct{ *Notifier }

// Events implements outbox.Source. It skips events that have no recipients left. It returns at most
// one event, because the message of a second event could be edited or deleted while the first event
// is being sent.
func (s webhookSource) Events(after string, _ int) ([]outbox.Event, string, error) {
	cursor, err := parseCursor(after)
	if err != nil {
		return nil, "", err
	}
	p := s.progress()
	dropped := p.TotalEvents - uint64(len(p.Events))
	if cursor < dropped {
		return nil, "", fmt.Errorf("notify: %w: %s", outbox.ErrGone, after)
	}
	// The cursor can exceed p.TotalEvents if it comes from another process that has read more of
	// the log. The loop then does nothing.
	for ; cursor < p.TotalEvents; cursor++ {
		e, ok, err := s.render(&p.Events[cursor-dropped], p.Position)
		if err != nil {
			return nil, "", err
		}
		if ok {
			return []outbox.Event{e}, strconv.FormatUint(cursor+1, 10), nil
		}
	}
	return nil, strconv.FormatUint(cursor, 10), nil
}

// End implements outbox.Source.
func (s webhookSource) End() string {
	return strconv.FormatUint(s.progress().TotalEvents, 10)
}

// Wait implements outbox.Source.
func (s webhookSource) Wait(ctx context.Context, after string) error {
	cursor, err := parseCursor(after)
	if err != nil {
		return err
	}
	for {
		changed := s.log.Changed()
		if cursor < s.progress().TotalEvents {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Find implements outbox.Outbox. It does not find an event that has no recipients left.
func (s webhookSource) Find(id string) (outbox.Event, error) {
	p := s.progress()
	i := slices.IndexFunc(p.Events, func(e event) bool { return e.ID == id })
	if i < 0 {
		return outbox.Event{}, outbox.ErrNoEvent
	}
	e, ok, err := s.render(&p.Events[i], p.Position)
	if err == nil && !ok {
		return outbox.Event{}, outbox.ErrNoEvent
	}
	return e, err
}

func parseCursor(text string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	cursor, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("notify: invalid cursor %q", text)
	}
	return cursor, nil
}

// render builds the webhook event for a recorded event, using the message's current text and
// recipients. It returns false if no recipients are left.
func (s webhookSource) render(e *event, position string) (outbox.Event, bool, error) {
	m := e.message(position)
	text, users, err := s.config.Chat.Current(m, e.Users)
	if err != nil || len(users) == 0 {
		return outbox.Event{}, false, err
	}
	text = outbox.ReplaceNUL(truncateText(text))
	data := unseenData{Room: m.Room, Message: m.ID, From: m.From, Text: text, Users: users}
	cloudEvent := webhook.NewCloudEvent(m.ID, "/chat/rooms/"+m.Room, UnseenType, m.ID, m.At, data)
	body, err := json.Marshal(cloudEvent)
	if err != nil {
		panic("notify: cannot encode an event: " + err.Error())
	}
	return outbox.Event{ID: m.ID, Type: UnseenType, Time: m.At, Body: body}, true, nil
}

// message returns the message that an event refers to. position is any position after that message.
func (e *event) message(position string) Message {
	return Message{ID: e.ID, Room: e.Room, From: e.From, At: time.UnixMilli(e.At), Position: position}
}
