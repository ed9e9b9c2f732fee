package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dongne/test/checks/internal/product"
)

// appPage is a small app. Its placeholder is for the lines in auth's README that open a stream.
const appPage = `<!doctype html><body><script>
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

func TestServicesInBrowser(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	const userHeader = "USER_HEADER=X-Auth-Request-User"
	chat, pay := product.StartService(t, "chat", userHeader), product.StartService(t, "pay", userHeader)
	front := product.NewRelay(t, chat.Addr)
	pageDir := t.TempDir()
	product.Must(t, os.Mkdir(filepath.Join(pageDir, "app"), 0o700))
	openStream := product.CodeBlocks(t, "auth/README.md", "js")[0]
	product.WriteFile(t, pageDir, "app/index.html", fmt.Sprintf(appPage, openStream))
	base := product.StartSite(t, pageDir, front.URL(), pay.URL())
	run := func(p *tab, format string, args ...any) string {
		t.Helper()
		return eval[string](p, fmt.Sprintf(format, args...)+".then(String)")
	}
	logIn := func(user string) *tab {
		p := newTab(t, browser, user, base+"/app/")
		run(p, "logIn(%q, %q)", user, product.Password)
		return p
	}
	admin, anna, bo := logIn("admin"), logIn("anna"), logIn("bo")

	run(bo, "follow()")
	bo.waitFor("the stream", "received.join() === 'ready'")
	room := run(anna, "call('POST', '/rooms', {kind: 'group', members: ['bo']}).then((r) => r.id)")
	run(anna, "send(%q, 'one')", room)
	bo.waitFor("the message", "received.join() === 'ready,one'")

	front.ForwardTo("")
	chat.Kill()
	if got := run(anna, "send(%q, 'two')", room); got != "502" {
		t.Errorf("a message while chat is down: got %s, want 502", got)
	}
	bo.waitFor("the EventSource to give up", "received.at(-1) === 'closed'")
	chat.Start(t)
	front.ForwardTo(chat.Addr)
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
