package services

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"dongne/full/internal/sse"
	"dongne/full/maelstrom/history"
)

const (
	// A reader stays on a node for a random time between minStay and maxStay, unless its stream
	// breaks.
	minStay = 500 * time.Millisecond
	maxStay = 5 * time.Second
	// minRetryDelay and maxRetryDelay bound the wait after a failure.
	minRetryDelay = 20 * time.Millisecond
	maxRetryDelay = 200 * time.Millisecond
)

// A reader follows its user's event stream, and regularly moves to another node.
type reader struct {
	user
	inbox      *inbox
	stopMoving <-chan struct{} // closed when the reader must stay on its current node
	started    func()          // tells setUp that a stream is open; safe to call repeatedly

	position string // the last event ID, or "" if the reader must fetch everything
	moves    atomic.Int64
	fetches  atomic.Int64
}

var errStreamTimeout = errors.New("the stream request timed out")

// run follows streams until ctx ends.
func (r *reader) run(ctx context.Context) {
	for ctx.Err() == nil {
		end, _ := r.begin("follow", nil)
		response, cancel, err := r.connect(ctx)
		for err != nil {
			if !r.backOff(ctx) {
				end(history.Fail, r.node(), nil, err)
				return
			}
			r.moveToOtherNode()
			response, cancel, err = r.connect(ctx)
		}
		end(history.OK, r.node(), nil, nil)
		r.readStream(ctx, response, cancel)
		r.moves.Add(1)
		r.moveToOtherNode()
	}
}

// moveToOtherNode selects a random node other than the current one, if there is one.
func (r *reader) moveToOtherNode() {
	if n := len(r.client.nodes); n > 1 {
		r.nodeIndex = (r.nodeIndex + 1 + r.rng.IntN(n-1)) % n
	}
}

// connect opens a stream that resumes at the reader's position. Calling cancel closes the stream.
func (r *reader) connect(
	ctx context.Context,
) (response *http.Response, cancel context.CancelFunc, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	cancel = func() { stop(nil) }
	request, err := r.client.newRequest(ctx, r.node(), http.MethodGet, "/stream", nil)
	if err != nil {
		return nil, cancel, err
	}
	if r.position != "" {
		request.Header.Set("Last-Event-ID", r.position)
	}
	timer := time.AfterFunc(requestTimeout, func() { stop(errStreamTimeout) })
	response, err = r.client.http.Do(request)
	timer.Stop()
	if err != nil {
		cancel()
		return nil, cancel, errors.Join(context.Cause(ctx), withoutURL(err))
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		cancel()
		return nil, cancel, statusError{status: response.StatusCode}
	}
	return response, cancel, nil
}

// readStream applies a stream's events until the stream breaks or it is time to move to another
// node.
func (r *reader) readStream(ctx context.Context, response *http.Response, cancel context.CancelFunc) {
	defer response.Body.Close()
	defer cancel()
	timer := time.AfterFunc(randomDuration(r.rng, minStay, maxStay), func() {
		select {
		case <-r.stopMoving:
		default:
			cancel()
		}
	})
	defer timer.Stop()
	needsFetch := r.position == ""
	events := sse.NewReader(response.Body, maxEventLineBytes)
	for {
		e, err := events.Next()
		if err != nil {
			return
		}
		r.position = cmp.Or(e.ID, r.position)
		if r.inbox.applyEvent(e, r.record.now()) {
			needsFetch = true
		}
		if r.position == "" {
			continue
		}
		if needsFetch {
			if err := r.fetchAll(ctx); err != nil {
				r.position = "" // start again on another node
				return
			}
		}
		needsFetch = false
		r.started()
	}
}

// fetchAll reloads all rooms and histories. It uses the node that serves the stream, because
// another node may not have reached the stream's position.
func (r *reader) fetchAll(ctx context.Context) error {
	r.fetches.Add(1)
	end, _ := r.begin("read", nil)
	histories, err := r.fetchHistories(ctx)
	if err != nil {
		end(history.Fail, r.node(), nil, err)
		return err
	}
	r.inbox.replaceAll(histories)
	end(history.OK, r.node(), map[string]int{"rooms": len(histories)}, nil)
	return nil
}

func (r *reader) fetchHistories(ctx context.Context) ([][]message, error) {
	rooms, err := r.client.fetchRooms(ctx, r.node())
	if err != nil {
		return nil, err
	}
	histories := make([][]message, len(rooms))
	for i, room := range rooms {
		if histories[i], err = r.client.fetchHistory(ctx, r.node(), room.ID); err != nil {
			return nil, err
		}
	}
	return histories, nil
}
