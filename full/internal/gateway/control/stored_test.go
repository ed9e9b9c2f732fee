package control

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
)

// The fixture is a log that a gateway at release 0.1.0 wrote, with a snapshot and later slots. Its
// settings must still take effect, callers must stay on their sides, and the release must be able
// to continue.
func TestStoredAa7bca6(t *testing.T) { checkStored(t, servetest.Stored(t, "testdata/aa7bca6.tar.gz")) }

// If the snapshot is damaged, the node replays the log instead. The log has been trimmed, but its
// first segment is still on disk, so the state is the same.
func TestStoredWithDamagedSnapshot(t *testing.T) {
	dir := servetest.Stored(t, "testdata/aa7bca6.tar.gz")
	if err := os.Truncate(filepath.Join(dir, "00000000000000000256.snapshot"), 200); err != nil {
		t.Fatal(err)
	}
	checkStored(t, dir)
}

func checkStored(t *testing.T, dir string) {
	c := newCluster(t, "g1")
	c.dirs["g1"] = dir
	c.start("g1")
	n := c.node("g1")
	type route struct {
		Switch        Switch
		Canary        Canary
		Strangler     Strangler
		Stamps        [3]string // of the three settings above
		DivertedUsers string    // the users from u0 to u19 who are not routed to the primary
	}
	got := map[string]route{}
	for _, name := range []string{"auth", "chat", "geo", "logs", "pay", "search"} {
		r := n.Table().Route(name)
		divertedUsers := ""
		for i := range 20 {
			if r.Decide(time.Unix(1_800_000_000, 0), fmt.Sprint("u", i)).Side != SideOwn {
				divertedUsers += fmt.Sprint(" ", i)
			}
		}
		got[name] = route{
			Switch:        r.Switch,
			Canary:        r.Canary,
			Strangler:     r.Strangler,
			Stamps:        [3]string{r.SwitchStamp.String(), r.CanaryStamp.String(), r.StranglerStamp.String()},
			DivertedUsers: divertedUsers,
		}
	}
	on, idle := Switch{Mode: On}, Canary{Phase: Idle}
	want := map[string]route{
		"auth": {Switch: on, Canary: idle},
		"chat": {
			Switch: on,
			Canary: Canary{
				Phase: Releasing, Holder: "admin", Candidate: "http://127.0.0.1:42911/v2",
				Weight: 25, Release: 9844998307667646824, Guard: Guard{MinSamples: 7},
			},
			Stamps:        [3]string{"1797903372197.0.g1", "1797903372211.0.g1"},
			DivertedUsers: " 2 13 16 19",
		},
		"geo": {
			Switch: Switch{
				Mode: Static, Status: 503, ContentType: "text/plain; charset=utf-8", Body: "잠시 쉬어요",
			},
			Canary: idle,
			Stamps: [3]string{"1797903372212.0.g1"},
		},
		"logs": {
			Switch: Switch{Mode: Off, Expires: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)},
			Canary: idle,
			Stamps: [3]string{"1797903372216.0.g1"},
		},
		"pay": {
			Switch: on,
			Canary: Canary{Phase: Idle, Primary: "http://127.0.0.1:40983", Released: true},
			Stamps: [3]string{"", "1797903372228.0.g1"},
		},
		"search": {
			Switch: on,
			Canary: Canary{Phase: Idle, RolledBack: "느려요"},
			Strangler: Strangler{
				Legacy: "http://127.0.0.1:46815", Weight: 20, Shadow: true, Salt: 2635088582220599830,
			},
			Stamps:        [3]string{"", "1797903372244.0.g1", "1797903372230.0.g1"},
			DivertedUsers: " 0 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19",
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("stored settings (-want +got):\n%s", diff)
	}
	audit := n.Audit(MaxAuditEntries)
	if len(audit) != 296 || audit[0].What != "rollback: 느려요" || audit[295].What != "off" ||
		audit[295].By != "admin" {
		t.Errorf("the audit log has %d entries from %+v to %+v, want 296 from admin's \"off\" to a rollback",
			len(audit), audit[len(audit)-1], audit[0])
	}
	if _, err := n.Step(t.Context(), "chat", Request{By: "admin"}, Step{Do: Complete}); err != nil {
		t.Errorf("completing the stored release: %v", err)
	}
}

// The fixture is a log that release 0.2.0 wrote, which added the mode Redirect. It has a snapshot
// and later slots.
func TestStored69627d4(t *testing.T) {
	c := newCluster(t, "g1")
	c.dirs["g1"] = servetest.Stored(t, "testdata/69627d4.tar.gz")
	c.start("g1")
	n := c.node("g1")
	blog, shop := n.Table().Route("blog"), n.Table().Route("shop")
	got := []any{blog.Switch, blog.Strangler.Legacy, shop.Canary, len(n.Audit(MaxAuditEntries))}
	want := []any{
		Switch{Mode: Redirect, Upstream: "https://cdn.example.com", Path: "/img/"},
		"http://127.0.0.1:36249/old",
		Canary{Phase: Releasing, Holder: "admin", Candidate: "http://127.0.0.1:36249/v2", Weight: 25,
			Release: 16469002183644728630},
		265, // the number of audit entries
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("stored state mismatch (-want +got):\n%s", diff)
	}
}
