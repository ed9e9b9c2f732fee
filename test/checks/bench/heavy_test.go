//go:build linux

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// heavyWorkers is twice the number of requests that the shop handles concurrently for one user.
const heavyWorkers = 16

// A heavyLoad is one kind of heavy client in BenchmarkHeavyClient.
type heavyLoad struct {
	name        string
	run         func(*heavyClient, context.Context) // until the context is canceled
	duration    time.Duration
	minAccepted int64 // With fewer, the benchmark would measure only rejections.
}

func heavyLoads() []heavyLoad {
	const usual = 30 * time.Second
	const twoBursts = 70 * time.Second   // A user can spend 120 writes at the start of each minute.
	const untilQuota = 130 * time.Second // The quota holds 255 of the largest listings.
	return []heavyLoad{
		{"none", func(*heavyClient, context.Context) {}, usual, 0},
		{"ten-pages", (*heavyClient).showPages, usual, 10},
		{"abandoned-reads", (*heavyClient).abandonReads, usual, scaled[int64](100, 1)},
		{"large-rooms", (*heavyClient).createRooms, twoBursts, scaled[int64](200, 2)},
		{"large-listings", (*heavyClient).putListings, untilQuota, scaled[int64](255, 1)},
		{"unfinished-requests", (*heavyClient).stallRequests, usual, scaled[int64](300, 1)},
		{"idle-connections", (*heavyClient).holdConnections, usual, scaled[int64](2000, 1)},
		{"unread-streams", (*heavyClient).ignoreStreams, usual, scaled[int64](16, 1)},
		{"wrong-passwords", (*heavyClient).guessPasswords, usual, scaled[int64](50, 1)},
	}
}

// A heavyClient is one user with their own address.
type heavyClient struct {
	shop     *system
	user     int
	header   string
	accepted atomic.Int64 // pages, requests or connections
}

func newHeavyClient(ctx context.Context, s *system) *heavyClient {
	user := neighborCount() + 1
	header := s.token(dial(ctx, s.addr), user) + isJSON + "X-Forwarded-For: " + heavyAddress + "\r\n"
	return &heavyClient{shop: s, user: user, header: header}
}

// repeat calls work from several goroutines without a pause, until ctx is canceled. Each call gets
// a new number, and its goroutine's connection.
func (h *heavyClient) repeat(ctx context.Context, workers int, work func(conn *client, n int)) {
	open, hangUp := context.WithCancel(context.Background()) // The last requests must finish.
	defer hangUp()
	var calls atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			conn := dial(open, h.shop.addr)
			for ctx.Err() == nil {
				work(conn, int(calls.Add(1)))
			}
		})
	}
	group.Wait()
}

// write counts a request as accepted if it gets this status, and then returns the response's body.
func (h *heavyClient) write(conn *client, status int, route, body string) []byte {
	got, data := conn.try(route, h.header, body)
	if got != status {
		return nil
	}
	h.accepted.Add(1)
	return data
}

// open sends text on a new connection, which stays open until hangUp is called or ctx is canceled.
func (h *heavyClient) open(ctx context.Context, text string) (c *client, hangUp func()) {
	ctx, hangUp = context.WithCancel(ctx)
	c = dial(ctx, h.shop.addr)
	c.conn.(*net.TCPConn).SetLinger(0) // Otherwise closed connections would use up the ports.
	io.WriteString(c.conn, text)       // The shop may already have closed the connection.
	return c, hangUp
}

// awaitStatus reads only a response's header, and counts the request if it has this status.
func (h *heavyClient) awaitStatus(c *client, status int) (isAccepted bool) {
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil || response.StatusCode != status {
		return false
	}
	h.accepted.Add(1)
	return true
}

// hold keeps a connection for as long as the shop does.
func hold(c *client, hangUp func()) {
	c.reader.WriteTo(io.Discard)
	hangUp()
}

// startOf returns a request without the empty line that ends its header.
func (h *heavyClient) startOf(route string) string {
	return route + " HTTP/1.1\r\nHost: shop\r\n" + h.header
}

// largestMessage has the longest text, of a character for which the shop's JSON needs six bytes.
func largestMessage() string { return `{"text":"` + strings.Repeat("<", 8<<10) + `"}` }

func (h *heavyClient) showPages(ctx context.Context) {
	var pages sync.WaitGroup
	for range 10 {
		p := newPage(context.WithoutCancel(ctx), h.shop, h.user, heavyAddress)
		pages.Go(func() {
			p.show(ctx)
			if len(p.failures) == 0 {
				h.accepted.Add(1)
			}
		})
	}
	pages.Wait()
}

// abandonReads requests the largest page of messages, and hangs up before or during the response.
func (h *heavyClient) abandonReads(ctx context.Context) {
	path := h.shop.messagePaths[h.user]
	conn, hangUp := h.open(context.WithoutCancel(ctx), "")
	for range 100 {
		conn.send(201, "POST "+path, h.header, largestMessage())
	}
	hangUp()
	h.repeat(ctx, heavyWorkers, func(_ *client, n int) {
		c, hangUp := h.open(ctx, h.startOf("GET "+path+"?limit=200")+"\r\n")
		defer hangUp()
		if n%10 != 1 { // The others wait for the status, which shows that chat builds the pages.
			c.conn.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
		}
		h.awaitStatus(c, 200)
	})
}

// createRooms creates the largest rooms, with all neighbors as members, and posts to each.
func (h *heavyClient) createRooms(ctx context.Context) {
	members := make([]string, 199)
	for n := range members {
		members[n] = fmt.Sprintf("%064d", n)
	}
	for n := range neighborCount() {
		members[n] = fmt.Sprint("user", 1+n)
	}
	const format = `{"kind":"group","name":%q,"members":%s}`
	room := fmt.Sprintf(format, strings.Repeat("<", 256), must(json.Marshal(members)))
	h.repeat(ctx, heavyWorkers, func(conn *client, _ int) {
		if created := h.write(conn, 201, "POST /chat/rooms", room); created != nil {
			route := "POST /chat/rooms/" + stringField(created, "id") + "/messages"
			h.write(conn, 201, route, largestMessage())
		}
	})
}

// putListings fills the user's quota with random Hangul, which has the most terms for its size.
func (h *heavyClient) putListings(ctx context.Context) {
	h.repeat(ctx, heavyWorkers, func(conn *client, n int) {
		text := make([]rune, 4<<10/len("가"))
		for i := range text {
			text[i] = '가' + rand.N('힣'-'가'+1)
		}
		const format = `{"title":"bike","body":"%s","region":%q}`
		listing := fmt.Sprintf(format, string(text), shopRegion(n))
		h.write(conn, 204, fmt.Sprint("PUT /shop/listings/k", n), listing)
	})
}

// stallRequests sends the largest header. It omits either the header's end or the body, in turn.
func (h *heavyClient) stallRequests(ctx context.Context) {
	start := h.startOf("POST /auth/oauth2/token") + "Content-Length: 100\r\nExpect: 100-continue\r\n"
	for n := range 90 {
		start += fmt.Sprintf("X-%02d: %s\r\n", n, strings.Repeat("a", 120))
	}
	h.repeat(ctx, heavyWorkers, func(*client, int) {
		go hold(h.open(ctx, start))
		c, hangUp := h.open(ctx, start+"\r\n")
		h.awaitStatus(c, http.StatusContinue) // Auth is then waiting for the body.
		go hold(c, hangUp)
	})
}

func (h *heavyClient) holdConnections(ctx context.Context) {
	h.repeat(ctx, heavyWorkers, func(*client, int) {
		go hold(h.open(ctx, ""))
		h.accepted.Add(1)
	})
}

// ignoreStreams opens streams, and fills them with the largest messages, but never reads them.
func (h *heavyClient) ignoreStreams(ctx context.Context) {
	h.repeat(ctx, heavyWorkers, func(conn *client, _ int) {
		c, hangUp := h.open(ctx, h.startOf("GET /chat/stream")+"\r\n")
		if !h.awaitStatus(c, 200) {
			hangUp()
		}
		conn.try("POST "+h.shop.messagePaths[h.user], h.header, largestMessage())
	})
}

func (h *heavyClient) guessPasswords(ctx context.Context) {
	h.repeat(ctx, heavyWorkers, func(conn *client, n int) {
		const guess = `{"login":"user%d","password":"this is guess number %d"}`
		h.write(conn, 401, "POST /auth/login", fmt.Sprintf(guess, 1+n%neighborCount(), n))
	})
}
