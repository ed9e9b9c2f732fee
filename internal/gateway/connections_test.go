package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// dial opens a connection to a gateway in memory, and sends text without waiting for it to be read.
func (c client) dial(text string) net.Conn {
	conn, err := c.transport.(*http.Transport).DialContext(c.Context(), "", "")
	must(c.T, err)
	c.Cleanup(func() { conn.Close() })
	go io.WriteString(conn, text)
	return conn
}

// isOpen discards what the gateway has sent, and reports whether it has kept the connection.
func isOpen(conn net.Conn) bool {
	conn.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := io.Copy(io.Discard, conn)
	return err != nil
}

func unfinishedRefresh(from string) string {
	const format = "POST /auth/oauth2/token HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: %s\r\n" +
		"Content-Length: 9\r\n\r\n{"
	return fmt.Sprintf(format, from)
}

func TestOpenRequestsAreLimited(t *testing.T) {
	for name, test := range map[string]struct {
		fileShare   int
		addresses   int // that each open as many requests as they can
		open        int
		wantOutside int // for a request from another address
	}{
		"one address":               {10_000, 1, maxOpenPerAddress, 200},
		"one address, few files":    {20, 1, 10, 200},
		"many addresses, few files": {20, 2, 10, 503},
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(name)
			c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard,
				func(g *Gateway) { g.fileShare = test.fileShare })
			same := c.with("X-Forwarded-For", "2001:db8::9")
			var held []net.Conn
			for i := range test.addresses * test.open {
				if i == test.open-1 {
					same.want("GET /health", "", 200, "")
				}
				held = append(held, c.dial(unfinishedRefresh(fmt.Sprintf("2001:db8:%d::%x", i/test.open, i))))
				synctest.Wait()
			}
			same.want("GET /health", "", 429, "too many requests from 2001:db8::/64")
			c.with("X-Forwarded-For", "192.0.2.1").want("GET /health", "", test.wantOutside, "")

			held[0].Close()
			synctest.Wait()
			same.want("GET /health", "", 200, "")
			time.Sleep(2 * time.Hour)
		})
	}
}

// Without TRUSTED_PROXIES, which only the shop requires, all users can have one address.
func TestOnlyTheShopLimitsAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard,
			func(g *Gateway) { g.IsGuarded = false })
		for range maxOpenPerAddress {
			c.dial(unfinishedRefresh("192.0.2.1"))
		}
		synctest.Wait()
		c.with("X-Forwarded-For", "192.0.2.1").want("GET /health", "", 200, "")
		time.Sleep(2 * time.Hour)
	})
}

func TestIdleConnectionsMakeRoom(t *testing.T) {
	const share = 20
	for _, sent := range []string{
		"", "GET /health HTTP/1.1\r\nHost: ", "GET /health HTTP/1.1\r\nHost: a\r\n\r\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			posted := make(chan bool)
			c := startInMemory(t, time.Hour, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/stream" {
					startStream(w)
					<-posted
				}
			}, io.Discard, func(g *Gateway) { g.fileShare = share })
			stream := c.with("Authorization", "anna").send("GET /chat/stream", "")
			var conns []net.Conn
			for range 3 * share {
				conns = append(conns, c.dial(sent))
				synctest.Wait()
			}
			for i, conn := range conns {
				if got := isOpen(conn); got != (i >= 2*share) {
					t.Errorf("after %q, connection %d is open: %t, want only the last %d", sent, i, got, share)
				}
			}
			c.want("GET /health", "", 200, "")
			close(posted)
			c.wantNormalEnd(stream, "its service has ended it")
			time.Sleep(2 * time.Hour)
		})
	}
}

// After a restart, each page opens its stream and four other requests at the same moment.
func TestNeighborsBehindOneAddressNoticeNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {
			time.Sleep(time.Second)
		}, io.Discard).with("X-Forwarded-For", "192.0.2.1")
		for i := range 50 {
			c.want("POST /auth/signup", "", 200, "")
			c.want("POST /auth/login", "", 200, "")
			for range 5 {
				go c.with("Authorization", fmt.Sprint("user", i)).want("GET /chat/rooms", "", 200, "")
			}
		}
		time.Sleep(2 * time.Second)
	})
}

func TestLargeHeaderIsRejected(t *testing.T) {
	for header, want := range map[string]string{
		"Cookie: " + strings.Repeat("a", maxGuardedHeaderBytes) + "\r\n":   "200",
		"Cookie: " + strings.Repeat("a", 2*maxGuardedHeaderBytes) + "\r\n": "431",
		strings.Repeat("A: a\r\n", maxGuardedHeaderLines):                  "431",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard)
			response, _ := io.ReadAll(c.dial("GET /health HTTP/1.1\r\nHost: a\r\n" + header + "\r\n"))
			if !strings.HasPrefix(string(response), "HTTP/1.1 "+want) {
				t.Errorf("a header of %d bytes got %.50q, want %s", len(header), response, want)
			}
			time.Sleep(time.Minute)
		})
	}
}
