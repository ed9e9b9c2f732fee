package browser

// This file opens a tab, and runs JavaScript in its page.

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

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
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, problem := range p.problems {
			t.Errorf("%s's page: %s", name, problem)
		}
	})
	return p
}

// openSiblingTab opens another tab that shares p's cookies and storage.
func (p *tab) openSiblingTab(name, address string) *tab {
	p.t.Helper()
	s := &tab{t: p.t, name: name}
	ctx, cancel := chromedp.NewContext(p.ctx, chromedp.WithListener(s.recordEvent))
	p.t.Cleanup(cancel)
	s.ctx = ctx
	if err := chromedp.Do(ctx); err != nil {
		p.t.Fatalf("%s: open a tab: %v", name, err)
	}
	s.do(chromedp.EmulateViewport(1280, 800), chromedp.Navigate(address))
	return s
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

// checkConsole fails the test for each console error since the last call.
func (p *tab) checkConsole() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, failure := range p.consoleErrors {
		p.t.Errorf("%s's console: %s", p.name, failure)
	}
	p.consoleErrors = nil
}

// do runs the actions in order.
func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, product.Timeout)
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
	ctx, cancel := context.WithTimeout(p.ctx, product.Timeout)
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

// wantJS checks the value of a JavaScript expression, which may use await, as a string.
func (p *tab) wantJS(expression, want string) {
	p.t.Helper()
	if got := eval[string](p, "(async () => String("+expression+"))()"); got != want {
		p.t.Errorf("%s = %q, want %q", expression, got, want)
	}
}

// waitFor waits until a JavaScript condition is true. It checks on every change of the document,
// and also polls, because scrolling and typing do not change the document.
func (p *tab) waitFor(description, condition string) {
	p.t.Helper()
	met := p.await(fmt.Sprintf(`new Promise((resolve) => {
		const met = () => { try { return Boolean(%s); } catch { return false; } };
		const finish = (value) => {
			observer.disconnect();
			clearInterval(timer);
			clearTimeout(limit);
			resolve(value);
		};
		const check = () => { if (met()) finish(true); };
		const observer = new MutationObserver(check);
		const timer = setInterval(check, 100);
		const limit = setTimeout(() => finish(met()), %d);
		observer.observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
		check();
	})`, condition, (product.Timeout / 2).Milliseconds()))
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
	ctx, cancel := context.WithTimeout(p.ctx, product.Timeout)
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

// quoted returns s as a JavaScript string literal.
func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	return string(b)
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
