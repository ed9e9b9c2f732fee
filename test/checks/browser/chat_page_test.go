package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// A chatTab shows chat's page.
type chatTab struct{ *tab }

func newChatTab(t *testing.T, name, address string) chatTab {
	t.Helper()
	return chatTab{newTab(t, newBrowser(t), name, address)}
}

// keyFragment returns the end of the link that chat prints.
func keyFragment(t *testing.T, chat *product.Server) string { return "/#key=" + chat.AccessKey(t) }

// openChat opens the page, enters the two names, and waits for their room.
func openChat(t *testing.T, address, you, other string) chatTab {
	t.Helper()
	p := newChatTab(t, "first", address)
	p.submit("#names", "you", you, "other", other)
	p.shows("#second", "Open a second window as "+other)
	return p
}

// openSecondWindow opens the page's link in a window of its own. A click would open a tab in the
// same window, and the hidden first tab would close its stream.
func (p chatTab) openSecondWindow() chatTab {
	p.t.Helper()
	link := eval[string](p.tab, `location.origin + '/#key=' + localStorage.getItem('access-key')`)
	second := newChatTab(p.t, "second", link) // It has its own storage, unlike a real window.
	second.waitFor("the stored key", `location.hash === ''`)
	second.runJS(`location.href = ` + quoted(eval[string](p.tab, `second.href`)))
	second.waitFor("the room", `chat.checkVisibility()`)
	return second
}

func (p chatTab) say(text string) {
	p.t.Helper()
	p.do(chromedp.SendKeys(chromedp.CSS("#send input"), text), enter)
}

// showsOnly waits until the page has exactly these messages, each as "AUTHOR: TEXT".
func (p chatTab) showsOnly(want ...string) {
	p.t.Helper()
	list, err := json.Marshal(want)
	product.Must(p.t, err)
	const rowsJS = `[...messages.children].map((row) =>
		row.firstChild.textContent.split(',')[0] + ': ' + row.lastChild.textContent)`
	p.waitFor(fmt.Sprintf("the messages %q", want),
		fmt.Sprintf("JSON.stringify(%s) === JSON.stringify(%s)", rowsJS, list))
}

// messagesPath returns the API's path for the messages of the open room.
func (p chatTab) messagesPath() string {
	p.t.Helper()
	return "/rooms/" + url.PathEscape(eval[string](p.tab, `rooms.value`)) + "/messages"
}

func TestChatPage(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	minji := newChatTab(t, "first", chat.URL()+keyFragment(t, chat))
	for _, names := range [][2]string{{"민지", "junho"}, {"minji", "jun ho"}} {
		minji.submit("#names", "you", names[0], "other", names[1])
		minji.shows("#status", "Use only a-z")
	}
	minji.checkAccessibility("names")
	minji.submit("#names", "you", "Minji", "other", "junho")
	minji.shows("#second", "Open a second window as junho")
	minji.waitFor("no error", `!document.querySelector('#status').checkVisibility()`)
	junho := minji.openSecondWindow()

	const markup, korean = `<img src=x><b>Hi</b> &amp;`, "안녕하세요, 아직 있나요?"
	minji.say(markup)
	junho.showsOnly("minji: " + markup)
	junho.say(korean)
	for _, p := range []chatTab{minji, junho} {
		p.showsOnly("minji: "+markup, "junho: "+korean)
		p.waitFor("no element from a message", `!messages.querySelector('img, b')`)
		p.reload()
		p.showsOnly("minji: "+markup, "junho: "+korean)
		p.checkConsole()
	}
	minji.wantJS(`/\d+\/\d+\/\d+/.test(messages.querySelector('small').innerText)`, "true") // a date
	minji.checkAccessibility("room")
}

func TestChatPageExplainsErrors(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	p := openChat(t, chat.URL()+keyFragment(t, chat), "minji", "junho")
	room := eval[string](p.tab, `rooms.value`)
	for fragment, want := range map[string]string{
		"user=민지":                 "Use only a-z",
		"user=minji&room=missing": "This room does not exist",
		"user=hana&room=" + room:  "This user is not in this room.",
	} {
		p.runJS(`location.hash = ` + quoted(fragment))
		p.shows("#status", want)
	}

	// A view that keeps failing must not use up the browser's six connections.
	p.runJS(interceptJS)
	p.runJS(`location.hash = 'user=minji&room=other'`)
	p.waitFor("seven attempts", `sent.filter((route) => route === 'GET stream').length >= 7`)
	p.shows("#status", "This room does not exist")

	p.runJS(`location.hash = ` + quoted("user=minji&room="+room))
	p.waitFor("the room", `chat.checkVisibility()`)
	p.retypeAndEnter("#send input", strings.Repeat("가", 2731))
	p.shows("#status", "Shorten the message")
	p.wantJS(`send.text.value.length`, "2731")
}

func (p chatTab) chooseRoom(id string) {
	p.t.Helper()
	p.choose(shopRoom{ID: id})
	p.waitFor("the room", `chat.checkVisibility() && rooms.options[0].value === `+quoted(id))
}

func TestChatPageKeepsDraftsAndMarksInTheirRooms(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	p := openChat(t, chat.URL()+keyFragment(t, chat), "minji", "junho")
	first := eval[string](p.tab, `rooms.value`)
	createRoom := func(owner string) string {
		reply := chat.ClientAs(t, owner).Post("/rooms", `{"kind":"group","members":["minji"]}`)
		return product.Decode[shopRoom](reply.Want(201)).ID
	}
	const labelsJS = `[...rooms.options].map(({ text }) => text).sort().join()`
	second := createRoom("hana")
	chat.ClientAs(t, "hana").Post("/rooms/"+second+"/messages", `{"text":"Hi"}`).Want(201)
	p.waitFor("a mark", labelsJS+` === 'junho,● hana'`)
	third := createRoom("sora")
	p.waitFor("the same mark", labelsJS+` === 'junho,sora,● hana'`)

	p.retype("#send input", "주")
	p.startSyllable("소")
	p.chooseRoom(third)
	p.wantJS(`send.text.value`, "")
	p.wantJS(labelsJS, "junho,sora,● hana")
	p.chooseRoom(second)
	p.showsOnly("hana: Hi")

	// A message that fails late returns to its own room.
	p.runJS(interceptJS)
	p.runJS(`held = rejected = /POST/`)
	p.say("For hana")
	p.chooseRoom(first)
	p.runJS(`release()`)
	p.shows("#status", "Chat could not do that")
	p.wantJS(`send.text.value`, "주소")
	p.wantJS(labelsJS, "hana,junho,sora")

	// So does one that a reload interrupts.
	p.runJS(`held = /POST/`)
	p.say("!")
	p.insert("네")
	p.reload()
	p.waitFor("both texts", `send.text.value === '주소! 네'`)
	p.chooseRoom(second)
	p.wantJS(`send.text.value`, "For hana")
}

func TestChatPageKeepsTheKeyOfItsLink(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	p := newChatTab(t, "first", chat.URL())
	p.shows("#status", "Open the link that chat printed")
	p.screenshot("no-key")
	p.runJS(`location.hash = 'key=wrong'`)
	p.waitFor("the stored key", `location.hash === ''`)
	p.shows("#status", "Open the link that chat printed")

	p.runJS(`location.href = ` + quoted(keyFragment(t, chat)))
	p.waitFor("a URL without the key", `location.hash === ''`)
	other := chatTab{p.openSiblingTab("other", chat.URL())}
	other.submit("#names", "you", "minji", "other", "junho")
	other.shows("#second", "Open a second window as junho")
	other.runJS(`delete Crypto.prototype.randomUUID`) // as on another machine, without HTTPS
	other.say("hi")
	other.showsOnly("minji: hi")
	other.waitFor("no error", `!document.querySelector('#status').checkVisibility()`)
}

// The proxy stands for one that has logged anna in with a cookie or a remembered password.
func TestAnotherSitesFormStoresNothing(t *testing.T) {
	t.Parallel()
	logs := product.StartService(t, "logs", "USER_HEADER=X-Login", "ADMIN=anna")
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: logs.Addr})
		r.Out.Header.Set("X-Login", "anna")
	}})
	t.Cleanup(proxy.Close)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form method=post enctype=text/plain action="%s/ingest">
			<input name='{"msg":"forged' value='"}'><button>Send</button></form>`, proxy.URL)
	}))
	t.Cleanup(site.Close)

	p := newTab(t, newBrowser(t), "anna", site.URL)
	p.do(chromedp.Click(chromedp.CSS("button")))
	logs.AwaitLine(t, `"path":"/ingest","status":403`)
	product.NewClient(t, proxy.URL).Get("/search").WantText(`"items":[]`)
}

func TestChatPageEarlierMessages(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	minji := openChat(t, chat.URL()+keyFragment(t, chat), "minji", "junho")
	api, path := chat.ClientAs(t, "junho"), minji.messagesPath()
	var all []string
	for i := range 105 {
		api.Post(path, map[string]string{"text": fmt.Sprint(i)}).Want(201)
		all = append(all, fmt.Sprint("junho: ", i))
	}
	minji.showsOnly(all...)

	minji.reload()
	minji.showsOnly(all[55:]...)
	minji.waitFor("the newest message in sight", `messages.lastChild.getBoundingClientRect().bottom
		<= messages.parentElement.getBoundingClientRect().bottom`)
	for _, first := range []int{5, 0} {
		minji.do(chromedp.Click(chromedp.CSS("#earlier")))
		minji.showsOnly(all[first:]...)
	}
	minji.waitFor("no button", `!earlier.checkVisibility()`)
}

func TestChatPageSurvivesRestart(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	front := product.NewRelay(t, chat.Addr)
	minji := openChat(t, front.URL()+keyFragment(t, chat), "minji", "junho")
	junho := minji.openSecondWindow()
	minji.say("one")
	junho.showsOnly("minji: one")

	// Chat stores "two" and is killed, but the page never gets the response.
	minji.runJS(loseResponsesJS)
	minji.say("two")
	minji.waitFor("the unsent text", `send.text.value === 'two'`)
	chat.Kill()
	front.ForwardTo("")
	junho.say("three")
	junho.waitFor("the unsent text", `send.text.value === 'three'`)
	for _, p := range []chatTab{minji, junho} {
		p.shows("#status", "Cannot reach chat")
	}

	chat.Start(t)
	front.ForwardTo(chat.Addr)
	for _, p := range []chatTab{minji, junho} {
		p.waitFor("a new stream", `!document.querySelector('#status').checkVisibility()`)
		p.showsOnly("minji: one", "minji: two")
	}
	minji.runJS(`window.lossyFetch = fetch, fetch = (...request) =>
		lossyFetch(...request).finally(() => { window.hasResponse = true; })`)
	minji.do(enter)
	minji.waitFor("the response", `window.hasResponse && send.text.value === ''`)
	junho.do(enter)
	for _, p := range []chatTab{minji, junho} {
		p.showsOnly("minji: one", "minji: two", "junho: three")
	}
	stored := chat.ClientAs(t, "minji").Get(minji.messagesPath()).Want(200)
	if got := product.Decode[struct{ Items []any }](stored).Items; len(got) != 3 {
		t.Errorf("chat has stored %v, want three messages", got)
	}
}

func TestChatPageOnAPhone(t *testing.T) {
	t.Parallel()
	you, other, word := strings.Repeat("w", 64), strings.Repeat("m", 64), strings.Repeat("W", 200)
	chat := product.StartService(t, "chat")
	p := openChat(t, chat.URL()+keyFragment(t, chat), you, other)
	p.do(chromedp.EmulateViewport(390, 844))
	p.say(word)
	p.showsOnly(you + ": " + word)
	// The history scrolls by itself, so its overflow would not widen the page.
	for _, box := range []string{"document.documentElement", "messages.parentElement"} {
		if overflow := eval[int](p.tab, box+".scrollWidth - "+box+".clientWidth"); overflow > 0 {
			t.Errorf("%s is %d px too wide", box, overflow)
		}
	}
	p.checkAccessibility("long")
}
