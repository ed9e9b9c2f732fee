package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/outbox"

	"github.com/google/go-cmp/cmp"
)

// A busySource is an event source that has a new event every eventInterval. An event is visible to
// the reader only if its number is a multiple of visibleEvery. Each call of Events scans at most 10
// events.
type busySource struct {
	start        time.Time
	visibleEvery int
	calls        int
}

func (b *busySource) lastEvent() int { return int(time.Since(b.start) / eventInterval) }

const eventInterval = 700 * time.Millisecond

func (b *busySource) Events(after string, limit int) (events []outbox.Event, next string, err error) {
	b.calls++
	position, err := strconv.Atoi(after)
	if err != nil {
		return nil, "", err
	}
	for scanned := 0; scanned < 10 && position < b.lastEvent() && len(events) < limit; scanned++ {
		position++
		if position%b.visibleEvery == 0 {
			events = append(events, outbox.Event{Body: []byte(strconv.Itoa(position))})
		}
	}
	return events, strconv.Itoa(position), nil
}

func (b *busySource) End() string { return strconv.Itoa(b.lastEvent()) }

func (b *busySource) Wait(ctx context.Context, after string) error {
	position, err := strconv.Atoi(after)
	if err != nil {
		return err
	}
	select {
	case <-time.After(time.Until(b.start.Add(time.Duration(position+1) * eventInterval))):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TestStreamAdvancesPastInvisibleEvents checks that a stream reports its position regularly while
// other users' events occur, and that it does not busy-loop.
func TestStreamAdvancesPastInvisibleEvents(t *testing.T) {
	// The stream runs for 61 seconds, in which 87 events occur. After 15 seconds without a visible
	// event, it sends its position, or an empty comment (":") if the position is unchanged.
	for name, test := range map[string]struct {
		visibleEvery int
		cursor       string
		want         string
	}{
		"no visible events":          {1000, "0", "id: 21\n\nid: 42\n\nid: 64\n\nid: 85\n\n"},
		"some visible events":        {40, "0", "id: 21\n\nid: 40\ndata: 40\n\nid: 61\n\nid: 80\ndata: 80\n\n"},
		"no events after the cursor": {1, "1000", ":\n\n:\n\n:\n\n:\n\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 61*time.Second)
				defer cancel()
				source := &busySource{start: time.Now(), visibleEvery: test.visibleEvery}
				w := httptest.NewRecorder()
				stream := &eventStream{w: w, rc: http.NewResponseController(w)}
				stream.run(ctx, source, test.cursor)
				want, got := strings.Split(test.want, "\n\n"), strings.Split(w.Body.String(), "\n\n")
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("stream mismatch (-want +got):\n%s", diff)
				}
				if source.calls > 3*87 {
					t.Errorf("Events was called %d times for 87 events, want at most 3 calls per event", source.calls)
				}
			})
		})
	}
}
