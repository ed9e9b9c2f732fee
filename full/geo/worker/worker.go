// Package worker builds and compares datasets in a child process, so that running out of memory
// fails one job and not the service. Start reading at [Pool.Build].
//
// The child is geo's own executable with the argument "worker". Its standard input carries a
// request as one line of JSON, followed by the uploaded file. Its standard output carries messages
// as lines of JSON, followed by the bytes of the result.
//
// The service must never reach its cgroup's memory limit, because Kubernetes then kills every
// process of the container. On Linux, three checks prevent that:
//
//   - The child limits itself to a budget, which is a part of the available memory.
//   - The service kills the child if the available memory runs low anyway.
//   - The child measures the memory that its dataset needs, and the service rejects a dataset that
//     it could not serve.
package worker

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"dongne/full/geo/archive"
	"dongne/full/geo/dataset"
)

// A Pool starts a child process for each job. Its methods may be called concurrently.
type Pool struct {
	// TempDir is the directory for a child's temporary files. It should be on a disk, because the
	// files of a tmpfs use memory.
	TempDir string
	// Logger receives the output of a child that crashes.
	Logger *slog.Logger
	// InProcess runs jobs in this process and without limits, for tests.
	InProcess bool
}

// A request describes a job, which is either a build or a comparison.
type request struct {
	Upload   *archive.Options // the options of a build; nil for a comparison
	Previous string           // the path of the earlier dataset; optional for a build
	Next     string           // the path of the later dataset in a comparison

	BudgetBytes   int64 // the memory that the job may use
	CapacityBytes int64 // the memory that the service has for datasets
}

// A message reports a job's progress, or its outcome if Done is set. An empty one is a heartbeat.
type message struct {
	Stage string  `json:",omitempty"`
	Share float64 `json:",omitempty"`

	Done        bool    `json:",omitempty"`
	Error       string  `json:",omitempty"`
	Changed     float64 `json:",omitempty"` // the share of the land that a comparison found reassigned
	ResultBytes int     `json:",omitempty"` // the length of result

	result []byte // a dataset file, or a diff as JSON
}

// Build builds a dataset from an uploaded file. It returns [archive.ErrMemory] if the build runs
// out of memory. It also fails if the dataset is too large for this process to serve.
func (p Pool) Build(ctx context.Context, file io.Reader, upload archive.Options,
	progress func(stage string, share float64)) (*dataset.Dataset, error) {
	input := bufio.NewReader(file)
	head, _ := input.Peek(len(dataset.Magic)) // if this read fails, the job reports the error
	advice := "give geo more memory"
	if string(head) != dataset.Magic {
		advice += `, or run "geo build FILE -out land.geo" on a larger machine and upload land.geo`
	}
	outcome, err := p.run(ctx, request{Upload: &upload, Previous: upload.Previous}, input, progress)
	if errors.Is(err, archive.ErrMemory) {
		return nil, fmt.Errorf("build: %w; %s", err, advice)
	}
	if err != nil {
		return nil, err
	}
	return dataset.Decode(outcome.result)
}

// Compare compares the dataset files at two paths. It returns [archive.ErrMemory] if the
// comparison runs out of memory.
func (p Pool) Compare(ctx context.Context, previous, next string) (archive.Comparison, error) {
	r := request{Previous: previous, Next: next}
	outcome, err := p.run(ctx, r, bytes.NewReader(nil), func(string, float64) {})
	if err != nil {
		return archive.Comparison{}, fmt.Errorf("compare the datasets: %w", err)
	}
	return archive.Comparison{Changed: outcome.Changed, Diff: outcome.result}, nil
}

// run runs a job and returns its last message.
func (p Pool) run(ctx context.Context, r request, file io.Reader,
	progress func(stage string, share float64)) (message, error) {
	if p.InProcess {
		return runJob(ctx, r, file, progress)
	}
	outcome, err := p.runChild(ctx, r, file, progress)
	if err == nil && outcome.Error != "" {
		err = errors.New(outcome.Error)
	}
	return outcome, err
}

// readMessages calls progress for each progress message of a child, and returns the child's last
// message with its result.
func readMessages(output io.Reader, progress func(stage string, share float64)) (message, error) {
	lines := bufio.NewReader(output)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return message{}, err
		}
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			return message{}, err
		}
		if m.Done {
			m.result = make([]byte, m.ResultBytes)
			_, err := io.ReadFull(lines, m.result)
			return m, err
		}
		if m.Stage != "" {
			progress(m.Stage, m.Share)
		}
	}
}
