package main

import (
	"io/fs"
	"net/url"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// The test starts from the journals of releases 0.1.0 and 0.2.0, in which junho has asked "Why?".
func TestDeletedUserIsErased(t *testing.T) {
	for _, release := range []string{"33e86fe", "69627d4"} {
		auth, dir := servetest.NewAuth(t), servetest.Stored(t, "testdata/"+release+".tar.gz")
		settings := map[string]string{
			"DATA_DIR": dir, "GATEWAY_URL": newFakeServices(t).URL,
			"AUTH_URL": auth.URL, "CLIENT_ID": "desk", "CLIENT_SECRET": "secret",
		}
		s := start(t, settings)
		s.AwaitReady()
		minji, admin := s.Bearer(auth.Token("minji")), s.Bearer(auth.Token("admin", "admin"))
		const harassment = `{"kind":"harassment","values":{"message":"r1/m2","reason":"spam","text":"Help me"}}`
		const decide = `{"do":"decide","note":"Muted."}`
		minji.Post("/cases", harassment).WantText(`"id":3`)
		admin.Post("/cases/3/steps", decide).WantText("nobody asked")
		minji.Post("/cases", harassment).WantText(`"id":4`)
		s.Post("/cases", `{"kind":"lost_account","values":{"login":"junho","contact":"010-5555"}}`).Want(200)
		admin.Get("/cases/2").WantText("Why?")

		auth.SetStatus("junho", people.Deleted)
		testwait.Eventually(t, "the question is erased", func() bool {
			return strings.Contains(admin.Get("/cases/2").Body, `"values":{}`)
		})
		s.desk.db.Close()
		s = start(t, settings)
		s.AwaitReady()
		admin = s.Bearer(auth.Token("admin", "admin"))
		admin.Get("/cases/4").WantText("nobody asked") // the evidence of an open case
		admin.Post("/cases/4/steps", decide).WantText(`"copies":{}`)
		s.desk.db.Close()

		stored := ""
		fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
			data, _ := fs.ReadFile(os.DirFS(dir), name) // empty for a directory
			stored += string(data)
			return nil
		})
		for text, want := range map[string]bool{
			"Help me": true, "Why?": false, "nobody asked": false, "010-5555": false,
		} {
			if got := strings.Contains(stored, text); got != want {
				t.Errorf("%s: the files contain %q: %t, want %t", release, text, got, want)
			}
		}
	}
}

// TestStoredErasure opens the data of release 0.5.0, which has format 2. Hana's question was decided,
// minji reported one of hana's messages, and hana was deleted. All that is in the snapshot. The log
// repeats it with bora, and has a second decision that was rejected.
func TestStoredErasure(t *testing.T) {
	s := start(t, map[string]string{
		"DATA_DIR":    servetest.Stored(t, "testdata/c12b911c.tar.gz"),
		"GATEWAY_URL": newFakeServices(t).URL,
	})
	s.desk.db.ReadLocal(func(s *state) {
		if want := "29-1798671804000"; s.Position != want || len(s.Cases) != 4 || len(s.Trail) != 6 {
			t.Errorf("the state has the position %q, %d cases and %d steps; want %q, 4 and 6",
				s.Position, len(s.Cases), len(s.Trail), want)
		}
	})
	admin := s.As("admin")
	for _, want := range []struct{ user, question, at, report, message string }{
		{"hana", "/cases/1", "2026-12-30T23:03:17.753166175Z", "/cases/2", "m1"},
		{"bora", "/cases/3", "2026-12-30T23:03:23.782428605Z", "/cases/4", "m2"},
	} {
		admin.Get(want.question).WantText(
			`"kind":"question","by":"`+want.user+`","at":"`+want.at+`","values":{}`,
			`"state":"decided","operator":"admin","decision":"Because."`,
			`"do":"report"`, `"do":"decide","note":"Because."`)
		admin.Get(want.report).WantText(`"kind":"harassment","by":"minji"`,
			`"values":{"message":"r1/`+want.message+`","reason":"spam","text":"Help me"},"state":"open"`,
			`"from":"`+want.user+`","text":"nobody asked you"`)
		// The decision erases the evidence only if the desk still knows that the user is deleted.
		admin.Post(want.report+"/steps", `{"do":"decide","note":"Muted."}`).WantText(`"copies":{}`)
	}
}

// A decision keeps an anonymous report if its login is an ID, because a deletion then erases it.
func TestDecisionErasesAnonymousReport(t *testing.T) {
	auth := servetest.NewAuth(t) // it knows no logins
	for authURL, want := range map[string]string{"": "010-5555", auth.URL: `"values":{}`} {
		settings := map[string]string{"DATA_DIR": t.TempDir(), "AUTH_URL": authURL}
		settings["GATEWAY_URL"] = newFakeServices(t).URL
		open := func() (testDesk, servetest.Client) {
			s := start(t, settings)
			s.AwaitReady()
			if authURL == "" {
				return s, s.As("admin")
			}
			return s, s.Bearer(auth.Token("admin", "admin"))
		}
		s, admin := open()
		s.Post("/cases", `{"kind":"lost_account","values":{"login":"junho","contact":"010-5555"}}`).Want(200)
		s.Post("/cases", `{"kind":"lost_account","values":{"login":"junho","contact":"010-6666"}}`).Want(200)
		admin.Post("/cases/1/steps", `{"do":"decide","note":"Sent."}`).Want(200)
		s.desk.db.Close()
		_, admin = open()
		admin.Get("/cases/1").WantText(want)
		admin.Get("/cases/2").WantText("010-6666")
	}
}

func TestDecidedCaseNamesTheAccount(t *testing.T) {
	fake := newFakeServices(t)
	giveLoginTo := func(id string) {
		fake.mu.Lock()
		defer fake.mu.Unlock()
		fake.resources["/people?ids=hana"] = `{"items":[]}`
		fake.resources["/people?login=hana"] = `{"items":[{"id":"` + id + `"}]}`
	}
	fake.resources["/people?login=010-5555"] = `{"items":[]}` // a private login
	fake.resources["/auth/users/@010-5555"] = `{"sub":"u_3"}`
	settings := map[string]string{"DATA_DIR": t.TempDir(), "GATEWAY_URL": fake.URL}
	s := start(t, settings)
	authURL := &url.URL{Scheme: "http", Host: fake.Listener.Addr().String()}
	s.desk.names.People = people.NewClient(authURL, &s.desk.client)
	admin := s.As("admin")
	report := func(login string) {
		s.Post("/cases", `{"kind":"lost_account","values":{"login":"`+login+`","contact":"x"}}`).Want(200)
	}
	const decide = `{"do":"decide","note":"Sent."}`
	const first = `"copies":{"@u_1":{"login":"hana","user":"u_1"}}`
	const second = `"copies":{"@u_2":{"login":"hana","user":"u_2"}}`

	giveLoginTo("u_1")
	report("hana")
	admin.Post("/cases/1/actions/code", `{}`).Want(200)
	giveLoginTo("u_2")
	admin.Post("/cases/1/steps", decide).WantText(`"values":{}`, first)
	admin.Post("/cases/1/actions/enable", `{}`).WantProblem(404, "action-unknown")
	admin.Get("/cases?about=u_1").WantText(`"id":1`)
	admin.Get("/cases?about=hana").WantText(`"items":[]`)
	report("hana")
	admin.Post("/cases/2/steps", decide).WantText(`"values":{}`, second)
	admin.Get("/cases?about=hana").WantText(`"id":2`)
	report("010-5555")
	admin.Post("/cases/3/steps", decide).WantText(`"values":{}`, `{"login":"","user":"u_3"}`)

	s.desk.db.Close()
	s = start(t, settings)
	if _, err := s.desk.db.Propose(t.Context(), change{Erase: "u_1"}); err != nil {
		t.Fatal(err)
	}
	s.As("admin").Get("/cases/1").WantText(`"copies":{}`)
	s.As("admin").Get("/cases/2").WantText(second)
}

func TestDecisionErasesNothingWhileAuthIsDown(t *testing.T) {
	s := start(t, map[string]string{"DATA_DIR": t.TempDir()})
	s.desk.names.People = people.NewClient(&url.URL{Scheme: "http", Host: servetest.Nobody(t)}, &s.desk.client)
	s.Post("/cases", `{"kind":"lost_account","values":{"login":"junho","contact":"010-5555"}}`).Want(200)
	s.As("admin").Post("/cases/1/steps", `{"do":"decide","note":"Sent."}`).Want(200).WantText("010-5555")
}

func TestOwnerOf(t *testing.T) {
	for _, resource := range []string{
		`{"seller":"junho"}`, `{"fields":{"seller":"junho","from":"market"}}`, `{"from":"junho"}`,
		`{"user":"junho"}`, `{"items":[{"seller":"junho"}]}`,
	} {
		if got := ownerOf([]byte(resource)); got != "junho" {
			t.Errorf("ownerOf(%s) = %q, want junho", resource, got)
		}
	}
}
