package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
)

// startDirectChat starts a cluster, with minji on n1 and junho on n2. Both have their direct room
// open.
func startDirectChat(t *testing.T) (c *cluster, minji, junho *tab) {
	t.Helper()
	browser := newBrowser(t)
	c = startCluster(t)
	minji = newTab(t, browser, "minji", userPageURL(c.url("n1"), "minji", ""))
	junho = newTab(t, browser, "junho", userPageURL(c.url("n2"), "junho", ""))
	minji.createRoom("direct", "", "junho")
	junho.openRoom("minji")
	return c, minji, junho
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	p := newTab(t, browser, "minji", c.url("n1"))
	p.screenshot("light")
	p.do(chromedp.SendKeys(chromedp.CSS("#name"), "minji"), enter)
	p.waitFor("the room list", "loaded && $('site-user').textContent === 'minji' && $('connection').hidden")
	p.do(chromedp.Reload())
	p.waitFor("the same user after a reload", "loaded && me === 'minji'")
	p.do(chromedp.Click(chromedp.CSS("#site-more")), chromedp.Click(chromedp.CSS("#site-switch")))
	p.waitFor("the sign-in form", "!$('sign-in').hidden && me === ''")
}

// TestChatBetweenTwoNodes checks messages, unread counts, read receipts and typing indicators between
// users on two nodes.
func TestChatBetweenTwoNodes(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", userPageURL(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", userPageURL(c.url("n2"), "junho", ""))
	minji.createRoom("direct", "", "junho")

	junho.waitForBadge("minji", "")
	minji.sendMessage("안녕하세요, is the bicycle still there?")
	junho.waitForBadge("minji", "1")
	minji.sendMessage("I could come by at six")
	junho.waitForBadge("minji", "2")
	junho.waitFor("the count in the title", "document.title.startsWith('(2) ')")

	junho.openRoom("minji")
	junho.waitForMessages("안녕하세요, is the bicycle still there?", "I could come by at six")
	junho.waitForBadge("minji", "")
	minji.waitFor("the read receipt", "document.querySelector('#messages .seen')?.textContent === 'Seen'")

	minji.watchFor("$('typing').textContent === 'junho is typing'")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), "네"))
	minji.waitFor("typing", "noticed")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), ", 여섯 시에 봐요"), enter)
	all := []string{"안녕하세요, is the bicycle still there?", "I could come by at six", "네, 여섯 시에 봐요"}
	minji.waitForMessages(all...)
	junho.waitForMessages(all...)
	minji.waitFor("the typing indicator gone", "$('typing').textContent === ''")

	junho.do(chromedp.Reload())
	junho.waitForMessages(all...)
	junho.waitForBadge("minji", "")
	junho.waitFor("still seen", "document.querySelector('#messages .seen')?.textContent === 'Seen'")
}

// TestChatShowsPresence checks that a page shows whether the other user is online, both when it loads and
// when that changes.
func TestChatShowsPresence(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	minji.do(chromedp.Reload())
	minji.waitFor("presence",
		"$('about').textContent === 'Online' && document.querySelector('#rooms .avatar.online')")
	junho.do(chromedp.Navigate("about:blank"))
	minji.waitFor("absence",
		"$('about').textContent === 'Offline' && !document.querySelector('#rooms .avatar.online')")
	junho.do(chromedp.Navigate(userPageURL(c.url("n2"), "junho", "")))
	minji.waitFor("presence again", "$('about').textContent === 'Online'")
}

// TestEditDeleteAndReply checks that the other user sees each change, and that the changes survive
// a reload.
func TestEditDeleteAndReply(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	minji.sendMessage("at six")
	minji.sendMessage("never mind")
	minji.waitForMessages("at six", "never mind")
	minji.pressMessageButton("at six", "Edit")
	minji.runJS("setComposerText('')")
	minji.sendMessage("at seven")
	junho.waitForMessages("at seven", "never mind")
	junho.waitFor("marked as edited", "document.querySelector('#messages .meta span').textContent === 'edited'")

	minji.pressMessageButton("never mind", "Delete")
	deleted := []string{"at seven", "Deleted message"}
	minji.waitForMessages(deleted...)
	junho.waitForMessages(deleted...)

	junho.pressMessageButton("at seven", "Reply")
	junho.sendMessage("좋아요")
	minji.waitFor("the quote", "document.querySelector('#messages .quote').textContent === 'You: at seven'")
	minji.do(chromedp.Reload())
	minji.waitForMessages(append(deleted, "좋아요")...)
	if eval[int](minji, "document.querySelectorAll('#messages .deleted').length") != 1 {
		t.Error("the deleted message does not look deleted after a reload")
	}
}

// TestMarkupIsText checks that messages and room names are never rendered as HTML.
func TestMarkupIsText(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	const attack = `<script>hacked = 1</script><img src=x onerror="hacked = 1"><b>bold</b> &amp; ${hacked=1}`
	count := "document.querySelectorAll('script, img, b').length"
	before := eval[int](junho, count)
	minji.sendMessage(attack)
	junho.waitForMessages(attack)
	junho.pressMessageButton(attack, "Reply")
	junho.sendMessage("what is this?")
	const name = "<b>동네</b><img src=x onerror='hacked = 1'>"
	minji.createRoom("group", name, "junho")
	junho.openRoom(name)
	if after := eval[int](junho, count); after != before {
		t.Errorf("a message or room name added %d elements to the page, want 0", after-before)
	}
	if eval[bool](junho, "typeof hacked !== 'undefined'") {
		t.Error("a message's script ran")
	}
}

// TestChatPageSurvivesNodeRestart stops junho's node while both users write. The page on that node
// must reconnect, show every message exactly once, and send its pending message exactly once.
func TestChatPageSurvivesNodeRestart(t *testing.T) {
	t.Parallel()
	for _, shutdown := range []struct {
		name string
		stop func(*servetest.Process, testing.TB)
	}{
		{"stopped", (*servetest.Process).End},
		{"killed", func(p *servetest.Process, _ testing.TB) { p.Kill() }},
	} {
		t.Run(shutdown.name, func(t *testing.T) {
			t.Parallel()
			c, minji, junho := startDirectChat(t)
			minji.sendMessage("before")
			junho.waitForMessages("before")

			c.nodes["n2"].front.forwardTo("") // Reject new connections, like a node that is down.
			shutdown.stop(c.nodes["n2"].Process, t)
			junho.waitFor("the notice about the lost connection",
				"$('connection').dataset.state === 'waiting' && !$('connection').hidden")
			want := []string{"before"}
			for i := range 5 {
				text := fmt.Sprint("meanwhile ", i)
				minji.sendMessage(text)
				want = append(want, text)
			}
			minji.waitForMessages(want...)
			junho.sendMessage("from here")
			junho.waitForMessages("before", "[from here]")

			c.start("n2")
			want = append(want, "from here")
			junho.waitForMessages(want...)
			minji.waitForMessages(want...)
			junho.waitFor("the connection back", "$('connection').hidden")
			minji.sendMessage("after")
			junho.waitForMessages(append(want, "after")...)
		})
	}
}

// TestChatPageSurvivesLostDisk restarts junho's node without its data, during a partition. The page
// on that node receives a reset event and becomes empty. After the partition heals, the page must
// show all messages again.
func TestChatPageSurvivesLostDisk(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	minji.sendMessage("one")
	junho.waitForMessages("one")
	junho.sendMessage("two")
	minji.waitForMessages("one", "two")
	// Count the reset events that the page receives.
	junho.runJS(
		"globalThis.resets = 0, eventHandlers.reset = ((original) => () => { resets++; original(); })(eventHandlers.reset)")
	n := c.nodes["n2"]
	n.front.forwardTo("")
	n.Kill()
	if err := os.RemoveAll(n.dir); err != nil {
		t.Fatal(err)
	}
	c.partition()
	minji.sendMessage("three")
	c.start("n2")
	junho.waitFor("the reset", "resets > 0 && rooms.size === 0")
	c.heal()
	minji.sendMessage("four")
	junho.waitForMessages("one", "two", "three", "four")
	junho.sendMessage("five")
	minji.waitForMessages("one", "two", "three", "four", "five")
}

// TestMessagesAreOrderedAfterPartition checks that messages from both sides of a partition are
// shown in the order of their IDs once it heals.
func TestMessagesAreOrderedAfterPartition(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	minji.sendMessage("zero")
	junho.waitForMessages("zero")
	c.partition()
	minji.sendMessage("one")
	minji.waitForMessages("zero", "one")
	junho.sendMessage("two")
	junho.waitForMessages("zero", "two")
	minji.sendMessage("three")
	minji.waitForMessages("zero", "one", "three")
	junho.sendMessage("four")
	junho.waitForMessages("zero", "two", "four")
	c.heal()
	minji.waitForMessages("zero", "one", "two", "three", "four")
	junho.waitForMessages("zero", "one", "two", "three", "four")
}

// TestOwnMessagesAreShownOnce covers a message that arrives on the stream before the response to
// its POST, and one whose response is lost.
func TestOwnMessagesAreShownOnce(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	// Intercept the response to each POST of a message, and hold it until the global variable
	// "outcome" resolves. If "outcome" is 'lost', the page gets a network error instead of the
	// response, but only once.
	eval[bool](minji, `((real) => {
		globalThis.outcome = new Promise((done) => { globalThis.release = done; });
		globalThis.fetch = async (url, options) => {
			const response = await real(url, options);
			if (options.method !== 'POST' || !url.pathname.endsWith('/messages')) return response;
			if (await outcome === 'lost') { outcome = 'delivered'; throw new TypeError('lost'); }
			return response;
		};
		return true;
	})(fetch)`)
	minji.sendMessage("hello")
	junho.waitForMessages("hello")
	junho.sendMessage("yes?")
	minji.waitForMessages("yes?", "[hello]")
	minji.runJS("release('delivered')")
	minji.waitForMessages("hello", "yes?")

	// Lose the next response, so that the page retries a message that the server already has.
	minji.runJS("outcome = 'lost'")
	minji.sendMessage("hello") // The same text again is a separate message.
	minji.waitForMessages("hello", "yes?", "hello")
	junho.waitForMessages("hello", "yes?", "hello")
}

// TestRejectedMessageCanBeRetried checks that the page shows the server's reason, keeps the
// message, and can send it once that is allowed.
func TestRejectedMessageCanBeRetried(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	minji.runJS("$('info').click(), $('block').click()")
	minji.waitFor("blocked", "$('block').textContent === 'Unblock junho'")
	junho.do(chromedp.Navigate("about:blank"))
	// Open the page on n1, which already knows about the block.
	junho.do(chromedp.Navigate(userPageURL(c.url("n1"), "junho", eval[string](minji, "currentRoomId"))))
	junho.waitFor("the room's history", entireHistoryLoadedJS)
	junho.sendMessage("hello?")
	junho.waitFor("the reason",
		"document.querySelector('.failure')?.textContent.includes('one of you has blocked the other')")
	junho.screenshot("refused")
	minji.runJS("$('block').click()")
	minji.waitFor("not blocked", "$('block').textContent === 'Block junho'")
	junho.pressMessageButton("hello?", "Try again")
	junho.waitForMessages("hello?")
	minji.waitForMessages("hello?")
}

// TestRooms creates, renames and leaves a group, adds members to it, and joins a channel.
func TestRooms(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	minji.createRoom("group", "망원동 book club", "junho, sora")
	junho.openRoom("망원동 book club")
	junho.waitFor("the members", "$('about').textContent.startsWith('3 members')")
	junho.do(chromedp.Click(chromedp.CSS("#info")), chromedp.SetValue(chromedp.CSS("#rename-name"), "Poetry 시 모임"))
	junho.runJS("$('rename').requestSubmit()")
	minji.waitFor("the new name", "$('title').textContent === 'Poetry 시 모임'")
	junho.runJS("$('add-name').value = 'haneul', $('add-member').requestSubmit()")
	minji.waitFor("the new member", "$('about').textContent.startsWith('4 members')")
	junho.runJS("$('add-name').value = 'no-name!', $('add-member').requestSubmit()")
	junho.waitFor("the API's error",
		"document.querySelector('#room-info .error').textContent.includes('user must be 1 to 64 characters')")
	// The second click confirms the first.
	junho.runJS("$('leave').click(), $('leave').click()")
	junho.waitFor("the room gone", "!("+roomJS("Poetry 시 모임")+") && currentRoomId === ''")
	minji.waitFor("one member fewer", "$('about').textContent.startsWith('3 members')")

	minji.createRoom("channel", "동네 notices", "")
	minji.sendMessage("The market is open on Saturday")
	room := eval[string](minji, "currentRoomId")
	junho.do(chromedp.Navigate(userPageURL(c.url("n2"), "junho", room)))
	junho.waitFor("the invitation", "!$('join').hidden")
	junho.do(chromedp.Click(chromedp.CSS("#join")))
	junho.waitForMessages("The market is open on Saturday")
	junho.waitFor("no composer",
		"$('composer').hidden && $('barrier-text').textContent === 'Only minji can post in this channel.'")
}

// TestBrowseChannels has a user find a channel from another node by name, and join it.
func TestBrowseChannels(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	minji.createRoom("channel", "<b>동네</b> "+strings.Repeat("notices ", 8), "")
	minji.createRoom("channel", "general", "")
	minji.sendMessage("Welcome")
	testwait.Eventually(t, "the channels on junho's node", func() bool {
		return junho.await("request('GET', 'channels').then((page) => page.items.length === 2)")
	})

	const listed = "[...document.querySelectorAll('#channel-list .room-name')].map((n) => n.textContent)"
	junho.do(chromedp.Click(chromedp.CSS("#browse-channels")))
	junho.waitFor("both channels", listed+".length === 2 && "+listed+"[0].startsWith('<b>')")
	junho.checkContrast()
	junho.do(chromedp.EmulateViewport(390, 780))
	junho.waitFor("no overflow", "$('channels').scrollWidth === $('channels').clientWidth")
	junho.do(chromedp.SendKeys(chromedp.CSS("#channel-filter"), "GEN"))
	junho.waitFor("only general", listed+".join() === 'general'")
	junho.do(chromedp.Click(chromedp.CSS("#channel-list button")))
	junho.waitForMessages("Welcome")

	junho.do(chromedp.Click(chromedp.CSS("#back")))
	junho.screenshot("list")
	junho.do(chromedp.Click(chromedp.CSS("#browse-channels")))
	junho.waitFor("general joined", "$('channel-list').lastChild?.textContent.endsWith('2 membersOpen')")
	junho.do(chromedp.SendKeys(chromedp.CSS("#channel-filter"), "x"))
	junho.waitFor("no match", "$('channels-status').textContent === 'No channels found.'")
}

// TestScrollingLoadsOlderMessages checks that each message is loaded once, and that the visible
// messages do not move.
func TestScrollingLoadsOlderMessages(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	const pageSize = 100
	const count = 2*pageSize + 10
	eval[bool](minji, fmt.Sprintf(`(async () => {
		for (let i = 0; i < %d; i++) await request('POST', pathOf('rooms', currentRoomId, 'messages'), { text: 'message ' + i }, newKey());
		return true;
	})()`, count))
	all := make([]string, count)
	for i := range all {
		all[i] = fmt.Sprint("message ", i)
	}
	junho.waitForMessages(all...)
	minji.waitFor("the read receipt", "document.querySelector('#messages .seen')")
	junho.do(chromedp.Reload())
	junho.waitForMessages(all[count-pageSize:]...)
	junho.waitFor("the end in view", "isAtEnd()")

	junho.runJS("$('log').scrollTop = 100")
	positionJS := fmt.Sprintf(`Math.round([...document.querySelectorAll('#messages .message')].find(
		(m) => m.querySelector('.text').textContent === 'message %d').getBoundingClientRect().top)`, count-pageSize)
	before := eval[int](junho, positionJS)
	junho.waitFor("the previous page of messages", "document.querySelectorAll('#messages .message').length >= 200")
	if after := eval[int](junho, positionJS); after != before {
		t.Errorf("loading older messages moved the first message from %d px to %d px", before, after)
	}
	junho.runJS("$('log').scrollTop = 0")
	junho.waitFor("the entire history", entireHistoryLoadedJS)
	if diff := cmp.Diff(all, junho.messageTexts()); diff != "" {
		t.Errorf("messages mismatch (-want +got):\n%s", diff)
	}
	minji.sendMessage("and one more")
	junho.waitFor("the button that jumps to the new message", "!$('jump').hidden")
	junho.do(chromedp.Click(chromedp.CSS("#jump")))
	junho.waitFor("the end in view", "isAtEnd() && $('jump').hidden")
}

// TestChatPageOnNarrowScreen checks that a phone shows either the list or the room, without
// horizontal overflow.
func TestChatPageOnNarrowScreen(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	const longWord = "averyveryveryveryveryveryveryveryveryverylongwordthatdoesnotfitonatelephoneatall"
	minji.sendMessage(longWord + " https://example.com/" + strings.Repeat("a", 80))
	minji.sendMessage("자전거 아직 있나요? I can come by at six.")
	for _, p := range []*tab{minji, junho} {
		p.do(chromedp.EmulateViewport(360, 740))
		fits := "document.documentElement.scrollWidth <= 360 && $('log').scrollWidth <= $('log').clientWidth"
		p.waitFor("everything within 360 px", fits)
		p.waitFor("only the conversation", "$('log').offsetWidth > 0 && $('side').offsetWidth === 0")
		p.screenshot("room")
		p.do(chromedp.Click(chromedp.CSS("#back")))
		p.waitFor("only the list", "$('log').offsetWidth === 0 && $('side').offsetWidth > 0 && "+fits)
		p.screenshot("list")
	}
	junho.do(chromedp.Click(chromedp.CSS("#rooms a")))
	junho.waitFor("the conversation again", "$('log').offsetWidth > 0")
}

// TestEventParser feeds the client's event stream parser one character at a time, and also in two
// chunks split at every position.
func TestEventParser(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	p := newTab(t, browser, "minji", c.url("n1"))
	const stream = ": comment\nretry: 1500\n\n" +
		"id: 1\nevent: message\ndata: {\"a\":\ndata:1}\n\n" + // two lines of data
		"data: crlf\r\nid\r\n\r\n" + // CRLF line endings, and a field without a colon
		"data: cr\rdata\rid: 2\r\r" + // CR line endings
		"id: 3\n\n" + // a position without an event
		"id: 4\x00\ndata:  two spaces: and a colon\nretry: soon\nunknown: field\n\n" +
		"event: empty\n\n" + "data: 동네\n\n" + "data: unfinished"
	// Each element records one callback of the parser: "retry MILLISECONDS" for a reconnection
	// delay, "at ID" for the last event ID, or "TYPE DATA" for an event.
	want := []string{
		"retry 1500", "at ",
		"at 1", `message {"a":` + "\n1}",
		"at ", "message crlf",
		"at 2", "message cr\n",
		"at 3",
		"at 3", "message  two spaces: and a colon",
		"at 3", "at 3", "message 동네",
	}
	results := eval[[][]string](p, `(async () => {
		const { eventParser } = await import('./client.js');
		const stream = `+quoted(stream)+`;
		const parse = (chunks) => {
			const got = [];
			const feed = eventParser({ event: (type, data) => got.push(type + ' ' + data), retry: (ms) => got.push('retry ' + ms), position: (id) => got.push('at ' + id) });
			chunks.forEach(feed);
			return got;
		};
		return [parse([...stream]), ...Array.from(stream, (_, i) => parse([stream.slice(0, i), stream.slice(i)]))];
	})()`)
	if len(results) < len([]rune(stream)) {
		t.Fatalf("the script returned %d results, want one for each split position", len(results))
	}
	// The first result is for single characters, and is reported as a split at -1.
	for i, got := range results {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("split at %d: mismatch (-want +got):\n%s", i-1, diff)
		}
	}
}

// TestChatPageContrast checks that all text has the contrast that WCAG 2.2 requires (criterion
// 1.4.3), in the light and the dark color scheme. It also saves screenshots at two widths.
func TestChatPageContrast(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	sora := newTab(t, minji.ctx, "sora", userPageURL(c.url("n1"), "sora", ""))
	sora.createRoom("group", "망원동 book club · 책 모임", "minji, junho")
	sora.sendMessage("다음 주 목요일에 만나요. 7 pm at 한강 Books?")
	sora.createRoom("channel", "동네 notices", "")
	sora.createRoom("direct", "", "minji")
	sora.sendMessage("Are you coming on Thursday?")
	minji.openRoom("junho")
	minji.sendMessage("안녕하세요! Is the bicycle still there?")
	junho.waitForMessages("안녕하세요! Is the bicycle still there?")
	junho.sendMessage("네, 아직 있어요. It is a city bike, six gears, 바구니도 있어요.")
	minji.waitFor("the answer", "document.querySelectorAll('#messages .message').length === 2")
	minji.sendMessage("좋네요")
	minji.sendMessage("I could come by at six, if that suits you. 망원시장 앞에서 볼까요?")
	junho.waitFor("the question", "document.querySelectorAll('#messages .message').length === 4")
	junho.pressMessageButton("좋네요", "Reply")
	junho.sendMessage("여섯 시 좋아요 👍")
	minji.sendMessage("see you")
	junho.waitFor("the greeting", "document.querySelectorAll('#messages .message').length === 6")
	minji.pressMessageButton("see you", "Delete")
	junho.pressMessageButton("여섯 시 좋아요 👍", "Edit")
	junho.sendMessage(" 그때 봐요!")
	minji.waitFor("the edit and the deletion",
		"document.querySelector('#messages .deleted') && document.querySelector('#messages .meta span')")
	minji.waitForBadge("sora", "1")
	minji.watchFor("$('typing').textContent !== ''")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), "ㅎ"))
	minji.waitFor("typing", "noticed")
	for _, scheme := range []string{"light", "dark"} {
		minji.setColorScheme(scheme)
		minji.do(chromedp.EmulateViewport(1280, 800))
		minji.waitFor("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		minji.screenshot(scheme + "-wide")
		for _, lowContrast := range eval[[]string](minji, lowContrastJS) {
			t.Errorf("%s: low contrast: %s", scheme, lowContrast)
		}
		for dialog, button := range map[string]string{"new-room": "new-room-button", "info": "info"} {
			minji.runJS("$(" + quoted(button) + ").click()")
			minji.screenshot(scheme + "-" + dialog)
			minji.runJS("document.querySelector('dialog[open]').close()")
		}
		minji.runJS("document.querySelector('.message.mine').focus()")
		minji.screenshot(scheme + "-actions")
		minji.do(chromedp.EmulateViewport(360, 740))
		minji.screenshot(scheme + "-narrow")
		minji.do(chromedp.Click(chromedp.CSS("#back")))
		minji.screenshot(scheme + "-narrow-list")
		minji.openRoom("junho")
	}
}

// TestChatRequestFromStranger checks that a stranger's room is listed separately, and sends no read
// receipts until it is accepted. Blocking the stranger removes the request.
func TestChatRequestFromStranger(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", userPageURL(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", userPageURL(c.url("n1"), "junho", ""))
	minji.createRoom("direct", "", "junho")
	minji.sendMessage("안녕하세요")
	junho.waitFor("the request",
		"document.querySelectorAll('#requests a').length === 1 && !document.querySelector('#rooms a')")
	junho.do(chromedp.Click(chromedp.CSS("#requests a")))
	junho.waitForMessages("안녕하세요")
	junho.waitFor("the request's buttons", "!$('request').hidden && isAtEnd()")
	junho.checkContrast()
	junho.runJS("markRead()")
	junho.waitFor("the read timer to expire", "readTimer === 0")
	if eval[bool](junho, "Boolean(currentRoom().read) || !currentRoom().request") {
		t.Error("the page sent a read receipt for a request that was not accepted")
	}
	junho.do(chromedp.Click(chromedp.CSS("#accept")))
	junho.waitFor("the room in the normal list",
		"$('request').hidden && $('requests').hidden && document.querySelectorAll('#rooms a').length === 1")
	minji.waitFor("the read receipt", "document.querySelector('#messages .seen')")

	junho.do(chromedp.Click(chromedp.CSS("#info")), chromedp.Click(chromedp.CSS("#block")))
	junho.waitFor("the block", "$('block').textContent === 'Unblock minji'")
	junho.runJS("$('room-info').close(), $('settings-button').click()")
	junho.waitFor("the block among the settings", "$('blocked').textContent.includes('minji')")
	junho.screenshot("blocked")
	junho.do(chromedp.Reload())
	junho.waitFor("the block after a reload", "blocked.has('minji')")
	junho.runJS("$('settings-button').click(), $('blocked').querySelector('button').click()")
	junho.waitFor("the empty block list", "!$('none-blocked').hidden")
	junho.runJS("$('settings').close()")

	eval[string](minji,
		"request('POST', 'rooms', { kind: 'group', name: 'Win a car!', members: ['junho', 'sora'] }, newKey()).then((r) => r.id)")
	sora := newTab(t, browser, "sora", userPageURL(c.url("n1"), "sora", ""))
	sora.waitFor("the request", "document.querySelector('#requests a')")
	sora.do(chromedp.Click(chromedp.CSS("#requests a")))
	sora.waitFor("the request's buttons", "!$('request').hidden")
	// The button after Accept blocks the sender. The second click confirms the first.
	sora.runJS("$('accept').nextSibling.click(), $('accept').nextSibling.click()")
	sora.waitFor("the request gone", "currentRoomId === '' && blocked.has('minji') && rooms.size === 0")
}

// TestRoomAboutItem checks that a room shows its item, and that system messages do not look like a
// user's.
func TestRoomAboutItem(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	room := eval[string](minji, `request('POST', 'rooms', { kind: 'direct', members: ['junho'],
		item: { id: 'bicycle-17', title: '빨간 자전거', image: location.origin + '/bicycle.png' } }, newKey()).then((r) => r.id)`)
	for _, p := range []*tab{minji, junho} {
		p.waitFor("the room in the list", "rooms.has("+quoted(room)+")")
		p.runJS("goToRoom(" + quoted(room) + ")")
		p.waitFor("the item", "$('item').querySelector('.name').textContent === '빨간 자전거' && "+
			"document.querySelector('#rooms .item').textContent === '빨간 자전거'")
	}
	minji.waitFor("its picture", "performance.getEntriesByName(location.origin + '/bicycle.png').length > 0")
	// junho's page has another origin, so its Content Security Policy would block the picture.
	junho.waitFor("no image from another origin", "itemImageOf(currentRoom()) === ''")
	minji.sendMessage("아직 있나요?")
	junho.waitForMessages("아직 있나요?")
	eval[bool](minji,
		`fetch('rooms/'+currentRoomId+'/messages', { method: 'POST', headers: { 'X-User': 'pay', 'Content-Type': 'application/json' },
		body: JSON.stringify({ type: 'reserved', text: '빨간 자전거가 예약되었어요', data: {} }) }).then((response) => response.ok)`)
	junho.waitForMessages("아직 있나요?", "빨간 자전거가 예약되었어요")
	junho.sendMessage("내일 봐요")
	minji.waitForMessages("아직 있나요?", "빨간 자전거가 예약되었어요", "내일 봐요")
	note := eval[string](minji, "document.querySelector('.note').innerText")
	if strings.Contains(note, "pay") || strings.Contains(note, "Reply") {
		t.Errorf("the system message is shown as %q, want no sender and no Reply button", note)
	}
	minji.checkContrast()
}

// TestRoomSettingsSyncAcrossDevices mutes, archives, hides and leaves a room. The next message
// brings back a room that was hidden or left.
func TestRoomSettingsSyncAcrossDevices(t *testing.T) {
	t.Parallel()
	c, minji, junho := startDirectChat(t)
	other := newTab(t, minji.ctx, "minji-2", userPageURL(c.url("n2"), "minji", ""))
	other.waitFor("the room", "document.querySelector('#rooms a')")
	minji.do(chromedp.Click(chromedp.CSS("#info")), chromedp.Click(chromedp.CSS("#muted")))
	other.waitFor("muted", "document.querySelector('#rooms .muted')")
	junho.sendMessage("one")
	other.waitFor("a count that is not in the title",
		"document.querySelector('#rooms .badge') && !document.title.startsWith('(')")
	minji.do(chromedp.Click(chromedp.CSS("#archive")))
	minji.screenshot("info")
	other.waitFor("archived, and still muted",
		"document.querySelector('#archived .muted') && !document.querySelector('#rooms a')")
	minji.waitFor("archived", "currentRoom().settings.archived && $('archive').checked")
	minji.do(chromedp.Click(chromedp.CSS("#archive")))
	other.waitFor("not archived", "document.querySelector('#rooms a') && $('archived').hidden")

	for i, press := range []string{"$('hide').click()", "$('leave').click(), $('leave').click()"} {
		minji.runJS("$('room-info').open || $('info').click(), " + press)
		for _, p := range []*tab{minji, other} {
			p.waitFor("the room gone after "+press,
				"rooms.size === 0 && currentRoomId === '' && !$('room-info').open")
		}
		if i == 0 { // a late event about the hidden room must not bring it back
			const refreshJS = "Promise.all([...lastEventOf.keys()].map(refreshRoom)).then(() => rooms.size > 0)"
			if eval[bool](other, refreshJS) {
				t.Error("a refresh listed the hidden room")
			}
		}
		junho.sendMessage(fmt.Sprint("are you there? ", i))
		other.waitFor("the room back after "+press, "document.querySelector('#rooms a')")
		minji.openRoom("junho")
	}
}

// TestRoomSettingsBeforeTheirEvents changes several settings of a room before the stream has
// reported any of them. No change may undo another, and a refresh must remove the hidden room.
func TestRoomSettingsBeforeTheirEvents(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", userPageURL(start(t, "chat").URL(), "minji", ""))
	p.createRoom("direct", "", "junho")
	id := quoted(eval[string](p, "currentRoomId"))
	p.press("info")
	p.runJS("eventHandlers.settings = () => {}")
	p.wantJS("($('muted').click(), $('archive').click(), renderNow(), $('muted').checked)", "true")
	p.press("hide")
	p.waitFor("the closed room", "currentRoomId === '' && refreshing.size === 0")
	p.wantJS("Object.keys((await request('GET', pathOf('rooms', "+id+"))).settings)", "muted,archived,hidden")
	p.wantJS("(await refreshRoom("+id+"), rooms.size)", "0")
}

// TestWebPush checks that the page registers its service worker, and sends the browser's
// subscription to chat. The subscription is faked, because a real one needs a push service. minji
// receives no messages here, so chat never sends a push.
func TestWebPush(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", userPageURL(c.url("n1"), "minji", ""))
	minji.waitFor("the page", "loaded")
	eval[bool](minji, `(async () => {
		const text = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
		const { publicKey } = await crypto.subtle.generateKey({ name: 'ECDH', namedCurve: 'P-256' }, true, ['deriveBits']);
		const keys = { p256dh: text(await crypto.subtle.exportKey('raw', publicKey)), auth: text(new Uint8Array(16)) };
		globalThis.permission = 'denied';
		Notification.requestPermission = async () => permission;
		PushManager.prototype.subscribe = async function (options) {
			globalThis.subscribed = options;
			return { endpoint: 'https://push.example/minji', expirationTime: null, keys };
		};
		PushManager.prototype.getSubscription = async () => ({ unsubscribe: async () => { delete globalThis.subscribed; } });
		$('settings-button').click();
		$('push').click();
		return true;
	})()`)
	minji.waitFor("the error about blocked notifications",
		"$('settings').querySelector('.error').textContent.startsWith('Notifications are blocked') && !$('push').checked && !$('push').disabled")
	minji.runJS("permission = 'granted', $('push').click()")
	minji.waitFor("the subscription",
		"chat.pushId && $('push').checked && !$('push').disabled && subscribed.userVisibleOnly && subscribed.applicationServerKey")
	minji.checkContrast()
	scope := eval[string](minji, "navigator.serviceWorker.ready.then((worker) => worker.scope)")
	if scope != c.url("n1") {
		t.Errorf("the worker's scope is %s, want the page's directory %s", scope, c.url("n1"))
	}
	// Delete the subscription on the server, as chat does when the push service reports that it is
	// gone.
	eval[string](minji, "request('DELETE', pathOf('push', 'subscriptions', chat.pushId)).then(String)")
	minji.runJS("$('push').click()")
	minji.waitFor("no subscription",
		"!chat.pushId && !$('push').checked && !$('push').disabled && !globalThis.subscribed")

	// A user who has a room and has not decided yet is offered notifications.
	minji.runJS(`$('settings').close(), localStorage.clear(),
		Object.defineProperty(Notification, 'permission', { value: 'default' })`)
	minji.createRoom("group", "notes", "")
	minji.waitFor("the offer", "!$('push-offer').hidden")
	minji.checkContrast()
	minji.do(chromedp.Click(chromedp.CSS("#push-accept")))
	minji.waitFor("the offer accepted", "chat.pushId && $('push-offer').hidden")
}

// TestMessageSearch finds an old message by its initial consonants, and scrolls to it in its room.
func TestMessageSearch(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	minji.sendMessage("전기자전거를 팔아요")
	eval[bool](minji, `(async () => {
		for (let i = 0; i < 120; i++) await request('POST', pathOf('rooms', currentRoomId, 'messages'), { text: 'message ' + i }, newKey());
		return true;
	})()`)
	junho.do(chromedp.Reload())
	junho.waitFor("the end of the room", "currentRoom()?.messages.at(-1)?.text === 'message 119'")
	junho.do(chromedp.SendKeys(chromedp.CSS("#words"), "ㅈㅈㄱ"))
	junho.waitFor("the search result",
		"document.querySelector('#found .preview')?.textContent === '전기자전거를 팔아요' && $('found-count').textContent === '1 message'")
	junho.screenshot("found")
	junho.do(chromedp.Click(chromedp.CSS("#found a")))
	junho.waitFor("the message in focus",
		"document.activeElement.querySelector('.text')?.textContent === '전기자전거를 팔아요' && !isAtEnd()")
	junho.screenshot("target")
	junho.runJS("$('words').value = 'nobody said this', $('search').requestSubmit()")
	junho.waitFor("no results", "$('found-count').textContent === 'No messages found.'")
	junho.runJS("$('words').value = '', $('search').requestSubmit()")
	junho.waitFor("the rooms again", "!$('lists').hidden && $('found').hidden")

	// Simulate a race: the page scrolls to a search result after the user has left the room, but
	// before the hashchange event. The page must not return to the room.
	room := eval[string](junho, `targetMessageId = currentRoom().messages.at(-1).id,
		location.hash = hashOf(''),
		scrollToTarget(currentRoom()).then(() => hashParameter('room'))`)
	if room != "" {
		t.Errorf("the URL names room %s, which the user has left", room)
	}
}

// checkContrast fails the test if any text has low contrast in the light or the dark color scheme.
// It also saves screenshots at two widths.
func (p *tab) checkContrast() {
	p.t.Helper()
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		p.waitFor("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		for _, lowContrast := range eval[[]string](p, lowContrastJS) {
			p.t.Errorf("%s: low contrast: %s", scheme, lowContrast)
		}
		p.do(chromedp.EmulateViewport(390, 780))
		p.screenshot(scheme + "-narrow")
		p.do(chromedp.EmulateViewport(1280, 800))
		p.screenshot(scheme + "-wide")
	}
}

// TestChatPageIsTranslatedToKorean checks that every string in the page's HTML and scripts has a
// Korean translation.
func TestChatPageIsTranslatedToKorean(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	minji.sendMessage("안녕하세요")
	junho.waitForMessages("안녕하세요")
	devTools(junho, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{
		UserAgent: eval[string](junho, "navigator.userAgent"), AcceptLanguage: "ko-KR",
	})
	junho.do(chromedp.Reload())
	junho.waitFor("Korean",
		"document.documentElement.lang === 'ko' && $('about').textContent === '접속 중' && $('text').placeholder === '메시지'")
	junho.runJS("$('info').click()")
	junho.checkContrast()
	// The script collects the arguments of t(...) in the page's scripts, and the texts and labels
	// in its HTML. It returns those that are missing from the page's table of Korean translations.
	const untranslatedJS = `(async () => {
		const page = new DOMParser().parseFromString(await (await fetch('./')).text(), 'text/html');
		const script = Array.from(page.scripts, (node) => node.text).filter((text) => !/const t = translator\(\{/.test(text)).join();
		page.querySelectorAll('script, #name').forEach((node) => node.remove());
		const strings = Array.from(script.matchAll(/\bt\(\s*(?:[^'()]*\? )?'([^']+)'(?:\s+: '([^']+)')?/g), (m) => m.slice(1)).flat();
		const texts = page.createTreeWalker(page.body, NodeFilter.SHOW_TEXT);
		while (texts.nextNode()) strings.push(texts.currentNode.data.trim());
		for (const name of ['aria-label', 'title', 'placeholder']) page.querySelectorAll('[' + name + ']').forEach((node) => strings.push(node.getAttribute(name)));
		return strings.filter((text) => /[a-z]/i.test(text ?? '') && !Object.hasOwn(korean, text));
	})()`
	if texts := eval[[]string](junho, untranslatedJS); len(texts) > 0 {
		t.Errorf("these strings have no Korean translation: %q", texts)
	}
}

// TestPageChecksDetectProblems tests the helpers that detect exceptions, policy violations and low
// contrast.
func TestPageChecksDetectProblems(t *testing.T) {
	t.Parallel()
	_, minji, _ := startDirectChat(t)
	minji.runJS("setTimeout(() => { throw new Error('thrown on purpose'); })")
	minji.runJS("document.body.append(make('script', { textContent: 'hacked = 1' }))")
	minji.sendMessage("<b>no element</b>")
	minji.waitForMessages("<b>no element</b>")
	problems := strings.Join(minji.takeProblems(), "\n")
	if !strings.Contains(problems, "thrown on purpose") || !strings.Contains(problems, "Content Security Policy") {
		t.Errorf("the recorded problems are %q, want the exception and the policy violation", problems)
	}
	if eval[bool](minji, "typeof hacked !== 'undefined'") {
		t.Error("the page's policy lets an injected script run")
	}
	minji.runJS(
		"$('title').style.color = getComputedStyle($('title').parentElement.parentElement).backgroundColor")
	lowContrast := eval[[]string](minji, lowContrastJS)
	if len(lowContrast) != 1 || !strings.Contains(lowContrast[0], "(title): contrast 1.00") {
		t.Errorf("the contrast check reports %q, want only the invisible title", lowContrast)
	}
}

// lowContrastJS lists the visible texts whose contrast ratio with their background is below 4.5.
const lowContrastJS = `(() => {
	const canvas = document.createElement('canvas').getContext('2d', { willReadFrequently: true });
	const luminance = (colors) => { // Blends the colors in order, and returns the relative luminance.
		canvas.clearRect(0, 0, 1, 1);
		for (const color of colors) { canvas.fillStyle = color; canvas.fillRect(0, 0, 1, 1); }
		const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((v) => v / 255).map((v) => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4);
		return .2126 * r + .7152 * g + .0722 * b;
	};
	const problems = [];
	for (const node of document.querySelectorAll('body *')) {
		const text = [...node.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE).map((n) => n.data).join('').trim();
		if (!text || !node.checkVisibility({ visibilityProperty: true }) || node.closest('.hidden-text, script, style')) continue;
		const backgrounds = [];
		for (let e = node; e; e = e.parentElement) backgrounds.unshift(getComputedStyle(e).backgroundColor);
		const back = luminance(backgrounds), front = luminance([...backgrounds, getComputedStyle(node).color]);
		const ratio = (Math.max(back, front) + .05) / (Math.min(back, front) + .05);
		if (ratio < 4.5) problems.push(text.slice(0, 30) + ' (' + (node.className || node.id || node.tagName) + '): contrast ' + ratio.toFixed(2) + ', want 4.5');
	}
	return problems;
})()`

// TestStaleResponseDoesNotUndoAcceptance delays a response that describes a room as a chat request
// until the user has accepted that request. The room must stay accepted, and its visible messages
// must be marked as read.
func TestStaleResponseDoesNotUndoAcceptance(t *testing.T) {
	t.Parallel()
	browser, c := newBrowser(t), startCluster(t)
	minji := newTab(t, browser, "minji", userPageURL(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", userPageURL(c.url("n1"), "junho", ""))
	minji.createRoom("direct", "", "junho")
	minji.sendMessage("Hello")
	junho.waitForBadge("minji", "1")
	junho.waitFor("no pending refresh of the room", "refreshing.size === 0")
	eval[bool](junho, `(() => { // Delay each response about the room until the test releases it.
		const real = fetch;
		window.held = [];
		window.fetch = async (url, options) => {
			const response = await real(url, options);
			if (held && /rooms\/\w+$/.test(String(url))) await new Promise((done) => held.push(done));
			return response;
		};
		return true;
	})()`)
	junho.runJS(roomJS("minji") + ".click()")
	junho.waitFor("a delayed response in which the room is still a request",
		"held.length === 1 && currentRoom().request")
	junho.runJS("$('accept').click()")
	junho.waitFor("accepted", "!currentRoom().request")
	junho.runJS("held[0]()")
	junho.waitFor("the next response", "held.length === 2")
	if eval[bool](junho, "currentRoom().request") {
		t.Error("the stale response turned the room back into a request")
	}
	junho.runJS("held[1](), held = null")
	junho.waitForBadge("minji", "")
}
