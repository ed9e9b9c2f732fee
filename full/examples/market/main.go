// Market is an example marketplace, in which neighbors list items, find them, chat and pay.
//
// It stores the listings, and uses the public APIs of other services for the rest: geo finds the
// neighborhood of a location, search finds listings, chat connects buyers and sellers, and pay holds
// a buyer's money until they have the item.
//
// Start reading at listing.go, which has the data, and state.go, which applies changes to it. The
// other files are:
//
//   - state_*.go: the rules for sellers, purchases, and disabled or deleted users. They do no I/O.
//   - api*.go: the HTTP handlers, which turn requests into changes. limits.go limits them per user.
//   - follow*.go: the feeds of auth and pay, whose events also become changes.
//   - correct.go: corrects purchases after pay has started with other data, such as a backup.
//   - notices.go, photos.go and outbox.go: the messages for other services, and their delivery.
//   - client.go: calls to the other services.
//   - upgrade.go: the data of earlier releases. A new service needs none of it.
//
// Run go run ./examples/market -h to list the settings.
package main

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/backup"
	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js page
var pageFiles embed.FS

var page = bytes.Replace(web.Page(pageFiles), []byte("CURRENCY_FROM_SERVER"),
	fmt.Appendf(nil, "[%q, %q, %d]", currency, currencySymbol, currencyDecimals), 1)

var vars = slices.Concat(serve.Common("market", 8088), store.Vars, journal.Vars, servicetoken.Vars, []serve.Var{
	{Name: "GATEWAY_URL", Default: "http://127.0.0.1:8080",
		Help: "base URL of the gateway, through which the market calls the other services"},
	{Name: "LISTINGS_PER_DAY", Default: "300",
		Help: "per-user daily limit for creating and editing listings; " +
			"the limit for all writes is ten times this"},
	{Name: "CURRENCY",
		Help: "currency of the search service; the market's prices are always in " + currency +
			", so it logs a warning for any other value"},
})

func main() {
	const about = "market: an example marketplace with listings, search, chat and escrow payments"
	serve.Program{
		About:    about + "\n\n" + backup.Help,
		Vars:     vars,
		Run:      run,
		Commands: []serve.Command{backup.Command("market", vars, nil)},
	}.Main()
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	m, err := open(ctx, getenv, stdout, time.Now)
	if err != nil {
		return err
	}
	err = serve.Run(ctx, getenv, stdout, m.service())
	return errors.Join(err, m.db.Close())
}

// market is the running service.
type market struct {
	db            *journal.DB[state, change, *Listing]
	logger        *slog.Logger
	backgroundCtx context.Context // for work that outlasts a request

	anonymous                 client // has no credentials; see asCaller
	search, chat, pay, photos client // each has the market's own token, with one scope
	people                    *people.Client

	offerLimit, writeLimit *dailyLimit

	repairOnView atomic.Bool // whether getListing calls repairPurchase (see upgrade.go)
}

// open validates the settings, loads the state, and starts the background work, which stops
// when ctx is done. reminderClock decides which reminders are due.
func open(
	ctx context.Context, getenv func(string) string, stdout io.Writer, reminderClock func() time.Time,
) (*market, error) {
	env := serve.NewSettings(getenv)
	gateway, authURL := env.URL("GATEWAY_URL"), people.AuthURL(env)
	credentials := servicetoken.Read(env, "market")
	logger := env.Logger(stdout)
	listingsPerDay := env.Int("LISTINGS_PER_DAY", 1, 100_000_000)
	store.Read(env) // validates STORE
	err := env.Err()
	if err != nil {
		return nil, err
	}
	if code := env.String("CURRENCY"); code != "" && !strings.EqualFold(code, currency) {
		logger.Warn("the market's prices are in "+currency+", but search will show them in CURRENCY; "+
			"unset CURRENCY, or run search without the market", "CURRENCY", code)
	}

	tokenless := &http.Client{Transport: serve.Transport(nil)}
	m := &market{
		logger:        logger,
		backgroundCtx: ctx,
		anonymous:     client{gateway: gateway, http: tokenless},
		search:        client{gateway: gateway, http: credentials.Client("search:write")},
		chat:          client{gateway: gateway, http: credentials.Client("chat:system")},
		pay:           client{gateway: gateway, http: credentials.Client("pay:read")},
		photos:        client{gateway: gateway, http: credentials.Client("photos:delete")},
		people:        people.NewClient(authURL, tokenless),
		offerLimit:    newDailyLimit(listingsPerDay, "new or edited listings"),
		writeLimit:    newDailyLimit(listingsPerDay*writesPerListing, "changes"),
	}
	m.db, err = journal.OpenDB(ctx, getenv, journal.Config[state, change, *Listing]{
		Service: "market",
		Apply:   (*state).apply,
		Index:   (*state).buildIndex,
		Copy:    (*state).copyForSnapshot,
		Logger:  logger,
	})
	if err != nil {
		return nil, err
	}

	go m.deliverOutbox(ctx, "search", m.search)
	go m.deliverOutbox(ctx, "chat", m.chat)
	go m.deliverOutbox(ctx, "photos", m.photos)
	go m.followPay(ctx)
	go m.watchPurchases(ctx, reminderClock)
	go m.recoverPurchases(ctx)
	if authURL != nil {
		go m.followAuth(ctx, authURL, credentials.Client(people.Scope))
	}
	return m, nil
}

func (m *market) service() serve.Service {
	return serve.Service{Name: "market", OpenAPI: openapi, Routes: map[string]serve.Handler{
		"GET /{$}": serve.Page(page),

		"GET /listings":            m.route(m.listListings),
		"POST /listings":           m.route(m.createListing),
		"GET /listings/{id}":       m.route(m.getListing),
		"PUT /listings/{id}":       m.route(m.editListing),
		"DELETE /listings/{id}":    m.route(m.deleteListing),
		"POST /listings/{id}/lift": m.route(m.bumpListing),

		"POST /listings/{id}/room":          m.route(m.contactSeller),
		"GET /listings/{id}/rooms":          m.route(m.listRooms),
		"GET /chat-items/{id}":              m.route(m.getChatItem),
		"PUT /listings/{id}/reservation":    m.route(m.reserveListing),
		"DELETE /listings/{id}/reservation": m.route(m.cancelReservation),

		"POST /listings/{id}/purchase":                m.route(m.buyListing),
		"DELETE /listings/{id}/purchase":              m.route(m.refundPurchase),
		"POST /listings/{id}/purchase/cancel-request": m.route(m.requestCancel),
		"POST /listings/{id}/received":                m.route(m.confirmReceipt),

		"GET /listings/{id}/payments/{transfer}":        m.route(m.getDisputed),
		"POST /listings/{id}/payments/{transfer}/claim": m.route(m.announceClaim),
	}}
}
