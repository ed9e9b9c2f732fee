// This file is the demo's back end. Replace it and index.html with your own product.
//
// Only the administrator can write a listing or deposit money. A route of your product therefore
// decides what its user may do, and then calls a service as the administrator.

package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

//go:embed index.html
var page []byte

// borders has three invented neighborhoods. The places in index.html are inside them.
const borders = `{"type": "FeatureCollection", "features": [
  {"type": "Feature", "id": "riverside", "properties": {"name": "Riverside"},
   "geometry": {"type": "Polygon", "coordinates":
     [[[126.90, 37.54], [126.94, 37.54], [126.94, 37.56], [126.90, 37.56], [126.90, 37.54]]]}},
  {"type": "Feature", "id": "old-town", "properties": {"name": "Old Town"},
   "geometry": {"type": "Polygon", "coordinates":
     [[[126.90, 37.56], [126.92, 37.56], [126.92, 37.58], [126.90, 37.58], [126.90, 37.56]]]}},
  {"type": "Feature", "id": "pine-hill", "properties": {"name": "Pine Hill"},
   "geometry": {"type": "Polygon", "coordinates":
     [[[126.92, 37.56], [126.94, 37.56], [126.94, 37.58], [126.92, 37.58], [126.92, 37.56]]]}}]}`

// addDemo adds the demo's routes and the account with the play money. It uploads the borders, unless
// you have uploaded your own.
func (g *gateway) addDemo(mux *http.ServeMux) error {
	servePage := func(w http.ResponseWriter, _ *http.Request) { w.Write(page) }
	mux.HandleFunc("GET /{$}", g.onlyLocal(servePage))
	mux.HandleFunc("POST /demo/wallet", g.onlyLocal(g.withUser(g.fillWallet)))
	mux.HandleFunc("PUT /demo/listings/{key}", g.onlyLocal(g.withUser(g.putListing)))

	err := g.callAsAdmin(g.running, "geo", "GET /lookup?lon=0&lat=0", "", "")
	if hasCode(err, "no-dataset") {
		const upload = "POST /datasets?id=id&name=name&activate=true&force=true"
		err = g.callAsAdmin(g.running, "geo", upload, "", borders)
	}
	if err != nil {
		return err
	}
	const account = `{"id": "play-money", "currency": "KRW", "kind": "asset"}`
	return g.openAccount(g.running, "play-money", account)
}

// openAccount also succeeds if the account's user or an earlier administrator has opened it.
func (g *gateway) openAccount(ctx context.Context, key, account string) error {
	err := g.callAsAdmin(ctx, "pay", "POST /accounts", key, account)
	if hasCode(err, "account-exists") {
		return nil
	}
	return err
}

// fillWallet opens the user's wallet, and deposits play money. The idempotency key depends only on
// the user, so a repeated request pays nothing, unless you change ADMIN.
func (g *gateway) fillWallet(w http.ResponseWriter, r *http.Request, user string) {
	// A user's ID has no character that JSON escapes.
	wallet := fmt.Sprintf(`{"user": "%s", "currency": "KRW"}`, user)
	deposit := fmt.Sprintf(`{"from": "play-money", "to": "acct_%s:KRW",
		"amount": {"amount": "100000", "currency": "KRW"}}`, user)
	err := g.openAccount(r.Context(), "demo-wallet:"+user, wallet)
	if err == nil {
		err = g.callAsAdmin(r.Context(), "pay", "POST /transfers", "demo-deposit:"+user, deposit)
	}
	if err != nil {
		g.reject(w, r, err)
		return
	}
	w.WriteHeader(204)
}

var listingKey = regexp.MustCompile(`^[\w-]{1,40}$`)

// putListing stores a listing with the ID USER:KEY, so users can replace only their own listings.
func (g *gateway) putListing(w http.ResponseWriter, r *http.Request, user string) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 4<<10))
	if err != nil || !listingKey.MatchString(r.PathValue("key")) {
		detail := "send at most 4 KiB, and a key that matches " + listingKey.String()
		g.reject(w, r, problem{400, "request-invalid", detail})
		return
	}
	route := "PUT /documents/" + user + ":" + r.PathValue("key")
	if err := g.callAsAdmin(r.Context(), "search", route, "", string(body)); err != nil {
		g.reject(w, r, err)
		return
	}
	w.WriteHeader(204)
}

// callAsAdmin sends JSON to a service. The key is the Idempotency-Key, or empty.
func (g *gateway) callAsAdmin(ctx context.Context, service, route, key, body string) error {
	header := http.Header{"X-User": {g.admin}, "Content-Type": {"application/json"}}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	_, err := g.call(ctx, service, route, header, strings.NewReader(body))
	return err
}

func hasCode(err error, code string) bool {
	p, _ := errors.AsType[problem](err)
	return p.Code == code
}

var forwardingHeader = regexp.MustCompile(`^(Forwarded|Via|X-Forwarded-.*|X-Real-Ip)$`)

// onlyLocal rejects a request that shows signs of a proxy, a tunnel or DNS rebinding. It cannot
// notice a proxy that rewrites Host and adds no header, which is what nginx does by default.
func (g *gateway) onlyLocal(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		address := url.URL{Host: r.Host}
		isDirect := isLocal(address.Hostname())
		for name := range r.Header {
			isDirect = isDirect && !forwardingHeader.MatchString(name)
		}
		if !isDirect {
			g.reject(w, r, problem{421, "host-not-loopback", "open the demo at localhost, without a proxy"})
			return
		}
		handle(w, r)
	}
}
