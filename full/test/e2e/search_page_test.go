package e2e

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// startSearch starts search, loads the demo data if demo is set, and returns the URL of its page.
func startSearch(t *testing.T, demo bool) (base string) {
	t.Helper()
	base = start(t, "search", "PATIENCE=10").URL() + "/"
	if demo {
		servetest.NewClient(t, base).Post("demo", nil).Want(200).WantText(`{"loaded":20000,"of":20000}`)
	}
	return base
}

// compose types like a Korean input method, in which each step replaces the text being composed. It
// then waits for the search results.
func (p *tab) compose(steps ...string) {
	p.t.Helper()
	for _, text := range steps {
		end := int64(len([]rune(text)))
		devTools(p, input.ImeSetComposition, input.ImeSetCompositionParams{
			Text: text, SelectionStart: end, SelectionEnd: end,
		})
	}
	p.waitForResults()
}

// commitComposition replaces the text being composed with the final text, and waits for the
// results.
func (p *tab) commitComposition(text string) {
	p.t.Helper()
	devTools(p, input.InsertText, input.InsertTextParams{Text: text})
	p.waitForResults()
}

// waitForResults waits until the page shows the results for the current query.
func (p *tab) waitForResults() {
	p.t.Helper()
	p.waitFor("the search results",
		"criteria.q === $('query').value.trim() && $('results-area').ariaBusy === 'false' && $('error').textContent === ''")
}

// titlesJS lists the titles of the visible listings, from the top.
const titlesJS = "[...document.querySelectorAll('#results h3')].map((h) => h.textContent)"

// TestSearchPageAsYouType loads the demo data into an empty index. It then checks partly typed
// syllables, suggestions, filters, spelling correction and pagination.
func TestSearchPageAsYouType(t *testing.T) {
	t.Parallel()
	base := startSearch(t, false)
	p := newTab(t, newBrowser(t), "minji", base)
	p.waitFor("the offer to load the demo data", "!$('empty').hidden")
	p.screenshot("empty")
	p.do(chromedp.Click(chromedp.CSS("#demo")))
	p.waitFor("listings",
		"document.querySelectorAll('#results > li').length === 20 && $('total').textContent === '20,000 listings'")
	testwait.Eventually(t, "suggestions are available", func() bool {
		return strings.Contains(servetest.NewClient(t, base).Get("suggest?q=%EC%9E%90%EC%A0%84").Body, "자전거")
	})

	p.do(chromedp.Click(chromedp.CSS("#query")))
	p.compose("ㅈ", "자", "잦", "자저", "자전", "자전ㄱ")
	p.waitFor("matches for the half-typed word",
		"document.querySelector('#results mark').textContent.startsWith('자전')")
	p.waitFor("the suggested completion", "[...$('suggestions').children].some((s) => s.textContent === '자전거')")
	p.screenshot("half-typed")
	p.compose("자전거")
	p.commitComposition("자전거")
	if got := eval[string](p, "$('query').value"); got != "자전거" {
		t.Errorf("the query field contains %q, want 자전거", got)
	}
	total := eval[string](p, "$('total').textContent")
	p.runJS("$('query').select()")
	p.commitComposition("ㅈㅈㄱ")
	p.waitFor("matches for the initial consonants", "document.querySelector('#results mark').textContent === '자전거'")

	p.waitFor("suggestions", "$('suggestions').firstChild?.textContent === '자전거'")
	down := input.DispatchKeyEventParams{
		Type: input.DispatchKeyEventTypeRawKeyDown, Key: "ArrowDown", Code: "ArrowDown", WindowsVirtualKeyCode: 40,
	}
	devTools(p, input.DispatchKeyEvent, down)
	p.waitFor("the first suggestion selected",
		"$('query').getAttribute('aria-activedescendant') === 'suggestion-0'")
	p.do(enter)
	p.waitFor("the suggestion in the query field", "$('query').value === '자전거'")
	p.waitFor("the same total as for the typed word", "$('total').textContent === "+quoted(total))

	before := eval[int64](p, "parseInt($('total').textContent.replace(',', ''))")
	p.runJS(
		"[...$('categories').querySelectorAll('button')].find((b) => b.textContent.startsWith('자전거')).click()")
	p.waitFor("only that category",
		"document.querySelector('#categories [aria-pressed=true]') && [...document.querySelectorAll('#results .about')].every((a) => a.textContent.endsWith('자전거'))")
	p.runJS("$('prices').children[3].firstChild.click()")
	p.waitFor("only those prices", fmt.Sprintf(`$('results-area').ariaBusy === 'false' &&
		[...document.querySelectorAll('#results .price')].every(({ textContent: price }) =>
			price.length === '₩50,000'.length || price === '₩100,000') &&
		parseInt($('total').textContent) < %d`, before))
	p.runJS("history.go(-2)")
	p.waitFor("the unfiltered results", "$('total').textContent === "+quoted(total)+
		" && !document.querySelector('#results-area [aria-pressed=true]')")

	p.waitFor("no notice", "$('partial').textContent + $('corrected').textContent === ''")
	p.runJS("$('query').select()")
	p.commitComposition("자젼거")
	p.waitFor("similar words, with a notice",
		"$('corrected').textContent.startsWith('No exact matches') && document.querySelector('#results mark').textContent.startsWith('자전거')")
	guess := eval[string](p, `listingNode({ guess: true, document: { title: 'a', created_at: '2026-01-01' } })
		.querySelector('.about').textContent.split(' · ')[0]`)
	if guess != "similar result" {
		t.Errorf("a guess is labeled %q, want %q", guess, "similar result")
	}
	p.runJS(
		"appendPage({ items: [], coverage: { complete: false, answered: 6, shards_total: 8, doc_share: .714 } })")
	p.waitFor("the notice about partial results",
		"$('partial').textContent === 'Some results may be missing. 2 of 8 shards did not respond, so only 71.4% of the listings were searched.'")
	p.screenshot("notices")
	p.runJS("$('query').select()")
	p.commitComposition("자전거")

	p.do(chromedp.Click(chromedp.CSS("#end button")))
	p.waitFor("the second page", "document.querySelectorAll('#results > li').length === 40")
	const distinctListingsJS = `new Set([...document.querySelectorAll('#results > li')].map((row) => {
		row.querySelector('details').open = true;
		return row.querySelector('dd:last-child')?.textContent ?? row;
	})).size`
	if duplicates := eval[int64](p, "40 - "+distinctListingsJS); duplicates != 0 {
		t.Errorf("%d listings are duplicates, want 0", duplicates)
	}
	p.checkConsole()
}

// TestSearchPageFiltersByPlace searches around a neighborhood, and then only within it.
func TestSearchPageFiltersByPlace(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", startSearch(t, true))
	p.waitFor("the neighborhoods", "$('places').childElementCount === 300")
	p.runJS("$('place').value = '하늘모퉁이동', $('place').dispatchEvent(new Event('change'))")
	p.waitFor("the neighborhood's full name", "$('place').value.startsWith('하늘모퉁이동, ') && $('km').value === '6'")
	p.do(chromedp.SetValue(chromedp.CSS("#sort"), "nearest"))
	p.runJS("$('sort').dispatchEvent(new Event('change'))")
	p.waitFor("the nearest first", `(() => {
		const distances = [...document.querySelectorAll('#results .about')]
			.map((about) => parseFloat(/([\d.]+) km/.exec(about.textContent)[1]));
		return distances.length === 20 &&
			distances.every((km, i) => km <= 6 && (i === 0 || distances[i - 1] <= km));
	})()`)
	p.screenshot("nearest")
	p.runJS("$('km').value = '', $('km').dispatchEvent(new Event('change'))")
	p.waitFor("only listings in that neighborhood",
		"document.querySelector('#results .about') && [...document.querySelectorAll('#results .about')].every((a) => a.textContent.startsWith('하늘모퉁이동'))")

	p.setLanguage("ko-KR")
	p.do(chromedp.EmulateViewport(390, 800), chromedp.Reload())
	p.waitFor("Korean", "document.documentElement.lang === 'ko' && /^물건 [\\d,]+개$/.test($('total').textContent)")
	if !eval[bool](p, allTranslatedJS+" && document.documentElement.scrollWidth <= 390") {
		t.Error("a string lacks a translation, or the page is wider than 390 px")
	}
	p.screenshot("korean")
	p.checkConsole()
}

// TestSearchPageEscapesMarkupAndShowsErrors checks that a listing's fields are shown as text, and
// that an invalid query shows an error and keeps the previous results.
func TestSearchPageEscapesMarkupAndShowsErrors(t *testing.T) {
	t.Parallel()
	base := startSearch(t, false)
	const attack = `<script>hacked = 1</script><img src=x onerror='hacked = 1'> &amp; 자전거`
	listing := fmt.Sprintf(
		`{"id":"<b>","title":%[1]q,"body":%[1]q,"category":%[1]q,"region":%[1]q,"fields":{%[1]q:%[1]q}}`, attack)
	servetest.NewClient(t, base).Post("documents:bulk", listing, "Content-Type", ndjson).Want(200)
	p := newTab(t, newBrowser(t), "minji", base+"?q=%EC%9E%90%EC%A0%84%EA%B1%B0")
	p.waitFor("the listing", "JSON.stringify("+titlesJS+") === JSON.stringify(["+quoted(attack)+"])")
	p.runJS(
		"document.querySelector('#results summary').click(), document.querySelector('#categories button').click()")
	p.waitFor("the expanded listing, filtered by its category",
		"document.querySelector('#categories [aria-pressed=true]') && $('total').textContent === '1 listing'")
	const renderedJS = "Boolean(document.querySelector('#results img, #results script, #categories img')) || " +
		"typeof hacked !== 'undefined'"
	if eval[bool](p, renderedJS) {
		t.Error("the page rendered a listing as HTML")
	}
	p.checkConsole()
	p.runJS("$('query').value = '!!!', $('query').dispatchEvent(new Event('input'))")
	p.waitFor("the query error",
		"$('error').textContent.startsWith('q: ') && $('query').ariaInvalid === 'true' && document.querySelector('#results li')")
}

// TestSearchPageActivatesShardPlan computes a shard plan, checks its map, activates it, and rolls
// it back.
func TestSearchPageActivatesShardPlan(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", startSearch(t, true)+"#shards")
	const mapsLoadedJS = "[...document.querySelectorAll('#maps img')].every((i) => i.complete && i.naturalWidth > 0)"
	p.waitFor("the current shards",
		"document.querySelectorAll('#shard-table tbody tr').length === 8 && document.querySelectorAll('#maps figure').length === 1 && "+mapsLoadedJS)
	p.waitFor("the searches as a count",
		"$('shard-table').querySelectorAll('th')[6].textContent === 'Total searches' && "+
			"/^[0-9,]+$/.test($('shard-table').querySelector('tbody tr').children[6].textContent)")
	p.do(chromedp.Click(chromedp.CSS("#compute")))
	p.waitFor("the new plan next to the current one",
		"document.querySelectorAll('#maps figure').length === 2 && "+mapsLoadedJS)
	const largestLoadJS = "Math.max(...[...picture.matchAll(/load ([0-9.]+)/g)].map((m) => Number(m[1]))).toFixed(2)"
	const mismatchesJS = `Promise.all([...document.querySelectorAll('#maps figure')].map(async (f) => {
		const picture = await (await fetch(f.querySelector('img').src)).text();
		const inMap = ` + largestLoadJS + `;
		const below = f.querySelectorAll('dd')[1].textContent;
		return inMap === below ? '' : 'the map says ' + inMap + ', the table below it ' + below;
	})).then((all) => all.filter(Boolean))`
	for _, mismatch := range eval[[]string](p, mismatchesJS) {
		t.Error("the largest load differs:", mismatch)
	}
	p.screenshot("plan")
	p.do(chromedp.Click(chromedp.CSS("#maps .main-button")))
	p.waitFor("the new plan active",
		"document.querySelectorAll('#shard-table tbody tr').length === 16 && "+mapsLoadedJS)
	p.screenshot("active")
	p.do(chromedp.Click(chromedp.CSS("#maps .tools button")))
	p.waitFor("the previous plan active", "document.querySelectorAll('#shard-table tbody tr').length === 8")
	p.checkConsole()
}

// TestSearchPageLayoutAndContrast checks contrast and overflow, in the light and the dark color
// scheme and at two widths.
func TestSearchPageLayoutAndContrast(t *testing.T) {
	t.Parallel()
	base := startSearch(t, true)
	p := newTab(t, newBrowser(t), "minji", base)
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		p.waitFor("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
		for _, width := range []int64{1280, 400} {
			p.do(chromedp.EmulateViewport(width, 800))
			for part, address := range map[string]string{
				"listings": "?q=%EC%9E%90%EC%A0%84%EA%B1%B0&price=10000..50000", "shards": "#shards",
			} {
				p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(base+address))
				p.waitFor("its content",
					"document.querySelector(location.hash ? '#maps img' : '#results li')?.checkVisibility() && [...document.images].every((i) => i.complete)")
				p.screenshot(fmt.Sprintf("%s-%d-%s", scheme, width, part))
				for _, lowContrast := range eval[[]string](p, lowContrastJS) {
					t.Errorf("%s, %d px: low contrast: %s", scheme, width, lowContrast)
				}
				if pageWidth := eval[int64](p, "document.documentElement.scrollWidth"); pageWidth > width {
					t.Errorf("%s, %s: %d px wide on a screen of %d", part, scheme, pageWidth, width)
				}
			}
		}
	}
}

// TestSearchBehindGateway checks that any logged-in user may search, but that changing the shards
// needs a scope.
func TestSearchBehindGateway(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sys := startSystem(t, "search") // Leave out the market, whose listings would be in the index too.
	admin := sys.visit(t, browser, "admin", "/search/")
	admin.waitFor("the offer to load the demo data", "!$('empty').hidden")
	admin.do(chromedp.Click(chromedp.CSS("#demo")))
	admin.waitFor("listings", "document.querySelectorAll('#results > li').length === 20")
	admin.checkConsole()
	minji := sys.visit(t, browser, "minji", "/search/")
	minji.waitFor("listings", "document.querySelectorAll('#results > li').length === 20")
	minji.runJS("location.hash = '#shards'")
	minji.waitFor("the shards", "document.querySelector('#maps img')?.naturalWidth > 0")
	minji.do(chromedp.Click(chromedp.CSS("#compute")))
	minji.waitFor("the error about the missing scope",
		"$('error').textContent === 'this request requires a token with the scope search:write'")
	sys.End(t)
}
