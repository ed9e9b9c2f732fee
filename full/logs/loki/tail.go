package loki

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/api"
	"dongne/full/logs/logql"
	"dongne/full/logs/store"
)

const (
	maxTails           = 256              // concurrent WebSockets
	firstSearchTimeout = 30 * time.Second // for the lines that exist when a tail starts
)

// tail upgrades the request to a WebSocket. It sends the newest existing lines that match the
// query, and then each new line that matches.
func (r *request) tail(w http.ResponseWriter) error {
	defer r.server.tails.Add(-1)
	if r.server.tails.Add(1) > maxTails {
		return store.ErrTooManyQueries
	}
	f, err := r.newFollower()
	if err != nil {
		return err
	}
	f.socket, err = upgrade(w, r.http)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.http.Context())
	defer cancel()
	r.http = r.http.WithContext(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() {
		defer cancel()
		f.socket.readLoop()
	})
	background.Go(func() {
		defer cancel()
		api.KeepAlive(ctx, func() error { return f.socket.writeFrame(framePing, nil) })
	})

	err = r.server.engine.Tail(ctx, candidateQuery(f.query), "", f.receive)
	if problem, ok := errors.AsType[*serve.Error](toProblem(err)); ok {
		f.socket.close(closeError, serve.Detail(problem))
	} else if ctx.Err() == nil {
		f.socket.close(closeError, "cannot read new lines")
	} else {
		f.socket.close(closeNormal, "")
	}
	return nil
}

// follower sends the lines of one tail request.
type follower struct {
	request    *request
	query      *logql.LogQuery
	from       int64
	reader     *recordReader
	socket     *socket
	initialIDs map[string]bool // the IDs of the lines in the first message, which Tail may repeat
}

// newFollower validates the parameters of a tail request. It runs before the WebSocket upgrade, so
// that an error can still be sent as an HTTP response.
func (r *request) newFollower() (*follower, error) {
	times, err := r.timeRange()
	if err != nil {
		return nil, err
	}
	if _, err := r.limit(); err != nil {
		return nil, err
	}
	if err := r.rejectUnlessZero("delay_for"); err != nil {
		return nil, err
	}
	q, err := parseLogQuery(r.form.Get("query"))
	if err != nil {
		return nil, err
	}
	inferred, err := r.inferLabels(q, times)
	if err != nil {
		return nil, err
	}
	reader := newRecordReader(logql.NewPipeline(q, r.env()), inferred)
	return &follower{request: r, query: q, from: times.from, reader: reader}, nil
}

// receive is the callback of [store.Store.Tail]. The first call has no lines, and signals that the
// tail has started. During that call, receive searches for the existing lines and sends them.
// Because the search runs after the tail has started, every line is found by the search, by the
// tail or by both.
func (f *follower) receive(hits []store.Hit, _ string, skipped bool) error {
	defer f.request.release()
	if f.initialIDs != nil {
		wasSent := func(hit store.Hit) bool { return f.initialIDs[hit.ID] }
		return f.send(slices.DeleteFunc(hits, wasSent), skipped)
	}
	r := f.request
	ctx, cancel := context.WithTimeout(r.http.Context(), firstSearchTimeout)
	defer cancel()
	search := &request{
		server: r.server, http: r.http.WithContext(ctx), form: r.form, startTime: r.startTime,
	}
	defer search.release()
	const forward = false // Find the newest lines.
	hits, err := search.findLines(f.query, timeRange{f.from, math.MaxInt64}, forward)
	if err != nil {
		return err
	}
	slices.Reverse(hits)
	f.initialIDs = map[string]bool{}
	for _, hit := range hits {
		f.initialIDs[hit.ID] = true
	}
	return f.send(hits, false)
}

// send sends those hits that match the query. skipped means that the store has skipped some lines,
// which send then reports in dropped_entries.
func (f *follower) send(hits []store.Hit, skipped bool) error {
	streams, err := f.request.groupByStream(f.reader, hits)
	if err != nil || len(streams) == 0 && !skipped {
		return err
	}
	message := struct {
		Streams       []*streamJSON    `json:"streams"`
		Dropped       []map[string]any `json:"dropped_entries,omitempty"`
		EncodingFlags []string         `json:"encodingFlags,omitempty"`
	}{Streams: streams, EncodingFlags: f.request.encodingFlags()}
	if skipped {
		now := strconv.FormatInt(f.request.server.now().UnixNano(), 10)
		message.Dropped = []map[string]any{{"timestamp": now, "labels": struct{}{}}}
	}
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	return f.socket.writeFrame(frameText, text)
}
