package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/webhook"
)

// A purger sends a webhook for each deleted or hidden photo, so that a CDN can stop serving it.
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
		serve.Parse(env, "PURGE_URL", serve.ParseAnyURL)
		env.Check("PURGE_URL", webhook.CheckURL(p.url, private))
		_, err := webhook.Sign(p.secret, "", time.Time{}, nil) // only validates the secret
		env.Check("PURGE_SECRET", err)
	}
	return p
}

// purge sends the webhook for a photo, if PURGE_URL is set. It returns a serve.Problem with status
// 502 if the delivery fails.
func (p purger) purge(ctx context.Context, id string) error {
	if p.url == "" {
		return nil
	}
	now := time.Now()
	data := map[string]any{"id": id, "prefix": "/photos/" + id}
	// The event ID is random, and not derived from the photo's ID. A photo can be hidden, uploaded
	// again and hidden again, and the receiver must not drop the second event as a duplicate.
	event := webhook.NewCloudEvent("purge-"+rand.Text(), "/photos", "photo.deleted", id, now, data)
	body, err := json.Marshal(event)
	if err != nil {
		return err
	}
	message := webhook.Event{ID: event.ID, Body: body}
	outcome := p.client.Send(ctx, p.url, []string{p.secret}, message, now)
	if !outcome.Delivered() {
		const detail = "the photo is no longer public, but the CDN purge failed; repeat the request"
		cause := errors.New(outcome.Explain())
		return serve.Problem(http.StatusBadGateway, "purge-failed", detail).Because(cause)
	}
	return nil
}
