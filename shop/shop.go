// Package shop is the product, so change it and the files in page to make the shop your own.
//
// The invariant is that a listing is sold once, exactly as the buyer saw it. No transaction
// spans search and pay, so every change of a listing holds its lock, and a sale has four steps:
//
//  1. journal  anna:k1 is being sold to bo, who is to pay 30000 with the new idempotency key K
//  2. pay      make the transfers in that record: 30000 from bo to anna, with the key K
//  3. search   delete anna:k1
//  4. journal  anna:k1 is sold
//
// If pay rejects the transfer, the sale is canceled. After a crash or any other failure, it stays
// open, and steps 2 to 4 are repeated every few seconds, and before anyone else gets the listing.
// K makes that safe. Users cannot interfere, because they never see K, and cannot write to search.
//
// Start reading at sell and lockListing, and add your own routes to userRoutes.
package shop

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"dongne/internal/gateway"
	"dongne/internal/serve"
)

const (
	maxBodyBytes = 4 << 10
	sellerQuota  = "1048576" // bytes of one user's listings; search needs up to 100 times that memory
	maxSales     = 200       // in the response to GET /shop/sales
	currency     = "KRW"     // also in page/money.js
	transferJSON = `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"` + currency + `"}}`

	saleOpen     = "open"
	saleSold     = "sold"
	saleCanceled = "canceled"
)

// A listing's ID is SELLER:KEY. This pattern is a security check, because IDs are put into paths.
var listingID = regexp.MustCompile(`^[a-z0-9._-]{1,64}:[\w-]{1,40}$`)

var errSold = serve.Errorf(409, "listing-sold", "this listing is sold")

// A sale is a record in the journal.
type sale struct {
	Listing, Seller, Buyer string
	Price                  int64
	Key                    string // Never send it to a client.
	State                  string
	Rejection              serve.Problem `json:",omitzero"` // why pay canceled it

	// Sales that an older version stored lack these.
	Title     string          `json:",omitzero"`
	Time      time.Time       `json:",omitzero"`
	Transfers []transfer      `json:",omitzero"`
	Document  json.RawMessage `json:",omitzero"` // the entire listing, as the buyer saw it
}

// A transfer is one payment of a sale. Two transfers from the same user need different keys.
type transfer struct {
	From, To string
	Amount   int64
	Key      string
}

// transfers returns the payments of a sale, the buyer's first. They are stored with it, so an open
// sale finishes with them even if you have changed this function.
func (s sale) transfers() []transfer {
	if s.Transfers != nil {
		return s.Transfers
	}
	return []transfer{{s.Buyer, s.Seller, s.Price, s.Key}}
}

type shop struct {
	gateway *gateway.Gateway
	admin   string
	cash    string // the account from which deposits come
	log     *slog.Logger

	locks   serve.Semaphores[string] // by listing; see lockListing
	wallets sync.Map                 // has the users whose wallet is known to exist
	sales   sales
}

// userRoutes lists the routes that need a login.
func (s *shop) userRoutes() map[string]serve.UserHandler {
	return map[string]serve.UserHandler{
		"POST /geo/datasets":          s.postBorders,
		"GET /shop/me":                s.getMe,
		"POST /shop/wallet":           s.postWallet,
		"PUT /shop/listings/{key}":    s.changeListing,
		"DELETE /shop/listings/{key}": s.changeListing,
		"POST /shop/rooms":            s.postRoom,
		"GET /shop/rooms":             s.getTopics,
		"POST /shop/purchases":        s.postPurchase,
		"GET /shop/sales":             s.getSales,
	}
}

// getMe tells the page whether to show the administrator's forms.
func (s *shop) getMe(w http.ResponseWriter, _ *http.Request, user string) error {
	if user != s.admin {
		return serve.WriteJSON(w, 200, map[string]any{"is_admin": false})
	}
	return serve.WriteJSON(w, 200, map[string]any{"is_admin": true, "cash_account": s.cash})
}

func (s *shop) postWallet(w http.ResponseWriter, r *http.Request, user string) error {
	if err := s.gateway.CheckOn("pay"); err != nil {
		return err
	}
	return serve.NoContent(w, s.openWallet(r.Context(), user))
}

// changeListing passes a PUT or DELETE of the user's own listing to search, unless it is sold.
func (s *shop) changeListing(w http.ResponseWriter, r *http.Request, user string) error {
	ctx := r.Context()
	id := user + ":" + r.PathValue("key")
	if !listingID.MatchString(id) {
		return invalidRequest(`the key %.50q must match [\w-]{1,40}`, r.PathValue("key"))
	}
	body, err := s.readListing(w, r)
	if err != nil {
		return err
	}

	unlock, err := s.lockListing(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	if s.sales.last(id).State == saleSold {
		return errSold
	}
	if err := s.gateway.CheckOn("search"); err != nil {
		return err
	}
	route := "DELETE /documents/" + id
	if r.Method == "PUT" {
		route = "PUT /documents/" + id + "?quota=" + sellerQuota
	}
	return serve.NoContent(w, s.callAs(ctx, s.admin, "search", route, "", string(body), nil))
}

// readListing returns the body of a PUT, unless its description is too long or its region does not
// exist. It adds the region if that is missing and geo has no borders. Search checks the rest.
func (s *shop) readListing(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	// JSON can take six bytes to write one, and the other fields need some space too.
	body, err := readBodyUpTo(w, r, 8*maxBodyBytes)
	if err != nil || r.Method != "PUT" {
		return body, err
	}
	var listing struct{ Body, Region string }
	if err := json.Unmarshal(body, &listing); err != nil {
		return body, nil // Search rejects it, and names the cause.
	}
	if len(listing.Body) > maxBodyBytes {
		const format = "the field body has %d bytes, but the limit is %d"
		return nil, invalidRequest(format, len(listing.Body), maxBodyBytes)
	}
	if err := s.checkRegion(r.Context(), listing.Region); err != nil || listing.Region != "" {
		return body, err
	}
	return withRegionEverywhere(body)
}

// withRegionEverywhere sets the region that the page uses without borders; see page/place.js.
func withRegionEverywhere(body []byte) ([]byte, error) {
	var listing struct {
		Region string
		Others json.RawMessage `json:",embed"` // stay as they are, so that search can check them
	}
	if err := serve.DecodeStrictly(body, &listing); err != nil {
		return body, nil // Search rejects it, and names the cause.
	}
	listing.Region = "everywhere"
	return json.Marshal(listing)
}

// checkRegion fails if geo has borders, but not this region, because no neighbor would find a
// listing there. It asks for the page that starts at the ID, because a path cannot have every ID.
func (s *shop) checkRegion(ctx context.Context, id string) error {
	var page struct{ Items []struct{ ID string } }
	route := "GET /regions?limit=1&cursor=" + url.QueryEscape(id)
	err := s.callAs(ctx, s.admin, "geo", route, "", "", &page)
	switch {
	case hasCode(err, "no-dataset"):
		return nil
	case err == nil && (len(page.Items) == 0 || page.Items[0].ID != id):
		return serve.Errorf(400, "region-unknown",
			"the region %.100q does not exist; send an ID from GET /geo/lookup or /geo/regions", id)
	}
	return err
}

// A purchaseOrder has what the buyer saw. The version covers the entire listing.
type purchaseOrder struct {
	Listing        string
	Price          int64
	Title, Version *string // nil for any
}

func (s *shop) postPurchase(w http.ResponseWriter, r *http.Request, user string) error {
	var order purchaseOrder
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	const advice = `; send a body like {"listing":"anna:k1","price":30000,"version":"VERSION"}`
	err = serve.DecodeStrictly(body, &order)
	switch {
	case err != nil:
		return invalidRequest("%.200v"+advice, err)
	case !listingID.MatchString(order.Listing):
		return invalidRequest("the listing %.110q is not SELLER:KEY"+advice, order.Listing)
	case order.Price < 1:
		return invalidRequest("the price must be at least 1, but is %d"+advice, order.Price)
	}
	return serve.NoContent(w, s.sell(r.Context(), user, order))
}

// getSales responds with the user's latest sales and purchases. Unlike a chat message or a higher
// balance, these prove who has paid for what.
func (s *shop) getSales(w http.ResponseWriter, _ *http.Request, user string) error {
	items := s.sales.listReceipts(user, maxSales)
	return serve.WriteJSON(w, 200, map[string]any{"items": items})
}

// postBorders passes an upload to geo, and names the regions that it must keep. A listing stores its
// region's ID, so no search would find it without that region.
func (s *shop) postBorders(w http.ResponseWriter, r *http.Request, user string) error {
	if query := r.URL.Query(); query.Get("keep") != "none" {
		var regions struct{ Items []string }
		err := s.callAs(r.Context(), user, "search", "GET /regions", "", "", &regions)
		if err != nil {
			return err
		}
		query.Set("keep", strings.Join(append(regions.Items, query["keep"]...), ","))
		r = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
	}
	return s.gateway.Forward(w, r, "geo", user)
}

// sell returns nil if the buyer has bought the listing at this price, now or earlier.
func (s *shop) sell(ctx context.Context, buyer string, seen purchaseOrder) error {
	id, price := seen.Listing, seen.Price
	unlock, err := s.lockListing(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	if earlier := s.sales.last(id); earlier.State == saleSold {
		if earlier.Buyer == buyer && earlier.Price == price {
			return nil
		}
		return errSold
	}
	// A kill switch stops only a new sale, so that a buyer who may have paid learns the outcome.
	if err := s.gateway.CheckOn("pay", "search"); err != nil {
		return err
	}

	seller, _, _ := strings.Cut(id, ":")
	var document json.RawMessage
	if err := s.callAs(ctx, buyer, "search", "GET /documents/"+id, "", "", &document); err != nil {
		return err
	}
	var listing struct {
		Title, Version string
		Price          int64
	}
	err = json.Unmarshal(document, &listing)
	switch {
	case err != nil:
		return err
	case seller == buyer || listing.Price == 0:
		return serve.Errorf(409, "not-for-sale",
			"you cannot buy your own listing, or one without a price")
	case listing.Price != price:
		return serve.Errorf(409, "price-changed", "the price is now %d", listing.Price)
	case seen.Title != nil && *seen.Title != listing.Title:
		return serve.Errorf(409, "title-changed", "the title has changed; look at the listing again")
	case seen.Version != nil && *seen.Version != listing.Version:
		return serve.Errorf(409, "listing-changed", "the listing has changed; look at it again")
	}
	for _, user := range []string{buyer, seller} {
		if err := s.openWallet(ctx, user); err != nil {
			return err
		}
	}
	if err := s.rejectBanned(ctx, seller); err != nil {
		return err
	}

	opened := sale{Listing: id, Seller: seller, Buyer: buyer,
		Price: price, Key: rand.Text(), Document: document,
		Title: listing.Title, Time: time.Now().UTC()}
	if err := s.store(opened, saleOpen); err != nil {
		return err
	}
	err = s.finishLockedSale(ctx, id)
	if last := s.sales.last(id); last.State == saleCanceled {
		return last.Rejection
	}
	return err
}

// rejectBanned fails if a seller is banned, because they could not hand the item over.
func (s *shop) rejectBanned(ctx context.Context, seller string) error {
	var user struct{ Disabled bool }
	err := s.callAs(ctx, s.admin, "auth", "GET /authz/users/"+seller, "", "", &user)
	if user.Disabled {
		return serve.Errorf(409, "not-for-sale", "the seller is banned")
	}
	return err
}

// lockListing waits until no one else changes a listing, and finishes its open sale, if it has one.
// Hold one listing at a time, and lock it before any mutex, or two requests could deadlock.
func (s *shop) lockListing(ctx context.Context, id string) (unlock func(), err error) {
	// If a service hangs, a request would otherwise wait for the timeouts of all earlier ones.
	waiting, cancel := context.WithTimeout(ctx, s.gateway.Client.Timeout)
	defer cancel()
	unlock, err = s.locks.Acquire(waiting, id, 1)
	if err != nil {
		return nil, fmt.Errorf("%w; the listing is locked: %w", gateway.ErrServiceDown, err)
	}
	if err := s.finishLockedSale(ctx, id); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// finishLockedSale completes or cancels a listing's open sale, if it has one. After an error, the
// sale is still open. The caller holds the listing's lock.
func (s *shop) finishLockedSale(ctx context.Context, id string) error {
	open := s.sales.last(id)
	if open.State != saleOpen {
		return nil
	}
	for i, t := range open.transfers() {
		err := s.transfer(ctx, t.From, t.To, t.Amount, t.Key)
		p, _ := errors.AsType[serve.Problem](err)
		if i == 0 && (p.Status == 404 || p.Status == 409) {
			open.Rejection = p // Pay has stored it, so this key can never move money.
			return s.store(open, saleCanceled)
		}
		if err != nil {
			return err
		}
	}

	// Once the buyer has paid, each step must be safe to repeat, and no user may be able to block it.
	if err := s.callAs(ctx, s.admin, "search", "DELETE /documents/"+id, "", "", nil); err != nil {
		return err
	}
	return s.store(open, saleSold)
}

// retrySales continues each sale that a failure has interrupted. It stops at a service that is down,
// because a timeout for each sale would delay a shutdown.
func (s *shop) retrySales() {
	for _, id := range s.sales.listOpen() {
		unlock, err := s.lockListing(context.Background(), id)
		if err == nil {
			unlock()
			continue
		}
		s.log.Error("a sale is still open", "listing", id, "error", err)
		if errors.Is(err, gateway.ErrServiceDown) {
			return
		}
	}
}

// transfer moves money between two users' wallets. It acts as the payer, because each user has
// their own idempotency keys. A 404 or 409 from it is final.
func (s *shop) transfer(ctx context.Context, from, to string, amount int64, key string) error {
	body := fmt.Sprintf(transferJSON, walletOf(from), walletOf(to), amount)
	return s.callAs(ctx, from, "pay", "POST /transfers", key, body, nil)
}

func walletOf(user string) string { return "acct_" + user + ":" + currency }

// openWallet opens a user's wallet, unless it exists. Keep the shop's own money in wallets too,
// because any user can take any other ID. A name such as "Fees" is safe, as logins are lowercase.
func (s *shop) openWallet(ctx context.Context, user string) error {
	if _, exists := s.wallets.Load(user); exists { // Pay never deletes an account.
		return nil
	}
	body := fmt.Sprintf(`{"user":%q,"currency":%q}`, user, currency)
	err := s.callAs(ctx, s.admin, "pay", "POST /accounts", "open:"+walletOf(user), body, nil)
	if err != nil && !hasCode(err, "account-exists") {
		return err
	}
	s.wallets.Store(user, true)
	return nil
}

// callAs sends JSON to a service as a user. It takes only the request's ID from ctx, so it continues
// if the client disconnects. The key is the Idempotency-Key, or empty. Use url.PathEscape for any
// part of route that a user chose.
func (s *shop) callAs(
	ctx context.Context, user, service, route, key, body string, result any,
) error {
	// After a failed write, the disk may have a sale that memory lacks, so no decision is safe.
	if err := s.gateway.Journals.Err(); err != nil {
		return err
	}
	header := http.Header{"X-User": {user}, "Content-Type": {"application/json"}}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	_, err := s.gateway.Call(context.WithoutCancel(ctx), service, route, header, body, result)
	return err
}

// readBody returns the request's body, or a problem if it is too large or incomplete.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	return readBodyUpTo(w, r, maxBodyBytes)
}

func readBodyUpTo(_ http.ResponseWriter, r *http.Request, maxBytes int64) ([]byte, error) {
	gateway.SetBodyLimit(r, maxBytes)
	body, err := serve.ReadBody(r)
	if p, _ := errors.AsType[serve.Problem](err); strings.HasPrefix(p.Code, "body-") {
		return nil, invalidRequest("%s", p.Detail)
	}
	return body, err
}

func invalidRequest(format string, args ...any) serve.Problem {
	return serve.Errorf(400, "request-invalid", format, args...)
}

func hasCode(err error, code string) bool {
	p, _ := errors.AsType[serve.Problem](err)
	return p.Code == code
}

func newShop(g *gateway.Gateway) *shop {
	return &shop{gateway: g, admin: g.Admin, log: g.Log,
		sales: sales{byListing: map[string]sale{}, receipts: map[string][]receipt{}}}
}

// Add loads the sales, and adds the routes and the page to the gateway's mux. The services must be
// running.
func Add(mux *http.ServeMux, g *gateway.Gateway, isDemo bool) error {
	s, ctx := newShop(g), context.Background()
	cash, err := s.openCash(ctx, isDemo)
	if err != nil {
		return err
	}
	s.cash = cash
	s.sales.journal, err = openFeatureJournal(g, "shop", s.sales.apply)
	if err != nil {
		return err
	}
	g.Repeat(s.retrySales)
	s.log.Info("the shop is open", "cash_account", cash)

	// Add routes that need no login here, such as a front end's files.
	mux.Handle("GET /shop/page/", serve.HandlerFunc(getPageFile))
	if isDemo {
		return s.addDemo(ctx, mux)
	}
	for pattern, handle := range s.userRoutes() {
		mux.Handle(pattern, g.WithUser(handle))
	}
	mux.Handle("GET /{$}", pageHandler(indexHTML))
	return nil
}

// store gives a sale a new state. It waits for the disk only for an open sale, whose payment must
// not happen without the record. Any other state follows from that record again after a crash.
func (s *shop) store(record sale, state string) error {
	record.State = state
	record.Transfers = record.transfers()
	if err := s.sales.add(record); err != nil || state != saleOpen {
		return err
	}
	return s.gateway.Journals.Sync()
}
