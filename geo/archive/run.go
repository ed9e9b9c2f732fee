package archive

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// State is how a run stands.
type State string

// The states of a run.
const (
	Running State = "running" // or waits
	Done    State = "done"
	Failed  State = "failed"
	Refused State = "refused" // there is a version, but it was not activated
)

// Options of a run.
type Options struct {
	Source    string `json:"source,omitempty"`     // the file's name, for people
	Bytes     int64  `json:"bytes"`                // of the file; 0: not known to the sender
	SHA256    string `json:"sha256"`               // of the file, 64 hexadecimal digits; empty: not known to the sender
	ValidFrom string `json:"valid_from,omitempty"` // the first day; empty: that of a data set that is one already, or else today
	ID        string `json:"id,omitempty"`         // the four are those of source.Options
	Name      string `json:"name,omitempty"`
	Layers    string `json:"layers,omitempty"`
	CRS       string `json:"crs,omitempty"`
	Charset   string `json:"charset,omitempty"` // the parameter of the upload's Content-Type
	Activate  bool   `json:"activate"`
	Force     bool   `json:"force,omitempty"`     // however much changes
	Scheduled bool   `json:"scheduled,omitempty"` // nothing is built if the file is that of the last scheduled run
}

// Run is the making of a data set, from an upload to its activation.
type Run struct {
	ID        string         `json:"id"` // a number
	State     State          `json:"state"`
	Stage     string         `json:"stage"` // the present one, or in which it failed
	Share     float64        `json:"share"` // of the stage, from 0 to 1
	Stages    []Stage        `json:"stages"`
	Version   string         `json:"version,omitempty"`
	Error     string         `json:"error,omitempty"`
	StartedAt time.Time      `json:"started_at"`
	EndedAt   time.Time      `json:"ended_at,omitzero"`
	Unchanged bool           `json:"unchanged,omitempty"` // the file is the one of the last scheduled run, and so is the version
	Findings  map[string]int `json:"findings"`            // how many of each kind
	Options   Options        `json:"options"`
	Attempts  int            `json:"attempts"` // more than one: the process ended meanwhile
}

// Stage is a part of a run that has ended.
type Stage struct {
	Name string `json:"name"`
	MS   int64  `json:"ms"`
}

const (
	runsMax     = 100 // are remembered
	waitingMax  = 8   // runs, and uploads under way
	attemptsMax = 3
)

// Runs returns the last runs, the newest first.
func (a *Archive) Runs() []Run {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := make([]Run, len(a.runs))
	for i, r := range a.runs {
		all[i] = r.clone()
	}
	return all
}

// Run returns one, or ErrAbsent.
func (a *Archive) Run(id string) (Run, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.runs {
		if r.ID == id {
			return r.clone(), nil
		}
	}
	return Run{}, fmt.Errorf("archive: run %q: %w", id, ErrAbsent)
}

func (r *Run) clone() Run {
	c := *r
	c.Stages, c.Findings = slices.Clone(r.Stages), maps.Clone(r.Findings)
	return c
}
