package ship

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"dongne/full/internal/testutil/testcheck"
)

// TestReadFrame checks how a TCP stream is split into messages. In the table, "!" stands for a
// message that was rejected as too long.
func TestReadFrame(t *testing.T) {
	long := strings.Repeat("x", maxMessageBytes)
	// Each key is the content of a stream. A number and a space before "<" is a length prefix.
	for stream, want := range map[string][]string{
		"<13>a\x00<13>b\x00":                    {"<13>a\x00", "<13>b\x00"},
		"<13>a\n<13>b\r\n":                      {"<13>a\n", "<13>b\r\n"},
		"5 <13>a7 <13>b\nc\n5 <13>d":            {"<13>a", "<13>b\nc", "\n", "<13>d"},
		"12 monkeys\n2026-12-22 x\n0 <1>\n7\n9": {"12 monkeys\n", "2026-12-22 x\n", "0 <1>\n", "7\n", "9"},
		"99 <13>cut off":                        {"<13>cut off"},
		long + "x\n<13>b\n":                     {"!", "<13>b\n"},
		"262145 <" + long + "5 <13>a":           {"!", "<13>a"},
		"999999999 <13>a":                       nil,
		"":                                      nil,
	} {
		var got []string
		for in := bufio.NewReader(iotest.HalfReader(strings.NewReader(stream))); ; {
			text, err := readFrame(in)
			if len(text) > 0 {
				got = append(got, string(text))
			}
			if err == errMessageTooLong {
				got = append(got, "!")
			} else if err != nil {
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("frames of %.40q = %.80q, want %.80q", stream, got, want)
		}
	}
}

func TestReceiverAcceptsTCPAndUDP(t *testing.T) {
	stored := make(chan Message)
	r, err := ListenSyslog("127.0.0.1:0", func(batch []Message) error {
		for _, m := range batch {
			stored <- m
		}
		return nil
	}, slog.New(slog.DiscardHandler))
	testcheck.NoError(t, err)
	for _, network := range []string{"tcp", "udp"} {
		c, err := net.Dial(network, r.tcp.Addr().String())
		testcheck.NoError(t, err)
		defer c.Close()
		for _, text := range []string{"<13>a\n", "<13>b\n"} { // over UDP, each is one datagram
			if _, err := io.WriteString(c, text); err != nil {
				t.Fatal(err)
			}
			if m := <-stored; string(m.Text) != text || m.From != "127.0.0.1" {
				t.Errorf("over %s: stored %+v, want %q from 127.0.0.1", network, m, text)
			}
		}
	}
	if _, err := ListenSyslog(r.tcp.Addr().String(), nil, nil); err == nil {
		t.Error("ListenSyslog on an address in use succeeded, want an error")
	}
	testcheck.NoError(t, r.Close())
}

// TestReceiverRetriesAndBlocksReaders checks that a failed batch is stored later, and that readers
// block meanwhile.
func TestReceiverRetriesAndBlocksReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stored, attempts, enqueued atomic.Int64
		r := newReceiver(func(batch []Message) error {
			// The first three attempts fail.
			if attempts.Add(1) < 4 {
				return errors.New("no room")
			}
			stored.Add(int64(len(batch)))
			return nil
		}, slog.New(slog.DiscardHandler))
		go r.writeLoop()
		const messages = 5 * maxQueuedBytes / maxMessageBytes
		text := make([]byte, maxMessageBytes)
		r.readers.Go(func() {
			for range messages {
				r.enqueue(text, &net.UDPAddr{})
				enqueued.Add(1)
			}
		})
		synctest.Wait()
		if enqueued.Load() == messages || attempts.Load() != 1 {
			t.Errorf("%d of %d messages were enqueued after %d attempts, want a blocked reader after 1",
				enqueued.Load(), messages, attempts.Load())
		}
		r.readers.Wait()
		r.drain()
		if stored.Load() != messages {
			t.Errorf("stored %d messages, want %d", stored.Load(), messages)
		}
	})
}
