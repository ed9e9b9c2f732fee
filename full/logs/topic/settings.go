package topic

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/units"
)

// Info describes a topic's settings and size.
type Info struct {
	Topic          string `json:"topic"`
	Partitions     int    `json:"partitions"`
	RetentionBytes int64  `json:"retention_bytes"`
	Retention      string `json:"retention"`
	Messages       int64  `json:"messages"` // currently retained
	Bytes          int64  `json:"bytes"`    // their size in the log

	sent int64 // messages sent since the topic was created
}

func newInfo(name string, s *queue.State) Info {
	c := s.Config()
	info := Info{
		Topic:          name,
		Partitions:     c.Partitions,
		RetentionBytes: c.RetainBytes,
		Retention:      time.Duration(c.RetainFor).String(),
	}
	info.Bytes, _ = s.Size()
	for _, partition := range s.Partitions() {
		first, next := s.Bounds(partition)
		info.Messages += next - first
		info.sent += next
	}
	return info
}

// topicInfos describes all topics, sorted by name.
func (q *Queue) topicInfos() []Info {
	q.mu.RLock()
	topics := maps.Clone(q.topics)
	q.mu.RUnlock()
	all := make([]Info, 0, len(topics))
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		topics[name].read(func(s *queue.State) { all = append(all, newInfo(name, s)) })
	}
	return all
}

func (q *Queue) listTopics(w http.ResponseWriter, _ *http.Request) error {
	return serve.List(w, q.topicInfos(), "")
}

// settings is the body of a request that configures a topic. Absent fields stay unchanged.
type settings struct {
	Partitions     *int    `json:"partitions"`
	RetentionBytes *int64  `json:"retention_bytes"`
	Retention      *string `json:"retention"`
}

const (
	minRetentionBytes = 1 << 20
	minRetention      = time.Second
)

// apply validates the settings that are present, and copies them to c. If it fails, the error is a
// serve.Problem.
func (s *settings) apply(c *queue.Config) error {
	if s.Partitions != nil {
		if *s.Partitions < 1 || *s.Partitions > maxPartitions {
			return invalid("partitions: want an integer from 1 to %d", maxPartitions)
		}
		if *s.Partitions < c.Partitions {
			return serve.Problem(http.StatusConflict, "partitions-fewer",
				"the topic has %d partitions, and partitions cannot be removed", c.Partitions)
		}
		c.Partitions = *s.Partitions
	}
	if s.RetentionBytes != nil {
		c.RetainBytes = *s.RetentionBytes
		if c.RetainBytes < minRetentionBytes {
			return invalid("retention_bytes: want at least %d", minRetentionBytes)
		}
	}
	if s.Retention != nil {
		d, err := units.ParseDuration(*s.Retention)
		if err != nil || d < minRetention {
			return invalid("retention: want a duration of at least %v, such as 12h or 3d", minRetention)
		}
		c.RetainFor = int64(d)
	}
	return nil
}

func invalid(format string, args ...any) error {
	return serve.Problem(http.StatusBadRequest, "request-invalid", format, args...)
}

func (q *Queue) putTopic(w http.ResponseWriter, r *http.Request) error {
	var body settings
	if r.ContentLength != 0 {
		if err := serve.Decode(r, &body); err != nil {
			return err
		}
	}
	name := r.PathValue("topic")
	t, created, err := q.configureTopic(r.Context(), name, body.apply)
	if err != nil {
		return err
	}
	var info Info
	t.read(func(s *queue.State) { info = newInfo(name, s) })
	status := http.StatusOK
	if created {
		status = http.StatusCreated
	}
	return serve.JSON(w, status, info)
}

func (q *Queue) dropTopic(w http.ResponseWriter, r *http.Request) error {
	if err := q.deleteTopic(r.PathValue("topic")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
