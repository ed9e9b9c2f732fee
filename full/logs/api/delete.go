package api

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

const (
	previewTimeout = 10 * time.Second // for counting the matching lines
	deleteTimeout  = 20 * time.Second // after this, the deletion continues in the background
)

// deletionRequest is the body of POST /admin/deletions.
type deletionRequest struct {
	Q    string    `json:"q"`
	From timeParam `json:"from"`
	// To defaults to half an hour from now. The deletion then also covers lines from senders whose
	// clocks are ahead, and lines that senders send again in a retry.
	To      timeParam `json:"to"`
	Preview bool      `json:"preview"`
}

// deletionResponse describes a deletion or its preview.
type deletionResponse struct {
	Number     uint64 `json:"number,omitempty"` // omitted in a preview
	Q          string `json:"q"`
	From       string `json:"from,omitempty"`
	To         string `json:"to"`
	AskedAt    string `json:"asked_at,omitempty"`
	SplitsLeft int    `json:"splits_left"` // splits that may still have matching lines

	*store.Preview // the lines that matched before the deletion; nil in the list of deletions
}

func newDeletionResponse(d store.Deletion) deletionResponse {
	out := deletionResponse{Number: d.Number, Q: d.Query, To: formatTime(d.To), SplitsLeft: d.Splits}
	if d.From != math.MinInt64 {
		out.From = formatTime(d.From)
	}
	if d.At != 0 {
		out.AskedAt = formatTime(d.At)
	}
	return out
}

// delete counts the lines that match a query, and then deletes them unless the request is a
// preview. In a term such as user:kim, the name before the colon always means a field, because
// lines with that field might still arrive. (A search treats such a term as text if no stored line
// has the field.)
func (h handlers) delete(w http.ResponseWriter, r *http.Request) error {
	var request deletionRequest
	if err := serve.Decode(r, &request); err != nil {
		return err
	}
	if request.Q == "" {
		return serve.Invalid("q", "a query is required; use * to delete all lines")
	}
	q, err := query.Parse(request.Q)
	if err != nil {
		return err
	}
	if err := q.Root.CheckStorable(); err != nil {
		return err
	}
	now := h.now()
	if request.To == "" {
		request.To = timeParam(now.Add(time.Duration(line.MaxClockSkew)).Format(time.RFC3339Nano))
	}
	span, err := parseTimeRange(string(request.From), string(request.To), now)
	if err != nil {
		return err
	}
	// A deletion can take long, so remove the request's time limit.
	if err := serve.Stream(r); err != nil {
		return err
	}
	previewCtx, cancel := context.WithTimeout(r.Context(), previewTimeout)
	defer cancel()
	preview, err := h.engine.PreviewDelete(previewCtx, q, span.from, span.to)
	if err != nil {
		return err
	}
	d := store.Deletion{Query: q.String(), From: span.from, To: span.to}
	if !request.Preview {
		preview.Values, preview.Samples = nil, nil // the response must not repeat erased data
		ctx, cancel := context.WithTimeout(r.Context(), deleteTimeout)
		defer cancel()
		d, err = h.engine.Delete(ctx, q, span.from, span.to)
		continuesInBackground := d.Number > 0 && errors.Is(err, context.DeadlineExceeded)
		if err != nil && !continuesInBackground {
			return err
		}
	}
	response := newDeletionResponse(d)
	response.Preview = preview
	return serve.JSON(w, http.StatusOK, response)
}

// withdraw removes an active deletion, so that matching lines are accepted again.
func (h handlers) withdraw(w http.ResponseWriter, r *http.Request) error {
	number := r.PathValue("number")
	for _, d := range h.engine.Deletions() {
		if fmt.Sprint(d.Number) == number {
			if err := h.engine.Withdraw(r.Context(), d.Number); err != nil {
				return err
			}
			return serve.JSON(w, http.StatusOK, newDeletionResponse(d))
		}
	}
	return serve.Problem(http.StatusNotFound, "not-found", "no active deletion has the number %q", number)
}

func (h handlers) deletions(w http.ResponseWriter, _ *http.Request) error {
	all := []deletionResponse{}
	for _, d := range h.engine.Deletions() {
		all = append(all, newDeletionResponse(d))
	}
	return serve.List(w, all, "")
}
