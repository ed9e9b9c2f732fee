//go:build linux

package bench

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// BenchmarkIdlePages measures the cores that 500 visible pages of the shop use. Their users have ten
// rooms each, nine of them about a listing, and all further rooms belong to others.
func BenchmarkIdlePages(b *testing.B) {
	programs := product.ProgramDir(b)
	users := signUpUsers(b, programs)
	shops := map[int]*system{}
	for _, rooms := range scaled([]int{2000, 20_000}, []int{30}) {
		s := startSystem(b, programs, users, "-shop")
		conn := dial(b.Context(), s.addr)
		for n := range rooms - shopUsers() {
			const room = `{"kind":"group","name":%q,"members":["user%d"]}`
			key := fmt.Sprintf("Idempotency-Key: room:user%d:k%d\r\n", n/9, n)
			conn.sendJSON(201, "POST /chat/rooms", s.token(conn, 0)+key, room, shopText(n, 4), n/9)
		}
		for user := range shopUsers() {
			conn.sendJSON(204, "POST /shop/wallet", s.token(conn, user), "")
			for n := range 10 {
				s.backend().post(conn, user, shopText(10*user+n, 8))
			}
		}
		for n := range shopListings() {
			s.backend().list(conn, n, shopText(n, 4), shopRegion(n))
		}
		shops[rooms] = s
	}

	cores := map[int][]float64{}
	for range scaled(3, 1) {
		for rooms, s := range shops {
			cores[rooms] = append(cores[rooms], measureIdlePages(b.Context(), s))
		}
	}
	for rooms := range shops {
		b.Logf("cores with %d rooms: %.3f", rooms, cores[rooms])
		b.ReportMetric(median(cores[rooms]), fmt.Sprintf("cores/%d-rooms", rooms))
	}
}

func measureIdlePages(ctx context.Context, s *system) (cores float64) {
	var pages sync.WaitGroup
	defer pages.Wait()
	open, closePages := context.WithCancel(ctx)
	defer closePages()
	for page := range scaled(500, 6) {
		conn := dial(ctx, s.addr)
		user := 1 + page%(shopUsers()-1) // The administrator, user0, is in every room.
		pages.Go(func() { showPage(open, s, conn, user) })
		time.Sleep(10 * time.Millisecond)
	}
	start, before := time.Now(), s.cpuSeconds()
	time.Sleep(scaled(15*time.Second, 6*time.Second))
	return (s.cpuSeconds() - before) / time.Since(start).Seconds()
}

// showPage sends an idle page's requests until ctx is canceled. Its clock is the stream's heartbeat,
// which arrives every five seconds.
func showPage(ctx context.Context, s *system, conn *client, user int) {
	request := must(http.NewRequestWithContext(ctx, "GET", "http://"+s.addr+"/chat/stream", nil))
	name, value, _ := strings.Cut(strings.TrimSpace(s.token(conn, user)), ": ")
	request.Header.Set(name, value)
	request.Header.Set("X-Forwarded-For", fmt.Sprint("192.0.2.", user)) // An address has a limit.
	stream := must(http.DefaultClient.Do(request))
	defer stream.Body.Close()
	beats := user // Pages do not stay in step.
	for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
		if lines.Text() != ": heartbeat" {
			continue
		}
		s.get(conn, user, fmt.Sprintf("/pay/accounts/acct_user%d:KRW", user))
		beats++
		if beats%12 == 0 {
			s.get(conn, user, "/shop/rooms")
		}
		if beats%3 == 0 {
			s.get(conn, user, "/shop/sales")
			s.get(conn, user, "/chat/rooms?limit=200")
			s.get(conn, user, "/search/search?sort=newest&limit=100&region="+shopRegion(user)+",everywhere")
		}
	}
	if ctx.Err() == nil {
		panic("a stream ended early, with the status " + stream.Status)
	}
}
