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

	"dongne/internal/testutil/testwait"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// newBrowser returns Chromium, which the first test that needs it starts; the test is skipped where there is none.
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
	program := "" // the headless shell needs half the CPU: it draws no window around a page
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && program == "" {
			program = found
		}
	}
	if program == "" {
		reportMissing(t, "Chromium", "chromium-headless-shell")
	}
	options = append(options, chromedp.ExecPath(program)) // chromedp makes a new user data directory
	for _, name := range []string{"headless", "no-sandbox", "disable-gpu", "disable-quic", "no-first-run",
		"disable-background-networking", "disable-component-update", "disable-sync", "mute-audio", "hide-scrollbars",
		"disable-dev-shm-usage", "disable-backgrounding-occluded-windows", "disable-background-timer-throttling", "disable-renderer-backgrounding"} {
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

// A tab is one page in a browser context of its own: nothing is shared with another tab but the browser's process.
type tab struct {
	t    *testing.T
	ctx  context.Context
	name string

	mu            sync.Mutex
	problems      []string // guarded by mu; scripts that threw, and what the page's own policy refused
	consoleErrors []string // guarded by mu; what else the console shows as errors: requests without success, and what scripts say
}

// newTab opens a page. When the test ends it must not have thrown, nor tried what its policy forbids.
func newTab(t *testing.T, browser context.Context, name, address string) *tab {
	t.Helper()
	p := &tab{t: t, name: name}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext(), chromedp.WithListener(p.recordEvent))
	t.Cleanup(cancel)
	p.ctx = ctx
	if err := chromedp.Do(ctx); err != nil { // with a context that has no deadline, as the tab would end with it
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

// takeProblems returns what was noted, and forgets it.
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

// checkConsole fails the test for all that the console showed as an error since the last call, but what contains one of these
// texts. The header's requests for the unread count are ignored: they fail whenever chat is down.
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

// userPageURL is the address of a user's page below base, with a room open unless it is "".
func userPageURL(base, user, room string) string {
	fragment := url.Values{"user": {user}}
	if room != "" {
		fragment.Set("room", room)
	}
	return base + "#" + fragment.Encode()
}

// do does actions one after the other.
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
			p.t.Fatalf("%s: %v", p.name, err)
		}
	}
}

// staleNode matches Chromium's errors for an element that the page replaced after an action had found
// it. The action has sent no input at that point, so it is safe to repeat with the new element.
var staleNode = regexp.MustCompile(
	`Could not find node with given id|No node with given id found|Node is detached from document`)

// runAction does an action that has a value.
func runAction[T any](p *tab, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, testwait.Timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
	return value
}

// devTools sends a command of the DevTools protocol.
func devTools[P, R any](p *tab, command cdp.Command[P, R], params P) {
	p.t.Helper()
	if _, err := chromedp.Call(p.ctx, command, params); err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
}

// eval evaluates an expression in the page; a promise is awaited.
func eval[T any](p *tab, expression string) T {
	p.t.Helper()
	return runAction(p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// waitFor waits for an expression to become true: it looks whenever the document changes, and now and then, since where
// the page is scrolled to, or that a form field has text, is no change of the document.
func (p *tab) waitFor(description, condition string) {
	p.t.Helper()
	met := p.await(fmt.Sprintf(`new Promise((resolve) => {
		const met = () => { try { return Boolean(%s); } catch { return false; } };
		const end = (value) => { observer.disconnect(); clearInterval(timer); clearTimeout(limit); resolve(value); };
		const look = () => { if (met()) end(true); };
		const observer = new MutationObserver(look), timer = setInterval(look, 100), limit = setTimeout(() => end(met()), %d);
		observer.observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
		look();
	})`, condition, (testwait.Timeout / 2).Milliseconds()))
	if !met {
		p.screenshot("failed")
		// The usual causes are an unexpected page and an error message, so report those first.
		p.t.Errorf("%s: waited in vain for %s at %s", p.name, description, eval[string](p, summaryJS))
		p.t.Fatalf("the page ends with: %s\nnot true: %s\nthe page:\n%s",
			eval[string](p, oneLineJS+".slice(-120)"), condition,
			eval[string](p, "document.body.innerText.slice(-1500)"))
	}
}

// oneLineJS is the page's visible text on one line.
const oneLineJS = `document.body.innerText.replace(/\s+/g, ' ')`

// summaryJS is the page's URL, its visible error messages, and the start of its text.
const summaryJS = `[
	location.href.slice(0, 80),
	...[...document.querySelectorAll('[role=alert], .error')]
		.filter((e) => e.checkVisibility() && e.innerText).map((e) => e.innerText),
	` + oneLineJS + `.slice(0, 150),
].join(' | ').replace(/\s+/g, ' ')`

// await evaluates a promise, and again when the page went to another address meanwhile.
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
			p.t.Fatalf("%s: %v", p.name, err)
		}
	}
}

// watchFor lets the page remember whether a condition is true for a moment from now on: then until("…", "noticed") holds, however late it looks.
func (p *tab) watchFor(condition string) {
	p.t.Helper()
	eval[bool](p, `globalThis.noticed = false, new MutationObserver(() => { noticed ||= Boolean(`+condition+`); })
		.observe(document, { subtree: true, childList: true, characterData: true }), true`)
}

// quoted is a string as JavaScript.
func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// messageTexts are what the open room shows, in order; what is not sent yet stands in brackets.
func (p *tab) messageTexts() []string {
	p.t.Helper()
	return eval[[]string](p, messageTextsJS)
}

const messageTextsJS = `[...document.querySelectorAll('#messages .message')].map((m) => {
	const text = m.querySelector('.text').textContent;
	return m.dataset.id ? text : '[' + text + ']';
})`

// waitForMessages waits until the open room shows just these messages, in this order.
func (p *tab) waitForMessages(want ...string) {
	p.t.Helper()
	list, err := json.Marshal(want)
	if err != nil {
		p.t.Fatal(err)
	}
	p.waitFor(fmt.Sprintf("the messages %q", want), fmt.Sprintf("JSON.stringify(%s) === JSON.stringify(%s)", messageTextsJS, list))
}

// sendMessage writes a message with the keyboard.
func (p *tab) sendMessage(text string) {
	p.t.Helper()
	p.do(chromedp.SendKeys(chromedp.CSS("#text"), text), enter)
}

// enter presses Enter as a keyboard does, in one event that a page may refuse as a whole; SendKeys would make it two, and
// start a new line after the page has sent the first.
var enter = chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
	press := input.DispatchKeyEventParams{Key: "Enter", Code: "Enter", WindowsVirtualKeyCode: '\r', NativeVirtualKeyCode: '\r'}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyDown, "\r"
	if _, err := chromedp.Call(ctx, input.DispatchKeyEvent, press); err != nil {
		return err
	}
	press.Type, press.Text = input.DispatchKeyEventTypeKeyUp, ""
	_, err := chromedp.Call(ctx, input.DispatchKeyEvent, press)
	return err
})

// openRoom opens a room from the list, by its name, and accepts it if it is a stranger's request.
func (p *tab) openRoom(title string) {
	p.t.Helper()
	p.waitFor("room "+title+" in the list", roomJS(title))
	eval[bool](p, roomJS(title)+".click(), true")
	p.waitFor("room "+title+" open", "$('title').textContent === "+quoted(title)+" && !$('log').hidden && currentRoom().floor !== undefined")
	eval[bool](p, "currentRoom().request && $('accept').click(), true")
	p.waitFor("room "+title+" accepted", "!currentRoom().request && $('request').hidden")
}

// roomJS finds a room's link in the list.
func roomJS(title string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('#room-list .rooms a')].find((a) => a.querySelector('.room-name').firstChild.textContent === %s)`, quoted(title))
}

// waitForBadge waits for a room's count of unread messages in the list; "" for none.
func (p *tab) waitForBadge(title, count string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%s with badge %q", title, count), fmt.Sprintf("(%s.querySelector('.badge')?.textContent ?? '') === %s", roomJS(title), quoted(count)))
	p.waitFor("no count outside the badge", roomJS(title)+".lastChild.nodeType === Node.ELEMENT_NODE")
}

// createRoom makes a room through the dialog.
func (p *tab) createRoom(kind, name, members string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS("#new-room-button")), chromedp.Click(chromedp.CSS("input[value="+kind+"]"), chromedp.NodeReady))
	if name != "" {
		p.do(chromedp.SendKeys(chromedp.CSS("#room-name"), name))
	}
	p.do(chromedp.SendKeys(chromedp.CSS("#room-members"), members), enter)
	p.waitFor("the new room open", "!$('new-room').open && !$('log').hidden && currentRoom().floor === ''")
}

// pressMessageButton presses a button of a message, as often as it takes, once it is there: what was just sent has none yet.
func (p *tab) pressMessageButton(text, label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...[...document.querySelectorAll('#messages .message')].find((m) => m.querySelector('.text').textContent === %s)
		.querySelectorAll('.actions button, .failure button')].find((b) => b.textContent === %s)`, quoted(text), quoted(label))
	p.waitFor("the button "+label+" of "+text, button)
	eval[bool](p, fmt.Sprintf(`(() => {
		const button = %s;
		button.click();
		if (button.dataset.sure) button.click();
		return true;
	})()`, button))
}

// screenshot takes a screenshot into the directory that DONGNE_SCREENSHOTS names, if it does.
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

// setColorScheme sets the colour scheme that the page's reader likes.
func (p *tab) setColorScheme(scheme string) {
	p.t.Helper()
	devTools(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
}

// setLanguage sets the language that the page's reader likes, from the next page on.
func (p *tab) setLanguage(language string) {
	p.t.Helper()
	devTools(p, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: eval[string](p, "navigator.userAgent"), AcceptLanguage: language})
}
