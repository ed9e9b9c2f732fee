//go:build linux

package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

const (
	neighborAddress = "192.0.2.1"
	heavyAddress    = "198.51.100.1"
	tradeInterval   = 200 * time.Millisecond // between two searches, and between two purchases
)

// neighborCount returns the number of neighbors. They are user1 and up, and the heavy client is next.
func neighborCount() int { return scaled(50, 2) }

// BenchmarkHeavyClient measures what one heavy client costs the shop in memory, and its neighbors in
// time. The neighbors share one address, and each has an open page. The benchmark fails if one of
// their requests fails, or if the shop accepts too little of the heavy client's work.
func BenchmarkHeavyClient(b *testing.B) {
	programs := product.ProgramDir(b)
	users := signUpUsers(b, programs)
	filled := &system{server: startGateway(b, programs, users.dir), userData: users}
	fill(b, filled.backend())
	filled.stop()
	for _, load := range heavyLoads() {
		b.Run(load.name, func(b *testing.B) {
			measureHeavyLoad(b, startSystem(b, programs, filled.userData, "-shop"), load)
		})
	}
}

func measureHeavyLoad(b *testing.B, s *system, load heavyLoad) {
	duration := scaled(load.duration, 2*time.Second)
	orders := stockShop(b.Context(), s, int(duration/tradeInterval))
	var neighbors []*page
	for n := range neighborCount() {
		neighbors = append(neighbors, newPage(b.Context(), s, 1+n, neighborAddress))
	}
	heavy := newHeavyClient(b.Context(), s)

	var running sync.WaitGroup
	ctx, stop := context.WithCancel(b.Context())
	for _, neighbor := range neighbors {
		running.Go(func() { neighbor.show(ctx) })
	}
	running.Go(func() { load.run(heavy, ctx) })
	searches, purchases := trade(ctx, neighbors, orders)
	stop()
	running.Wait()

	var failures []error
	for _, neighbor := range neighbors {
		failures = append(failures, neighbor.failures...)
	}
	accepted := heavy.accepted.Load()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(s.peakMegabytes(), "peak-MB")
	b.ReportMetric(slices.Max(searches).Seconds()*1000, "worst-search-ms")
	b.ReportMetric(slices.Max(purchases).Seconds()*1000, "worst-purchase-ms")
	b.ReportMetric(float64(len(failures)), "failed")
	b.ReportMetric(float64(accepted), "heavy-accepted")
	if len(failures) > 0 {
		b.Errorf("%d of the neighbors' requests failed, such as %v", len(failures), failures[0])
	}
	if accepted < load.minAccepted {
		b.Errorf("the shop accepted %d heavy requests, want at least %d", accepted, load.minAccepted)
	}
}

// stockShop gives each page's user money, and returns the bodies of count purchases. The nth is of
// a listing from the neighbor after the nth.
func stockShop(ctx context.Context, s *system, count int) (orders []string) {
	conn := dial(ctx, s.addr)
	admin := s.token(conn, 0)
	for user := 1; user <= neighborCount()+1; user++ {
		const deposit = `{"from":"shop-cash","to":"acct_user%d:KRW",` +
			`"amount":{"amount":"1000000","currency":"KRW"}}`
		conn.send(204, "POST /shop/wallet", s.token(conn, user), "")
		key := fmt.Sprintf("Idempotency-Key: receipt-%d\r\n", user)
		conn.sendJSON(201, "POST /pay/transfers", admin+key, deposit, user)
	}
	for n := range count {
		const listing = `{"title":%q,"region":%q,"price":1000}`
		id := fmt.Sprintf("user%d:k%d", 1+(n+1)%neighborCount(), n)
		path := "/search/documents/" + id
		conn.sendJSON(200, "PUT "+path, admin, listing, shopText(n, 4), shopRegion(n))
		version := stringField(conn.get(path, admin), "version")
		orders = append(orders, fmt.Sprintf(`{"listing":%q,"price":1000,"version":%q}`, id, version))
	}
	return orders
}

// trade lets the neighbors search and buy in turn. It sends at a fixed rate, and measures each time
// from when the request was due, so a slow response cannot hide the delay of later ones.
func trade(
	ctx context.Context, neighbors []*page, orders []string,
) (searches, purchases []time.Duration) {
	searches, purchases = make([]time.Duration, len(orders)), make([]time.Duration, len(orders))
	var requests sync.WaitGroup
	due := time.Now()
	for n, order := range orders {
		neighbor := neighbors[n%len(neighbors)]
		due = due.Add(tradeInterval)
		time.Sleep(time.Until(due))
		began := due
		requests.Go(func() {
			query := "q=" + shopWord(n%shopWords) + "&region=" + shopRegion(neighbor.user)
			neighbor.fetch(ctx, "GET /search/search?"+query, "")
			searches[n] = time.Since(began)
		})
		requests.Go(func() {
			neighbor.fetch(ctx, "POST /shop/purchases", order)
			purchases[n] = time.Since(began)
		})
	}
	requests.Wait()
	return searches, purchases
}

// A page sends the requests of shop/page/main.js. Unlike a client, it has several connections and
// replaces a closed one, as a browser does.
type page struct {
	user   int
	url    string
	header http.Header
	client *http.Client

	mu       sync.Mutex
	failures []error // guarded by mu
}

func newPage(ctx context.Context, s *system, user int, address string) *page {
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	_, bearer, _ := strings.Cut(strings.TrimSpace(s.token(dial(ctx, s.addr), user)), ": ")
	header := http.Header{
		"Authorization":   {bearer},
		"Content-Type":    {"application/json"},
		"X-Forwarded-For": {address},
		// This is not sent. It lets Go repeat a POST too if the server has closed a reused connection.
		"Idempotency-Key": nil,
	}
	transport := &http.Transport{MaxConnsPerHost: 6, MaxIdleConnsPerHost: 6}
	client := &http.Client{Transport: transport, Timeout: product.Timeout}
	return &page{user: user, url: "http://" + s.addr, header: header, client: client}
}

// show polls and follows the stream until ctx is canceled.
func (p *page) show(ctx context.Context) {
	defer p.client.CloseIdleConnections()
	var loops sync.WaitGroup
	defer loops.Wait()
	poll := func(path string, interval time.Duration) {
		for wait := rand.N(interval); sleep(ctx, wait); wait = interval {
			p.fetch(ctx, "GET "+path, "")
		}
	}
	const rooms = "/chat/rooms?limit=200"
	listings := "/search/search?sort=newest&limit=100&region=" + shopRegion(p.user) + ",everywhere"
	loops.Go(func() { poll(fmt.Sprintf("/pay/accounts/acct_user%d:KRW", p.user), 5*time.Second) })
	for _, path := range []string{"/shop/sales", "/shop/rooms", rooms, listings} {
		loops.Go(func() { poll(path, 15*time.Second) })
	}

	events := make(chan bool, 1000) // A browser also receives events while the page is busy.
	defer close(events)
	loops.Go(func() {
		for range events {
			p.fetch(ctx, "GET "+rooms, "")
		}
	})
	p.request(ctx, "GET /chat/stream", "", func(stream io.Reader) error {
		lines := bufio.NewScanner(stream)
		for lines.Scan() {
			if strings.HasPrefix(lines.Text(), "data:") {
				events <- true
			}
		}
		return fmt.Errorf("the stream ended early: %v", lines.Err())
	})
}

// fetch is like request, and discards the response's body.
func (p *page) fetch(ctx context.Context, route, body string) {
	p.request(ctx, route, body, func(response io.Reader) error {
		_, err := io.Copy(io.Discard, response)
		return err
	})
}

// request passes the body of a successful response to read. It records any failure, unless ctx is
// canceled.
func (p *page) request(ctx context.Context, route, body string, read func(io.Reader) error) {
	method, path, _ := strings.Cut(route, " ")
	request := must(http.NewRequestWithContext(ctx, method, p.url+path, strings.NewReader(body)))
	request.Header = p.header
	response, err := p.client.Do(request)
	if err == nil {
		defer response.Body.Close()
		if response.StatusCode < 300 {
			err = read(response.Body)
		} else {
			problem, _ := io.ReadAll(response.Body)
			err = fmt.Errorf("%s %s", response.Status, problem)
		}
	}
	if err != nil && ctx.Err() == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.failures = append(p.failures, fmt.Errorf("%s: %w", route, err))
	}
}

// sleep waits, and reports whether the duration passed before ctx was canceled.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-time.After(duration):
		return true
	case <-ctx.Done():
		return false
	}
}
