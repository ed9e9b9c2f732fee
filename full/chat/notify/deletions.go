package notify

import (
	"context"
	"errors"
	"maps"
	"slices"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"
)

// followDeletions removes the subscriptions of deleted users, until the Notifier is closed. It
// learns of these users from the auth service's feed, and saves its position in that feed as a log
// entry.
func (n *Notifier) followDeletions() {
	people.Deletions{
		Credentials: n.config.Credentials,
		Log:         n.config.Logger,
		Position:    n.feedPosition,
		Save:        n.saveFeedStep,
		Users:       n.subscribedUsers,
		Remove:      n.unsubscribeAll,
	}.Run(n.ctx)
}

func (n *Notifier) feedPosition(ctx context.Context) (string, error) {
	if err := n.log.Fresh(ctx); err != nil {
		return "", err
	}
	return n.progress().FeedPosition, nil
}

func (n *Notifier) saveFeedStep(ctx context.Context, step feed.Step) error {
	return n.propose(ctx, command{Kind: "follow", From: step.From, To: step.To})
}

func (n *Notifier) subscribedUsers(ctx context.Context) (users []string, err error) {
	if err := n.log.Fresh(ctx); err != nil {
		return nil, err
	}
	n.log.Read(func() { users = slices.Collect(maps.Keys(n.registry.Browsers)) })
	return users, nil
}

// unsubscribeAll removes all of a user's subscriptions, including those that other processes stored.
func (n *Notifier) unsubscribeAll(ctx context.Context, user string) error {
	if err := n.log.Fresh(ctx); err != nil {
		return err
	}
	for _, b := range n.browsers(user) {
		err := n.Unsubscribe(ctx, user, subscriptionID(b.Subscription))
		if err != nil && !errors.Is(err, ErrUnknown) {
			return err
		}
	}
	return nil
}
