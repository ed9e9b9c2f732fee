package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// loadAxe installs the accessibility checker axe, and returns its script.
func loadAxe(t *testing.T) string {
	t.Helper()
	dir := installNode(t, "axe")
	script, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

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
// scheme, and saves a screenshot of each combination. The parameter axe is the script that loadAxe
// returns, and name identifies the page in screenshots and failures.
func (p *tab) checkAccessibility(axe, name string) {
	t := p.t
	t.Helper()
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
