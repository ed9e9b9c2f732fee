//go:build system

package test

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"testing"
)

type soldItem struct {
	Listing, Title, Buyer string
	Price                 int
}

// Four buyers, one of them without money, compete for each listing while its seller edits it twice.
func TestListingSellsOnceDespiteEditsAndKills(t *testing.T) {
	t.Parallel()
	const rounds, listings, deposit = 4, 40, 1_000_000
	actors := []string{"bo", "anna", "cy", "poor", "anna", "di"}
	p := startShop(t)
	tokens := map[string]string{}
	as := func(user string) Client { return p.Client(t).Bearer(tokens[user]) }
	for _, user := range []string{"admin", "anna", "bo", "cy", "di", "poor"} {
		tokens[user] = gatewayToken(p.Client(t), user)
		as(user).Post("/shop/wallet", nil).Want(204)
	}
	balances := map[string]int{"anna": 0, "poor": 0}
	for _, user := range []string{"bo", "cy", "di"} {
		transferKRW(as("admin"), user, "shop-cash", "acct_"+user+":KRW", deposit).Want(201)
		balances[user] = deposit
	}

	var acknowledged sync.Map // has each soldItem that got a 204
	buy := func(user, id string) (*Reply, error) {
		reply, err := as(user).Try("GET", "/search/documents/"+id, nil)
		if err != nil || reply.Status != 200 {
			return reply, err
		}
		seen := soldItem{Listing: id, Buyer: user}
		if err := json.Unmarshal([]byte(reply.Body), &seen); err != nil {
			return reply, err
		}
		order := map[string]any{"listing": id, "price": seen.Price, "title": seen.Title}
		reply, err = as(user).Try("POST", "/shop/purchases", order)
		if reply.Status == 204 {
			acknowledged.Store(seen, true)
		}
		return reply, err
	}
	var ids []string
	for round := range rounds {
		for n := range listings {
			ids = append(ids, fmt.Sprint("anna:", round, "-", n))
			as("admin").Put("/search/documents/"+ids[len(ids)-1], shopBike).Want(200)
		}
		killUnderLoad(t, p, 100, func(_ Client, n int) (reply *Reply, err error) {
			user, key := actors[n%len(actors)], fmt.Sprint(round, "-", n/len(actors)%listings)
			if user == "anna" {
				edit := map[string]any{"title": fmt.Sprint("bike ", n), "region": "r", "price": 1000 + n%100}
				reply, err = as(user).Try("PUT", "/shop/listings/"+key, edit)
			} else {
				reply, err = buy(user, "anna:"+key)
			}
			switch reply.Status {
			case 404, 409, 429: // Another request has won, or this user has sent too many.
				reply.Status = 204
			case 502: // A service was killed just before the gateway.
				err = io.EOF
			}
			return reply, err
		})
	}

	sales := map[string]soldItem{}
	for _, item := range decode[struct{ Items []soldItem }](as("anna").Get("/shop/sales")).Items {
		if earlier, found := sales[item.Listing]; found {
			t.Errorf("a listing was sold twice: %+v and %+v", earlier, item)
		}
		sales[item.Listing] = item
		balances[item.Buyer] -= item.Price
		balances["anna"] += item.Price
	}
	if len(sales) == 0 {
		t.Error("nothing was sold")
	}
	for seen := range acknowledged.Range {
		if seen := seen.(soldItem); sales[seen.Listing] != seen {
			t.Errorf("the purchase %+v got a 204, but the sale is %+v", seen, sales[seen.Listing])
		}
	}
	for _, id := range ids {
		_, isSold := sales[id]
		if isListed := as("admin").Get("/search/documents/"+id).Status == 200; isListed == isSold {
			t.Errorf("%s is listed: %t, and sold: %t; want exactly one", id, isListed, isSold)
		}
	}
	for user, want := range balances {
		as(user).Get("/pay/accounts/acct_" + user + ":KRW").WantText(fmt.Sprintf(`"amount":"%d"`, want))
	}
}
