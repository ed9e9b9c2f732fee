package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

// Auth has lost the seller with the ID junho, and u_1 now has that login.
func TestLostSellerKeepsTheirID(t *testing.T) {
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var found []people.Person
		if r.FormValue("login") == "junho" {
			found = append(found, people.Person{ID: "u_1"})
		}
		serve.List(w, found, "")
	}))
	t.Cleanup(auth.Close)
	p := start(t, t.TempDir(), newStubs(t).URL, nil)
	client := &http.Client{Transport: patientTransport{auth.Client().Transport}}
	p.market.people = people.NewClient(&url.URL{Scheme: "http", Host: auth.Listener.Addr().String()}, client)
	create(p.As("junho"), bicycle)
	create(p.As("u_1"), bicycle)
	minji := p.As("minji")
	_, path := create(minji, bicycle)

	minji.Get("/listings?seller=junho").WantText(`"seller":"junho"`)
	minji.Get("/listings?seller=@junho").WantText(`"seller":"u_1"`)
	minji.Put(path+"/reservation", `{"buyer":"junho"}`).WantProblem(404, "user-unknown").WantText("@junho")
	minji.Put(path+"/reservation", `{"buyer":"@junho"}`).Want(200).WantText(`"buyer":"u_1"`)
}

// A patientTransport ignores the short deadline of a user lookup, because the machine may be busy.
type patientTransport struct{ next http.RoundTripper }

func (p patientTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return p.next.RoundTrip(r.WithContext(context.WithoutCancel(r.Context())))
}
