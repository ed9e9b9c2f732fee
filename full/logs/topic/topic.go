// Package topic implements the logs service's message queue and its HTTP routes. Producers send
// messages to topics, which retain them in partitions for a limited time. Consumers can read them
// any number of times, and commit their offsets. Start with [Open] and [Queue].
//
// A send is acknowledged only after it is on disk. Each topic has its own log, so a topic with a
// long retention never keeps another topic's disk space from being freed. A queue.State records
// where each message is in that log. The queue's directory contains:
//
//	topics/<topic>@<id>/   a topic's log (see package filelog); the ID distinguishes it from a deleted
//	                       topic with the same name
//	commits/               the log of all committed offsets, which stays small because it is trimmed
package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/metrics"
	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

const (
	maxTopics         = 1000
	maxPartitions     = 1024
	retentionInterval = 2 * time.Second
	trashName         = "gone" // the name of a topic's directory while it is being removed
)

// defaultConfig holds the settings of a new topic.
var defaultConfig = queue.Config{Partitions: 1, RetainBytes: 1 << 30, RetainFor: int64(7 * 24 * time.Hour)}

var validName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,99}$`)

// Options configures [Open]. Zero fields select the defaults.
type Options struct {
	Now    func() time.Time
	Logger *slog.Logger

	// Tests use smaller files, and call applyRetention themselves.
	segmentBytes      int64 // the size of a log's files
	retentionInterval time.Duration
}

// Queue is a set of topics and committed offsets. It is safe for concurrent use.
type Queue struct {
	dir            string
	options        Options
	commits        *topicLog
	sendBudget     byteBudget // limits the bodies of the send requests in progress
	responseBudget byteBudget // limits the poll responses that are not written yet
	stop           context.CancelFunc
	maintenance    sync.WaitGroup

	// damaged maps the name of each topic that could not be opened to the error that its requests
	// get. It needs no lock, because only Open writes to it.
	damaged map[string]error

	changing sync.Mutex // held while a topic is created, changed or dropped; lock it before mu

	mu     sync.RWMutex
	topics map[string]*topicLog // guarded by mu
}

// Open opens the queue in a directory, which it creates if necessary.
func Open(ctx context.Context, dir string, options Options) (*Queue, error) {
	if options.Now == nil {
		options.Now = time.Now
	}
	options.Logger = cmp.Or(options.Logger, slog.New(slog.DiscardHandler))
	options.retentionInterval = cmp.Or(options.retentionInterval, retentionInterval)
	q := &Queue{
		dir:            dir,
		options:        options,
		topics:         map[string]*topicLog{},
		damaged:        map[string]error{},
		stop:           func() {},
		sendBudget:     byteBudget{max: maxPendingSendBytes},
		responseBudget: byteBudget{max: maxPendingResponseBytes},
	}
	if err := q.open(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("topic: %w", err), q.Close())
	}
	ctx, q.stop = context.WithCancel(context.Background())
	q.maintenance.Go(func() { wait.Every(ctx, options.retentionInterval, q.applyRetention) })
	return q, nil
}

// open opens all logs. It also removes any directories that were left behind when the creation or
// deletion of a topic was interrupted.
func (q *Queue) open(ctx context.Context) (err error) {
	if q.commits, err = openTopicLog(ctx, filepath.Join(q.dir, "commits"), q.options); err != nil {
		return err
	}
	if err := os.RemoveAll(q.path(trashName)); err != nil {
		return err
	}
	entries, err := os.ReadDir(q.path(""))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		name, _, ok := strings.Cut(entry.Name(), "@")
		if !ok {
			continue
		}
		t, err := openTopicLog(ctx, q.path(entry.Name()), q.options)
		// A damaged topic must not keep the other topics from being served.
		if errors.Is(err, sharedlog.ErrDamaged) || errors.Is(err, sharedlog.ErrAhead) {
			q.options.Logger.Error("a queue topic is damaged", "topic", name, "error", err)
			q.damaged[name] = serve.Problem(http.StatusServiceUnavailable, "topic-damaged",
				"the topic is damaged; see this service's log for the file name").Because(err)
			continue
		}
		if err != nil {
			return err
		}
		// If two directories have the same topic name, the older topic was being deleted, and is
		// stale. The older directory sorts first, so an earlier iteration has put its log in
		// q.topics.
		stale := q.topics[name]
		if t.config().Partitions == 0 {
			stale = t // it has no settings, so its creation was never acknowledged
		} else {
			q.topics[name] = t
		}
		if stale == nil {
			continue
		}
		if err := q.closeAndRemove(stale); err != nil {
			return err
		}
	}
	return nil
}

func (q *Queue) path(entry string) string { return filepath.Join(q.dir, "topics", entry) }

// Close waits for the requests in progress, and closes all logs.
func (q *Queue) Close() error {
	q.stop()
	q.maintenance.Wait()
	q.mu.Lock()
	defer q.mu.Unlock()
	var errs []error
	for _, t := range q.topics {
		errs = append(errs, t.close())
	}
	if q.commits != nil {
		errs = append(errs, q.commits.close())
	}
	q.topics, q.commits = nil, nil
	return errors.Join(errs...)
}

// applyRetention deletes the expired messages of all logs, and frees their disk space.
func (q *Queue) applyRetention(ctx context.Context) {
	q.mu.RLock()
	logs := append(slices.Collect(maps.Values(q.topics)), q.commits)
	q.mu.RUnlock()
	for _, log := range logs {
		err := log.applyRetention(ctx, q.options.Now().UnixNano())
		if err != nil && ctx.Err() == nil && log.closed.Err() == nil {
			q.options.Logger.Error("queue retention failed", "dir", filepath.Base(log.dir), "err", err)
		}
	}
}

var errTopicUnknown = serve.Problem(http.StatusNotFound, "topic-unknown",
	"the topic does not exist; send a message to create it")

// findTopic returns the topic with the given name, or a serve.Problem if it is unknown or damaged.
func (q *Queue) findTopic(name string) (*topicLog, error) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if t := q.topics[name]; t != nil {
		return t, nil
	}
	return nil, cmp.Or(q.damaged[name], error(errTopicUnknown))
}

// ensureTopic returns the topic with the given name, and creates it if necessary. The error may be
// a serve.Problem.
func (q *Queue) ensureTopic(ctx context.Context, name string) (*topicLog, error) {
	if t, err := q.findTopic(name); err == nil {
		return t, nil
	}
	t, _, err := q.configureTopic(ctx, name, func(*queue.Config) error { return nil })
	return t, err
}

// configureTopic calls the function change to modify a topic's settings, and creates the topic if
// necessary. The error may be a serve.Problem.
func (q *Queue) configureTopic(
	ctx context.Context, name string, change func(*queue.Config) error,
) (t *topicLog, created bool, err error) {
	q.changing.Lock()
	defer q.changing.Unlock()
	config := defaultConfig
	if t, err = q.findTopic(name); err == nil {
		config = t.config()
	} else if q.damaged[name] != nil {
		return nil, false, err
	}
	before := config
	if err := change(&config); err != nil {
		return nil, false, err
	}
	if t != nil {
		if config != before {
			_, err = t.propose(ctx, &queue.Request{Config: &config})
		}
		return t, false, err
	}
	if t, err = q.createLog(ctx, name); err != nil {
		return nil, false, err
	}
	if _, err = t.propose(ctx, &queue.Request{Config: &config}); err != nil {
		return nil, false, errors.Join(err, q.closeAndRemove(t))
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.topics[name] = t
	return t, true, nil
}

// createLog creates the log of a new topic. It fails if the name is invalid or there are too many
// topics.
func (q *Queue) createLog(ctx context.Context, name string) (*topicLog, error) {
	if !validName.MatchString(name) {
		return nil, serve.Problem(http.StatusBadRequest, "topic-invalid",
			"a topic name must have 1 to 100 characters from A-Z, a-z, 0-9, '.', '_' and '-', "+
				"and must not start with '.' or '-'")
	}
	q.mu.RLock()
	n := len(q.topics)
	q.mu.RUnlock()
	if n >= maxTopics {
		return nil, serve.Problem(http.StatusConflict, "too-many-topics",
			"the limit of %d topics is reached; delete one first", maxTopics)
	}
	dir := q.path(name + "@" + strconv.FormatInt(q.options.Now().UnixNano(), 36))
	t, err := openTopicLog(ctx, dir, q.options)
	if err != nil {
		return nil, errors.Join(err, q.removeDir(dir))
	}
	return t, nil
}

// deleteTopic removes a topic and all its messages. The error may be a serve.Problem.
func (q *Queue) deleteTopic(name string) error {
	q.changing.Lock()
	defer q.changing.Unlock()
	t, err := q.findTopic(name)
	if err != nil {
		return err
	}
	q.mu.Lock()
	delete(q.topics, name)
	q.mu.Unlock()
	return q.closeAndRemove(t)
}

// closeAndRemove closes a topic's log and deletes its files.
func (q *Queue) closeAndRemove(t *topicLog) error {
	t.close() // an error does not matter, because the data is being deleted
	return q.removeDir(t.dir)
}

// removeDir durably deletes a topic's directory. It renames the directory first, because a partly
// deleted log would look damaged.
func (q *Queue) removeDir(dir string) error {
	trash := q.path(trashName)
	if err := os.Rename(dir, trash); err != nil {
		return err
	}
	return errors.Join(disk.SyncDir(q.path("")), os.RemoveAll(trash))
}

// Metrics writes the topics' statistics in the Prometheus text format.
func (q *Queue) Metrics(w io.Writer) {
	topics := q.topicInfos()
	messages := metrics.Gauge(w, "queue_messages", "Number of messages that a topic currently retains.")
	for _, t := range topics {
		messages.Sample(t.Messages, "topic", t.Topic)
	}
	sizes := metrics.Gauge(w, "queue_bytes",
		"Size of the log records that hold a topic's messages, in bytes.")
	for _, t := range topics {
		sizes.Sample(t.Bytes, "topic", t.Topic)
	}
	sent := metrics.Counter(w, "queue_messages_total", "Messages sent to a topic since it was created.")
	for _, t := range topics {
		sent.Sample(t.sent, "topic", t.Topic)
	}
}
