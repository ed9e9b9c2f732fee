package e2e

import (
	"fmt"

	"github.com/chromedp/chromedp"
)

const bicycle = "파란 자전거"

// pointJS evaluates to the latitude and longitude that the form shows, in thousandths of a degree.
const pointJS = `document.querySelector('.title-row > [role=status]').textContent.match(/\d+\.\d+/g)` +
	`.map((n) => Math.round(n * 1000))`

// addPhotosJS chooses two photos, and returns whether the form's submit button is disabled during
// their upload.
const addPhotosJS = `(async () => {
	const canvas = make('canvas', { width: 640, height: 480 });
	const files = new DataTransfer();
	for (const side of [200, 300]) {
		Object.assign(canvas.getContext('2d'), { fillStyle: 'teal' }).fillRect(100, 100, side, side);
		const photo = await new Promise((resolve) => canvas.toBlob(resolve, 'image/jpeg'));
		files.items.add(new File([photo], 'bicycle.jpg', { type: 'image/jpeg' }));
	}
	const input = document.querySelector('.file input:not([capture])');
	input.files = files.files;
	input.dispatchEvent(new Event('change'));
	return document.querySelector('form.sheet .main-button').disabled;
})()`

// openMap opens the form's map, and returns the marker's location.
func (p *tab) openMap() [2]int {
	p.t.Helper()
	p.waitFor("the form", offerFormJS)
	p.runJS("document.querySelector('summary').click()")
	p.waitFor("the map", "document.querySelector('#map .chosen')")
	p.runJS("$('map').scrollIntoView({ block: 'center' })")
	return eval[[2]int](p, pointJS)
}

// waitForListing waits until the page shows the listing with the given title, and returns its ID.
func (p *tab) waitForListing(title string) string {
	p.t.Helper()
	p.waitForTextIn(".listing h1", title)
	return eval[string](p, "currentRoute().id")
}

// postListing fills in the form, reloads it halfway, and returns the ID of the new listing.
func (m *marketTest) postListing() string {
	p := m.seller
	p.runJS("choosePlace(null)")
	p.pressControl("Sell")
	p.setField("[name=price]", "12,50")
	if eval[bool](p, offerFormJS+".elements.price.checkValidity()") {
		m.t.Error("12,50 is accepted as a price")
	}
	p.setField("[name=title]", bicycle)
	p.setField("[name=price]", "7,000")
	p.setField("[name=text]", "A blue bicycle")
	photos := 0
	if eval[bool](p, "hasService('photos')") { // photos is an example too, and may have been removed
		photos = 2
		if !eval[bool](p, addPhotosJS) {
			m.t.Error("the listing can be posted while its photos are uploading")
		}
	}
	hasPhotos := fmt.Sprintf("document.querySelectorAll('#thumbs img').length === %d", photos)
	p.waitFor("the photos", hasPhotos)
	p.do(chromedp.Reload())
	p.waitFor("the draft", hasPhotos+" && "+offerFormJS+".elements.price.value === '7,000'")

	p.pressControl("Post listing") // asks for a neighborhood first
	p.waitFor("neighborhoods", "$('places').children.length > 6")
	p.checkAccessibility(m.axe, "place")
	p.setField("#where-name", "saebit")
	p.waitFor("one neighborhood", "$('places').children.length < 6")
	p.waitFor("its district and province", "/^Saebit-dong .+, .+/.test($('places').firstChild.textContent)")
	p.runJS("$('places').querySelector('button').click()")
	p.openMap()
	p.checkAccessibility(m.axe, "sell")
	p.pressControl("Post listing")
	id := p.waitForListing(bicycle)
	p.wantStored(id, "[l.price, l.text, l.photos.length]", fmt.Sprint("7000,A blue bicycle,", photos))
	if photos > 0 {
		p.runJS("document.querySelector('.thumbnails').lastChild.click()")
		p.waitFor("the second photo", "document.querySelector('.photos').scrollLeft > 0")
	}
	p.checkAccessibility(m.axe, "own")
	return id
}

// moveListing changes a listing's location with a tap and an arrow key.
func (m *marketTest) moveListing(id string) {
	p := m.seller
	p.pressControl("Edit")
	first := p.openMap()
	tap := eval[[2]float64](p, `(({ x, y, width, height }) => [x + width * 0.6, y + height * 0.4])(
		$('map').getBoundingClientRect())`)
	p.do(chromedp.MouseClickXY(tap[0], tap[1]))
	northEast := fmt.Sprintf("%[1]s[0] > %d && %[1]s[1] > %[3]d", pointJS, first[0], first[1])
	p.waitFor("a point to the northeast", northEast)
	tapped := eval[[2]int](p, pointJS)
	p.runJS("$('map').focus()")
	p.pressKey("ArrowLeft")
	west := fmt.Sprintf("%d,%d", tapped[0], tapped[1]-1)
	p.waitFor("a point one step to the west", "String("+pointJS+") === "+quoted(west))
	p.pressControl("Save")
	p.waitForListing(bicycle)
	p.wantStored(id, "[l.lat, l.lon].map((n) => Math.round(n * 1000))", west)
}

// checkLostResponse loses the response to a new listing. The seller then corrects the price and
// submits the form again. The result must be a single listing with the corrected price.
func (m *marketTest) checkLostResponse() {
	p := m.seller
	p.showScreen("mine")
	p.pressControl("Sell")
	p.setField("[name=title]", "Lamp of the lost response")
	p.setField("[name=price]", "5000")
	p.runJS(`globalThis.realFetch = fetch, fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (options.method === 'POST') throw new TypeError('Failed to fetch');
		return response;
	}`)
	p.pressControl("Post listing")
	p.waitForTextIn("#notice", "Could not connect")
	p.do(chromedp.Reload())
	p.waitForTextIn(".note", "may be posted already")
	p.setField("[name=price]", "50000")
	p.pressControl("Post listing")
	p.waitForListing("Lamp of the lost response")
	prices := eval[string](p, `api('GET', 'listings?mine').then(({ items }) =>
		String(items.filter((l) => l.title.includes('lost response')).map((l) => l.price)))`)
	if prices != "50000" {
		m.t.Errorf("the lamp is listed at %s, want once at 50000", prices)
	}
}

// checkStaleTab edits a listing on a screen that is out of date, because another tab has edited the
// listing too. The page must not silently lose either edit.
func (m *marketTest) checkStaleTab() {
	p := m.seller
	id := eval[string](p, "currentRoute().id")
	p.editElsewhere(id, "{ price: 9000 }")
	p.setField(".about select", "hidden")
	p.waitForTextIn(".status", "Hidden")
	p.wantStored(id, "[l.price, l.status]", "9000,hidden")

	p.pressControl("Edit")
	p.setField("[name=title]", "Desk lamp")
	p.editElsewhere(id, "{ price: 8000, status: 'on_sale' }")
	p.pressControl("Save")
	p.waitForListing("Desk lamp")
	p.wantStored(id, "[l.price, l.status]", "8000,on_sale")

	p.pressControl("Edit")
	p.setField("[name=price]", "6000")
	p.editElsewhere(id, "{ price: 7000 }")
	p.pressControl("Save")
	p.waitForTextIn(".note[role=alert]", "₩7,000")
	p.wantStored(id, "l.price", "7000")
	p.pressControl("Save")
	p.waitForTextIn(".about .price", "₩6,000")
	p.checkConsole("status of 412", "status of 422")
}
