package elastic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// maxBulkActions limits a bulk request to a few megabytes of typical listings.
const maxBulkActions = 200

// Document returns a listing, even if it is not searchable yet. It returns node.ErrUnknown if there
// is no such listing.
func (e *Engine) Document(ctx context.Context, id string) (segment.Document, error) {
	stored, err := e.get(ctx, e.index, id, object{"excludes": derivedFields})
	if err != nil {
		return segment.Document{}, err
	}
	if !stored.Found || id == regionsID || id == synonymsID {
		return segment.Document{}, node.ErrUnknown
	}
	var s source
	if err := json.Unmarshal(stored.Source, &s); err != nil {
		return segment.Document{}, fmt.Errorf("decode listing %q: %w", id, err)
	}
	return s.document(), nil
}

// Write stores and deletes listings in order. A listing without coordinates gets the center of its
// region. Write is not atomic, but it is safe to repeat. The idempotency key is ignored.
func (e *Engine) Write(ctx context.Context, _ string, writes []node.Write) (node.WriteResult, error) {
	// The listings of one request get increasing write times, so that they sort in the order of the
	// request. The last one gets the current time.
	written := time.Now().UnixMicro() - int64(len(writes))
	centers := e.snapshot.Load().centers
	actions := make([]action, len(writes))
	for i, w := range writes {
		written++
		if w.Document == nil {
			actions[i] = action{Delete: &documentRef{ID: w.ID}}
			continue
		}
		d := *w.Document
		if center, ok := centers[d.Region]; ok && !d.Placed {
			d.Placed, d.Lon, d.Lat = true, center.Lon, center.Lat
		}
		actions[i] = action{Index: &documentRef{ID: w.ID}, source: newSource(&d, written)}
	}
	if _, err := e.write(ctx, actions); err != nil {
		return node.WriteResult{}, err
	}
	// A search with min_position always waits for a sync, regardless of the position that it
	// specifies. The position therefore only has to be well-formed.
	return node.WriteResult{Position: strconv.FormatInt(written, positionBase)}, nil
}

// write applies actions to the engine's index, and returns the number that took effect.
func (e *Engine) write(ctx context.Context, actions []action) (int, error) {
	defer e.writes.Add(1)
	return e.bulk(ctx, e.snapshot.Load().indexName, actions)
}

// action is an operation of _bulk. Either Index or Delete is set.
type action struct {
	Index  *documentRef `json:"index,omitempty"`
	Delete *documentRef `json:"delete,omitempty"`
	source any
}

// documentRef selects a document. If SeqNo and PrimaryTerm are set, the cluster skips the action
// unless the document still has those values.
type documentRef struct {
	ID          string `json:"_id"`
	SeqNo       *int64 `json:"if_seq_no,omitempty"`
	PrimaryTerm *int64 `json:"if_primary_term,omitempty"`
}

// replaceWith returns an action that replaces the hit's listing, unless that has changed since the
// search. The search must have the option seq_no_primary_term.
func (h *hit) replaceWith(d *segment.Document) action {
	ifUnchanged := &documentRef{ID: d.ID, SeqNo: &h.SeqNo, PrimaryTerm: &h.PrimaryTerm}
	return action{Index: ifUnchanged, source: newSource(d, h.Source.Written)}
}

// bulk applies actions through the index's write alias, and returns the number that took effect.
// It stops after the first request in which an action failed.
func (c *cluster) bulk(ctx context.Context, index string, actions []action) (applied int, _ error) {
	for batch := range slices.Chunk(actions, maxBulkActions) {
		n, err := c.sendBatch(ctx, index, batch)
		applied += n
		if err != nil {
			return applied, withOutcome(err, applied)
		}
	}
	return applied, nil
}

func (c *cluster) sendBatch(ctx context.Context, index string, actions []action) (int, error) {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	for _, a := range actions {
		err := encoder.Encode(a)
		if err == nil && a.source != nil {
			err = encoder.Encode(a.source)
		}
		if err != nil {
			return 0, err
		}
	}
	var response struct {
		Items []map[string]struct {
			Status int
			Error  json.RawMessage
		}
	}
	query := url.Values{"require_alias": {"true"}, "timeout": {c.shardTimeout()}}
	r := request{http.MethodPost, writeAlias(index) + "/_bulk", query, body.Bytes()}
	if err := c.call(ctx, r, &response); err != nil {
		return 0, err
	}
	if len(response.Items) != len(actions) {
		return 0, fmt.Errorf("got %d results for %d writes", len(response.Items), len(actions))
	}
	applied := 0
	var failure error
	for _, item := range response.Items {
		for _, result := range item {
			if result.Error == nil {
				applied++
			} else if result.Status != http.StatusConflict && failure == nil {
				failure = itemProblem(result.Status, result.Error)
			}
		}
	}
	return applied, failure
}

// withOutcome adds the write's outcome to err if err is a *serve.Error. The outcome tells the
// client whether any part of the write might have taken effect.
func withOutcome(err error, applied int) error {
	problem, ok := errors.AsType[*serve.Error](err)
	if !ok {
		return err
	}
	rejected := isIndexMissing(err) ||
		hasType(err, "index_closed_exception") ||
		hasType(err, "cluster_block_exception")
	if rejected && applied == 0 {
		return problem.Outcome("not_applied")
	}
	return problem.Outcome("unknown")
}

// Relocate repeats the region lookup for each listing whose region was derived from its
// coordinates, and returns the number of listings whose region changed. It skips a listing that is
// written in the meantime, so several processes can run it concurrently.
func (e *Engine) Relocate(ctx context.Context, lookUpRegions node.Places, _ bool) (moved int, _ error) {
	if err := e.refresh(ctx, e.index); err != nil {
		return 0, err
	}
	body := object{
		"query":               object{"term": object{"derived": true}},
		"sort":                []string{"id"},
		"seq_no_primary_term": true,
	}
	err := e.scan(ctx, e.index, nil, body, func(hits []hit) error {
		points := make([][2]float64, len(hits))
		for i, h := range hits {
			d := h.Source.document()
			points[i] = [2]float64{d.Lon, d.Lat}
		}
		regions, err := lookUpRegions(ctx, points)
		if err != nil {
			return err
		}
		var actions []action
		for i, h := range hits {
			d := h.Source.document()
			if regions[i] == "" || regions[i] == d.Region {
				continue
			}
			d.Region = regions[i]
			actions = append(actions, h.replaceWith(&d))
		}
		n, err := e.write(ctx, actions)
		moved += n
		return err
	})
	return moved, err
}
