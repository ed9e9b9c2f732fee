package e2e

import (
	"fmt"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// startGeo starts one geo without land, and returns the address of its page.
func startGeo(t *testing.T) (base string) {
	t.Helper()
	return start(t, "geo").URL() + "/"
}

// smallLand makes up a country of 80 neighbourhoods.
func smallLand(t *testing.T) string {
	t.Helper()
	return in(t, root, nil, servetest.Program(t, "dongne/geo"), "generate", "-regions", "80", "-buildings", "2000")
}

// putLand lets geo build a data set that holds from a day on, and waits until it is in force.
func putLand(t *testing.T, base, land, from string) {
	t.Helper()
	path := "datasets?activate=true&force=true&valid_from=" + from
	servetest.NewClient(t, base).Post(path, land, "Content-Type", "application/geo+json").Want(202)
	testwait.Eventually(t, "the data set from "+from+" on is in force", func() bool {
		type datasets struct {
			Timeline []struct {
				From string `json:"valid_from"`
			}
			Runs []struct{ State, Error string }
		}
		sets := getJSON[datasets](t, base+"datasets")
		if len(sets.Runs) > 0 && sets.Runs[0].Error != "" {
			t.Fatalf("%+v", sets.Runs)
		}
		for _, entry := range sets.Timeline {
			if entry.From == from {
				return true
			}
		}
		return false
	})
}

// mapJS is true when the map shows all there is, and stands still.
const mapJS = "land && !movement && !frame && tilesInView().every((tile) => tile.image && tile.theme === theme)"

// key presses and releases a key.
func (p *tab) key(key string) {
	p.t.Helper()
	for _, kind := range []input.DispatchKeyEventType{input.DispatchKeyEventTypeRawKeyDown, input.DispatchKeyEventTypeKeyUp} {
		call(p, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kind, Key: key})
	}
}

// drag presses the mouse at the first of these shares of the map's width, moves it over the others, and releases it at the last.
func (p *tab) drag(shares ...float64) {
	p.t.Helper()
	box := eval[[]float64](p, "(({ x, y, width, height }) => [x, y, width, height])(map.getBoundingClientRect())")
	mouse := func(kind input.DispatchMouseEventType, share float64) {
		call(p, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: kind, X: box[0] + box[2]*share, Y: box[1] + box[3]/2,
			Button: input.MouseButtonLeft, ClickCount: 1})
	}
	mouse(input.DispatchMouseEventTypeMousePressed, shares[0])
	for _, share := range shares[1:] {
		mouse(input.DispatchMouseEventTypeMouseMoved, share)
	}
	mouse(input.DispatchMouseEventTypeMouseReleased, shares[len(shares)-1])
}

// pinch puts two fingers on the map, as far apart as the first of these lengths in px, moves them to the others, and lifts them.
func (p *tab) pinch(lengths ...float64) {
	p.t.Helper()
	middle := eval[[]float64](p, "(({ x, y, width, height }) => [x + width / 2, y + height / 2])(map.getBoundingClientRect())")
	touch := func(kind input.DispatchTouchEventType, points ...*input.TouchPoint) {
		call(p, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: kind, TouchPoints: append([]*input.TouchPoint{}, points...)})
	}
	for i, length := range lengths {
		kind := input.DispatchTouchEventTypeTouchMove
		if i == 0 {
			kind = input.DispatchTouchEventTypeTouchStart
		}
		first, second := 1.0, 2.0
		touch(kind, &input.TouchPoint{X: middle[0] - length/2, Y: middle[1], ID: &first}, &input.TouchPoint{X: middle[0] + length/2, Y: middle[1], ID: &second})
	}
	touch(input.DispatchTouchEventTypeTouchEnd)
}

// headingJS is the name of the region that the panel tells of.
const headingJS = "document.querySelector('#place h2')?.textContent"

// TestGeo: from an empty service over a made-up country to one neighbourhood, what is around it, and back.
func TestGeo(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", startGeo(t))
	p.until("no land", "$('place').textContent.startsWith('There is no map data yet.')")
	p.save("empty")
	p.do(chromedp.Click(chromedp.CSS("#place .main-button")), chromedp.Click(chromedp.CSS("#data .main-button")))
	p.until("progress", "document.querySelector('#data progress') || land")
	p.save("building")
	p.until("the land", mapJS+" && document.querySelector('#data .badge')")
	p.save("data")
	const nullSignalJS = `(() => {
		const real = fetch;
		window.fetch = (path, options) => options.signal === null;
		try { return sendRequest('POST', 'datasets', { signal: null }); } finally { window.fetch = real; }
	})()`
	if !eval[bool](p, nullSignalJS) {
		t.Error("a request with a null signal, such as an upload, has a timeout")
	}

	p.press("to-place")
	eval[bool](p, "zoomBy(2.5), true")
	p.until("a closer look", mapJS+" && focus().name === 'neighbourhood'")
	name := eval[string](p, "regionAt(map.clientWidth / 2, map.clientHeight / 2).name")
	p.drag(.5)
	p.until("what is in the middle", headingJS+" === "+quoted(name)+" && marks.length > 1 && "+mapJS)
	p.save("chosen")
	p.do(chromedp.Click(chromedp.CSS("#place .rows button")))
	p.until("a neighbour", headingJS+" === chosen?.name && chosen.name !== "+quoted(name)+" && "+mapJS)
	p.until("the first one next to it", "[...document.querySelectorAll('#place .rows button')].some((b) => b.firstChild.textContent === "+quoted(name)+")")
	eval[bool](p, "history.back(), true")
	p.until("the first one again", headingJS+" === "+quoted(name))

	// If the name were typed slowly, the suggestions for its first letter could appear first.
	eval[bool](p, "$('query').focus(), document.execCommand('insertText', false, "+quoted(name)+")")
	p.until("its name", "[...$('suggestions').querySelectorAll('button')].some((b) => b.firstChild.textContent === "+quoted(name)+")")
	p.save("suggestions")
	p.key("ArrowDown")
	p.until("the first one marked on the map", "document.activeElement === $('suggestions').querySelector('button') && hovered?.id")
	p.do(enter)
	p.until("a place of that name", headingJS+".includes("+quoted(name)+") && $('suggestions').hidden && "+mapJS)
	p.untroubled()
}

// TestGeoMoves: the map is moved with keys and with the mouse, and comes back where it was.
func TestGeoMoves(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	putLand(t, base, smallLand(t), "2026-01-01")
	p := newTab(t, newBrowser(t), "minji", base)
	p.until("all of it", mapJS)
	eval[bool](p, "map.focus(), true")
	for range 3 {
		p.key("+")
	}
	p.until("it closer", mapJS+" && view.z > zoomFor(land.box) + 2.9")
	x := eval[float64](p, "view.x")
	p.key("ArrowRight")
	p.until("what is east", fmt.Sprintf("%s && view.x > %g", mapJS, x))
	p.key("Enter")
	p.until("what is said of the middle", "pin && around && ("+headingJS+" || $('nothing').textContent.startsWith('This point'))")
	p.save("keys")
	p.key("Escape")
	p.until("nothing chosen", "!chosen && !pin && !asked.region")

	x = eval[float64](p, "view.x")
	p.drag(.6, .5, .4)
	p.until("what is farther east", fmt.Sprintf("%s && view.x > %g && !pin", mapJS, x))
	z := eval[float64](p, "view.z")
	p.pinch(100, 150, 200)
	p.until("twice as large", fmt.Sprintf("%s && Math.abs(view.z - %g - 1) < .1 && !pin", mapJS, z))
	p.until("where that is in the address", "Math.abs(location.hash.split('/')[2] - lonLatOf(view).lon) < 1e-4")
	at := eval[string](p, "location.href")
	p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(at))
	p.until("the same", mapJS+" && location.href === "+quoted(at))
	eval[bool](p, "map.focus(), true")
	p.key("0")
	p.until("all of it again", mapJS+" && Math.abs(view.z - zoomFor(land.box)) < .01")
	p.untroubled()
}

// TestGeoChanges: a neighbourhood got another name and another one is gone; both are shown, and so is the land as it was.
func TestGeoChanges(t *testing.T) {
	t.Parallel()
	base, land := startGeo(t), smallLand(t)
	putLand(t, base, land, "2026-01-01")
	var lines []string
	for line := range strings.Lines(land) {
		if !strings.Contains(line, `"id":"r0002"`) {
			lines = append(lines, strings.Replace(line, `"name":"새빛동"`, `"name":"헌빛동"`, 1))
		}
	}
	putLand(t, base, strings.Join(lines, ""), "2026-02-01")
	p := newTab(t, newBrowser(t), "minji", base+"?part=data")
	const buttonJS = "[...document.querySelectorAll('#data .tools button')].find((b) => b.textContent === '%s')"
	p.until("the data sets", fmt.Sprintf(buttonJS, "Changes"))
	eval[bool](p, fmt.Sprintf(buttonJS, "Changes")+".click(), true")
	p.until("a name that is another", "[...document.querySelectorAll('#data details[open] .rows button')].some((b) => b.textContent.startsWith('헌빛동새빛동 → 헌빛동'))")
	p.until("one that is gone", "document.querySelector('#data details[open] .removed') && marks.length >= 2 && "+mapJS)
	p.save("changes")
	eval[bool](p, fmt.Sprintf(buttonJS, "Show")+".click(), true")
	p.until("the land as it was", "asked.at === '2026-01-01' && land.at === asked.at && $('day').value === asked.at && "+mapJS)
	p.press("to-place")
	p.until("what is said", "$('nothing')")
	p.do(chromedp.SendKeys(chromedp.CSS("#query"), "새빛동"), enter)
	p.until("the old name", headingJS+"?.startsWith('새빛동')")

	p.speak("ko-KR")
	p.do(chromedp.Reload())
	p.until("Korean", "document.documentElement.lang === 'ko' && $('place').querySelector('h3')?.textContent === '이웃 지역' && "+mapJS)
	p.save("korean")
	p.press("to-data")
	p.until("the data sets", fmt.Sprintf(buttonJS, "변경 사항"))
	if !eval[bool](p, "Object.values(words).every((both) => both.length === 2 && both.every(Boolean))") {
		t.Error("a text is not in both languages")
	}
	p.save("korean-data")
	p.untroubled()
}

// crowdedJS lists the names on the map that lie on others, or says that there are none at all.
const crowdedJS = `(() => {
	const all = land.layers.flatMap(({ names, style }) => [...names.values()].flat().filter((name) => name.seen)
		.map(({ name, x, y, width }) => ({ name, x: x * across(), y: y * across(), width, high: style.letters })));
	const on = (a, b) => a !== b && Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.high + b.high) / 2;
	return all.length ? all.filter((a) => all.some((b) => on(a, b))).map(({ name }) => name) : ['no name at all'];
})()`

// TestGeoLooks: light and dark, wide and narrow; all text stands out from what is behind it, and names on the map keep apart.
func TestGeoLooks(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	putLand(t, base, smallLand(t), "2026-01-01")
	p := newTab(t, newBrowser(t), "minji", base)
	for _, scheme := range []string{"light", "dark"} {
		p.prefer(scheme)
		for _, width := range []int64{1200, 400} {
			p.do(chromedp.EmulateViewport(width, 800))
			for part, address := range map[string]string{"whole": "", "chosen": "?region=r0003&layer=neighbourhood", "data": "?part=data"} {
				p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(base+address))
				p.until("it", mapJS+" && document.querySelector(asked.region ? '#place h2' : asked.part ? '#data .badge' : '#nothing')")
				p.save(fmt.Sprintf("%s-%d-%s", scheme, width, part))
				for _, faint := range eval[[]string](p, faintJS) {
					t.Errorf("%s, %d px: %s", scheme, width, faint)
				}
				if crowded := eval[[]string](p, crowdedJS); len(crowded) > 0 {
					t.Errorf("%s, %d px: names on the map lie on each other: %q", part, width, crowded)
				}
				if wide := eval[int64](p, "document.documentElement.scrollWidth"); wide > width {
					t.Errorf("%s, %s: %d px wide on a screen of %d", part, scheme, wide, width)
				}
			}
		}
	}
}
