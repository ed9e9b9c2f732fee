package browser

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/test/checks/internal/product"
)

// The proxy closes the browser's connection after the shop has stored a listing. Chromium then sends
// the request again by itself, and the page sees only the 429 for that copy. A test that replaces
// fetch, as loseResponsesJS does, cannot show this.
func TestShopBrokenConnectionListsOnce(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: shop.Addr})
		r.Out.Host = r.In.Host
	}}
	var isStored, isRepaired atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isListing := r.Method != "GET" && strings.HasPrefix(r.URL.Path, "/shop/listings")
		switch {
		case !isListing || isRepaired.Load():
			forward.ServeHTTP(w, r)
		case isStored.Load():
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusTooManyRequests)
			io.WriteString(w, `{"error":"too many requests"}`)
		default:
			response := httptest.NewRecorder()
			forward.ServeHTTP(response, r)
			if response.Code >= 300 {
				t.Errorf("%s %s = %d %s, want a success", r.Method, r.URL, response.Code, response.Body)
			}
			isStored.Store(true)
			panic(http.ErrAbortHandler) // closes the connection without a response
		}
	}))
	t.Cleanup(func() {
		proxy.CloseClientConnections() // Close would wait for an open stream.
		proxy.Close()
	})

	anna := newTab(t, newBrowser(t), "anna", proxy.URL)
	anna.submit("#login", "login", "anna", "password", product.Password)
	anna.waitFor("the listings", `listings.className === 'loaded'`)
	anna.runJS(`window.realFetch = fetch, window.outcomes = [], fetch = (path, options) => {
		const sent = realFetch(path, options);
		if (options?.method === 'PUT') {
			sent.then(({ status }) => outcomes.push(status), ({ name }) => outcomes.push(name));
		}
		return sent;
	}`)
	anna.submit("#sell", "item", "Sofa", "price", "7")
	anna.waitFor("the first response", "outcomes.length > 0")
	// A network error here would mean that the browser has not repeated the request.
	anna.wantJS("outcomes[0]", "429")
	isRepaired.Store(true)
	anna.shows("#status", "Sofa is for sale")
	anna.shows("#listings li", "Sofa")
}
