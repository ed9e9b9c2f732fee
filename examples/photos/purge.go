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

func (p purger) send(ctx context.Context, id string) error {
	if p.url == "" {
		return nil
	}
	now := time.Now()
	event := webhook.NewCloudEvent("purge-"+id, "/photos", "photo.deleted", id, now, map[string]any{"id": id, "prefix": "/photos/" + id})
	body, err := json.Marshal(event)
	if err != nil {
		return err
	}
	if o := p.client.Send(ctx, p.url, []string{p.secret}, webhook.Event{ID: event.ID, Body: body}, now); !o.Delivered() {
		return serve.Problem(http.StatusBadGateway, "purge-failed", "the photo is deleted here, but the CDN does not know it yet; delete it again").Because(errors.New(o.Explain()))
	}
	return nil
}
