package peer

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/gossip"
)

// transport is an http.RoundTripper that passes the body of each request to the function. If the
// function returns an error, the request fails.
type transport func(body []byte) error

func (deliver transport) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	if err := deliver(body); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func clusterOfTwo(deliver transport) *Cluster {
	return &Cluster{Self: "n1", URLs: map[string]string{"n2": "http://n2"}, Now: time.Now,
		Client: &http.Client{Transport: deliver}}
}

func TestDriverSendsGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bodies := make(chan []byte, 16)
		c := clusterOfTwo(func(body []byte) error { bodies <- body; return nil })
		d := NewDriver(c, DriverOptions{Prefix: []byte("g"), Report: func(string, error, bool) {}})
		var mu sync.Mutex
		var storage gossip.MemoryStorage
		node := d.NewGossip(nil, &storage, rand.New(rand.NewPCG(1, 2)))
		go d.Run(t.Context())
		go d.RunGossip(t.Context(), &mu, node)
		<-bodies // RunGossip sends its first message without a call to Kick

		before := d.Elapsed()
		mu.Lock()
		storage.Append(node.Append(before, []byte("hello")))
		node.Persisted(before, 1)
		mu.Unlock()
		d.Kick()
		body := <-bodies
		if body[0] != 'g' || d.Elapsed() != before {
			t.Errorf("sent %q after %v, want the prefix g and no delay", body, d.Elapsed()-before)
		}
		// The check returns the entry's data as its error, which shows that the entry was sent.
		_, err := ParseGossip(body[1:], func(data []byte) error { return errors.New(string(data)) })
		want := fmt.Sprintf("malformed message: entry 1 of %v: hello", storage.Vector().Origins()[0])
		if !errors.Is(err, ErrMessage) || err.Error() != want {
			t.Errorf("ParseGossip with a failing check = %v, want ErrMessage with the entry and the check's error",
				err)
		}
	})
}

func TestSlowLinkMergesHintsAndDropsBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Each send blocks until the test supplies its result on this channel.
		results := make(chan error)
		// events records each body that is sent and each call of Report.
		var events []string
		c := clusterOfTwo(func(body []byte) error {
			events = append(events, string(body))
			return <-results
		})
		d := NewDriver(c, DriverOptions{
			Hint: func() []byte { return []byte("hint") },
			Report: func(to string, err error, wasDown bool) {
				events = append(events, fmt.Sprintf("%s failed=%t wasDown=%t", to, err != nil, wasDown))
			},
		})
		d.SendHint()
		d.SendHint()
		go d.Run(t.Context())
		results <- io.EOF
		synctest.Wait()
		if !d.Down("n2") || d.Failed() != 1 {
			t.Errorf("after a failure: Down = %t, Failed = %d; want true and 1", d.Down("n2"), d.Failed())
		}
		d.Broadcast([]byte("typing"))
		synctest.Wait()
		if want := []string{"hint", "n2 failed=true wasDown=false", "typing"}; !slices.Equal(events, want) {
			t.Errorf("events = %q, want %q", events, want)
		}
		for range maxQueuedBroadcasts + 1 {
			d.Broadcast([]byte("more"))
		}
		// Closing the channel makes all further sends succeed.
		close(results)
		synctest.Wait()
		if events[3] != "n2 failed=false wasDown=true" || d.Down("n2") || d.Dropped() != 1 {
			t.Errorf("after recovery: events = %q, Down = %t, Dropped = %d; want a report of recovery, false and 1",
				events, d.Down("n2"), d.Dropped())
		}
	})
}

func TestGossipQueueMergesVectorsAndIsBounded(t *testing.T) {
	var l link
	origin := gossip.Origin{Node: "n1", Incarnation: 1}
	entry := gossip.Message{Entries: []gossip.Entry{{Origin: origin, Seq: 1}}}
	l.pushGossip(entry)
	for i := range uint64(100) {
		l.pushGossip(gossip.Message{Ask: i == 0, Vector: gossip.Vector{origin: i + 1}})
	}
	// The queue now holds two messages: the entry, and the 100 vectors merged into one.
	queued := 2
	for l.pushGossip(entry) {
		queued++
	}
	if queued != maxQueuedGossip {
		t.Errorf("the queue accepted %d messages, want %d", queued, maxQueuedGossip)
	}
	for _, want := range []gossip.Message{entry, {Ask: true, Vector: gossip.Vector{origin: 100}}, entry} {
		if got := l.popGossip(nil); !slices.Equal(got, want.AppendBinary(nil)) {
			t.Errorf("popGossip = %x, want the encoding of %+v", got, want)
		}
	}
}
