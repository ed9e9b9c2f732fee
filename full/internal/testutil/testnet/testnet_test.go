package testnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestConnectionBehavesLikeTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantError := func(err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
		var network Network
		l := network.Listen()
		client, err := network.Dial(t.Context(), "tcp", l.Addr().String())
		wantError(err, nil)
		server, err := l.Accept()
		wantError(err, nil)

		// The server does not read yet, so Write fills the buffer and then blocks until the
		// deadline.
		client.SetDeadline(time.Now().Add(time.Hour))
		sent := bytes.Repeat([]byte("abc"), bufferBytes)
		n, err := client.Write(sent)
		wantError(err, os.ErrDeadlineExceeded)
		_, err = client.Read(make([]byte, 1))
		wantError(err, os.ErrDeadlineExceeded)

		client.SetDeadline(time.Time{})
		go func() {
			client.Write(sent[n:])
			client.(*conn).CloseWrite()
		}()
		got, err := io.ReadAll(server)
		if err != nil || n != bufferBytes || !bytes.Equal(got, sent) {
			t.Errorf("Write buffered %d bytes, want %d; ReadAll returned %d bytes and %v, "+
				"want the %d that were sent", n, bufferBytes, len(got), err, len(sent))
		}

		client.Close()
		_, err = server.Write(sent)
		wantError(err, syscall.EPIPE)
		l.Close()
		_, err = l.Accept()
		wantError(err, net.ErrClosed)
		_, err = network.Dial(t.Context(), "tcp", l.Addr().String())
		wantError(err, syscall.ECONNREFUSED)
	})
}
