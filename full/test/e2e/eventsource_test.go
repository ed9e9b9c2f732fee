package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// followJS defines follow(url), which opens a plain EventSource. It appends each message's text,
// and each change of the connection's state, to the global array received.
const followJS = `(globalThis.received = [], globalThis.follow = (url) => {
	const source = globalThis.source = new EventSource(url);
	source.onmessage = (e) => received.push(JSON.parse(e.data).text);
	source.onopen = () => received.push('open');
	source.addEventListener('ticket', (e) => received.push('ticket ' + Boolean(e.lastEventId)));
	source.onerror = () => { if (source.readyState === EventSource.CLOSED) received.push('closed'); };
}, true)`

// TestEventSource reads chat's stream through the gateway with a browser's EventSource. One page
// uses the session cookie, and a page on another origin uses a ticket. The test then makes chat
// unreachable for a while, and the stream must resume afterward.
func TestEventSource(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	front := newRelay(t)
	var chat *servetest.Process
	sys := startSystemWith(t, func(base string) {
		chat = start(t, "chat", "AUTH_URL="+base+"/auth", "TRUSTED_PROXIES=127.0.0.1")
		front.forwardTo(chat.Addr)
	}, "chat", "CHAT_URL="+front.url())

	minji := sys.visit(t, browser, "minji", "/chat/")
	minji.waitFor("the page", "loaded && me === 'minji'")
	room := eval[string](minji, "request('POST', 'rooms', {kind: 'group', members: []}).then((r) => r.id)")
	post := func(text string) {
		t.Helper()
		eval[bool](minji,
			fmt.Sprintf("request('POST', 'rooms/%s/messages', {text: %s}).then(() => true)", room, quoted(text)))
	}
	eval[bool](minji, followJS)
	minji.runJS("follow('/chat/stream')")
	minji.waitFor("the stream", "received.at(-1) === 'open'")
	post("by cookie")
	minji.waitFor("a message", "received.at(-1) === 'by cookie'")

	// This page is on another local port, like that of a development server.
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		io.WriteString(w, "<p>hello")
	}))
	t.Cleanup(page.Close)
	other := newTab(t, browser, "other", strings.Replace(page.URL, "127.0.0.1", "localhost", 1))
	eval[bool](other, followJS)
	eval[bool](other, fmt.Sprintf(`(async (gateway, password) => {
		const post = (path, token, body) => fetch(gateway + path, { method: 'POST', body: JSON.stringify(body),
			headers: { 'Content-Type': 'application/json', ...token && { Authorization: 'Bearer ' + token } } }).then((r) => r.json());
		const { access_token } = await post('/auth/login', null, { login: 'minji', password });
		const { ticket } = await post('/chat/stream/tickets', access_token, undefined);
		follow(gateway + '/chat/stream?ticket=' + ticket);
		return true;
	})(%s, %s)`, quoted(sys.base), quoted(sys.passwords["minji"])))
	other.waitFor("the stream", "received.at(-1) === 'open'")
	post("by ticket")
	other.waitFor("a message", "received.at(-1) === 'by ticket'")

	// While chat is down, the gateway must not respond with a status that makes an EventSource give
	// up.
	front.forwardTo("")
	minji.waitFor("several reconnections", "received.filter((text) => text === 'open').length >= 3")
	front.forwardTo(chat.Addr)
	other.waitFor("the event that asks for a new ticket", "received.at(-1) === 'ticket true'")
	testwait.Eventually(t, "chat is reachable again", func() bool {
		return strings.HasPrefix(minji.fetchText("/chat/rooms"), "200")
	})
	post("after all")
	minji.waitFor("the message", "received.at(-1) === 'after all'")
	minji.do(chromedp.Navigate("about:blank"))
	// Discard the errors that the outage caused.
	for _, p := range []*tab{minji, other} {
		p.takeProblems()
	}
}

// TestNodeEventSource disconnects npm's eventsource before a stream has delivered any update. The
// client must then receive the update that it missed, or a reset.
func TestNodeEventSource(t *testing.T) {
	t.Parallel()
	dir := installNode(t, "eventsource")
	for _, c := range []struct{ service, stream, path, body, want string }{
		{"chat", "/stream", "/rooms", `{"kind":"group","name":"missed"}`, "^room .*missed"},
		{"pay", "/events", "/accounts", `{"id":"missed","currency":"KRW"}`, "^message .*missed"},
		{"logs", "/tail", "/ingest", `{"msg":"missed"}`, "^message .*missed"},
	} {
		t.Run(c.service, func(t *testing.T) {
			service, front := start(t, c.service), newRelay(t)
			admin := service.Client(t).As("admin")
			front.forwardTo(service.Addr)
			var followers []*servetest.Process
			for _, version := range []string{"3", "4", "5"} {
				p := &servetest.Process{Binary: "node", Dir: dir}
				p.Args = []string{"follow.mjs", version, front.url() + c.stream}
				p.Launch(t)
				p.AwaitLine(t, "^ready ")
				followers = append(followers, p)
			}
			front.forwardTo("")
			if reply := admin.Post(c.path, c.body, "Idempotency-Key", "1"); reply.Status >= 300 {
				t.Fatal(reply)
			}
			front.forwardTo(service.Addr)
			for _, p := range followers {
				p.AwaitLine(t, c.want)
			}
		})
	}
}
