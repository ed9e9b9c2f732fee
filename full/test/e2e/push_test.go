package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/webpush/webpushtest"
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// pushStandInJS replaces the parts of the browser that need a real push service or a person. It
// records in localStorage whether the browser is subscribed and how often the user was prompted.
const pushStandInJS = `
	Object.defineProperty(Notification, 'permission', { get: () => localStorage.prompts ? 'granted' : 'default' });
	Notification.requestPermission = async () => {
		localStorage.prompts = Number(localStorage.prompts ?? 0) + 1;
		return 'granted';
	};
	PushManager.prototype.subscribe = async () => {
		localStorage.subscribed = 'yes';
		return %s;
	};
	PushManager.prototype.getSubscription = async () => ({
		unsubscribe: async () => { localStorage.subscribed = 'no'; },
	});`

// TestPushFollowsLogin checks that pushes resume after a new login, and that another user's login
// in the same browser cancels the subscription.
func TestPushFollowsLogin(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	receiver, pushes := webpushtest.NewBrowser(1), make(chan string, 100)
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		p, err := receiver.Read(r, time.Now())
		if err != nil {
			t.Error(err)
		}
		pushes <- p.Text
	}))
	t.Cleanup(service.Close)
	subscription, err := json.Marshal(receiver.Subscription(service.URL))
	if err != nil {
		t.Fatal(err)
	}
	sys := startSystem(t, "NOTIFY_AFTER=10ms", "WEBHOOKS_PRIVATE=true")
	minji, p := sys.visit(t, browser, "minji", "/chat/"), sys.visit(t, browser, "junho", "/chat/")
	script := fmt.Sprintf(pushStandInJS, subscription)
	devTools(p, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
	p.do(chromedp.Reload())
	p.waitFor("the page", "loaded")
	minji.waitFor("the page", "loaded")
	minji.createRoom("direct", "", "junho")
	p.openRoom("Minji")
	p.sendMessage("hello") // accepts the room, so that minji sees junho's presence
	minji.waitFor("junho online", "chat.online.has('junho')")
	p.runJS("$('settings-button').click(), $('push').click()")
	p.waitFor("the subscription", "chat.pushId")

	switchUser := func(login string) {
		t.Helper()
		p.do(chromedp.Navigate(sys.base + "/?services"))
		p.logOut()
		p.do(chromedp.Navigate(sys.base + "/login?next=/market/"))
		p.logIn(login, sys.passwords[login])
		p.waitFor("the market", "location.pathname === '/market/'")
	}
	switchUser("junho")
	p.waitFor("the renewal",
		"performance.getEntriesByType('resource').some((e) => e.name.endsWith('/push/subscriptions'))")
	minji.waitFor("junho offline", "!chat.online.has('junho')")
	minji.sendMessage("welcome back")
	// Skip other pushes. The demo may have sent a message just before the subscription, and chat
	// then pushes that one first.
	for got := ""; !strings.Contains(got, "welcome back"); {
		select {
		case got = <-pushes:
		case <-time.After(testwait.Timeout):
			t.Fatalf("the new message was not pushed after the new login; the last push was %q", got)
		}
	}

	switchUser("minji")
	p.waitFor("the end of junho's subscription", "localStorage.subscribed === 'no'")
	if prompts := eval[string](p, "localStorage.prompts"); prompts != "1" {
		t.Errorf("%s permission prompts, want 1", prompts)
	}
}
