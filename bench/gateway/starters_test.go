package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/bench/load"
	"dongne/bench/proc"
	"dongne/bench/report"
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

// BenchmarkPocketBase compares the CPU time per request of the starter system and PocketBase.
// Run it with: go test -run none -bench PocketBase -benchtime 1x -timeout 30m ./gateway
func BenchmarkPocketBase(b *testing.B) {
	peer := fill(b, startPocketBase(b))
	starters := fill(b, startStarters(b)) // last, because its tokens expire after five minutes
	if got, want := countResults(b, starters), countResults(b, peer); !slices.Equal(got, want) {
		b.Fatalf("the starters return %v results, and PocketBase %v", got, want)
	}

	compare := func(name string, send func(s backend, conn *load.HTTP, user int)) {
		var ours, theirs []float64
		for range 5 {
			ours = append(ours, measureCPU(b.Context(), starters, send))
			theirs = append(theirs, measureCPU(b.Context(), peer, send))
		}
		slices.Sort(ours)
		slices.Sort(theirs)
		b.Logf("µs per %s: starters %.0f, PocketBase %.0f", name, ours, theirs)
		b.ReportMetric(report.Median(theirs)/report.Median(ours), name+"-ratio")
	}
	compare("read", func(s backend, conn *load.HTTP, user int) { s.read(conn, user) })
	compare("search", func(s backend, conn *load.HTTP, user int) {
		s.search(conn, user, shopWord(rand.IntN(shopWords)), shopRegion(user))
	})
	compare("post", func(s backend, conn *load.HTTP, user int) {
		s.post(conn, user, shopText(rand.Int(), 8))
	})
	b.ReportMetric(must(starters.Memory()).PSS/1e6, "starters-MB")
	b.ReportMetric(must(peer.Memory()).PSS/1e6, "PocketBase-MB")
}

// measureCPU returns the microseconds per request, for 16 connections and random users.
func measureCPU(ctx context.Context, s backend, send func(backend, *load.HTTP, int)) float64 {
	figures := must(s.MeasureClients(ctx, 16, 2*time.Second, func(conn *load.HTTP, _, _ int) error {
		send(s, conn, rand.IntN(shopUsers))
		return nil
	}))
	return 1e6 / figures[proc.PerCPU]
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

func startStarters(b *testing.B) backend {
	dir := b.TempDir()
	for name := range strings.FieldsSeq("auth chat geo logs pay search gateway") {
		program := must(proc.Build(b.Context(), dir, "dongne/starters/mini"+name))
		must(0, os.Symlink(program, filepath.Join(dir, "mini"+name))) // The gateway needs these names.
	}
	gateway := filepath.Join(dir, "minigateway")
	addr := must(proc.FreeAddr())
	host, port, _ := strings.Cut(addr, ":")
	env := []string{"HOST=" + host, "PORT=" + port, "DATA_DIR=" + dir, "TRUSTED_PROXIES=" + host,
		"ADMIN=user0", "ADMIN_PASSWORD=" + shopPassword}
	server := must(proc.Serve(b.Context(), addr, env, "sh", "-c", `exec "$0" >/dev/null`, gateway))
	b.Cleanup(server.Stop)

	conn := must(load.DialHTTP(b.Context(), addr))
	sendPassword := func(status int, route string, user int) []byte {
		address := fmt.Sprintf("X-Forwarded-For: 192.0.2.%d\r\n", user) // Logins are limited by address.
		return sendJSON(conn, status, route, address, `{"login":"user%d","password":%q}`, user, shopPassword)
	}
	for user := range shopUsers {
		sendPassword(202, "POST /auth/signup", user)
	}
	var tokens, messages [shopUsers]string
	for user := range shopUsers {
		session := sendPassword(200, "POST /auth/login", user)
		tokens[user] = "Authorization: Bearer " + stringField(session, "access_token") + "\r\n"
		room := sendJSON(conn, 201, "POST /chat/rooms", tokens[user], `{"kind":"group"}`)
		messages[user] = "/chat/rooms/" + stringField(room, "id") + "/messages"
	}
	return backend{
		Server: server,
		read: func(conn *load.HTTP, user int) []byte {
			return must(conn.Expect(200, "GET", messages[user]+"?limit=20", tokens[user], nil))
		},
		search: func(conn *load.HTTP, user int, word, region string) []byte {
			return must(conn.Expect(200, "GET", "/search/search?q="+word+"&region="+region, tokens[user], nil))
		},
		post: func(conn *load.HTTP, user int, text string) {
			sendJSON(conn, 201, "POST "+messages[user], tokens[user], `{"text":%q}`, text)
		},
		list: func(conn *load.HTTP, id int, title, region string) {
			route := fmt.Sprint("PUT /search/documents/", id)
			sendJSON(conn, 200, route, tokens[0], `{"title":%q,"region":%q}`, title, region)
		},
	}
}
