package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/internal/serve"
)

const answerWithin, answerBytesMax = 8 * time.Second, 8 << 20      // pay has an answer within some five
const againMin, againMax = 100 * time.Millisecond, 5 * time.Second // between two tries, while a service is away

// others are the other services, behind the gateway.
type others struct {
	gateway, id, secret string // the last two are ours as a client of auth
	tokens              bool   // false in open development mode, where nobody has any
	client              http.Client
}

// refusal returns the code of an answer that the same request would get again. Any other error says nothing about whether the request was done.
func refusal(err error) string {
	if p, is := errors.AsType[*serve.Error](err); is && p.Status() < http.StatusInternalServerError {
		return p.Code()
	}
	return ""
}

// person makes a request with the token of who asks us: he sees and does there what is his.
func (o *others) person(r *http.Request, method, path, key string, body, answer any) error {
	return o.ask(r.Context(), http.Header{"Authorization": r.Header["Authorization"], "X-User": r.Header["X-User"]}, method, path, key, body, answer)
}

// own sends a message with a token of our own, which has one scope alone.
func (o *others) own(ctx context.Context, scope string, m message) error {
	header := http.Header{"X-User": {"market"}}
	if o.tokens {
		got, login := map[string]any{}, url.Values{"grant_type": {"client_credentials"}, "client_id": {o.id}, "client_secret": {o.secret}, "scope": {scope}}
		if err := o.ask(ctx, http.Header{}, http.MethodPost, "/auth/oauth2/token", "", login, &got); err != nil {
			return fmt.Errorf("no token of our own: %v", err) // which is no refusal of the message itself
		}
		header = http.Header{"Authorization": {fmt.Sprint("Bearer ", got["access_token"])}}
	}
	return o.ask(ctx, header, m.method, m.path, fmt.Sprint("market-", m.seq), m.body, nil)
}

// ask makes a request with a body of JSON, or of a form if that is url.Values, and reads its answer.
func (o *others) ask(ctx context.Context, header http.Header, method, path, key string, body, answer any) error {
	var content []byte
	if form, is := body.(url.Values); is {
		content = []byte(form.Encode())
		header.Set("Content-Type", "application/x-www-form-urlencoded")
	} else if body != nil {
		content, _ = json.Marshal(body) // made of texts and numbers
		header.Set("Content-Type", "application/json")
	}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	r, err := http.NewRequestWithContext(ctx, method, o.gateway+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	r.Header = header
	service, _, _ := strings.Cut(path[1:], "/")
	away := serve.Problem(http.StatusServiceUnavailable, service+"-away", "%s does not answer now: try again", service)
	got, err := o.client.Do(r)
	var text []byte
	if err == nil {
		defer got.Body.Close()
		text, err = io.ReadAll(io.LimitReader(got.Body, answerBytesMax))
	}
	if err != nil {
		return away.Because(err)
	}
	if done := got.StatusCode/100 == 2; done && answer == nil {
		return nil
	} else if done {
		return json.Unmarshal(text, answer)
	}
	var problem struct {
		Code, Detail string
		Retryable    bool
	}
	// Without a token, a scope or a route it is not about this request: an operator mends that, and then the same one is done.
	if json.Unmarshal(text, &problem) != nil || problem.Retryable || got.StatusCode >= 500 || got.StatusCode == http.StatusUnauthorized ||
		problem.Code == "" || problem.Code == "scope-missing" || problem.Code == "not-found" {
		return away.Because(fmt.Errorf("%s %s: %s %.300s", method, path, got.Status, text))
	}
	return serve.Problem(got.StatusCode, problem.Code, "%s", problem.Detail)
}
