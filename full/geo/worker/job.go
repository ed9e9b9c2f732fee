package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"dongne/full/geo/archive"
	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/diff"
	"dongne/full/geo/source"
	"dongne/full/internal/charset"
)

// runJob does the work of a request in this process.
func runJob(ctx context.Context, r request, file io.Reader, progress build.Progress) (message, error) {
	if r.Upload == nil {
		return compareFiles(r.Previous, r.Next)
	}
	d, err := buildDataset(ctx, r, file, progress)
	if err != nil {
		return message{}, err
	}
	return message{result: dataset.Encode(d)}, nil
}

// buildDataset builds a dataset from an upload. Regions that also exist in the previous dataset
// keep their IDs.
func buildDataset(ctx context.Context, r request, file io.Reader,
	progress build.Progress) (*dataset.Dataset, error) {
	options := source.Options{
		ID:       r.Upload.ID,
		Name:     r.Upload.Name,
		Layers:   r.Upload.Layers,
		CRS:      r.Upload.CRS,
		Encoding: charset.Label(r.Upload.Charset),
	}
	d, err := build.File(ctx, file, r.Upload.Bytes, options, r.Upload.ValidFrom, progress)
	if errors.Is(err, syscall.EFBIG) { // limitProcess limits the size of temporary files
		return nil, fmt.Errorf("build: the gzip file contains a ZIP archive of more than %d MiB; "+
			"upload the ZIP archive itself", archive.MaxUploadBytes>>20)
	}
	if err != nil && r.Upload.Scheduled {
		return nil, charset.Explain(err, "SOURCE_ENCODING=")
	}
	if err != nil {
		return nil, charset.Explain(err, charset.HTTPOption)
	}
	wasBuiltElsewhere := d.Version != "" // an uploaded .geo file keeps its own IDs
	if r.Previous == "" || wasBuiltElsewhere {
		return d, nil
	}
	// Load the previous dataset only now, so that it does not add to the build's peak memory.
	previous, err := readDataset(r.Previous)
	if err != nil {
		return nil, err
	}
	return build.KeepIDs(d, previous, options)
}

// compareFiles compares two dataset files. The result is the body of a diff response.
func compareFiles(previousPath, nextPath string) (message, error) {
	previous, err := readDataset(previousPath)
	if err != nil {
		return message{}, err
	}
	next, err := readDataset(nextPath)
	if err != nil {
		return message{}, err
	}
	changes := diff.Compare(previous.Coverage, next.Coverage)
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	err = encoder.Encode(struct {
		From string `json:"from"`
		*diff.Diff
	}{previous.Version, changes})
	return message{Changed: changes.Changed, result: body.Bytes()}, err
}

// readDataset loads a dataset file.
func readDataset(path string) (*dataset.Dataset, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	d, err := dataset.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	return d, nil
}
