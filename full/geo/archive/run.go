package archive

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// State is the state of a run.
type State string

// The states of a run.
const (
	Running State = "running" // the run is queued or in progress
	Done    State = "done"
	Failed  State = "failed"
	Refused State = "refused" // the dataset was built, but has too many changes to be activated
)

// Options are the options of a run.
type Options struct {
	Source string `json:"source,omitempty"` // the file's name, for display
	Bytes  int64  `json:"bytes"`            // the file's size; 0 if the client did not send it
	SHA256 string `json:"sha256"`           // in hexadecimal; empty if the client did not send it

	// ValidFrom is the start date. The default is today. If the upload is an already built dataset,
	// the default is that dataset's start date.
	ValidFrom string `json:"valid_from,omitempty"`

	// These fields are passed on to source.Options.
	ID      string `json:"id,omitempty"`
	Name    string `json:"name,omitempty"`
	Layers  string `json:"layers,omitempty"`
	CRS     string `json:"crs,omitempty"`
	Charset string `json:"charset,omitempty"` // from the upload's Content-Type, or Config.SourceCharset

	Activate  bool `json:"activate"`
	Force     bool `json:"force,omitempty"`     // activate regardless of the amount of change
	Scheduled bool `json:"scheduled,omitempty"` // skip the file if the last scheduled run built it

	// Previous is the path of an existing dataset, from which the build takes over the region IDs.
	// It is empty if there is no such dataset. The archive sets this field when it calls
	// Config.Build.
	Previous string `json:"-"`
}

// A Run builds a dataset from an upload, and optionally activates it.
type Run struct {
	ID        string    `json:"id"` // a number
	State     State     `json:"state"`
	Stage     string    `json:"stage"` // the current stage, or the stage that failed
	Share     float64   `json:"share"` // the progress, from 0 to 1
	Stages    []Stage   `json:"stages"`
	Version   string    `json:"version,omitempty"`
	Error     string    `json:"error,omitempty"`
	StartedAt time.Time `json:"started_at"`
	EndedAt   time.Time `json:"ended_at,omitzero"`
	// Unchanged is true if the run was skipped, because the last scheduled run built the same file.
	Unchanged bool           `json:"unchanged,omitempty"`
	Findings  map[string]int `json:"findings"` // the number of findings of each kind
	Options   Options        `json:"options"`
	Attempts  int            `json:"attempts"` // more than 1 if the service crashed during the run
}

// A Stage is a completed step of a run.
type Stage struct {
	Name string `json:"name"`
	MS   int64  `json:"ms"`
}

const (
	maxRuns        = 100 // older runs are deleted
	maxPendingRuns = 8   // the limit for unfinished runs and uploads together
	maxAttempts    = 3
)

// Runs returns the most recent runs, newest first.
func (a *Archive) Runs() []Run {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := make([]Run, len(a.runs))
	for i, r := range a.runs {
		all[i] = r.clone()
	}
	return all
}

// Run returns the run with an ID, or ErrNotFound.
func (a *Archive) Run(id string) (Run, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.runs {
		if r.ID == id {
			return r.clone(), nil
		}
	}
	return Run{}, fmt.Errorf("archive: run %q: %w", id, ErrNotFound)
}

func (r *Run) clone() Run {
	c := *r
	c.Stages, c.Findings = slices.Clone(r.Stages), maps.Clone(r.Findings)
	return c
}
