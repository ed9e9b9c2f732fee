package diff

import (
	"slices"

	"dongne/full/geo/region"
)

const (
	// minSquareMeters is the smallest change that is reported. Smaller changes can be rounding
	// errors, because intersecting the old and new regions moves their borders by up to a
	// centimeter.
	minSquareMeters = 1

	// A removed and an added region count as one region with a new ID if they share this much of
	// their land. A smaller share is enough if they have the same name.
	minRecodedShare         = 0.999
	minRecodedShareSameName = 0.5

	// In a layer with at least minRegionsForRedraw regions, most of which changed shape, a change
	// is reported only if it is more than redrawFactor times the median change.
	minRegionsForRedraw = 20
	redrawFactor        = 3
)

// A layerView is one layer of a coverage. It is empty if the coverage has no such layer.
type layerView struct {
	*region.Coverage
	layer   int // -1 if there is no such layer
	regions []region.Region
	numbers map[string]int32 // maps a region's ID to its number
}

func newLayerView(c *region.Coverage, name string) *layerView {
	v := &layerView{Coverage: c, layer: c.LayerNumber(name), numbers: map[string]int32{}}
	if v.layer >= 0 {
		v.regions = c.Layers()[v.layer].Regions
	}
	for i, r := range v.regions {
		v.numbers[r.ID] = int32(i)
	}
	return v
}

// above takes a region of the finest layer, and returns the region of this layer that contains it,
// or region.None.
func (v *layerView) above(finest int32) int32 {
	if v.layer < 0 {
		return region.None
	}
	return v.Ancestor(v.layer, finest)
}

func (v *layerView) place(number int32) Place {
	if number == region.None {
		return Place{}
	}
	return Place{v.regions[number].ID, v.regions[number].Name}
}

// parent returns the ID of a region's parent, or "" if the region has none.
func (v *layerView) parent(number int32) string {
	if parent := v.regions[number].Parent; parent != region.None {
		return v.Region(v.layer+1, parent).ID
	}
	return ""
}

func (v *layerView) area(number int32) float64 { return v.Measurements(v.layer, number).Area }

// aggregatePieces converts pieces of the finest layers to pieces of the layers before and after. It
// replaces each piece's two regions with their ancestors in those layers, and adds up the pieces
// that then have the same pair of regions. The result is sorted.
func aggregatePieces(pieces []piece, before, after *layerView) (mapped []piece) {
	for _, p := range pieces {
		p.before, p.after = before.above(p.before), after.above(p.after)
		if p.before != region.None || p.after != region.None {
			mapped = append(mapped, p)
		}
	}
	slices.SortStableFunc(mapped, piece.compare)
	sums := mapped[:0]
	for _, p := range mapped {
		if last := len(sums) - 1; last >= 0 && p.compare(sums[last]) == 0 {
			sums[last].squareMeters += p.squareMeters
		} else {
			sums = append(sums, p)
		}
	}
	return sums
}

// compareLayer returns the changes in one layer. A region is "recoded" if it is the same place
// under a new ID. recodedParents maps the old IDs of the recoded regions in the next coarser layer
// to their new IDs.
func compareLayer(before, after *layerView, pieces []piece, recodedParents map[string]string) Layer {
	// The lists are empty rather than nil, so that the JSON has no null.
	l := Layer{
		Added: []Place{}, Removed: []Place{}, Renamed: []Change{}, Recoded: []Change{},
		Moved: []Change{}, Reshaped: []Shape{}, Crosswalk: []Share{},
	}
	pieces = aggregatePieces(pieces, before, after)
	kept := make([]float64, len(before.regions)) // the square meters that each region keeps
	recoded := map[string]bool{}                 // both the old and the new IDs
	for _, p := range pieces {
		if p.before == region.None || p.after == region.None {
			continue
		}
		oldPlace, newPlace := before.place(p.before), after.place(p.after)
		_, stillExists := after.numbers[oldPlace.ID]
		_, existed := before.numbers[newPlace.ID]
		largerArea := max(before.area(p.before), after.area(p.after))
		switch {
		case oldPlace.ID == newPlace.ID:
			kept[p.before] = p.squareMeters
		case !stillExists && !existed && p.squareMeters > requiredShare(oldPlace, newPlace)*largerArea:
			l.Recoded = append(l.Recoded, Change{newPlace, oldPlace.ID, newPlace.ID})
			recoded[oldPlace.ID], recoded[newPlace.ID] = true, true
		}
	}
	for i, r := range before.regions {
		if newNumber, stillExists := after.numbers[r.ID]; stillExists {
			l.compareRegion(before, after, int32(i), newNumber, kept[i], recodedParents)
		} else if !recoded[r.ID] {
			l.Removed = append(l.Removed, Place{r.ID, r.Name})
		}
	}
	for _, r := range after.regions {
		if _, existed := before.numbers[r.ID]; !existed && !recoded[r.ID] {
			l.Added = append(l.Added, Place{r.ID, r.Name})
		}
	}
	l.dropRedrawn()
	l.buildCrosswalk(before, after, pieces, kept)
	return l
}

// requiredShare returns the share of land that two regions must have in common to count as one
// recoded region.
func requiredShare(oldPlace, newPlace Place) float64 {
	if oldPlace.Name != "" && oldPlace.Name == newPlace.Name {
		return minRecodedShareSameName
	}
	return minRecodedShare
}

// dropRedrawn shortens Reshaped if most regions changed shape, as happens when a map is redrawn or
// comes from another agency. It keeps only the regions whose change is more than redrawFactor times
// the median change.
func (l *Layer) dropRedrawn() {
	if l.commonRegions < minRegionsForRedraw || 2*len(l.Reshaped) <= l.commonRegions {
		return
	}
	shares := make([]float64, len(l.Reshaped))
	for i, s := range l.Reshaped {
		shares[i] = s.changedShare
	}
	slices.Sort(shares)
	median := shares[len(shares)/2]
	l.Reshaped = slices.DeleteFunc(l.Reshaped, func(s Shape) bool {
		return s.changedShare <= redrawFactor*median
	})
}

// compareRegion records the changes of a region whose ID exists in both versions. keptArea is the
// area that belongs to the region in both.
func (l *Layer) compareRegion(
	before, after *layerView, oldNumber, newNumber int32, keptArea float64, recodedParents map[string]string,
) {
	place := after.place(newNumber)
	if name := before.place(oldNumber).Name; name != place.Name {
		l.Renamed = append(l.Renamed, Change{place, name, place.Name})
	}
	from, to := before.parent(oldNumber), after.parent(newNumber)
	// The region has not moved if its parent only got a new ID.
	if from != to && (from == "" || recodedParents[from] != to) {
		l.Moved = append(l.Moved, Change{place, from, to})
	}
	l.commonRegions++
	oldArea, newArea := before.area(oldNumber), after.area(newNumber)
	if largerArea := max(oldArea, newArea); largerArea-keptArea >= minSquareMeters {
		l.Reshaped = append(l.Reshaped, Shape{place, oldArea, newArea, 1 - keptArea/largerArea})
	}
}

// buildCrosswalk sets l.Crosswalk and l.Changed. kept[i] is the area that still belongs to old
// region i in the new version.
func (l *Layer) buildCrosswalk(before, after *layerView, pieces []piece, kept []float64) {
	changed, total := 0.0, 0.0
	for _, p := range pieces {
		from, to := before.place(p.before).ID, after.place(p.after).ID
		total += p.squareMeters
		if from != to {
			changed += p.squareMeters
		}
		keptAllLand := from == to && before.area(p.before)-kept[p.before] < minSquareMeters
		if p.squareMeters < minSquareMeters || keptAllLand {
			continue
		}
		s := Share{From: from, To: to, SquareMeters: p.squareMeters}
		if p.before != region.None {
			s.Share = min(1, p.squareMeters/before.area(p.before))
		}
		l.Crosswalk = append(l.Crosswalk, s)
	}
	l.Changed = changed / max(total, minSquareMeters)
}
