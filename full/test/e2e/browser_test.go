package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	stdlog "log"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// newBrowser returns the shared Chromium, and starts it on first use. It skips the test if Chromium
// is not installed.
func newBrowser(t *testing.T) context.Context {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.browser == nil {
		shared.browser, shared.stopBrowser = launchBrowser(t,
			chromedp.Flag("host-resolver-rules", "MAP *.oidc.test 127.0.0.1"))
	}
	return shared.browser
}

// launchBrowser starts Chromium with additional options, and returns a function that stops it.
func launchBrowser(t *testing.T, options ...chromedp.ExecAllocatorOption) (context.Context, func()) {
	t.Helper()
	// Use the first of these programs that is installed. The headless shell comes first because it
	// draws no window, and so needs half as much CPU.
	program := ""
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && program == "" {
			program = found
		}
	}
	if program == "" {
		reportMissing(t, "Chromium", "chromium-headless-shell")
	}
	options = append(options, chromedp.ExecPath(program)) // chromedp makes a new user data directory
	for _, name := range []string{
		"headless", "no-sandbox", "disable-gpu", "disable-quic", "no-first-run", "mute-audio",
		"disable-background-networking", "disable-component-update", "disable-sync",
		"hide-scrollbars", "disable-dev-shm-usage", "disable-backgrounding-occluded-windows",
		"disable-background-timer-throttling", "disable-renderer-backgrounding",
		"disable-popup-blocking",
	} {
		options = append(options, chromedp.Flag(name, true))
	}
	ctx, stopProcess := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, cancel := chromedp.NewContext(ctx, chromedp.WithErrorf(stdlog.Printf))
	stop := func() { cancel(); stopProcess() }
	if err := chromedp.Do(ctx); err != nil {
		stop()
		t.Fatalf("start %s: %v", program, err)
	}
	return ctx, stop
}

// A tab is one page in its own browser context. It shares no cookies or storage with other tabs.
type tab struct {
	t    *testing.T
	ctx  context.Context
	name string

	mu            sync.Mutex
	problems      []string // guarded by mu; uncaught exceptions and Content Security Policy violations
	consoleErrors []string // guarded by mu; other console errors, such as failed requests
}

// newTab opens a page. At the end of the test, it reports an error if the page has thrown an
// exception or violated its Content Security Policy.
func newTab(t *testing.T, browser context.Context, name, address string) *tab {
	t.Helper()
	p := &tab{t: t, name: name}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext(),
		chromedp.WithListener(p.recordEvent))
	t.Cleanup(cancel)
	p.ctx = ctx
	// The first action opens the tab, and the tab closes when that action's context expires. This
	// context must therefore have no deadline.
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("%s: open a tab: %v", name, err)
	}
	devTools(p, log.Enable, cdp.Empty{})
	p.do(chromedp.EmulateViewport(1280, 800), chromedp.Navigate(address))
	t.Cleanup(func() {
		for _, problem := range p.takeProblems() {
			t.Errorf("%s's page: %s", name, problem)
		}
	})
	return p
}

// takeProblems returns the recorded problems and clears them.
func (p *tab) takeProblems() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	problems := p.problems
	p.problems = nil
	return problems
}

func (p *tab) recordEvent(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		problem := e.ExceptionDetails.Text
		if e.ExceptionDetails.Exception != nil {
			problem += " " + e.ExceptionDetails.Exception.Description
		}
		p.problems = append(p.problems, problem)
	case *log.EventEntryAdded:
		if e.Entry.Source == log.EntrySourceSecurity || e.Entry.Source == log.EntrySourceJavascript {
			p.problems = append(p.problems, e.Entry.Text)
		} else if e.Entry.Level == log.EntryLevelError {
			p.consoleErrors = append(p.consoleErrors, e.Entry.URL+": "+e.Entry.Text)
		}
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError {
			p.consoleErrors = append(p.consoleErrors, fmt.Sprintf("console.error of %d values", len(e.Args)))
		}
	}
}

// checkConsole fails the test for each console error since the last call, unless the error contains
// one of the ignored strings. It always ignores the site header's failed requests for chat's unread
// count, because those fail whenever chat is down.
func (p *tab) checkConsole(ignored ...string) {
	p.t.Helper()
	ignored = append(ignored, "/chat/unread: ")
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, failure := range p.consoleErrors {
		if !slices.ContainsFunc(ignored, func(text string) bool { return strings.Contains(failure, text) }) {
			p.t.Errorf("%s's console: %s", p.name, failure)
		}
	}
	p.consoleErrors = nil
}

// userPageURL returns the URL that opens chat's page as the given user, for a chat that runs
// without the auth service. If room is not empty, the page opens that room.
func userPageURL(base, user, room string) string {
	fragment := url.Values{"user": {user}}
	if room != "" {
		fragment.Set("room", room)
	}
	return base + "#" + fragment.Encode()
}

// do runs the actions in order.
func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, testwait.Timeout)
	defer cancel()
	for _, action := range actions {
		err := chromedp.Do(ctx, action)
		for err != nil && staleNode.MatchString(err.Error()) {
			err = chromedp.Do(ctx, action)
		}
		if err != nil {
			p.t.Fatalf("%s: browser action: %v", p.name, err)
		}
	}
}

// staleNode matches the errors that Chromium returns if the page replaces an element after an
// action has found the element. The action has sent no input at that point, so repeating it is
// safe.
var staleNode = regexp.MustCompile(
	`Could not find node with given id|No node with given id found|Node is detached from document`)

// runAction runs an action and returns its value.
func runAction[T any](p *tab, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, testwait.Timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatalf("%s: browser action: %v", p.name, err)
	}
	return value
}

// devTools sends a command of the Chrome DevTools Protocol.
func devTools[P, R any](p *tab, command cdp.Command[P, R], params P) {
	p.t.Helper()
	if _, err := chromedp.Call(p.ctx, command, params); err != nil {
		p.t.Fatalf("%s: DevTools command: %v", p.name, err)
	}
}

// eval evaluates a JavaScript expression in the page, and returns the result. If the result is a
// promise, eval waits for the promise and returns its value.
func eval[T any](p *tab, expression string) T {
	p.t.Helper()
	return runAction(p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// runJS evaluates a JavaScript expression in the page for its side effects. It discards the value,
// which might not be serializable, and does not wait for a promise.
func (p *tab) runJS(expression string) {
	p.t.Helper()
	eval[bool](p, expression+", true")
}

// waitFor waits until a JavaScript condition is true. It checks on every change of the document,
// and also polls, because scrolling and typing do not change the document.
func (p *tab) waitFor(description, condition string) {
	p.t.Helper()
	met := p.await(fmt.Sprintf(`new Promise((resolve) => {
		const met = () => { try { return Boolean(%s); } catch { return false; } };
		const finish = (value) => { observer.disconnect(); clearInterval(timer); clearTimeout(limit); resolve(value); };
		const check = () => { if (met()) finish(true); };
		const observer = new MutationObserver(check);
		const timer = setInterval(check, 100);
		const limit = setTimeout(() => finish(met()), %d);
		observer.observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
		check();
	})`, condition, (testwait.Timeout / 2).Milliseconds()))
	if !met {
		p.screenshot("failed")
		// The usual causes are an unexpected page and an error message, so report those first.
		p.t.Errorf("%s: timed out waiting for %s at %s", p.name, description, eval[string](p, summaryJS))
		p.t.Fatalf("the page ends with: %s\nnot true: %s\nthe page:\n%s",
			eval[string](p, oneLineJS+".slice(-120)"), condition,
			eval[string](p, "document.body.innerText.slice(-1500)"))
	}
}

// oneLineJS evaluates to the page's visible text on one line.
const oneLineJS = `document.body.innerText.replace(/\s+/g, ' ')`

// summaryJS evaluates to the page's URL, its visible error messages, and the start of its text.
const summaryJS = `[
	location.href.slice(0, 80),
	...[...document.querySelectorAll('[role=alert], .error')]
		.filter((e) => e.checkVisibility() && e.innerText).map((e) => e.innerText),
	` + oneLineJS + `.slice(0, 150),
].join(' | ').replace(/\s+/g, ' ')`

// await evaluates a promise, and starts again if the page navigates in the meantime.
func (p *tab) await(promise string) bool {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, testwait.Timeout)
	defer cancel()
	for {
		met, err := chromedp.Run(ctx, chromedp.Evaluate[bool](promise, chromedp.EvalAwaitPromise))
		if err == nil {
			return met
		}
		if ctx.Err() != nil || !strings.Contains(err.Error(), "navigated") {
			p.t.Fatalf("%s: evaluating a promise: %v", p.name, err)
		}
	}
}

// watchFor makes the page set its global variable "noticed" as soon as a condition is true. By then
// waiting for "noticed", a test can detect a state that lasts only a moment.
func (p *tab) watchFor(condition string) {
	p.t.Helper()
	p.runJS(`globalThis.noticed = false, new MutationObserver(() => { noticed ||= Boolean(` + condition + `); })
		.observe(document, { subtree: true, childList: true, characterData: true })`)
}

// quoted returns s as a JavaScript string literal.
func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// messageTexts returns the messages in the open chat room, in order. Unsent messages are in
// brackets.
func (p *tab) messageTexts() []string {
	p.t.Helper()
	return eval[[]string](p, messageTextsJS)
}

const messageTextsJS = `[...document.querySelectorAll('#messages .message')].map((m) => {
	const text = m.querySelector('.text').textContent;
	return m.dataset.id ? text : '[' + text + ']';
})`

// waitForMessages waits until the open room shows exactly these messages, in this order.
func (p *tab) waitForMessages(want ...string) {
	p.t.Helper()
	list, err := json.Marshal(want)
	if err != nil {
		p.t.Fatal(err)
	}
	p.waitFor(fmt.Sprintf("the messages %q", want),
		fmt.Sprintf("JSON.stringify(%s) === JSON.stringify(%s)", messageTextsJS, list))
}

// sendMessage types a chat message and presses Enter.
func (p *tab) sendMessage(text string) {
	p.t.Helper()
	p.do(chromedp.SendKeys(chromedp.CSS("#text"), text), enter)
}

// enter presses Enter like a real keyboard does, with a single keydown event that the page can
// cancel. chromedp.SendKeys would send a separate event for the character, which would insert a
// line break after the page has sent the message.
var enter = chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
	press := input.DispatchKeyEventParams{
		Key: "Enter", Code: "Enter", WindowsVirtualKeyCode: '\r', NativeVirtualKeyCode: '\r',
	}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyDown, "\r"
	if _, err := chromedp.Call(ctx, input.DispatchKeyEvent, press); err != nil {
		return err
	}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyUp, ""
	_, err := chromedp.Call(ctx, input.DispatchKeyEvent, press)
	return err
})

// These conditions describe the open room on chat's page. A room's field floor is the ID of its
// oldest loaded message. The field is undefined before the first page of messages has loaded, and
// empty once there are no older messages to load.
const (
	firstPageLoadedJS     = "currentRoom().floor !== undefined"
	entireHistoryLoadedJS = "currentRoom()?.floor === ''"
)

// openRoom opens the room with this title, and accepts it if it is a chat request.
func (p *tab) openRoom(title string) {
	p.t.Helper()
	p.waitFor("room "+title+" in the list", roomJS(title))
	p.runJS(roomJS(title) + ".click()")
	p.waitFor("room "+title+" open", "$('title').textContent === "+quoted(title)+
		" && !$('log').hidden && "+firstPageLoadedJS)
	p.runJS("currentRoom().request && $('accept').click()")
	p.waitFor("room "+title+" accepted", "!currentRoom().request && $('request').hidden")
}

// roomJS returns a JavaScript expression for the link to a room in the list.
func roomJS(title string) string {
	return "[...document.querySelectorAll('#room-list .rooms a')]" +
		".find((a) => a.querySelector('.room-name').firstChild.textContent === " + quoted(title) + ")"
}

// waitForBadge waits until the list shows this unread count for a room. An empty count means no
// badge.
func (p *tab) waitForBadge(title, count string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%s with badge %q", title, count),
		fmt.Sprintf("(%s.querySelector('.badge')?.textContent ?? '') === %s", roomJS(title), quoted(count)))
	p.waitFor("no count outside the badge", roomJS(title)+".lastChild.nodeType === Node.ELEMENT_NODE")
}

// createRoom creates a room through the dialog. The name is empty for a direct room, and members is
// a comma-separated list of users.
func (p *tab) createRoom(kind, name, members string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS("#new-room-button")),
		chromedp.Click(chromedp.CSS("input[value="+kind+"]"), chromedp.NodeReady))
	if name != "" {
		p.do(chromedp.SendKeys(chromedp.CSS("#room-name"), name))
	}
	p.do(chromedp.SendKeys(chromedp.CSS("#room-members"), members), enter)
	p.waitFor("the new room to open", "!$('new-room').open && !$('log').hidden && "+entireHistoryLoadedJS)
}

// pressMessageButton presses the button with the given label on the message with the given text. If
// the button asks for confirmation, it is pressed twice. The method waits for the button, because a
// message has no buttons until it has been sent.
func (p *tab) pressMessageButton(text, label string) {
	p.t.Helper()
	button := fmt.Sprintf(
		`[...[...document.querySelectorAll('#messages .message')].find((m) => m.querySelector('.text').textContent === %s)
		.querySelectorAll('.actions button, .failure button')].find((b) => b.textContent === %s)`,
		quoted(text), quoted(label))
	p.waitFor("the button "+label+" of "+text, button)
	eval[bool](p, fmt.Sprintf(`(() => {
		const button = %s;
		button.click();
		if (button.dataset.confirming) button.click();
		return true;
	})()`, button))
}

// screenshot saves a screenshot in DONGNE_SCREENSHOTS, if that variable is set.
func (p *tab) screenshot(name string) {
	p.t.Helper()
	dir := os.Getenv("DONGNE_SCREENSHOTS")
	if dir == "" {
		return
	}
	png := runAction(p, chromedp.CaptureScreenshot())
	file := strings.ReplaceAll(p.t.Name(), "/", "-") + "-" + p.name + "-" + name + ".png"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		p.t.Error(err)
	}
	if err := os.WriteFile(filepath.Join(dir, file), png, 0o644); err != nil {
		p.t.Error(err)
	}
}

// setColorScheme sets the browser's preferred color scheme.
func (p *tab) setColorScheme(scheme string) {
	p.t.Helper()
	devTools(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
}

// setLanguage sets the browser's preferred language, starting with the next page load.
func (p *tab) setLanguage(language string) {
	p.t.Helper()
	devTools(p, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{
		UserAgent: eval[string](p, "navigator.userAgent"), AcceptLanguage: language,
	})
}
