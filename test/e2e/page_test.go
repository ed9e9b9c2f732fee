package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
)

// pair is minji on n1 and junho on n2, both in the direct room between them.
func pair(t *testing.T) (c *cluster, minji, junho *tab) {
	t.Helper()
	browser := newBrowser(t)
	c = startCluster(t)
	minji = newTab(t, browser, "minji", as(c.url("n1"), "minji", ""))
	junho = newTab(t, browser, "junho", as(c.url("n2"), "junho", ""))
	minji.create("direct", "", "junho")
	junho.open("minji")
	return c, minji, junho
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	p := newTab(t, browser, "minji", c.url("n1"))
	p.save("light")
	p.do(chromedp.SendKeys(chromedp.CSS("#name"), "minji"), enter)
	p.until("the room list", "loaded && $('site-user').textContent === 'minji' && $('connection').hidden")
	p.do(chromedp.Reload())
	p.until("the same user after a reload", "loaded && me === 'minji'")
	p.do(chromedp.Click(chromedp.CSS("#site-more")), chromedp.Click(chromedp.CSS("#site-switch")))
	p.until("nobody", "!$('sign-in').hidden && me === ''")
}

// TestConversation: what one of two people on two nodes does, the other sees.
func TestConversation(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", as(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", as(c.url("n2"), "junho", ""))
	minji.create("direct", "", "junho")

	junho.untilBadge("minji", "")
	minji.say("안녕하세요, is the bicycle still there?")
	junho.untilBadge("minji", "1")
	minji.say("I could come by at six")
	junho.untilBadge("minji", "2")
	junho.until("the count in the title", "document.title.startsWith('(2) ')")

	junho.open("minji")
	junho.untilTexts("안녕하세요, is the bicycle still there?", "I could come by at six")
	junho.untilBadge("minji", "")
	minji.until("seen", "document.querySelector('#messages .seen')?.textContent === 'Seen'")

	minji.notice("$('typing').textContent === 'junho is typing'")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), "네"))
	minji.until("typing", "noticed")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), ", 여섯 시에 봐요"), enter)
	both := []string{"안녕하세요, is the bicycle still there?", "I could come by at six", "네, 여섯 시에 봐요"}
	minji.untilTexts(both...)
	junho.untilTexts(both...)
	minji.until("no typing any more", "$('typing').textContent === ''")

	junho.do(chromedp.Reload())
	junho.untilTexts(both...)
	junho.untilBadge("minji", "")
	junho.until("still seen", "document.querySelector('#messages .seen')?.textContent === 'Seen'")
}

// TestPresence: a page shows whether the other one is there, from its own start on and when that changes.
func TestPresence(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	minji.do(chromedp.Reload())
	minji.until("presence", "$('about').textContent === 'Online' && document.querySelector('#rooms .avatar.online')")
	junho.do(chromedp.Navigate("about:blank"))
	minji.until("absence", "$('about').textContent === 'Offline' && !document.querySelector('#rooms .avatar.online')")
	junho.do(chromedp.Navigate(as(c.url("n2"), "junho", "")))
	minji.until("presence again", "$('about').textContent === 'Online'")
}

// TestChange: an edit, a deletion and a reply show on the other side, and stay.
func TestChange(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	minji.say("at six")
	minji.say("never mind")
	minji.untilTexts("at six", "never mind")
	minji.act("at six", "Edit")
	eval[bool](minji, "setComposerText(''), true")
	minji.say("at seven")
	junho.untilTexts("at seven", "never mind")
	junho.until("marked as edited", "document.querySelector('#messages .meta span').textContent === 'edited'")

	minji.act("never mind", "Delete")
	deleted := []string{"at seven", "Deleted message"}
	minji.untilTexts(deleted...)
	junho.untilTexts(deleted...)

	junho.act("at seven", "Reply")
	junho.say("좋아요")
	minji.until("the quote", "document.querySelector('#messages .quote').textContent === 'You: at seven'")
	minji.do(chromedp.Reload())
	minji.untilTexts(append(deleted, "좋아요")...)
	if eval[int](minji, "document.querySelectorAll('#messages .deleted').length") != 1 {
		t.Error("the deleted message does not look deleted after a reload")
	}
}

// TestMarkupIsText: nothing of a message is ever read as markup, wherever it is shown.
func TestMarkupIsText(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	const attack = `<script>hacked = 1</script><img src=x onerror="hacked = 1"><b>bold</b> &amp; ${hacked=1}`
	count := "document.querySelectorAll('script, img, b').length"
	before := eval[int](junho, count)
	minji.say(attack)
	junho.untilTexts(attack)
	junho.act(attack, "Reply")
	junho.say("what is this?")
	const name = "<b>동네</b><img src=x onerror='hacked = 1'>"
	minji.create("group", name, "junho")
	junho.open(name)
	if after := eval[int](junho, count); after != before {
		t.Errorf("the page has %d elements that came out of a message or a name", after-before)
	}
	if eval[bool](junho, "typeof hacked !== 'undefined'") {
		t.Error("a message's script ran")
	}
}

// TestRestart: a node goes away while people write on both sides; its page comes back, misses nothing, repeats nothing,
// and sends what was written meanwhile just once.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, end := range []struct {
		name string
		how  func(*servetest.Process, testing.TB)
	}{{"stopped", (*servetest.Process).End}, {"killed", func(p *servetest.Process, _ testing.TB) { p.Kill() }}} {
		t.Run(end.name, func(t *testing.T) {
			t.Parallel()
			c, minji, junho := pair(t)
			minji.say("before")
			junho.untilTexts("before")

			c.nodes["n2"].front.lead("") // no new connection, as with a node that is down
			end.how(c.nodes["n2"].Process, t)
			junho.until("the loss shown", "$('connection').dataset.state === 'waiting' && !$('connection').hidden")
			want := []string{"before"}
			for i := range 5 {
				text := fmt.Sprint("meanwhile ", i)
				minji.say(text)
				want = append(want, text)
			}
			minji.untilTexts(want...)
			junho.say("from here") // last, as the page gives up after some seconds
			junho.untilTexts("before", "[from here]")

			c.start("n2")
			const gaveUp = "document.querySelector('.failure')" // if the start took long
			junho.until("the message sent, or given up", "!currentRoom().pending.length || "+gaveUp)
			if eval[bool](junho, "Boolean("+gaveUp+")") {
				junho.act("from here", "Try again")
			}
			want = append(want, "from here")
			junho.untilTexts(want...)
			minji.untilTexts(want...)
			junho.until("the connection back", "$('connection').hidden")
			minji.say("after")
			junho.untilTexts(append(want, "after")...)
		})
	}
}

// TestLostDisk: a node comes back empty, and cut off. Its page is told to fetch everything anew, which is nothing, and has
// it all once the other node has given it back.
func TestLostDisk(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	minji.say("one")
	junho.untilTexts("one")
	junho.say("two")
	minji.untilTexts("one", "two")
	eval[bool](junho, "globalThis.resets = 0, eventHandlers.reset = ((whole) => () => { resets++; whole(); })(eventHandlers.reset), true")
	n := c.nodes["n2"]
	n.front.lead("")
	n.Kill()
	if err := os.RemoveAll(n.dir); err != nil {
		t.Fatal(err)
	}
	c.cut()
	minji.say("three")
	c.start("n2")
	junho.until("the reset", "resets > 0 && rooms.size === 0")
	c.heal()
	minji.say("four")
	junho.untilTexts("one", "two", "three", "four")
	junho.say("five")
	minji.untilTexts("one", "two", "three", "four", "five")
}

// TestLateMessage: what was written on both sides of a cut stands in one order, by id, once it heals.
func TestLateMessage(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	minji.say("zero")
	junho.untilTexts("zero")
	c.cut()
	minji.say("one")
	minji.untilTexts("zero", "one")
	junho.say("two")
	junho.untilTexts("zero", "two")
	minji.say("three")
	minji.untilTexts("zero", "one", "three")
	junho.say("four")
	junho.untilTexts("zero", "two", "four")
	c.heal()
	minji.untilTexts("zero", "one", "two", "three", "four")
	junho.untilTexts("zero", "one", "two", "three", "four")
}

// TestOwnMessages: what the stream brings of one's own stands there once, also while the answer to its request is on the way, and when that
// is lost.
func TestOwnMessages(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	eval[bool](minji, `((real) => {
		globalThis.answers = new Promise((done) => { globalThis.release = done; });
		globalThis.fetch = async (url, options) => {
			const answer = await real(url, options);
			if (options.method !== 'POST' || !url.pathname.endsWith('/messages')) return answer;
			if (await answers === 'lost') { answers = 'there'; throw new TypeError('lost'); }
			return answer;
		};
		return true;
	})(fetch)`)
	minji.say("hello")
	junho.untilTexts("hello")
	junho.say("yes?")
	minji.untilTexts("yes?", "[hello]")
	eval[bool](minji, "release('there'), true")
	minji.untilTexts("hello", "yes?")

	eval[bool](minji, "answers = 'lost', true")
	minji.say("hello") // the same words are another message
	minji.untilTexts("hello", "yes?", "hello")
	junho.untilTexts("hello", "yes?", "hello")
}

// TestRefused: the server's reason is shown, the message is kept, and goes out when it is allowed again.
func TestRefused(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	eval[bool](minji, "$('info').click(), $('block').click(), true")
	minji.until("blocked", "$('block').textContent === 'Unblock junho'")
	junho.do(chromedp.Navigate("about:blank"))
	junho.do(chromedp.Navigate(as(c.url("n1"), "junho", eval[string](minji, "currentRoomId")))) // where the block is known already
	junho.until("the room", "currentRoom()?.floor === ''")
	junho.say("hello?")
	junho.until("the reason", "document.querySelector('.failure')?.textContent.includes('one of you has blocked the other')")
	junho.save("refused")
	eval[bool](minji, "$('block').click(), true")
	minji.until("not blocked", "$('block').textContent === 'Block junho'")
	junho.act("hello?", "Try again")
	junho.untilTexts("hello?")
	minji.untilTexts("hello?")
}

// TestRooms: a group and a channel, with everything that members and owners do.
func TestRooms(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	minji.create("group", "망원동 book club", "junho, sora")
	junho.open("망원동 book club")
	junho.until("the members", "$('about').textContent.startsWith('3 members')")
	junho.do(chromedp.Click(chromedp.CSS("#info")), chromedp.SetValue(chromedp.CSS("#rename-name"), "Poetry 시 모임"))
	eval[bool](junho, "$('rename').requestSubmit(), true")
	minji.until("the new name", "$('title').textContent === 'Poetry 시 모임'")
	eval[bool](junho, "$('add-name').value = 'haneul', $('add-member').requestSubmit(), true")
	minji.until("the new member", "$('about').textContent.startsWith('4 members')")
	eval[bool](junho, "$('add-name').value = 'no-name!', $('add-member').requestSubmit(), true")
	junho.until("the API's complaint",
		"document.querySelector('#room-info .error').textContent.includes('user must be 1 to 64 characters')")
	eval[bool](junho, "$('leave').click(), $('leave').click(), true")
	junho.until("the room gone", "!("+roomJS("Poetry 시 모임")+") && currentRoomId === ''")
	minji.until("one member less", "$('about').textContent.startsWith('3 members')")

	minji.create("channel", "동네 notices", "")
	minji.say("The market is open on Saturday")
	room := eval[string](minji, "currentRoomId")
	junho.do(chromedp.Navigate(as(c.url("n2"), "junho", room)))
	junho.until("the invitation", "!$('join').hidden")
	junho.do(chromedp.Click(chromedp.CSS("#join")))
	junho.untilTexts("The market is open on Saturday")
	junho.until("no composer",
		"$('composer').hidden && $('barrier-text').textContent === 'Only minji can post in this channel.'")
}

// TestBrowseChannels: a user finds a channel of another node by its name, and joins it.
func TestBrowseChannels(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	minji.create("channel", "<b>동네</b> "+strings.Repeat("notices ", 8), "")
	minji.create("channel", "general", "")
	minji.say("Welcome")
	testwait.Eventually(t, "the channels on junho's node", func() bool {
		return junho.await("request('GET', 'channels').then((page) => page.items.length === 2)")
	})

	const listed = "[...document.querySelectorAll('#channel-list .room-name')].map((n) => n.textContent)"
	junho.do(chromedp.Click(chromedp.CSS("#browse-channels")))
	junho.until("both channels", listed+".length === 2 && "+listed+"[0].startsWith('<b>')")
	junho.looks()
	junho.do(chromedp.EmulateViewport(390, 780))
	junho.until("no overflow", "$('channels').scrollWidth === $('channels').clientWidth")
	junho.do(chromedp.SendKeys(chromedp.CSS("#channel-filter"), "GEN"))
	junho.until("only general", listed+".join() === 'general'")
	junho.do(chromedp.Click(chromedp.CSS("#channel-list button")))
	junho.untilTexts("Welcome")

	junho.do(chromedp.Click(chromedp.CSS("#back")))
	junho.save("list")
	junho.do(chromedp.Click(chromedp.CSS("#browse-channels")))
	junho.until("general joined", "$('channel-list').lastChild?.textContent.endsWith('2 membersOpen')")
	junho.do(chromedp.SendKeys(chromedp.CSS("#channel-filter"), "x"))
	junho.until("no match", "$('channels-status').textContent === 'No channels found.'")
}

// TestHistory: a long history comes in pieces as one scrolls up, each message once, and what is in view stays there.
func TestHistory(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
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
	junho.untilTexts(all...)
	minji.until("the whole read", "document.querySelector('#messages .seen')")
	junho.do(chromedp.Reload())
	junho.untilTexts(all[count-pageSize:]...)
	junho.until("the end in view", "isAtEnd()")

	eval[bool](junho, "$('log').scrollTop = 100, true")
	place := fmt.Sprintf(`Math.round([...document.querySelectorAll('#messages .message')].find(
		(m) => m.querySelector('.text').textContent === 'message %d').getBoundingClientRect().top)`, count-pageSize)
	before := eval[int](junho, place)
	junho.until("the piece before", "document.querySelectorAll('#messages .message').length >= 200")
	if after := eval[int](junho, place); after != before {
		t.Errorf("the first message was at %d px, and is at %d px once older ones came", before, after)
	}
	eval[bool](junho, "$('log').scrollTop = 0, true")
	junho.until("the whole", "currentRoom().floor === ''")
	if diff := cmp.Diff(all, junho.texts()); diff != "" {
		t.Errorf("messages mismatch (-want +got):\n%s", diff)
	}
	minji.say("and one more")
	junho.until("word of the message out of view", "!$('jump').hidden")
	junho.do(chromedp.Click(chromedp.CSS("#jump")))
	junho.until("the end in view", "isAtEnd() && $('jump').hidden")
}

// TestNarrow: on a telephone there is one thing at a time, and nothing sticks out.
func TestNarrow(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	minji.say("averyveryveryveryveryveryveryveryveryverylongwordthatdoesnotfitonatelephoneatall https://example.com/" + strings.Repeat("a", 80))
	minji.say("자전거 아직 있나요? I can come by at six.")
	for _, p := range []*tab{minji, junho} {
		p.do(chromedp.EmulateViewport(360, 740))
		fits := "document.documentElement.scrollWidth <= 360 && $('log').scrollWidth <= $('log').clientWidth"
		p.until("everything within 360 px", fits)
		p.until("the conversation alone", "$('log').offsetWidth > 0 && $('side').offsetWidth === 0")
		p.save("room")
		p.do(chromedp.Click(chromedp.CSS("#back")))
		p.until("the list alone", "$('log').offsetWidth === 0 && $('side').offsetWidth > 0 && "+fits)
		p.save("list")
	}
	junho.do(chromedp.Click(chromedp.CSS("#rooms a")))
	junho.until("the conversation again", "$('log').offsetWidth > 0")
}

// TestEventParser: the client's parser of event streams, with the stream cut into two at every place, and into single
// characters.
func TestEventParser(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	p := newTab(t, browser, "minji", c.url("n1"))
	const stream = ": comment\nretry: 1500\n\nid: 1\nevent: message\ndata: {\"a\":\ndata:1}\n\n" + // two lines of data
		"data: crlf\r\nid\r\n\r\n" + "data: cr\rdata\rid: 2\r\r" + // every line end; a field without a colon
		"id: 3\n\n" + // a position without an event
		"id: 4\x00\ndata:  two spaces: and a colon\nretry: soon\nunknown: field\n\n" + "event: empty\n\n" + "data: 동네\n\n" + "data: unfinished"
	want := []string{"retry 1500", "at ", "at 1", `message {"a":` + "\n1}", "at ", "message crlf", "at 2", "message cr\n", "at 3",
		"at 3", "message  two spaces: and a colon", "at 3", "at 3", "message 동네"}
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
		t.Fatalf("%d ways to cut the stream, want more", len(results))
	}
	for i, got := range results {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("cut %d: mismatch (-want +got):\n%s", i-1, diff)
		}
	}
}

// TestLooks: light and dark, wide and narrow; all text stands out from its background as WCAG 2.2 (1.4.3) asks.
func TestLooks(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	sora := newTab(t, minji.ctx, "sora", as(c.url("n1"), "sora", ""))
	sora.create("group", "망원동 book club · 책 모임", "minji, junho")
	sora.say("다음 주 목요일에 만나요. 7 pm at 한강 Books?")
	sora.create("channel", "동네 notices", "")
	sora.create("direct", "", "minji")
	sora.say("Are you coming on Thursday?")
	minji.open("junho")
	minji.say("안녕하세요! Is the bicycle still there?")
	junho.untilTexts("안녕하세요! Is the bicycle still there?")
	junho.say("네, 아직 있어요. It is a city bike, six gears, 바구니도 있어요.")
	minji.until("the answer", "document.querySelectorAll('#messages .message').length === 2")
	minji.say("좋네요")
	minji.say("I could come by at six, if that suits you. 망원시장 앞에서 볼까요?")
	junho.until("the question", "document.querySelectorAll('#messages .message').length === 4")
	junho.act("좋네요", "Reply")
	junho.say("여섯 시 좋아요 👍")
	minji.say("see you")
	junho.until("the greeting", "document.querySelectorAll('#messages .message').length === 6")
	minji.act("see you", "Delete")
	junho.act("여섯 시 좋아요 👍", "Edit")
	junho.say(" 그때 봐요!")
	minji.until("the edit and the deletion", "document.querySelector('#messages .deleted') && document.querySelector('#messages .meta span')")
	minji.untilBadge("sora", "1")
	minji.notice("$('typing').textContent !== ''")
	junho.do(chromedp.SendKeys(chromedp.CSS("#text"), "ㅎ"))
	minji.until("typing", "noticed")
	for _, scheme := range []string{"light", "dark"} {
		minji.prefer(scheme)
		minji.do(chromedp.EmulateViewport(1280, 800))
		minji.until("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		minji.save(scheme + "-wide")
		for _, faint := range eval[[]string](minji, faintJS) {
			t.Errorf("%s: %s", scheme, faint)
		}
		for _, dialog := range []string{"new-room", "info"} {
			eval[bool](minji, "$('"+dialog+"' + ('"+dialog+"' === 'info' ? '' : '-button')).click(), true")
			minji.save(scheme + "-" + dialog)
			eval[bool](minji, "document.querySelector('dialog[open]').close(), true")
		}
		eval[bool](minji, "document.querySelector('.message.mine').focus(), true")
		minji.save(scheme + "-actions")
		minji.do(chromedp.EmulateViewport(360, 740))
		minji.save(scheme + "-narrow")
		minji.do(chromedp.Click(chromedp.CSS("#back")))
		minji.save(scheme + "-narrow-list")
		minji.open("junho")
	}
}

// TestStranger: what a stranger begins stands apart, and does not tell whether it was read before it is accepted. Who blocks him is rid of it.
func TestStranger(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", as(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", as(c.url("n1"), "junho", ""))
	minji.create("direct", "", "junho")
	minji.say("안녕하세요")
	junho.until("the request", "document.querySelectorAll('#requests a').length === 1 && !document.querySelector('#rooms a')")
	junho.do(chromedp.Click(chromedp.CSS("#requests a")))
	junho.untilTexts("안녕하세요")
	junho.until("what to do with it", "!$('request').hidden && isAtEnd()")
	junho.looks()
	eval[bool](junho, "markRead(), true")
	junho.until("the moment over after which other rooms are read", "readTimer === 0")
	if eval[bool](junho, "Boolean(currentRoom().read) || !currentRoom().request") {
		t.Error("the page told how far a request was read")
	}
	junho.do(chromedp.Click(chromedp.CSS("#accept")))
	junho.until("a room like others", "$('request').hidden && $('requests').hidden && document.querySelectorAll('#rooms a').length === 1")
	minji.until("seen", "document.querySelector('#messages .seen')")

	junho.do(chromedp.Click(chromedp.CSS("#info")), chromedp.Click(chromedp.CSS("#block")))
	junho.until("the block", "$('block').textContent === 'Unblock minji'")
	eval[bool](junho, "$('room-info').close(), $('settings-button').click(), true")
	junho.until("the block among the settings", "$('blocked').textContent.includes('minji')")
	junho.save("blocked")
	junho.do(chromedp.Reload())
	junho.until("the block after a reload", "blocked.has('minji')")
	eval[bool](junho, "$('settings-button').click(), $('blocked').querySelector('button').click(), true")
	junho.until("nobody blocked", "!$('none-blocked').hidden")
	eval[bool](junho, "$('settings').close(), true")

	eval[string](minji, "request('POST', 'rooms', { kind: 'group', name: 'Win a car!', members: ['junho', 'sora'] }, newKey()).then((r) => r.id)")
	sora := newTab(t, browser, "sora", as(c.url("n1"), "sora", ""))
	sora.until("the request", "document.querySelector('#requests a')")
	sora.do(chromedp.Click(chromedp.CSS("#requests a")))
	sora.until("what to do with it", "!$('request').hidden")
	eval[bool](sora, "$('accept').nextSibling.click(), $('accept').nextSibling.click(), true")
	sora.until("the request gone", "currentRoomId === '' && blocked.has('minji') && rooms.size === 0")
}

// TestItem: a room about an item shows it, and what the system says is nobody's words.
func TestItem(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	room := eval[string](minji, `request('POST', 'rooms', { kind: 'direct', members: ['junho'],
		item: { id: 'bicycle-17', title: '빨간 자전거', image: location.origin + '/bicycle.png' } }, newKey()).then((r) => r.id)`)
	for _, p := range []*tab{minji, junho} {
		p.until("the room in the list", "rooms.has("+quoted(room)+")")
		eval[bool](p, "goToRoom("+quoted(room)+"), true")
		p.until("the item", "$('item').querySelector('.name').textContent === '빨간 자전거' && "+
			"document.querySelector('#rooms .item').textContent === '빨간 자전거'")
	}
	minji.until("its picture", "performance.getEntriesByName(location.origin + '/bicycle.png').length > 0")
	junho.until("no picture that the page's policy forbids", "itemImageOf(currentRoom()) === ''") // his page has another origin
	minji.say("아직 있나요?")
	junho.untilTexts("아직 있나요?")
	eval[bool](minji, `fetch('rooms/'+currentRoomId+'/messages', { method: 'POST', headers: { 'X-User': 'pay', 'Content-Type': 'application/json' },
		body: JSON.stringify({ type: 'reserved', text: '빨간 자전거가 예약되었어요', data: {} }) }).then((answer) => answer.ok)`)
	junho.untilTexts("아직 있나요?", "빨간 자전거가 예약되었어요")
	junho.say("내일 봐요")
	minji.untilTexts("아직 있나요?", "빨간 자전거가 예약되었어요", "내일 봐요")
	if note := eval[string](minji, "document.querySelector('.note').innerText"); strings.Contains(note, "pay") || strings.Contains(note, "Reply") {
		t.Errorf("a message of the system looks like somebody's: %q", note)
	}
	minji.looks()
}

// TestOwnSettings: a room is muted, archived, hidden and left on all devices of a user; the next message brings it back from the last two.
func TestOwnSettings(t *testing.T) {
	t.Parallel()
	c, minji, junho := pair(t)
	other := newTab(t, minji.ctx, "minji-2", as(c.url("n2"), "minji", ""))
	other.until("the room", "document.querySelector('#rooms a')")
	minji.do(chromedp.Click(chromedp.CSS("#info")), chromedp.Click(chromedp.CSS("#muted")))
	other.until("muted", "document.querySelector('#rooms .muted')")
	junho.say("one")
	other.until("a count that is not in the title", "document.querySelector('#rooms .badge') && !document.title.startsWith('(')")
	minji.do(chromedp.Click(chromedp.CSS("#archive")))
	minji.save("info")
	other.until("archived, and still muted", "document.querySelector('#archived .muted') && !document.querySelector('#rooms a')")
	minji.do(chromedp.Click(chromedp.CSS("#archive")))
	other.until("not archived", "document.querySelector('#rooms a') && $('archived').hidden")

	for i, press := range []string{"$('hide').click()", "$('leave').click(), $('leave').click()"} {
		eval[bool](minji, "$('room-info').open || $('info').click(), "+press+", true")
		for _, p := range []*tab{minji, other} {
			p.until("the room gone after "+press, "rooms.size === 0 && currentRoomId === '' && !$('room-info').open")
		}
		if i == 0 { // a late event about the hidden room must not bring it back
			if eval[bool](other, "Promise.all([...lastEventOf.keys()].map(refreshRoom)).then(() => rooms.size > 0)") {
				t.Error("a refresh listed the hidden room")
			}
		}
		junho.say(fmt.Sprint("are you there? ", i))
		other.until("the room back after "+press, "document.querySelector('#rooms a')")
		minji.open("junho")
	}
}

// TestWebPush: the page registers its service worker, and the browser's subscription with chat. A stand-in subscribes, since that needs a push
// service. Nobody writes to minji here, so that chat has nothing to send.
func TestWebPush(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := startCluster(t)
	minji := newTab(t, browser, "minji", as(c.url("n1"), "minji", ""))
	minji.until("the page", "loaded")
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
	minji.until("why not",
		"$('settings').querySelector('.error').textContent.startsWith('Notifications are blocked') && !$('push').checked && !$('push').disabled")
	eval[bool](minji, "permission = 'granted', $('push').click(), true")
	minji.until("the subscription", "chat.pushId && $('push').checked && !$('push').disabled && subscribed.userVisibleOnly && subscribed.applicationServerKey")
	minji.looks()
	if scope := eval[string](minji, "navigator.serviceWorker.ready.then((worker) => worker.scope)"); scope != c.url("n1") {
		t.Errorf("the worker's scope is %s, want the page's folder %s", scope, c.url("n1"))
	}
	eval[string](minji, "request('DELETE', pathOf('push', 'subscriptions', chat.pushId)).then(String)") // as when a push service no longer knows it
	eval[bool](minji, "$('push').click(), true")
	minji.until("no subscription", "!chat.pushId && !$('push').checked && !$('push').disabled && !globalThis.subscribed")

	// A user who has a room and has not decided yet is offered notifications.
	eval[bool](minji, `$('settings').close(), localStorage.clear(),
		Object.defineProperty(Notification, 'permission', { value: 'default' }), true`)
	minji.create("group", "notes", "")
	minji.until("the offer", "!$('push-offer').hidden")
	minji.looks()
	minji.do(chromedp.Click(chromedp.CSS("#push-accept")))
	minji.until("the offer accepted", "chat.pushId && $('push-offer').hidden")
}

// TestFind: messages are found by their words in all rooms, and shown at their place, however far back.
func TestFind(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	minji.say("전기자전거를 팔아요")
	eval[bool](minji, `(async () => {
		for (let i = 0; i < 120; i++) await request('POST', pathOf('rooms', currentRoomId, 'messages'), { text: 'message ' + i }, newKey());
		return true;
	})()`)
	junho.do(chromedp.Reload())
	junho.until("the end of the room", "currentRoom()?.messages.at(-1)?.text === 'message 119'")
	junho.do(chromedp.SendKeys(chromedp.CSS("#words"), "ㅈㅈㄱ"))
	junho.until("what was found", "document.querySelector('#found .preview')?.textContent === '전기자전거를 팔아요' && $('found-count').textContent === '1 message'")
	junho.save("found")
	junho.do(chromedp.Click(chromedp.CSS("#found a")))
	junho.until("the message in focus", "document.activeElement.querySelector('.text')?.textContent === '전기자전거를 팔아요' && !isAtEnd()")
	junho.save("target")
	eval[bool](junho, "$('words').value = 'nobody said this', $('search').requestSubmit(), true")
	junho.until("nothing", "$('found-count').textContent === 'No messages found.'")
	eval[bool](junho, "$('words').value = '', $('search').requestSubmit(), true")
	junho.until("the rooms again", "!$('lists').hidden && $('found').hidden")

	// The target message arrives after the user has left the room, but before the hashchange event.
	room := eval[string](junho, `targetMessageId = currentRoom().messages.at(-1).id,
		location.hash = hashOf(''),
		scrollToTarget(currentRoom()).then(() => hashParameter('room'))`)
	if room != "" {
		t.Errorf("the URL names room %s, which the user has left", room)
	}
}

// looks saves the page in light and dark, wide and on a telephone, and reports texts that do not stand out.
func (p *tab) looks() {
	p.t.Helper()
	for _, scheme := range []string{"light", "dark"} {
		p.prefer(scheme)
		p.until("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		for _, faint := range eval[[]string](p, faintJS) {
			p.t.Errorf("%s: %s", scheme, faint)
		}
		p.do(chromedp.EmulateViewport(390, 780))
		p.save(scheme + "-narrow")
		p.do(chromedp.EmulateViewport(1280, 800))
		p.save(scheme + "-wide")
	}
}

// TestKorean: who reads Korean gets a page without a word of English in it, and no text that the page says lacks its Korean.
func TestKorean(t *testing.T) {
	t.Parallel()
	_, minji, junho := pair(t)
	minji.say("안녕하세요")
	junho.untilTexts("안녕하세요")
	call(junho, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: eval[string](junho, "navigator.userAgent"), AcceptLanguage: "ko-KR"})
	junho.do(chromedp.Reload())
	junho.until("Korean", "document.documentElement.lang === 'ko' && $('about').textContent === '접속 중' && $('text').placeholder === '메시지'")
	eval[bool](junho, "$('info').click(), true")
	junho.looks()
	const missing = `(async () => {
		const page = new DOMParser().parseFromString(await (await fetch('./')).text(), 'text/html');
		const script = Array.from(page.scripts, (node) => node.text).filter((text) => !/const t = translator\(\{/.test(text)).join();
		page.querySelectorAll('script, #name').forEach((node) => node.remove());
		const said = Array.from(script.matchAll(/\bt\(\s*(?:[^'()]*\? )?'([^']+)'(?:\s+: '([^']+)')?/g), (m) => m.slice(1)).flat();
		const texts = page.createTreeWalker(page.body, NodeFilter.SHOW_TEXT);
		while (texts.nextNode()) said.push(texts.currentNode.data.trim());
		for (const name of ['aria-label', 'title', 'placeholder']) page.querySelectorAll('[' + name + ']').forEach((node) => said.push(node.getAttribute(name)));
		return said.filter((text) => /[a-z]/i.test(text ?? '') && !Object.hasOwn(korean, text));
	})()`
	if texts := eval[[]string](junho, missing); len(texts) > 0 {
		t.Errorf("without Korean: %q", texts)
	}
}

// TestCheckers: what the other tests rely on to see that something is wrong does see it.
func TestCheckers(t *testing.T) {
	t.Parallel()
	_, minji, _ := pair(t)
	eval[bool](minji, "setTimeout(() => { throw new Error('thrown on purpose'); }), true")
	eval[bool](minji, "document.body.append(make('script', { textContent: 'hacked = 1' })), true")
	minji.say("<b>no element</b>")
	minji.untilTexts("<b>no element</b>")
	if noted := strings.Join(minji.takeProblems(), "\n"); !strings.Contains(noted, "thrown on purpose") || !strings.Contains(noted, "Content Security Policy") {
		t.Errorf("noted of an exception and an injected script: %q", noted)
	}
	if eval[bool](minji, "typeof hacked !== 'undefined'") {
		t.Error("the page's policy lets an injected script run")
	}
	eval[bool](minji, "$('title').style.color = getComputedStyle($('title').parentElement.parentElement).backgroundColor, true")
	if faint := eval[[]string](minji, faintJS); len(faint) != 1 || !strings.Contains(faint[0], "(title): contrast 1.00") {
		t.Errorf("found of an invisible title: %q", faint)
	}
}

// faintJS lists the texts in view whose contrast with what is behind them is below 4.5.
const faintJS = `(() => {
	const canvas = document.createElement('canvas').getContext('2d', { willReadFrequently: true });
	const paint = (colours) => { // one over the other, as they lie
		canvas.clearRect(0, 0, 1, 1);
		for (const colour of colours) { canvas.fillStyle = colour; canvas.fillRect(0, 0, 1, 1); }
		const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((v) => v / 255).map((v) => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4);
		return .2126 * r + .7152 * g + .0722 * b;
	};
	const faint = [];
	for (const node of document.querySelectorAll('body *')) {
		const text = [...node.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE).map((n) => n.data).join('').trim();
		if (!text || !node.checkVisibility({ visibilityProperty: true }) || node.closest('.hidden-text, script, style')) continue;
		const behind = [];
		for (let at = node; at; at = at.parentElement) behind.unshift(getComputedStyle(at).backgroundColor);
		const back = paint(behind), front = paint([...behind, getComputedStyle(node).color]);
		const ratio = (Math.max(back, front) + .05) / (Math.min(back, front) + .05);
		if (ratio < 4.5) faint.push(text.slice(0, 30) + ' (' + (node.className || node.id || node.tagName) + '): contrast ' + ratio.toFixed(2) + ', want 4.5');
	}
	return faint;
})()`

// TestAcceptedMeanwhile: an answer that left the server before a request was accepted does not make it one again, and what is in view gets read.
func TestAcceptedMeanwhile(t *testing.T) {
	t.Parallel()
	browser, c := newBrowser(t), startCluster(t)
	minji := newTab(t, browser, "minji", as(c.url("n1"), "minji", ""))
	junho := newTab(t, browser, "junho", as(c.url("n1"), "junho", ""))
	minji.create("direct", "", "junho")
	minji.say("Hello")
	junho.untilBadge("minji", "1")
	junho.until("no question about the room under way", "refreshing.size === 0")
	eval[bool](junho, `(() => { // answers about the room wait until they are let through
		const real = fetch;
		window.held = [];
		window.fetch = async (url, options) => {
			const answer = await real(url, options);
			if (held && /rooms\/\w+$/.test(String(url))) await new Promise((done) => held.push(done));
			return answer;
		};
		return true;
	})()`)
	eval[bool](junho, roomJS("minji")+".click(), true")
	junho.until("an answer that says it is a request", "held.length === 1 && currentRoom().request")
	eval[bool](junho, "$('accept').click(), true")
	junho.until("accepted", "!currentRoom().request")
	eval[bool](junho, "held[0](), true")
	junho.until("the next answer", "held.length === 2")
	if eval[bool](junho, "currentRoom().request") {
		t.Error("it is a request again")
	}
	eval[bool](junho, "held[1](), held = null, true")
	junho.untilBadge("minji", "")
}
