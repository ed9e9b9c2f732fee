package shop

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/gateway"
)

// hangingPay takes the place of the services. While it hangs, each transfer times out.
type hangingPay struct {
	isHung  atomic.Bool
	wallets atomic.Int64 // the number of requests that open anna's or bo's
}

func (p *hangingPay) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/transfers" && p.isHung.Load() {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	if key := r.Header.Get("Idempotency-Key"); key == "open:acct_anna:KRW" || key == "open:acct_bo:KRW" {
		p.wallets.Add(1)
	}
	w := httptest.NewRecorder()
	fmt.Fprint(w, `{"price":1000,"items":[{"id":"r"}]}`)
	return w.Result(), nil
}

func openShopWith(t *testing.T, pay *hangingPay) *shop {
	s := openShop(t, t.TempDir(), nil)
	s.gateway.Client.Transport = pay
	return s
}

func buyBike(t *testing.T, s *shop, buyer, id string) error {
	return s.sell(t.Context(), buyer, purchaseOrder{Listing: id, Price: 1000})
}

func TestHungPurchaseDelaysOnlyItsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pay := &hangingPay{}
		pay.isHung.Store(true)
		s := openShopWith(t, pay)
		start, timeout := time.Now(), s.gateway.Client.Timeout
		var buyers sync.WaitGroup
		for i := range 10 {
			buyers.Go(func() {
				err := buyBike(t, s, fmt.Sprint("buyer", i), "anna:1")
				if !errors.Is(err, gateway.ErrServiceDown) || time.Since(start) > 2*timeout {
					t.Errorf("a purchase = %v after %v, want a 502 within two timeouts", err, time.Since(start))
				}
			})
			synctest.Wait()
		}

		edit := httptest.NewRequest("PUT", "/", strings.NewReader(bike))
		edit.SetPathValue("key", "2")
		must(t, s.changeListing(httptest.NewRecorder(), edit, "anna"))
		chat := httptest.NewRequest("POST", "/", strings.NewReader(`{"listing":"anna:1"}`))
		must(t, s.postRoom(httptest.NewRecorder(), chat, "bo"))
		must(t, s.getSales(httptest.NewRecorder(), nil, "anna"))
		if waited := time.Since(start); waited > 0 {
			t.Errorf("an edit, a chat and a list of sales waited for %v, want no wait", waited)
		}

		buyers.Wait()
		pay.isHung.Store(false)
		wantError(t, buyBike(t, s, "cy", "anna:1"), "listing-sold")
		must(t, buyBike(t, s, "buyer0", "anna:1"))
	})
}

func TestRetryWaitsForOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pay := &hangingPay{}
		pay.isHung.Store(true)
		s := openShopWith(t, pay)
		for i := range 5 {
			wantError(t, buyBike(t, s, "bo", fmt.Sprint("anna:", i)), "service-down")
		}
		start := time.Now()
		s.retrySales()
		if got, want := time.Since(start), s.gateway.Client.Timeout; got != want {
			t.Errorf("retrySales took %v, want %v", got, want)
		}

		pay.isHung.Store(false)
		s.retrySales()
		if got := len(s.sales.listReceipts("bo", maxSales)); got != 5 {
			t.Errorf("bo has %d purchases, want 5", got)
		}
	})
}

func TestWalletIsOpenedOnce(t *testing.T) {
	pay := &hangingPay{}
	s := openShopWith(t, pay)
	for _, id := range []string{"anna:1", "anna:2", "cy:1"} {
		must(t, buyBike(t, s, "bo", id))
	}
	if got := pay.wallets.Load(); got != 2 {
		t.Errorf("the shop sent %d requests for the wallets of two users, want 2", got)
	}
}

func TestWalletIsOpenedAgainAfterAFailure(t *testing.T) {
	s := openShop(t, t.TempDir(), func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) })
	for range 2 {
		wantError(t, s.openWallet(t.Context(), "anna"), "503")
	}
}
