// Package diff compares two coverages, which are an old and a new version of a map of regions.
// [Compare] returns a [Diff] that lists the changed regions of each layer, and how much land moved
// between each pair of regions.
package diff

import (
	"slices"

	"dongne/full/geo/region"
)

// A Diff describes the changes between two coverages.
type Diff struct {
	// Changed is the share of the land that was reassigned. It is measured in the layer
	// "neighbourhood" if both coverages have it, and otherwise in the finest layer that both have.
	// If they have no layer in common, their finest layers are compared.
	Changed float64 `json:"changed"`
	Layers  []Layer `json:"layers"` // the finest first
}

// A Layer describes the changes in one layer. Regions are matched by ID. All lists are sorted by
// the old ID, or by the new ID if there is no old one.
type Layer struct {
	Name     string   `json:"layer"`
	Changed  float64  `json:"changed"` // the share of all land that now has another region
	Added    []Place  `json:"added"`
	Removed  []Place  `json:"removed"`
	Renamed  []Change `json:"renamed"`
	Recoded  []Change `json:"recoded"`  // same place, new ID; not listed as added or removed
	Moved    []Change `json:"moved"`    // regions with another parent, unless the parent was only recoded
	Reshaped []Shape  `json:"reshaped"` // regions that gained or lost land; only the outliers if most did

	// Crosswalk lists where the land of each region went, unless the region kept all of it. It also
	// lists land that had no region before.
	Crosswalk []Share `json:"crosswalk"`

	commonRegions int // the number of regions in both versions
}

// A Place identifies a region.
type Place struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// A Change describes a region whose name, ID or parent changed. Place holds its new ID and name,
// and From and To hold the old and the new value.
type Change struct {
	Place
	From string `json:"from"` // a name or an ID
	To   string `json:"to"`
}

// A Shape is a region that gained or lost land, with its areas in square meters.
type Shape struct {
	Place
	Before float64 `json:"before_metres2"`
	After  float64 `json:"after_metres2"`

	changedShare float64 // the share of its land that changed
}

// A Share is land that went from one region to another. An empty ID means no region.
type Share struct {
	From         string  `json:"from"`
	To           string  `json:"to"`
	Share        float64 `json:"share"` // relative to the area of From; 0 if From is empty
	SquareMeters float64 `json:"metres2"`
}

// defaultLayer is the layer that matters most to users.
const defaultLayer = "neighbourhood"

// Compare returns the changes from a to b.
func Compare(a, b *region.Coverage) *Diff {
	d, pieces := &Diff{}, overlay(a, b)
	hasCommonLayer, hasDefaultLayer := false, false
	var recoded map[string]string // old to new IDs in the next coarser layer
	for _, name := range slices.Backward(layerNames(a, b)) {
		before, after := newLayerView(a, name), newLayerView(b, name)
		l := compareLayer(before, after, pieces, recoded)
		l.Name, recoded = name, map[string]string{}
		for _, r := range l.Recoded {
			recoded[r.From] = r.To
		}
		d.Layers = append(d.Layers, l)
		// The loop goes from coarse to fine. d.Changed therefore ends up with the value of the
		// finest common layer, unless the default layer is reached first.
		if before.layer >= 0 && after.layer >= 0 && !hasDefaultLayer {
			d.Changed = l.Changed
			hasCommonLayer = true
			hasDefaultLayer = name == defaultLayer
		}
	}
	if !hasCommonLayer { // the layer may just have been renamed
		before, after := newLayerView(a, a.Layers()[0].Name), newLayerView(b, b.Layers()[0].Name)
		d.Changed = compareLayer(before, after, pieces, nil).Changed
	}
	slices.Reverse(d.Layers)
	return d
}

// layerNames returns the union of both coverages' layer names, the finest first.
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
