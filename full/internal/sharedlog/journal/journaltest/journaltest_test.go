package journaltest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A recorder collects the failures of a check.
type recorder struct {
	testing.TB
	failures []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

type (
	post   struct{ Replies []*post }
	totals struct{ Count uint }
	forum  struct {
		totals
		Opened time.Time
		Posts  []*post
		Likes  map[string][]string
	}
)

func copyForum(f *forum) *forum {
	c := *f
	c.Posts = slices.Clone(f.Posts)
	c.Likes = map[string][]string{}
	for id, users := range f.Likes {
		c.Likes[id] = slices.Clone(users)
	}
	return &c
}

func TestCheckFieldsNamesTheField(t *testing.T) {
	immutable := []string{"forum.Posts[]", "post.Replies", "post.Replies[]"}
	CheckFields(t, copyForum, immutable...)

	for want, makeMistake := range map[string]func(copied, original *forum){
		"shares forum.Posts ":    func(c, f *forum) { c.Posts = f.Posts },
		"shares forum.Likes[] ":  func(c, f *forum) { c.Likes = maps.Clone(f.Likes) },
		"value of forum.Likes[]": func(c, _ *forum) { clear(c.Likes) },
		"value of forum.Posts":   func(c, _ *forum) { c.Posts = c.Posts[:0] },
		"value of forum.Opened":  func(c, _ *forum) { c.Opened = time.Time{} },
		"value of forum.totals":  func(c, _ *forum) { c.Count = 0 },
	} {
		wrongCopy := func(f *forum) *forum {
			c := copyForum(f)
			makeMistake(c, f)
			return c
		}
		r := &recorder{TB: t}
		CheckFields(r, wrongCopy, immutable...)
		if len(r.failures) != 1 || !strings.Contains(r.failures[0], want) {
			t.Errorf("CheckFields() reports %q, want one failure with %q", r.failures, want)
		}
	}

	r := &recorder{TB: t}
	CheckFields(r, copyForum, "forum.Posts[]")
	if !strings.Contains(fmt.Sprint(r.failures), "shares post.Replies ") {
		t.Errorf("CheckFields() reports %q, want the field of the shared posts", r.failures)
	}
}

// A counter is atomic, so that sharing it is wrong, but not a data race.
type counter struct{ atomic.Int64 }

func (c *counter) MarshalJSON() ([]byte, error) { return fmt.Append(nil, c.Load()), nil }

func TestCheckChangesNoticesAModifiedCopy(t *testing.T) {
	var state counter
	r := &recorder{TB: t}
	CheckChanges(r, &state, func(c *counter) *counter { return c }, func() { state.Add(1) })
	if len(r.failures) != 1 {
		t.Errorf("CheckChanges() reports %q, want one failure", r.failures)
	}
}
