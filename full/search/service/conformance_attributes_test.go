package service

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dongne/full/search/api"
	"dongne/full/search/segment"
)

// testAttributes covers filters, areas, sort orders and facets. The listings' creation times are at
// least two days away from the dates in the filters, so the machine's time zone does not matter.
func testAttributes(s *subject) {
	s.Put("/regions", `{"items":[{"id":"north","lon":127,"lat":37.1}]}`).Want(204)
	s.load(
		`{"id":"a","title":"자전거","category":"자전거","price":0,"region":"south","lon":127,"lat":37,`+
			`"created_at":"2026-01-10T00:00:00Z","fields":{"brand":"삼천리"}}`,
		`{"id":"b","title":"자전거 헬멧","category":"자전거","price":10000,"region":"south","lon":127,"lat":37.01,`+
			`"created_at":"2026-01-20T00:00:00Z","fields":{"brand":"삼천리 자전거","size":"M"}}`,
		`{"id":"c","title":"킥보드","category":"킥보드","price":9007199254740991,"region":"north",`+
			`"created_at":"2026-02-10T00:00:00Z","fields":{"brand":"Razor"}}`,
		`{"id":"d","title":"유아 자전거","category":"유아동","price":9999,"region":"undefined",`+
			`"created_at":"2025-12-10T00:00:00Z","fields":{"brand":"삼천리"}}`,
		`{"id":"e","title":"의자","region":"east","lon":179.99,"lat":0,"created_at":"2026-03-10T00:00:00Z"}`,
	)
	checkFilters(s)
	checkAreas(s)
	checkSorts(s)
	checkFacets(s)
}

// checkFilters runs searches with filters. Each want field lists the IDs of the expected listings.
func checkFilters(s *subject) {
	s.check([]searchCase{
		{want: "a b c d e"},
		{params: "filter=category:자전거", want: "a b"},
		{params: "filter=category:자전거,킥보드", want: "a b c"},
		{params: "filter=-category:자전거", want: "c d e"},
		{params: "filter=region:north,east", want: "c e"},
		{params: "filter=fields.brand:삼천리", want: "a d"},
		{params: `filter=fields.brand:"삼천리 자전거"`, want: "b"},
		{params: `filter=-fields.brand:"삼천리 자전거"`, want: "a c d e"},
		{params: "filter=fields.brand:M", want: ""},
		{params: "filter=fields.color:red", want: ""},
		{params: "filter=price:10000..", want: "b c"},
		{params: "filter=price:..9999", want: "a d"},
		{params: "filter=price:0..0", want: "a"},
		{params: "filter=price:9999..10000", want: "b d"},
		{params: "filter=price:9007199254740991..", want: "c"},
		{params: "filter=-price:1..", want: "a e"},
		{params: "filter=created_at:2026-01-01..2026-02-01", want: "a b"},
		{params: "filter=created_at:2026-02-01..", want: "c e"},
		{q: "자전거", params: "filter=price:1.. -category:유아동", want: "b"},
	}...)
	s.search("", "filter=color:red").Want(400).WantText(`"detail":"filter: column`)
}

// checkAreas checks searches by region and by distance. The distances follow from the fact that
// 0.01 degrees of latitude are 1.112 km.
func checkAreas(s *subject) {
	s.check([]searchCase{
		{params: "region=south", want: "a b"},
		{q: "자전거", params: "region=north,undefined", want: "d"},
		{params: "lon=127&lat=37&km=1.11", want: "a"},
		{params: "lon=127&lat=37&km=1.12", want: "a b"},
		{params: "lon=127&lat=37.1&km=0.01", want: "c"}, // at its region's center
		{params: "lon=127&lat=37&km=20&region=north", want: "c"},
		{params: "lon=-179.99&lat=0&km=3", want: "e"},
		{params: "lon=0&lat=0&km=20100", want: "a b c e"}, // d has no location
	}...)
	items := s.page("헬멧", "lon=127&lat=37&km=5").Items
	if len(items) != 1 || math.Abs(items[0].Km-1.112) > 0.001 {
		s.t.Errorf("got %+v, want one listing at 1.112 km", items)
	}
}

// checkSorts checks each sort order. In the want fields, "a > b" means that a comes before b.
func checkSorts(s *subject) {
	s.check([]searchCase{
		{params: "sort=newest", want: "e > c > b > a > d"},
		{params: "sort=cheapest", want: "a > d > b > c > e"}, // a listing without a price is last
		{params: "sort=dearest", want: "c > b > d > a > e"},
		{params: "sort=nearest&lon=127&lat=37.02&km=20", want: "b > a > c"},
		{q: "자전거", params: "sort=dearest", want: "b > d > a"},
	}...)
}

func checkFacets(s *subject) {
	s.search("", "facet=category,region&limit=1").Want(200).WantText(
		`"category":[{"value":"자전거","count":2},{"value":"유아동","count":1},{"value":"킥보드","count":1}]`,
		`"region":[{"value":"south","count":2},{"value":"east","count":1},`+
			`{"value":"north","count":1},{"value":"undefined","count":1}]`)
	s.search("자전거", "facet=fields.brand,fields.size&limit=1").Want(200).WantText(
		`"fields.brand":[{"value":"삼천리","count":2},{"value":"삼천리 자전거","count":1}]`,
		`"fields.size":[{"value":"M","count":1}]`)
	s.search("자전거", "facet=category&filter=price:1..").Want(200).WantText(
		`"category":[{"value":"유아동","count":1},{"value":"자전거","count":1}]`)
	s.search("", "facet=fields.color").Want(200).WantText(`"fields.color":[]`)
	// A listing that lacks a query word is shown as a guess, but facets do not count it. In want,
	// "b-유아" means that listing b lacks the word 유아.
	s.check(searchCase{q: "자전거 헬멧 유아", want: "b-유아 d-헬멧"})
	s.search("자전거 헬멧 유아", "facet=category").Want(200).WantText(`"category":[]`)
}

// testLargeFacet checks a facet with thousands of values, whose listings are spread across the
// shards. It also uses more than 10,000 listings, which is where a cluster stops counting by
// default.
func testLargeFacet(s *subject) {
	const postcodes = 3400
	var lines []string
	var want []segment.Facet
	for i := range postcodes {
		postcode := segment.Facet{Value: fmt.Sprintf("%05d", i), Count: int64(1 + i%5)}
		want = append(want, postcode)
		for range postcode.Count {
			id := fmt.Sprint(len(lines))
			lines = append(lines, bulkLine(api.Document{
				ID: id, Title: "golf", Region: fmt.Sprint("r", len(lines)%7),
				Fields: map[string]string{"postcode": postcode.Value, "serial": id},
			}))
		}
	}
	for batch := range slices.Chunk(lines, 6000) {
		s.load(batch...)
	}
	slices.SortStableFunc(want, func(a, b segment.Facet) int { return cmp.Compare(b.Count, a.Count) })

	page := s.page("golf", "facet=fields.postcode&count=true&limit=1")
	if page.Total != 10_200 {
		s.t.Errorf("the total is %d, want 10200", page.Total)
	}
	if got := page.Facets["fields.postcode"]; !slices.Equal(got, want) {
		s.t.Errorf("got %d values, want %d with exact counts: %.200s", len(got), len(want), fmt.Sprint(got))
	}
	s.search("golf", "facet=fields.serial").WantProblem(400, "too-much")
}

// testPagination pages through listings that tie in every sort order.
func testPagination(s *subject) {
	var lines, want []string
	for i := range 45 {
		id := fmt.Sprintf("%02d", i)
		want = append(want, id)
		lines = append(lines, bulkLine(api.Document{
			ID: id, Title: "의자", Region: fmt.Sprint("r", i%7), Created: "2026-01-01T00:00:00Z",
			Price: new(int64(5000 + i%2)), Lon: new(127.0), Lat: new(37.0),
		}))
	}
	s.load(lines...)
	for _, order := range []string{"relevance", "newest", "cheapest", "dearest", "nearest"} {
		parameters := "facet=region&lon=127&lat=37.01&km=5&sort=" + order
		onePage := s.readAll("의자", parameters, 100).Hits
		if got := slices.Sorted(slices.Values(onePage)); !slices.Equal(got, want) {
			s.t.Errorf("sort=%s finds %q, want %q", order, got, want)
		}
		for _, pageSize := range []int{7, 15} {
			if got := s.readAll("의자", parameters, pageSize).Hits; !slices.Equal(got, onePage) {
				s.t.Errorf("sort=%s&limit=%d finds %q, want %q", order, pageSize, got, onePage)
			}
		}
	}

	first := s.page("의자", "")
	if len(first.Items) != 20 {
		s.t.Errorf("the default page has %d listings, want 20", len(first.Items))
	}
	if page := s.page("의자", "limit=45"); page.Next != "" {
		s.t.Error("a full last page has a cursor")
	}
	s.search("책상", "cursor="+first.Next).WantProblem(400, "cursor-invalid")
	s.search("의자", "sort=newest&cursor="+first.Next).WantProblem(400, "cursor-invalid")
	s.search("의자", "cursor=invented").WantProblem(400, "cursor-invalid")
}
