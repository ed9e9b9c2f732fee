package web

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

func TestPage(t *testing.T) {
	files := fstest.MapFS{
		"page.html": {Data: []byte(`<link rel="stylesheet" href="page.css">` +
			`<script src="shared/base.js"></script><script src="page.js"></script>`)},
		"page.css": {Data: []byte("p { margin: 0 }\n")},
		"page.js":  {Data: []byte("$('a').textContent = '$1';\n")},
	}
	want := "<style>\np { margin: 0 }\n</style>" +
		"<script>\n" + string(read(nil, "shared/base.js")) + "</script>" +
		"<script>\n$('a').textContent = '$1';\n</script>"
	if got := string(Page(files)); got != want {
		t.Errorf("Page() = %q, want %q", got, want)
	}

	delete(files, "page.css")
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "page.css") {
			t.Errorf("Page() without page.css panicked with %q, want the file's name", got)
		}
	}()
	Page(files)
}
