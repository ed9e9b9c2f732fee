package loki

import (
	"context"
	"errors"
	"slices"
	"time"

	"dongne/full/logs/logql"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// recordReader runs a pipeline on stored records. It is not safe for concurrent use.
type recordReader struct {
	pipeline *logql.Pipeline
	inferred []string // the stream labels of lines that have no declared labels
	viewer   record.Viewer
	view     *record.Entry
	entry    logql.Entry
}

func newRecordReader(pipeline *logql.Pipeline, inferred []string) *recordReader {
	r := &recordReader{pipeline: pipeline, inferred: inferred}
	r.entry.Field = func(name string) ([]byte, bool) { return fieldOrDefault(r.view, name) }
	return r
}

// env returns the environment of the request's pipelines.
func (r *request) env() logql.Env {
	return logql.Env{Now: r.startTime, LoadLocation: time.LoadLocation, Canceled: r.http.Context().Err}
}

// load makes a record the current entry.
func (r *recordReader) load(time int64, raw []byte) {
	r.view = r.viewer.View(raw)
	r.entry.Time = time
	r.entry.Text = r.view.Text
	r.entry.Labels = r.view.Labels
	// Loki does not store empty metadata.
	isEmpty := func(l record.Label) bool { return len(l.Value) == 0 }
	r.view.Metadata = slices.DeleteFunc(r.view.Metadata, isEmpty)
	r.entry.Metadata = r.view.Metadata
	r.entry.Inferred = nil
	if len(r.view.Labels) == 0 {
		r.entry.Inferred = r.inferred
	}
}

// process runs the pipeline on the current entry, and reports whether the entry matches.
func (r *recordReader) process() (bool, error) {
	matches, err := r.pipeline.Process(&r.entry)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return false, err
	}
	if err != nil {
		return false, invalidQuery(err)
	}
	return matches, nil
}

// search returns one page of a search.
func (r *request) search(search store.Search) (store.SearchResult, error) {
	if search.From == search.To {
		return store.SearchResult{}, nil
	}
	found, err := r.server.engine.Search(r.http.Context(), search)
	if err != nil {
		return store.SearchResult{}, err
	}
	return found, r.checkCoverage(found.Coverage)
}
