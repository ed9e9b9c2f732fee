package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Replicas share a route's requests. A replica that is unreachable or fails its health check gets
// no requests until it recovers, and clients see no errors.
func TestReplicasShareRequestsAndSkipUnhealthy(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var bUnhealthy atomic.Bool
		server := func(name string) *url.URL {
			return startService(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/health" && name == "b" && bUnhealthy.Load() {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
				io.WriteString(w, name)
			})
		}
		a, b := server("a"), server("b")
		g := startGateway(t, gatewaySetup{
			routes: fmt.Sprintf(
				`{"defaults":{"rates":[]},"routes":{"shop":{"upstreams":[%q,%q],"health":"/health"}}}`, a, b),
		})
		// wantServers waits for the health checks, and then sends six requests. Each letter of want
		// is the name of the server that must respond to one request, in sorted order.
		wantServers := func(want string) {
			t.Helper()
			advanceTime(4 * checkInterval)
			var got []string
			for range 6 {
				got = append(got, g.Post("/shop/", "{}").Want(200).Body)
			}
			slices.Sort(got)
			if strings.Join(got, "") != want {
				t.Errorf("the requests went to %v, want %s", got, want)
			}
		}
		wantServers("aaabbb")
		synctest.Wait() // the first request started a health check, whose connection must be idle too
		t.aliases.Store(a.Host, unreachableURL.Host)
		g.router.Proxy("shop").pool.CloseIdleConnections()
		g.Post("/shop/", "{}").WantBody("b") // before any check
		g.Post("/shop/", "{}").WantBody("b")
		wantServers("bbbbbb")
		t.aliases.Clear()
		wantServers("aaabbb")
		bUnhealthy.Store(true)
		wantServers("aaaaaa")
		bUnhealthy.Store(false)
		wantServers("aaabbb")
	})
}

// After a replica has stopped, a client that resumes its stream reaches the other one.
func TestResumedStreamUsesOtherReplica(t *testing.T) {
	simulate(t, func(t *testWorld) {
		server := func(name string, ended chan bool) *url.URL {
			return rawService(t, func(c rawConn, r *http.Request) {
				select {
				case <-ended:
					return
				default:
				}
				c.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
				if r.URL.Path != "/ready" {
					c.send("data: " + name + r.Header.Get("Last-Event-ID") + "\n\n")
					<-ended
				}
			})
		}
		endA, endB := make(chan bool), make(chan bool)
		defer close(endB)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": nil},
			env: stringMap{"CHAT_URL": fmt.Sprint(server("b", endB), ",", server("a", endA))}})
		first := g.Open("GET", "/chat/", nil).Body // round-robin starts at the second replica
		wantRead(t, first, "data: a\n\n")
		close(endA)
		wantEnd(t, first, nil)
		for range 4 {
			wantRead(t, g.Open("GET", "/chat/", nil, "Last-Event-ID", "7").Body, "data: b7\n\n")
		}
	})
}

func TestParseURLs(t *testing.T) {
	// Each value is a part of the printed results of parseURLs.
	for value, want := range map[string]string{
		"":                       "[] <nil>",
		"http://a":               "[http://a] <nil>",
		"http://a, https://b/c/": "[http://a https://b/c] <nil>",
		"http://a,":              "comma",
		",http://a":              "comma",
		"http://a,ftp://b":       "absolute",

		strings.Repeat("http://a,", maxUpstreams) + "http://a": "at most",
	} {
		if got := fmt.Sprint(parseURLs("chat", value)); !strings.Contains(got, want) {
			t.Errorf("CHAT_URL=%q: %s, want %s", value, got, want)
		}
	}
	if _, err := parseURLs("auth", "http://a,http://b"); err == nil {
		t.Error("parseURLs accepted two URLs for auth, want an error")
	}
}
