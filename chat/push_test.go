package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
	"dongne/internal/token"
	"dongne/internal/webpush/webpushtest"
)

// TestPushIsCurrent changes things at the last moment: while chat waits for auth's session status.
func TestPushIsCurrent(t *testing.T) {
	checking, active := make(chan struct{}), make(chan bool)
	sessions := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case checking <- struct{}{}:
			fmt.Fprintf(w, `{"active":%t}`, <-active)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(sessions.Close)
	t.Cleanup(func() { close(active) })
	browser, texts := webpushtest.NewBrowser(1), make(chan string, 10)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	t.Cleanup(service.Close)

	c := newCluster(t)
	c.auth, c.sessionsURL = servetest.NewAuth(t), sessions.URL
	c.start("a")
	minji, junho := c.as("minji", "a"), c.as("junho", "a")
	servetest.AwaitReady(t, minji.url)
	subscription := junho.do("POST", "/push/subscriptions", browser.Subscription(service.URL)).want(201, "")
	messages := "/rooms/" + minji.create("direct", "junho").String() + "/messages"

	// post sends a message, and returns its path when chat is about to push it.
	post := func(body string) string {
		t.Helper()
		m := decode[struct{ ID string }](minji.do("POST", messages, body).want(201, ""))
		select {
		case <-checking:
		case <-time.After(patience):
			t.Fatal("the session was not checked")
		}
		return messages + "/" + m.ID
	}
	wantPush := func(want string) {
		t.Helper()
		active <- true
		select {
		case got := <-texts:
			if got != want {
				t.Errorf("pushed %q, want %q", got, want)
			}
		case <-time.After(patience):
			t.Fatalf("%q was not pushed", want)
		}
	}
	wantCanceled := func(sessionActive bool, total string) {
		t.Helper()
		active <- sessionActive
		within(t, "canceled push "+total, func() bool {
			return metric(t, minji, `webpush_messages_total{outcome="canceled"}`) == total
		})
	}

	minji.do("PATCH", post(`{"text":"door code 4711"}`), `{"text":"wrong room"}`).want(200, "")
	wantPush("wrong room")
	post(`{"text":" ","attachments":[{"url":"https://photos.example/1","type":"image/png","size":1}]}`)
	wantPush("📎")
	minji.do("DELETE", post(`{"text":"deleted"}`), nil).want(204, "")
	wantCanceled(true, "1")
	post(`{"text":"blocked"}`)
	junho.do("PUT", "/blocks/minji", nil).want(204, "")
	wantCanceled(true, "2")
	junho.do("DELETE", "/blocks/minji", nil).want(204, "")
	post(`{"text":"logged out"}`)
	wantCanceled(false, "3")
	id := decode[struct{ ID string }](subscription).ID
	junho.do("DELETE", "/push/subscriptions/"+id, nil).want(404, "subscription-unknown")
	if len(texts) > 0 {
		t.Errorf("%q was pushed", <-texts)
	}
}

func TestWhoMaySubscribe(t *testing.T) {
	c := startGuarded(t, "a")
	subscription := webpushtest.NewBrowser(1).Subscription("http://" + servetest.Nobody(t))
	for _, test := range []struct {
		claims token.Claims
		status int
		code   string
	}{
		{token.Claims{Subject: "junho", Session: "s1"}, 201, ""},
		{token.Claims{Subject: "junho", Session: "s1", Actor: "shop"}, 201, ""}, // chat behind a proxy,
		{token.Claims{Subject: "market", Client: "market"}, 403, "not-allowed"},
	} {
		caller := c.as(test.claims.Subject, "a")
		caller.token = c.auth.Sign(test.claims)
		caller.do("POST", "/push/subscriptions", subscription).want(test.status, test.code)
	}
}
