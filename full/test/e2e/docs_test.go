package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"

	"github.com/chromedp/chromedp"
	"github.com/getkin/kin-openapi/openapi3"
)

// awkwardText has characters that break a shell command or a page unless they are escaped.
const awkwardText = `it's "동네" $HOME $(echo x) \ ! <b>&`

// TestDocs uses the API reference at /docs.
func TestDocs(t *testing.T) {
	t.Parallel()
	requireProgram(t, "curl", "curl")
	browser, axe := newBrowser(t), loadAxe(t)
	t.Run("gateway", func(t *testing.T) { docsBehindGateway(t, browser, axe) })
	t.Run("alone", func(t *testing.T) { docsOfStandaloneService(t, browser) })
	t.Run("unusual", func(t *testing.T) { docsOfUnusualSpec(t, browser, axe) })
}

func docsBehindGateway(t *testing.T, browser context.Context, axe string) {
	sys := startSystem(t)
	p := newTab(t, browser, "minji", sys.base+"/?services")
	p.waitFor("the list of services, whose loading moves the link to the docs", routeJS("chat"))
	p.do(chromedp.Click(chromedp.CSS("#docs")))
	p.waitFor("the overview", "$('overview') && !$('nav').querySelector('a[href$=gossip]')")
	p.waitFor("the introduction", "$('overview').querySelector('h2').textContent === 'Get a token'")
	p.waitFor("its table", "$('overview').querySelector('td code').textContent === 'next'")
	p.checkAccessibility(axe, "overview")
	p.checkOperations(sys.Client(t).Get("/openapi.json").Want(http.StatusOK).Body)

	p.do(chromedp.SendKeys(chromedp.CSS("#query"), "post /GOSSIP"))
	p.waitFor("only hidden matches", "/^0 matches Show \\d+ hidden$/.test($('matches').textContent)")
	p.do(chromedp.Click(chromedp.CSS("#matches button")))
	p.waitFor("the hidden route", "$('nav').querySelector('a[href$=gossip]')")
	p.do(chromedp.Reload())
	p.waitFor("the overview", "$('overview')")
	p.do(chromedp.SendKeys(chromedp.CSS("#query"), "chat_createRoom"), enter)
	p.waitFor("the first match", "location.hash === '#/chat_createRoom' && $('try')")
	p.sendForm("401")

	p.do(chromedp.Click(chromedp.CSS("#try a")))
	p.logIn("minji", sys.passwords["minji"])
	p.waitFor("the same operation", "$('try').textContent.includes('session as minji')")
	p.fillField("Body", `{"kind": "group", "name": "Neighbors"}`)
	p.sendForm("201", `"owner": "minji"`)
	p.checkAccessibility(axe, "operation")

	login := fmt.Sprintf(`{"login":"junho","password":%q}`, sys.passwords["junho"])
	p.openOperation("auth_logIn")
	p.fillField("Body", login)
	var tokens struct {
		Access string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(p.runCurl("")), &tokens); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/chat/docs#/", "/chat/docs/#/", "/gateway/docs#/chat_"} {
		p.do(chromedp.Navigate(sys.base + path + "createRoom"))
		p.waitFor("the form", "$('try')")
		p.fillField("Body", `{"kind":"group","name":"Neighbors"}`)
		p.fillField("Bearer token", tokens.Access)
		p.sendForm("201", `"owner": "junho"`)
		exposed := eval[string](p,
			"JSON.stringify([$('curl').textContent, localStorage, sessionStorage, location])")
		if strings.Contains(exposed, tokens.Access) {
			t.Errorf("%s reveals or stores the token: %s", path, exposed)
		}
		wantContains(t, p.runCurl("", "TOKEN="+tokens.Access), `"owner":"junho"`)
	}
}

func docsOfStandaloneService(t *testing.T, browser context.Context) {
	chat := start(t, "chat")
	p := newTab(t, browser, "minji", chat.URL()+"/docs#createRoom") // the slash is optional
	p.waitFor("the form", "$('try')")
	p.fillField("X-User", "junho")
	p.fillField("Body", `{"kind":"group","name":`+quoted(awkwardText)+`}`)
	p.sendForm("201", `"owner": "junho"`, "동네")
	sent := eval[string](p, "JSON.parse($('response').querySelector('pre').textContent).id")
	var room struct{ ID, Name string }
	err := json.Unmarshal([]byte(p.runCurl("")), &room)
	if err != nil || room.Name != awkwardText || room.ID == sent {
		t.Errorf("curl created %+v (%v), want a new room named %s", room, err, awkwardText)
	}

	p.runJS(`delete Navigator.prototype.clipboard,
		document.oncopy = () => { globalThis.copied = String(getSelection()); }`)
	command := eval[string](p, "$('curl').lastChild.textContent")
	p.do(chromedp.Click(chromedp.CSS("#curl button")))
	p.waitFor("a copy without the Clipboard API", "copied === "+quoted(command))

	p.openOperation("stream")
	p.sendForm("200")
	chat.Client(t).As("junho").Post("/rooms/"+room.ID+"/messages", `{"text":"안녕"}`).Want(http.StatusCreated)
	p.waitFor("the event", "$('response').textContent.includes('안녕')")
	p.do(chromedp.Click(chromedp.CSS("#stop")))
	p.waitFor("the end of the stream", "$('stop').hidden && $('response').textContent.endsWith('Stopped.')")
	p.checkConsole()
}

// docsOfUnusualSpec covers OpenAPI features that the services' specs do not use. Its test service
// echoes requests.
func docsOfUnusualSpec(t *testing.T, browser context.Context, axe string) {
	spec, err := os.ReadFile("testdata/unusual.yaml")
	if err != nil {
		t.Fatal(err)
	}
	echo := func(w http.ResponseWriter, r *http.Request) error {
		body, err := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, "%s %s %s", r.PathValue("name"), r.URL.Query()["tag"], body)
		return err
	}
	download := func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Content-Type", r.Header.Get("Accept"))
		body := strings.Repeat("0123456789", 1_000_000)
		if r.Header.Get("Accept") == "application/json" {
			body = `{"id":9007199254740993}`
		}
		_, err := io.WriteString(w, body)
		return err
	}
	getenv := servetest.Env(serve.Common("unusual", 0), func(string) string { return "" })
	service, err := serve.New(t.Context(), getenv, io.Discard, serve.Service{
		Name:    "unusual",
		OpenAPI: spec,
		Routes:  map[string]serve.Handler{"POST /echo/{name}": echo, "GET /download": download},
	})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(service)
	t.Cleanup(server.Close)
	p := newTab(t, browser, "minji", server.URL+"/docs/")
	const markup = `document.querySelector('img, a[href^=javascript]')`
	p.waitFor("markup as text", "$('overview').textContent.includes('<img src=x') && !"+markup)
	p.waitFor("a cell with a bar", "$('overview').querySelector('td code').textContent === 'a | b'")
	p.checkOperations(string(spec))

	p.openOperation("echo")
	for range 3 {
		eval[bool](p,
			`document.querySelectorAll('details').forEach((d) => { d.open = true; }), sleep(50).then(() => true)`)
	}
	p.waitFor("recursive fields", "$('reference').textContent.split('Fields of children').length > 3 && !"+markup)
	p.waitFor("scopes and limits",
		"/scope trees:write.*Maximum 9007199254740993/s.test($('reference').textContent)")
	p.waitFor("no read-only field", "!$('reference').textContent.includes('created_at')")
	p.checkAccessibility(axe, "fields")

	dir := t.TempDir()
	const name = "it's 동네.txt"
	if err := os.WriteFile(filepath.Join(dir, name), []byte("from a file"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.fillField("name", awkwardText+"/?#")
	p.fillField("tag", "a&b, [c]")
	// A case without a value uploads the file instead of filling in the field.
	for _, c := range []struct{ mediaType, field, value, want string }{
		{"text/plain", "Body", "@<img src=x>\n'", "@<img src=x>\n'"},
		{"application/x-www-form-urlencoded", "note", "a&b=동", "note=a%26b%3D%EB%8F%99"},
		{"multipart/form-data", "note", "@" + awkwardText, "@" + awkwardText},
		{"multipart/form-data", "photo", "", "from a file"},
		{"application/octet-stream", "Body from a file", "", "] from a file"},
	} {
		p.fillField("Content-Type", c.mediaType)
		if c.value == "" {
			p.do(chromedp.SetUploadFiles(chromedp.CSS("#try [type=file]"), []string{filepath.Join(dir, name)}))
			p.waitFor("the file's name", "$('curl').textContent.includes('동네.txt')")
		} else {
			p.fillField(c.field, c.value)
		}
		want := []string{awkwardText + "/?# [a&b [c]] ", c.want}
		p.sendForm("200", want...)
		p.waitFor("no markup", "!"+markup)
		wantContains(t, p.runCurl(dir), want...)
	}

	p.openOperation("download")
	for accept, want := range map[string]string{
		"application/json": `"id": 9007199254740993`,
		"text/plain":       "10,000,000 bytes. Only a part is shown. Download",
		"image/png":        "10,000,000 bytes. Download",
	} {
		p.fillField("Accept", accept)
		p.sendForm("200", want)
		p.waitFor("a limited amount of text", "$('response').textContent.length < 101_000")
	}
	p.checkConsole()
}

// checkOperations renders every operation of a spec, including the collapsed sections. For each
// example of a JSON request body or response that the page shows, it checks that the example
// matches its schema.
func (p *tab) checkOperations(spec string) {
	p.t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData([]byte(spec))
	if err != nil {
		p.t.Fatal(err)
	}
	// Each operation has two examples: the request body and the response.
	examples := eval[map[string][2]string](p, `(() => {
		const examples = {};
		for (const operation of operations) {
			const article = renderOperation(operation);
			for (let level = 0; level < 2; level++) {
				article.querySelectorAll('details').forEach((d) => d.dispatchEvent(new Event('toggle')));
			}
			if (/\[object |undefined|NaN/.test(article.textContent)) throw new Error(article.textContent);
			examples[operation.id] = [article.querySelector('textarea')?.value ?? '',
				article.querySelector('#response .code:has(.key) pre')?.textContent ?? ''];
		}
		return examples;
	})()`)
	validate := func(id, text string, content openapi3.Content, direction openapi3.SchemaValidationOption) {
		var value any
		media := content["application/json"]
		if media == nil || media.Schema == nil || json.Unmarshal([]byte(text), &value) != nil {
			return
		}
		if err := media.Schema.Value.VisitJSON(value, direction); err != nil {
			p.t.Errorf("%s: the example %s is invalid: %.200v", id, text, err)
		}
	}
	for _, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			id := operation.OperationID
			shown, ok := examples[id]
			if !ok {
				p.t.Errorf("the page lacks %s", id)
			}
			if body := operation.RequestBody; body != nil {
				validate(id, shown[0], body.Value.Content, openapi3.VisitAsRequest())
			}
			for _, status := range []int{http.StatusOK, http.StatusCreated} {
				if response := operation.Responses.Status(status); response != nil {
					validate(id, shown[1], response.Value.Content, openapi3.VisitAsResponse())
					break
				}
			}
		}
	}
}

func (p *tab) openOperation(id string) {
	p.t.Helper()
	eval[string](p, "location.hash = "+quoted("#/"+id))
	p.waitFor("the operation "+id, "$('heading').firstChild.textContent.split(' · ').includes("+quoted(id)+")")
}

// fillField sets a field of the "Try it" form.
func (p *tab) fillField(name, value string) {
	p.t.Helper()
	eval[bool](p, fmt.Sprintf(`(() => {
		const control = document.querySelector('[data-name=%q]');
		control.value = %s;
		return control.dispatchEvent(new Event('input', { bubbles: true }));
	})()`, name, quoted(value)))
}

// sendForm submits the "Try it" form, and waits for a response that has the given status and
// contains all given texts.
func (p *tab) sendForm(status string, texts ...string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS("#send")))
	p.waitFor("status "+status, "$('response').textContent.startsWith("+quoted(status)+")")
	for _, text := range texts {
		p.waitFor("the response", "$('response').textContent.includes("+quoted(text)+")")
	}
}

// runCurl runs the page's curl command with a shell, and returns the response's body.
func (p *tab) runCurl(dir string, env ...string) string {
	p.t.Helper()
	command := eval[string](p, "$('curl').lastChild.textContent")
	return runIn(p.t, dir, env, "sh", "-c", command+" --silent --show-error")
}

func wantContains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
