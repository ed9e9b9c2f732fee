package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/internal/serve"
)

const (
	maxTitleRunes = 60
	maxTextRunes  = 4000
	maxPhotos     = 10
	maxPrice      = 1_000_000_000
	maxListItems  = 100 // listings in one response
	currency      = "KRW"
)

var (
	// photoPattern matches a path in the photos service, or a picture that the page draws. A photo
	// on another host would let that host track who views it.
	photoPattern = regexp.MustCompile(
		`^(/photos/[A-Za-z0-9_/-]{1,100}|drawn:[a-z]{1,16}/[0-9]{1,3})$`)
	categoryPattern = regexp.MustCompile(`^[a-z]{1,16}$`)
)

// A handler returns the response to an authenticated user's request.
type handler func(r *http.Request, user string) (any, error)

// route returns a serve.Handler that authenticates the caller, catches up with the journal, and
// sends the result of handle as JSON.
func (m *market) route(handle handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := serve.User(r)
		if err != nil {
			return err
		}
		if err := m.log.Fresh(r.Context()); err != nil { // another process may have written
			return err
		}
		response, err := handle(r, user)
		if err != nil {
			return err
		}
		return serve.JSON(w, http.StatusOK, response)
	}
}

// propose appends a change to the journal and returns the changed listing. It fails if the write
// fails or apply rejects the change.
func (m *market) propose(ctx context.Context, c change) (*Listing, error) {
	applied, err := m.log.Propose(ctx, c)
	return applied.listing, cmp.Or(err, applied.err)
}

// findListing returns a listing as user may see it, or errListingUnknown.
func (m *market) findListing(id, user string) (*Listing, error) {
	var l *Listing
	m.log.Read(func() { l = m.state.listings[id].viewFor(user) })
	if l == nil {
		return nil, errListingUnknown
	}
	return l, nil
}

// createListing creates a listing. A request with the same user and idempotency key gets the same
// ID, so a retry returns the existing listing.
func (m *market) createListing(r *http.Request, user string) (any, error) {
	offer, region, err := m.readOffer(r)
	if err != nil {
		return nil, err
	}
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return nil, err
	}
	// The seller needs an account to be paid. If pay is down, their next listing opens it.
	_ = m.openAccount(r, user)

	hash := sha256.Sum256([]byte(user + "\n" + cmp.Or(key, rand.Text())))
	id := fmt.Sprintf("%x", hash[:8])
	c := change{Do: opCreate, ID: id, By: user, Offer: offer, Region: region}
	return m.propose(r.Context(), c)
}

// editListing replaces the offer of one of the user's listings.
func (m *market) editListing(r *http.Request, user string) (any, error) {
	offer, region, err := m.readOffer(r)
	if err != nil {
		return nil, err
	}
	c := change{Do: opEdit, ID: r.PathValue("id"), By: user, Offer: offer, Region: region}
	return m.propose(r.Context(), c)
}

// bumpListing moves one of the user's listings to the top of the newest listings.
func (m *market) bumpListing(r *http.Request, user string) (any, error) {
	return m.propose(r.Context(), change{Do: opBump, ID: r.PathValue("id"), By: user})
}

// deleteListing deletes one of the user's listings. An operator may delete any listing.
func (m *market) deleteListing(r *http.Request, user string) (any, error) {
	caller, _ := serve.Caller(r) // route has already authenticated the caller
	// In development mode there are no claims, and no caller is an operator.
	operator := caller.Claims != nil && caller.May(serve.AdminScope)
	c := change{Do: opDelete, ID: r.PathValue("id"), By: user, Operator: operator}
	return m.propose(r.Context(), c)
}

// readOffer decodes and validates the offer in the request body, and looks up its neighborhood.
func (m *market) readOffer(r *http.Request) (*Offer, *region, error) {
	var offer Offer
	if err := serve.Decode(r, &offer); err != nil {
		return nil, nil, err
	}
	offer.normalize()
	if err := offer.validate(); err != nil {
		return nil, nil, err
	}

	var found struct{ Regions []region }
	const lookup = "/geo/lookup?lon=%v&lat=%v&near_m=500&layers=neighbourhood"
	if err := m.services.get(r, fmt.Sprintf(lookup, offer.Lon, offer.Lat), &found); err != nil {
		// Users can sell while geo is down or has no data. Search looks up the region later.
		return &offer, &region{}, nil
	}
	if len(found.Regions) == 0 {
		return nil, nil, serve.Problem(http.StatusBadRequest, "place-unknown",
			"there is no neighborhood near lon %v, lat %v", offer.Lon, offer.Lat)
	}
	return &offer, &found.Regions[0], nil
}

// normalize trims the title and the text, fills in defaults, and rounds the location.
func (o *Offer) normalize() {
	o.Title = strings.TrimSpace(o.Title)
	o.Text = strings.TrimSpace(o.Text)
	o.Status = cmp.Or(o.Status, onSale)
	o.Photos = append([]string{}, o.Photos...) // encodes as [] instead of null
	// The location is stored only to about 100 m, so repeated searches cannot reveal more.
	o.Lon = math.Round(o.Lon*1000) / 1000
	o.Lat = math.Round(o.Lat*1000) / 1000
}

// validate returns a problem that describes the first invalid field, or nil.
func (o *Offer) validate() error {
	invalid := func(format string, args ...any) error {
		return serve.Problem(http.StatusBadRequest, "offer-invalid", format, args...)
	}
	titleRunes, textRunes := utf8.RuneCountInString(o.Title), utf8.RuneCountInString(o.Text)
	switch {
	case titleRunes == 0 || titleRunes > maxTitleRunes:
		return invalid("title: must have 1 to %d characters, got %d", maxTitleRunes, titleRunes)
	case strings.ContainsFunc(o.Title, unicode.IsControl):
		return invalid("title: must not contain control characters")
	case textRunes > maxTextRunes:
		return invalid("text: must have at most %d characters, got %d", maxTextRunes, textRunes)
	case strings.ContainsFunc(strings.ReplaceAll(o.Text, "\n", ""), unicode.IsControl):
		return invalid("text: must not contain control characters other than newlines")
	case o.Price < 0 || o.Price > maxPrice:
		return invalid("price: must be from 0 to %d, got %d", maxPrice, o.Price)
	case math.Abs(o.Lon) > 180:
		return invalid("lon: must be from -180 to 180 degrees, got %v", o.Lon)
	case math.Abs(o.Lat) > 90:
		return invalid("lat: must be from -90 to 90 degrees, got %v", o.Lat)
	case !categoryPattern.MatchString(o.Category):
		return invalid("category: must be 1 to 16 letters a-z, got %.40q", o.Category)
	case !slices.Contains([]string{onSale, reserved, sold, hidden}, o.Status):
		return invalid("status: must be on_sale, reserved, sold or hidden, got %.40q", o.Status)
	case len(o.Photos) > maxPhotos:
		return invalid("photos: must have at most %d items, got %d", maxPhotos, len(o.Photos))
	}
	for _, photo := range o.Photos {
		if !photoPattern.MatchString(photo) {
			return invalid("photos: must be paths such as /photos/photos/ID, got %.120q", photo)
		}
	}
	return nil
}

// getListing returns a listing. If the user is the seller or the buyer in an unfinished purchase,
// it first reconciles the purchase with pay.
func (m *market) getListing(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if l.Purchase == nil || l.Status == sold {
		return l, nil
	}
	return m.reconcilePurchase(r, l)
}

// A listResponse is the response to GET /listings.
type listResponse struct {
	Items     []*Listing `json:"items"`
	Next      string     `json:"next,omitempty"`
	Corrected bool       `json:"corrected,omitempty"` // only similar words were found
}

// listListings returns the user's own listings or purchases, or a seller's listings, from the
// market's state. It passes any other query to the search service.
func (m *market) listListings(r *http.Request, user string) (any, error) {
	query, err := serve.Parameters(r,
		[]string{"mine", "bought", "seller", "q", "category", "lon", "lat", "km", "sort", "cursor"})
	if err != nil {
		return nil, err
	}
	mine, bought, seller := query.Has("mine"), query.Has("bought"), query.Get("seller")
	if !mine && !bought && seller == "" {
		return m.searchListings(r, user, query)
	}
	matches := func(l *Listing) bool {
		isBuyer := l.Purchase != nil && l.Purchase.Buyer == user
		return mine && l.Seller == user || bought && isBuyer || l.Seller == seller
	}
	var found []*Listing
	m.log.Read(func() { found = m.state.list(user, matches) })
	return listResponse{Items: found[:min(len(found), maxListItems)]}, nil
}

// searchListings queries the search service and returns the current state of each result. The
// index may lag behind, so it drops listings that have since been sold, hidden or deleted.
func (m *market) searchListings(r *http.Request, user string, query url.Values) (any, error) {
	filter := "fields.from:market"
	if category := query.Get("category"); category != "" {
		if !categoryPattern.MatchString(category) {
			return nil, serve.Invalid("category", "must be 1 to 16 letters a-z, got %.40q", category)
		}
		filter += " category:" + category
	}
	query.Del("category")
	query.Set("filter", filter)

	var found struct {
		Items     []struct{ Document struct{ ID string } }
		Next      string
		Corrected bool
	}
	if err := m.services.get(r, "/search/search?"+query.Encode(), &found); err != nil {
		return nil, err
	}
	response := listResponse{Items: []*Listing{}, Next: found.Next, Corrected: found.Corrected}
	for _, item := range found.Items {
		l, err := m.findListing(item.Document.ID, user)
		if err == nil && l.searchable() {
			response.Items = append(response.Items, l)
		}
	}
	return response, nil
}

// openRoom opens the chat room of the user and the seller, and records it so that it gets notices.
func (m *market) openRoom(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	var room struct{ ID string }
	item := map[string]string{"id": l.ID, "title": l.Title}
	body := map[string]any{"kind": "direct", "members": []string{l.Seller}, "item": item}
	if err := m.services.post(r, "/chat/rooms", "", body, &room); err != nil {
		return nil, err
	}
	_, err = m.propose(r.Context(), change{Do: opAddRoom, ID: l.ID, By: user, Room: room.ID})
	return map[string]string{"id": room.ID}, err
}
