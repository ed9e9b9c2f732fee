package services

import (
	"strings"
	"testing"
)

// Each case changes the view of a listing that was correctly sold to the user ana. The field want
// is part of the expected violation, or "" if there must be none.
func TestCheckTrade(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		want   string
		mutate func(*tradeView)
	}{
		{"", func(*tradeView) {}},
		{"was paid for 2 times", func(v *tradeView) {
			v.holds = append(v.holds, hold{ID: "tr_1", By: "bo", Status: "held"})
		}},
		{"has no record of that", func(v *tradeView) { v.Purchase.Transfer = "" }},
		{"has no record of that", func(v *tradeView) { v.Purchase.Buyer = "bo" }},
		{`"reserved" in market, but its payment is "captured"`, func(v *tradeView) {
			v.Status, v.inSearch = "reserved", true
		}},
		{"the buyer ana in market, but pay has no payment", func(v *tradeView) { v.holds[0].Status = "voided" }},
		{"search does not find it", func(v *tradeView) { v.Status, v.holds[0].Status = "reserved", "held" }},
		{"search still finds it", func(v *tradeView) { v.inSearch = true }},
		{"appears 2 times", func(v *tradeView) { v.copies = 2 }},
		{"appears 0 times", func(v *tradeView) { v.copies = 0 }},
		{"", func(v *tradeView) { v.sellerStatus, v.holds[0].Status = "disabled", "held" }},
		{"still visible in market", func(v *tradeView) { v.sellerStatus, v.visible = "disabled", true }},
		{"still in search", func(v *tradeView) { v.sellerStatus, v.inSearch = "deleted", true }},
		{"could be bought", func(v *tradeView) { v.sellerStatus, v.bought = "disabled", true }},
		{"still holds the money", func(v *tradeView) { v.sellerStatus, v.holds[0].Status = "deleted", "held" }},
	} {
		v := &tradeView{Title: "lamp", Status: "sold", sellerStatus: "active", copies: 1}
		v.holds = []hold{{ID: "tr_1", By: "ana", Status: "captured"}}
		v.Purchase = &struct{ Buyer, Transfer string }{Buyer: "ana", Transfer: "tr_1"}
		test.mutate(v)
		got := strings.Join(checkTrade([]*tradeView{v}), "\n")
		if !strings.Contains(got, test.want) || (test.want == "" && got != "") {
			t.Errorf("checkTrade(%+v) = %q, want %q", *v, got, test.want)
		}
	}
}
