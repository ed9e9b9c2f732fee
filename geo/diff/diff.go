// Package diff compares two coverages. [Compare] returns a [Diff] that lists the changed regions of
// each layer, and how much land moved from each region to each other region.
package diff

import (
	"slices"

	"dongne/geo/region"
)

// Diff is what changed.
type Diff struct {
	Changed float64 `json:"changed"` // of the layer neighbourhood, or else of the finest one that both have, or else of the finest of each
	Layers  []Layer `json:"layers"`  // the finest first
}

// Layer is what changed in one layer. Regions are the same if they have the same id. All lists are by the id before, or after if there is none.
type Layer struct {
	Name     string   `json:"layer"`
	Changed  float64  `json:"changed"` // share of the land that does not belong to the same region before and after, and to one at least once
	Added    []Place  `json:"added"`
	Removed  []Place  `json:"removed"`
	Renamed  []Change `json:"renamed"`
	Recoded  []Change `json:"recoded"`  // they are where another one was, whose id is gone: neither added nor removed
	Moved    []Change `json:"moved"`    // between parents; a parent that was only recoded is the same
	Reshaped []Shape  `json:"reshaped"` // where most regions were, those that changed far more than most

	// Crosswalk has the land of every region that did not keep all of it, and land that had no region.
	Crosswalk []Share `json:"crosswalk"`

	common int // regions that are there before and after
}

// Place is a region.
type Place struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// Change is a region, as it is called now, and what was changed.
type Change struct {
	Place
	From string `json:"from"` // a name, or an id
	To   string `json:"to"`
}

// Shape is a region that got or lost land.
type Shape struct {
	Place
	Before float64 `json:"before_metres2"`
	After  float64 `json:"after_metres2"`

	changed float64 // share of the land that it did not keep
}

// Share is land that went from one region to another. An empty id is no region.
type Share struct {
	From         string  `json:"from"`
	To           string  `json:"to"`
	Share        float64 `json:"share"` // of the area of From; 0 without one
	SquareMeters float64 `json:"metres2"`
}

// defaultLayer is the one by which people know where they are.
const defaultLayer = "neighbourhood"

// Compare says what changed from a to b.
func Compare(a, b *region.Coverage) *Diff {
	d, pieces := &Diff{}, overlay(a, b)
	hasCommonLayer, hasDefaultLayer := false, false
	var recoded map[string]string // from the ids of the layer above to its new ones
	for _, name := range slices.Backward(layerNames(a, b)) {
		before, after := newLayerView(a, name), newLayerView(b, name)
		l := compareLayer(before, after, pieces, recoded)
		l.Name, recoded = name, map[string]string{}
		for _, r := range l.Recoded {
			recoded[r.From] = r.To
		}
		d.Layers = append(d.Layers, l)
		if before.layer >= 0 && after.layer >= 0 && !hasDefaultLayer {
			d.Changed, hasCommonLayer, hasDefaultLayer = l.Changed, true, name == defaultLayer
		}
	}
	if !hasCommonLayer { // the layer may only have another name
		l := compareLayer(newLayerView(a, a.Layers()[0].Name), newLayerView(b, b.Layers()[0].Name), pieces, nil)
		d.Changed = l.Changed
	}
	slices.Reverse(d.Layers)
	return d
}

// layerNames returns the names of all layers, the finest first.
func layerNames(a, b *region.Coverage) (names []string) {
	for _, l := range a.Layers() {
		names = append(names, l.Name)
	}
	insertAt := len(names)
	for _, l := range slices.Backward(b.Layers()) {
		if i := slices.Index(names, l.Name); i >= 0 {
			insertAt = i
		} else {
			names = slices.Insert(names, insertAt, l.Name)
		}
	}
	return names
}
