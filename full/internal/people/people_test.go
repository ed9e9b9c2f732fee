package people_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/people"
)

// clientOf returns a client for a fake auth service, which calls handle for each request. The auth
// service's own tests check the client against the real service.
func clientOf(t *testing.T, handle http.HandlerFunc) *people.Client {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	authURL, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	return people.NewClient(authURL, server.Client())
}

func TestFailedLookupIsNeverErrUnknown(t *testing.T) {
	for _, c := range []struct {
		name, contentType, body string
		status                  int
		want                    error // nil means an error that is not one of the package's
	}{
		{"older auth", "application/problem+json", `{}`, 404, people.ErrUnsupported},
		{"home page", "text/html; charset=utf-8", `<p>Hello`, 200, people.ErrUnsupported},
		{"another API", "application/json", `{"people":[]}`, 200, people.ErrUnsupported},
		{"throttled", "application/problem+json", `{}`, 429, people.ErrThrottled},
		{"down", "application/problem+json", `{}`, 503, nil},
		{"cut off", "application/json", `{"items":[`, 200, nil},
	} {
		client := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", c.contentType)
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		_, err := client.Resolve(t.Context(), "", "sujin")
		var got error
		for _, known := range []error{people.ErrUnknown, people.ErrUnsupported, people.ErrThrottled} {
			if errors.Is(err, known) {
				got = known
			}
		}
		if err == nil || got != c.want {
			t.Errorf("%s: Resolve = %v, want %v (nil means any other error)", c.name, err, c.want)
		}
	}
}

func TestLookupsWithoutAuthAreUnsupported(t *testing.T) {
	client := people.NewClient(nil, http.DefaultClient)
	if _, err := client.ByIDs(t.Context(), "", []string{"a"}); !errors.Is(err, people.ErrUnsupported) {
		t.Errorf("ByIDs = %v, want ErrUnsupported", err)
	}
	if _, err := client.Resolve(t.Context(), "", "@a"); !errors.Is(err, people.ErrUnsupported) {
		t.Errorf("Resolve = %v, want ErrUnsupported", err)
	}
}

func TestByIDsSendsBatches(t *testing.T) {
	client := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
		ids := strings.Split(r.URL.Query().Get("ids"), ",")
		if len(ids) > people.MaxIDs || r.Header.Get("Authorization") != "Bearer x" {
			t.Errorf("request with %d IDs and Authorization %q, want at most MaxIDs and the caller's header",
				len(ids), r.Header.Get("Authorization"))
		}
		fmt.Fprintf(w, `{"items":[{"id":"%s"}]}`, strings.Join(ids, `"},{"id":"`))
	})
	// ByIDs must drop all four of these: "u7" is added again below, and the others are invalid.
	ids := []string{"u7", "", "two,ids", strings.Repeat("x", 5000)}
	for i := range 250 {
		ids = append(ids, fmt.Sprint("u", i))
	}
	found, err := client.ByIDs(t.Context(), "Bearer x", ids)
	if err != nil || len(found) != 250 {
		t.Errorf("ByIDs = %d users, %v; want 250", len(found), err)
	}
}
