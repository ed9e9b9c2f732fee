package elastic

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/internal/testsize" // fixes the seed of rapid
	"dongne/search/node"
	"dongne/search/query"
	"dongne/search/segment"
)

// TestPages compares filters, sorts, pages, counts and facets with what they mean, said without a cluster.
func TestPages(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		c := newCluster(t)
		defer c.Close()
		e := c.open(t)
		documents := drawDocuments(r)
		write(t, e, documents...)
		s := node.Search{Count: true, Facets: []string{"category", "fields.a.b*"}, Limit: rapid.IntRange(1, 5).Draw(r, "limit"),
			Sort: rapid.SampledFrom([]segment.Sort{segment.Newest, segment.Cheapest, segment.Dearest, segment.Nearest}).Draw(r, "sort"),
			Filter: rapid.SampledFrom([]string{"", "category:가,나", "-category:가", "price:1..2", "-price:..", "region:1 price:1",
				"price:..1 -created_at:..1970-01-01T00:00:00.001Z", `fields.a.b*:x`, `-fields."a.b*":x,y category:다`}).Draw(r, "filter")}
		if s.Sort == segment.Nearest || rapid.Bool().Draw(r, "near") {
			s.Near = &segment.Near{Lon: 127, Lat: 37, Km: 150}
		}
		want := expected(r, documents, &s)
		got := []string{}
		for pages := 0; pages == 0 || s.Cursor != ""; pages++ {
			found := search(t, e, s)
			for _, item := range found.Items {
				got = append(got, item.Document.ID)
			}
			if len(found.Items) > s.Limit || found.Total != int64(len(want)) || !gocmp.Equal(found.Facets, facets(documents, want)) {
				r.Fatalf("%+v finds %+v", s, found)
			}
			s.Cursor = found.Next
		}
		if !slices.Equal(got, want) {
			r.Fatalf("%+v finds %q, want %q", s, got, want)
		}
	})
}

func drawDocuments(r *rapid.T) (documents []*segment.Document) {
	for i := range rapid.IntRange(1, 12).Draw(r, "documents") {
		d := listing(fmt.Sprint("id", i), "자전거", rapid.SampledFrom([]string{"0", "1", "2"}).Draw(r, "region"))
		d.Category = rapid.SampledFrom([]string{"가", "나", "다"}).Draw(r, "category")
		d.Price, d.Created = rapid.Int64Range(-1, 3).Draw(r, "price"), rapid.Int64Range(0, 3).Draw(r, "created")
		if d.Placed = rapid.Bool().Draw(r, "placed"); d.Placed {
			d.Lon, d.Lat = 127+float64(rapid.IntRange(0, 3).Draw(r, "lon")), 37
		}
		if rapid.Bool().Draw(r, "has a field") {
			d.Fields = []segment.Field{{Name: "a.b*", Value: rapid.SampledFrom([]string{"x", "y"}).Draw(r, "value")}, {Name: "a", Value: "z"}}
		}
		documents = append(documents, d)
	}
	return documents
}

// expected returns the ids of what a search is to find, in order.
func expected(r *rapid.T, documents []*segment.Document, s *node.Search) []string {
	filter, err := query.ParseFilter(s.Filter, time.UTC)
	if err != nil {
		r.Fatal(err)
	}
	km := func(d *segment.Document) float64 { return segment.Distance(127, 37, d.Lon, d.Lat) }
	var found []*segment.Document
	for _, d := range slices.Backward(documents) { // the newest write first
		if passes(d, filter) && (s.Near == nil || d.Placed && km(d) <= s.Near.Km) {
			found = append(found, d)
		}
	}
	slices.SortStableFunc(found, func(a, b *segment.Document) int {
		switch s.Sort {
		case segment.Newest:
			return cmp.Compare(b.Created, a.Created)
		case segment.Nearest:
			return cmp.Compare(km(a), km(b))
		case segment.Dearest:
			return cmp.Compare(b.Price, a.Price)
		}
		return cmp.Compare(uint64(a.Price), uint64(b.Price)) // -1, none, is the highest
	})
	ids := []string{}
	for _, d := range found {
		ids = append(ids, d.ID)
	}
	return ids
}

func facets(documents []*segment.Document, ids []string) map[string][]segment.Facet {
	counts := map[string]map[string]int64{"category": {}, "fields.a.b*": {}}
	for _, d := range documents {
		if !slices.Contains(ids, d.ID) {
			continue
		}
		counts["category"][d.Category]++
		if d.Fields != nil {
			counts["fields.a.b*"][d.Fields[0].Value]++
		}
	}
	all := map[string][]segment.Facet{}
	for field, values := range counts {
		all[field] = []segment.Facet{}
		for value, n := range values {
			all[field] = append(all[field], segment.Facet{Value: value, Count: n})
		}
		slices.SortFunc(all[field], func(a, b segment.Facet) int {
			return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Value, b.Value))
		})
	}
	return all
}

// passes reports whether a document meets all conditions of a filter.
func passes(d *segment.Document, filter query.Filter) bool {
	texts := map[string]string{"category": d.Category, "region": d.Region}
	for _, f := range d.Fields {
		texts["fields."+f.Name] = f.Value
	}
	for _, c := range filter {
		value, ok := texts[c.Field]
		holds := ok && slices.Contains(c.Values, value)
		switch c.Field {
		case "price":
			holds = d.Price >= max(c.Min, 0) && d.Price <= c.Max
		case "created_at":
			holds = d.Created >= c.Min && d.Created <= c.Max
		}
		if holds == c.Not {
			return false
		}
	}
	return true
}
