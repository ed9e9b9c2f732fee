package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
)

func startLogs(t *testing.T) *servetest.Process {
	t.Helper()
	return start(t, "logs")
}

const ndjson = "application/x-ndjson"

// ingestLines sends log lines and expects status 200.
func ingestLines(t *testing.T, base string, lines ...string) {
	t.Helper()
	servetest.NewClient(t, base).Post("ingest", strings.Join(lines, "\n"), "Content-Type", ndjson).Want(200)
}

// lineAgo returns a JSON log line with a time in the past. extraFields is empty, or JSON fields
// with a leading comma.
func lineAgo(ago time.Duration, level, msg, extraFields string) string {
	return fmt.Sprintf(`{"time":%q,"level":%q,"msg":%s%s}`,
		time.Now().Add(-ago).UTC().Format(time.RFC3339Nano), level, quoted(msg), extraFields)
}

// allTranslatedJS is true if every entry in the page's table of words has an English and a Korean
// text.
const allTranslatedJS = "Object.values(words).every((pair) => pair.length === 2 && pair.every(Boolean))"

// linesJS lists the messages of the visible lines, from the top.
const linesJS = "[...document.querySelectorAll('#rows .text')].map((text) => text.textContent)"

// waitForLines waits until the page shows exactly these messages.
func (p *tab) waitForLines(want ...string) {
	p.t.Helper()
	list := make([]string, len(want))
	for i, text := range want {
		list[i] = quoted(text)
	}
	p.waitFor(fmt.Sprintf("the lines %q", want),
		fmt.Sprintf("JSON.stringify(%s) === JSON.stringify([%s])", linesJS, strings.Join(list, ",")))
}

// submitQuery types a query, presses Enter, and waits for the results.
func (p *tab) submitQuery(q string) {
	p.t.Helper()
	p.runJS("$('query').value = ''")
	p.do(chromedp.SendKeys(chromedp.CSS("#query"), q), enter)
	p.waitFor("the query in the URL", "new URLSearchParams(location.search).get('q') === "+quoted(q)+
		" && !$('results').hasAttribute('aria-busy')")
}

func TestLogsPageLinksAlertToLines(t *testing.T) {
	t.Parallel()
	webhookIDs := make(chan string, 10)
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		webhookIDs <- r.Header.Get("webhook-id")
	}))
	defer endpoint.Close()
	base := start(t, "logs", "WEBHOOKS_PRIVATE=true").URL() + "/"
	ingestLines(t, base, lineAgo(time.Minute, "error", "no bank", ""), lineAgo(time.Minute, "info", "sold", ""))
	alert := `{"q":"level:error","count":">0","within":"1h","url":"` + endpoint.URL + `"}`
	servetest.NewClient(t, base).Put("alerts/bank", alert).Want(201)
	if id := <-webhookIDs; !strings.HasPrefix(id, "bank-") {
		t.Errorf("webhook-id = %q, want the prefix bank-", id)
	}
	p := newTab(t, newBrowser(t), "minji", base)
	p.waitFor("the alert", "$('firing').textContent.startsWith('bank has been firing since ')")
	p.do(chromedp.Click(chromedp.CSS("#firing a")))
	p.waitForLines("no bank")
}

const trace = "4bf92f3577b34da6a3ce929d0e0e4736"

// TestLogsPageFiltersByClicking goes from the live lines to one trace, and narrows the query
// further with clicks.
func TestLogsPageFiltersByClicking(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := startLogs(t).URL() + "/"
	const attack = `refused <script>hacked = 1</script><img src=x onerror="hacked = 1"> &amp;`
	ingestLines(t, base,
		lineAgo(5*time.Minute, "error", attack,
			`,"service":"pay","status":500,"trace_id":"`+trace+`","n":12345678901234567890`),
		lineAgo(4*time.Minute, "info", "sent", `,"service":"chat","trace_id":"`+trace+`"`),
		lineAgo(3*time.Minute, "warn", "slow", `,"service":"chat","trace_id":"00000000000000000000000000000001"`))
	p := newTab(t, browser, "minji", base)
	p.waitForLines("slow", "sent", attack)
	p.waitFor("the line counts",
		"$('total').textContent === '3 lines' && $('legend').textContent === 'error 1warn 1info 1'")
	ingestLines(t, base, lineAgo(0, "info", "just now", ""))
	p.waitForLines("just now", "slow", "sent", attack)
	p.screenshot("live")

	p.runJS("[...document.querySelectorAll('#rows summary')].at(-1).click()")
	p.waitFor("a number of 20 digits",
		"document.querySelector('.line-details').textContent.includes('12345678901234567890')")
	const renderedJS = "Boolean(document.querySelector('#rows img, #rows script')) || typeof hacked !== 'undefined'"
	if eval[bool](p, renderedJS) {
		t.Error("the page rendered a log line as HTML")
	}
	p.screenshot("open")
	p.do(chromedp.Click(chromedp.CSS(".line-details a")))
	p.waitForLines("sent", attack)
	p.waitFor("the trace's query", "$('query').value === 'trace_id:"+trace+"'")
	p.runJS("document.querySelector('#rows summary').click()")
	p.do(chromedp.Click(chromedp.CSS("[aria-label='exclude service chat']")))
	p.waitForLines(attack)
	p.waitFor("the exclusion", "$('query').value.endsWith(' NOT service:chat')")
	p.runJS("history.back()")
	p.waitForLines("sent", attack)

	p.setLanguage("ko-KR")
	p.do(chromedp.EmulateViewport(390, 800), chromedp.Reload())
	p.waitForLines("sent", attack)
	p.waitFor("Korean", "document.documentElement.lang === 'ko' && $('total').textContent === '2줄'")
	if !eval[bool](p, allTranslatedJS+" && document.documentElement.scrollWidth <= 390") {
		t.Error("a string lacks a translation, or the page is wider than 390 px")
	}
	const roundTripJS = `(() => {
		const at = Date.UTC(2025, 0, 31, 12);
		return parseTime(formatTime(at, second)) === at;
	})()`
	if !eval[bool](p, roundTripJS) {
		t.Error("parseTime does not parse the result of formatTime")
	}
	p.screenshot("korean")
	p.runJS("$('help').showPopover()")
	p.screenshot("korean-help")

	// The Unix epoch is the number 0, which must not count as a missing start.
	p.runJS(`criteria = { q: '', from: '1970-01-01T00:00:00Z', to: '' },
		chartRange().then((range) => (window.epochRange = range))`)
	p.waitFor("a chart from the epoch until now", "window.epochRange?.[0] === 0 && epochRange[1] > 0")
	p.checkConsole()
}

// TestLogsRows checks how the page shows color codes, journal entries and a stack trace from a file.
func TestLogsRows(t *testing.T) {
	t.Parallel()
	base := startLogs(t).URL() + "/"
	stamp := time.Now().Add(-time.Minute).UTC().Format(time.DateTime)
	servetest.NewClient(t, base).Post("ingest?label=file=/var/log/shop.log",
		stamp+" \x1b[31mERROR\x1b[0m declined\n\tat shop.Till.pay(Till.java:9)").Want(200)
	ingestLines(t, base,
		// The journal exports a message with control characters as bytes. These are "\x1b[mhi".
		`{"__CURSOR":"s=1","PRIORITY":"2","SYSLOG_IDENTIFIER":"till","MESSAGE":[27,91,109,104,105]}`)
	p := newTab(t, newBrowser(t), "minji", base)
	p.waitForLines("hi", "ERROR declined")
	p.waitFor("the services",
		"[...document.querySelectorAll('#rows .service')].map((s) => s.textContent).join() === 'till,shop.log'")
	p.waitFor("both levels in the legend", "$('legend').textContent === 'error + fatal 2'")
	p.runJS("[...document.querySelectorAll('#rows summary')].at(-1).click()")
	p.waitFor("the trace, once",
		"$('rows').querySelector('.line-details') && $('rows').innerText.split('Till.java').length === 2")
	if eval[bool](p, "$('rows').innerText.includes('[31m')") {
		t.Error("the page shows a color code as text")
	}
	p.screenshot("trace")
	p.do(chromedp.EmulateViewport(390, 800))
	p.waitFor("a trace as wide as its row",
		"$('rows').querySelector('.value').offsetWidth > 0.85 * $('rows').offsetWidth")
	p.screenshot("trace-narrow")
	p.checkConsole()
}

// TestLogsPageQueryCompletionAndErrors checks suggestions for field names and values, syntax
// errors, and the hints for empty results.
func TestLogsPageQueryCompletionAndErrors(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := startLogs(t).URL() + "/"
	ingestLines(t, base, lineAgo(time.Minute, "info", "one", `,"service":"pay","to whom":"Kim, J."`),
		lineAgo(2*time.Minute, "info", "two", `,"service":"chat"`))
	p := newTab(t, browser, "minji", base)
	p.waitForLines("one", "two")
	p.waitFor("the fields", "fields.length > 0")
	choose := func(typed, want string) {
		t.Helper()
		p.do(chromedp.SendKeys(chromedp.CSS("#query"), typed))
		p.waitFor("the suggestion "+want, "$('suggestions').firstChild?.firstChild.textContent === "+quoted(want))
		p.runJS("moveActiveSuggestion(1)")
		p.do(enter)
	}
	choose("serv", "service")
	choose("p", "pay")
	choose("who", "to whom")
	choose("ki", "Kim, J.")
	p.waitFor("the completed query", "$('query').value === 'service:pay \"to whom\":=\"Kim, J.\" '")
	p.do(enter)
	p.waitForLines("one")

	p.submitQuery(`"ONE" OR (two NOT chat)`)
	p.waitForLines("one")
	p.waitFor("the highlighted word",
		"[...document.querySelectorAll('#rows mark')].map((m) => m.textContent).join() === 'one'")
	p.submitQuery("service:pay OR")
	p.waitFor("the syntax error",
		"$('error').textContent === 'Unexpected end of the query; want a word or a quoted phrase' && $('query').ariaInvalid === 'true'")
	p.screenshot("wrong")
	p.submitQuery("service:none")
	p.waitFor("the advice",
		"$('end').textContent === 'No lines found. Searched for the text \"none\" in the field service.' && $('error').textContent === ''")
	ingestLines(t, base, lineAgo(50*time.Hour, "info", "old", `,"service":"none"`))
	p.do(chromedp.Navigate(base + "?q=service:none&from=-1h"))
	p.waitFor("the hint about an older match", "$('end').textContent.includes('The most recent match is from')")
	p.do(chromedp.Click(chromedp.CSS("#end button")))
	p.waitForLines("old")
}

// TestLogsPageScrollsAndZooms checks that scrolling down loads each older line once, and that
// dragging over the chart zooms in.
func TestLogsPageScrollsAndZooms(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := startLogs(t).URL() + "/"
	const count = 350
	var lines, want []string
	for i := range count {
		lines = append(lines, lineAgo(time.Duration(i+1)*10*time.Second, "info", fmt.Sprint("line ", i), ""))
		want = append(want, fmt.Sprint("line ", i))
	}
	ingestLines(t, base, lines...)
	p := newTab(t, browser, "minji", base+"?from=-24h")
	p.waitFor("the first page of lines",
		"document.querySelectorAll('#rows > li').length >= 100 && !$('results').hasAttribute('aria-busy')")
	const scrollAndCountJS = "(scrollTo(0, document.body.scrollHeight), document.querySelectorAll('#rows > li').length >= %d)"
	p.waitFor("all lines after scrolling down", fmt.Sprintf(scrollAndCountJS, count))
	if diff := cmp.Diff(want, eval[[]string](p, linesJS)); diff != "" {
		t.Errorf("lines mismatch (-want +got):\n%s", diff)
	}
	p.runJS("scrollTo(0, 0)")
	box := eval[[]float64](p,
		"(({ x, y, width, height }) => [x, y, width, height])($('histogram').getBoundingClientRect())")
	mouse := func(kind input.DispatchMouseEventType, fraction float64) {
		devTools(p, input.DispatchMouseEvent, input.DispatchMouseEventParams{
			Type: kind, X: box[0] + box[2]*fraction, Y: box[1] + box[3]/2, Button: input.MouseButtonLeft, ClickCount: 1,
		})
	}
	mouse(input.DispatchMouseEventTypeMousePressed, .9)
	mouse(input.DispatchMouseEventTypeMouseMoved, .99)
	p.waitFor("the line count of the dragged range", "/: \\d+ lines$/.test($('caption').textContent)")
	p.screenshot("drag")
	mouse(input.DispatchMouseEventTypeMouseReleased, .99)
	p.waitFor("a narrower time range",
		"new URLSearchParams(location.search).get('to') && chart.to - chart.from < 4 * hour")
	p.do(chromedp.Click(chromedp.CSS("#zoom-out")))
	p.waitFor("a wider time range", "chart.to - chart.from > 4 * hour")
}

// TestLogsPageLiveTail checks that the page holds back new lines while a line is expanded, and that
// no line is silently lost during a pause or a restart of the service.
func TestLogsPageLiveTail(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	front, program, dir := newRelay(t), "logs", t.TempDir()
	service := start(t, program, "DATA_DIR="+dir)
	front.forwardTo(service.Addr)
	base := front.url() + "/"
	ingestLines(t, base, lineAgo(time.Minute, "info", "before", ""))
	p := newTab(t, browser, "minji", base)
	p.waitForLines("before")
	p.runJS("document.querySelector('#rows summary').click()")
	ingestLines(t, base, lineAgo(0, "info", "one", ""))
	p.waitFor("the notice about a new line",
		"$('new-lines').textContent === '1 line arrived ↑' && !$('new-lines').hidden")
	p.screenshot("held")
	p.do(chromedp.Click(chromedp.CSS("#new-lines")))
	p.waitForLines("one", "before")
	p.runJS("document.querySelector('#rows details[open] summary').click()")

	p.do(chromedp.Click(chromedp.CSS("#live")))
	p.waitFor("a pause", "$('live').ariaPressed === 'false'")
	ingestLines(t, base, lineAgo(0, "info", "two", ""))
	p.do(chromedp.Click(chromedp.CSS("#live")))
	p.waitForLines("two", "one", "before")

	service.End(t)
	front.forwardTo("")
	service = start(t, program, "DATA_DIR="+dir)
	front.forwardTo(service.Addr)
	ingestLines(t, base, lineAgo(0, "info", "three", ""))
	p.waitFor("the missed line, or a gap marker", linesJS+"[0] === 'three' || document.querySelector('.gap')")
	service.End(t)
}

// TestLogsPageReportsDamagedSplit checks that the page names an unreadable file, and still shows
// the other lines.
func TestLogsPageReportsDamagedSplit(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	program, dir := "logs", t.TempDir()
	service := start(t, program, "DATA_DIR="+dir)
	base := service.URL() + "/"
	ingestLines(t, base, lineAgo(time.Minute, "info", "in a file", ""))
	service.Client(t).Post("/admin/compact", nil).Want(200)
	service.End(t)
	splits, err := filepath.Glob(filepath.Join(dir, "lines", "splits", "*"))
	if err != nil || len(splits) != 1 {
		t.Fatalf("the splits are %q, %v, want one", splits, err)
	}
	info, err := os.Stat(splits[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(splits[0], make([]byte, info.Size()), 0o644); err != nil {
		t.Fatal(err)
	}
	service = start(t, program, "DATA_DIR="+dir)
	base = service.URL() + "/"
	ingestLines(t, base, lineAgo(0, "info", "in memory", ""))
	p := newTab(t, browser, "minji", base)
	p.waitForLines("in memory")
	p.waitFor("the name of the file", "$('partial').textContent.includes("+quoted(filepath.Base(splits[0]))+")")
	p.screenshot("partial")
	service.End(t)
}

// TestLogsPageLayoutAndContrast checks contrast and overflow, in the light and the dark color
// scheme and at two widths.
func TestLogsPageLayoutAndContrast(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	base := startLogs(t).URL() + "/"
	var lines []string
	for i := range 400 {
		level := []string{"info", "info", "debug", "info", "warn", "info", "info", "error", "info", ""}[i%10]
		msg := []string{"request", "connection refused by the peer, trying again", "동네 지도를 다시 만들었어요"}[i%3]
		service := []string{"chat", "pay", "auth"}[i%3]
		status := 200 + i%2*300
		fields := fmt.Sprintf(
			`,"service":%q,"path":"/rooms/{room}/messages","status":%d,"trace_id":"%032x","long":%q`,
			service, status, i, strings.Repeat("word", 60))
		lines = append(lines, lineAgo(time.Duration(i*i)*20*time.Millisecond, level, msg, fields))
	}
	ingestLines(t, base, lines...)
	p := newTab(t, browser, "minji", base+"?from=-1h")
	p.waitFor("the lines",
		"document.querySelectorAll('#rows > li').length >= 100 && document.querySelector('#fields details[open] button')")
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		p.waitFor("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		for _, width := range []int64{1280, 400} {
			p.do(chromedp.EmulateViewport(width, 800))
			// Check the page as it is, with a line expanded, and with the help open.
			for _, step := range []string{
				"true", "document.querySelector('#rows summary').click()", "$('help').showPopover()",
			} {
				p.runJS(step)
				p.screenshot(fmt.Sprintf("%s-%d-%d", scheme, width, len(step)))
				for _, lowContrast := range eval[[]string](p, lowContrastJS) {
					t.Errorf("%s, %d px: low contrast: %s", scheme, width, lowContrast)
				}
				if pageWidth := eval[int64](p, "document.documentElement.scrollWidth"); pageWidth > width {
					t.Errorf("%s: %d px wide on a screen of %d", scheme, pageWidth, width)
				}
			}
			p.runJS("$('help').hidePopover(), document.querySelector('#rows summary').click()")
		}
	}
}

// TestLogsBehindGateway checks that the page shows the system's own logs live, and finds the lines
// of all services for one request's trace.
func TestLogsBehindGateway(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sys := startSystem(t, "logs", "chat")
	p := sys.visit(t, browser, "admin", "/logs/")
	p.waitFor("lines of several services",
		"new Set([...document.querySelectorAll('#rows .service')].map((s) => s.textContent)).size > 1")
	// The demo users' requests are in the log too, but none of them uses this route.
	p.fetchText("/chat/rooms/nowhere")
	p.waitFor("the request, live",
		"[...document.querySelectorAll('#rows .content')].some((row) => row.textContent.includes('GET /rooms/{room}'))")
	p.screenshot("live")
	traceID := eval[string](p,
		`[...document.querySelectorAll('#rows .content')].find((row) => row.textContent.includes('GET /rooms/{room}')).textContent.match(/trace_id=([0-9a-f]{32})/)[1]`)
	p.waitFor("the gateway's line for the request, which arrives separately",
		"[...document.querySelectorAll('#rows .content')].filter((row) => row.textContent.includes("+
			quoted(traceID)+")).length >= 2")
	p.do(chromedp.Navigate(sys.base + "/logs/?" + url.Values{"q": {"trace_id:" + traceID}}.Encode()))
	p.waitFor("the gateway and chat in one trace",
		"['chat', 'gateway'].every((name) => [...document.querySelectorAll('#rows .service')].some((s) => s.textContent === name))")
	p.screenshot("trace")
	sys.End(t)
}
