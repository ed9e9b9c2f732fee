package service

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

type channelJSON struct {
	ID, Name    string
	MemberCount int `json:"member_count"`
	Joined      bool
}

func (a userClient) createChannel(name string) (id string) {
	a.T.Helper()
	body := map[string]string{"kind": "channel", "name": name}
	return servetest.Decode[roomJSON](a.Post("/rooms", body).Want(201)).ID
}

func (a userClient) join(id, user string) *servetest.Reply {
	a.T.Helper()
	return a.Post("/rooms/"+id+"/members", map[string]string{"user": user})
}

// channels lists the channels that match a filter, across all pages. It formats each one as its
// name, a colon and its number of members, followed by "*" if the user has joined it.
func (a userClient) channels(filter string) string {
	a.T.Helper()
	var all []string
	query := url.Values{"limit": {"2"}, "name": {filter}}
	for {
		page := list[channelJSON](a, "/channels?"+query.Encode())
		for _, c := range page.Items {
			text := fmt.Sprintf("%s:%d", c.Name, c.MemberCount)
			if c.Joined {
				text += "*"
			}
			all = append(all, text)
		}
		if page.Next == "" {
			return strings.Join(all, " ")
		}
		query.Set("cursor", page.Next)
	}
}

// wantChannels checks the channels that match a filter. Each channel in want has the form
// name:members, followed by "*" if the user has joined it.
func (a userClient) wantChannels(filter, want string) {
	a.T.Helper()
	if got := a.channels(filter); got != want {
		a.T.Errorf("the channels that match %q are %q, want %q", filter, got, want)
	}
}

func TestChannels(t *testing.T) { onEachLog(t, testChannels) }

func testChannels(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	bo.wantChannels("", "")
	general := ana.createChannel("general")
	ana.createRoom("group", "bo")
	ana.createRoom("direct", "bo")
	cafe := ana.createChannel("CAFÉ")
	ana.createChannel("동네소식")
	ana.post(general, "secret")
	bo.wantChannels("", "general:1 CAFÉ:1 동네소식:1")
	if body := bo.Get("/channels").Body; strings.Contains(body, `"ana"`) || strings.Contains(body, "secret") {
		t.Errorf("a non-member sees a member or a message: %s", body)
	}

	// The filter is a plain substring, which ignores case and Unicode normalization.
	bo.wantChannels("NER", "general:1")
	bo.wantChannels("cafe\u0301", "CAFÉ:1")
	bo.wantChannels("소식", "동네소식:1")
	bo.wantChannels(".*", "")

	// If channels change between the requests for two pages, no channel is repeated or skipped.
	first := list[channelJSON](bo, "/channels?limit=1")
	bo.join(first.Items[0].ID, "bo").Want(204)
	ana.Patch("/rooms/"+cafe, `{"name":"tea"}`).Want(200)
	ana.createChannel("a")
	rest := list[channelJSON](bo, "/channels?cursor="+first.Next)
	if len(first.Items) != 1 || len(rest.Items) != 3 || rest.Items[0].ID != cafe || rest.Next != "" {
		t.Errorf("the pages are %v and %v, "+
			"want 1 channel and then the other 3, starting with the renamed one", first, rest)
	}

	const want = "general:2* tea:1 동네소식:1 a:1"
	bo.wantChannels("", want)
	// Restart once normally, and once without the history files, which the node then rebuilds.
	for _, whileStopped := range []func(string) error{nil, removeHistory} {
		c.restart("n1", whileStopped)
		c.as("bo", "n1").wantChannels("", want)
	}
}

func TestChannelsRejectBadQueries(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		tooLong := "name=" + strings.Repeat("a", room.MaxNameBytes+1)
		for _, query := range []string{"cursor=x", "limit=0", "name=%ff", "name=a&name=b", "q=a", tooLong} {
			c.as("ana", "n1").Get("/channels?" + query).Want(400)
		}
		c.as("", "n1").Get("/channels").Want(401)
	})
}

func TestChannelsThatAreNotListed(t *testing.T) { onEachLog(t, testChannelsThatAreNotListed) }

func testChannelsThatAreNotListed(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo, chae := c.as("ana", "n1"), c.as("bo", "n1"), c.as("chae", "n1")
	id := ana.createChannel("general")
	chae.join(id, "chae").Want(204)
	ana.Put("/blocks/bo", nil).Want(204)
	ana.Put("/blocks/chae", nil).Want(204)
	bo.wantChannels("", "")
	bo.join(id, "bo").WantProblem(403, "blocked")
	chae.wantChannels("", "general:2*") // a block does not remove a member

	ana.removeMember(id, "ana")
	c.as("dae", "n1").wantChannels("", "") // a channel is not offered without its owner
	chae.wantChannels("", "general:1*")

	// A channel without members is not listed.
	chae.removeMember(id, "chae")
	c.as("dae", "n1").wantChannels("", "")
}

// Both nodes list the channels in the same order, regardless of where they were created.
func TestChannelsOnTwoNodes(t *testing.T) { onEachLog(t, testChannelsOnTwoNodes) }

func testChannelsOnTwoNodes(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	c.cutLink("n1", "n2")
	for i, node := range []string{"n1", "n2", "n1", "n2"} {
		c.as("ana", node).createChannel(fmt.Sprint("c", i))
	}
	c.healLink("n1", "n2")
	const want = "c0:1 c1:1 c2:1 c3:1"
	for _, node := range []string{"n1", "n2"} {
		testwait.Eventually(t, "all channels on "+node, func() bool {
			return c.as("bo", node).channels("") == want
		})
	}
	c.restart("n2", nil) // n2's snapshot has the rooms in the order in which they arrived
	c.as("bo", "n2").wantChannels("", want)
}

// TestStoredChannels lists the channels in a data directory that was written by release 0.2.0,
// before chat could list channels.
func TestStoredChannels(t *testing.T) {
	for _, from := range []string{"snapshot", "log"} {
		t.Run(from, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				dir := servetest.Stored(t, "../testdata/69627d4-channels.tar.gz")
				if from == "log" {
					testcheck.NoError(t, removeHistory(dir))
				}
				c.env["DATA_DIR"] = dir
				c.start("n1")
				c.as("bo", "n1").wantChannels("", "general:2* 동네소식:1")
			})
		})
	}
}
