// Package people looks up users in the auth service. A lookup returns a user's public name and
// login, and whether the account still exists. The package also defines the events of auth's feed
// GET /people/events.
//
// Store only user IDs, and look up names when you need them, because users can change their names.
package people

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

// Scope lets a service follow GET /people/events, see Person.Status, and look up any number of users.
const Scope = "auth:departures"

// The statuses of an account.
const (
	Active   = "active"
	Disabled = "disabled" // an administrator can enable it again
	Deleted  = "deleted"  // final; the ID is never reused
)

// GeneratedIDPrefix starts every ID that auth generates. No public login starts with it.
const GeneratedIDPrefix = "u_"

// MaxIDs is the maximum number of IDs in one request to GET /people.
const MaxIDs = 100

const (
	maxIDBytes       = 256 // longer than any ID or login
	maxResponseBytes = 1 << 20
	requestTimeout   = 5 * time.Second
)

// A Person is the public profile of a user.
type Person struct {
	ID     string `json:"id"`
	Name   string `json:"name,omitempty"`   // empty if Gone is true or there is no public name
	Login  string `json:"login,omitempty"`  // empty if Gone is true or the login is private
	Gone   bool   `json:"gone"`             // the account is disabled or deleted
	Status string `json:"status,omitempty"` // only for callers with Scope
}

// An Event reports that the status of an account has changed. It is the data of an event in the
// feed GET /people/events.
type Event struct {
	User   string `json:"user"`
	Status string `json:"status"`
}

var (
	// ErrUnknown means that no user has the ID or public login.
	ErrUnknown = errors.New("no user has this ID or login")
	// ErrUnsupported means that there is no GET /people to call, because the service runs without
	// auth, with another identity provider, or with an older version of auth. The user might or
	// might not exist.
	ErrUnsupported = errors.New("the identity provider cannot look up users")
	// ErrThrottled means that the caller has exceeded auth's rate limit for lookups.
	ErrThrottled = errors.New("too many user lookups; try again later")
)

// AuthURL returns the setting AUTH_URL. It returns nil if the setting is empty, or if AUDIENCE is
// set, which means that the URL belongs to an identity provider other than dongne's auth.
func AuthURL(env *serve.Settings) *url.URL {
	if env.String("AUDIENCE") != "" {
		return nil
	}
	return env.URL("AUTH_URL")
}

// A Client calls auth's GET /people. It is safe for concurrent use.
//
// Each method takes the value of the Authorization header to send. Pass the header of the user's
// own request, or "" if the HTTP client adds a service token.
type Client struct {
	authURL *url.URL
	http    *http.Client
}

// NewClient returns a client for the auth service at authURL. If authURL is nil, every lookup fails
// with ErrUnsupported.
func NewClient(authURL *url.URL, httpClient *http.Client) *Client {
	return &Client{authURL: authURL, http: httpClient}
}

// ByIDs returns the users with the given IDs, sorted by ID and without duplicates. It omits the IDs
// that auth does not know. It sends the IDs in batches of MaxIDs, and fails if any request fails.
func (c *Client) ByIDs(ctx context.Context, authorization string, ids []string) ([]Person, error) {
	if c.authURL == nil {
		return nil, ErrUnsupported
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	ids = slices.DeleteFunc(ids, cannotExist)
	var all []Person
	for batch := range slices.Chunk(ids, MaxIDs) {
		found, err := c.get(ctx, authorization, url.Values{"ids": {strings.Join(batch, ",")}})
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// Resolve returns the user that a reference names, even if the account is disabled or deleted. A
// reference such as "@sujin" is a login. Without the "@", the reference is first looked up as an
// ID, and then as a login. Resolve returns ErrUnknown if there is no such user.
//
// Use ByIDs for a stored ID. If auth has lost that user, the ID might now be another user's login.
func (c *Client) Resolve(ctx context.Context, authorization, reference string) (Person, error) {
	if c.authURL == nil {
		return Person{}, ErrUnsupported
	}
	name, isLogin := strings.CutPrefix(reference, "@")
	if cannotExist(name) {
		return Person{}, ErrUnknown
	}
	parameters := []string{"ids", "login"}
	if isLogin {
		parameters = []string{"login"}
	}
	for _, parameter := range parameters {
		found, err := c.get(ctx, authorization, url.Values{parameter: {name}})
		if err != nil {
			return Person{}, err
		}
		if len(found) > 0 {
			return found[0], nil
		}
	}
	return Person{}, ErrUnknown
}

// cannotExist reports whether a string is invalid both as an ID and as a login. Sending such a
// string would make the entire request fail.
func cannotExist(idOrLogin string) bool {
	return idOrLogin == "" || len(idOrLogin) > maxIDBytes || strings.Contains(idOrLogin, ",")
}

// get sends one request to GET /people and returns its items.
func (c *Client) get(ctx context.Context, authorization string, query url.Values) ([]Person, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	target := c.authURL.JoinPath("people")
	target.RawQuery = query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, fmt.Errorf("look up users: %w", err)
	}
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	response, err := c.http.Do(request)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		err = failure.Err // drop the URL, because its query might contain a phone number
	}
	if err != nil {
		return nil, fmt.Errorf("look up users: %w", err)
	}
	defer response.Body.Close()
	return decode(response)
}

// decode returns the items of a response from GET /people.
func decode(response *http.Response) ([]Person, error) {
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return nil, ErrUnsupported
	case http.StatusTooManyRequests:
		return nil, ErrThrottled
	default:
		return nil, fmt.Errorf("look up users: auth responded with %s", response.Status)
	}
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if mediaType == "text/html" { // some providers serve their home page for every path
		return nil, ErrUnsupported
	}
	var body struct {
		Items []Person `json:"items"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&body); err != nil {
		return nil, fmt.Errorf("look up users: %w", err)
	}
	if body.Items == nil {
		return nil, ErrUnsupported
	}
	return body.Items, nil
}
