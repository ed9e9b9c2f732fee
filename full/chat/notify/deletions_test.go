package notify

import (
	"net/url"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

func TestDeletedUsersLoseSubscriptions(t *testing.T) {
	c, auth := newCluster(t), servetest.NewAuth(t)
	authURL, err := url.Parse(auth.URL)
	testcheck.NoError(t, err)
	open := func() *Notifier {
		config := c.config("n1")
		config.Sessions = nil // so that subscriptions need no session
		config.Credentials = servicetoken.Credentials{AuthURL: authURL, ID: "chat", Secret: "secret"}
		n, err := Open(t.Context(), config)
		testcheck.NoError(t, err)
		t.Cleanup(func() { n.Close() })
		return n
	}
	wantRemoved := func(n *Notifier, user string) {
		t.Helper()
		testwait.Eventually(t, "the removal of "+user, func() bool { return len(n.browsers(user)) == 0 })
	}
	n := c.open("n1") // without credentials
	// The names say what happens to each user: "early" is deleted before the notifier follows the
	// feed, "live" while it does, and "meanwhile" while it is stopped. "disabled" is only disabled.
	for i, user := range []string{"early", "live", "live", "meanwhile", "disabled"} {
		c.subscribeInSession(n, user, "s", i)
	}
	testcheck.NoError(t, n.Close())
	auth.SetStatus("early", people.Deleted)
	auth.SetStatus("disabled", people.Disabled)

	n = open()
	wantRemoved(n, "early")
	c.subscribeInSession(n, "live", "", 5)
	auth.SetStatus("live", people.Deleted)
	wantRemoved(n, "live")
	testwait.Eventually(t, "the feed position to pass all three status changes", func() bool {
		return n.progress().FeedPosition == "3"
	})
	_, err = n.log.Snapshot(t.Context())
	testcheck.NoError(t, err)
	testcheck.NoError(t, n.Close())

	n = c.open("n1")
	if got := n.progress().FeedPosition; got != "3" {
		t.Errorf("after a restart, the position is %q, want 3", got)
	}
	testcheck.NoError(t, n.Close())
	auth.SetStatus("meanwhile", people.Deleted)
	n = open()
	wantRemoved(n, "meanwhile")
	if len(n.browsers("disabled")) != 1 {
		t.Error("the subscription of a disabled user was removed")
	}
}
