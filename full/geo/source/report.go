package source

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// MaxFindings is the maximum number of findings of each kind that a report lists. Further findings
// are only counted.
const MaxFindings = 100

// maxLargestRepairs is the length limit of Repaired.Largest.
const maxLargestRepairs = 3

// A Finding describes one defect in the data.
type Finding struct {
	Kind string `json:"kind"` // such as self-intersection
	// Feature is the region's ID. For a feature without one, it is the position in the file, such
	// as "#12".
	Feature string   `json:"feature,omitempty"`
	Lon     float64  `json:"lon"`
	Lat     float64  `json:"lat"`
	Detail  string   `json:"detail"`            // the result of Message; show it with Text
	Refused bool     `json:"refused,omitempty"` // the feature was dropped
	Area    int64    `json:"area_m2,omitempty"` // the square meters that the repair added or removed
	_       struct{} // requires keyed literals
}

// A Report lists what was wrong with the data, where, and what was done about it. The zero value is
// ready to use.
type Report struct {
	Counts   map[string]int `json:"counts"` // by kind
	Findings []Finding      `json:"findings"`
	Repaired Repaired       `json:"repaired,omitzero"`
}

// Repaired summarizes the land that repairs added to regions or removed from them. It includes the
// repairs whose findings the report omits because of MaxFindings. It excludes overlaps between the
// parts of one region.
type Repaired struct {
	Area    int64     `json:"area_m2"` // in square meters
	Share   float64   `json:"share"`   // the fraction of all land, from 0 to 1; set at the end of the build
	Largest []Finding `json:"largest"` // by descending area
}

func (r *Repaired) add(area int64, findings ...Finding) {
	r.Area += area
	r.Largest = append(r.Largest, findings...)
	slices.SortStableFunc(r.Largest, func(a, b Finding) int { return cmp.Compare(b.Area, a.Area) })
	r.Largest = r.Largest[:min(len(r.Largest), maxLargestRepairs)]
}

// String returns the repaired area and the largest repairs.
func (r Repaired) String() string {
	var largest []string
	for _, f := range r.Largest {
		largest = append(largest,
			fmt.Sprintf("%.100q (%s, %s)", f.Feature, f.Kind, FormatArea(float64(f.Area))))
	}
	return fmt.Sprintf("repairs affected %s (%.2f %% of the land), the largest in %s",
		FormatArea(float64(r.Area)), 100*r.Share, strings.Join(largest, ", "))
}

// FormatArea returns an area in m² or km². Findings store the result, so a change to the format
// would give the same upload a different dataset version.
func FormatArea(squareMeters float64) string {
	if squareMeters >= 1e5 {
		return fmt.Sprintf("%.1f km²", squareMeters/1e6)
	}
	return fmt.Sprintf("%.1f m²", squareMeters)
}

// Add records a finding.
func (r *Report) Add(f Finding) {
	if math.IsNaN(f.Lon-f.Lat) || math.IsInf(f.Lon-f.Lat, 0) {
		f.Lon, f.Lat = 0, 0 // JSON cannot encode NaN or infinity
	}
	if f.Area > 0 {
		r.Repaired.add(f.Area, f)
	}
	r.countAndList(f)
}

// countAndList counts a finding, and lists it unless its kind already has MaxFindings.
func (r *Report) countAndList(f Finding) {
	if r.Counts == nil {
		r.Counts = map[string]int{}
	}
	r.Counts[f.Kind]++
	if r.Counts[f.Kind] <= MaxFindings {
		r.Findings = append(r.Findings, f)
	}
}

// Merge adds the findings, counts and repairs of another report.
func (r *Report) Merge(other *Report) {
	r.Repaired.add(other.Repaired.Area, other.Repaired.Largest...)
	for _, f := range other.Findings {
		r.countAndList(f)
	}
	for kind, n := range other.Counts {
		r.Counts[kind] += max(n-MaxFindings, 0)
	}
}

// Drop removes all findings of a kind.
func (r *Report) Drop(kind string) {
	delete(r.Counts, kind)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.Kind == kind })
}

// Kinds returns the sorted kinds of the findings.
func (r *Report) Kinds() []string { return slices.Sorted(maps.Keys(r.Counts)) }
