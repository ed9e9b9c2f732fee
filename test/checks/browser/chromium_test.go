// Package browser uses the pages of the shop and of chat in Chromium. Its tests also need Node.js
// and nginx. Start reading at shop_fixture_test.go.
//
// If DONGNE_SCREENSHOTS names a directory, the tests save screenshots there.
package browser

import (
	"context"
	stdlog "log"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// shared is the Chromium that most tests use.
var shared struct {
	sync.Mutex
	browser context.Context // nil before the first test that needs it
	stop    func()
}

func TestMain(m *testing.M) {
	product.Main(m)
	if shared.browser != nil {
		shared.stop()
	}
}

// newBrowser returns the shared Chromium, and starts it on first use.
func newBrowser(t *testing.T) context.Context {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.browser == nil {
		shared.browser, shared.stop = launchBrowser(t)
	}
	return shared.browser
}

// newCachingBrowser starts a Chromium with a back/forward cache, which the headless shell does not
// have by default. Pages stay in the cache for an hour, however busy the machine is.
func newCachingBrowser(t *testing.T) context.Context {
	t.Helper()
	browser, stop := launchBrowser(t, chromedp.Flag("enable-bfcache", true),
		chromedp.Flag("enable-features", "BackForwardCacheTimeToLiveControl:time_to_live_seconds/3600"),
		chromedp.Flag("disable-features", "BackForwardCacheMemoryControls"))
	t.Cleanup(stop)
	return browser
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
		t.Fatal("Chromium is not on the PATH; install the package chromium-headless-shell")
	}
	options = append(options, chromedp.ExecPath(program)) // chromedp makes a new user data directory
	for _, name := range []string{
		"headless", "disable-gpu", "disable-quic", "no-first-run", "mute-audio",
		"disable-background-networking", "disable-component-update", "disable-sync",
		"hide-scrollbars", "disable-dev-shm-usage", "disable-backgrounding-occluded-windows",
		"disable-background-timer-throttling", "disable-renderer-backgrounding",
		"disable-popup-blocking",
	} {
		options = append(options, chromedp.Flag(name, true))
	}
	if os.Geteuid() == 0 { // Chromium does not start as root with its sandbox.
		options = append(options, chromedp.NoSandbox)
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
