package source

import (
	"io"
)

// Read reads one file, of a Topology the object with most features, as package build does when there are no levels.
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
