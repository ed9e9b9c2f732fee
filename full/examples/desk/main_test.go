package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"
)

// TestRoutes checks that openapi.yaml and the route table have the same routes.
func TestRoutes(t *testing.T) { servetest.Routes(t, openapi, (&desk{}).service().Routes) }

// fakeServices stands in for the services that the desk calls. It applies a write once for each
// user and idempotency key.
type fakeServices struct {
	*httptest.Server
	mu          sync.Mutex
	resources   map[string]string // JSON by path and query; guarded by mu
	applied     map[string]int    // how often each write was applied; guarded by mu
	usedKeys    map[string]bool   // guarded by mu
	afterWrite  func()            // called after a write, before its response
	writeStatus int               // if not 0, every write fails with this status
	down        atomic.Bool       // if set, every request is aborted
}

func newFakeServices(t *testing.T) *fakeServices {
	fake := &fakeServices{
		applied:    map[string]int{},
		usedKeys:   map[string]bool{},
		afterWrite: func() {},
		resources: map[string]string{
			"/market/listings/l1":           `{"id":"l1","title":"자전거","seller":"junho","price":1000000,"status":"on_sale"}`,
			"/pay/transfers/tr_1":           `{"id":"tr_1","amount":{"amount":"80000","currency":"KRW"},"memo":"자전거"}`,
			"/market/listings?seller=junho": `{"items":[]}`, // junho has no account in pay
			"/chat/rooms/r1/messages/m1":    `{"id":"m1","from":"minji","text":"안녕하세요"}`,
			"/chat/rooms/r1/messages/m2":    `{"id":"m2","room":"r1","from":"junho","text":"nobody asked you"}`,
		},
	}
	fake.Server = httptest.NewServer(fake)
	t.Cleanup(fake.Close)
	return fake
}

func (fake *fakeServices) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if fake.down.Load() {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/json")
	if r.Method == http.MethodGet {
		fake.mu.Lock()
		resource := fake.resources[r.URL.RequestURI()]
		fake.mu.Unlock()
		if resource == "" {
			w.WriteHeader(http.StatusNotFound)
			resource = `{"code":"not-found","title":"Not Found","status":404}`
		}
		io.WriteString(w, resource)
		return
	}
	if r.URL.Path == "/chat/rooms" && r.URL.Query().Get("exact") != "true" {
		http.Error(w, "a stored ID could match a login", http.StatusBadRequest)
		return
	}
	body, _ := io.ReadAll(r.Body)
	var compact bytes.Buffer
	json.Compact(&compact, body)
	request := r.Method + " " + r.URL.Path + " " + compact.String()
	key := r.Header.Get("X-User") + " " + r.Header.Get("Idempotency-Key")
	fake.mu.Lock()
	status := fake.writeStatus
	if status == 0 && (r.Header.Get("Idempotency-Key") == "" || !fake.usedKeys[key]) {
		fake.applied[request]++
		fake.usedKeys[key] = true
	}
	fake.mu.Unlock()
	fake.afterWrite()
	if status != 0 {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code":"no","title":"No","detail":"not today","status":%d}`, status)
		return
	}
	io.WriteString(w, `{"id":"r9"}`)
}

// count returns how often a write was applied. The request has the form "METHOD PATH BODY".
func (fake *fakeServices) count(request string) int {
	fake.mu.Lock()
	defer fake.mu.Unlock()
	return fake.applied[request]
}

// A patientTransport ignores the short deadline of a user lookup, because the machine may be busy.
type patientTransport struct{ next http.RoundTripper }

func (p patientTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return p.next.RoundTrip(r.WithContext(context.WithoutCancel(r.Context())))
}

// A testDesk is a running service and a client for it.
type testDesk struct {
	servetest.Client
	desk *desk
}

// start runs the service. Its responses must match openapi.yaml.
func start(t *testing.T, settings map[string]string) testDesk {
	t.Helper()
	if settings["KINDS"] == "" {
		settings["KINDS"] = "kinds"
	}
	getenv := servetest.Env(vars, func(name string) string { return settings[name] })
	d, err := open(t.Context(), getenv, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	d.client.Timeout = testwait.Timeout
	d.client.Transport = patientTransport{d.client.Transport}
	handler, err := serve.New(t.Context(), getenv, io.Discard, d.service())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.db.Close() })
	return testDesk{servetest.Serve(t, servetest.Contract(t, "desk", openapi, handler)), d}
}

// startWithCase starts the service with one case, in which minji reports a fraud.
func startWithCase(t *testing.T) (s testDesk, fake *fakeServices, settings map[string]string) {
	fake = newFakeServices(t)
	settings = map[string]string{"DATA_DIR": t.TempDir(), "GATEWAY_URL": fake.URL}
	s = start(t, settings)
	s.As("minji").Post("/cases", fraudReport).Want(200)
	return s, fake, settings
}

const fraudReport = `{"kind":"fraud","values":{"reason":"not_sent","listing":"l1","payment":"tr_1"}}`

// A decision is recorded even if chat is down, and the operator learns that it was not sent.
func TestDecisionWithoutChat(t *testing.T) {
	s, fake, _ := startWithCase(t)
	fake.down.Store(true)
	s.As("admin").Post("/cases/1/steps", `{"do":"decide","note":"Refunded."}`).
		Want(200).WantText(`"state":"decided"`, `"notified":false`)
	s.As("minji").Get("/cases?mine").WantText(`"decision":"Refunded."`)
}

// TestCaseLifecycle checks that a case stores a copy of the reported listing. Operators then take,
// answer and decide the case, and the audit trail must record each step.
func TestCaseLifecycle(t *testing.T) {
	s, fake, settings := startWithCase(t)
	s.Get("/").Want(200)
	fake.mu.Lock()
	fake.resources["/market/listings/l1"] = `{"id":"l1","title":"sold","seller":"junho"}`
	fake.mu.Unlock()
	// A duplicate report returns the existing case, and does not copy the listing again.
	s.As("minji").Post("/cases", fraudReport).WantText(`"id":1,`)

	const steps = "/cases/1/steps"
	admin, hana := s.As("admin"), s.As("hana")
	admin.Get("/cases").WantText(`"columns":["not_sent","자전거","junho",""]`)
	admin.Post(steps, `{"do":"take"}`).Want(200)
	hana.Post(steps, `{"do":"take"}`).Want(409)
	// To take over a case, an operator names its current operator in the note.
	hana.Post(steps, `{"do":"take","note":"admin"}`).Want(200)
	hana.Post(steps, `{"do":"answer"}`).Want(200)
	hana.Post(steps, `{"do":"answer"}`).Want(200)
	const openRoom = `POST /chat/rooms {"item":{"id":"desk-1","title":"사기 · Fraud #1"},` +
		`"kind":"direct","members":["minji"]}`
	if n := fake.count(openRoom); n != 2 {
		t.Errorf("the room was requested %d times, want 2", n)
	}
	hana.Post(steps, `{"do":"decide"}`).Want(400)
	hana.Post(steps, `{"do":"forget"}`).Want(400)
	hana.Post(steps, `{"do":"decide","note":"Refunded."}`).WantText(`"notified":true`)
	admin.Post(steps, `{"do":"decide","note":"No."}`).Want(409)
	const sent = `POST /chat/rooms/r9/messages {"text":%q}`
	if fake.count(fmt.Sprintf(sent, "Refunded.")) != 1 || fake.count(fmt.Sprintf(sent, "No.")) != 0 {
		t.Errorf("want only the recorded decision in chat, got %v", fake.applied)
	}

	s.desk.db.Close()
	s = start(t, settings)
	admin = s.As("admin")
	s.As("minji").Get("/cases?mine").WantText(`{"id":1,"kind":"fraud","by":"minji","at":`,
		`"values":{"listing":"l1","payment":"tr_1","reason":"not_sent"},"state":"decided","operator":"hana",`+
			`"room":"r9","decision":"Refunded.","columns":`)
	c := servetest.Decode[struct{ Case Case }](admin.Get("/cases/1")).Case
	if title := c.value("listing.title"); title != "자전거" {
		t.Errorf("the stored listing has the title %v, want the one from the time of the report", title)
	}
	var trail []string
	for _, step := range c.Trail {
		trail = append(trail, step.By+" "+step.Do)
	}
	want := []string{"minji report", "admin take", "hana take", "hana answer", "hana decide"}
	if !slices.Equal(trail, want) {
		t.Errorf("the trail is %q, want %q", trail, want)
	}
	admin.Get("/trail?day=" + c.At.Local().Format(time.DateOnly)).WantText(`{"items":[{"number":1,`)
	admin.Get("/trail").Want(200)
	admin.Get("/trail?day=today").Want(400)
	for _, query := range []string{"decided", "about=junho", "about=l1"} {
		admin.Get("/cases?" + query).WantText(`{"items":[{"id":1,`)
	}
	for _, path := range []string{"/cases", "/cases?about=nobody", "/trail?day=2000-01-01"} {
		admin.Get(path).WantBody(`{"items":[]}`)
	}
}

// TestStored opens a journal that release 0.2.0 wrote. It contains two cases of the kind
// "question", and the operator hana has decided the first one.
func TestStored(t *testing.T) {
	admin := start(t, map[string]string{"DATA_DIR": servetest.Stored(t, "testdata/69627d4.tar.gz")}).As("admin")
	admin.Get("/cases").WantText(`{"id":2,"kind":"question","by":"junho"`,
		`"values":{"text":"Why?"},"state":"open"`)
	admin.Get("/cases/1").WantText(`"state":"decided","operator":"hana","decision":"Like this."`, `{"number":4,`)
}

// TestReportValidation checks that a report must satisfy its kind's rules, and may refer only to
// things that the reporter can see.
func TestReportValidation(t *testing.T) {
	fake := newFakeServices(t)
	s := start(t, map[string]string{"DATA_DIR": t.TempDir(), "GATEWAY_URL": fake.URL, "REPORTS_PER_DAY": "2"})
	for _, c := range []struct {
		user, body string
		wantStatus int
		wantDetail string
	}{
		{"minji", `{"kind":"theft","values":{}}`, 400, `kind: unknown kind "theft"; GET /kinds lists the kinds`},
		{"minji", `{"kind":"fraud","values":{}}`, 400, "reason: a value is required"},
		{"minji", `{"kind":"fraud","values":{"reason":"elsewhere"}}`, 400, "person: a value is required"},
		{"minji", `{"kind":"handover","values":{"text":"At the door."}}`, 400,
			"payment: a value is required"},
		{"minji", `{"kind":"question","values":{"text":" \n"}}`, 400, "text: a value is required"},
		{"minji", `{"kind":"fraud","values":{"reason":"elsewhere","listing":"l1","payment":"tr_1"}}`,
			400, "payment: does not apply with the other values; leave it empty"},
		{"minji", `{"kind":"fraud","values":{"reason":"bored","listing":"l1"}}`, 400,
			`reason: "bored" is not one of the choices`},
		{"minji", `{"kind":"question","values":{"text":"?","colour":"red"}}`, 400,
			`colour: kind "question" has no such field`},
		{"minji", `{"kind":"question","values":{"text":"` + strings.Repeat("아", maxValueRunes+1) + `"}}`,
			400, "text: must have at most 2000 characters, got 2001"},
		{"minji", `{"kind":"prohibited","values":{"listing":"l2","reason":"animal"}}`, 400,
			`listing: listing "l2" does not exist or is not visible to you`},
		{"minji", `{"kind":"harassment","values":{"message":"r1/m3","reason":"threat"}}`, 400,
			`message: message "r1/m3" does not exist or is not visible to you`},
		{"minji", `{"kind":"harassment","values":{"message":"r1/m2","reason":"threat"}}`, 200, ""},
		{"minji", `{"kind":"harassment","values":{"message":"r1/m1","reason":"spam"}}`, 200, ""},
		{"minji", `{"kind":"question","values":{"text":"How?"}}`, 429,
			"you have reached the limit of 2 reports in 24 hours; try again later"},
		{"junho", `{"kind":"fraud","values":{"reason":"elsewhere","person":"junho"}}`, 200, ""},
		{"", `{"kind":"question","values":{"text":"How?"}}`, 401,
			"authentication is required; in open mode, send a user ID in the X-User header"},
		{"", `{"kind":"lost_account","values":{"login":"hana","contact":"hana@example.com"}}`, 200, ""},
	} {
		reply := s.As(c.user).Post("/cases", c.body).Want(c.wantStatus)
		if servetest.Decode[struct{ Detail string }](reply).Detail != c.wantDetail {
			t.Errorf("POST /cases returned %v, want the detail %q", reply, c.wantDetail)
		}
	}
	s.As("admin").Get("/cases/1").WantText("DELETE /chat/rooms/r1/messages/m2").
		WantText(`"message":{"id":"m2","room":"r1","from":"junho","text":"nobody asked you"}`)
	s.As("admin").Post("/cases/1/actions/silence", nil).Want(200)
	s.As("admin").Post("/cases/1/actions/lift_silence", nil).Want(200)
	if fake.count(`PUT /chat/users/junho/silence {"days":7}`) != 1 ||
		fake.count("DELETE /chat/users/junho/silence ") != 1 {
		t.Error("want one request that silences the message's author, and one that lifts the silence")
	}
	s.As("admin").Get("/cases/4").WantText(`"by":"@127.0.0.1"`)
	s.As("admin").Get("/cases/5").Want(404)
	fake.down.Store(true)
	s.As("hana").Post("/cases", fraudReport).Want(503)
}

const refundPath = "/cases/1/actions/refund"

func (fake *fakeServices) wantOneRefund(t *testing.T) {
	t.Helper()
	if n := fake.count(`POST /pay/transfers/tr_1/refund {"memo":"desk 1"}`); n != 1 {
		t.Errorf("the payment was refunded %d times, want 1", n)
	}
}

// TestActionRunsOnce has operators trigger the same action concurrently and repeatedly.
func TestActionRunsOnce(t *testing.T) {
	s, fake, _ := startWithCase(t)
	fake.afterWrite = func() { // runs while the first request is in flight
		fake.afterWrite = func() {}
		s.As("hana").Post(refundPath, nil).Want(409)
	}
	s.As("admin").Post(refundPath, nil).Want(200)
	s.As("admin").Post(refundPath, nil).Want(200)
	s.As("hana").Post(refundPath, nil).Want(200)
	fake.wantOneRefund(t)
	// listing_now is a read-only request, not an action.
	s.As("admin").Post("/cases/1/actions/listing_now", nil).Want(404)
	s.As("admin").Post("/cases/1/actions/disable_person", nil).Want(404)
}

// TestRejectedActionCanBeRetried checks that an action can be run again, even by another operator,
// after the other service has rejected it.
func TestRejectedActionCanBeRetried(t *testing.T) {
	s, fake, _ := startWithCase(t)
	fake.writeStatus = 409
	s.As("admin").Post(refundPath, nil).Want(409)
	fake.writeStatus = 0
	s.As("hana").Post(refundPath, nil).Want(200)
	fake.wantOneRefund(t)
}

// TestKilled stops the service after it has performed an action, but before it has recorded that.
// The same operator retries, and the action must take effect once.
func TestKilled(t *testing.T) {
	s, fake, settings := startWithCase(t)
	fake.afterWrite = func() { s.desk.db.Close() } // all later journal writes fail
	s.As("admin").Post(refundPath, nil).WantProblem(503, "closing")
	fake.afterWrite = func() {}
	s = start(t, settings)
	s.As("hana").Post(refundPath, nil).Want(409)
	s.As("admin").Post(refundPath, nil).Want(200)
	fake.wantOneRefund(t)
}

// TestKindFiles checks that an error in a kind's file includes the line number, and that edits take
// effect immediately. If a file becomes invalid, its previous version stays in use.
func TestKindFiles(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "club.json")
	const valid = `{
  "title": {"en": "Club", "ko": "모임"},
  "scope": "admin",
  "fields": [
    {"name": "what", "type": "choice", "title": {"en": "What?", "ko": "무엇?"}, "choices": [{"value": "a", "title": {"en": "A", "ko": "가"}}]},
    {"name": "text", "type": "text", "title": {"en": "Text", "ko": "글"},
     "when": {"what": ["a"]}}
  ],
  "columns": ["what"],
  "requests": [
    {"name": "go", "title": {"en": "Go", "ko": "가기"},
     "request": "POST /chat/rooms/{what}"}
  ]
}`
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// Each case replaces the text c.old in the valid file with c.new. The error must be the file's
	// name followed by c.want.
	for _, c := range []struct{ old, new, want string }{
		{`"scope": "admin",`, `"scope": "admin"`, ":4: " + syntaxError(`{"scope": "admin" "`)},
		{`"scope"`, `"scoop"`, `:3: "scoop" is not a known field`},
		{`"admin"`, `7`, `:3: "scope": want a string, got number`},
		{`"admin"`, `""`, `:3: scope: must name the scope that operators need, such as admin`},
		{`, "ko": "모임"`, ``, `:2: title: must have both "en" and "ko"`},
		{`"type": "text"`, `"type": "date"`,
			`:6: fields[1].type: unknown type "date"; use line, text, choice, listing, message, payment or person`},
		{`["a"]}`, `["b"]}`, `:7: fields[1].when.what: "b" is not a choice of field "what"`},
		{`{"what": [`, `{"who": [`, `:7: fields[1].when.who: there is no field "who" before this field`},
		{`"name": "text"`, `"name": "what"`, `:6: fields[1].name: the name "what" is already in use`},
		{`"name": "text"`, `"name": "Text"`,
			`:6: fields[1].name: "Text" is not a valid name; use 1 to 32 of a-z, 0-9 and _, starting with a letter`},
		{`["what"]`, `["who"]`, `:9: columns[0]: there is no field "who"`},
		{`{what}`, `{whom}`, `:12: requests[0].request: there is no field "whom"`},
		{`"name": "go",`, `"name": "go", "when": {"what.status": ["a"]},`,
			`:11: requests[0].when: "what.status" is not a value in a field's resource, such as payment.status`},
		{`POST /`, `SEND /`,
			`:12: requests[0].request: must be a method and a path, such as GET /pay/transfers/{payment}`},
	} {
		write(strings.Replace(valid, c.old, c.new, 1))
		if _, err := readKind(file); err == nil || err.Error() != file+c.want {
			t.Errorf("readKind with %s instead of %s = %v, want …%s", c.new, c.old, err, c.want)
		}
	}
	getenv := servetest.Env(vars, func(name string) string { return map[string]string{"KINDS": dir}[name] })
	if _, err := open(t.Context(), getenv, io.Discard); err == nil {
		t.Error("open succeeded with an invalid kind file")
	}

	utf16LE := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(valid)) {
		utf16LE = binary.LittleEndian.AppendUint16(utf16LE, unit)
	}
	for name, text := range map[string]string{
		"a byte order mark": "\ufeff" + valid, "UTF-16": string(utf16LE),
	} {
		write(text)
		if k, err := readKind(file); err != nil || k.Title.Ko != "모임" {
			t.Errorf("readKind with %s = %+v, %v, want the Korean title 모임", name, k, err)
		}
	}

	write("{\n\"title\": \"\xb8\xf0\xc0\xd3\"}") // 모임 in CP949
	want := file + `:2: the text at "\xb8\xf0\xc0\xd3"}" is not valid UTF-8; save the file as UTF-8`
	if _, err := readKind(file); err == nil || err.Error() != want {
		t.Errorf("readKind of a file in CP949 = %v, want %s", err, want)
	}

	write(valid)
	s := start(t, map[string]string{"DATA_DIR": t.TempDir(), "KINDS": dir})
	write(strings.Replace(valid, "Club", "Society", 1))
	s.As("admin").Get("/kinds").WantText("Society")
	write("{")
	s.As("admin").Get("/kinds").WantText("Society", "club.json:1: "+syntaxError("{"))
	s.Get("/kinds").WantText(`"problems":[]`) // only operators see the errors in the files
}

// syntaxError returns the message of encoding/json for invalid JSON.
func syntaxError(text string) string { return json.Unmarshal([]byte(text), new(any)).Error() }

// TestDailyReportLimit checks that the limit applies to a sliding window of 24 hours.
func TestDailyReportLimit(t *testing.T) {
	var deskState state
	at := time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)
	report := func(after time.Duration, text string) (*Case, error) {
		return deskState.apply(at.Add(after), change{
			Step: Step{Do: "report", By: "minji"}, PerDay: 2,
			Report: &Case{Report: Report{Values: map[string]string{"text": text}}},
		})
	}
	for i, c := range []struct {
		after    time.Duration
		accepted bool
	}{
		{after: 0, accepted: true},
		{after: time.Hour, accepted: true},
		{after: 2 * time.Hour, accepted: false}, // the limit is 2
		{after: 24*time.Hour - time.Nanosecond, accepted: false},
		{after: 24 * time.Hour, accepted: true}, // the first report no longer counts
		{after: 24*time.Hour + time.Nanosecond, accepted: false},
	} {
		if _, err := report(c.after, fmt.Sprint(i)); (err == nil) != c.accepted {
			t.Errorf("a report after %v returned %v, want accepted = %t", c.after, err, c.accepted)
		}
	}
}

// TestTakeOverUnfinishedAction checks that another operator can continue an unfinished action after
// a minute. An exclusive action cannot be taken over, because it could then run twice.
func TestTakeOverUnfinishedAction(t *testing.T) {
	at := time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		by        string
		after     time.Duration
		exclusive bool
		accepted  bool
	}{
		{by: "admin", after: 0, exclusive: true, accepted: true},
		{by: "hana", after: time.Minute - 1, exclusive: false, accepted: false},
		{by: "hana", after: time.Minute, exclusive: false, accepted: true},
		{by: "hana", after: time.Hour, exclusive: true, accepted: false},
	} {
		var deskState state
		deskState.apply(at, change{Step: Step{Do: "report", By: "minji"}, PerDay: 1, Report: &Case{}})
		deskState.apply(at, change{Step: Step{Do: "begin", By: "admin", Case: 1, Action: "hide"}})
		_, err := deskState.apply(at.Add(c.after),
			change{Step: Step{Do: "begin", By: c.by, Case: 1, Action: "hide"}, Exclusive: c.exclusive})
		if (err == nil) != c.accepted {
			t.Errorf("stepBegin by %s after %v with exclusive = %t returned %v, want accepted = %t",
				c.by, c.after, c.exclusive, err, c.accepted)
		}
	}
}

// Auth has lost the user with the ID junho, and u_1 now has that login.
func TestStoredIDIsNotALogin(t *testing.T) {
	s, fake, _ := startWithCase(t)
	set := func(path, resource string) {
		fake.mu.Lock()
		defer fake.mu.Unlock()
		fake.resources[path] = resource
	}
	set("/auth/users/junho", `{"sub":"u_1"}`)
	set("/pay/users/junho", `{"user":"u_1"}`)
	admin, hana := s.As("admin"), s.As("hana")
	admin.Post("/cases/1/actions/disable_seller", nil).WantProblem(404, "user-unknown")
	hana.Post("/cases", `{"kind":"fraud","values":{"reason":"elsewhere","person":"junho"}}`).Want(200)
	admin.Get("/cases/2").WantText(`"person":{"items":[]}`)
	admin.Post("/cases/2/actions/disable_person", nil).WantProblem(404, "user-unknown")

	// A typed username still works, and so does the ID once its user is back.
	hana.Post("/cases", `{"kind":"lost_account","values":{"login":"junho","contact":"x"}}`).Want(200)
	admin.Post("/cases/3/actions/enable", nil).Want(200)
	set("/auth/users/junho", `{"sub":"junho"}`)
	admin.Post("/cases/1/actions/disable_seller", nil).Want(200)
}
