package people

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"

	"dongne/full/internal/feed"
	"dongne/full/internal/servicetoken"
)

// Deletions follows auth's feed of account events, so that a service can remove the data of deleted
// users. To react to disabled users too, use a feed.Follower directly. All fields are required.
type Deletions struct {
	// Credentials identify the service to auth. The client needs the scope [Scope].
	Credentials servicetoken.Credentials
	Log         *slog.Logger

	// Position reads the service's stored position in the feed, and Save stores a new position. See
	// feed.Follower for their requirements.
	Position func(ctx context.Context) (string, error)
	Save     func(ctx context.Context, step feed.Step) error
	// Users returns the IDs of all users whose data the service has. Run asks auth about these
	// users at the first start, and whenever it has missed events.
	Users func(ctx context.Context) ([]string, error)
	// Remove removes a user's data. It is called at least once for each deleted user, even for one
	// that the service has never seen, so it must be safe to repeat.
	Remove func(ctx context.Context, user string) error
}

// Run follows the feed until ctx is done. Without credentials, it returns immediately.
func (d Deletions) Run(ctx context.Context) {
	if !d.Credentials.Configured() {
		if d.Credentials.AuthURL != nil {
			d.Log.Warn("this service does not remove the data of deleted users; that needs " +
				"CLIENT_ID and CLIENT_SECRET of a client in dongne's auth with the scope " + Scope)
		}
		return
	}
	client := d.Credentials.Client(Scope)
	auth := NewClient(d.Credentials.AuthURL, client)
	feed.Follower{
		URL:      d.Credentials.AuthURL.JoinPath("people/events").String(),
		Client:   client,
		Log:      d.Log,
		Position: d.Position,
		Save:     d.Save,
		Handle:   d.handle,
		// Resync does not need its feed.Step argument, which protects against overwriting the
		// result of a newer event. A deletion is final, so no newer event can contradict it.
		Resync: func(ctx context.Context, _ feed.Step) error { return d.resync(ctx, auth) },
	}.Run(ctx)
}

func (d Deletions) handle(ctx context.Context, data []byte, step feed.Step) error {
	var event Event
	if err := json.Unmarshal(data, &event); err != nil {
		return fmt.Errorf("decode event %s: %w", step.To, err)
	}
	if event.Status != Deleted {
		return feed.ErrIgnored
	}
	if err := d.Remove(ctx, event.User); err != nil {
		return fmt.Errorf("remove the data of user %s: %w", event.User, err)
	}
	return d.Save(ctx, step)
}

// resync removes the data of every user whom auth reports as deleted. It keeps the data of users
// whom auth does not know, because auth might have been restored from an old backup.
func (d Deletions) resync(ctx context.Context, auth *Client) error {
	users, err := d.Users(ctx)
	if err != nil {
		return err
	}
	found, err := auth.ByIDs(ctx, "", users) // the HTTP client adds the Authorization header
	if err != nil {
		return err
	}
	for _, person := range found {
		if person.Status != Deleted {
			continue
		}
		if err := d.Remove(ctx, person.ID); err != nil {
			return fmt.Errorf("remove the data of user %s: %w", person.ID, err)
		}
	}
	return nil
}
