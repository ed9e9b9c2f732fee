package source

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dongne/full/geo/plane"
)

// checkProperties fails if one of the keys names a property that no feature has.
func checkProperties(regionFeatures []regionFeature, keys []layerKey) error {
	for _, k := range keys {
		for _, name := range []string{k.id, k.name} {
			if name == "" || hasProperty(regionFeatures, name) {
				continue
			}
			var names []string
			for _, f := range regionFeatures[0].fields {
				names = append(names, f.name)
			}
			return fmt.Errorf("no region has the property %.100q; the first region has %.1000s",
				name, strings.Join(names, ", "))
		}
	}
	return nil
}

func hasProperty(regionFeatures []regionFeature, property string) bool {
	return slices.ContainsFunc(regionFeatures, func(s regionFeature) bool {
		return rawProperty(s.fields, property) != ""
	})
}

// columns is a view of the features' properties as a table.
type columns struct {
	regionFeatures []regionFeature
	byLower        map[string]string // property names, by their lowercase form

	// candidates are the properties that could hold IDs or names. More than half of the features
	// must have such a property, and it must not be a style, a constant or a row counter.
	candidates []string
}

func columnsOf(regionFeatures []regionFeature) columns {
	c := columns{regionFeatures: regionFeatures, byLower: map[string]string{}}
	uses := map[string]int{}
	var names []string
	for _, s := range regionFeatures {
		for _, f := range s.fields {
			uses[f.name]++
			if uses[f.name] == 1 {
				names = append(names, f.name)
				lower := strings.ToLower(f.name)
				c.byLower[lower] = cmp.Or(c.byLower[lower], f.name)
			}
		}
	}
	for _, name := range names {
		switch {
		case 2*uses[name] <= len(regionFeatures): // too few features have it
		case c.isRowCounter(name):
			delete(c.byLower, strings.ToLower(name))
		case !meansStyle(name) && !c.hasColors(name) && !c.isConstant(name):
			c.candidates = append(c.candidates, name)
		}
	}
	return c
}

// count returns the number of features that have a property, and the property's number of distinct
// values.
func (c columns) count(name string) (filled, distinctValues int) {
	distinct := map[string]bool{}
	for _, s := range c.regionFeatures {
		if v := propertyText(s.fields, name); v != "" {
			filled++
			distinct[v] = true
		}
	}
	return filled, len(distinct)
}

// countMatching returns the number of features whose value of a property satisfies match.
func (c columns) countMatching(name string, match func(value string) bool) (n int) {
	for _, s := range c.regionFeatures {
		if match(propertyText(s.fields, name)) {
			n++
		}
	}
	return n
}

// firstPresent chooses one of the given space-separated property names. It prefers the first
// property that at least nine tenths of the features have. Otherwise it chooses the most common
// property, provided that more than half of the features have it. It returns the property's name
// and its number of distinct values, or "" and 0 if no property qualifies.
func (c columns) firstPresent(names string) (name string, values int) {
	maxFilled := len(c.regionFeatures) / 2
	for lower := range strings.FieldsSeq(names) {
		next := c.byLower[lower]
		if next == "" || 10*maxFilled >= 9*len(c.regionFeatures) {
			continue
		}
		if filled, n := c.count(next); filled > maxFilled {
			name, values, maxFilled = next, n, filled
		}
	}
	return name, values
}

// guessLayers returns the ID and name properties of the finest layer and of its parent layers.
func (c columns) guessLayers(o Options) []layerKey {
	name, _ := c.firstPresent(knownLevels[0].names + " " + knownLevels[1].names)
	if name == "" || c.isConstant(name) {
		name = c.guessName()
	}
	finest := layerKey{layer: "neighbourhood", id: o.ID, name: name}
	level := 1 // an index into knownLevels
	if o.ID == "" {
		finest, level = c.guessFinest(name)
	}
	keys := []layerKey{finest}
	// The first two known levels are both neighborhoods, so parent layers start at index 2 or
	// later.
	for _, l := range knownLevels[max(level, 1)+1:] {
		if id, _ := c.firstPresent(l.ids); id != "" && id != finest.id && id != finest.name {
			name, _ := c.firstPresent(l.names)
			keys = append(keys, layerKey{l.layer, id, cmp.Or(name, id)})
		}
	}
	if c.isCategory(finest.name, finest.id) {
		finest.name = ""
	}
	keys[0].name = cmp.Or(o.Name, finest.name, finest.id)
	return keys
}

// guessFinest returns the ID and name properties of the finest layer, and that layer's index in
// knownLevels. The argument is the property that most likely holds the regions' names.
//
// It prefers the first well-known ID property whose values differ for most features. There is an
// exception if that ID belongs to a coarse level, such as districts, and the features have their
// own names in addition to the district's name. Such features are taken to be smaller regions
// within the districts, unless every feature has a different district ID.
func (c columns) guessFinest(name string) (layerKey, int) {
	guessed := c.guessKey(name)
	for i, l := range knownLevels {
		id, values := c.firstPresent(l.ids)
		if 2*values <= len(c.regionFeatures) {
			continue
		}
		levelName, _ := c.firstPresent(l.names)
		levelName = cmp.Or(levelName, name, id)
		isUnique := id != levelName && values == len(c.regionFeatures)
		isCoarse, hasOwnNames := i > 1, name != "" && name != levelName
		if isCoarse && hasOwnNames && !isUnique {
			break
		}
		if strings.EqualFold(id, "id") && guessed != "" && c.countsFrom(id, 1) {
			break // the values may be row numbers, and there is another key
		}
		return layerKey{l.layer, id, levelName}, i
	}
	id := cmp.Or(guessed, name, c.firstUniqueText(), c.firstNameProperty())
	return layerKey{"neighbourhood", id, name}, 1
}

// guessKey returns the property that most likely identifies the regions, or "" if there is none.
// The argument is the property that holds the regions' names. guessKey prefers the key with the
// most distinct values. For example, if a city's zones are divided into wards, the ward number wins
// over the zone number.
func (c columns) guessKey(name string) (best string) {
	bestValues, bestRank := 0, notKey
	for _, candidate := range c.candidates {
		rank := keyRank(candidate)
		if rank == notKey || strings.EqualFold(candidate, "id") && c.countsFrom(candidate, 1) {
			continue
		}
		_, values := c.count(candidate)
		isBetter := values > bestValues || values == bestValues && rank > bestRank
		if isBetter && c.isKey(candidate, name, values) {
			best, bestValues, bestRank = candidate, values, rank
		}
	}
	return best
}

// isKey reports whether a property identifies regions. distinctValues is the property's number of
// distinct values. Several features are allowed to share a value if they also share the value of
// nameProperty, because they are then parts of one region. Real files have a few missing or wrong
// keys, so each condition needs to hold for only nine tenths of the data.
func (c columns) isKey(property, nameProperty string, distinctValues int) bool {
	isValid := isCode
	if keyRank(property) == numberKey {
		isValid = isNumbered
	}
	if 10*c.countMatching(property, isValid) < 9*len(c.regionFeatures) {
		return false
	}
	pairs := map[Place]bool{}
	for _, s := range c.regionFeatures {
		if id := propertyText(s.fields, property); id != "" {
			pairs[Place{id, propertyText(s.fields, nameProperty)}] = true
		}
	}
	if 10*distinctValues < 9*len(pairs) {
		return false
	}
	return 2*distinctValues > len(c.regionFeatures) || distinctValues > 1 && c.groupsIslands(property)
}

// groupsIslands reports whether features that share a value of the property rarely touch each
// other. Features that do not touch are probably the islands of one region. Features that do touch
// are probably separate regions with the same parent. To limit memory, groupsIslands checks only a
// few points of each feature.
func (c columns) groupsIslands(property string) bool {
	const samplesPerFeature = 4
	type sample struct {
		value string
		point plane.Point
	}
	owners := map[sample]int{}
	for i, s := range c.regionFeatures {
		points := s.largestRing().points
		for n := range samplesPerFeature {
			owners[sample{propertyText(s.fields, property), points[n*len(points)/samplesPerFeature]}] = i
		}
	}
	touching := map[int]bool{}
	for i, s := range c.regionFeatures {
		v := propertyText(s.fields, property)
		for _, p := range s.largestRing().points {
			if owner, sampled := owners[sample{v, p}]; sampled && owner != i {
				touching[i], touching[owner] = true, true
			}
		}
	}
	return 2*len(touching) < len(c.regionFeatures)
}

// isRowCounter reports whether a property only numbers the rows of the file. It does not compare
// the values with the rows' positions, because the result would then depend on the file's order.
func (c columns) isRowCounter(name string) bool {
	if !strings.EqualFold(name, "id") {
		return meansRowCounter(name) && 2*c.countMatching(name, isInteger) > len(c.regionFeatures)
	}
	// A property named "id" is a row counter in two cases. GeoPandas fills it with the zero-based
	// row index, and ArcGIS fills it with a copy of the row counter OBJECTID.
	isRealID := func(s regionFeature) bool {
		id := propertyText(s.fields, name)
		return !isInteger(id) || !slices.ContainsFunc(s.fields, func(f field) bool {
			return textOf(f.value) == id && meansRowCounter(f.name)
		})
	}
	return c.countsFrom(name, 0) || !slices.ContainsFunc(c.regionFeatures, isRealID)
}

// countsFrom reports whether a property's values are consecutive integers that start with the given
// number, each exactly once and in any order.
func (c columns) countsFrom(name string, first int) bool {
	seen := make([]bool, len(c.regionFeatures))
	for _, s := range c.regionFeatures {
		n, err := strconv.Atoi(propertyText(s.fields, name))
		if err != nil || n < first || n-first >= len(seen) || seen[n-first] {
			return false
		}
		seen[n-first] = true
	}
	return true
}

// firstUniqueText returns the first string property whose values are all distinct, or "".
func (c columns) firstUniqueText() string {
	for _, name := range c.candidates {
		_, values := c.count(name)
		if values == len(c.regionFeatures) &&
			strings.HasPrefix(rawProperty(c.regionFeatures[0].fields, name), `"`) {
			return name
		}
	}
	return ""
}

// firstNameProperty returns the first property whose own name means "name", whatever its values
// are. It returns "" if there is none.
func (c columns) firstNameProperty() string {
	if i := slices.IndexFunc(c.candidates, meansName); i >= 0 {
		return c.candidates[i]
	}
	return ""
}

// guessName returns the text property that most likely holds the regions' names, or "" if there is
// none. It picks the one with the most distinct values, and doubles that count if the property's
// own name means "name". It skips properties that describe people.
func (c columns) guessName() (best string) {
	bestScore := 0
	for _, name := range c.candidates {
		texts, distinct := 0, map[string]bool{}
		for _, s := range c.regionFeatures {
			v := propertyText(s.fields, name)
			if isText(v) && strings.HasPrefix(rawProperty(s.fields, name), `"`) {
				texts++
				distinct[v] = true
			}
		}
		score := len(distinct)
		if meansName(name) {
			score *= 2
		}
		if 2*texts > len(c.regionFeatures) && score > bestScore && !meansPerson(name) {
			best, bestScore = name, score
		}
	}
	return best
}

// isCategory reports whether a property has too few distinct values to hold the regions' names. The
// number of regions is the number of distinct values of idProperty. A property has too few values
// in two cases:
//   - It has a single value, and there are several regions.
//   - It has fewer than half as many values as there are regions, and its own name does not mean
//     "name".
func (c columns) isCategory(property, idProperty string) bool {
	_, values := c.count(property)
	_, regions := c.count(idProperty)
	return values == 1 && regions > 1 || !meansName(property) && 2*values < regions
}

// isConstant reports whether a property has the same value in all features. It returns false if the
// features seem to be the islands of one region, which share even their ID and name.
func (c columns) isConstant(property string) bool {
	_, values := c.count(property)
	return values == 1 && !c.groupsIslands(property)
}

// hasColors reports whether all values of a property are CSS colors. Values such as #101 and #102
// could be house numbers, so at least one value must have more than three digits or contain a
// letter.
func (c columns) hasColors(name string) (certain bool) {
	for _, s := range c.regionFeatures {
		v := propertyText(s.fields, name)
		if v != "" && !colorPattern.MatchString(v) {
			return false
		}
		certain = certain || v != "" && (len(v) > len("#101") || !isInteger(v[1:]))
	}
	return certain
}
