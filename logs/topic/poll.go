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

	"dongne/internal/queue"
	"dongne/internal/serve"
	"dongne/internal/sharedlog"
)

const (
	defaultPollMessages, maxPollMessages = 100, 10_000 // messages of an answer
	maxPollBytes                         = 4 << 20     // from which on an answer takes no more of them; a send may exceed that by itself
	maxPendingResponseBytes              = 128 << 20   // of all answers that are not written yet
	maxWait                              = 30 * time.Second
	maxReadAttempts                      = 5 // of messages that are let go while they are read
)

// partitionCursor is a partition of which messages are wanted.
type partitionCursor struct {
	name   string
	offset int64 // of the next one; fromFirst: of the first that there is
	runs   []queue.Run
}

const fromFirst = -1

// poll answers with messages, from where the query says or a group has come to; if there are none it waits for some.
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
	timeout := time.After(wait) // only its reader keeps it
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
		found, err := t.readPage(cursors, limit, &q.responses)
		if err != nil {
			return err
		}
		if wait == 0 || found.messages > 0 {
			defer q.responses.release(found.bytes)
			return found.write(w)
		}
		if err := serve.Stream(r); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-t.closed.Done():
		case <-timeout:
			wait = 0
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
	wait, err := time.ParseDuration(query.Get("wait"))
	if err != nil || wait < 0 || wait > maxWait {
		return 0, serve.Invalid("wait", "%q is not a duration of at most %v, such as 10s", query.Get("wait"), maxWait)
	}
	return wait, nil
}

// startCursors returns the partitions that a query names, or all, and from where on each is to be read.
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
		if from, err = strconv.ParseInt(query.Get("offset"), 10, 64); err != nil || from < 0 {
			return nil, serve.Invalid("offset", "%q is not a valid offset", query.Get("offset"))
		}
	}
	cursors, group := make([]partitionCursor, len(names)), t.groupKey(query.Get("group"))
	q.commits.read(func(s *queue.State) {
		for i, name := range names {
			cursors[i] = partitionCursor{name: name, offset: from}
			if offset, ok := s.Committed(group, name); ok && !query.Has("offset") {
				cursors[i].offset = offset
			}
		}
	})
	for _, p := range cursors {
		if err := t.checkOffset(p.name, max(0, p.offset)); err != nil {
			return nil, err
		}
	}
	return cursors, nil
}

// page is an answer to a poll.
type page struct {
	items    []byte // JSON, with a comma before each
	messages int
	bytes    int64 // that they have in the log
	skipped  int64 // messages that were let go before they were read
	next     []partitionCursor
}

// readPage reads messages, and takes their bytes from the budget. What is let go at the same time is looked for again: then the partition
// begins later.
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
		if attempt == maxReadAttempts || !errors.Is(err, sharedlog.ErrTrimmed) && !errors.Is(err, os.ErrClosed) {
			return page{}, err
		}
	}
}

// locateMessages finds out where the messages of a page stand. It begins with another partition each time, so that none that always has many
// keeps a reader from the others: with which one follows from how far he has come.
func (t *topicLog) locateMessages(cursors []partitionCursor, limit int) (found page) {
	var sum int64
	for _, p := range cursors {
		sum += p.offset
	}
	start := queue.PartitionOf(strconv.AppendInt(nil, sum, 10), len(cursors))
	found.next = slices.Concat(cursors[start:], cursors[:start])
	t.read(func(s *queue.State) {
		for i := range found.next {
			p := &found.next[i]
			first, next := s.Bounds(p.name)
			if p.offset != fromFirst {
				found.skipped += max(0, first-p.offset)
			}
			p.offset = max(first, p.offset)
			p.runs = s.Find(p.name, p.offset, limit, maxPollBytes-int(found.bytes))
			limit -= int(min(int64(limit), next-p.offset))
			for _, run := range p.runs {
				found.bytes += int64(run.Bytes)
			}
		}
	})
	return found
}

// readMessages reads the messages of a page.
func (t *topicLog) readMessages(found *page, limit int) error {
	for i := range found.next {
		p := &found.next[i]
		messages, err := queue.Read(t.engine, p.runs, p.offset, limit-found.messages)
		if err != nil {
			return err
		}
		for _, m := range messages {
			found.items = appendMessage(found.items, p.name, &m)
			p.offset = m.Offset + 1
		}
		found.messages += len(messages)
	}
	return nil
}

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

// write answers with the page:
//
//	{"items":[{"partition":0,"offset":7,"time":"…","key":"…","value":…}],"offsets":{"0":8},"skipped":0}
//
// Messages go out as they came in: they are not decoded on the way.
func (p *page) write(w http.ResponseWriter) error {
	b := append([]byte(`{"items":[`), p.items[min(1, len(p.items)):]...)
	slices.SortFunc(p.next, func(a, b partitionCursor) int { // as numbers
		return cmp.Or(len(a.name)-len(b.name), strings.Compare(a.name, b.name))
	})
	b = append(b, `],"offsets":{`...)
	for i, partition := range p.next {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(append(append(append(b, '"'), partition.name...), `":`...), partition.offset, 10)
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
