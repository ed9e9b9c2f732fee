package build

import (
	"fmt"
	"slices"

	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// layerRank returns a layer's index in defaultLayers. An unknown name ranks as the coarsest.
func layerRank(layer string) int {
	if i := slices.Index(defaultLayers, layer); i >= 0 {
		return i
	}
	return len(defaultLayers)
}

// attachParents appends each region's ancestors in the coarser level to the region's Places. The
// properties of l's regions might also name ancestors, which form additional layers. Such a layer
// is kept only if it is coarser than all layers of the coarser level.
func (l *level) attachParents(coarse *source.Data, report *source.Report) {
	layers := append(l.Layers[:1:1], coarse.Layers...)
	var retained []int
	for i, name := range l.Layers[1:] {
		if layerRank(name) > layerRank(layers[len(layers)-1]) {
			layers, retained = append(layers, name), append(retained, i+1)
		}
	}
	parents := l.findParents(coarse, report)
	for i := range l.Regions {
		r := &l.Regions[i]
		places := append(make([]source.Place, 0, len(layers)), r.Places[0])
		if parents != nil && parents[i] != region.None {
			places = append(places, coarse.Regions[parents[i]].Places...)
		}
		places = places[:1+len(coarse.Layers)] // a region without a parent gets empty places
		for _, k := range retained {
			places = append(places, r.Places[k])
		}
		r.Places = places
	}
	l.Layers = layers
}

// findParents returns each region's parent in the coarser level, or region.None. The parent is the
// region that covers most of the child's land. If no region covers any of it, the parent is the
// region whose ID is a prefix of the child's ID.
func (l *level) findParents(coarse *source.Data, report *source.Report) []int32 {
	if len(coarse.Regions) == 0 {
		return nil
	}
	parents, byPrefix := make([]int32, len(l.Regions)), l.parentsByIDPrefix(coarse.Regions)
	name := func(parent int32) string { return coarse.Layers[0] + " " + coarse.Regions[parent].Places[0].ID }
	for i, r := range l.Regions {
		parent, share := l.overlap.mainParent(i)
		percent := fmt.Sprintf("%.0f", 100*share)
		addFinding := func(kind, detail string) {
			lon, lat := r.Polygons[0][0][0].LonLat()
			report.Add(source.Finding{
				Kind:    kind,
				Feature: r.Places[0].ID,
				Lon:     lon,
				Lat:     lat,
				Detail:  detail,
			})
		}
		switch {
		case parent == region.None && byPrefix != nil:
			parent = byPrefix[i]
			addFinding("parent-code", source.Message("parent-by-id", coarse.Layers[0], name(parent)))
		case parent == region.None:
			addFinding("no-parent", source.Message("without-parent", coarse.Layers[0]))
		case byPrefix != nil && byPrefix[i] != parent:
			addFinding("parent-code",
				source.Message("parent-by-land", name(byPrefix[i]), percent, name(parent)))
		case share < minParentShare:
			addFinding("straddles", source.Message("parent-by-majority", percent, name(parent)))
		}
		parents[i] = parent
	}
	return parents
}

// parentsByIDPrefix returns, for each region, the coarser region whose ID is the longest prefix of
// the region's ID. It returns nil if any region has no such parent. It also returns nil if most
// regions do not lie in the parent that their prefix suggests, because the prefixes are then a
// coincidence.
func (l *level) parentsByIDPrefix(coarse []source.Region) []int32 {
	number := map[string]int32{}
	for i, r := range coarse {
		number[r.Places[0].ID] = int32(i)
	}
	parents, agreeing := make([]int32, len(l.Regions)), 0
	for i, r := range l.Regions {
		id, ok := r.Places[0].ID, false
		for end := len(id) - 1; end > 0 && !ok; end-- {
			parents[i], ok = number[id[:end]]
		}
		if !ok {
			return nil
		}
		if parent, _ := l.overlap.mainParent(i); parent == parents[i] {
			agreeing++
		}
	}
	if 2*agreeing < len(l.Regions) {
		return nil
	}
	return parents
}

// addRestRegions looks for coarser regions of which this level leaves at least minRestShare
// uncovered. For each one, it adds a region with Rest set to this level, and that region will own
// the uncovered land. Smaller uncovered areas get a finding, but no region. The result reports
// whether any region was added.
func (l *level) addRestRegions(coarse *source.Data, report *source.Report) (added bool) {
	taken, hasChildren := map[string]bool{}, map[string]bool{}
	for _, r := range l.Regions {
		taken[r.Places[0].ID] = true
		if len(coarse.Regions) > 0 {
			hasChildren[r.Places[1].ID] = true
		}
	}
	for i, parent := range coarse.Regions {
		place, size := parent.Places[0], l.overlap.uncovered[i]
		lon, lat := parent.Polygons[0][0][0].LonLat()
		f := source.Finding{Kind: "uncovered", Feature: place.ID, Lon: lon, Lat: lat}
		switch {
		case size > 0 && size >= minRestShare*l.overlap.sizes[i]:
			f.Detail = source.Message("added-uncovered-land",
				source.FormatArea(size), place.Name, l.Layers[0])
			if taken[place.ID] {
				place.ID = coarse.Layers[0] + " " + place.ID
			}
			places := append([]source.Place{place}, parent.Places...)
			places = append(places, make([]source.Place, len(l.Layers)-len(places))...)
			l.Regions = append(l.Regions, source.Region{
				Places:     places,
				Properties: parent.Properties,
				Polygons:   parent.Polygons,
				Rest:       true,
			})
			added = true
		case !hasChildren[place.ID]:
			f.Refused = true
			f.Detail = source.Message("dropped-without-children", place.Name, l.Layers[0])
		case size >= minReportedSquareMeters:
			f.Area = int64(size)
			f.Detail = source.Message("dropped-uncovered-land",
				source.FormatArea(size), place.Name, l.Layers[0])
		default:
			continue
		}
		report.Add(f)
	}
	return added
}
