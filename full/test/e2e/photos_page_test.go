package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestPhotosPageShrinksAndUploads checks that the browser scales down a 6-megapixel photo before
// the upload, and then shows each size.
func TestPhotosPageShrinksAndUploads(t *testing.T) {
	t.Parallel()
	p := newTab(t, newBrowser(t), "minji", start(t, "examples/photos").URL()+"/")
	p.waitFor("the name", "!$('name').hidden")
	p.await(`new Promise(done => {
		const canvas = document.createElement('canvas');
		[canvas.width, canvas.height] = [3000, 2000];
		const context = canvas.getContext('2d');
		context.fillStyle = 'red';
		context.fillRect(0, 0, 1500, 2000);
		canvas.toBlob(blob => {
			const files = new DataTransfer();
			files.items.add(new File([blob], 'photo.png', { type: 'image/png' }));
			$('send').photo.files = files.files;
			done(true);
		});
	})`)
	p.do(chromedp.Click(chromedp.CSS("#send button")))
	p.waitFor("its sizes", "[...document.images].map((image) => image.naturalWidth).join() === '160,320,640,1200'")
	p.waitFor("the upload's confirmation", "$('state').textContent.startsWith('Uploaded. The photo ID is')")
	checkPixelsJS := `fetch(document.images[0].src.replace(/\/\d+$/, '')).then(response => response.blob()).then(createImageBitmap).then(picture => {
		const canvas = document.createElement('canvas');
		[canvas.width, canvas.height] = [picture.width, picture.height];
		const context = canvas.getContext('2d');
		context.drawImage(picture, 0, 0);
		const [red] = context.getImageData(100, 100, 1, 1).data, [, green] = context.getImageData(1900, 100, 1, 1).data;
		return picture.width === 2048 && picture.height === 1365 && red > 250 && green > 250;
	})`
	if !p.await(checkPixelsJS) {
		t.Error("the stored photo is not 2048 pixels wide, red on the left and white on the right")
	}
	p.screenshot("photos")
	p.checkConsole()
}
