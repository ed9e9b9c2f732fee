package source

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/geo/plane"
)

// buildRegions turns the features into regions, with one Place per layer. It guesses the layers if
// keys is nil. It fails if the keys or the options specify a property that no feature has.
func (r *reader) buildRegions(keys []layerKey, o Options) error {
	for i := range r.regionFeatures {
		// Treat a feature's "id" member as a property, unless the feature has a property of that
		// name.
		if s := &r.regionFeatures[i]; s.id != "" && rawProperty(s.fields, "id") == "" {
			text, _ := json.Marshal(s.id)
			s.fields = append(s.fields, field{"id", string(text)})
		}
	}
	if len(r.regionFeatures) > 0 {
		err := checkProperties(r.regionFeatures, append(keys, layerKey{id: o.ID, name: o.Name}))
		if err != nil {
			return err
		}
		sortFeatures(r.regionFeatures)
		if keys == nil {
			keys = columnsOf(r.regionFeatures).guessLayers(o)
			r.report.Add(Finding{Kind: "guessed", Detail: Message("guessed-layers", formatKeys(keys))})
		}
	}
	r.keys = keys
	for _, k := range keys {
		r.data.Layers = append(r.data.Layers, k.layer)
	}
	for i := range r.regionFeatures {
		r.regionFeatures[i].places = r.readPlaces(&r.regionFeatures[i], keys)
	}
	if err := r.checkNamesLegible(); err != nil {
		return err
	}
	if len(keys) == 0 {
		return nil
	}
	finest := keys[0]
	for _, s := range r.dropped {
		id := cmp.Or(propertyText(s.fields, finest.id), s.id, propertyText(s.fields, finest.name))
		r.regionIDs["#"+strconv.Itoa(s.number)] = id
	}
	for level := len(keys) - 1; level > 0; level-- {
		r.reconcileParents(level, keys[level].id == keys[level].name)
	}
	// Merge features with the same ID, unless that ID is only a name and there is no parent layer.
	// Two features with the same name might then be unrelated places.
	merge := len(keys) > 1 || finest.id != finest.name || keyRank(finest.id) != notKey
	regions := groupParts(r.regionFeatures, merge)
	r.deriveIDs(regions)
	for _, parts := range regions {
		r.addRegion(parts, keys)
	}
	return nil
}

// addRegionFinding reports a defect of a region's feature.
func (r *reader) addRegionFinding(s *regionFeature, kind, detail string) {
	r.addFinding(&feature{number: s.number}, kind, &s.outlines[0].points[0], detail)
}

// readPlaces returns a feature's own ID and name, followed by its parents' IDs and names.
func (r *reader) readPlaces(s *regionFeature, keys []layerKey) []Place {
	places := make([]Place, len(keys))
	for level := len(keys) - 1; level >= 0; level-- {
		p := Place{r.normalizedText(s, keys[level].id), r.normalizedText(s, keys[level].name)}
		p.ID = cmp.Or(p.ID, p.Name)
		p.Name = cmp.Or(p.Name, p.ID)
		// Strip the parents from a full name such as 서울특별시 종로구 사직동 (city, district, neighborhood).
		// Names in other scripts are not addresses, as Brandenburg an der Havel shows.
		for _, parent := range slices.Backward(places[level+1:]) {
			first, _ := utf8.DecodeRuneInString(parent.Name)
			if unicode.In(first, unicode.Hangul, unicode.Han) {
				p.Name = strings.TrimPrefix(p.Name, parent.Name+" ")
			}
		}
		places[level] = p
	}
	return places
}

// reconcileParents makes all features agree on the name and the parent of each place at the given
// level. If features disagree, the westernmost feature decides.
//
// The exception is a level whose IDs are names. There, the same name under two parents means two
// different places, so each place's ID gets its parent's ID as a prefix.
func (r *reader) reconcileParents(level int, idsAreNames bool) {
	first, ambiguous := map[string][]Place{}, map[string]bool{}
	for _, s := range r.regionFeatures {
		places := s.places[level:]
		if earlier, seen := first[places[0].ID]; !seen {
			first[places[0].ID] = places
		} else if len(places) > 1 && earlier[1].ID != places[1].ID {
			ambiguous[places[0].ID] = true
		}
	}
	for i := range r.regionFeatures {
		s := &r.regionFeatures[i]
		switch place := &s.places[level]; {
		case place.ID == "": // the feature has no place at this level
		case !ambiguous[place.ID]:
			place.Name = first[place.ID][0].Name
		case idsAreNames && s.places[level+1].ID != "":
			place.ID = s.places[level+1].ID + " " + place.ID
		case s.places[level+1].ID != first[place.ID][1].ID:
			r.addRegionFinding(s, "parents", Message("conflicting-parents",
				place.ID, s.places[level+1].ID, first[place.ID][1].ID))
			copy(s.places[level:], first[place.ID])
		}
	}
}

// addRegion adds a region that consists of the given features. The region gets the first feature's
// properties.
func (r *reader) addRegion(parts []*regionFeature, keys []layerKey) {
	s := parts[0]
	if len(parts) > 1 {
		var outlines []outline
		for i, part := range parts {
			for _, o := range part.outlines {
				// Renumber the polygons, so that different features never share a number.
				o.polygon = len(parts)*o.polygon + i
				outlines = append(outlines, o)
			}
		}
		r.addRegionFinding(s, "duplicate-id",
			Message("merged-features", len(parts), s.places[0].ID))
		s.outlines = r.repairNesting(&feature{number: s.number}, outlines)
	}
	if len(s.outlines) == 0 {
		return // repairNesting dropped the region and reported it
	}
	r.data.Regions = append(r.data.Regions, Region{
		Places:     s.places,
		Properties: otherProperties(s.fields, keys),
		Polygons:   polygonsOf(s.outlines),
	})
	for _, part := range parts {
		r.regionIDs["#"+strconv.Itoa(part.number)] = s.places[0].ID
	}
}

// polygonsOf returns the rings of each polygon, in their original order.
func polygonsOf(outlines []outline) (polygons [][][]plane.Point) {
	indexes := map[int]int{}
	for _, o := range outlines {
		i, known := indexes[o.polygon]
		if !known {
			i, polygons = len(polygons), append(polygons, nil)
			indexes[o.polygon] = i
		}
		polygons[i] = append(polygons[i], o.points)
	}
	return polygons
}

// otherProperties returns the properties that no layer uses, as a JSON object.
func otherProperties(fields []field, keys []layerKey) string {
	others := map[string]json.RawMessage{}
	for _, f := range fields {
		uses := func(k layerKey) bool { return k.id == f.name || k.name == f.name }
		if !slices.ContainsFunc(keys, uses) {
			others[f.name] = json.RawMessage(f.value)
		}
	}
	text, err := json.Marshal(others)
	if err != nil {
		panic("source: " + err.Error()) // parseFields validated every value
	}
	return string(text)
}

// reportSwapped reports outliers that would be near the other regions if their longitude and
// latitude were swapped. It does nothing unless most regions are close together.
func (r *reader) reportSwapped() {
	var lons, lats []float64
	for _, region := range r.data.Regions {
		lon, lat := region.Polygons[0][0][0].LonLat()
		lons, lats = append(lons, lon), append(lats, lat)
	}
	slices.Sort(lons)
	slices.Sort(lats)
	n := len(lons)
	// The middle half of the regions must be within 20 degrees on both axes.
	if n < 5 || lons[n*3/4]-lons[n/4] > 20 || lats[n*3/4]-lats[n/4] > 20 {
		return
	}
	lon0, lat0 := lons[n/2], lats[n/2]
	for _, region := range r.data.Regions {
		lon, lat := region.Polygons[0][0][0].LonLat()
		distance := math.Hypot(lon-lon0, lat-lat0)
		if distance > 10 && math.Hypot(lat-lon0, lon-lat0) < distance/4 {
			r.report.Add(Finding{
				Kind:    "swapped-suspected",
				Feature: region.Places[0].ID,
				Lon:     lon,
				Lat:     lat,
				Detail:  Message("axes-look-swapped"),
			})
		}
	}
}
