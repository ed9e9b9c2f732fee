//go:build system

package service

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token/verify"
)

// Just before chat sends a push, it asks auth whether the user's session is still active. The test
// holds that request, and meanwhile edits or deletes the message or blocks its sender. The push
// must reflect these changes.
func TestPushIsCurrent(t *testing.T) {
	checking, active := make(chan struct{}), make(chan bool)
	sessions := servetest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case checking <- struct{}{}:
			fmt.Fprintf(w, `{"active":%t}`, <-active)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(func() { close(active) })
	browser, texts := webpushtest.NewBrowser(1), make(chan string, 10)
	c := withAuth(t)
	service := testhttp.ServeOn(t, &c.network, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var content struct{ Text string }
		p, err := browser.Read(r, time.Now())
		if err == nil {
			err = json.Unmarshal([]byte(p.Text), &content)
		}
		if err != nil {
			t.Error(err)
		}
		texts <- content.Text
	}))

	c.adjustConfig = func(config *Config) {
		address, _ := url.Parse(sessions.URL)
		config.notify.Sessions = verify.NewSessions(address, sessions.HTTP.Transport)
	}
	c.start("a")
	minji, junho := c.as("minji", "a"), c.as("junho", "a")
	subscription := junho.Post("/push/subscriptions", browser.Subscription(service.URL)).Want(201)
	messages := "/rooms/" + minji.createRoom("direct", "junho") + "/messages"

	// post sends a message, and returns its path when chat is about to push it.
	post := func(body string) string {
		t.Helper()
		m := servetest.Decode[struct{ ID string }](minji.Post(messages, body).Want(201))
		testwait.Receive(t, "the session check", checking)
		return messages + "/" + m.ID
	}
	wantPush := func(want string) {
		t.Helper()
		active <- true
		if got := testwait.Receive(t, "a push", texts); got != want {
			t.Errorf("pushed %q, want %q", got, want)
		}
	}
	// wantCanceled answers the session check, and waits until the count of canceled pushes is
	// total.
	wantCanceled := func(sessionActive bool, total string) {
		t.Helper()
		active <- sessionActive
		testwait.Eventually(t, "canceled push "+total, func() bool {
			return c.asAdmin("a").metric(`webpush_messages_total{outcome="canceled"}`) == total
		})
	}

	minji.Patch(post(`{"text":"door code 4711"}`), `{"text":"wrong room"}`).Want(200)
	wantPush("wrong room")
	post(`{"text":" ","attachments":[{"url":"https://photos.example/1","type":"image/png","size":1}]}`)
	wantPush("📎")
	minji.Delete(post(`{"text":"deleted"}`)).Want(204)
	wantCanceled(true, "1")
	post(`{"text":"blocked"}`)
	junho.Put("/blocks/minji", nil).Want(204)
	wantCanceled(true, "2")
	junho.Delete("/blocks/minji").Want(204)
	post(`{"text":"logged out"}`)
	wantCanceled(false, "3")
	id := servetest.Decode[struct{ ID string }](subscription).ID
	junho.Delete("/push/subscriptions/"+id).WantProblem(404, "subscription-unknown")
	if len(texts) > 0 {
		t.Errorf("got the extra push %q, want none", <-texts)
	}
}
