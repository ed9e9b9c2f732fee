package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
)

// These tests cover the features that chat's page needs for a marketplace.

// TestChatWithBuyer follows a seller from a buyer's first message until the buyer deletes their
// account. The buyer signs up by phone, so their user ID is generated and must never be shown.
func TestChatWithBuyer(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	env, codes := receiveCodes(t)
	seed := fmt.Sprintf(`SEED=[{"login":"minji","password":%q}]`, testPassword) // without the demo's rooms
	sys := startSystem(t, append(env, "chat", "desk", seed)...)
	sys.passwords["minji"] = testPassword
	gateway := servetest.NewClient(t, sys.base)
	type object = map[string]any
	sent := gateway.Post("/auth/login/code", object{"to": "010-0000-0000"})
	proof := object{"challenge": servetest.Decode[object](sent)["challenge"], "code": <-codes}
	session := servetest.Decode[object](gateway.Post("/auth/login/by-code", proof))
	buyer, buyerID := gateway.Bearer(session["access_token"].(string)), session["user"].(string)
	buyer.Patch("/auth/account", object{"login": "sujin", "name": "수진"}).Want(http.StatusOK)

	seller := sys.visit(t, browser, "minji", "/chat/")
	seller.setLanguage("ko-KR")
	seller.do(chromedp.EmulateViewport(390, 800), chromedp.Reload())
	seller.waitFor("the room list in Korean", "loaded && ko")
	created := buyer.Post("/chat/rooms", object{
		"kind": "direct", "members": []string{"minji"},
		"item": object{"id": "1", "title": "빨간 자전거"}, "data": object{"url": "/market/#l/1"},
	})
	room := servetest.Decode[object](created)["id"].(string)
	buyer.Post("/chat/rooms/"+room+"/messages", object{"text": "아직 있나요?"}).Want(http.StatusCreated)
	seller.waitForBadge("수진", "1")
	seller.waitFor("a request, counted in the header",
		"$('requests').innerText.includes('빨간 자전거') && $('site-unread').textContent === '1'")
	seller.screenshot("list")

	seller.do(chromedp.Click(chromedp.CSS("#requests a")))
	seller.waitForMessages("아직 있나요?")
	seller.waitFor("the link to the item",
		"$('item').firstChild.href === "+quoted(sys.base+"/market/#l/1"))
	seller.screenshot("request")
	seller.sendMessage("네, 있어요")
	seller.waitFor("the reply accepts the request", "$('request').hidden && $('site-unread').hidden")
	seller.do(chromedp.Click(chromedp.CSS("#info")))
	const about = "new URL($(%q).href).searchParams.get('about')"
	seller.waitFor("links to the help desk",
		fmt.Sprintf(about, "report-person")+" === "+quoted("person:"+buyerID)+" && "+
			fmt.Sprintf(about, "report-message")+".startsWith("+quoted("message:"+room+"/")+")")
	seller.waitFor("no ID", "!document.body.textContent.includes("+quoted(buyerID)+")")
	seller.screenshot("options")

	seller.runJS("$('room-info').close(), goToRoom(''), $('new-room-button').click()")
	seller.do(chromedp.SendKeys(chromedp.CSS("#room-members"), "sujn"), enter)
	seller.waitFor("the unknown username",
		"$('new-room').querySelector('.error').textContent === '@sujn 아이디를 쓰는 사용자가 없어요.'")
	seller.do(chromedp.SetValue(chromedp.CSS("#room-members"), "@sujin"), enter)
	seller.waitFor("a room with the buyer", "partnerOf(currentRoom()) === "+quoted(buyerID))

	seller.runJS("$('settings-button').click()")
	seller.do(chromedp.SendKeys(chromedp.CSS("#block-name"), "sujin"), enter)
	seller.waitFor("the block",
		"$('blocked').textContent.includes('수진') && blocked.has("+quoted(buyerID)+")")
	seller.runJS("$('settings').close(), $('unblock').click()")
	seller.waitFor("the composer", "!$('composer').hidden")

	buyer.Do(http.MethodDelete, "/auth/account", object{}).Want(http.StatusNoContent)
	seller.do(chromedp.Reload())
	seller.waitFor("that the buyer is gone",
		"$('title').textContent === '떠난 이웃' && $('composer').hidden && !$('barrier').hidden")
	seller.screenshot("gone")
	sys.End(t)
}

// TestChatItemBar follows a seller on a phone from a chat request to a payment and a block. A mock
// shop on chat's origin describes the item.
func TestChatItemBar(t *testing.T) {
	t.Parallel()
	browser, axe := newBrowser(t), loadAxe(t)
	chatURL := &url.URL{Scheme: "http", Host: start(t, "chat").Addr}
	// status is the item's status in the mock shop. If it is empty, the shop responds with 503.
	var status atomic.Value
	status.Store("On sale")
	mux := http.NewServeMux()
	mux.Handle("/", newTransparentProxy(chatURL))
	mux.HandleFunc("GET /shop/chat-items/1", func(w http.ResponseWriter, r *http.Request) {
		if status.Load() == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintf(w, `{"title":"Blue bike","price":{"en":"₩45,000"},"status":{"en":%q}}`, status.Load())
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)

	chat := servetest.NewClient(t, chatURL.String())
	type object = map[string]any
	openRequest := func(buyer string) string {
		created := chat.As(buyer).Post("/rooms", object{
			"kind": "direct", "members": []string{"minji"},
			"item": object{"id": "1", "title": "Red bike"},
			"data": object{"url": "/shop/#1", "price": "₩1", "status": "Paid"},
		})
		id := servetest.Decode[object](created)["id"].(string)
		chat.As(buyer).Post("/rooms/"+id+"/messages", object{"text": "Hi"}).Want(http.StatusCreated)
		return id
	}
	id := openRequest("junho")
	openRequest("sora") // puts a badge on the back button

	p := newTab(t, browser, "minji", userPageURL(site.URL+"/", "minji", ""))
	// Leave the page first, because site.Close waits until the page's event stream is closed.
	t.Cleanup(func() { p.do(chromedp.Navigate("about:blank")) })
	p.do(chromedp.EmulateViewport(390, 800))
	p.waitFor("the list", "loaded")
	p.runJS("services.set('shop', '/shop/'), goToRoom(" + quoted(id) + ")")
	const summary = "$('item').querySelector('.summary')?.textContent === "
	p.waitFor("the current item", summary+"'Blue bike₩45,000On sale'")
	p.waitFor("a small request box", "!$('request').hidden && $('request').offsetHeight < 70")
	p.screenshot("request")
	eval[bool](p, axe+"; true")
	const violations = `axe.run({ runOnly: ['label-content-name-mismatch', 'page-has-heading-one'] })
		.then((results) => results.violations.map((violation) => violation.id))`
	if found := eval[[]string](p, violations); len(found) > 0 {
		t.Errorf("axe finds %v in a room at 390 px, want nothing", found)
	}

	status.Store("Reserved")
	paid := object{"type": "paid", "text": "₩45,000 paid"}
	chat.As("shop").Post("/rooms/"+id+"/messages?essential=true", paid).Want(http.StatusCreated)
	p.waitFor("the new status, and no request", summary+"'Blue bike₩45,000Reserved' && $('request').hidden")

	status.Store("")
	eval[bool](p, "dispatchEvent(new Event('focus'))")
	p.waitFor("only the stored title while the shop fails", summary+"'Red bike'")

	eval[bool](p, "setBlocked('junho', true).then(() => loadRooms()).then(() => true)")
	p.do(chromedp.Click(chromedp.CSS("#back")))
	p.waitFor("the paid room in the list", "$('rooms').innerText.includes('₩45,000 paid')")
}

// TestChatOnPhone checks reading, scrolling and the layout of the list at 390 px.
func TestChatOnPhone(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := "http://" + start(t, "chat", "SENDS_PER_SECOND=10000").Addr
	chat := servetest.NewClient(t, base)
	type object = map[string]any
	created := chat.As("minji").Post("/rooms", object{
		"kind": "direct", "members": []string{"junho"},
		"item": object{"id": "1", "title": "A red city bicycle with six gears and a basket"},
		"data": object{"url": "https://elsewhere.example/"},
	})
	id := servetest.Decode[object](created)["id"].(string)
	room, junho := "/rooms/"+id, chat.As("junho")
	for i := range 30 {
		junho.Post(room+"/messages", object{"text": fmt.Sprint("line ", i)}).Want(http.StatusCreated)
	}
	p := newTab(t, browser, "minji", userPageURL(base+"/", "minji", id))
	p.do(chromedp.EmulateViewport(390, 800))
	p.waitFor("the room, with no link to another site", "$('item').firstChild.tagName === 'DIV'")

	p.waitFor("the messages", "messageNodes().length === 30")
	p.runJS("$('log').scrollTop = 200")
	p.watchFor("$('typing').textContent !== ''")
	junho.Post(room+"/typing", nil).Want(http.StatusNoContent)
	p.waitFor("typing", "noticed")
	if top := eval[float64](p, "$('log').scrollTop"); top != 200 {
		t.Errorf("scrolled to %v px while junho typed, want 200", top)
	}
	p.runJS("stopTyping(currentRoom(), 'junho'), scrollToEnd()")
	p.waitFor("everything read", "currentRoom().unread === 0")

	const long = "The price has changed. It is now 45,000 won, and that includes the basket."
	p.runJS("document.hasFocus = () => false")
	notice := object{"type": "price", "text": "?", "data": object{"text": object{"en": long}}}
	chat.As("market").Post(room+"/messages", notice).Want(http.StatusCreated)
	p.waitFor("the notice in English", messageTextsJS+".at(-1) === "+quoted(long)+" && readTimer === 0")
	if unread := eval[int](p, "currentRoom().unread"); unread != 1 {
		t.Errorf("%d unread messages in a window without the focus, want 1", unread)
	}
	eval[bool](p, "document.hasFocus = () => true, dispatchEvent(new Event('focus'))")
	p.waitFor("the notice read", "!document.title.startsWith('(')")

	p.do(chromedp.Click(chromedp.CSS("#back")))
	p.waitFor("a row of two lines", `document.documentElement.scrollWidth <= 390 &&
		$('rooms').querySelector('.preview').textContent.endsWith('the basket.') &&
		$('rooms').querySelector('a').offsetHeight < 80 &&
		$('rooms').querySelector('strong').offsetWidth > 30`)
	p.screenshot("list")
}

// TestServiceWorkerNotifications runs the service worker's script with a fake global scope whose
// language is Korean. The fake records each of the worker's actions as one string, with "|" between
// the arguments. A notification is recorded as "title|body|tag|room|renotify".
func TestServiceWorkerNotifications(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	chat := servetest.NewClient(t, "http://"+start(t, "chat").Addr)
	script := string(chat.Get("/worker.js").Want(http.StatusOK).Body)
	got := eval[[]string](newTab(t, browser, "minji", "about:blank"), `(async () => {
		const actions = [], listeners = {}, openTabs = [];
		const record = async (...words) => { actions.push(words.join('|')); };
		const resources = {
			'/auth/people?ids=u_1': { items: [{ id: 'u_1', name: '수진' }] },
			'/chat/rooms/r1': { item: { title: '자전거' } },
			'/chat/rooms/r1/messages/m2': { type: 'sold', data: { text: { ko: '거래 완료' } } },
		};
		const self = {
			navigator: { language: 'ko-KR' },
			addEventListener: (type, listener) => { listeners[type] = listener; },
			fetch: async (url) => Response.json(resources[url.pathname + url.search]),
			registration: {
				scope: 'http://chat.example/chat/',
				showNotification: (title, { body, tag, data, renotify }) =>
					record(title, body, tag, data.room, renotify),
			},
			clients: { matchAll: async () => openTabs, openWindow: (url) => record('open', url) },
		};
		`+script+`
		const send = (type, event) => new Promise((waitUntil) => listeners[type]({ ...event, waitUntil }));
		for (const push of [
			{ room: 'r1', message: 'm1', from: 'u_1', text: '네' },
			{ room: 'r1', message: 'm2', from: 'market', text: 'Sold' },
			{ room: 'r2', message: 'm3', from: 'junho', text: 'lookups fail' },
			{ room: 'r2', message: 'm4', from: 'u_2', text: 'lookups fail' },
			{ room: '', message: '', from: '', text: 'New message' },
		]) await send('push', { data: { json: () => push } });
		const notification = { data: { room: 'r1' }, close: () => record('close') };
		await send('notificationclick', { notification });
		for (const url of ['http://chat.example/', 'http://chat.example/chat/#']) {
			const postMessage = ({ room }) => record('post', url, room);
			openTabs.push({ url, postMessage, focus: () => record('focus', url) });
		}
		await send('notificationclick', { notification });
		return actions;
	})()`)
	want := []string{
		// The notifications for the five pushes:
		"수진 · 자전거|네|r1|r1|true",
		"자전거|거래 완료|r1|r1|true",
		"junho|lookups fail|r2|r2|true",
		"채팅|lookups fail|r2|r2|true",
		"채팅|새 메시지가 도착했어요.|||false",
		// A click while no tab is open:
		"close", "open|http://chat.example/chat/#room=r1",
		// A click while chat is open in a tab:
		"close", "post|http://chat.example/chat/#|r1", "focus|http://chat.example/chat/#",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the worker's actions mismatch (-want +got):\n%s", diff)
	}
}
