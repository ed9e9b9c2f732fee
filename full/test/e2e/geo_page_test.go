package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/charset"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// startGeo starts geo without a dataset, and returns the URL of its page.
func startGeo(t *testing.T) (base string) {
	t.Helper()
	// With SOURCE, a demo does not build the sample country at its start.
	return start(t, "geo", "SOURCE="+t.TempDir()).URL() + "/"
}

// generateSmallCountry returns GeoJSON for a synthetic country with 80 neighborhoods.
func generateSmallCountry(t *testing.T) string {
	t.Helper()
	return runIn(t, root, nil, servetest.Program(t, "dongne/full/geo"), "generate", "-regions", "80",
		"-buildings", "2000")
}

// uploadDataset uploads a dataset that is valid from the given date, and waits until it is active.
func uploadDataset(t *testing.T, base, geoJSON, validFrom string) {
	t.Helper()
	path := "datasets?activate=true&force=true&valid_from=" + validFrom
	servetest.NewClient(t, base).Post(path, geoJSON, "Content-Type", "application/geo+json").Want(202)
	testwait.Eventually(t, "the dataset from "+validFrom+" is active", func() bool {
		type datasets struct {
			Timeline []struct {
				From string `json:"valid_from"`
			}
			Runs []struct{ State, Error string }
		}
		sets := getJSON[datasets](t, base+"datasets")
		if len(sets.Runs) > 0 && sets.Runs[0].Error != "" {
			t.Fatalf("the dataset's build failed: %+v", sets.Runs)
		}
		for _, entry := range sets.Timeline {
			if entry.From == validFrom {
				return true
			}
		}
		return false
	})
}

// mapReadyJS is true once the map has stopped moving and has drawn all visible tiles.
// On a narrow screen, the panel's content resizes the map, and the canvas follows one frame later.
const mapReadyJS = "dataset && !animation && !pendingFrame && " +
	"map.height === Math.round(map.clientHeight * pixelRatio) && " +
	"tilesInView().every((tile) => tile.image && tile.theme === theme)"

// pressKey presses and releases a key.
func (p *tab) pressKey(key string) {
	p.t.Helper()
	for _, kind := range []input.DispatchKeyEventType{
		input.DispatchKeyEventTypeRawKeyDown, input.DispatchKeyEventTypeKeyUp,
	} {
		devTools(p, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kind, Key: key})
	}
}

// drag drags the mouse horizontally through the given positions, which are fractions of the map's
// width. With a single position, it is a click.
func (p *tab) drag(fractions ...float64) {
	p.t.Helper()
	box := eval[struct{ X, Y, Width, Height float64 }](p,
		"(({ x, y, width, height }) => ({ x, y, width, height }))(map.getBoundingClientRect())")
	mouse := func(kind input.DispatchMouseEventType, fraction float64) {
		devTools(p, input.DispatchMouseEvent, input.DispatchMouseEventParams{
			Type:       kind,
			X:          box.X + box.Width*fraction,
			Y:          box.Y + box.Height/2,
			Button:     input.MouseButtonLeft,
			ClickCount: 1,
		})
	}
	mouse(input.DispatchMouseEventTypeMousePressed, fractions[0])
	for _, fraction := range fractions[1:] {
		mouse(input.DispatchMouseEventTypeMouseMoved, fraction)
	}
	mouse(input.DispatchMouseEventTypeMouseReleased, fractions[len(fractions)-1])
}

// pinch touches the map with two fingers, and then lifts them. The arguments are the successive
// distances between the fingers, in pixels.
func (p *tab) pinch(distances ...float64) {
	p.t.Helper()
	middle := eval[[]float64](p,
		"(({ x, y, width, height }) => [x + width / 2, y + height / 2])(map.getBoundingClientRect())")
	touch := func(kind input.DispatchTouchEventType, points ...*input.TouchPoint) {
		devTools(p, input.DispatchTouchEvent, input.DispatchTouchEventParams{
			Type: kind, TouchPoints: append([]*input.TouchPoint{}, points...),
		})
	}
	for i, distance := range distances {
		kind := input.DispatchTouchEventTypeTouchMove
		if i == 0 {
			kind = input.DispatchTouchEventTypeTouchStart
		}
		first, second := 1.0, 2.0
		touch(kind, &input.TouchPoint{X: middle[0] - distance/2, Y: middle[1], ID: &first},
			&input.TouchPoint{X: middle[0] + distance/2, Y: middle[1], ID: &second})
	}
	touch(input.DispatchTouchEventTypeTouchEnd)
}

// headingJS evaluates to the name of the region that the side panel shows.
const headingJS = "document.querySelector('#place h2')?.textContent"

// TestGeoPageSelectsAndSearchesRegions starts with an empty service and builds the sample country.
// It then selects a region, visits a neighbor, goes back, and searches by name.
func TestGeoPageDeclaresAnEncoding(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	file := filepath.Join(t.TempDir(), "borders.csv")
	// The name is 새빛동 in CP949.
	table := "code,name,WKT\n1,\xbb\xf5\xba\xfb\xb5\xbf,\"POLYGON((1 1,2 1,2 2,1 2,1 1))\"\n"
	testcheck.NoError(t, os.WriteFile(file, []byte(table), 0o600))
	p := newTab(t, newBrowser(t), "minji", base)
	p.waitForText("There is no map data yet.")
	p.do(chromedp.Click(chromedp.CSS("#place .main-button")))
	upload := func() {
		p.waitFor("the upload form", "document.querySelector('#data [type=file]')")
		p.do(chromedp.SetUploadFiles(chromedp.CSS("#data [type=file]"), []string{file}))
	}
	upload()
	p.waitForTextIn("#data", "Choose the Encoding above")
	p.checkBothWidths("encoding")

	p.setField("#data select", "cp949")
	upload()
	p.waitForTextIn("#data", "1 region")
	p.pressIn("#data", "Activate")
	p.waitFor("the active dataset", "document.querySelector('#data .badge')")
	servetest.NewClient(t, base).Get("lookup?lon=1.5&lat=1.5").WantText(`"새빛동"`)

	for _, name := range eval[[]string](p, "encodings") {
		if _, err := charset.Parse(name); err != nil {
			t.Errorf("the page offers %s: %v", name, err)
		}
	}
}

func TestGeoPageSelectsAndSearchesRegions(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", startGeo(t))
	p.waitFor("the notice that there is no data", "$('place').textContent.startsWith('There is no map data yet.')")
	p.screenshot("empty")
	p.do(chromedp.Click(chromedp.CSS("#place .main-button")), chromedp.Click(chromedp.CSS("#data .main-button")))
	p.waitFor("progress", "document.querySelector('#data progress') || dataset")
	p.screenshot("building")
	p.waitFor("the sample country", mapReadyJS+" && document.querySelector('#data .badge')")
	p.screenshot("data")
	const nullSignalJS = `(async () => {
		const real = fetch;
		window.fetch = (path, options) => (path === 'upload' ? options : real(path, options));
		const { signal } = await sendRequest('POST', 'upload', { signal: null });
		window.fetch = real;
		return signal === null;
	})()`
	if !eval[bool](p, nullSignalJS) {
		t.Error("a request with a null signal, such as an upload, has a timeout")
	}

	p.press("to-place")
	p.runJS("zoomBy(2.5)")
	p.waitFor("the zoomed-in map", mapReadyJS+" && selectableLayer().name === 'neighbourhood'")
	name := eval[string](p, "regionAt(map.clientWidth / 2, map.clientHeight / 2).name")
	p.drag(.5)
	p.waitFor("the region in the center", headingJS+" === "+quoted(name)+" && highlights.length > 1 && "+mapReadyJS)
	p.screenshot("chosen")
	p.do(chromedp.Click(chromedp.CSS("#place .rows button")))
	p.waitFor("a neighbor", headingJS+" === selectedLabel?.name && selectedLabel.name !== "+
		quoted(name)+" && "+mapReadyJS)
	p.waitFor("the first region among the neighbors",
		"[...document.querySelectorAll('#place .rows button')].some((b) => b.firstChild.textContent === "+quoted(name)+")")
	p.runJS("history.back()")
	p.waitFor("the first region again", headingJS+" === "+quoted(name))

	// Insert the whole name at once. If it were typed slowly, the suggestions for its first letter
	// could appear first.
	eval[bool](p, "$('query').focus(), document.execCommand('insertText', false, "+quoted(name)+")")
	p.waitFor("the region among the suggestions",
		"[...$('suggestions').querySelectorAll('button')].some((b) => b.firstChild.textContent === "+
			quoted(name)+")")
	p.screenshot("suggestions")
	p.pressKey("ArrowDown")
	p.waitFor("the first suggestion highlighted on the map",
		"document.activeElement === $('suggestions').querySelector('button') && hovered?.id")
	p.do(enter)
	p.waitFor("a place of that name",
		headingJS+".includes("+quoted(name)+") && $('suggestions').hidden && "+mapReadyJS)
	p.checkConsole()
}

// TestGeoPagePansAndZooms moves the map by keyboard, mouse and touch, and checks that its URL
// restores the view.
func TestGeoPagePansAndZooms(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	uploadDataset(t, base, generateSmallCountry(t), "2026-01-01")
	p := newTab(t, newBrowser(t), "minji", base)
	p.waitFor("the entire country", mapReadyJS)
	p.runJS("map.focus()")
	for range 3 {
		p.pressKey("+")
	}
	p.waitFor("the zoomed-in map", mapReadyJS+" && view.z > zoomToFit(dataset.box) + 2.9")
	x := eval[float64](p, "view.x")
	p.pressKey("ArrowRight")
	p.waitFor("the map panned east", fmt.Sprintf("%s && view.x > %g", mapReadyJS, x))
	p.pressKey("Enter")
	p.waitFor("the details of the center point",
		"pin && pinLookup && ("+headingJS+" || $('overview').textContent.startsWith('This point'))")
	p.screenshot("keys")
	p.pressKey("Escape")
	p.waitFor("the selection cleared", "!selectedLabel && !pin && !route.region")

	x = eval[float64](p, "view.x")
	p.drag(.6, .5, .4)
	p.waitFor("the map panned farther east", fmt.Sprintf("%s && view.x > %g && !pin", mapReadyJS, x))
	z := eval[float64](p, "view.z")
	p.pinch(100, 150, 200)
	p.waitFor("the map at twice the scale",
		fmt.Sprintf("%s && Math.abs(view.z - %g - 1) < .1 && !pin", mapReadyJS, z))
	p.waitFor("the position in the URL", "Math.abs(location.hash.split('/')[2] - unproject(view).lon) < 1e-4")
	viewURL := eval[string](p, "location.href")
	p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(viewURL))
	p.waitFor("the restored view", mapReadyJS+" && location.href === "+quoted(viewURL))
	p.runJS("map.focus()")
	p.pressKey("0")
	p.waitFor("the entire country again", mapReadyJS+" && Math.abs(view.z - zoomToFit(dataset.box)) < .01")
	p.checkConsole()
}

// TestGeoPageShowsDatasetChanges renames one region and removes another. The page must list both
// changes, and be able to show the earlier dataset.
func TestGeoPageShowsDatasetChanges(t *testing.T) {
	t.Parallel()
	base, country := startGeo(t), generateSmallCountry(t)
	uploadDataset(t, base, country, "2026-01-01")
	var lines []string
	for line := range strings.Lines(country) {
		if !strings.Contains(line, `"id":"r0002"`) {
			lines = append(lines, strings.Replace(line, `"name":"새빛동"`, `"name":"헌빛동"`, 1))
		}
	}
	uploadDataset(t, base, strings.Join(lines, ""), "2026-02-01")
	p := newTab(t, newBrowser(t), "minji", base+"?part=data")
	const buttonJS = "[...document.querySelectorAll('#data .tools button')].find((b) => b.textContent === '%s')"
	p.waitFor("the datasets", fmt.Sprintf(buttonJS, "Changes"))
	eval[bool](p, fmt.Sprintf(buttonJS, "Changes")+".click(), true")
	p.waitFor("the renamed region",
		"[...document.querySelectorAll('#data details[open] .rows button')].some((b) => b.textContent.startsWith('헌빛동새빛동 → 헌빛동'))")
	p.waitFor("the removed region",
		"document.querySelector('#data details[open] .removed') && highlights.length >= 2 && "+mapReadyJS)
	p.screenshot("changes")
	eval[bool](p, fmt.Sprintf(buttonJS, "Show")+".click(), true")
	p.waitFor("the earlier dataset",
		"route.at === '2026-01-01' && dataset.at === route.at && $('day').value === route.at && "+mapReadyJS)
	p.press("to-place")
	p.waitFor("the empty side panel", "$('overview')")
	p.do(chromedp.SendKeys(chromedp.CSS("#query"), "새빛동"), enter)
	p.waitFor("the old name", headingJS+"?.startsWith('새빛동')")

	p.setLanguage("ko-KR")
	p.do(chromedp.Reload())
	p.waitFor("Korean",
		"document.documentElement.lang === 'ko' && $('place').querySelector('h3')?.textContent === '이웃 지역' && "+mapReadyJS)
	p.screenshot("korean")
	p.press("to-data")
	p.waitFor("the datasets", fmt.Sprintf(buttonJS, "변경 사항"))
	if !eval[bool](p, allTranslatedJS) {
		t.Error("a string lacks its English or Korean translation")
	}
	p.screenshot("korean-data")
	p.checkConsole()
}

// overlappingLabelsJS lists the map labels that overlap other labels. If the map has no labels at
// all, the list contains a message that says so.
const overlappingLabelsJS = `(() => {
	const all = dataset.layers.flatMap(({ labelsByParent, style }) => [...labelsByParent.values()].flat().filter((label) => label.opacity)
		.map(({ name, x, y, widthPx: width }) => ({ name, x: x * worldSizePx(), y: y * worldSizePx(), width, height: style.label.sizePx })));
	const overlap = (a, b) => a !== b && Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
	return all.length ? all.filter((a) => all.some((b) => overlap(a, b))).map(({ name }) => name) : ['there are no labels'];
})()`

// TestGeoPageLayoutAndContrast checks contrast, overflow and overlapping labels, in light and dark
// and at two widths.
func TestGeoPageLayoutAndContrast(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	uploadDataset(t, base, generateSmallCountry(t), "2026-01-01")
	p := newTab(t, newBrowser(t), "minji", base)
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		for _, width := range []int64{1200, 400} {
			p.do(chromedp.EmulateViewport(width, 800))
			for part, address := range map[string]string{
				"whole": "", "chosen": "?region=r0003&layer=neighbourhood", "data": "?part=data",
			} {
				p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(base+address))
				const panelJS = "document.querySelector(route.region ? '#place h2' : route.part ? '#data .badge' : '#overview')"
				p.waitFor("the page", mapReadyJS+" && "+panelJS)
				p.screenshot(fmt.Sprintf("%s-%d-%s", scheme, width, part))
				for _, lowContrast := range eval[[]string](p, lowContrastJS) {
					t.Errorf("%s, %d px: low contrast: %s", scheme, width, lowContrast)
				}
				// Labels overlap while they fade, so read them at a moment when the map is at rest.
				p.waitFor("the labels", mapReadyJS+" && (window.overlapping = "+overlappingLabelsJS+")")
				if overlapping := eval[[]string](p, "window.overlapping"); len(overlapping) > 0 {
					t.Errorf("%s, %d px: these map labels overlap: %q", part, width, overlapping)
				}
				if pageWidth := eval[int64](p, "document.documentElement.scrollWidth"); pageWidth > width {
					t.Errorf("%s, %s: %d px wide on a screen of %d", part, scheme, pageWidth, width)
				}
			}
		}
	}
}
