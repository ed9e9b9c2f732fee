//go:build system

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/maelstrom/services/relay"
)

func newProcess(t testing.TB, url string) *servetest.Process {
	env := []string{"DEMO=true", "DATABASE_URL=" + url}
	return &servetest.Process{Binary: servetest.Program(t, "."), Env: env}
}

// awaitCreated repeats a POST while it gets a 503, and then expects a 201.
func awaitCreated(t *testing.T, client servetest.Client, path, key string) (reply *servetest.Reply) {
	t.Helper()
	testwait.Eventually(t, "the service is available", func() bool {
		reply = client.Post(path, hello, "Idempotency-Key", key)
		return reply.Status != 503
	})
	return reply.Want(201)
}

func TestSimultaneousMigrations(t *testing.T) {
	t.Parallel()
	url := databaseFor(t, t.TempDir())
	// An uncommitted table with the same name blocks the migration until all processes want to run it.
	conn, err := pgx.Connect(t.Context(), url)
	testcheck.NoError(t, err)
	_, err = conn.Exec(t.Context(), `BEGIN; CREATE TABLE items ()`)
	testcheck.NoError(t, err)
	processes := []*servetest.Process{newProcess(t, url), newProcess(t, url), newProcess(t, url)}
	for _, p := range processes {
		p.Launch(t)
	}
	testwait.Eventually(t, "all processes wait", func() bool {
		return runSQL(t, url, `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
			AND pid <> pg_backend_pid() AND query ~ 'advisory_lock|^CREATE TABLE items'`) == "3"
	})
	testcheck.NoError(t, conn.Close(t.Context()))
	for _, p := range processes {
		p.AwaitLog(t, "listening")
	}
	wantRows(t, url, `SELECT count(*) FROM goose_db_version WHERE version_id = 1`, "1")
}

// Each user has space for three more items, and sends eight keys to both processes concurrently.
// One process is killed in the middle of every second round.
func TestTwoProcessesWithKills(t *testing.T) {
	const users, space, keys = 10, 3, 8
	url := databaseFor(t, t.TempDir())
	// The limits must not depend on the server's default.
	runSQL(t, url, `ALTER DATABASE `+filepath.Base(url)+
		` SET default_transaction_isolation = 'repeatable read'`)
	survivor, victim := newProcess(t, url), newProcess(t, url)
	survivor.Start(t)
	victim.Start(t)
	fill(t, url, users, maxItemsPerUser-space)
	for round := range users {
		user := fmt.Sprint("user", round)
		clients := []servetest.Client{survivor.Client(t).As(user), victim.Client(t).As(user)}
		var replies [keys][2]*servetest.Reply
		responded := make(chan bool, 2*keys)
		for key := range keys {
			for side, client := range clients {
				go func() {
					header := []string{"Idempotency-Key", fmt.Sprint("k", key)}
					reply, _ := client.Try("POST", "/items", hello, header...)
					for t.Context().Err() == nil && (reply.Status == 0 || reply.Status == 503) {
						reply, _ = clients[0].Try("POST", "/items", hello, header...)
					}
					replies[key][side] = reply
					responded <- true
				}()
			}
		}
		for n := range 2 * keys {
			testwait.Receive(t, "a response", responded)
			if n == 0 && round%2 == 1 {
				victim.Kill()
				victim.Start(t)
			}
		}
		created := 0
		for _, pair := range replies {
			if pair[0].Status == 201 {
				created++
				pair[1].Want(201).WantBody(pair[0].Body)
			} else {
				pair[0].WantProblem(409, "too-many-items")
				pair[1].WantProblem(409, "too-many-items")
			}
		}
		if created != space {
			t.Errorf("%s created %d items, want %d", user, created, space)
		}
	}
	wantRows(t, url, `SELECT DISTINCT count(*) FROM items GROUP BY owner`, strconv.Itoa(maxItemsPerUser))
}

// wantUnavailable checks that each route responds with 503.
func wantUnavailable(t *testing.T, client servetest.Client) {
	var requests sync.WaitGroup
	for _, route := range []string{
		"GET /ready", "GET /items", "POST /items", "GET /items/1", "PUT /items/1", "DELETE /items/1",
	} {
		requests.Go(func() {
			method, path, _ := strings.Cut(route, " ")
			reply, err := client.Try(method, path, hello)
			if err != nil || reply.Status != 503 || strings.Contains(reply.Body, "127.0.0.1") {
				t.Errorf("%s returned %v, %v; want 503 without the database's address", route, reply, err)
			}
		})
	}
	requests.Wait()
}

func TestDatabaseOutages(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t)
	_, client := startAt(t, server.URL())
	minji := client.As("minji")
	first := awaitCreated(t, minji, "/items", "k")
	for _, stop := range []func() error{server.Stop, server.Kill} {
		testcheck.NoError(t, stop())
		minji.Get("/items").WantProblem(503, "store-unavailable") // uses the broken connection
		wantUnavailable(t, minji)
		result := newProcess(t, server.URL()).Run(t)
		if result.Code != 1 || strings.Contains(result.Stderr, server.Password) {
			t.Errorf("a start returned %+v, want exit code 1 without the password", result)
		}
		testcheck.NoError(t, server.Restart(t.Context()))
		awaitCreated(t, minji, "/items", "k").WantBody(first.Body)
		client.AwaitReady()
	}
}

// The server has a name that is not local, and a certificate for another name.
func TestRemoteServerIsVerified(t *testing.T) {
	t.Parallel()
	certificates := testcert.New(t)
	tls := &postgres.TLS{Cert: certificates.ServerCert, Key: certificates.ServerKey}
	withTLS := postgrestest.StartWith(t, postgres.Config{TLS: tls}).URL()
	for url, wantError := range map[string]string{
		testServer.URL():                            "server refused TLS",
		testServer.URL() + "?sslmode=disable":       "",
		withTLS + "?sslmode=require":                "",
		withTLS + "?sslrootcert=" + certificates.CA: "wanted to match db.example",
	} {
		config, err := parseDatabaseURL(strings.Replace(url, "127.0.0.1", "db.example", 1))
		testcheck.NoError(t, err)
		config.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) {
			return []string{"127.0.0.1"}, nil
		}
		conn, err := pgx.ConnectConfig(t.Context(), config.ConnConfig)
		if err == nil {
			conn.Close(t.Context())
		}
		if (err == nil) != (wantError == "") || !strings.Contains(fmt.Sprint(err), wantError) {
			t.Errorf("connecting to %s returned %v, want the error %q", url, err, wantError)
		}
	}
}

func TestDatabaseHangs(t *testing.T) {
	t.Parallel()
	network := listenRelay(t, testServer.Addr)
	url := strings.Replace(databaseFor(t, t.TempDir()), testServer.Addr(), network.Addr(), 1)
	_, client := startAt(t, url)
	minji := client.As("minji")
	first := awaitCreated(t, minji, "/items", "k")
	network.SetMode(relay.Blackhole)
	wantUnavailable(t, minji)
	network.SetMode(relay.Open)
	awaitCreated(t, minji, "/items", "k").WantBody(first.Body)
}

func TestPgBouncerInSessionMode(t *testing.T) {
	t.Parallel()
	pooler := postgrestest.StartPooler(t, testServer, "pool_mode=session")
	url := strings.Replace(databaseFor(t, t.TempDir()), testServer.Addr(), pooler.Addr(), 1)
	db, client := startAt(t, url)
	for range 2 {
		awaitCreated(t, client.As("minji"), "/items", "k").WantHeader("Location", "items/1")
	}
	var timeout string
	testcheck.NoError(t, db.pool.QueryRow(t.Context(), `SHOW lock_timeout`).Scan(&timeout))
	if timeout != "0" {
		t.Errorf("requests have the lock_timeout %s, want it only for migrations", timeout)
	}
}

func TestRetriesWaitForTheStandby(t *testing.T) {
	t.Parallel()
	primary := postgrestest.Start(t)
	url := primary.URL()
	_, client := startAt(t, url+"?pool_max_conns=10")
	fill(t, url, 3, 1)
	standby := postgrestest.StartReplica(t, primary)
	_, onStandby := startAt(t, standby.URL())
	onStandby.As("user0").Post("/items", hello, "Idempotency-Key", "1").Want(503)
	onStandby.As("user0").Delete("/items/9").Want(503)
	postgrestest.SQL(t, primary,
		`ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`)
	testwait.Eventually(t, "the standby is synchronous", func() bool {
		return postgrestest.SQL(t, primary, `SELECT sync_state FROM pg_stat_replication`) == "sync"
	})
	postgrestest.SQL(t, primary, `CHECKPOINT`) // the checkpointer activates the setting
	testcheck.NoError(t, standby.Stop())

	// Like commits that have timed out, these are visible but not replicated.
	runSQL(t, url, `SET synchronous_commit = local`,
		`DELETE FROM items WHERE id IN (1, 2)`,
		`UPDATE items SET text = 'hello'`,
		`INSERT INTO items (owner, text) VALUES ('minji', 'hello')`,
		`INSERT INTO idempotency_keys VALUES ('minji', '4', sha256('`+hello+`'), 4)`)
	retries := []struct {
		user, method, path, key string
		want                    int
	}{
		{"user0", "DELETE", "/items/1", "1", 404},
		{"user1", "POST", "/items", "2", 410},
		{"user2", "PUT", "/items/3", "3", 200},
		{"minji", "POST", "/items", "4", 201},
	}
	var requests sync.WaitGroup
	for _, r := range retries {
		requests.Go(func() {
			reply, err := client.As(r.user).Try(r.method, r.path, hello, "Idempotency-Key", r.key)
			if err != nil || reply.Status != 503 {
				t.Errorf("%v without the standby returned %d, %v; want 503", r, reply.Status, err)
			}
		})
	}
	requests.Wait()
	client.Get("/items/3").Want(200)
	client.Get("/items/9").Want(404)

	testcheck.NoError(t, standby.Restart(t.Context()))
	awaitCreated(t, client.As("minji"), "/items", "4")
	for _, r := range retries {
		client.As(r.user).Do(r.method, r.path, hello, "Idempotency-Key", r.key).Want(r.want)
	}
	testcheck.NoError(t, primary.Kill())
	testcheck.NoError(t, standby.Promote(t.Context()))
	wantRows(t, standby.URL(), `SELECT id, text FROM items ORDER BY id`, "3|hello\n4|hello")
}

// listenRelay forwards connections to the address that target returns, until the test ends.
func listenRelay(t *testing.T, target func() string) *relay.Relay {
	r, err := relay.Listen(func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", target())
	}, new(relay.Stats))
	testcheck.NoError(t, err)
	t.Cleanup(r.Close)
	return r
}

func TestFrozenTransactionLosesItsLock(t *testing.T) {
	t.Parallel()
	db, client := startAt(t, databaseFor(t, t.TempDir()))
	err := db.transact(t.Context(), func(ctx context.Context, tx pgx.Tx) error {
		testcheck.NoError(t, lockUser(ctx, tx, "minji"))
		awaitCreated(t, client.As("minji"), "/items", "k")
		return nil
	})
	if !strings.Contains(fmt.Sprint(err), "store-unavailable") {
		t.Errorf("the frozen transaction returned %v, want store-unavailable", err)
	}
}

func TestBehindGateway(t *testing.T) {
	// The gateway and the service each need the other's address before they start.
	var addr atomic.Value
	addr.Store(servetest.Nobody(t))
	upstream := listenRelay(t, func() string { return addr.Load().(string) })
	routes := strings.Replace(readFile(t, "routes.json"), "127.0.0.1:8096", upstream.Addr(), 1)
	routesFile := filepath.Join(t.TempDir(), "routes.json")
	testcheck.NoError(t, os.WriteFile(routesFile, []byte(routes), 0o644))
	const login = `{"login":"minji","password":"a yellow bicycle by the river"}`
	programs := servetest.Programs(t, "dongne/full", "dongne/full/auth")
	gateway := &servetest.Process{
		Binary: filepath.Join(programs, "full"), Args: []string{"auth"}, Dir: "../..",
		Env: []string{"PATH=", "HOST=127.0.0.1", "ADMIN_ADDR=off", "DATA_DIR=" + t.TempDir(),
			"ROUTES=" + routesFile, "SEED=[" + login + "]", servetest.AuthKey},
	}
	gateway.Start(t)
	servetest.AwaitReady(t, gateway.URL()+"/auth")
	service := newProcess(t, databaseFor(t, t.TempDir()))
	service.Env = append(service.Env, "DEMO=false", "AUTH_URL="+gateway.URL()+"/auth")
	service.Start(t)
	addr.Store(service.Addr)

	client := gateway.Client(t)
	tokens := servetest.Decode[map[string]any](client.Post("/auth/login", login).Want(200))
	minji := client.Bearer(tokens["access_token"].(string))
	created := awaitCreated(t, minji, "/sql/items", "k").WantText(`"by":"minji"`)
	client.Get("/sql/items/1").Want(200).WantBody(created.Body)
	client.As("minji").Delete("/sql/items/1").Want(401)
	client.Get("/sql/").Want(200).WantText("<title>sql")

	service.Kill()
	service.Env = append(service.Env, "AUTH_URL=")
	if result := service.Run(t, "-demo"); !strings.Contains(result.Stderr, "remove -demo") {
		t.Errorf("a demo on the same database returned %+v, want an error", result)
	}
}

// BenchmarkRows measures a process whose users have 100 items and keys each. It needs Linux.
func BenchmarkRows(b *testing.B) {
	for _, rows := range []int{100_000, 1_000_000} {
		b.Run(strconv.Itoa(rows), func(b *testing.B) { benchmarkRows(b, rows) })
	}
}

func benchmarkRows(b *testing.B, rows int) {
	users := rows / 100
	url := databaseFor(b, b.TempDir())
	p := newProcess(b, url)
	p.Start(b)
	fill(b, url, users, 100)
	runSQL(b, url, `VACUUM items, idempotency_keys`)
	b.Run("start", func(b *testing.B) {
		for b.Loop() {
			other := newProcess(b, url)
			other.Start(b)
			other.Client(b).Get("/items").Want(200)
			other.Kill()
		}
	})
	row := 0
	measure := func(name, method, path string, body any, status int) {
		b.Run(name, func(b *testing.B) {
			client := p.Client(b)
			for b.Loop() {
				row = (row + 7919) % rows // a prime step visits every row once
				id := strconv.Itoa(row + 1)
				owner := client.As(fmt.Sprint("user", row%users)).With("Idempotency-Key", "k"+id)
				owner.Do(method, strings.Replace(path, "ID", id, 1), body).Want(status)
			}
			usage := readFile(b, fmt.Sprintf("/proc/%d/status", p.Pid()))
			kib, _ := strconv.Atoi(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindStringSubmatch(usage)[1])
			b.ReportMetric(float64(kib)*1024/1e6, "peak-MB")
		})
	}
	measure("get", "GET", "/items/ID", nil, 200)
	measure("list", "GET", "/items?cursor=ID", nil, 200)
	measure("create", "POST", "/items", hello, 201)
	measure("update", "PUT", "/items/ID", hello, 200)
	measure("delete", "DELETE", "/items/ID", nil, 204)
}

func readFile(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	testcheck.NoError(t, err)
	return string(text)
}
