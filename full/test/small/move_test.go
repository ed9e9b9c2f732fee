//go:build system

package small

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
)

const (
	movePage = "../../docs/move-from-small.md"

	movedPassword = " cafe\u0301 ｐａｓｓ password "
	movedText     = " \"it's\" \\n \\\n\t$HOME `id` %s <b>자전거</b> &amp; }] \\"
	movedKey      = `k'"\n$x;*`
)

// A movedSystem is the gateway after the move.
type movedSystem struct {
	servetest.Client
	dir   string
	users map[string]servetest.Client // logged in
}

// TestMove runs the commands of docs/move-from-small.md. Each fill function writes to a small
// service, and returns the check of the full service.
func TestMove(t *testing.T) {
	dir := t.TempDir()
	testcheck.NoError(t, os.Mkdir(filepath.Join(dir, "full"), 0o700))
	programs := []string{"dongne/full"}
	var checks []func(movedSystem)
	for service, fill := range map[string]func(servetest.Client) func(movedSystem){
		"auth": fillAuth, "pay": fillPay, "chat": fillChat,
		"search": fillSearch, "logs": fillLogs, "geo": fillGeo,
	} {
		p := startSmall(t, service, "DATA_DIR="+dir+"/data/"+service, "ADMIN_PASSWORD="+movedPassword)
		checks = append(checks, fill(p.Client(t)))
		p.End(t)
		programs = append(programs, "dongne/full/"+service)
	}
	blocks := readMoveBlocks(t, servetest.Programs(t, programs...))
	last := len(blocks) - 1
	script, startCommand := strings.Join(blocks[:last], ""), strings.TrimSpace(blocks[last])

	newShell := func(name string) *servetest.Process {
		return &servetest.Process{Binary: name, Dir: dir, Env: []string{servetest.AuthKey}}
	}
	withoutKey := (&servetest.Process{Binary: "bash", Dir: dir}).Run(t, "-c", script)
	if withoutKey.Code == 0 || !strings.Contains(withoutKey.Stderr, "AUTH_KEY") {
		t.Errorf("the script without AUTH_KEY = %+v, want a failure that names it", withoutKey)
	}

	for _, name := range []string{"zsh", "bash"} {
		testcheck.NoError(t, os.RemoveAll(filepath.Join(dir, "full/data")))
		shell := newShell(name)
		shell.MustRun(t, "-c", script)
		if shell.Run(t, "-c", script).Code == 0 {
			t.Errorf("%s: the script ran again on the same directory", name)
		}

		demo := newShell(name).Run(t, "-c", "exec "+startCommand+" -demo")
		if demo.Code == 0 || !strings.Contains(demo.Stderr, "is from a start without -demo") {
			t.Errorf("a demo on the moved data = %+v, want a rejection of the data", demo)
		}

		gateway := &servetest.Process{
			Binary: name,
			Args:   []string{"-c", "exec " + startCommand},
			Env:    []string{"ADMIN_ADDR=off", servetest.AuthKey},
			Dir:    dir,
		}
		gateway.Start(t)
		full := movedSystem{gateway.Client(t), dir, map[string]servetest.Client{}}
		for _, program := range programs {
			servetest.AwaitReady(t, gateway.URL()+strings.TrimPrefix(program, "dongne/full"))
		}
		for _, user := range []string{"admin", "minji", "j"} {
			reply := full.Post("/auth/login", map[string]string{"login": user, "password": movedPassword})
			full.users[user] = full.Bearer(movedField(reply.Want(200), "access_token"))
		}
		full.users["j"].Get("/pay/whoami").WantText(`"demo":false`)
		full.As("admin").Get("/pay/accounts/cash").Want(401)
		for _, check := range checks {
			check(full)
		}
		gateway.End(t)
	}

	// Zsh's set -e overlooks a failure in a pipeline that ends with a loop.
	for _, service := range []string{"chat", "pay"} {
		testcheck.NoError(t, os.RemoveAll(filepath.Join(dir, "full/data")))
		withoutJournal := strings.Replace(script, service+"/journal", "missing", 1)
		if newShell("zsh").Run(t, "-c", withoutJournal).Code == 0 {
			t.Errorf("the script succeeded without %s's journal", service)
		}
	}

	journal := filepath.Join(dir, "data/pay/journal")
	data, err := os.ReadFile(journal)
	testcheck.NoError(t, err)
	damaged := strings.ReplaceAll(string(data), `"amount":"2"`, `"amount":"3"`)
	testcheck.NoError(t, os.WriteFile(journal, []byte(damaged), 0o600))
	runMoveOf(t, dir, "pay", "wrong checksum in record 8")
}

// runMoveOf runs the script's blocks for one service in each shell, on the data in dir/data. It
// expects a failure with wantError, or a success if that is empty.
func runMoveOf(t *testing.T, dir, service, wantError string) {
	t.Helper()
	blocks := readMoveBlocks(t, servetest.Programs(t, "dongne/full/"+service))
	own := slices.IndexFunc(blocks, func(b string) bool { return strings.HasPrefix(b, "start "+service) })
	testcheck.NoError(t, os.MkdirAll(filepath.Join(dir, "full"), 0o700))
	for _, name := range []string{"zsh", "bash"} {
		testcheck.NoError(t, os.RemoveAll(filepath.Join(dir, "full/data")))
		shell := servetest.Process{Binary: name, Dir: dir, Env: []string{servetest.AuthKey}}
		got := shell.Run(t, "-c", blocks[0]+blocks[1]+blocks[own])
		if (got.Code == 0) != (wantError == "") || !strings.Contains(got.Stderr, wantError) {
			t.Errorf("%s: the script = %+v, want the error %q", name, got, wantError)
		}
	}
}

func TestMoveRejectsARunningService(t *testing.T) {
	pay := startSmall(t, "pay", "DATA_DIR=data/pay")
	runMoveOf(t, pay.Dir, "pay", "Stop the small pay")
	pay.Kill()
	runMoveOf(t, pay.Dir, "pay", "")
}

func TestMoveRejectsARunningGateway(t *testing.T) {
	gateway := installSmallGateway(t, "DATA_DIR=data")
	gateway.Start(t)
	runMoveOf(t, gateway.Dir, "pay", "Stop the small gateway")
}

// Up to 0.17.0, a service listens on a socket instead of calling flock.
func TestMoveRejectsARunningOldService(t *testing.T) {
	pay := startSmall(t, "pay", "DATA_DIR=data/pay")
	pay.End(t)
	lock, err := net.ListenUnix("unix", &net.UnixAddr{Name: pay.Dir + "/data/pay/lock"})
	testcheck.NoError(t, err)
	lock.SetUnlinkOnClose(false) // as after a kill
	go http.Serve(lock, http.NotFoundHandler())
	runMoveOf(t, pay.Dir, "pay", "Stop the small pay")
	testcheck.NoError(t, lock.Close())
	runMoveOf(t, pay.Dir, "pay", "")
}

func TestMoveRejectsInvalidUserIDs(t *testing.T) {
	longest := strings.Repeat("A", 64)
	for _, c := range []struct{ service, user, path, body, invalid string }{
		{"pay", "auth0|64f1c2", "/accounts", `{"id":"savings","currency":"KRW"}`, "auth0|64f1c2"},
		{"pay", "admin", "/accounts", `{"user":"@anna","currency":"KRW"}`, "@anna"},
		{"chat", "anna@corp.example", "/rooms", `{"kind":"group"}`, "anna@corp.example"},
		{"chat", longest, "/rooms", `{"kind":"group","members":["` + longest + `b"]}`, longest + "b"},
	} {
		p := startSmall(t, c.service, "DATA_DIR=data/"+c.service)
		p.Client(t).As(c.user).Post(c.path, c.body, "Idempotency-Key", "1").Want(201)
		p.End(t)
		runMoveOf(t, p.Dir, c.service, "rejects these user IDs:\n"+c.invalid+"\n")
	}
}

// The journal that "pay init" leaves behind lacks all later transfers.
func TestMoveRejectsALedgerInEtcd(t *testing.T) {
	pay := startSmall(t, "pay", "DATA_DIR=data/pay")
	payKey(pay.Client(t).As("anna"), 1).Post("/accounts", `{"user":"anna","currency":"KRW"}`).Want(201)
	pay.End(t)
	pay.Env = append(pay.Env, "ETCD=http://"+etcdtest.Start(t, 1).Endpoints()[0])
	pay.MustRun(t, "init")
	runMoveOf(t, pay.Dir, "pay", "the ledger is in etcd")
}

// readMoveBlocks returns the page's commands: the settings, the functions, a block for each service,
// and the command that starts the full services.
func readMoveBlocks(t *testing.T, binDir string) (blocks []string) {
	text := strings.ReplaceAll(readFile(t, movePage), "full/dist/bin", binDir)
	for _, block := range regexp.MustCompile("(?s)\n\n```\n(.*?)```\n").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, block[1])
	}
	return blocks
}

func movedField(r *servetest.Reply, name string) string {
	return fmt.Sprint(servetest.Decode[map[string]any](r)[name])
}

// wantMoved compares the fields of two responses that T has.
func wantMoved[T any](t testing.TB, before, after *servetest.Reply) {
	t.Helper()
	diff := cmp.Diff(servetest.Decode[T](before.Want(200)), servetest.Decode[T](after.Want(200)))
	if diff != "" {
		t.Errorf("-small +full:\n%s", diff)
	}
}

func fillAuth(c servetest.Client) func(movedSystem) {
	c.Post("/signup", map[string]string{"login": "minji", "password": movedPassword}).Want(202)
	first := map[string]string{"login": "j", "password": "the first password"}
	c.Post("/signup", first).Want(202)
	token := movedField(c.Post("/login", first), "access_token")
	change := map[string]string{"password": first["password"], "new_password": movedPassword}
	c.Bearer(token).Post("/password", change).Want(204)
	banned := authCredentials("banned", movedPassword)
	c.Post("/signup", banned).Want(202)
	token = movedField(c.Post("/login", authCredentials("admin", movedPassword)), "access_token")
	c.Bearer(token).Put("/users/banned/disabled", nil).Want(204)

	return func(full movedSystem) {
		full.Post("/auth/login", first).Want(401)
		full.users["minji"].Get("/auth/users").Want(403)
		full.users["admin"].Get("/auth/users/junho").Want(404) // a sample user
		full.Post("/auth/login", banned).Want(401)
		full.users["admin"].Delete("/auth/users/banned/disabled").Want(204)
		full.Post("/auth/login", banned).Want(200)
	}
}

func fillPay(c servetest.Client) func(movedSystem) {
	transfer := func(from, to, amount string) string {
		return fmt.Sprintf(`{"from":%q,"to":%q,"amount":{"amount":%q,"currency":"KRW"}}`, from, to, amount)
	}
	requests := []struct {
		user, path, body string
		before, after    int
	}{
		{"admin", "/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`, 201, 201},
		{"admin", "/accounts", `{"user":"j","currency":"KRW","kind":"liability"}`, 201, 201},
		{"minji", "/accounts", `{"user":"minji","currency":"KRW"}`, 201, 201},
		{"minji", "/accounts", `{"id":"savings","currency":"KRW"}`, 201, 201},
		{"minji", "/transfers", transfer("acct_minji:KRW", "savings", "5"), 409, 422},
		{"admin", "/transfers", transfer("cash", "acct_minji:KRW", "4611686018427387903"), 201, 201},
		{"minji", "/transfers", transfer("acct_minji:KRW", "acct_j:KRW", "9007199254740993"), 201, 201},
		{"admin", "/transfers", transfer("acct_j:KRW", "cash", "2"), 201, 201},
	}
	for i, r := range requests {
		key := fmt.Sprint(movedKey, i)
		c.As(r.user).Post(r.path, json.RawMessage(r.body), "Idempotency-Key", key).Want(r.before)
	}
	accounts := map[string]*servetest.Reply{}
	for _, id := range []string{"cash", "savings", "acct_minji:KRW", "acct_j:KRW"} {
		accounts[id] = c.As("admin").Get("/accounts/" + id)
	}

	return func(full movedSystem) {
		for i, r := range requests {
			user := full.users[r.user].With("Idempotency-Key", fmt.Sprint(movedKey, i))
			user.Post("/pay"+r.path, json.RawMessage(r.body)).Want(r.after)
		}
		for id, before := range accounts {
			after := full.users[movedField(before, "owner")].Get("/pay/accounts/" + id)
			wantMoved[struct{ Kind, Owner, Posted any }](c.T, before, after)
		}
	}
}

func fillChat(c servetest.Client) func(movedSystem) {
	group := map[string]any{"kind": "group", "name": `"a" \ 방`, "members": []string{"j"}}
	oldID := movedField(c.As("minji").Post("/rooms", group, "Idempotency-Key", "r").Want(201), "id")
	otherID := movedField(c.As("admin").Post("/rooms", group).Want(201), "id")
	c.As("j").Post("/rooms/"+otherID+"/messages", map[string]string{"text": "\u3164\x00"}).Want(201)
	path := "/rooms/" + oldID + "/messages"
	message := map[string]string{"text": movedText}
	c.As("j").Post(path, message, "Idempotency-Key", movedKey).Want(201)
	for i := range 100 { // exceeds the burst of chat's default rate limit
		c.As("minji").Post(path, map[string]string{"text": fmt.Sprint(i / 2)}).Want(201)
	}
	rooms := c.As("j").Get("/rooms")
	messages := c.As("j").Get(path + "?limit=200")

	return func(full movedSystem) {
		ids, err := os.ReadFile(filepath.Join(full.dir, "full/data/rooms.txt"))
		testcheck.NoError(c.T, err)
		_, newID, _ := strings.Cut(strings.TrimSpace(string(ids)), oldID+" ")
		path := "/chat/rooms/" + newID + "/messages"
		j := full.users["j"]
		j.Post(path, message, "Idempotency-Key", movedKey).Want(201)
		full.users["minji"].Post("/chat/rooms", group, "Idempotency-Key", "r").Want(201)

		type room struct{ Name, Owner, Members, Request any }
		wantMoved[struct{ Items []room }](c.T, rooms, j.Get("/chat/rooms"))
		wantMoved[struct{ Items []struct{ From, Text string } }](c.T, messages, j.Get(path+"?limit=200"))
	}
}

func fillSearch(c servetest.Client) func(movedSystem) {
	c = c.As("admin")
	listings := map[string]*servetest.Reply{}
	for id, price := range map[string]int64{"a": 1<<53 - 1, "b": 1e15, "%20%22c": 0, "sold": 1, "j:1": 5, ":2": 5} {
		path := "/documents/" + id
		c.Put(path, map[string]any{"title": "draft", "region": "seocho"}).Want(200)
		c.Put(path, map[string]any{"title": " bike ", "body": movedText, "region": "w", "price": price})
		listings[path] = c.Get(path).WantText("bike")
	}
	c.Delete("/documents/sold").Want(204)
	delete(listings, "/documents/sold")

	return func(full movedSystem) {
		j := full.users["j"]
		for path, before := range listings {
			wantMoved[struct{ ID, Title, Body, Region, Price any }](c.T, before, j.Get("/search"+path))
		}
		j.Get("/search/documents/sold").Want(404)
		j.Get("/search/search?filter=fields.seller:j").WantText(`[{"document":{"id":"j:1"`)
		j.Get("/search/search?q=bike&region=w").WantText(`"id":"a"`)
	}
}

func fillLogs(c servetest.Client) func(movedSystem) {
	c = c.As("admin")
	c.Post("/ingest", `{"app":"old","ts":"2020-03-01T09:00:00+09:00","n":9007199254740993}
		{}
		{"app":"old","@timestamp":"2020-03-02T00:00:00Z","list":[{},{"id":"1","time":"x","line":{}}]}`).Want(200)
	c.Post("/ingest", map[string]string{"app": "old", "msg": movedText}).Want(200)
	const search = "/search?q=app:old&from=2020-01-01T00:00:00Z"
	lines := c.Get(search)

	return func(full movedSystem) {
		type entry struct {
			Time time.Time
			Line struct {
				N         int64
				Msg, List any
			}
		}
		wantMoved[struct{ Items []entry }](c.T, lines, full.users["admin"].Get("/logs"+search))
	}
}

func fillGeo(c servetest.Client) func(movedSystem) {
	for _, name := range []string{"Replaced", `West "1"`} {
		file := fmt.Sprintf(`{"type":"FeatureCollection","features":[{"type":"Feature",
			"properties":{"a&b":"w","이름":%q,"id":"wrong","name":"wrong"},
			"geometry":{"type":"Polygon","coordinates":[[[126,37],[126.1,37],[126.1,37.1],[126,37]]]}}]}`, name)
		query := "id=a%26b&name=" + url.QueryEscape("이름")
		c.As("admin").Post("/datasets?"+query, file).Want(204)
	}
	const lookup = "/lookup?lon=126.09&lat=37.01"
	regions := c.Get(lookup).WantText("West")

	return func(full movedSystem) {
		type region struct{ Layer, ID, Name string }
		wantMoved[struct{ Regions []region }](c.T, regions, full.users["j"].Get("/geo"+lookup))
		datasets := full.users["admin"].Get("/geo/datasets").Want(200)
		if len(servetest.Decode[struct{ Items []any }](datasets).Items) != 1 {
			c.T.Errorf("got %v, want only the moved dataset, and no sample country", datasets)
		}
	}
}
