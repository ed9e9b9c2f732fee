package build

import (
	"cmp"
	"slices"

	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// dropEmptyRegions removes the regions that own no face. It returns the remaining regions, and each
// face's owner as an index into them.
func dropEmptyRegions(
	regions []source.Region, owners []int32, report *source.Report,
) ([]source.Region, []int32) {
	hasLand := make([]bool, len(regions))
	for _, r := range owners {
		if r != region.None {
			hasLand[r] = true
		}
	}
	var kept []source.Region
	number := make([]int32, len(regions))
	for i, r := range regions {
		number[i] = int32(len(kept))
		if hasLand[i] {
			kept = append(kept, r)
			continue
		}
		lon, lat := r.Polygons[0][0][0].LonLat()
		report.Add(source.Finding{
			Kind:    "no-land",
			Feature: r.Places[0].ID,
			Lon:     lon,
			Lat:     lat,
			Refused: true,
			Detail:  source.Message("dropped-without-land"),
		})
	}
	for i, r := range owners {
		if r != region.None {
			owners[i] = number[r]
		}
	}
	return kept, owners
}

// buildLayers returns one layer per name. The first layer holds the given regions, and the others
// hold their distinct ancestors.
func buildLayers(names []string, regions []source.Region, report *source.Report) []region.Layer {
	layers := make([]region.Layer, len(names))
	for i, name := range names {
		layers[i] = region.Layer{Name: name}
	}
	for _, r := range regions {
		layers[0].Regions = append(layers[0].Regions, region.Region{
			ID:         r.Places[0].ID,
			Name:       r.Places[0].Name,
			Parent:     region.None,
			Properties: r.Properties,
		})
	}
	for i := range layers[1:] {
		for _, r := range regions {
			if p := r.Places[i+1]; p.ID != "" {
				layers[i+1].Regions = append(layers[i+1].Regions,
					region.Region{ID: p.ID, Name: p.Name, Parent: region.None})
			}
		}
		ancestors := &layers[i+1].Regions
		slices.SortStableFunc(*ancestors, func(a, b region.Region) int { return cmp.Compare(a.ID, b.ID) })
		*ancestors = slices.CompactFunc(*ancestors, func(a, b region.Region) bool { return a.ID == b.ID })
	}
	for _, r := range regions {
		for i := range layers[1:] {
			if r.Places[i].ID != "" && r.Places[i+1].ID != "" {
				setParent(&layers[i], &layers[i+1], &r, i, report)
			}
		}
	}
	return layers
}

// setParent makes r.Places[i+1] the parent of r.Places[i]. If r.Places[i] already has a different
// parent, the existing parent stays, and the conflict is reported.
func setParent(layer, next *region.Layer, r *source.Region, i int, report *source.Report) {
	number, parent := layer.Find(r.Places[i].ID), next.Find(r.Places[i+1].ID)
	current := &layer.Regions[number].Parent
	if *current == region.None {
		*current = parent
	}
	if *current != parent {
		lon, lat := r.Polygons[0][0][0].LonLat()
		report.Add(source.Finding{
			Kind:    "two-parents",
			Feature: r.Places[0].ID,
			Lon:     lon,
			Lat:     lat,
			Detail: source.Message("second-parent",
				layer.Name, layer.Regions[number].ID, next.Regions[*current].ID, next.Regions[parent].ID),
		})
	}
}
