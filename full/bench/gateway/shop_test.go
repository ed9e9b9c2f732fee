package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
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

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

const (
	shopUsers    = 200 // each with their own token and room
	shopListings = 5000
	shopRegions  = 10
	shopWords    = 200 // A title has four, so a search has about ten results.
	shopPassword = "sunny day in seoul"
)

// A backend is a server with the same users, messages and listings as its peer. Its functions send
// one request, and panic if it fails.
type backend struct {
	*proc.Server
	read   func(conn *load.HTTP, user int) []byte
	search func(conn *load.HTTP, user int, word, region string) []byte
	post   func(conn *load.HTTP, user int, text string)
	list   func(conn *load.HTTP, id int, title, region string)
}

// BenchmarkPocketBase compares the CPU time per request of the small system, with and without
// -shop, and of PocketBase. If DONGNE_OLD_SMALL names a directory with the programs of another
// release, whose gateway is named dongne, it measures that shop too.
// Run it with: go test -run none -bench PocketBase -benchtime 1x -timeout 30m ./gateway
func BenchmarkPocketBase(b *testing.B) {
	peer := fill(b, startPocketBase(b))
	programs := buildSmall(b)
	old := os.Getenv("DONGNE_OLD_SMALL")
	users := signUpUsers(b, cmp.Or(old, programs)) // An older release may not read newer data.
	backends := map[string]backend{
		"PocketBase": peer,
		"small":      fill(b, startSmall(b, programs, users).backend()),
	}
	if old != "" {
		backup := "BACKUP=" + filepath.Join(b.TempDir(), "backup")
		backends["old"] = fill(b, startSmall(b, old, users, "-shop", backup).backend())
	}
	backends["shop"] = fill(b, startSmall(b, programs, users, "-shop").backend())
	for name, s := range backends {
		if got, want := countResults(b, s), countResults(b, peer); !slices.Equal(got, want) {
			b.Fatalf("%s returns %v results, and PocketBase %v", name, got, want)
		}
	}

	compare := func(request string, send func(s backend, conn *load.HTTP, user int)) {
		for _, connections := range []int{16, 1} {
			if request == "post" {
				time.Sleep(time.Minute) // The shop limits a user's writes per minute.
			}
			rounds := map[string][]float64{}
			for range 5 {
				for name, s := range backends {
					rounds[name] = append(rounds[name], measureCPU(b.Context(), s, connections, send))
				}
			}
			b.Logf("µs per %s with %d connections: %v", request, connections, rounds)
			for name := range backends {
				slices.Sort(rounds[name])
				b.ReportMetric(report.Median(rounds[name]), fmt.Sprint(name, "-µs/", request, connections))
			}
		}
	}
	compare("read", func(s backend, conn *load.HTTP, user int) { s.read(conn, user) })
	compare("search", func(s backend, conn *load.HTTP, user int) {
		s.search(conn, user, shopWord(rand.IntN(shopWords)), shopRegion(user))
	})
	compare("post", func(s backend, conn *load.HTTP, user int) {
		s.post(conn, user, shopText(rand.Int(), 8))
	})
	for name, s := range backends {
		b.ReportMetric(must(s.Memory()).PSS/1e6, name+"-MB")
	}
}

// measureCPU returns the microseconds per request. It sends 16 requests for each user, in random
// order, so five rounds stay within the shop's limit on writes.
func measureCPU(
	ctx context.Context, s backend, connections int, send func(backend, *load.HTTP, int),
) float64 {
	const requestsPerUser = 16
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before := must(s.CPU())
	var clients sync.WaitGroup
	for range connections {
		clients.Go(func() {
			conn := must(load.DialHTTP(ctx, s.Addr))
			for range requestsPerUser / connections {
				for _, user := range rand.Perm(shopUsers) {
					send(s, conn, user)
				}
			}
		})
	}
	clients.Wait()
	time.Sleep(1500 * time.Millisecond) // The shop's backup and audit lines follow within a second.
	return math.Round((must(s.CPU()) - before).Seconds() * 1e6 / (requestsPerUser * shopUsers))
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
	conn := must(load.DialHTTP(b.Context(), s.Addr))
	for i := range shopListings {
		s.list(conn, i, shopText(i, 4), shopRegion(i))
	}
	for i := range 25 * shopUsers {
		s.post(conn, i%shopUsers, shopText(i, 8))
	}
	return s
}

// countResults returns the sizes of a page of messages and of a search for each user.
func countResults(b *testing.B, s backend) (counts []int) {
	conn := must(load.DialHTTP(b.Context(), s.Addr))
	for user := range shopUsers {
		counts = append(counts, bytes.Count(s.read(conn, user), []byte(`"text"`)))
		found := s.search(conn, user, shopWord(user), shopRegion(user))
		counts = append(counts, bytes.Count(found, []byte(`"title"`)))
	}
	return counts
}

// sendJSON sends a request with a formatted body, and returns the response's body.
func sendJSON(conn *load.HTTP, status int, route, header, format string, args ...any) []byte {
	method, path, _ := strings.Cut(route, " ")
	return must(conn.Expect(status, method, path, header+load.JSON, fmt.Appendf(nil, format, args...)))
}

func stringField(body []byte, name string) string {
	var fields map[string]any
	must(0, json.Unmarshal(body, &fields))
	return fields[name].(string)
}
