package service

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"
)

// When a message is posted, an offline user's browser gets a push, and the operator's webhook gets
// an event. It does not matter which node handles the requests. The webhook event leaves out users
// who are online.
func TestNotify(t *testing.T) { onEachLog(t, testNotify) }

func testNotify(t *testing.T, c *cluster) {
	notifierNode := "a" // with gossip, b forwards notification requests to a
	if c.sharedLogs != nil {
		notifierNode = "b"
	}
	browser := webpushtest.NewBrowser(1)
	pushes, hooks := make(chan webpushtest.Push, 10), make(chan string, 10)
	receiver := testhttp.ServeOn(t, &c.network, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hook" {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			hooks <- string(body)
			return
		}
		p, err := browser.Read(r, time.Now())
		if err != nil {
			t.Error(err)
		}
		pushes <- p
		w.WriteHeader(http.StatusCreated)
	}))
	c.start("a", "b")
	minji, junho, sora := c.as("minji", "b"), c.as("junho", "b"), c.as("sora", notifierNode)
	subscription := browser.Subscription(receiver.URL + "/push")
	key := servetest.Decode[struct{ Key string }](junho.Get("/push/key").Want(200))
	created := servetest.Decode[struct{ ID string }](junho.Post("/push/subscriptions", subscription).Want(201))
	admin := c.as("admin", "b")
	registered := admin.Post("/webhooks", map[string]string{"url": receiver.URL + "/hook"}, "Idempotency-Key", "k").
		Want(201)
	webhook := servetest.Decode[struct{ ID string }](registered)
	sora.stream(fromNow) // sora is online
	id := minji.createRoom("group", "junho", "sora")
	junho.Post("/rooms/"+id+"/accept", nil).Want(204)
	sora.Post("/rooms/"+id+"/accept", nil).Want(204)
	message := minji.post(id, "안녕")
	p := testwait.Receive(t, "a push", pushes)
	if !strings.Contains(p.Text, message.ID) || !strings.Contains(p.Text, "안녕") || p.Key != key.Key {
		t.Errorf("push %+v, want message %s", p, message.ID)
	}
	got := testwait.Receive(t, "a webhook", hooks)
	if !strings.Contains(got, message.ID) || !strings.Contains(got, `"users":["junho"]`) {
		t.Errorf("the webhook got %s, want message %s for junho only", got, message.ID)
	}
	junho.Delete("/push/subscriptions/" + created.ID).Want(204)
	junho.Delete("/push/subscriptions/"+created.ID).WantProblem(404, "subscription-unknown")
	admin.Get("/webhooks").Want(200)
	path := "/webhooks/" + webhook.ID
	admin.Get(path + "/attempts").Want(200)
	admin.Post(path+"/resend", map[string]string{"event_id": message.ID}).Want(200)
	admin.Post(path+"/test", nil).Want(200)
	admin.Post(path+"/enable", nil).Want(204)
	admin.Post(path+"/rotate", nil, "Idempotency-Key", "r").Want(200)
	admin.Post(path+"/skip", map[string]string{"event_id": message.ID}, "Idempotency-Key", "s").
		WantProblem(409, "event-not-failing")
	admin.Delete(path).Want(204)
	admin.Delete(path).WantProblem(404, "webhook-unknown")
}

// A message is pushed unless the user reads it in time. Having a stream open, on any node, does not
// prevent the push.
func TestPushWithOpenStream(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		browser, pushes := webpushtest.NewBrowser(1), make(chan string, 10)
		receive := func(w http.ResponseWriter, r *http.Request) {
			p, err := browser.Read(r, time.Now())
			if err != nil {
				t.Error(err)
			}
			pushes <- p.Text
		}
		service := testhttp.ServeOn(t, &c.network, http.HandlerFunc(receive))
		c.env["NOTIFY_AFTER"] = "15s"
		c.start("a", "b")
		minji, junho := c.as("minji", "a"), c.as("junho", "b")
		junho.Post("/push/subscriptions", browser.Subscription(service.URL)).Want(201)
		junho.stream(fromNow)
		id := minji.createRoom("direct", "junho")
		read := minji.post(id, "read in time")
		minji.post(id, "I am at your door")
		time.Sleep(time.Second)
		junho.markRead(read)
		time.Sleep(time.Minute)
		if len(pushes) != 1 {
			t.Fatalf("%d pushes, want 1", len(pushes))
		}
		if got := <-pushes; !strings.Contains(got, "I am at your door") {
			t.Errorf("pushed %s, want the unread message", got)
		}
	})
}

func TestSubscribingNeedsASession(t *testing.T) {
	c := withAuth(t).start("a")
	subscription := webpushtest.NewBrowser(1).Subscription("http://push.example")
	for _, test := range []struct {
		claims token.Claims
		status int
		code   string
	}{
		{token.Claims{Subject: "junho", Session: "s1"}, 201, ""},
		// A token with an actor means that chat is behind another service's proxy.
		{token.Claims{Subject: "junho", Session: "s1", Actor: "shop"}, 201, ""},
		// A service's own token has no session.
		{token.Claims{Subject: "market", Client: "market"}, 403, "not-allowed"},
	} {
		caller := c.as(test.claims.Subject, "a")
		caller.Client = caller.Bearer(c.auth.Sign(test.claims))
		caller.Post("/push/subscriptions", subscription).WantProblem(test.status, test.code)
	}
}
