package e2e

import (
	"strings"
	"testing"
)

// TestGeoPageShowsChangesWithoutActiveDataset uses two datasets that start in the future, so the
// map is empty while the panel lists their differences.
func TestGeoPageShowsChangesWithoutActiveDataset(t *testing.T) {
	t.Parallel()
	base, country := startGeo(t), generateSmallCountry(t)
	uploadDataset(t, base, country, "2099-01-01")
	renamed := strings.Replace(country, `"name":"새빛동"`, `"name":"헌빛동"`, 1)
	uploadDataset(t, base, renamed, "2099-02-01")
	p := newTab(t, newBrowser(t), "minji", base+"?part=data")

	const changesButtonJS = "[...document.querySelectorAll('#data .tools button')]" +
		".find((button) => button.textContent === 'Changes')"
	p.waitFor("the datasets", changesButtonJS)
	p.runJS(changesButtonJS + ".click()")
	p.waitFor("the changes or an error", "$('data').querySelector('.renamed') || $('error').textContent")
	if got := eval[string](p, "$('error').textContent"); got != "" {
		t.Fatalf("after a click on Changes, the page shows the error %q, want none", got)
	}

	// The page calls flyToLocation when the user clicks a finding in a dataset's report. It must
	// not throw, although there is no map.
	p.runJS("flyToLocation({ lon: 127.5, lat: 36.5 })")
	p.checkConsole()
}
