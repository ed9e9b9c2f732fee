//go:build unix

package test

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/internal/journal"
)

// The vocabulary is skewed, as in real text, so a few words are in many listings or lines.
var commonWords = strings.Fields("원목 책상 의자 아이폰 케이스 유모차 자전거 동화책 패딩 캠핑 ikea lego nike desk")

func anyWord() string {
	if rand.N(2) == 0 {
		return commonWords[rand.N(len(commonWords))]
	}
	return fmt.Sprintf("%c%c%citem", 'a'+rand.N(26), 'a'+rand.N(26), 'a'+rand.N(4))
}

func anyText(maxWords int) string {
	words := make([]string, 2+rand.N(maxWords-1))
	for i := range words {
		words[i] = anyWord()
	}
	return strings.Join(words, " ")
}

// A sender sends the nth request to a route.
type sender func(n int) (*Reply, error)

// sendAll calls send with each number below count, from 16 connections.
func sendAll(b *testing.B, count int, send sender) {
	var next atomic.Int64
	var clients sync.WaitGroup
	for range 16 {
		clients.Go(func() {
			for n := int(next.Add(1) - 1); n < count; n = int(next.Add(1) - 1) {
				if reply, err := send(n); err != nil || reply.Status >= 300 {
					b.Errorf("%v, %v, want a success", reply, err)
					return
				}
			}
		})
	}
	clients.Wait()
	if b.Failed() {
		b.FailNow()
	}
}

// postInto decodes the response into result.
func postInto(result any, c Client, path string, body any) (*Reply, error) {
	reply, err := c.Try("POST", path, body)
	if err != nil {
		return reply, err
	}
	return reply, json.Unmarshal([]byte(reply.Body), result)
}

// A benchmarkRoute is measured after the earlier ones, so writes come last, because they add data.
type benchmarkRoute struct {
	name string
	send sender
}

// benchmarkService starts a service for each size, fills it, and measures its routes.
func benchmarkService(
	b *testing.B, service string, fill func(b *testing.B, p *Process, size int) []benchmarkRoute,
) {
	for _, size := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			dir := b.TempDir()
			p := &Process{Binary: program(b, service), Dir: dir, Env: []string{"DATA_DIR=" + dir}}
			for _, route := range fill(b, p, size) {
				b.Run(route.name, func(b *testing.B) { sendAll(b, b.N, route.send) })
			}
		})
	}
}

// Each user has a session. Their passwords have one round, or the hash would hide all other costs.
func BenchmarkAuth(b *testing.B) {
	benchmarkService(b, "auth", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		hash, err := pbkdf2.Key(sha256.New, authPassword, []byte("salt"), 1, sha256.Size)
		must(b, err)
		var users []byte
		for n := range size {
			const record = `{"User":{"Login":"user%d","Salt":"salt","Rounds":1,"Hash":%q}}`
			encoded := base64.StdEncoding.EncodeToString(hash)
			users = append(users, journal.Line(fmt.Appendf(nil, record, n, encoded))...)
		}
		must(b, journal.CreateFile(filepath.Join(p.Dir, "journal"), users))
		p.Start(b)
		c := p.Client(b)

		type tokens struct {
			Access  string `json:"access_token"`
			Refresh string `json:"refresh_token"`
		}
		sessions := make([]tokens, size)
		logIn := func(n int) (*Reply, error) {
			credentials := map[string]string{"login": fmt.Sprint("user", n%size), "password": authPassword}
			return postInto(&sessions[n%size], c, "/login", credentials)
		}
		sendAll(b, size, logIn)
		form := c.With("Content-Type", "application/x-www-form-urlencoded")
		return []benchmarkRoute{{"check", func(int) (*Reply, error) {
			active := sessions[rand.N(size/100)]
			return c.Bearer(active.Access).Try("GET", "/authz/auth-request", nil)
		}}, {"refresh", func(n int) (*Reply, error) {
			grant := "grant_type=refresh_token&refresh_token=" + sessions[n%size].Refresh
			return postInto(&sessions[n%size], form, "/oauth2/token", grant)
		}}, {"login", logIn}}
	})
}

// A room has about 20 messages. One seller is in every tenth room.
func BenchmarkChat(b *testing.B) {
	benchmarkService(b, "chat", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		p.Start(b)
		c := p.Client(b)
		rooms := make([]struct{ ID, Owner string }, size/20)
		sendAll(b, len(rooms), func(n int) (*Reply, error) {
			other := fmt.Sprint("user", rand.N(len(rooms)/4))
			if n%10 == 0 {
				other = "seller"
			}
			room := map[string]any{"kind": "group", "name": anyText(4), "members": []string{other}}
			return postInto(&rooms[n], c.As(fmt.Sprint("user", n/4)), "/rooms", room)
		})
		post := func(int) (*Reply, error) {
			room := rooms[rand.N(len(rooms))]
			return c.As(room.Owner).Try("POST", "/rooms/"+room.ID+"/messages",
				map[string]string{"text": anyText(20)}, "Idempotency-Key", fmt.Sprint(rand.Int64()))
		}
		sendAll(b, size, post)
		openStreams := sync.OnceFunc(func() { // in the first trial, whose time is discarded
			sendAll(b, 1000, func(n int) (*Reply, error) {
				_, err := c.As(fmt.Sprint("idle", n)).send(b.Context(), "GET", "/stream", nil)
				return &Reply{}, err
			})
		})
		return []benchmarkRoute{{"history", func(int) (*Reply, error) {
			room := rooms[rand.N(len(rooms))]
			return c.As(room.Owner).Try("GET", "/rooms/"+room.ID+"/messages?limit=20", nil)
		}}, {"rooms", func(int) (*Reply, error) {
			return c.As(rooms[rand.N(len(rooms))].Owner).Try("GET", "/rooms", nil)
		}}, {"sellers-rooms", func(int) (*Reply, error) {
			return c.As("seller").Try("GET", "/rooms", nil)
		}}, {"post", post}, {"post-with-1000-streams", func(n int) (*Reply, error) {
			openStreams()
			return post(n)
		}}}
	})
}

// The regions are uneven stars on a grid, with 50 vertices each.
func BenchmarkGeo(b *testing.B) {
	benchmarkService(b, "geo", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		const vertices, columns = 50, 50
		center := func(n int) (lon, lat float64) {
			return 126 + 0.02*float64(n%columns), 35 + 0.02*float64(n/columns)
		}
		features := make([]any, size/vertices)
		for n := range features {
			var ring [][2]float64
			lon, lat := center(n)
			for i := range vertices {
				y, x := math.Sincos(2 * math.Pi * float64(i) / vertices)
				radius := 0.008 + 0.004*rand.Float64()
				ring = append(ring, [2]float64{lon + radius*x, lat + radius*y})
			}
			geometry := map[string]any{"type": "Polygon", "coordinates": []any{append(ring, ring[0])}}
			properties := map[string]any{"id": n, "name": anyText(2)}
			features[n] = map[string]any{"type": "Feature", "properties": properties, "geometry": geometry}
		}
		p.Start(b)
		c := p.Client(b)
		c.As("admin").Post("/datasets?id=id&name=name",
			map[string]any{"type": "FeatureCollection", "features": features}).Want(204)
		return []benchmarkRoute{{"lookup", func(int) (*Reply, error) {
			lon, lat := center(rand.N(len(features)))
			lon += 0.02*rand.Float64() - 0.01
			return c.Try("GET", fmt.Sprintf("/lookup?lon=%.6f&lat=%.6f", lon, lat), nil)
		}}, {"region", func(int) (*Reply, error) {
			return c.Try("GET", fmt.Sprint("/regions/", rand.N(len(features))), nil)
		}}}
	})
}

func BenchmarkLogs(b *testing.B) {
	benchmarkService(b, "logs", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		p.Start(b)
		c := p.Client(b).As("admin")
		const line = `{"level":"INFO","msg":%q,"order":"o%d","http":{"status":%d,"ms":%.1f}}` + "\n"
		ingest := func(n int) (*Reply, error) {
			var lines strings.Builder
			for i := range 10 {
				fmt.Fprintf(&lines, line, anyText(8), 10*n+i, 200+100*rand.N(4), 99*rand.Float64())
			}
			return c.Try("POST", "/ingest", lines.String())
		}
		sendAll(b, size/10, ingest)
		return []benchmarkRoute{{"search-one-line", func(int) (*Reply, error) {
			return c.Try("GET", fmt.Sprint("/search?q=order:o", rand.N(size)), nil)
		}}, {"search-common-word", func(n int) (*Reply, error) {
			return c.Try("GET", "/search?q="+url.QueryEscape(commonWords[n%len(commonWords)]), nil)
		}}, {"ingest-ten-lines", ingest}}
	})
}

// payClients spread their requests over some processes and accounts.
type payClients struct {
	b         *testing.B
	processes []*Process
	accounts  int
}

func (p payClients) id(n int) string { return fmt.Sprint("a", n%p.accounts) }

func (p payClients) admin() Client {
	return p.processes[rand.N(len(p.processes))].Client(p.b).As("admin")
}

func (p payClients) post(path, body string) (*Reply, error) {
	return payKey(p.admin(), rand.Int64()).Try("POST", path, body)
}

// fill opens and funds the accounts, and gives each about 20 entries.
func (p payClients) fill() {
	p.post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
	sendAll(p.b, p.accounts, func(n int) (*Reply, error) {
		p.post("/accounts", fmt.Sprintf(`{"id":%q,"currency":"KRW"}`, p.id(n)))
		return p.post("/transfers", payBody("cash", p.id(n), 1e12))
	})
	sendAll(p.b, 10*p.accounts, p.transfer)
}

func (p payClients) transfer(int) (*Reply, error) {
	from, distance := rand.N(p.accounts), 1+rand.N(p.accounts-1)
	return p.post("/transfers", payBody(p.id(from), p.id(from+distance), 1+rand.Int64N(50_000)))
}

func (p payClients) balance(int) (*Reply, error) {
	return p.admin().Try("GET", "/accounts/"+p.id(rand.N(p.accounts)), nil)
}

func (p payClients) statement(int) (*Reply, error) {
	return p.admin().Try("GET", "/accounts/"+p.id(rand.N(p.accounts))+"/entries", nil)
}

func BenchmarkPay(b *testing.B) {
	benchmarkService(b, "pay", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		p.Start(b)
		clients := payClients{b, []*Process{p}, size / 10}
		clients.fill()
		return []benchmarkRoute{
			{"balance", clients.balance}, {"statement", clients.statement}, {"transfer", clients.transfer},
		}
	})
}

// BenchmarkStores compares a file with three members of the etcd in PATH, on the same ledger.
func BenchmarkStores(b *testing.B) {
	if _, err := exec.LookPath("etcd"); err != nil {
		b.Skip(err)
	}
	const accounts = 10_000
	c := startCluster(b, 3)
	shared := []*Process{c.newPay(0), c.newPay(1), c.newPay(2)}
	file := &Process{Binary: program(b, "pay"), Dir: b.TempDir(), Env: []string{"DATA_DIR=data"}}
	file.Start(b)
	payClients{b, []*Process{file}, accounts}.fill()
	file.End(b)
	must(b, os.CopyFS(shared[0].Dir, os.DirFS(file.Dir)))
	shared[0].MustRun(b, "init")

	for name, p := range map[string]*Process{"file": file, "etcd": shared[0]} {
		b.Run(name+"/start", func(b *testing.B) {
			for b.Loop() {
				p.Start(b)
				p.Kill()
			}
		})
	}
	for _, p := range append(shared, file) {
		p.Start(b)
	}
	for name, processes := range map[string][]*Process{
		"file": {file}, "etcd": shared[:1], "etcd-3-processes": shared,
	} {
		clients := payClients{b, processes, accounts}
		b.Run(name+"/balance", func(b *testing.B) { sendAll(b, b.N, clients.balance) })
		b.Run(name+"/transfer", func(b *testing.B) { sendAll(b, b.N, clients.transfer) })
	}
}

// The listings are in ten regions.
func BenchmarkSearch(b *testing.B) {
	benchmarkService(b, "search", func(b *testing.B, p *Process, size int) []benchmarkRoute {
		p.Start(b)
		c := p.Client(b).As("admin")
		anyRegion := func() string { return fmt.Sprint("region", rand.N(10)) }
		put := func(n int) (*Reply, error) {
			listing := map[string]any{"title": anyText(6), "body": anyText(20), "region": anyRegion()}
			return c.Try("PUT", fmt.Sprint("/documents/", n), listing)
		}
		sendAll(b, size, put)
		search := func(order string) sender {
			return func(int) (*Reply, error) {
				query := url.Values{"q": {anyWord()}, "region": {anyRegion()}, "sort": {order}}
				return c.Try("GET", "/search?"+query.Encode(), nil)
			}
		}
		return []benchmarkRoute{
			{"get", func(int) (*Reply, error) {
				return c.Try("GET", fmt.Sprint("/documents/", rand.N(size)), nil)
			}},
			{"search-best", search("relevance")},
			{"search-newest", search("newest")},
			{"replace", func(int) (*Reply, error) { return put(rand.N(size)) }},
		}
	})
}
