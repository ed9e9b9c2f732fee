package topic

import (
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"dongne/internal/queue"
	"dongne/internal/serve"
)

// progress is how far a group has come: by partition, the offset of the next message to read.
type progress struct {
	Group   string           `json:"group"`
	Offsets map[string]int64 `json:"offsets"`
	Back    bool             `json:"back,omitempty"`
}

const groupBytesMax = 100

func (q *Queue) commit(w http.ResponseWriter, r *http.Request) error {
	t, err := q.find(r.PathValue("topic"))
	if err != nil {
		return err
	}
	var body progress
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Group == "" || len(body.Group) > groupBytesMax {
		return invalid("group: want 1 to %d bytes", groupBytesMax)
	}
	if body.Offsets == nil {
		return invalid(`offsets: want the offsets from the last read, such as {"0":1200}`)
	}
	request := queue.Request{Group: t.group(body.Group), AllowRewind: body.Back}
	for _, name := range slices.Sorted(maps.Keys(body.Offsets)) {
		if err := t.check(name, body.Offsets[name]); err != nil {
			return err
		}
		request.Commits = append(request.Commits, queue.Commit{Partition: name, Offset: body.Offsets[name]})
	}
	if _, err := q.commits.do(r.Context(), &request); err != nil {
		return err
	}
	q.commits.read(func(s *queue.State) {
		for name := range body.Offsets {
			body.Offsets[name], _ = s.Committed(request.Group, name)
		}
	})
	return serve.JSON(w, http.StatusOK, progress{Group: body.Group, Offsets: body.Offsets})
}

// check says what is wrong with an offset from which a partition is to be read.
func (t *shelf) check(partition string, offset int64) (err error) {
	t.read(func(s *queue.State) {
		n, bad := strconv.Atoi(partition)
		_, next := s.Bounds(partition)
		switch {
		case bad != nil || n < 0 || n >= s.Config().Partitions || strconv.Itoa(n) != partition:
			err = invalid("partition: %q is not a number from 0 to %d", partition, s.Config().Partitions-1)
		case offset < 0 || offset > next:
			err = serve.Problem(http.StatusBadRequest, "offset-invalid",
				"offset %d is out of range: partition %s has offsets 0 to %d", offset, partition, next)
		}
	})
	return err
}

// group is the name under which what a group noted of this topic stands in the log of commits.
func (t *shelf) group(name string) string { return filepath.Base(t.dir) + "/" + name }

// offsetsOf is a partition as a list has it: the offsets of its first message and of the next one, and what a group noted.
type offsetsOf struct {
	Partition int    `json:"partition"`
	First     int64  `json:"first"`
	Next      int64  `json:"next"`
	Committed *int64 `json:"committed,omitempty"`
}

func (q *Queue) offsets(w http.ResponseWriter, r *http.Request) error {
	t, err := q.find(r.PathValue("topic"))
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"group"})
	if err != nil {
		return err
	}
	var all []offsetsOf
	t.read(func(s *queue.State) {
		for n := range s.Config().Partitions {
			first, next := s.Bounds(strconv.Itoa(n))
			all = append(all, offsetsOf{Partition: n, First: first, Next: next})
		}
	})
	group := t.group(query.Get("group"))
	q.commits.read(func(s *queue.State) {
		for n := range all {
			if offset, ok := s.Committed(group, strconv.Itoa(n)); ok {
				all[n].Committed = &offset
			}
		}
	})
	return serve.List(w, all, "")
}
