package serve

import "encoding/json"

// MaxPageBytes limits the JSON of a page's items, so that a user's long texts cannot make each of
// their neighbors' requests expensive.
const MaxPageBytes = 512 << 10

// A Page is a part of a list.
type Page struct {
	Items []json.RawMessage `json:"items"`
	Next  string            `json:"next,omitempty"` // the cursor of the next page
}

// NewPage returns the first items, up to limit and [MaxPageBytes], but at least one. If any are
// left, it calls cursorAfter with the page's last item. So pass one more than limit if there is one.
func NewPage[T any](items []T, limit int, cursorAfter func(T) string) (Page, error) {
	page := Page{Items: []json.RawMessage{}} // never null
	size := 0
	for _, item := range items[:min(limit, len(items))] {
		data, err := json.Marshal(item)
		if err != nil {
			return Page{}, err
		}
		size += len(data)
		if size > MaxPageBytes && len(page.Items) > 0 {
			break
		}
		page.Items = append(page.Items, data)
	}
	if count := len(page.Items); count < len(items) {
		page.Next = cursorAfter(items[count-1])
	}
	return page, nil
}
