package source

import (
	"io"
)

// Read reads one file, as package build does when there are no separate files for coarser layers.
// For TopoJSON, it reads the object with the most features.
func Read(in io.Reader, o Options) (*Data, *Report, error) {
	sets, err := Scan(in, o, nil)
	if err != nil {
		return nil, nil, err
	}
	report := new(Report)
	for _, s := range sets[1:] {
		report.Add(s.SkippedFinding(sets[0]))
	}
	data, err := sets[0].Data(o, report)
	return data, report, err
}
