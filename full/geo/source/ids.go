package source

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dongne/full/geo/plane"
)

// derivedMark separates the two parts of a derived ID, such as Warth~u0qyf8d. It needs no escaping
// in a URL.
const derivedMark = "~"

var derivedSuffix = regexp.MustCompile(derivedMark + `[0-9b-hjkmnp-z]{7}(-[0-9]+)?$`)

// NamelessIDPrefix is the prefix of the ID of a region that has neither an ID nor a name.
const NamelessIDPrefix = namelessBase + derivedMark

const namelessBase = "feature"

// DeriveID returns the given base followed by the geohash of a location. If that ID is already in
// the set of taken IDs, it also appends a number. It adds the result to the set.
func DeriveID(base string, location plane.Point, taken map[string]bool) string {
	prefix := base + derivedMark + geohash(location)
	id := prefix
	for n := 2; taken[id]; n++ {
		id = prefix + "-" + strconv.Itoa(n)
	}
	taken[id] = true
	return id
}

// CutDerivedID reports whether an ID was created by DeriveID, and returns its base. It returns any
// other ID unchanged.
func CutDerivedID(id string) (base string, derived bool) {
	base = derivedSuffix.ReplaceAllLiteralString(id, "")
	return base, base != id
}

// geohash returns the seven-character geohash of p, which names a cell about 150 m wide.
func geohash(p plane.Point) string {
	const (
		alphabet    = "0123456789bcdefghjkmnpqrstuvwxyz"
		length      = 7
		bitsPerChar = 5
	)
	lon, lat := p.LonLat()
	fractions := [2]float64{(lon + 180) / 360, (lat + 90) / 180}
	var digits [length]byte
	for bit := range length * bitsPerChar {
		fraction, digit := &fractions[bit%2], &digits[bit/bitsPerChar]
		*fraction *= 2
		*digit *= 2
		if *fraction >= 1 {
			*fraction--
			*digit++
		}
	}
	for i, digit := range digits {
		digits[i] = alphabet[digit]
	}
	return string(digits[:])
}

// largestRing returns the feature's outline with the largest area.
func (s *regionFeature) largestRing() outline {
	return slices.MaxFunc(s.outlines, func(a, b outline) int { return cmp.Compare(a.size, b.size) })
}

// sortFeatures sorts features from west to east, and breaks ties by their shapes and properties.
// Every later step that prefers one feature to another is then independent of the file's order.
func sortFeatures(regionFeatures []regionFeature) {
	slices.SortFunc(regionFeatures, func(a, b regionFeature) int {
		if order := a.outlines[0].box.Min.Compare(b.outlines[0].box.Min); order != 0 {
			return order
		}
		return cmp.Or(
			slices.CompareFunc(a.outlines, b.outlines, compareOutlines),
			slices.CompareFunc(a.fields, b.fields, compareFields),
			strings.Compare(rawProperty(a.fields, "id"), rawProperty(b.fields, "id")),
		)
	})
}

func compareOutlines(a, b outline) int {
	return slices.CompareFunc(a.points, b.points, plane.Point.Compare)
}

// compareFields compares two properties. It ignores values that might be row numbers, which depend
// on the file's order.
func compareFields(a, b field) int {
	if a.name != b.name || a.name == "id" || meansRowCounter(a.name) {
		return strings.Compare(a.name, b.name)
	}
	return strings.Compare(a.value, b.value)
}

// groupParts groups the features by region, and sorts each region's features by descending size. If
// merge is true, features with the same ID, name and parents are parts of one region. Otherwise
// each feature is a region.
func groupParts(regionFeatures []regionFeature, merge bool) (regions [][]*regionFeature) {
	indexes := map[string]int{}
	for i := range regionFeatures {
		s := &regionFeatures[i]
		var identity []byte
		for _, p := range s.places {
			identity = strconv.AppendQuote(strconv.AppendQuote(identity, p.ID), p.Name)
		}
		index, seen := indexes[string(identity)]
		if !seen || !merge || s.places[0].ID == "" {
			index = len(regions)
			indexes[string(identity)] = index
			regions = append(regions, nil)
		}
		regions[index] = append(regions[index], s)
	}
	for _, parts := range regions {
		slices.SortStableFunc(parts, func(a, b *regionFeature) int {
			return cmp.Compare(b.largestRing().size, a.largestRing().size)
		})
	}
	return regions
}

// deriveIDs assigns a derived ID to each region that has no ID, or that shares its ID with another
// region. A region keeps a shared ID only if it is far larger than all other regions with that ID.
// In the Natural Earth data, for example, Australia has the same ID as the tiny Ashmore and Cartier
// Islands. Australia keeps the ID, and the islands get a derived one.
func (r *reader) deriveIDs(regions [][]*regionFeature) {
	const minOwnedShare = 0.9 // of the area of all regions with the ID
	uses, areas, taken := map[string]int{}, map[string]float64{}, map[string]bool{}
	for _, parts := range regions {
		id := parts[0].places[0].ID
		uses[id]++
		areas[id] += parts[0].largestRing().size
		taken[id] = true
	}
	for _, parts := range regions {
		s := parts[0]
		place, center := &s.places[0], s.largestRing().box.Middle()
		switch id := place.ID; {
		case id == "":
			place.ID = DeriveID(namelessBase, center, taken)
			place.Name = place.ID
			r.addRegionFinding(s, "no-id", Message("derived-id"))
		case uses[id] > 1 && s.largestRing().size <= minOwnedShare*areas[id]:
			place.ID = DeriveID(id, center, taken)
			r.addRegionFinding(s, "duplicate-id", Message("suffixed-id", uses[id], id))
		}
	}
}
