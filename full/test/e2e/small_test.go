package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/oauth2"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

const smallPassword = "sunny day in seoul"

// startSmall is like start, for a service of the root module.
func startSmall(t *testing.T, service string, words ...string) *servetest.Process {
	t.Helper()
	return startIn(t, root, servetest.SmallProgram(t, service), words...)
}

func TestSmallSpecsLint(t *testing.T) {
	redocly := filepath.Join(installNode(t, "contracts"), "node_modules/.bin/redocly")
	arguments := append([]string{"lint", "--format=summary"}, smallSpecs()...)
	runIn(t, root, redoclyOffline, redocly, arguments...)
}

// smallSpecs returns the six services' specs. The gateway's has a test of its own.
func smallSpecs() (files []string) {
	for name := range strings.FieldsSeq("auth chat geo logs pay search") {
		files = append(files, "../"+name+"/openapi.yaml")
	}
	return files
}

// smallPage is a small app. Its placeholder is for the README's lines that open a stream.
const smallPage = `<!doctype html><body><script>
let tokens = {};
const received = [];

async function call(method, path, body, key) {
  const headers = { 'Content-Type': 'application/json' };
  if (tokens.access_token) headers.Authorization = 'Bearer ' + tokens.access_token;
  if (key) headers['Idempotency-Key'] = key;
  const response = await fetch(path, { method, headers, body: JSON.stringify(body) });
  return response.ok ? response.json() : response.status;
}

async function logIn(login, password) {
  await call('POST', '/auth/signup', { login, password });
  tokens = await call('POST', '/auth/login', { login, password });
}

async function follow() {
  const form = { grant_type: 'refresh_token', refresh_token: tokens.refresh_token };
  const request = { method: 'POST', body: new URLSearchParams(form) };
  tokens = await (await fetch('/auth/oauth2/token', request)).json();
  const accessToken = tokens.access_token;
  %s
  source.addEventListener('ready', () => received.push('ready'));
  source.onmessage = (event) => received.push(JSON.parse(event.data).text);
  source.onerror = () => {
    if (source.readyState === EventSource.CLOSED) received.push('closed');
  };
}

const send = (room, text) => call('POST', '/rooms/' + room + '/messages', { text }, text);
const open = (account) => call('POST', '/pay/accounts', { ...account, currency: 'KRW' }, 'open');
const pay = (from, to, amount) =>
  call('POST', '/pay/transfers', { from, to, amount: { amount, currency: 'KRW' } }, amount);
</script>`

func TestSmallServicesInBrowser(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	const userHeader = "USER_HEADER=X-Auth-Request-User"
	chat, pay := startSmall(t, "chat", userHeader), startSmall(t, "pay", userHeader)
	front := newRelay(t)
	front.forwardTo(chat.Addr)
	base := startSmallSite(t, front.url(), pay.URL())
	run := func(p *tab, format string, args ...any) string {
		t.Helper()
		return eval[string](p, fmt.Sprintf(format, args...)+".then(String)")
	}
	logIn := func(user string) *tab {
		p := newTab(t, browser, user, base+"/app/")
		run(p, "logIn(%q, %q)", user, smallPassword)
		return p
	}
	admin, anna, bo := logIn("admin"), logIn("anna"), logIn("bo")

	run(bo, "follow()")
	bo.waitFor("the stream", "received.join() === 'ready'")
	room := run(anna, "call('POST', '/rooms', {kind: 'group', members: ['bo']}).then((r) => r.id)")
	run(anna, "send(%q, 'one')", room)
	bo.waitFor("the message", "received.join() === 'ready,one'")

	front.forwardTo("")
	chat.Kill()
	if got := run(anna, "send(%q, 'two')", room); got != "502" {
		t.Errorf("a message while chat is down: got %s, want 502", got)
	}
	bo.waitFor("the EventSource to give up", "received.at(-1) === 'closed'")
	chat.Start(t)
	front.forwardTo(chat.Addr)
	run(bo, "follow()")
	bo.waitFor("the new stream", "received.at(-1) === 'ready'")
	if got := run(anna, "send(%q, 'one').then((message) => message.text)", room); got != "one" {
		t.Errorf("a resend returned the text %q, want one", got)
	}
	run(anna, "send(%q, 'two')", room)
	bo.waitFor("each message once", "received.join() === 'ready,one,closed,ready,two'")

	run(admin, "open({id: 'cash', kind: 'asset'})")
	run(anna, "open({user: 'anna'})")
	run(bo, "open({user: 'bo'})")
	run(admin, "pay('cash', 'acct_anna:KRW', '1000')")
	for range 2 {
		run(anna, "pay('acct_anna:KRW', 'acct_bo:KRW', '300')")
	}
	balance := run(bo, "call('GET', '/pay/accounts/acct_bo:KRW').then((a) => a.posted.amount)")
	if balance != "300" {
		t.Errorf("after a payment and its retry, bo has %s, want 300", balance)
	}
}

func TestSmallAuthWithGoOAuth2(t *testing.T) {
	t.Parallel()
	for name, style := range map[string]oauth2.AuthStyle{
		"detected":   oauth2.AuthStyleAutoDetect,
		"parameters": oauth2.AuthStyleInParams,
		"header":     oauth2.AuthStyleInHeader,
	} {
		t.Run(name, func(t *testing.T) {
			auth, first := openSmallSession(t)
			refresh := func(token string) (*oauth2.Token, error) {
				endpoint := oauth2.Endpoint{TokenURL: auth.URL + "/oauth2/token", AuthStyle: style}
				config := oauth2.Config{ClientID: "app", Endpoint: endpoint}
				return config.TokenSource(t.Context(), &oauth2.Token{RefreshToken: token}).Token()
			}
			second, err := refresh(first.Refresh)
			testcheck.NoError(t, err)
			auth.Bearer(second.AccessToken).Post("/logout", nil).Want(204)
			_, err = refresh(second.RefreshToken)
			rejection, ok := errors.AsType[*oauth2.RetrieveError](err)
			if !ok || rejection.ErrorCode != "invalid_grant" {
				t.Errorf("a refresh after the logout: got %v, want invalid_grant", err)
			}
		})
	}
}

func TestSmallAuthWithOpenIDClient(t *testing.T) {
	t.Parallel()
	dir := installNode(t, "oidc")
	auth, session := openSmallSession(t)
	got := runIn(t, dir, nil, "node", "refresh.mjs", auth.URL, session.Refresh)
	if want := "admin\ninvalid_token\ninvalid_grant\n"; !strings.HasPrefix(got, want) {
		t.Errorf("refresh.mjs printed %q, want %q", got, want)
	}
}

// openSmallSession returns a client for a new small auth behind nginx, and the admin's tokens.
func openSmallSession(t *testing.T) (servetest.Client, tokens) {
	t.Helper()
	unused := "http://" + servetest.Nobody(t)
	auth := servetest.NewClient(t, startSmallSite(t, unused, unused)+"/auth")
	reply := auth.Post("/login", map[string]string{"login": "admin", "password": smallPassword})
	return auth, servetest.Decode[tokens](reply.Want(200))
}

// startSmallSite runs the small auth, and nginx with the block in its README. It returns nginx's URL.
func startSmallSite(t *testing.T, chatURL, payURL string) string {
	t.Helper()
	readme, err := os.ReadFile(root + "/../auth/README.md")
	testcheck.NoError(t, err)
	block := func(language string) string {
		_, text, _ := strings.Cut(string(readme), "```"+language+"\n")
		text, _, _ = strings.Cut(text, "```")
		return text
	}
	auth := startSmall(t, "auth", "ADMIN_PASSWORD="+smallPassword)
	dir, address := t.TempDir(), reserveAddress(t)
	testcheck.NoError(t, os.Mkdir(filepath.Join(dir, "app"), 0o700))
	writeConfig(t, dir, "app/index.html", fmt.Sprintf(smallPage, block("js")))
	launchNginx(t, mustReplace(t, block("nginx"), "127.0.0.1:8080", address+" reuseport",
		"/var/www", dir, "http://127.0.0.1:8081", auth.URL(),
		"http://127.0.0.1:8082", chatURL, "http://127.0.0.1:8085", payURL))
	return "http://" + awaitProxy(t, address)
}
