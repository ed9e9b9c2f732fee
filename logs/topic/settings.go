package topic

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"dongne/internal/queue"
	"dongne/internal/serve"
)

// About is a topic as a list has it.
type About struct {
	Topic          string `json:"topic"`
	Partitions     int    `json:"partitions"`
	RetentionBytes int64  `json:"retention_bytes"`
	Retention      string `json:"retention"`
	Messages       int64  `json:"messages"` // that it has
	Bytes          int64  `json:"bytes"`    // of the log that hold them

	sent int64 // messages that it ever had
}

func aboutOf(name string, s *queue.State) About {
	c := s.Config()
	a := About{Topic: name, Partitions: c.Partitions, RetentionBytes: c.RetainBytes, Retention: time.Duration(c.RetainFor).String()}
	a.Bytes, _ = s.Size()
	for _, partition := range s.Partitions() {
		first, next := s.Bounds(partition)
		a.Messages, a.sent = a.Messages+next-first, a.sent+next
	}
	return a
}

// about returns the topics, by name.
func (q *Queue) about() []About {
	q.mu.RLock()
	topics := maps.Clone(q.topics)
	q.mu.RUnlock()
	all := make([]About, 0, len(topics))
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		topics[name].read(func(s *queue.State) { all = append(all, aboutOf(name, s)) })
	}
	return all
}

func (q *Queue) listTopics(w http.ResponseWriter, _ *http.Request) error {
	return serve.List(w, q.about(), "")
}

// settings are what can be set of a topic; what is absent stays.
type settings struct {
	Partitions     *int    `json:"partitions"`
	RetentionBytes *int64  `json:"retention_bytes"`
	Retention      *string `json:"retention"`
}

const (
	retentionBytesMin = 1 << 20
	retentionMin      = time.Second
)

func (s *settings) apply(c *queue.Config) error {
	if s.Partitions != nil {
		if *s.Partitions < 1 || *s.Partitions > partitionsMax {
			return invalid("partitions: want an integer from 1 to %d", partitionsMax)
		}
		if *s.Partitions < c.Partitions {
			return serve.Problem(http.StatusConflict, "partitions-fewer",
				"the topic has %d partitions, and partitions cannot be removed", c.Partitions)
		}
		c.Partitions = *s.Partitions
	}
	if s.RetentionBytes != nil {
		if c.RetainBytes = *s.RetentionBytes; c.RetainBytes < retentionBytesMin {
			return invalid("retention_bytes: want at least %d", retentionBytesMin)
		}
	}
	if s.Retention != nil {
		d, err := time.ParseDuration(*s.Retention)
		if err != nil || d < retentionMin {
			return invalid("retention: want a duration of at least %v, such as 72h", retentionMin)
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
	t, made, err := q.set(r.Context(), name, body.apply)
	if err != nil {
		return err
	}
	var about About
	t.read(func(s *queue.State) { about = aboutOf(name, s) })
	status := http.StatusOK
	if made {
		status = http.StatusCreated
	}
	return serve.JSON(w, status, about)
}

func (q *Queue) dropTopic(w http.ResponseWriter, r *http.Request) error {
	if err := q.drop(r.PathValue("topic")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
