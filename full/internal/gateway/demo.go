package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// createDemoRoom creates a group room in which the two sample neighbors greet each other, so that chat
// has something to show. It does nothing if either of them already has a room.
func (d *Development) createDemoRoom(ctx context.Context, minji, junho *demoUser) error {
	for _, user := range []*demoUser{minji, junho} {
		var rooms struct{ Items []any }
		if user.loginErr != nil {
			return user.loginErr
		}
		err := user.send(ctx, d.Chat, "GET", "/rooms", nil, &rooms)
		if err != nil || len(rooms.Items) > 0 {
			return err
		}
	}
	var room struct{ ID string }
	newRoom := map[string]any{
		"kind":    "group",
		"name":    "Neighbors",
		"members": []string{junho.Login.Login},
	}
	err := minji.send(ctx, d.Chat, "POST", "/rooms", newRoom, &room)
	if err == nil {
		err = minji.postMessage(ctx, d.Chat, room.ID, "Hello! I have just moved to Saebit-dong.")
	}
	if err == nil {
		err = junho.postMessage(ctx, d.Chat, room.ID, "Welcome! I live next door, in Dalgol-dong.")
	}
	return err
}

// demoFile is the name of a file in the directory of the service that provides the home page. The
// file lists POST requests that the sample users send at the first start, so that the page has
// content. Each line has a login, a path and a JSON body. In a path, $2 stands for the ID in the
// response to line 2.
const demoFile = "demo.txt"

// demoPendingFile is an empty file in a new demo's DATA_DIR. It exists until the demoFile was sent.
const demoPendingFile = "sample-data-pending"

func isHome(b *Backend) bool { return b.info.home }

var idReference = regexp.MustCompile(`\$[0-9]+`)

// loadDemo sends the home service's demoFile if it is pending. After an interruption or an outage,
// it stays pending for the next start.
func (d *Development) loadDemo(ctx context.Context, users []*demoUser, backends []*Backend) error {
	home := slices.IndexFunc(backends, isHome)
	pending := filepath.Join(d.Dir, demoPendingFile)
	if !exists(pending) || home < 0 || len(users) < 3 {
		return nil
	}
	err := runDemoRequests(ctx, filepath.Join(backends[home].Dir, demoFile), users, backends)
	if errors.Is(err, errUnavailable) {
		return fmt.Errorf("%w; the next start will continue", err)
	}
	if err != nil {
		err = fmt.Errorf("%w; to get all of it, start with an empty DATA_DIR", err)
	}
	return errors.Join(err, os.Remove(pending))
}

// runDemoRequests sends the requests in a file, if it exists, and stops at the first failure. Each
// line has a fixed idempotency key, so it is safe to send the file again.
func runDemoRequests(ctx context.Context, file string, users []*demoUser, backends []*Backend) error {
	script, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, user := range users {
		if user.loginErr != nil {
			return fmt.Errorf("log in as %s: %w", user.Login.Login, user.loginErr)
		}
	}
	// The geo service reports that it is ready before it has built its sample country, so wait
	// until a query for regions succeeds.
	if geo := findBackend(backends, "geo"); geo != nil {
		AwaitReady(ctx, func(ctx context.Context) error {
			return users[0].send(ctx, geo, "GET", "/regions?limit=1", nil, nil)
		})
	}
	// ids[n] is the ID in the response to line n.
	ids := []string{""}
	for line := range strings.Lines(string(script)) {
		var created struct {
			ID         string
			Room, Type any // strings in a chat message
		}
		login, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		path, body, _ := strings.Cut(rest, " ")
		path = idReference.ReplaceAllStringFunc(path, func(n string) string {
			i, _ := strconv.Atoi(n[1:])
			return ids[min(i, len(ids)-1)]
		})
		service, path, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		userIndex := slices.IndexFunc(users, func(p *demoUser) bool { return p.Login.Login == login })
		b := findBackend(backends, service)
		if userIndex < 0 || b == nil {
			return fmt.Errorf("line %d: unknown user %q or unknown service %q", len(ids), login, service)
		}
		user := *users[userIndex]
		user.key = fmt.Sprint("sample-data-", len(ids))
		err := user.send(ctx, b, "POST", "/"+path, json.RawMessage(body), &created)
		if room, ok := created.Room.(string); ok && service == "chat" && created.Type == nil {
			err = users[userIndex].markRead(ctx, b, room, created.ID)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", len(ids), err)
		}
		ids = append(ids, created.ID)
	}
	return err
}

// A demoUser is a sample user that the gateway has tried to log in.
type demoUser struct {
	Login
	token    string
	key      string // the Idempotency-Key; if empty, each request gets a random one
	loginErr error  // set if the login failed
}

// errUnauthorized means that auth rejected a login.
var errUnauthorized = errors.New("auth has this user with another password")

// errUnavailable means that a request may succeed later.
var errUnavailable = errors.New("unavailable")

func (u *demoUser) logIn(ctx context.Context, auth *Backend) error {
	var tokens struct {
		Access string `json:"access_token"`
	}
	err := u.send(ctx, auth, "POST", "/login", map[string]string{
		"login":    u.Login.Login,
		"password": u.Password,
	}, &tokens)
	u.token = tokens.Access
	return err
}

func (u *demoUser) postMessage(ctx context.Context, chat *Backend, room, text string) error {
	var sent struct{ ID string }
	body := map[string]string{"text": text}
	err := u.send(ctx, chat, "POST", "/rooms/"+room+"/messages", body, &sent)
	if err != nil {
		return err
	}
	return u.markRead(ctx, chat, room, sent.ID)
}

// markRead marks a room as read up to a message, as chat's page does for a user who replies.
func (u *demoUser) markRead(ctx context.Context, chat *Backend, room, message string) error {
	return u.send(ctx, chat, "PUT", "/rooms/"+room+"/read", map[string]string{"message": message}, nil)
}

// send sends a JSON request as the user, and decodes the response into result unless that is nil.
// It fails unless the status is 2xx.
func (u *demoUser) send(ctx context.Context, service *Backend, method, path string, body, result any) error {
	header := http.Header{"Content-Type": {"application/json"}}
	header.Set("Idempotency-Key", cmp.Or(u.key, newPassword()))
	if u.token != "" {
		header.Set("Authorization", "Bearer "+u.token)
	}
	const maxResponseBytes = 1 << 20
	target := "http://" + service.Name + path
	response, data, err := send(ctx, service, method, target, header, encode(body), maxResponseBytes)
	switch {
	case err != nil:
		return fmt.Errorf("%s is %w: %w", service.Name, errUnavailable, err)
	case response.StatusCode == http.StatusUnauthorized && u.token == "":
		return errUnauthorized
	case response.StatusCode >= 500, response.StatusCode == http.StatusTooManyRequests,
		response.StatusCode == http.StatusUnauthorized: // the token has expired
		return fmt.Errorf("%s is %w: %s", service.Name, errUnavailable, response.Status)
	case response.StatusCode/100 != 2:
		var problem struct{ Detail string }
		json.Unmarshal(data, &problem) // any other body leaves it empty
		return fmt.Errorf("%s %s%s: %s: %s", method, service.Name, path, response.Status, problem.Detail)
	case result == nil:
		return nil
	}
	return json.Unmarshal(data, result)
}
