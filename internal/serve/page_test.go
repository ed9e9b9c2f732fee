package serve

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestNewPage(t *testing.T) {
	half := strings.Repeat("a", MaxPageBytes/2-len(`""`))
	for name, test := range map[string]struct {
		items     []string
		limit     int
		wantCount int
		wantNext  string // the length of the page's last item
	}{
		"empty":           {nil, 2, 0, ""},
		"all":             {[]string{"a", "bb"}, 2, 2, ""},
		"over the limit":  {[]string{"a", "bb", "ccc"}, 2, 2, "2"},
		"exactly full":    {[]string{half, half}, 9, 2, ""},
		"one byte more":   {[]string{half, half + "a", "a"}, 9, 1, fmt.Sprint(len(half))},
		"escapes count":   {[]string{"a", strings.Repeat("<", MaxPageBytes/6+1)}, 9, 1, "1"},
		"a huge one fits": {[]string{half + half + half, "a"}, 9, 1, fmt.Sprint(3 * len(half))},
	} {
		got, err := NewPage(test.items, test.limit, func(last string) string { return fmt.Sprint(len(last)) })
		if len(got.Items) != test.wantCount || got.Next != test.wantNext || err != nil {
			t.Errorf("%s: NewPage() has %d items and the cursor %q, %v, want %d and %q",
				name, len(got.Items), got.Next, err, test.wantCount, test.wantNext)
		}
	}
}

func TestWritePage(t *testing.T) {
	for want, page := range map[string]Page{
		`{"items":[]}`:                  {},
		`{"items":[1,{}],"next":"\"a"}`: {Items: [][]byte{[]byte("1"), []byte("{}")}, Next: `"a`},
	} {
		w := httptest.NewRecorder()
		if err := WritePage(w, page); w.Body.String() != want+"\n" || err != nil {
			t.Errorf("WritePage() wrote %s, %v, want %s", w.Body, err, want)
		}
	}
}
