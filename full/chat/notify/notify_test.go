package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// An unread message causes one push to each of the user's browsers, and one webhook event. A
// message that is read in time causes neither.
func TestUnreadMessageIsNotifiedOnce(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.chat.post("junho") // sent before the notifier first started, so it is ignored
		n := c.open("n1")
		c.subscribe(n, "junho", 1)
		c.subscribe(n, "junho", 2)
		_, _, err := n.Webhooks().Create(t.Context(), "admin", "k", "http://ops.example/", nil)
		testcheck.NoError(t, err)
		at := time.Now()
		id := c.chat.post("junho", "sora")
		seen := c.chat.post("junho")
		advance(DefaultDelay - time.Second)
		c.chat.markRead(seen)
		if pushes, hooks := c.network.takeRequests(); len(pushes)+len(hooks) != 0 {
			t.Errorf("before the delay: got pushes %+v and webhooks %q, want none", pushes, hooks)
		}
		advance(3 * time.Second)
		pushes, hooks := c.network.takeRequests()
		want := fmt.Sprintf(`{"room":"r1","message":%q,"from":"minji","text":"text 2","at":%q}`,
			id, at.UTC().Format(time.RFC3339Nano))
		for _, p := range pushes {
			if p.Text != want || p.Key != n.Key() || p.TTL != 24*60*60 || p.Topic != "" {
				t.Errorf("push %+v, want %s", p, want)
			}
		}
		if len(pushes) != 2 || len(hooks) != 1 {
			t.Fatalf("%d pushes, %d webhooks, want 2, 1", len(pushes), len(hooks))
		}
		var got struct {
			ID, Type, Source, Subject string
			Data                      unseenData
		}
		testcheck.NoError(t, json.Unmarshal([]byte(hooks[0]), &got))
		data := unseenData{
			Room: "r1", Message: id, From: "minji", Text: "text 2", Users: []string{"junho", "sora"},
		}
		if got.ID != id || got.Type != UnseenType || got.Source != "/chat/rooms/r1" ||
			got.Subject != id || !cmp.Equal(data, got.Data) {
			t.Errorf("the webhook got %s, want event %s with the data %+v", hooks[0], id, data)
		}
		advance(time.Hour)
		if pushes, hooks := c.network.takeRequests(); len(pushes)+len(hooks) != 0 {
			t.Errorf("an hour later: got pushes %+v and webhooks %q, want none", pushes, hooks)
		}
	})
}

// While there are no browsers or webhooks, the notifier reads no messages. A user who then
// subscribes is notified of later messages.
func TestMessagesAreSkippedWithoutSubscribers(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		for range 100 {
			c.chat.post("junho")
			advance(time.Second)
		}
		if c.chat.readCount > 0 {
			t.Errorf("%d messages were read without subscribers, want 0", c.chat.readCount)
		}
		if n.progress().Position == "1" {
			t.Error("the saved position is still 1 after 100 s, want it to advance")
		}
		c.subscribe(n, "junho", 1)
		c.chat.post("junho")
		advance(time.Minute)
		pushes, _ := c.network.takeRequests()
		// The last few messages before the subscription may not have been skipped yet, so they can
		// cause pushes too.
		if len(pushes) == 0 || len(pushes) > 5 || !strings.Contains(pushes[len(pushes)-1].Text, "text 101") {
			t.Errorf("after subscribing: got pushes %+v, want 1 to 5 that end with text 101", pushes)
		}
	})
}

// Each user gets exactly one push per message, while three processes share the log and restart at
// random.
func TestExactlyOnePushAcrossRestarts(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 1, 16) {
		simulate(t, func(t *testing.T, c *cluster) {
			rng := rand.New(rand.NewPCG(seed, 1))
			names := []string{"n1", "n2", "n3"}
			processes := []*Notifier{c.open(names[0]), c.open(names[1]), c.open(names[2])}
			c.subscribe(processes[0], "junho", 1)
			c.subscribe(processes[1], "sora", 2)
			var want []string
			for range 200 {
				users := [][]string{nil, {"junho"}, {"junho", "sora"}, {"nobody"}}[rng.IntN(4)]
				id := c.chat.post(users...)
				if !slices.Contains(users, "nobody") { // that user has no browser
					// junho has browser 1, and sora has browser 2.
					for i := range users {
						want = append(want, fmt.Sprintf("/browser/%d %s", i+1, id))
					}
				}
				advance(time.Duration(rng.Int64N(int64(5 * time.Second))))
				if i := rng.IntN(20); i < len(processes) {
					if err := processes[i].Close(); err != nil {
						t.Error(err)
					}
					processes[i] = c.open(names[i])
				}
			}
			advance(time.Minute)
			var got []string
			pushes, _ := c.network.takeRequests()
			for _, p := range pushes {
				var m struct{ Message string }
				testcheck.NoError(t, json.Unmarshal([]byte(p.Text), &m))
				got = append(got, p.Path+" "+m.Message)
			}
			slices.Sort(got)
			slices.Sort(want)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("seed %d: pushes (-want +got):\n%s", seed, diff)
			}
			keys := []string{processes[0].Key(), processes[1].Key(), processes[2].Key()}
			if keys[0] != keys[1] || keys[1] != keys[2] {
				t.Errorf("the processes have the keys %q, want the same key", keys)
			}
		})
	}
}

// A browser belongs to one user at a time, and a user has at most MaxBrowsers.
func TestBrowserOwnershipAndLimit(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		for i := range MaxBrowsers + 2 {
			c.subscribe(n, "junho", i)
		}
		id := c.subscribe(n, "sora", 5)
		if err := n.Unsubscribe(t.Context(), "junho", id); !errors.Is(err, ErrUnknown) {
			t.Errorf("Unsubscribe of sora's browser by junho = %v, want ErrUnknown", err)
		}
		pushedBrowsers := func(users ...string) (paths []string) {
			c.chat.post(users...)
			advance(time.Minute)
			pushes, _ := c.network.takeRequests()
			for _, p := range pushes {
				paths = append(paths, strings.TrimPrefix(p.Path, "/browser/"))
			}
			slices.Sort(paths)
			return paths
		}
		// Browsers 0 and 1 were the oldest and were removed, and browser 5 now belongs to sora.
		if diff := cmp.Diff(strings.Fields("10 11 2 3 4 6 7 8 9"), pushedBrowsers("junho")); diff != "" {
			t.Errorf("junho's browsers (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff([]string{"5"}, pushedBrowsers("sora")); diff != "" {
			t.Errorf("sora's browsers (-want +got):\n%s", diff)
		}
		if err := n.Unsubscribe(t.Context(), "sora", id); err != nil {
			t.Error(err)
		}
		if paths := pushedBrowsers("sora"); paths != nil {
			t.Errorf("after Unsubscribe: pushes went to the browsers %q, want none", paths)
		}
		invalid := webpush.Subscription{Endpoint: "ftp://push.example"}
		_, err := n.Subscribe(t.Context(), "sora", "s_sora", invalid)
		if !errors.Is(err, ErrInvalid) {
			t.Errorf("Subscribe with an ftp: endpoint = %v, want ErrInvalid", err)
		}
	})
}

// A push is retried after a 429, respecting Retry-After. A 410 removes the subscription. A 413
// fails only that push.
func TestPushServiceErrors(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		c.network.respondToPush = func(path string, w http.ResponseWriter) {
			w.Header().Set("Retry-After", "90")
			statuses := map[string]int{
				"/browser/1": http.StatusTooManyRequests,
				"/browser/2": http.StatusGone,
				"/browser/3": http.StatusRequestEntityTooLarge,
			}
			w.WriteHeader(statuses[path])
		}
		for i, user := range []string{"busy", "gone", "refusing"} {
			c.subscribe(n, user, i+1)
		}
		start := time.Now()
		c.chat.post("busy", "gone", "refusing")
		advance(DefaultDelay + 89*time.Second)
		if pushes, _ := c.network.takeRequests(); len(pushes) != 3 {
			t.Errorf("%d pushes at first, want 3", len(pushes))
		}
		advance(10 * time.Second)
		if pushes, _ := c.network.takeRequests(); len(pushes) != 1 || pushes[0].Path != "/browser/1" {
			t.Errorf("after %v: got pushes %+v, want one retry to browser 1", time.Since(start), pushes)
		}
		advance(time.Hour)
		c.chat.post("gone", "refusing")
		advance(time.Minute)
		if pushes, _ := c.network.takeRequests(); len(pushes) != 3 || pushes[2].Path != "/browser/3" {
			t.Errorf("at the end: got pushes %+v, want two more retries to browser 1 and a new push to browser 3",
				pushes)
		}
		var metrics strings.Builder
		n.Metrics(&metrics)
		for _, line := range []string{
			`webpush_messages_total{outcome="failed"} 3`, `webpush_messages_total{outcome="gone"} 1`,
			"webhook_leader 0",
		} {
			if !strings.Contains(metrics.String(), line+"\n") {
				t.Errorf("metrics lack %s:\n%s", line, metrics.String())
			}
		}
	})
}

func TestNoRetryAfterReading(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.subscribe(c.open("n1"), "junho", 1)
		c.network.respondToPush = func(_ string, w http.ResponseWriter) { w.WriteHeader(503) }
		id := c.chat.post("junho")
		advance(DefaultDelay + time.Second)
		c.chat.markRead(id)
		advance(time.Hour)
		if pushes, _ := c.network.takeRequests(); len(pushes) != 1 {
			t.Errorf("%d attempts, want 1", len(pushes))
		}
	})
}

// After downtime, messages older than maxMessageAge are skipped. If chat cannot resume from the
// saved position, the notifier continues with new messages.
func TestOldMessagesAndLostPositionAreSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		n := c.open("n1")
		c.subscribe(n, "junho", 1)
		testcheck.NoError(t, n.Close())
		c.chat.post("junho")
		advance(maxMessageAge)
		c.chat.post("junho")
		advance(time.Minute)
		c.open("n2")
		advance(time.Minute)
		pushes, _ := c.network.takeRequests()
		if len(pushes) != 1 || !strings.Contains(pushes[0].Text, "text 2") {
			t.Errorf("after an hour: %+v, want the second message", pushes)
		}
		c.chat.mu.Lock()
		c.chat.positionLost = true
		c.chat.mu.Unlock()
		c.chat.post("junho")
		advance(time.Minute)
		c.chat.post("junho")
		advance(time.Minute)
		pushes, _ = c.network.takeRequests()
		if len(pushes) != 1 || !strings.Contains(pushes[0].Text, "text 4") {
			t.Errorf("after the position was lost: %+v, want the fourth message", pushes)
		}
	})
}

// A notifier on files restores its state from a snapshot and the slots after it.
func TestFileStoreSurvivesRestart(t *testing.T) {
	c, dir := newCluster(t), t.TempDir()
	n := c.openFiles(dir)
	key, id := n.Key(), c.subscribe(n, "junho", 1)
	_, err := n.log.Snapshot(t.Context())
	testcheck.NoError(t, err)
	c.subscribe(n, "sora", 2)
	testcheck.NoError(t, n.Close())
	n = c.openFiles(dir)
	kept := n.Key() == key && len(n.browsers("sora")) == 1
	if !kept || n.Unsubscribe(t.Context(), "junho", id) != nil {
		t.Errorf("after a restart: %+v, want the key %s and both subscriptions", n.progress(), key)
	}
}

func TestTruncateText(t *testing.T) {
	long := strings.Repeat("가", maxTextRunes)
	for text, want := range map[string]string{
		"":          "",
		"가나":        "가나",
		long:        long,
		long + "나다": long + "…",
	} {
		if got := truncateText(text); got != want {
			t.Errorf("truncateText(%q) = %q, want %q", text, got, want)
		}
	}
}

// U+0000 is replaced in a webhook's text, because some receivers cannot store it.
func TestWebhookTextHasNoNUL(t *testing.T) {
	var got struct{ Data unseenData }
	chat := newFakeChat()
	chat.edit("m1", "a\x00b")
	source := webhookSource{&Notifier{config: Config{Chat: chat}}}
	e, _, _ := source.render(&event{ID: "m1", Users: []string{"junho"}}, "1")
	body := e.Body
	if err := json.Unmarshal(body, &got); err != nil || got.Data.Text != "a\uFFFDb" {
		t.Errorf("the webhook body is %s (error %v), want the NUL replaced by U+FFFD", body, err)
	}
}
