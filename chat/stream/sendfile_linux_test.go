//go:build amd64 || arm64

package stream

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"dongne/internal/testutil/testcheck"
)

func TestMemoryFileHasItsContent(t *testing.T) {
	file := newMemoryFile([]byte("frames"))
	if file == nil {
		t.Fatal("newMemoryFile returned nil, want a file")
	}
	defer file.Close()
	got, err := io.ReadAll(io.NewSectionReader(file, 0, 100))
	if err != nil || string(got) != "frames" {
		t.Errorf("the file has %q, %v; want %q", got, err, "frames")
	}
}

// Streams receive the same bytes from a batch's file as the portable sockets do from ordinary
// writes. That includes a stream that gets only a part of the batch or more than the batch, and a
// batch that does not fit into the socket. The clients read after the file has been closed.
func TestLargeBatchReachesLargeAudience(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		clock := newManualClock()
		cfg.clock, cfg.Window = clock, time.Second
		cfg.WindowBytes, cfg.QueueBytes = 8<<20, 8<<20
		fx := newFixture(t, cfg)
		var clients []*testClient
		for range minFileReceivers {
			_, client := fx.start("a")
			clients = append(clients, client)
		}
		_, both := fx.start("a", "b")
		joining, joiner := fx.start()
		leaving, leaver := fx.start("a")
		fx.publish("b", "0")
		both.wantEvents("0")

		first := strings.Repeat("1", minFileBytes)
		second := strings.Repeat("0123456789", 4*maxUnsentBytes/10)
		fx.publish("a", first, "b", "between")
		fx.hub.Subscribe(joining, "a")
		fx.hub.Unsubscribe(leaving, "a")
		fx.publish("a", second)
		leaving.End(nil)
		clock.advance(time.Second)
		both.wantEvents(first, "between", second)

		third := strings.Repeat("3", minFileBytes)
		fx.publish("a", third)
		clock.advance(time.Second)
		both.wantEvents(third)
		joiner.wantEvents(second, third)
		leaver.wantEvents(first)
		leaver.wantEOF()
		for _, client := range clients {
			client.wantEvents(first, second, third)
		}
	})
}

// If sendfile fails, for example because a sandbox forbids it, an ordinary write sends the frames.
func TestWriteReplacesFailedSendFile(t *testing.T) {
	fx := newFixture(t, Config{})
	c, client := fx.start()
	unreadable, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	testcheck.NoError(t, err)
	defer unreadable.Close()
	c.deliver(data("1"), unreadable, false, new(localCounters))
	client.wantEvents("1")
}
