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

// Nameless begins the ids of regions that have neither an id nor a name.
const Nameless = "feature-"

// finish makes regions of the subjects: it gives them their places, one for each layer. A property that none of them has is an error.
func (r *reader) finish(keys []key, o Options) error {
	for i := range r.subjects {
		if s := &r.subjects[i]; s.id != "" && raw(s.fields, "id") == "" { // GeoJSON's own
			text, _ := json.Marshal(s.id)
			s.fields = append(s.fields, field{"id", string(text)})
		}
	}
	if len(r.subjects) > 0 {
		all := columnsOf(r.subjects)
		if err := all.check(append(keys, key{id: o.ID, name: o.Name})); err != nil {
			return err
		}
		if keys == nil {
			keys = all.guess(o)
			r.found.Add(Finding{Kind: "guessed", Detail: "the layers are " + describe(keys)})
		}
	}
	r.keys = keys
	for _, k := range keys {
		r.data.Layers = append(r.data.Layers, k.layer)
	}
	for i := range r.subjects {
		r.subjects[i].places = r.places(&r.subjects[i], keys)
	}
	if err := r.legible(); err != nil {
		return err
	}
	for _, s := range r.lost {
		if len(keys) > 0 {
			r.ids["#"+strconv.Itoa(s.number)] = cmp.Or(value(s.fields, keys[0].id), s.id, value(s.fields, keys[0].name))
		}
	}
	for level := len(keys) - 1; level > 0; level-- {
		r.agree(level, keys[level].id == keys[level].name)
	}
	for _, same := range r.groups(len(keys) > 1 || len(keys) == 1 && keys[0].id != keys[0].name) {
		r.region(same, keys)
	}
	return nil
}

// about reports something on a region.
func (r *reader) about(s *subject, kind, detail string) {
	r.note(&feature{number: s.number}, kind, &s.outlines[0].points[0], detail)
}

// places reads what a subject says of itself and of what it lies in.
func (r *reader) places(s *subject, keys []key) []Place {
	all := make([]Place, len(keys))
	for level := len(keys) - 1; level >= 0; level-- {
		p := Place{r.text(s, keys[level].id), r.text(s, keys[level].name)}
		p.ID = cmp.Or(p.ID, p.Name)
		if p.ID == "" && level == 0 {
			p.ID = Nameless + strconv.Itoa(s.number)
			r.about(s, "no-id", "a region without an id and a name: called "+p.ID)
		}
		p.Name = cmp.Or(p.Name, p.ID)
		for _, above := range slices.Backward(all[level+1:]) { // 서울특별시 종로구 사직동
			if short, ok := strings.CutPrefix(p.Name, above.Name+" "); ok && above.Name != "" {
				p.Name = short
			}
		}
		all[level] = p
	}
	return all
}

// agree makes all regions that lie in one place of a level say the same of it. Where names are ids, two places may have one: then what they lie in
// becomes a part of their ids.
func (r *reader) agree(level int, named bool) {
	first, twice := map[string][]Place{}, map[string]bool{}
	for _, s := range r.subjects {
		all := s.places[level:]
		if before, ok := first[all[0].ID]; !ok {
			first[all[0].ID] = all
		} else if len(all) > 1 && before[1].ID != all[1].ID {
			twice[all[0].ID] = true
		}
	}
	for i := range r.subjects {
		s := &r.subjects[i]
		switch here := &s.places[level]; {
		case here.ID == "":
		case !twice[here.ID]:
			here.Name = first[here.ID][0].Name
		case named && s.places[level+1].ID != "":
			here.ID = s.places[level+1].ID + " " + here.ID
		case s.places[level+1].ID != first[here.ID][1].ID:
			r.about(s, "parents", fmt.Sprintf("%s lies in %q, and in %q elsewhere: the latter", here.ID, s.places[level+1].ID, first[here.ID][1].ID))
			copy(s.places[level:], first[here.ID])
		}
	}
}

// groups returns subjects that are one region: with the same id and, if that is sure to mean the same region, the same name and parents. To
// others it gives ids of their own.
func (r *reader) groups(sure bool) (all [][]*subject) {
	number, copies := map[string]int{}, map[string]int{}
	for i := range r.subjects {
		s := &r.subjects[i]
		id := s.places[0].ID
		if n, again := number[id]; again && sure && slices.Equal(s.places, all[n][0].places) {
			all[n] = append(all[n], s)
			continue
		}
		for again := true; again; _, again = number[s.places[0].ID] {
			if copies[id]++; copies[id] > 1 {
				s.places[0].ID = id + "-" + strconv.Itoa(copies[id])
			}
		}
		if s.places[0].ID != id {
			r.about(s, "duplicate-id", fmt.Sprintf("another region is %s, too: this one is called %s", id, s.places[0].ID))
		}
		number[s.places[0].ID] = len(all)
		all = append(all, []*subject{s})
	}
	return all
}

// region adds what one or more subjects are together.
func (r *reader) region(same []*subject, keys []key) {
	s := same[0]
	if len(same) > 1 {
		var all []outline
		for i, part := range same {
			for _, o := range part.outlines {
				o.polygon = len(same)*o.polygon + i
				all = append(all, o)
			}
		}
		r.about(s, "duplicate-id", fmt.Sprintf("%d features are %s: taken as its parts", len(same), s.places[0].ID))
		s.outlines = r.fit(&feature{number: s.number}, all)
	}
	if len(s.outlines) == 0 {
		return // refused
	}
	r.data.Regions = append(r.data.Regions, Region{Places: s.places, Properties: rest(s.fields, keys), Polygons: polygonsOf(s.outlines)})
	for _, part := range same {
		r.ids["#"+strconv.Itoa(part.number)] = s.places[0].ID
	}
}

// polygonsOf returns the rings of each polygon, in the order in which they come.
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

// rest returns the properties that are in no layer, as a JSON object.
func rest(fields []field, keys []key) string {
	others := map[string]json.RawMessage{}
	for _, f := range fields {
		if !slices.ContainsFunc(keys, func(k key) bool { return k.id == f.name || k.name == f.name }) {
			others[f.name] = json.RawMessage(f.value)
		}
	}
	text, err := json.Marshal(others)
	if err != nil {
		panic("source: " + err.Error()) // they were valid
	}
	return string(text)
}

// suspect reports regions that lie far from the others, but near them with longitude and latitude swapped, if the others lie close together.
func (r *reader) suspect() {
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
		if far := math.Hypot(lon-lon0, lat-lat0); far > 10 && math.Hypot(lat-lon0, lon-lat0) < far/4 {
			r.found.Add(Finding{Kind: "swapped-suspected", Feature: region.Places[0].ID, Lon: lon, Lat: lat,
				Detail: "far from the others, but near them if longitude and latitude were swapped: kept"})
		}
	}
}
