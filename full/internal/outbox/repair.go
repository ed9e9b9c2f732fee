package outbox

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"dongne/full/internal/webhook"
)

// TestType is the type of the events that Test sends.
const TestType = "dongne.webhook.test"

// Attempts returns an endpoint's most recent delivery attempts, newest first. It reads from memory,
// so attempts by another process might take a few seconds to appear.
func (h *Hooks) Attempts(id string) ([]Attempt, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e, err := h.endpoint(id)
	if err != nil {
		return nil, err
	}
	views := []Attempt{}
	for _, a := range slices.Backward(h.withUnsavedProgress(e).Attempts) {
		views = append(views, a.view())
	}
	return views, nil
}

// Resend makes one immediate attempt to send an event from the outbox to an endpoint, and returns
// that attempt. It sends the event even if the endpoint is disabled or filters out the event's
// type. Regular deliveries are not affected.
func (h *Hooks) Resend(ctx context.Context, id, event string) (Attempt, error) {
	e, err := h.endpoint(id)
	if err != nil {
		return Attempt{}, err
	}
	found, err := h.config.Source.Find(event)
	if err != nil {
		return Attempt{}, err
	}
	return h.sendNow(ctx, e, found)
}

// Test makes one immediate attempt to send an event of type TestType to an endpoint, even a
// disabled one, and returns that attempt.
func (h *Hooks) Test(ctx context.Context, id string) (Attempt, error) {
	e, err := h.endpoint(id)
	if err != nil {
		return Attempt{}, err
	}
	now := h.config.Now()
	c := webhook.NewCloudEvent("test-"+randomHex(), "/webhooks/"+id, TestType, id, now, struct{}{})
	body, err := json.Marshal(c)
	if err != nil {
		panic("outbox: cannot encode test event: " + err.Error())
	}
	return h.sendNow(ctx, e, Event{ID: c.ID, Type: c.Type, Time: now, Body: body})
}

// sendNow makes a manual delivery attempt and saves it in the endpoint's history.
func (h *Hooks) sendNow(ctx context.Context, e endpoint, event Event) (Attempt, error) {
	_, record := h.sendAttempt(ctx, e, event)
	if err := ctx.Err(); err != nil {
		return Attempt{}, fmt.Errorf("outbox: send: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err := h.propose(ctx, command{Kind: "attempted", ID: e.ID, Attempts: []attempt{record}})
	if err != nil {
		h.config.Logger.Warn("cannot save the webhook attempt", "endpoint", e.ID, "error", err)
	}
	return record.view(), nil
}
