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

	"dongne/full/internal/serve"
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
		"only once":           {"", []start{{want: "123"}, {}}},
		"market added later":  {"", []start{{noMarket: true}, {want: "123"}, {}}},
		"outage":              {"", []start{{status: 503, want: "12"}, {want: "123"}, {}}},
		"expired token":       {"", []start{{status: 401, want: "12"}, {want: "123"}}},
		"rejection":           {"", []start{{status: 409, want: "12"}, {}}},
		"login timeout":       {"", []start{{loginErr: errUnavailable}, {want: "123"}}},
		"another admin":       {"", []start{{loginErr: errUnauthorized}, {}}},
		"upgrade":             {loginsFile, []start{{}, {}}},
		"logins deleted":      {"auth/log", []start{{}, {}}},
		"auth added later":    {"pay/log", []start{{}, {}}},
		"SEED removed":        {"", []start{{setting: "SEED=[]"}, {}}},
		"own borders":         {"", []start{{setting: "DEMO=false"}, {}}},
		"moved to production": {"", []start{{noMarket: true}, {setting: "ISSUER=https://a.test"}, {}}},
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
				if !s.noMarket {
					d.Supervised = append(d.Supervised, market)
				}
				check(t, d.prepareLogins())
				check(t, os.MkdirAll(filepath.Join(dir, "auth", "realm"), 0o700))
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

func TestFirstStartExplainsMissingSampleData(t *testing.T) {
	const marked = "/" + serve.DevelopmentMarker
	for _, c := range []struct {
		files, setting, off string
		want                string // the reason, or "" for no explanation
		wantPending         bool
		wantUserIDs         string
	}{
		{wantPending: true},
		{files: "chat/log chat" + marked + " auth/realm auth" + marked, wantPending: true},
		{files: "geo/LOCK logs/LOCK", wantPending: true},
		{files: "chat/log chat" + marked + " pay/log",
			want: "data/pay has data that may be real", wantUserIDs: "generated-if-empty"},
		{files: "market/journal", want: "data/market has data that may be real", wantUserIDs: "generated-if-empty"},
		{files: "auth/realm", want: "data/auth has data that may be real"},
		{files: loginsFile, want: "data/" + loginsFile + " already exists"},
		{files: "auth/realm gateway/log"},
		{setting: "DEMO=0", want: "DEMO is 0"},
		{setting: "SEED=[]", want: "SEED is set"},
		{setting: "ISSUER=https://a.test", want: "ISSUER is set"},
		{setting: "AUTH_URL=https://a.test", off: "auth", want: "AUTH_URL is set"},
		{setting: "SEED=[]", files: "gateway/log"},
		{setting: "SEED=[]", files: "gateway/log " + demoPendingFile, want: "SEED is set"},
		{off: "auth", want: "auth is disabled"},
		{off: "market", want: "market is not running", wantPending: true},
		{off: "market", files: "gateway/log " + demoPendingFile, wantPending: true},
	} {
		t.Chdir(t.TempDir())
		for _, file := range append(strings.Fields(c.files), "../market/"+demoFile) {
			file = filepath.Join("data", file)
			check(t, os.MkdirAll(filepath.Dir(file), 0o700))
			check(t, os.WriteFile(file, nil, 0o600))
		}
		auth, market := newTestBackend("auth", ""), newTestBackend("market", "info:\n  x-home: true\n")
		d := &Development{Dir: "data", Auth: auth, Environ: []string{c.setting}, home: market}
		for _, b := range []*Backend{auth, market} {
			b.Off = b.Name == c.off
			if !b.Off {
				d.Supervised = append(d.Supervised, b)
			}
		}
		check(t, d.planDemo())
		reason, _, _ := strings.Cut(d.explainDemo(), "\n  to get it, ")
		reason = strings.TrimPrefix(reason, "no sample data, because ")
		if reason != c.want || d.isDemoPending() != c.wantPending || d.userIDs("") != c.wantUserIDs {
			t.Errorf("reason %q, pending %v, USER_IDS %q; want %+v",
				reason, d.isDemoPending(), d.userIDs(""), c)
		}
		d.home = nil
		if got := d.explainDemo(); got != "" {
			t.Errorf("without a service that has sample data, the explanation is %q, want none", got)
		}
	}
}

// Geo rejects any DEMO but true and false, so that start must not cancel the sample data.
func TestInvalidDemoChangesNothing(t *testing.T) {
	auth, geo := newTestBackend("auth", ""), newTestBackend("geo", "")
	d := &Development{Dir: t.TempDir(), Auth: auth, Geo: geo, Environ: []string{"DEMO=0"}}
	d.Supervised = []*Backend{auth, geo}
	err := d.prepareLogins()
	if files, _ := os.ReadDir(d.Dir); err == nil || len(files) > 0 {
		t.Errorf("prepareLogins() = %v and created %v, want an error and no files", err, files)
	}
	d.Supervised = []*Backend{auth} // without geo, the value is valid
	check(t, d.prepareLogins())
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
