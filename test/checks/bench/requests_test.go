//go:build linux

package bench

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

const (
	maxShopUsers = 200
	shopRegions  = 10
	shopWords    = 200 // A title has four, so a search has about ten results.
)

// shopUsers returns the number of users, each of whom has their own token and room.
func shopUsers() int { return scaled(maxShopUsers, 4) }

func shopListings() int { return scaled(5000, 200) }

// A backend is a server with the same users, messages and listings as its peer. Its functions send
// one request, and panic if it fails.
type backend struct {
	*server
	read   func(conn *client, user int) []byte
	search func(conn *client, user int, word, region string) []byte
	post   func(conn *client, user int, text string)
	list   func(conn *client, id int, title, region string)
}

// BenchmarkPocketBase compares the CPU time per request of the gateway, with and without -shop, and
// of PocketBase.
func BenchmarkPocketBase(b *testing.B) {
	peer := fill(b, startPocketBase(b))
	programs := product.ProgramDir(b)
	users := signUpUsers(b, programs)
	backends := map[string]backend{
		"PocketBase": peer,
		"gateway":    fill(b, startSystem(b, programs, users).backend()),
	}
	if old := os.Getenv("DONGNE_OLD_PROGRAMS"); old != "" {
		oldUsers := signUpUsers(b, old) // One release may reject another's data or tokens.
		backup := "BACKUP=" + filepath.Join(b.TempDir(), "backup")
		backends["old"] = fill(b, startSystem(b, old, oldUsers, "-shop", backup).backend())
	}
	backends["shop"] = fill(b, startSystem(b, programs, users, "-shop").backend())
	for name, s := range backends {
		if got, want := countResults(b, s), countResults(b, peer); !slices.Equal(got, want) {
			b.Fatalf("%s returns %v results, and PocketBase %v", name, got, want)
		}
	}

	compare := func(request string, send func(s backend, conn *client, user int)) {
		for _, connections := range []int{16, 1} {
			if request == "post" {
				time.Sleep(scaled(time.Minute, 0)) // The shop limits a user's writes per minute.
			}
			rounds := map[string][]float64{}
			for range scaled(5, 1) {
				for name, s := range backends {
					rounds[name] = append(rounds[name], measureCPU(b.Context(), s, connections, send))
				}
			}
			b.Logf("µs per %s with %d connections: %v", request, connections, rounds)
			for name := range backends {
				b.ReportMetric(median(rounds[name]), fmt.Sprint(name, "-µs/", request, connections))
			}
		}
	}
	compare("read", func(s backend, conn *client, user int) { s.read(conn, user) })
	compare("search", func(s backend, conn *client, user int) {
		s.search(conn, user, shopWord(rand.IntN(shopWords)), shopRegion(user))
	})
	compare("post", func(s backend, conn *client, user int) {
		s.post(conn, user, shopText(rand.Int(), 8))
	})
	for name, s := range backends {
		b.ReportMetric(s.megabytes("Pss"), name+"-MB")
	}
}

// measureCPU returns the microseconds per request. It sends 16 requests for each user, in random
// order, so five rounds stay within the shop's limit on writes.
func measureCPU(
	ctx context.Context, s backend, connections int, send func(backend, *client, int),
) float64 {
	const requestsPerUser = 16
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before := s.cpuSeconds()
	var clients sync.WaitGroup
	for range connections {
		clients.Go(func() {
			conn := dial(ctx, s.addr)
			for range requestsPerUser / connections {
				for _, user := range rand.Perm(shopUsers()) {
					send(s, conn, user)
				}
			}
		})
	}
	clients.Wait()
	time.Sleep(1500 * time.Millisecond) // The shop's backup and audit lines follow within a second.
	return math.Round((s.cpuSeconds() - before) * 1e6 / float64(requestsPerUser*shopUsers()))
}

func shopRegion(n int) string { return fmt.Sprint("region", n%shopRegions) }

// shopWord returns words of equal length, so that PocketBase's substring search finds no others.
func shopWord(n int) string { return fmt.Sprintf("%c%citem", 'a'+n%26, 'a'+n/26) }

func shopText(seed, length int) string {
	random := rand.New(rand.NewPCG(1, uint64(seed)))
	var words []string
	for range length {
		words = append(words, shopWord(random.IntN(shopWords)))
	}
	return strings.Join(words, " ")
}

func fill(b *testing.B, s backend) backend {
	conn := dial(b.Context(), s.addr)
	for i := range shopListings() {
		s.list(conn, i, shopText(i, 4), shopRegion(i))
	}
	for i := range 25 * shopUsers() {
		s.post(conn, i%shopUsers(), shopText(i, 8))
	}
	return s
}

// countResults returns the sizes of a page of messages and of a search for each user.
func countResults(b *testing.B, s backend) (counts []int) {
	conn := dial(b.Context(), s.addr)
	for user := range shopUsers() {
		counts = append(counts, bytes.Count(s.read(conn, user), []byte(`"text"`)))
		found := s.search(conn, user, shopWord(user), shopRegion(user))
		counts = append(counts, bytes.Count(found, []byte(`"title"`)))
	}
	return counts
}
