package api

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
)

const (
	streamWriteTimeout = 10 * time.Second // for each flush
	maxFeedItems       = 10_000           // in one JSON response
	maxEventsPerFlush  = 500
)

// Revocations handles GET /revocations. It returns the revocations after a sequence number, as a list
// or, with Accept: text/event-stream, as a stream. It is public, because the ID of a revoked
// session or token grants nothing.
func (h Handlers) Revocations(w http.ResponseWriter, r *http.Request) error {
	after, stream, err := parseFeedRequest(r)
	if err != nil {
		return err
	}
	if stream {
		return h.streamRevocations(w, r, after)
	}
	if err := h.Node.CatchUp(r.Context()); err != nil {
		return err
	}
	delta := h.Node.RevocationsAfter(after)
	if len(delta.Items) > maxFeedItems {
		delta.Items = delta.Items[:maxFeedItems]
		delta.Seq = delta.Items[maxFeedItems-1].Seq
	}
	return serve.JSON(w, http.StatusOK, feedPage[Revocation]{
		Items: viewsOf(delta.Items, revocationOf),
		Seq:   delta.Seq,
		Reset: delta.Reset,
	})
}

// A feedPage is the JSON response of a feed. It has the items after a sequence number.
type feedPage[T any] struct {
	Items []T    `json:"items"`
	Seq   uint64 `json:"seq"`
	Reset bool   `json:"reset"`
}

// feedPosition is the data of the "reset" and "alive" events.
type feedPosition struct {
	Seq uint64 `json:"seq"`
}

// SessionStatus handles GET /revocations/sessions/{session}. It is public, because a session id has 128
// random bits and grants nothing.
func (h Handlers) SessionStatus(w http.ResponseWriter, r *http.Request) error {
	var status node.SessionStatus
	id, ok := realm.ParseSession(r.PathValue("session"))
	if ok {
		var err error
		status, err = h.Node.SessionStatus(r.Context(), id)
		if err != nil {
			return err
		}
	}
	response := map[string]bool{"active": status.Active}
	if groups := r.URL.Query()["group"]; len(groups) > 0 {
		response["in_group"] = slices.ContainsFunc(groups, func(g string) bool {
			return slices.Contains(status.Groups, g)
		})
	}
	return serve.JSON(w, http.StatusOK, response)
}

// parseFeedRequest returns the sequence number after which the client wants items, and whether it
// wants an event stream. For a stream, the Last-Event-ID header overrides the "after" query
// parameter.
func parseFeedRequest(r *http.Request) (after uint64, stream bool, err error) {
	stream = strings.Contains(r.Header.Get("Accept"), "text/event-stream")
	text := r.URL.Query().Get("after")
	if last := r.Header.Get("Last-Event-ID"); stream && last != "" {
		text = last
	}
	after, err = strconv.ParseUint(text, 10, 64)
	if text != "" && err != nil {
		return 0, false, badRequest("query-invalid", "after: %q is not a sequence number", text)
	}
	return after, stream, nil
}

// streamRevocations streams revocations until the client disconnects or the service shuts down.
func (h Handlers) streamRevocations(w http.ResponseWriter, r *http.Request, after uint64) error {
	if err := startStream(w, r); err != nil {
		return err
	}
	for {
		delta := h.Node.RevocationsAfter(after)
		if err := writeRevocations(w, delta); err != nil {
			return err
		}
		after = delta.Seq
		if !awaitUpdate(r, delta.Alive, delta.More) {
			return nil
		}
	}
}

// startStream turns the response into an event stream. It fails if too many streams are open.
func startStream(w http.ResponseWriter, r *http.Request) error {
	if err := serve.Stream(r); err != nil {
		return err
	}
	serve.SetEventStream(w.Header())
	return nil
}

// awaitUpdate waits until one of the two channels is closed, and returns true. It returns false if
// the client disconnects or the service shuts down first.
func awaitUpdate(r *http.Request, alive, more <-chan struct{}) bool {
	select {
	case <-alive:
	case <-more:
	case <-r.Context().Done():
		return false
	case <-serve.Draining(r.Context()):
		return false
	}
	return true
}

func writeRevocations(w http.ResponseWriter, delta node.RevocationDelta) error {
	if delta.Reset {
		// The reset event has no ID, so it does not advance the client's Last-Event-ID. A client
		// that is disconnected before the last item therefore gets a reset again.
		writeEvent(w, "", "reset", feedPosition{delta.Seq})
	}
	err := writeInParts(w, delta.Items, func(revocation realm.Revocation) {
		writeEvent(w, fmt.Sprint(revocation.Seq), "revocation", revocationOf(revocation))
	})
	if err != nil || !delta.Complete {
		return err
	}
	writeEvent(w, fmt.Sprint(delta.Seq), "alive", feedPosition{delta.Seq})
	return flush(w)
}

// writeInParts calls write for each item, and flushes the stream at the end. It also flushes after
// every maxEventsPerFlush items, so that the write timeout applies to each part and not to the
// entire list.
func writeInParts[T any](w http.ResponseWriter, items []T, write func(T)) error {
	for i, item := range items {
		if i%maxEventsPerFlush == 0 {
			if err := flush(w); err != nil {
				return err
			}
		}
		write(item)
	}
	return flush(w)
}

// writeEvent writes one event with JSON data. If the write fails, the next flush returns the error.
func writeEvent(w io.Writer, id, name string, value any) {
	data, _ := json.Marshal(value) // cannot fail, because the values hold only strings and numbers
	w.Write(sse.Append(nil, id, name, data))
}

func flush(w http.ResponseWriter) error {
	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Now().Add(streamWriteTimeout)) // fails only for a test's recorder
	return rc.Flush()
}
