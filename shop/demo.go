// This file turns the shop into a demo, with play money, invented borders and sample listings.

package shop

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net"
	"net/http"
	"net/url"

	"dongne/internal/serve"
)

// borders has three invented neighborhoods. The places in page/index.html are inside them.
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

// No one can sign up as sampleSeller, so no user gets the samples' messages and money.
const sampleSeller = "_sample"

// A sample's ID contains its index, so add new ones at the end.
var samples = []struct {
	title, body string
	price       int
}{
	{"Rice cooker", "", 25_000},
	{"Oak bookshelf", "", 15_000},
	{"Desk lamp", "", 8_000},
	{"City bike", "Seven gears, and new tires.", 30_000},
	{"전기자전거", "배터리는 작년에 교체했어요.", 90_000},
	{"동화책 20권", "", 10_000},
}

// addDemo serves the shop's routes to this machine only, and fills each wallet. It uploads the
// borders, unless you have uploaded your own.
func (s *shop) addDemo(ctx context.Context, mux *http.ServeMux) error {
	routes := s.userRoutes()
	routes["POST /shop/wallet"] = func(w http.ResponseWriter, r *http.Request, user string) error {
		if err := s.depositPlayMoney(r.Context(), user); err != nil {
			return err
		}
		return s.postWallet(w, r, user)
	}
	routes["POST /demo/samples"] = s.postSamples
	for pattern, handle := range routes {
		mux.Handle(pattern, onlyLoopback(s.gateway.WithUser(handle)))
	}
	html := bytes.Replace(indexHTML, []byte("<html"), []byte("<html data-demo"), 1)
	mux.Handle("GET /{$}", onlyLoopback(pageHandler(html)))

	err := s.callAs(ctx, s.admin, "geo", "GET /lookup?lon=0&lat=0", "", "", nil)
	if hasCode(err, "no-dataset") {
		return s.callAs(ctx, s.admin, "geo", "POST /datasets?id=id&name=name", "", borders, nil)
	}
	return err
}

// depositPlayMoney pays once for each user.
func (s *shop) depositPlayMoney(ctx context.Context, user string) error {
	if err := s.gateway.CheckOn("pay"); err != nil {
		return err
	}
	if err := s.openWallet(ctx, user); err != nil {
		return err
	}
	body := fmt.Sprintf(transferJSON, s.cash, walletOf(user), 100_000)
	return s.callAs(ctx, s.admin, "pay", "POST /transfers", "demo-deposit:"+user, body, nil)
}

// postSamples lists the samples in a region, except for those that are listed there or sold.
func (s *shop) postSamples(w http.ResponseWriter, r *http.Request, _ string) error {
	ctx := r.Context()
	var place struct{ Region string }
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	if err := serve.DecodeStrictly(body, &place); err != nil {
		return invalidRequest(`%.200v; send a body like {"region":"riverside"}`, err)
	}
	if err := s.gateway.CheckOn("search"); err != nil {
		return err
	}
	if err := s.checkRegion(ctx, place.Region); err != nil {
		return err
	}

	regionKey := crc32.ChecksumIEEE([]byte(place.Region)) // A region's ID may not be a valid key.
	for i, sample := range samples {
		listing, _ := json.Marshal(map[string]any{ // Strings and integers cannot fail.
			"title": sample.title, "body": sample.body, "price": sample.price, "region": place.Region,
		})
		id := fmt.Sprintf("%s:%x-%d", sampleSeller, regionKey, i)
		if err := s.addSample(ctx, id, string(listing)); err != nil {
			return err
		}
	}
	return serve.NoContent(w, nil)
}

func (s *shop) addSample(ctx context.Context, id, listing string) error {
	unlock, err := s.lockListing(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	if s.sales.last(id).State == saleSold {
		return nil
	}
	err = s.callAs(ctx, s.admin, "search", "GET /documents/"+id, "", "", nil)
	if hasCode(err, "unknown") {
		return s.callAs(ctx, s.admin, "search", "PUT /documents/"+id, "", listing, nil)
	}
	return err
}

// onlyLoopback rejects a request for another Host, which a website sends after DNS rebinding.
func onlyLoopback(handle serve.HandlerFunc) serve.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !IsLoopback(r.Host) {
			return serve.Errorf(421, "host-not-loopback", "use localhost, without a proxy")
		}
		return handle(w, r)
	}
}

// IsLoopback reports whether a host with an optional port names this machine.
func IsLoopback(address string) bool {
	host := (&url.URL{Host: address}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
