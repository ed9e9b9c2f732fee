package topic

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/units"
)

const (
	defaultPollMessages, maxPollMessages = 100, 10_000 // in one response
	// maxPollBytes limits the size of a response. A response can be somewhat larger, because
	// messages are stored in groups, called runs, and a poll always reads entire runs.
	maxPollBytes            = 4 << 20
	maxPendingResponseBytes = 128 << 20 // the total for all unwritten responses
	maxWait                 = 30 * time.Second
	maxReadAttempts         = 5 // a read is retried if its messages are deleted meanwhile
)

// partitionCursor is a read position in one partition.
type partitionCursor struct {
	partition string
	offset    int64 // the next offset to read, or fromFirst
	runs      []queue.Run
}

// fromFirst is the offset that selects a partition's oldest retained message.
const fromFirst = -1

// poll responds with the messages that start at the requested offset, or at the group's committed
// offsets. If there are no such messages yet, it waits for them, for up to the duration in the
// parameter "wait".
func (q *Queue) poll(w http.ResponseWriter, r *http.Request) error {
	query, err := serve.Parameters(r, []string{"offset", "group", "limit", "wait"}, "partition")
	if err != nil {
		return err
	}
	limit, err := serve.Limit(r, defaultPollMessages, maxPollMessages)
	if err != nil {
		return err
	}
	wait, err := parseWait(query)
	if err != nil {
		return err
	}
	timeout := time.After(wait)
	for {
		t, err := q.findTopic(r.PathValue("topic"))
		if err != nil {
			return err
		}
		changed := t.log.Changed()
		cursors, err := q.startCursors(t, query)
		if err != nil {
			return err
		}
		found, err := t.readPage(cursors, limit, &q.responseBudget)
		if err != nil {
			return err
		}
		if wait == 0 || found.messages > 0 {
			defer q.responseBudget.release(found.bytes)
			return found.write(w)
		}
		if err := serve.Stream(r); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-t.closed.Done():
		case <-timeout:
			wait = 0 // read once more, and respond even if there are no messages
		case <-serve.Draining(r.Context()):
			wait = 0
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
}

func parseWait(query url.Values) (time.Duration, error) {
	if !query.Has("wait") {
		return 0, nil
	}
	wait, err := units.ParseDuration(query.Get("wait"))
	if err != nil || wait < 0 || wait > maxWait {
		return 0, serve.Invalid("wait", "%q is not a duration of at most %v, such as 10s",
			query.Get("wait"), maxWait)
	}
	return wait, nil
}

// startCursors returns the read position for each partition that the query names, or for all
// partitions if it names none.
func (q *Queue) startCursors(t *topicLog, query url.Values) ([]partitionCursor, error) {
	names := slices.Compact(slices.Sorted(slices.Values(query["partition"])))
	if len(names) == 0 {
		for n := range t.config().Partitions {
			names = append(names, strconv.Itoa(n))
		}
	}
	from := int64(fromFirst)
	if query.Has("offset") {
		var err error
		from, err = strconv.ParseInt(query.Get("offset"), 10, 64)
		if err != nil || from < 0 {
			return nil, serve.Invalid("offset", "%q is not a valid offset", query.Get("offset"))
		}
	}
	cursors := make([]partitionCursor, len(names))
	group := t.groupKey(query.Get("group"))
	q.commits.read(func(s *queue.State) {
		for i, name := range names {
			cursors[i] = partitionCursor{partition: name, offset: from}
			if offset, ok := s.Committed(group, name); ok && !query.Has("offset") {
				cursors[i].offset = offset
			}
		}
	})
	for _, cursor := range cursors {
		if err := t.checkOffset(cursor.partition, max(0, cursor.offset)); err != nil {
			return nil, err
		}
	}
	return cursors, nil
}

// page is the response to a poll.
type page struct {
	items    []byte // the messages as JSON, with a comma before each
	messages int
	bytes    int64             // the messages' size in the log
	skipped  int64             // messages that were deleted before they could be read
	next     []partitionCursor // the positions after these messages
}

// readPage reads messages, and reserves their size in the budget for responses. If retention
// deletes messages during the read, it retries from the oldest message that remains.
func (t *topicLog) readPage(cursors []partitionCursor, limit int, responses *byteBudget) (page, error) {
	for attempt := 1; ; attempt++ {
		found := t.locateMessages(cursors, limit)
		err := responses.reserve(found.bytes)
		if err == nil {
			err = t.readMessages(&found, limit)
		}
		if err == nil {
			return found, nil
		}
		responses.release(found.bytes)
		wasDeleted := errors.Is(err, sharedlog.ErrTrimmed) || errors.Is(err, os.ErrClosed)
		if attempt == maxReadAttempts || !wasDeleted {
			return page{}, err
		}
	}
}

// locateMessages finds the runs in the log that hold a page's messages. A hash of the cursors'
// offsets chooses the partition to start with. That choice changes from poll to poll, so a busy
// partition cannot fill every page and starve the others.
func (t *topicLog) locateMessages(cursors []partitionCursor, limit int) (found page) {
	var sum int64
	for _, cursor := range cursors {
		sum += cursor.offset
	}
	start := queue.PartitionOf(strconv.AppendInt(nil, sum, 10), len(cursors))
	found.next = slices.Concat(cursors[start:], cursors[:start])
	t.read(func(s *queue.State) {
		for i := range found.next {
			cursor := &found.next[i]
			first, next := s.Bounds(cursor.partition)
			if cursor.offset != fromFirst {
				found.skipped += max(0, first-cursor.offset)
			}
			cursor.offset = max(first, cursor.offset)
			cursor.runs = s.Find(cursor.partition, cursor.offset, limit, maxPollBytes-int(found.bytes))
			limit -= int(min(int64(limit), next-cursor.offset))
			for _, run := range cursor.runs {
				found.bytes += int64(run.Bytes)
			}
		}
	})
	return found
}

// readMessages reads the messages that locateMessages found, and advances the cursors.
func (t *topicLog) readMessages(found *page, limit int) error {
	for i := range found.next {
		cursor := &found.next[i]
		messages, err := queue.Read(t.engine, cursor.runs, cursor.offset, limit-found.messages)
		if err != nil {
			return err
		}
		for _, m := range messages {
			found.items = appendMessage(found.items, cursor.partition, &m)
			cursor.offset = m.Offset + 1
		}
		found.messages += len(messages)
	}
	return nil
}

// appendMessage appends a comma and a message as JSON.
func appendMessage(b []byte, partition string, m *queue.Stored) []byte {
	b = append(append(b, `,{"partition":`...), partition...)
	b = strconv.AppendInt(append(b, `,"offset":`...), m.Offset, 10)
	b = time.Unix(0, m.Time).UTC().AppendFormat(append(b, `,"time":"`...), time.RFC3339Nano)
	b = append(b, '"')
	if len(m.Key) > 0 {
		b = append(append(b, `,"key":`...), quote(m.Key)...)
	}
	return append(append(append(b, `,"value":`...), m.Value...), '}')
}

// write sends the page as a response:
//
//	{"items":[{"partition":0,"offset":7,"time":"…","key":"…","value":…}],"offsets":{"0":8},"skipped":0}
//
// The values are copied unchanged, without decoding them.
func (p *page) write(w http.ResponseWriter) error {
	// Skip the comma before the first item.
	b := append([]byte(`{"items":[`), p.items[min(1, len(p.items)):]...)
	// The partitions are decimal numbers, so a shorter name is a smaller number.
	slices.SortFunc(p.next, func(a, b partitionCursor) int { // in numeric order
		return cmp.Or(len(a.partition)-len(b.partition), strings.Compare(a.partition, b.partition))
	})
	b = append(b, `],"offsets":{`...)
	for i, cursor := range p.next {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '"')
		b = append(b, cursor.partition...)
		b = strconv.AppendInt(append(b, `":`...), cursor.offset, 10)
	}
	b = strconv.AppendInt(append(b, `},"skipped":`...), p.skipped, 10)
	b = append(b, "}\n"...)
	header := w.Header()
	header.Set("Content-Type", "application/json")
	header.Set("Content-Length", strconv.Itoa(len(b)))
	header.Set("Cache-Control", "no-store")
	_, err := w.Write(b)
	return err
}
