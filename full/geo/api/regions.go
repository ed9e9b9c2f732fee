package api

import (
	"cmp"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"unicode/utf8"

	"dongne/full/geo/region"
	"dongne/full/internal/serve"
	"dongne/full/internal/text"
)

const (
	defaultRegionLimit, maxRegionLimit = 100, 1000 // per page
	maxQueryChars                      = 200
	maxNeighborDepth                   = 10
	defaultRadiusKm, maxRadiusKm       = 1, 500
)

// An ancestor is a region of a coarser layer that contains another region.
type ancestor struct {
	Layer  string    `json:"layer"`
	ID     string    `json:"id"`
	Name   string    `json:"name"`
	Parent *ancestor `json:"parent"`
}

// ancestorsOf returns the chain of a region's ancestors, or nil if it has no parent.
func (q query) ancestorsOf(layer int, number int32) *ancestor {
	parentNumber := q.Coverage.Region(layer, number).Parent
	if parentNumber == region.None {
		return nil
	}
	parent := q.Coverage.Region(layer+1, parentNumber)
	return &ancestor{
		Layer:  q.Coverage.Layers()[layer+1].Name,
		ID:     parent.ID,
		Name:   parent.Name,
		Parent: q.ancestorsOf(layer+1, parentNumber),
	}
}

// A regionItem is a region in the response of GET /regions.
type regionItem struct {
	Layer     string    `json:"layer"`
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Parent    *ancestor `json:"parent"`
	Lon       float64   `json:"lon"`
	Lat       float64   `json:"lat"`
	Area      float64   `json:"area_km2"`
	Neighbors []string  `json:"neighbors"`
	Weight    *float64  `json:"weight,omitempty"`
}

func (q query) describeRegion(layer int, number int32) regionItem {
	l, facts := &q.Coverage.Layers()[layer], q.Coverage.Measurements(layer, number)
	r := &l.Regions[number]
	item := regionItem{
		Layer:     l.Name,
		ID:        r.ID,
		Name:      r.Name,
		Parent:    q.ancestorsOf(layer, number),
		Area:      km2(facts.Area),
		Neighbors: []string{},
	}
	item.Lon, item.Lat = facts.Label.LonLat()
	for _, n := range q.Coverage.Neighbors(layer, number) {
		item.Neighbors = append(item.Neighbors, l.Regions[n.Region].ID)
	}
	var properties struct{ Weight *float64 }
	if json.Unmarshal([]byte(r.Properties), &properties) == nil { // ignore a weight that is not a number
		item.Weight = properties.Weight
	}
	return item
}

func km2(squareMeters float64) float64 { return round(squareMeters/1e6, 6) }

// regions responds with a page of a layer's regions, optionally filtered by name and parent.
func (h *handlers) regions(w http.ResponseWriter, r *http.Request) error {
	q, err := h.parseQuery(r, "layer", "q", "parent", "limit", "cursor")
	if err != nil {
		return err
	}
	layer := q.layer()
	limit := q.limit(r)
	offset := q.cursorOffset()
	if q.err != nil {
		return q.err
	}
	if n := utf8.RuneCountInString(q.Get("q")); n > maxQueryChars {
		return serve.Invalid("q", "the query has %d characters; the limit is %d", n, maxQueryChars)
	}
	numbers, next := paginate(q, q.matchingRegions(layer), offset, limit)
	response := struct {
		Items   []regionItem `json:"items"`
		Next    string       `json:"next,omitempty"`
		Version string       `json:"version"`
	}{[]regionItem{}, next, q.Version}
	for _, number := range numbers {
		response.Items = append(response.Items, q.describeRegion(layer, number))
	}
	return sendJSON(w, r, response)
}

// matchingRegions returns the regions of a layer that match the query parameters "parent" and "q",
// the best matches first.
func (q query) matchingRegions(layer int) (numbers []int32) {
	words := parseWords(q.Get("q"))
	scores := map[int32]int{}
	for number := range int32(len(q.Coverage.Layers()[layer].Regions)) {
		if parent := q.Get("parent"); parent != "" && !q.hasAncestor(layer, number, parent) {
			continue
		}
		if len(words) > 0 {
			scores[number] = q.score(layer, number, words)
			if scores[number] == 0 {
				continue
			}
		}
		numbers = append(numbers, number)
	}
	slices.SortStableFunc(numbers, func(a, b int32) int { return cmp.Compare(scores[b], scores[a]) })
	return numbers
}

// hasAncestor reports whether a region is inside a region with the given ID in any coarser layer.
func (q query) hasAncestor(layer int, number int32, id string) bool {
	for a := q.ancestorsOf(layer, number); a != nil; a = a.Parent {
		if a.ID == id {
			return true
		}
	}
	return false
}

// A queryWord holds the patterns for one word of a search. The word may be incomplete, because the
// user may still be typing.
type queryWord []*text.Pattern

func parseWords(typed string) (words []queryWord) {
	folded := text.Fold(nil, typed)
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		word := string(folded[start:end])
		words = append(words, queryWord{text.Compile(word, text.Parts), text.Compile(word, text.Prefix)})
	}
	return words
}

// score returns how well a region matches the words, or 0 if any word does not match. Each word
// scores twice the class of its best match, where a higher text.Class is a better match. A word can
// match the region's own name or an ancestor's name. A match with an ancestor's name scores one
// point less.
func (q query) score(layer int, number int32, words []queryWord) (score int) {
	for _, w := range words {
		best := 0
		for i, current := layer, number; i < len(q.Coverage.Layers()) && current != region.None; i++ {
			r := q.Coverage.Region(i, current)
			if class := int(w.match(r.Name)); class > 0 {
				best = max(best, 2*class-min(i-layer, 1))
			}
			current = r.Parent
		}
		if best == 0 {
			return 0
		}
		score += best
	}
	return score
}

// match returns the best match of w with any word of a name.
func (w queryWord) match(name string) (best text.Class) {
	for _, unnumbered := range text.UnnumberedNames(name) {
		best = max(best, min(w.match(unnumbered), text.Inflected)) // 중동 itself precedes 중1동
	}
	folded := text.Fold(nil, name)
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		for _, pattern := range w {
			best = max(best, pattern.Match(folded[start:end]))
		}
	}
	return best
}

// A neighbor is a region that can be reached from the requested region by crossing Depth borders.
type neighbor struct {
	ID     string  `json:"id"`
	Name   string  `json:"name"`
	Depth  int     `json:"depth"`
	Border float64 `json:"border_m"`
	number int32
}

func (h *handlers) neighbors(w http.ResponseWriter, r *http.Request) error {
	q, err := h.parseQuery(r, "layer", "depth")
	if err != nil {
		return err
	}
	depth := q.number("depth", 1, 1, maxNeighborDepth)
	if depth != math.Trunc(depth) {
		q.fail(serve.Invalid("depth", "%v is not an integer", depth))
	}
	layer, number := q.regionFromPath(r)
	if q.err != nil {
		return q.err
	}
	return sendJSON(w, r, struct {
		Items   []neighbor `json:"items"`
		Version string     `json:"version"`
	}{q.neighborsWithin(layer, number, int(depth)), q.Version})
}

// neighborsWithin returns the regions that can be reached by crossing at most the given number of
// borders, in breadth-first order. Regions of the same depth are sorted by the length of their
// border with the regions of the previous depth, the longest first.
func (q query) neighborsWithin(layer int, number int32, depth int) []neighbor {
	regions := q.Coverage.Layers()[layer].Regions
	all, seen := []neighbor{}, map[int32]bool{number: true}
	frontier := []neighbor{{number: number}}
	for step := 1; step <= depth && len(frontier) > 0; step++ {
		borderMeters := map[int32]float64{}
		for _, from := range frontier {
			for _, n := range q.Coverage.Neighbors(layer, from.number) {
				if !seen[n.Region] {
					borderMeters[n.Region] += n.Meters
				}
			}
		}
		frontier = nil
		for n, m := range borderMeters {
			seen[n] = true
			frontier = append(frontier, neighbor{
				ID: regions[n].ID, Name: regions[n].Name, Depth: step, Border: round(m, 1), number: n,
			})
		}
		slices.SortFunc(frontier, func(a, b neighbor) int {
			return cmp.Or(cmp.Compare(b.Border, a.Border), cmp.Compare(a.number, b.number))
		})
		all = append(all, frontier...)
	}
	return all
}

// near responds with the regions within a radius of a point, the nearest first.
func (h *handlers) near(w http.ResponseWriter, r *http.Request) error {
	q, err := h.parseQuery(r, "lon", "lat", "km", "layer", "limit")
	if err != nil {
		return err
	}
	p := q.point()
	km := q.number("km", defaultRadiusKm, 0, maxRadiusKm)
	layer := q.layer()
	limit := q.limit(r)
	if q.err != nil {
		return q.err
	}
	type near struct {
		ID   string  `json:"id"`
		Name string  `json:"name"`
		Km   float64 `json:"km"`
	}
	items := []near{}
	found := q.Coverage.Near(layer, p, km*1000)
	for _, n := range found[:min(limit, len(found))] {
		r := q.Coverage.Region(layer, n.Region)
		items = append(items, near{r.ID, r.Name, round(n.Meters/1000, 4)})
	}
	return serve.JSON(w, http.StatusOK, struct {
		Items   []near `json:"items"`
		Version string `json:"version"`
	}{items, q.Version})
}
