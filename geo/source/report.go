package source

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// MaxFindings is how many findings of one kind are kept; all are counted.
const MaxFindings = 100

// maxLargestRepairs is how many of the largest repairs are kept.
const maxLargestRepairs = 3

// Finding is one thing that was wrong.
type Finding struct {
	Kind    string   `json:"kind"`              // such as self-intersection
	Feature string   `json:"feature,omitempty"` // its id; "#12" is the twelfth without one
	Lon     float64  `json:"lon"`               // where
	Lat     float64  `json:"lat"`
	Detail  string   `json:"detail"`            // what it was, and what was done
	Refused bool     `json:"refused,omitempty"` // the feature is left out
	Area    int64    `json:"area_m2,omitempty"` // square metres that the repair took or gave
	_       struct{} // fields are named
}

// A Report lists what was wrong with the data, where, and what was done about it. The zero value is
// ready to use.
type Report struct {
	Counts   map[string]int `json:"counts"` // by kind
	Findings []Finding      `json:"findings"`
	Repaired Repaired       `json:"repaired,omitzero"`
}

// Repaired is the land that repairs took or gave, by all findings, also those that are not kept. Land that a region is given twice is its own, and no part of it.
type Repaired struct {
	Area    int64     `json:"area_m2"` // square metres
	Share   float64   `json:"share"`   // of all land, from 0 to 1; known when the data set is built
	Largest []Finding `json:"largest"` // descending
}

func (r *Repaired) add(area int64, findings ...Finding) {
	r.Area += area
	r.Largest = append(r.Largest, findings...)
	slices.SortStableFunc(r.Largest, func(a, b Finding) int { return cmp.Compare(b.Area, a.Area) })
	r.Largest = r.Largest[:min(len(r.Largest), maxLargestRepairs)]
}

// String says how much it is, and where most of it is.
func (r Repaired) String() string {
	var largest []string
	for _, f := range r.Largest {
		largest = append(largest, fmt.Sprintf("%.100q (%s, %s)", f.Feature, f.Kind, FormatArea(float64(f.Area))))
	}
	return fmt.Sprintf("repairs affected %s (%.2f %% of the land), the largest in %s",
		FormatArea(float64(r.Area)), 100*r.Share, strings.Join(largest, ", "))
}

// FormatArea returns an area in m² or km².
func FormatArea(squareMeters float64) string {
	if squareMeters >= 1e5 {
		return fmt.Sprintf("%.1f km²", squareMeters/1e6)
	}
	return fmt.Sprintf("%.1f m²", squareMeters)
}

// Add notes a finding.
func (r *Report) Add(f Finding) {
	if math.IsNaN(f.Lon-f.Lat) || math.IsInf(f.Lon-f.Lat, 0) {
		f.Lon, f.Lat = 0, 0 // nowhere, and so it has JSON
	}
	if f.Area > 0 {
		r.Repaired.add(f.Area, f)
	}
	r.countAndList(f)
}

// countAndList counts a finding, and keeps it if it is one of the first.
func (r *Report) countAndList(f Finding) {
	if r.Counts == nil {
		r.Counts = map[string]int{}
	}
	if r.Counts[f.Kind]++; r.Counts[f.Kind] <= MaxFindings {
		r.Findings = append(r.Findings, f)
	}
}

// Merge adds all that another one has.
func (r *Report) Merge(other *Report) {
	r.Repaired.add(other.Repaired.Area, other.Repaired.Largest...)
	for _, f := range other.Findings {
		r.countAndList(f)
	}
	for kind, n := range other.Counts {
		r.Counts[kind] += max(n-MaxFindings, 0)
	}
}

// Drop forgets what is of a kind.
func (r *Report) Drop(kind string) {
	delete(r.Counts, kind)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.Kind == kind })
}

// Kinds returns which kinds there are, ascending.
func (r *Report) Kinds() []string { return slices.Sorted(maps.Keys(r.Counts)) }
