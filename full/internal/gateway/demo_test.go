package gateway

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/authsetup"
)

func TestSampleDataAcrossStarts(t *testing.T) {
	type start struct {
		setting  string
		noMarket bool
		loginErr error
		status   int    // of the response to line 2, if it fails
		want     string // the line numbers in the idempotency keys that the market receives
	}
	for name, c := range map[string]struct {
		existing string // a file that exists before the first start
		starts   []start
	}{
		"only once":          {"", []start{{want: "123"}, {}}},
		"market added later": {"", []start{{noMarket: true}, {want: "123"}, {}}},
		"outage":             {"", []start{{status: 503, want: "12"}, {want: "123"}, {}}},
		"expired token":      {"", []start{{status: 401, want: "12"}, {want: "123"}}},
		"rejection":          {"", []start{{status: 409, want: "12"}, {}}},
		"login timeout":      {"", []start{{loginErr: errUnavailable}, {want: "123"}}},
		"another admin":      {"", []start{{loginErr: errUnauthorized}, {}}},
		"upgrade":            {authsetup.LoginsFile, []start{{}, {}}},
		"SEED removed":       {"", []start{{setting: "SEED=[]"}, {want: "123"}}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if c.existing != "" {
				file := filepath.Join(dir, c.existing)
				check(t, os.MkdirAll(filepath.Dir(file), 0o700))
				check(t, os.WriteFile(file, []byte(`[{},{"login":"minji"},{}]`), 0o600))
			}
			auth, market := newTestBackend("auth", ""), newTestBackend("market", "info:\n  x-home: true\n")
			market.Dir = t.TempDir()
			script := strings.Repeat("minji /market/listings {}\n", 3)
			check(t, os.WriteFile(filepath.Join(market.Dir, demoFile), []byte(script), 0o600))
			for i, s := range c.starts {
				got := ""
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					got += strings.TrimPrefix(r.Header.Get("Idempotency-Key"), "sample-data-")
					if got == "12" && s.status != 0 {
						w.WriteHeader(s.status)
					}
					io.WriteString(w, "{}")
				}))
				market.transport = server.Client().Transport
				market.setListening(server.Listener.Addr().String())
				d := &Development{Dir: dir, Auth: auth, Supervised: []*Backend{auth}, Environ: []string{s.setting}}
				d.demo = true
				if !s.noMarket {
					d.Supervised = append(d.Supervised, market)
				}
				check(t, d.prepareLogins())
				var users []*demoUser
				for _, login := range d.logins {
					users = append(users, &demoUser{Login: login, token: "t", loginErr: s.loginErr})
				}
				err := d.loadDemo(t.Context(), users, d.Supervised)
				server.Close()
				if got != s.want || (err != nil) != (s.status != 0 || s.loginErr != nil) {
					t.Errorf("start %d sent the lines %q with the error %v, want %q", i+1, got, err, s.want)
				}
			}
		})
	}
}

func TestSampleUsers(t *testing.T) {
	for _, c := range []struct {
		demo bool
		seed string
		want int
	}{{true, "", 3}, {false, "", 0}, {true, "[]", 0}} {
		auth := newTestBackend("auth", "")
		d := &Development{Dir: t.TempDir(), Auth: auth, Supervised: []*Backend{auth}, demo: c.demo}
		d.Environ = []string{"SEED=" + c.seed}
		check(t, d.prepareLogins())
		files, _ := os.ReadDir(d.Dir)
		if len(d.logins) != c.want || (len(files) > 0) != (c.want > 0) {
			t.Errorf("%+v: there are %d users and the files %v", c, len(d.logins), files)
		}
	}
}

// A demo takes over unmarked data only if nothing suggests that it is real.
func TestDemoOnUnmarkedData(t *testing.T) {
	const tried = ownDir + " " + authsetup.LoginsFile
	for _, c := range []struct {
		files, setting string
		wantStart      bool
	}{
		{"", "SEED=[]", true},
		{tried, "", true},
		{tried, "SEED=[]", false},
		{tried, "AUTH_KEY=k", false},
		{tried, "AUTH_URL=http://auth", false},
		{ownDir, "", false},
		{ownDir + " " + demoMarkFile, "SEED=[]", true},
	} {
		d := &Development{Dir: t.TempDir(), Auth: newTestBackend("auth", ""), demo: true}
		d.Environ = []string{c.setting}
		for name := range strings.FieldsSeq(c.files) {
			check(t, os.WriteFile(filepath.Join(d.Dir, name), nil, 0o600))
		}
		err := d.checkMarks(t.Context())
		isMarked := exists(filepath.Join(d.Dir, demoMarkFile))
		if (err == nil) != c.wantStart || isMarked != c.wantStart {
			t.Errorf("%+v: checkMarks() = %v, and the directory is marked: %v", c, err, isMarked)
		}
	}
}

func TestServiceStartsAfterItsNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pay, market := newTestBackend("pay", ""), newTestBackend("market", "info:\n  x-needs: pay absent\n")
		d := &Development{gatewayBackend: listeningGateway(), Supervised: []*Backend{pay, market}}
		wantWait := func(when string, want time.Duration) {
			start := time.Now()
			d.awaitDependencies(t.Context(), market)
			if got := time.Since(start).Round(time.Second); got != want {
				t.Errorf("if pay %s, the market waits %v, want %v", when, got, want)
			}
		}
		wantWait("never listens", needsWait)
		time.AfterFunc(time.Second, func() { pay.setListening("127.0.0.1:1") })
		wantWait("listens after a second", time.Second)
		pay.setDown(Restarting)
		wantWait("has crashed", 0)
		d.verifierReady = func(context.Context) error { return errUnavailable }
		wantWait("is behind a gateway that cannot verify tokens", needsWait)
	})
}
