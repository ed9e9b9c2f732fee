package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
)

// MaxPageBytes limits the JSON of a page's items, so that a user's long texts cannot make each of
// their neighbors' requests expensive.
const MaxPageBytes = 512 << 10

// A Page is a part of a list.
type Page struct {
	Items [][]byte // the JSON of each
	Next  string   // the cursor of the next page, or empty
}

// NewPage returns the first items, up to limit and [MaxPageBytes], but at least one. If any are
// left, it calls cursorAfter with the page's last item. So pass one more than limit if there is one.
func NewPage[T any](items []T, limit int, cursorAfter func(T) string) (Page, error) {
	page := Page{Items: make([][]byte, 0, min(limit, len(items)))}
	size := 0
	for i := range min(limit, len(items)) {
		data, err := json.Marshal(&items[i])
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

// pageBuffers saves garbage, because reading a page is the most common request.
var pageBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// WritePage responds with a page. [WriteJSON] would parse each item again, at twice the cost.
func WritePage(w http.ResponseWriter, page Page) error {
	body := pageBuffers.Get().(*bytes.Buffer)
	defer pageBuffers.Put(body)
	body.Reset()
	body.WriteString(`{"items":[`)
	for i, item := range page.Items {
		if i > 0 {
			body.WriteByte(',')
		}
		body.Write(item)
	}
	body.WriteByte(']')
	if page.Next != "" {
		next, _ := json.Marshal(page.Next) // A string cannot fail.
		fmt.Fprintf(body, `,"next":%s`, next)
	}
	body.WriteByte('}')
	return writeEncoded(w, 200, body.Bytes())
}
