package topic

import (
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
)

// groupOffsets is the body of a commit request and of its response. Offsets maps each partition to
// the next offset to read. AllowRewind allows the commit to lower an offset.
type groupOffsets struct {
	Group       string           `json:"group"`
	Offsets     map[string]int64 `json:"offsets"`
	AllowRewind bool             `json:"back,omitempty"`
}

const maxGroupBytes = 100

// commit stores a consumer group's offsets. It responds with the offsets that are stored afterward,
// which differ from the requested ones if the request tried to lower an offset without AllowRewind.
func (q *Queue) commit(w http.ResponseWriter, r *http.Request) error {
	t, err := q.findTopic(r.PathValue("topic"))
	if err != nil {
		return err
	}
	var body groupOffsets
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Group == "" || len(body.Group) > maxGroupBytes {
		return invalid("group: want 1 to %d bytes", maxGroupBytes)
	}
	if body.Offsets == nil {
		return invalid(`offsets: want the offsets from the last read, such as {"0":1200}`)
	}
	request := queue.Request{Group: t.groupKey(body.Group), AllowRewind: body.AllowRewind}
	for _, name := range slices.Sorted(maps.Keys(body.Offsets)) {
		if err := t.checkOffset(name, body.Offsets[name]); err != nil {
			return err
		}
		request.Commits = append(request.Commits, queue.Commit{Partition: name, Offset: body.Offsets[name]})
	}
	if _, err := q.commits.propose(r.Context(), &request); err != nil {
		return err
	}
	q.commits.read(func(s *queue.State) {
		for name := range body.Offsets {
			body.Offsets[name], _ = s.Committed(request.Group, name)
		}
	})
	return serve.JSON(w, http.StatusOK, groupOffsets{Group: body.Group, Offsets: body.Offsets})
}

// checkOffset returns a serve.Problem if the partition does not exist, or if the offset is outside
// the partition's range.
func (t *topicLog) checkOffset(partition string, offset int64) (err error) {
	t.read(func(s *queue.State) {
		n, parseErr := strconv.Atoi(partition)
		_, next := s.Bounds(partition)
		switch {
		case parseErr != nil || n < 0 || n >= s.Config().Partitions || strconv.Itoa(n) != partition:
			err = invalid("partition: %q is not a number from 0 to %d", partition, s.Config().Partitions-1)
		case offset < 0 || offset > next:
			err = serve.Problem(http.StatusBadRequest, "offset-invalid",
				"offset %d is out of range: partition %s has offsets 0 to %d", offset, partition, next)
		}
	})
	return err
}

// groupKey returns the key under which the log of commits stores a consumer group's offsets for
// this topic.
func (t *topicLog) groupKey(name string) string { return filepath.Base(t.dir) + "/" + name }

// partitionOffsets describes one partition. First is the offset of its oldest retained message, and
// Next is the offset that its next message will get. Committed is the offset that a consumer group
// has committed, if any.
type partitionOffsets struct {
	Partition int    `json:"partition"`
	First     int64  `json:"first"`
	Next      int64  `json:"next"`
	Committed *int64 `json:"committed,omitempty"`
}

// listOffsets responds with each partition's range of offsets, and with the committed offsets of
// the requested group.
func (q *Queue) listOffsets(w http.ResponseWriter, r *http.Request) error {
	t, err := q.findTopic(r.PathValue("topic"))
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"group"})
	if err != nil {
		return err
	}
	var all []partitionOffsets
	t.read(func(s *queue.State) {
		for n := range s.Config().Partitions {
			first, next := s.Bounds(strconv.Itoa(n))
			all = append(all, partitionOffsets{Partition: n, First: first, Next: next})
		}
	})
	group := t.groupKey(query.Get("group"))
	q.commits.read(func(s *queue.State) {
		for n := range all {
			if offset, ok := s.Committed(group, strconv.Itoa(n)); ok {
				all[n].Committed = &offset
			}
		}
	})
	return serve.List(w, all, "")
}
