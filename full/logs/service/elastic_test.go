package service

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
)

func TestIndexRoutes(t *testing.T) {
	c := start(t)
	c.Do("HEAD", "/shop", nil).Want(200)
	c.Do("PUT", "/shop", nil).Want(200).WantText(`"acknowledged":true`)
	c.Do("PUT", "/shop", `{"settings":{"number_of_shards":1},"mappings":{}}`).Want(200)
	c.Get("/shop").Want(404)
	for _, body := range []string{`{"aliases":{"a":{}}}`, `{"msg":"paid"}`, "paid"} {
		c.Do("PUT", "/ingest", body).Want(400).WantText("use POST /ingest")
	}
}

// TestScroll uses the scroll API to read lines in pages of two. All lines have the same time.
func TestScroll(t *testing.T) {
	c := start(t)
	c.Post("/ingest", `{"n":1} {"n":2} {"n":3} {"n":4} {"n":5} {"n":6}`).Want(200)
	response := c.Post("/logs/_search?scroll=1m&size=2&filter_path=hits", `{"query":{"range":{"n":{"gt":1}}}}`)
	var pages [][]int
	for range 4 {
		var page struct {
			ID   string `json:"_scroll_id"`
			Hits struct {
				Hits []struct {
					Source struct{ N int } `json:"_source"`
				}
			}
		}
		testcheck.NoError(t, json.Unmarshal([]byte(response.Want(200).Body), &page))
		var numbers []int
		for _, hit := range page.Hits.Hits {
			numbers = append(numbers, hit.Source.N)
		}
		pages = append(pages, numbers)
		response = c.Post("/_search/scroll", map[string]string{"scroll": "1m", "scroll_id": page.ID})
	}
	if diff := cmp.Diff([][]int{{6, 5}, {4, 3}, {2}, nil}, pages); diff != "" {
		t.Errorf("pages (-want +got):\n%s", diff)
	}
	for _, body := range []string{`{}`, `{"scroll_id":"!"}`, `{"scroll_id":"AAAA"}`} {
		c.Post("/_search/scroll", body).Want(400)
	}
	c.Do("DELETE", "/_search/scroll", `{"scroll_id":"AAAA"}`).Want(200).WantText(`"succeeded":true`)
}
