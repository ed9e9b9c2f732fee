package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"dongne/internal/serve"
	"dongne/internal/webhook"
)

// purger tells a CDN which photos it has to forget.
type purger struct {
	url, secret string
	client      *webhook.Client
}

// readPurger reads PURGE_URL, PURGE_SECRET and WEBHOOKS_PRIVATE.
func readPurger(env *serve.Settings) purger {
	private := env.Bool("WEBHOOKS_PRIVATE")
	p := purger{
		url:    env.String("PURGE_URL"),
		secret: env.String("PURGE_SECRET"),
		client: webhook.NewClient(webhook.NewTransport(private), private),
	}
	if p.url != "" {
		env.Check("PURGE_URL", webhook.CheckURL(p.url, private))
		_, err := webhook.Sign(p.secret, "", time.Time{}, nil)
		env.Check("PURGE_SECRET", err)
	}
	return p
}

// send reports a deleted photo, if PURGE_URL is set. The error is a 502 problem if that fails.
func (p purger) send(ctx context.Context, id string) error {
	if p.url == "" {
		return nil
	}
	now := time.Now()
	data := map[string]any{"id": id, "prefix": "/photos/" + id}
	event := webhook.NewCloudEvent("purge-"+id, "/photos", "photo.deleted", id, now, data)
	body, err := json.Marshal(event)
	if err != nil {
		return err
	}
	outcome := p.client.Send(ctx, p.url, []string{p.secret}, webhook.Event{ID: event.ID, Body: body}, now)
	if !outcome.Delivered() {
		const detail = "the photo is deleted here, but the CDN does not know it yet; delete it again"
		return serve.Problem(http.StatusBadGateway, "purge-failed", detail).Because(errors.New(outcome.Explain()))
	}
	return nil
}
