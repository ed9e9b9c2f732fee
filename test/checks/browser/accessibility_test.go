package browser

import (
	"fmt"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// listViolations is a script that runs axe and describes each violation that is not minor.
const listViolations = `axe.run({ resultTypes: ['violations'] }).then((results) => {
  const describeNode = (node) => node.html.slice(0, 200) + ' ' + node.any.map((a) => a.message);
  const describe = (violation) => {
    const nodes = violation.nodes.slice(0, 3).map(describeNode).join(' | ');
    return violation.impact + ' ' + violation.id + ': ' + nodes;
  };
  return results.violations.filter((violation) => violation.impact !== 'minor').map(describe);
})`

// checkAccessibility checks that a page does not overflow at phone or desktop width, and that the
// accessibility checker axe finds no violations. It does both in the light and the dark color
// scheme, and saves a screenshot of each combination. The name identifies the page in screenshots
// and failures.
func (p *tab) checkAccessibility(name string) {
	t := p.t
	t.Helper()
	axe := product.ReadFile(t, product.NodeDir(t), "node_modules/axe-core/axe.min.js")
	for _, scheme := range []string{"light", "dark"} {
		p.setColorScheme(scheme)
		for _, size := range [][2]int64{{390, 844}, {1280, 800}} {
			p.do(chromedp.EmulateViewport(size[0], size[1]))
			p.screenshot(fmt.Sprintf("%s-%s-%d", name, scheme, size[0]))
			if overflow := eval[int64](p, "document.documentElement.scrollWidth - innerWidth"); overflow > 0 {
				t.Errorf("%s at %d px is %d px too wide", name, size[0], overflow)
			}
		}
		eval[bool](p, axe+"; true")
		for _, problem := range eval[[]string](p, listViolations) {
			t.Errorf("%s, %s: axe reports %s", name, scheme, problem)
		}
	}
}

// checkBothWidths checks for horizontal overflow on a phone and on a wide screen.
func (p *tab) checkBothWidths(name string) {
	p.t.Helper()
	for _, width := range []int64{390, 1280} {
		p.do(chromedp.EmulateViewport(width, 1000))
		p.waitFor("no horizontal overflow", "document.documentElement.scrollWidth <= innerWidth")
		p.screenshot(fmt.Sprint(name, "-", width))
	}
}

// setColorScheme sets the browser's preferred color scheme.
func (p *tab) setColorScheme(scheme string) {
	p.t.Helper()
	devTools(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
}
