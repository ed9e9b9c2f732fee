package gateway

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/serve"
)

// suggestedPages lists the pages that the welcome text can suggest. The text shows at most
// maxSuggestions pages, and skips those whose service is not enabled. It includes accountHint only
// if there are sample users.
var suggestedPages = []struct{ service, description, accountHint string }{
	{"chat", "rooms and messages", "; the account minji has a room with junho"},
	{"geo", "a map of the neighborhoods", ""},
	{"logs", "the logs of all services", "; use the account admin"},
	{searchName, "full-text search of listings", ""},
	{"pay", "accounts and transfers", "; use the account admin"},
	{authName, "your account", ""},
}

const maxSuggestions = 3

// announce prints the gateway's URL and the sample logins once all services are ready. It also
// creates the sample data.
func (d *Development) announce(ctx context.Context, g *Gateway) {
	if d.gatewayBackend.Await(ctx) == "" {
		return
	}
	for _, b := range g.backends {
		if !b.supervised && b.Ready(ctx, nil) != nil && ctx.Err() == nil {
			d.Console.Announce(fmt.Sprintf("  waiting for %s; start it yourself, because %s is set\n",
				b.Name, Variable(b.Name)))
		}
	}
	users := d.logIn(ctx) // while the other services start
	defer d.logOut(ctx, users)
	d.awaitServices(ctx)
	if AwaitReady(ctx, g.Ready) != nil {
		return
	}
	for _, user := range users {
		if errors.Is(user.loginErr, errUnavailable) { // a login can time out while the services start
			user.loginErr = user.logIn(ctx, d.Auth)
		}
	}
	// The users are admin, minji and junho, in that order.
	if len(users) > 2 && slices.Contains(d.Supervised, d.Chat) {
		// The welcome text reports a password that does not match.
		err := d.createDemoRoom(ctx, users[1], users[2])
		if err != nil && !errors.Is(err, errUnauthorized) && ctx.Err() == nil {
			d.log.Warn("cannot create the sample chat room", "error", err)
		}
	}
	d.Console.Announce(d.welcomeText(users, g.backends, g.router.docsPath()))
	if err := d.loadDemo(ctx, users, g.backends); err != nil && ctx.Err() == nil {
		d.log.Warn("cannot create all of the sample data", "error", err)
	}
}

// awaitServices waits until all supervised services are ready, or ctx is canceled. That can take
// forever if a service keeps exiting, so it reports each such service once, with the gateway's URL.
func (d *Development) awaitServices(ctx context.Context) {
	reported := map[*Backend]bool{}
	reportFailures := func() {
		for _, b := range d.Supervised {
			if _, state := b.Address(); state == Restarting && !reported[b] {
				reported[b] = true
				d.Console.Announce(fmt.Sprintf("  waiting for %s, which has exited; correct the error "+
					"that it has logged, or use the other services at %s\n", b.Name, d.url()))
			}
		}
	}
	for _, b := range d.Supervised {
		AwaitReady(ctx, func(ctx context.Context) error {
			reportFailures()
			return b.Ready(ctx, nil) // ask the service, because Gateway.Ready caches its results
		})
	}
}

// welcomeText returns the text with the gateway's URL, the sample users and the pages to try.
func (d *Development) welcomeText(users []*demoUser, services []*Backend, docsPath string) string {
	var text strings.Builder
	logins := filepath.Join(d.Dir, authsetup.LoginsFile)
	fmt.Fprintf(&text, "\ndongne is up: %s (press Ctrl-C to stop)\n", d.url())
	if d.demo {
		text.WriteString("  this is a demo, whose users and money are not real\n")
	}
	for _, user := range users {
		if errors.Is(user.loginErr, errUnauthorized) { // the password was changed
			fmt.Fprintf(&text, "  the password of %s does not match the one in %s\n",
				user.Login.Login, logins)
			continue
		}
		fmt.Fprintf(&text, "  log in as %-6s with %s\n", user.Login.Login, user.Password)
	}
	if len(users) > 0 {
		fmt.Fprintf(&text, "  (saved in %s)\n", logins)
	}
	if provider := lookupEnv(d.Environ, "AUTH_URL"); d.Auth == nil && provider != "" {
		fmt.Fprintf(&text, "  callers authenticate with tokens from %s\n", serve.Redact(provider))
	} else if d.Auth == nil {
		text.WriteString("  running without auth: the X-User header identifies callers, " +
			"and only this machine can connect\n")
	}
	text.WriteString("try first:\n")
	shown := 0
	home := slices.IndexFunc(services, isHome)
	if home >= 0 && len(users) > 1 {
		fmt.Fprintf(&text, "  %s/        %s; use the account %s\n",
			d.url(), services[home].info.summary, users[1].Login.Login)
		shown++
	}
	for _, suggestion := range suggestedPages {
		if shown == maxSuggestions || findBackend(services, suggestion.service) == nil {
			continue
		}
		if len(users) == 0 {
			suggestion.accountHint = ""
		}
		fmt.Fprintf(&text, "  %s/%-7s %s%s\n",
			d.url(), suggestion.service+"/", suggestion.description, suggestion.accountHint)
		shown++
	}
	fmt.Fprintf(&text, "API reference: %s%s\n", d.url(), docsPath)
	return text.String() + "\n"
}

// logIn logs the sample users in concurrently, as soon as auth is ready.
func (d *Development) logIn(ctx context.Context) []*demoUser {
	if len(d.logins) == 0 {
		return nil
	}
	authReady := func(ctx context.Context) error { return d.Auth.Ready(ctx, nil) }
	if err := AwaitReady(ctx, authReady); err != nil {
		return nil
	}
	users := make([]*demoUser, len(d.logins))
	var wg sync.WaitGroup
	for i, l := range d.logins {
		users[i] = &demoUser{Login: l}
		wg.Go(func() { users[i].loginErr = users[i].logIn(ctx, d.Auth) })
	}
	wg.Wait()
	return users
}

// logOut ends the sessions that logIn has started. They would otherwise appear on the users'
// account pages.
func (d *Development) logOut(ctx context.Context, users []*demoUser) {
	for _, user := range users {
		if user.token == "" {
			continue
		}
		if err := user.send(ctx, d.Auth, "POST", "/logout", nil, nil); err != nil && ctx.Err() == nil {
			d.log.Warn("cannot log a sample user out", "login", user.Login.Login, "error", err)
		}
	}
}
