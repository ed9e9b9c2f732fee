package alert

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/internal/webhook"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

const (
	queryTimeout                       = 30 * time.Second
	minCheckInterval, maxCheckInterval = 15 * time.Second, 5 * time.Minute
	minWindow, maxWindow               = time.Minute, 7 * 24 * time.Hour
)

// checkInterval returns the time between checks of an alert. That is a tenth of the alert's window,
// but at least minCheckInterval and at most maxCheckInterval.
func checkInterval(window time.Duration) time.Duration {
	return min(max(window/10, minCheckInterval), maxCheckInterval)
}

// watch starts the goroutine of an alert, or wakes it if it is running. The caller must hold mu.
func (a *Alerts) watch(name string) {
	if wake := a.wake[name]; wake != nil {
		wait.Wake(wake)
		return
	}
	wake := make(chan struct{}, 1)
	a.wake[name] = wake
	a.watchers.Go(func() {
		for {
			next, ok := a.runDueWork(a.ctx, name)
			if !ok {
				return
			}
			select {
			case <-time.After(next.Sub(a.options.Now())):
			case <-wake:
			case <-a.ctx.Done():
			}
		}
	})
}

// runDueWork checks an alert if a check is due, and delivers its next event if a delivery is due.
// It returns the time at which runDueWork should be called again. ok is false if the alert was
// deleted or ctx is done.
func (a *Alerts) runDueWork(ctx context.Context, name string) (next time.Time, ok bool) {
	stored, result, ok := a.currentState(ctx, name)
	if !ok {
		return next, false
	}
	if !a.options.Now().Before(result.nextCheck) {
		a.check(ctx, &stored)
	}
	stored, result, ok = a.currentState(ctx, name)
	if ok && len(stored.Events) > 0 && stored.GiveUpReason == "" {
		if !a.options.Now().Before(stored.RetryAt) {
			a.deliver(ctx, &stored)
			return a.options.Now(), ctx.Err() == nil
		}
		if stored.RetryAt.Before(result.nextCheck) {
			return stored.RetryAt, true
		}
	}
	return result.nextCheck, ok
}

// currentState returns an alert and its last result. If the alert was deleted or ctx is done, it
// unregisters the alert's goroutine and returns false.
func (a *Alerts) currentState(ctx context.Context, name string) (storedAlert, checkResult, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.find(name)
	if !ok || ctx.Err() != nil {
		delete(a.wake, name)
		return storedAlert{}, checkResult{}, false
	}
	return a.stored[i], a.results[name], true
}

// check counts an alert's lines, and fires or resolves it if the result has changed.
func (a *Alerts) check(ctx context.Context, stored *storedAlert) {
	window, threshold := stored.windowAndThreshold()
	now := a.options.Now()
	count, complete, err := a.count(ctx, stored.Q, now.Add(-window), now)
	if ctx.Err() != nil {
		return
	}
	result := checkResult{count: count, checkedAt: now, nextCheck: now.Add(checkInterval(window))}
	holds := threshold.holds(count)
	// An incomplete count is a lower bound. The missing lines could change the result if an upper
	// bound such as <1 holds so far, or if a lower bound such as >10 does not hold yet.
	if err == nil && !complete && holds == threshold.isUpperBound() {
		err = fmt.Errorf(
			"the count is incomplete: at least %d lines match, but some lines could not be searched",
			count)
	}
	if err == nil && holds != stored.Firing {
		a.update(stored.Name, func(current *storedAlert) {
			// Skip the change if the alert was modified during the count.
			if current.Alert == stored.Alert && current.Firing == stored.Firing {
				current.setFiring(holds, count, result.checkedAt)
			}
		})
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		previous := a.results[stored.Name]
		result.count, result.checkedAt = previous.count, previous.checkedAt
		result.checkError = err.Error()
		a.options.Logger.Warn("cannot check an alert", "alert", stored.Name, "error", err)
	}
	// If the alert was changed during the count, discard the result. The changed alert is then
	// checked immediately.
	if i, ok := a.find(stored.Name); ok && a.stored[i].Alert == stored.Alert {
		a.results[stored.Name] = result
	}
}

// count returns the number of lines in a time range that match a query. A term such as user:kim
// matches both the field "user" and the literal text. No stored line might have that field yet, but
// such lines can arrive later.
func (a *Alerts) count(
	ctx context.Context, q string, from, to time.Time,
) (count int64, complete bool, err error) {
	select {
	case a.querySlot <- struct{}{}:
		defer func() { <-a.querySlot }()
	case <-ctx.Done():
		return 0, false, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	parsed, err := query.Follow(q, noKnownFields)
	if err != nil {
		return 0, false, err
	}
	found, err := a.engine.Aggregate(ctx, store.Aggregation{
		Query: parsed,
		From:  from.UnixNano(),
		To:    to.UnixNano() + 1,
		Limit: 1,
	})
	return found.Total, found.Coverage.Complete, err
}

// noKnownFields is the field lookup for query.Follow. It reports that no stored line has the field,
// so that query.Follow matches a term such as user:kim both as a field and as text.
func noKnownFields(string) bool { return false }

// eventData is the payload of a webhook.
type eventData struct {
	Q      string    `json:"q"`
	Count  string    `json:"count"`
	Within string    `json:"within"`
	Value  int64     `json:"value"`
	Since  time.Time `json:"since,omitzero"` // in a resolved event, when the alert fired
}

// setFiring fires or resolves an alert, and queues the event for that change.
func (s *storedAlert) setFiring(firing bool, value int64, now time.Time) {
	now = now.UTC()
	state, data := "firing", eventData{Q: s.Q, Count: s.Count, Within: s.Within, Value: value}
	if !firing {
		state, data.Since = "resolved", s.Since
	}
	e := webhook.NewCloudEvent(fmt.Sprintf("%s-%d", s.Name, now.UnixNano()), "/logs/alerts",
		"dongne.logs.alert."+state, s.Name, now, data)
	var body strings.Builder
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // keep ">10" readable
	if err := encoder.Encode(e); err != nil {
		panic("alert: cannot encode an event: " + err.Error())
	}
	s.Firing, s.Since = firing, now
	if s.GiveUpReason == "" {
		if len(s.Events) == maxPendingEvents {
			s.Events = s.Events[2:] // drop a pair, so that firing and resolved still alternate
		}
		s.Events = append(s.Events, event{ID: e.ID, Body: strings.TrimSpace(body.String())})
	}
}

// deliver makes one attempt to send an alert's first event, and records the outcome.
func (a *Alerts) deliver(ctx context.Context, stored *storedAlert) {
	e, now := stored.Events[0], a.options.Now()
	webhookEvent := webhook.Event{ID: e.ID, Body: []byte(e.Body)}
	outcome := a.client.Send(ctx, stored.URL, []string{stored.Secret}, webhookEvent, now)
	if ctx.Err() != nil {
		return // Close canceled the attempt, so the endpoint is not at fault
	}
	a.update(stored.Name, func(current *storedAlert) {
		// Ignore the outcome if the alert's events or URL were changed during the attempt.
		if len(current.Events) == 0 || current.Events[0].ID != e.ID || current.URL != stored.URL {
			return
		}
		end := a.options.Now()
		a.recordOutcome(current, outcome, end)
		current.planRetry(end, outcome)
	})
	if outcome.Delivered() {
		a.delivered.Add(1)
	} else {
		a.failed.Add(1)
		a.options.Logger.Warn(
			"cannot deliver a webhook",
			"alert", stored.Name, "event", e.ID, "status", outcome.Status, "error", outcome.Err)
	}
}

// recordOutcome updates an alert's events and retry schedule after an attempt.
func (a *Alerts) recordOutcome(s *storedAlert, outcome webhook.Outcome, now time.Time) {
	if outcome.Delivered() {
		s.Events = s.Events[1:]
		s.Attempts = 0
		s.NextAttempt = time.Time{}
		return
	}
	s.LastError = outcome.Explain()
	if now.Before(s.NextAttempt) && !outcome.Gone() {
		return // an extra attempt does not count
	}
	s.Attempts++
	delay, retry := webhook.RetryDelay(s.Attempts, a.options.Jitter(), outcome.RetryAfter)
	s.NextAttempt = now.Add(delay).UTC()
	if outcome.Gone() {
		s.GiveUpReason = "responded with status 410 Gone"
	} else if !retry {
		s.GiveUpReason = fmt.Sprintf("%d scheduled attempts in a row failed", s.Attempts)
	}
	if s.GiveUpReason != "" {
		s.Events, s.NextAttempt = nil, time.Time{}
	}
}
