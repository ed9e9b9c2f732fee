package source

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/geo/plane"
)

// buildRegions turns the subjects into regions, with one place per layer. It guesses the layers if
// keys is nil, and fails if no subject has a property that keys or o specifies.
func (r *reader) buildRegions(keys []key, o Options) error {
	for i := range r.subjects {
		if s := &r.subjects[i]; s.id != "" && raw(s.fields, "id") == "" { // the feature's id member
			text, _ := json.Marshal(s.id)
			s.fields = append(s.fields, field{"id", string(text)})
		}
	}
	if len(r.subjects) > 0 {
		err := checkProperties(r.subjects, append(keys, key{id: o.ID, name: o.Name}))
		if err != nil {
			return err
		}
		sortSubjects(r.subjects)
		if keys == nil {
			keys = columnsOf(r.subjects).guessLayers(o)
			r.found.Add(Finding{Kind: "guessed", Detail: "the layers are " + describe(keys)})
		}
	}
	r.keys = keys
	for _, k := range keys {
		r.data.Layers = append(r.data.Layers, k.layer)
	}
	for i := range r.subjects {
		r.subjects[i].places = r.readPlaces(&r.subjects[i], keys)
	}
	if err := r.legible(); err != nil {
		return err
	}
	if len(keys) == 0 {
		return nil
	}
	finest := keys[0]
	for _, s := range r.lost {
		id := cmp.Or(value(s.fields, finest.id), s.id, value(s.fields, finest.name))
		r.ids["#"+strconv.Itoa(s.number)] = id
	}
	for level := len(keys) - 1; level > 0; level-- {
		r.reconcileParents(level, keys[level].id == keys[level].name)
	}
	// Without a key or a parent, two features with the same name may be unrelated places.
	merge := len(keys) > 1 || finest.id != finest.name || keyRank(finest.id) != notKey
	regions := groupParts(r.subjects, merge)
	r.deriveIDs(regions)
	for _, parts := range regions {
		r.addRegion(parts, keys)
	}
	return nil
}

// about adds a finding about a subject.
func (r *reader) about(s *subject, kind, detail string) {
	r.note(&feature{number: s.number}, kind, &s.outlines[0].points[0], detail)
}

// readPlaces returns a subject's own ID and name, followed by its parents' IDs and names.
func (r *reader) readPlaces(s *subject, keys []key) []Place {
	places := make([]Place, len(keys))
	for level := len(keys) - 1; level >= 0; level-- {
		p := Place{r.text(s, keys[level].id), r.text(s, keys[level].name)}
		p.ID = cmp.Or(p.ID, p.Name)
		p.Name = cmp.Or(p.Name, p.ID)
		for _, parent := range slices.Backward(places[level+1:]) { // 서울특별시 종로구 사직동
			if parent.Name != "" {
				p.Name = strings.TrimPrefix(p.Name, parent.Name+" ")
			}
		}
		places[level] = p
	}
	return places
}

// reconcileParents gives each place of a level one name and one parent, which the westernmost
// feature determines. If the level's IDs are names, places with the same name and different parents
// are distinct instead, and the parent's ID is prepended to their IDs.
func (r *reader) reconcileParents(level int, idsAreNames bool) {
	first, ambiguous := map[string][]Place{}, map[string]bool{}
	for _, s := range r.subjects {
		places := s.places[level:]
		if earlier, seen := first[places[0].ID]; !seen {
			first[places[0].ID] = places
		} else if len(places) > 1 && earlier[1].ID != places[1].ID {
			ambiguous[places[0].ID] = true
		}
	}
	for i := range r.subjects {
		s := &r.subjects[i]
		switch place := &s.places[level]; {
		case place.ID == "":
		case !ambiguous[place.ID]:
			place.Name = first[place.ID][0].Name
		case idsAreNames && s.places[level+1].ID != "":
			place.ID = s.places[level+1].ID + " " + place.ID
		case s.places[level+1].ID != first[place.ID][1].ID:
			r.about(s, "parents", fmt.Sprintf(
				"this feature puts %s in %q, but another puts it in %q, which is used",
				place.ID, s.places[level+1].ID, first[place.ID][1].ID))
			copy(s.places[level:], first[place.ID])
		}
	}
}

// addRegion adds the region that consists of parts. It has the first part's properties.
func (r *reader) addRegion(parts []*subject, keys []key) {
	s := parts[0]
	if len(parts) > 1 {
		var outlines []outline
		for i, part := range parts {
			for _, o := range part.outlines {
				o.polygon = len(parts)*o.polygon + i
				outlines = append(outlines, o)
			}
		}
		r.about(s, "duplicate-id",
			fmt.Sprintf("%d features are %s: taken as its parts", len(parts), s.places[0].ID))
		s.outlines = r.fit(&feature{number: s.number}, outlines)
	}
	if len(s.outlines) == 0 {
		return // fit dropped the region and reported it
	}
	r.data.Regions = append(r.data.Regions, Region{
		Places:     s.places,
		Properties: otherProperties(s.fields, keys),
		Polygons:   polygonsOf(s.outlines),
	})
	for _, part := range parts {
		r.ids["#"+strconv.Itoa(part.number)] = s.places[0].ID
	}
}

// polygonsOf returns the rings of each polygon, in their original order.
func polygonsOf(outlines []outline) (all [][][]plane.Point) {
	number := map[int]int{}
	for _, o := range outlines {
		i, known := number[o.polygon]
		if !known {
			i, all = len(all), append(all, nil)
			number[o.polygon] = i
		}
		all[i] = append(all[i], o.points)
	}
	return all
}

// otherProperties returns the properties that no layer uses, as a JSON object.
func otherProperties(fields []field, keys []key) string {
	others := map[string]json.RawMessage{}
	for _, f := range fields {
		uses := func(k key) bool { return k.id == f.name || k.name == f.name }
		if !slices.ContainsFunc(keys, uses) {
			others[f.name] = json.RawMessage(f.value)
		}
	}
	text, err := json.Marshal(others)
	if err != nil {
		panic("source: " + err.Error()) // fieldsOf validated every value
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
	if n < 5 || lons[n*3/4]-lons[n/4] > 20 || lats[n*3/4]-lats[n/4] > 20 {
		return
	}
	lon0, lat0 := lons[n/2], lats[n/2]
	for _, region := range r.data.Regions {
		lon, lat := region.Polygons[0][0][0].LonLat()
		distance := math.Hypot(lon-lon0, lat-lat0)
		if distance > 10 && math.Hypot(lat-lon0, lon-lat0) < distance/4 {
			r.found.Add(Finding{
				Kind:    "swapped-suspected",
				Feature: region.Places[0].ID,
				Lon:     lon,
				Lat:     lat,
				Detail: "the region is far from the other regions, but would be near them " +
					"if longitude and latitude were swapped; it is not changed",
			})
		}
	}
}
