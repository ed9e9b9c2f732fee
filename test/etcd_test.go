//go:build system

package test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/internal/journal"
)

var oneWon = payBody("cash", "shop", 1)

func openShopAccounts(t *testing.T, p *Process) {
	admin := p.Client(t).As("admin")
	payKey(admin, "cash").Post("/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`).Want(201)
	payKey(admin, "shop").Post("/accounts", `{"id":"shop","currency":"KRW"}`).Want(201)
}

// startLedger returns a process on a new ledger with the accounts cash and shop.
func startLedger(t *testing.T, c *cluster, env ...string) *Process {
	p := c.newPay(0, env...)
	p.MustRun(t, "init")
	p.Start(t)
	openShopAccounts(t, p)
	return p
}

func wantShopBalance(t *testing.T, p *Process, want int) {
	t.Helper()
	p.Client(t).As("admin").Get("/accounts/shop").WantText(fmt.Sprintf(`"amount":"%d"`, want))
}

// onFile returns the same process without ETCD.
func onFile(p *Process) *Process {
	return &Process{Binary: p.Binary, Dir: p.Dir, Env: []string{"DATA_DIR=data"}}
}

// fillJournal gives a process a journal with the accounts cash and shop, and deposits of 1 KRW.
func fillJournal(t *testing.T, p *Process, deposits int) {
	file := onFile(p)
	file.Start(t)
	openShopAccounts(t, file)
	file.End(t)
	const format = `{"slot":%d,"id":{"user":"admin","key":"old-%[1]d"},"fingerprint":"",` +
		`"transfer":{"id":"tr_%[1]d","legs":[{"account":"cash","amount":{"amount":"-1","currency":"KRW"}},` +
		`{"account":"shop","amount":{"amount":"1","currency":"KRW"}}],"created_at":"2027-01-02T03:04:05Z"}}`
	var lines []byte
	for n := range deposits {
		lines = append(lines, journal.Line(fmt.Appendf(nil, format, 2+n))...)
	}
	must(t, journal.AppendFile(p.Dir+"/data/journal", lines))
}

// An interceptor decides if and when a request reaches etcd.
type interceptor func(w http.ResponseWriter, r *http.Request, etcd http.Handler)

// intercept returns the setting ETCD for a proxy in front of the first member.
func intercept(t *testing.T, c *cluster, serve interceptor) string {
	target, err := url.Parse(c.url(0, ""))
	must(t, err)
	etcd := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serve(w, r, etcd)
	}))
	t.Cleanup(proxy.Close)
	return "ETCD=" + proxy.URL
}

func TestOnlyInitCreatesALedger(t *testing.T) {
	c := startCluster(t, 1)
	p := c.newPay(0)
	wantExit(t, p.Run(t), "etcd has no ledger")
	wantExit(t, onFile(p).Run(t, "init"), "ETCD")
	if help := p.MustRun(t, "init", "-h"); !strings.Contains(help, `"pay init"`) {
		t.Errorf("init -h printed %q, want the usage", help)
	}
	if keys := c.etcdctl("get", "--prefix", ""); keys != "" {
		t.Fatalf("etcd has %q, want nothing", keys)
	}

	p.MustRun(t, "init")
	p.MustRun(t, "init") // The first one may have been killed after its last write.
	wantExit(t, onFile(p).Run(t), "set ETCD")
	p.Start(t)
	openShopAccounts(t, p)
	wantExit(t, p.Run(t, "init"), "other data")
	wantShopBalance(t, p, 0)
}

func TestInitRejectsOtherData(t *testing.T) {
	c := startCluster(t, 1)
	other := c.newPay(1)
	fillJournal(t, other, 60)
	other.MustRun(t, "init")
	p := c.newPay(0)
	fillJournal(t, p, 120)
	wantRejection := func() {
		t.Helper()
		before := c.etcdctl("get", "--prefix", "")
		wantExit(t, p.Run(t, "init"), "other data")
		if after := c.etcdctl("get", "--prefix", ""); after != before {
			t.Errorf("init changed etcd from %.300s to %.300s", before, after)
		}
	}
	wantRejection() // a ledger that has the first records of this journal
	c.etcdctl("del", "--prefix", "pay/0")
	wantRejection() // an empty ledger
	c.etcdctl("del", "--prefix", "")
	c.etcdctl("put", "pay/000000000000", "{}")
	wantRejection() // the start of another ledger
	c.etcdctl("del", "--prefix", "")
	c.etcdctl("put", "another-program", "1")
	wantRejection()

	file := onFile(p)
	file.Start(t)
	wantShopBalance(t, file, 120)
	wantExit(t, p.Run(t, "init"), "another process is using")
}

// Each round kills init at one more of its requests, which etcd may or may not have received.
func TestInterruptedInit(t *testing.T) {
	c := startCluster(t, 1)
	const requests = 5 // a count, three batches, and the mark
	for round := range 2 * requests {
		c.etcdctl("del", "--prefix", "")
		p := c.newPay(0)
		fillJournal(t, p, 120)
		var left atomic.Int64
		left.Store(int64(round/2 + 1))
		reached, killed := make(chan bool), make(chan bool)
		setting := intercept(t, c, func(w http.ResponseWriter, r *http.Request, etcd http.Handler) {
			n := left.Add(-1)
			if n > 0 {
				etcd.ServeHTTP(w, r)
				return
			}
			if n == 0 && round%2 == 1 {
				etcd.ServeHTTP(httptest.NewRecorder(), r)
			}
			if n == 0 {
				close(reached)
			}
			<-killed
		})
		first := &Process{Binary: p.Binary, Args: []string{"init"}, Dir: p.Dir}
		first.Env = []string{"DATA_DIR=data", setting}
		first.Launch(t)
		receive(t, "the request", reached)
		first.Kill()
		close(killed)

		want := 120
		if round/2 < requests-1 { // The file is still the ledger, and may grow.
			wantExit(t, c.newPay(1).Run(t), "etcd has no ledger")
			file := onFile(p)
			file.Start(t)
			payKey(file.Client(t).As("admin"), "later").Post("/transfers", oneWon).Want(201)
			file.End(t)
			want++
		} else {
			wantExit(t, onFile(p).Run(t), "set ETCD")
		}
		p.MustRun(t, "init")
		p.Start(t)
		wantShopBalance(t, p, want)
		p.End(t)
	}
}

// The proxy loses the reply to every other write, so pay sends each one twice.
func TestLostRepliesOfEtcd(t *testing.T) {
	c := startCluster(t, 1)
	var transactions atomic.Int64
	setting := intercept(t, c, func(w http.ResponseWriter, r *http.Request, etcd http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/txn") && transactions.Add(1)%2 == 1 {
			etcd.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		etcd.ServeHTTP(w, r)
	})
	p := c.newPay(0, setting)
	fillJournal(t, p, 120)
	p.MustRun(t, "init")
	p.Start(t)
	admin := payKey(p.Client(t).As("admin"), "new")
	admin.Post("/transfers", oneWon).Want(201).WantHeader("Idempotency-Replayed", "")
	admin.Post("/transfers", oneWon).Want(201).WantHeader("Idempotency-Replayed", "true")
	wantShopBalance(t, p, 121)
}

// The ledger ends with a full page, and the gap starts at the end of one.
func TestLargeLedgerOnEtcd(t *testing.T) {
	c := startCluster(t, 1)
	p := c.newPay(0)
	fillJournal(t, p, 4998)
	p.MustRun(t, "init")
	p.Start(t)
	wantShopBalance(t, p, 4998)

	c.cut.Store("pay0", true)
	writer := c.newPay(1)
	writer.Start(t)
	for key := range 1100 {
		payKey(writer.Client(t).As("admin"), key).Post("/transfers", oneWon).Want(201)
	}
	c.cut.Clear()
	awaitHealth(t, p, 200)
	wantShopBalance(t, p, 6098)

	c.etcdctl("del", "pay/000000001999", "pay/000000004500")
	got := c.newPay(2).Run(t)
	wantExit(t, got, "slot 1999 holds record 4500")
	if strings.Contains(got.Stdout, "listening") {
		t.Error("pay has served the slots before a gap")
	}
}

// At startup, etcd responds to the second page before the last slot of the first one is written.
func TestStartDuringWrites(t *testing.T) {
	c := startCluster(t, 1)
	writer := c.newPay(0)
	fillJournal(t, writer, 997)
	writer.MustRun(t, "init")
	writer.Start(t)
	key := func(name string) string { return `"key":"` + base64.StdEncoding.EncodeToString([]byte(name)) }
	written := make(chan bool)
	write := sync.OnceFunc(func() {
		payKey(writer.Client(t).As("admin"), "new").Try("POST", "/transfers", oneWon)
		close(written)
	})
	p := c.newPay(1, intercept(t, c, func(w http.ResponseWriter, r *http.Request, etcd http.Handler) {
		request, _ := httputil.DumpRequest(r, true)
		isPage := strings.Contains(string(request), `"limit"`)
		if isPage && strings.Contains(string(request), key("pay/-00000000001")) {
			<-written
		}
		etcd.ServeHTTP(w, r)
		if strings.Contains(string(request), key("pay/000000000999")) {
			write()
		}
	}))
	p.Start(t)
	wantShopBalance(t, p, 998)
}

func TestPayStopsIfEtcdLosesSlots(t *testing.T) {
	for name, command := range map[string]string{
		"wiped":             "del --prefix pay/",
		"last slot lost":    "del pay/000000000004",
		"earlier slot lost": "del pay/000000000002",
		"last slot changed": `put pay/000000000004 {"slot":4}`,
		"newer format":      `put pay/000000000005 {"slot":5,"hold":{}}`,
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, 1)
			p := c.newPay(0)
			fillJournal(t, p, 3)
			p.MustRun(t, "init")
			p.Start(t)
			c.etcdctl(strings.Fields(command)...)
			wantExit(t, Result{p.Wait(t), p.Stdout(), p.Stderr()}, "the ledger in etcd is unusable")
		})
	}
}

// The last slot changes just before the write arrives, as if etcd were restored and then refilled.
func TestPayDoesNotBuildOnAnotherLedger(t *testing.T) {
	c := startCluster(t, 1)
	arrived, changed := make(chan bool, 100), make(chan bool)
	p := c.newPay(0)
	fillJournal(t, p, 3)
	p.MustRun(t, "init")
	setting := intercept(t, c, func(w http.ResponseWriter, r *http.Request, etcd http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/txn") {
			arrived <- true
			<-changed
		}
		etcd.ServeHTTP(w, r)
	})
	p.Env = append(p.Env, setting)
	p.Start(t)
	go payKey(p.Client(t).As("admin"), "new").Try("POST", "/transfers", oneWon)
	receive(t, "the write", arrived)
	c.etcdctl("put", "pay/000000000004", `{"slot":4}`)
	close(changed)
	wantExit(t, Result{p.Wait(t), p.Stdout(), p.Stderr()}, "the ledger in etcd is unusable")
	if got := c.etcdctl("get", "pay/000000000005"); got != "" {
		t.Errorf("etcd has %s, want no new slot", got)
	}
}

func TestInitDoesNotReviveAMovedJournal(t *testing.T) {
	c := startCluster(t, 1)
	p := c.newPay(0)
	fillJournal(t, p, 3)
	p.MustRun(t, "init")
	c.etcdctl("del", "--prefix", "")
	wantExit(t, p.Run(t), "etcd has no ledger")
	wantExit(t, p.Run(t, "init"), "the journal was moved before")
}

func TestGatewayKeepsItsLedgerInAFile(t *testing.T) {
	p := startShop(t, "ETCD=http://127.0.0.1:0")
	sellBike(p.Client(t), "bike")
	if journal.FileSize(p.Dir+"/data/dongne/pay/journal") == 0 {
		t.Error("pay's journal is empty, want the sale")
	}
}

func TestPayAtEtcdsQuota(t *testing.T) {
	c := startCluster(t, 1, "--quota-backend-bytes=100000")
	p := startLedger(t, c)
	stored := 0
	deposit := func() *Reply { return payKey(p.Client(t).As("admin"), stored).Post("/transfers", oneWon) }
	for deposit().Status == 201 {
		stored++
	}
	deposit().WantProblem(503, "outcome-unknown")
	p.AwaitLine(t, "database space exceeded")
	p.Client(t).As("admin").Get("/accounts/shop").Want(200)

	member := c.members[0]
	member.Kill()
	member.Args = append(member.Args, "--quota-backend-bytes=10000000")
	c.start(member)
	c.etcdctl("alarm", "disarm")
	awaitHealth(t, p, 200)
	deposit().Want(201)
	wantShopBalance(t, p, stored+1)
}

func TestPayOnEtcdWithTLS(t *testing.T) {
	files := ownedModule{t, t.TempDir()}
	files.do(`
		certify() {
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
				-subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}"
		}
		certify ca
		certify stranger
		certify etcd -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1
		certify pay -CA ca.pem -CAkey ca.key`)
	path := func(name string) string { return filepath.Join(files.dir, name) }
	c := startCluster(t, 1, "--cert-file="+path("etcd.pem"), "--key-file="+path("etcd.key"),
		"--client-cert-auth", "--trusted-ca-file="+path("ca.pem"))
	ca, cert, key := "ETCD_CA="+path("ca.pem"), "ETCD_CERT="+path("pay.pem"), "ETCD_KEY="+path("pay.key")
	wantShopBalance(t, startLedger(t, c, ca, cert, key), 0)

	wantExit(t, c.newPay(0, cert, key, "ETCD_CA="+path("stranger.pem")).Run(t), "unknown authority")
	wantExit(t, c.newPay(0, ca).Run(t), "ETCD_CERT is wrong")
	wantExit(t, c.newPay(0, ca, "ETCD=http://127.0.0.1:0").Run(t), "must start with https")
}

// The commands run in a network namespace, where the documented ports are free.
func TestEtcdInManual(t *testing.T) {
	m := newOwnedModule(t)
	find := func(pattern string) string { return m.find("pay/README.md", "(?s)"+pattern) }
	var deposit string
	for line := range strings.Lines(find("```console\n(.*?)```")) {
		if command, isCommand := strings.CutPrefix(line, "$ "); isCommand {
			deposit += command
		}
	}
	balance := find("`(curl [^`]*:9085[^`]*)`")
	m.write("script", `
		unset PORT
		ip link set lo up
		curl() { command curl --retry 100 --retry-delay 1 --retry-connrefused "$@"; }
		trap 'kill $(jobs -p)' EXIT
		cd pay
		etcd --data-dir ../etcd 2>/dev/null &
		curl -s localhost:2379/health
		go build -o ../bin/pay .
		../bin/pay &
		curl -s localhost:8085/health
		`+deposit+`
		kill $!; wait $!
		`+find("```sh\n(go build.*?)```")+balance+` >../on-etcd
		curl -s localhost:8085/health
		for pid in $(jobs -p | tail -n 2); do kill $pid; wait $pid; done
		`+find("```sh\n(export ETCDCTL.*?)```")+find("```sh\n(mkdir.*?)```")+`
		test -z "$ETCD"
		cp "$DATA_DIR/journal" ../returned
		PORT=9085 ../bin/pay &
		curl -s localhost:9085/health
		key=$(cat "$DATA_DIR/access-key")
		`+balance+` >../on-file`)
	m.do("unshare --net bash -e script")
	for _, name := range []string{"on-etcd", "on-file"} {
		if got := m.read(name); !strings.Contains(got, `"amount":"5000"`) {
			t.Errorf("the account %s is %s, want the deposit", name, got)
		}
	}
	old, back := m.read("pay/data/pay/journal"), m.read("returned")
	if !strings.HasPrefix(old, back) {
		t.Errorf("the new journal is\n%s\nwant the records of the old one:\n%s", back, old)
	}
}
