package topic

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"unicode/utf8"

	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
)

const (
	maxSendBytes        = 4 << 20
	maxPendingSendBytes = 32 << 20 // the total for all requests in progress
	maxSendMessages     = 10_000
	maxKeyBytes         = 1000
	// targetRunBytes is the approximate size of a run, which is a group of messages that are stored
	// together. A poll reads entire runs.
	targetRunBytes = 64 << 10
)

// send appends messages to a topic, which it creates if necessary. A body that is a single JSON
// value is one message. Otherwise each line is a message, and a line that is not JSON is stored as
// a string.
func (q *Queue) send(w http.ResponseWriter, r *http.Request) error {
	idempotencyKey, err := serve.IdempotencyKey(r)
	if err != nil {
		return err
	}
	query, err := serve.Parameters(r, []string{"key", "key_field"})
	if err != nil {
		return err
	}
	serve.LimitBody(r, maxSendBytes)
	body := budgetedReader{body: r.Body, budget: &q.sendBudget}
	defer func() { q.sendBudget.release(body.bytes) }()
	data, err := io.ReadAll(&body)
	if err != nil {
		return err
	}
	keys := keySource{fixed: query.Get("key"), field: query.Get("key_field")}
	messages, err := parseMessages(data, keys)
	if err != nil {
		return err
	}
	t, err := q.ensureTopic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return err
	}
	request := queue.Request{Sends: t.assignPartitions(messages, q.options.Now().UnixNano())}
	if idempotencyKey != "" {
		user, _ := serve.User(r) // cannot fail, because the caller is authorized
		hash := sha256.Sum256([]byte(user + " " + idempotencyKey))
		request.ID = string(hash[:16])
		request.Fingerprint = keys.fingerprint(data, unicode15.Quote)
	}
	result, err := t.propose(r.Context(), &request)
	if result.Refused == queue.IDReused {
		// The first request may have reached release 0.6.0 or earlier, built with Go 1.27.
		if other := keys.fingerprint(data, unicode15.Quote17); other != request.Fingerprint {
			request.Fingerprint = other
			result, err = t.propose(r.Context(), &request)
		}
	}
	if err != nil {
		return err
	}
	if result.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return serve.List(w, mergePlacements(result.Placed), "")
}

// placement tells the sender where its messages were stored in one partition.
type placement struct {
	Partition int   `json:"partition"`
	Offset    int64 `json:"offset"` // the offset of the first message
	Messages  int   `json:"messages"`
}

// mergePlacements combines the consecutive runs of each partition into one placement.
func mergePlacements(placed []queue.Placement) (placements []placement) {
	for i, p := range placed {
		if i > 0 && p.Partition == placed[i-1].Partition {
			placements[len(placements)-1].Messages += p.Messages
			continue
		}
		n, _ := strconv.Atoi(p.Partition) // assignPartitions formatted it, so it is valid
		placements = append(placements, placement{Partition: n, Offset: p.Offset, Messages: p.Messages})
	}
	return placements
}

// byteBudget limits the total memory of concurrent requests.
type byteBudget struct {
	used atomic.Int64
	max  int64
}

// reserve adds bytes to the total, and returns sharedlog.ErrBusy if the total then exceeds the
// limit. The caller must release the bytes even after an error.
func (b *byteBudget) reserve(bytes int64) error {
	if b.used.Add(bytes) > b.max {
		return fmt.Errorf("%w: requests in progress hold more than %d bytes", sharedlog.ErrBusy, b.max)
	}
	return nil
}

func (b *byteBudget) release(bytes int64) { b.used.Add(-bytes) }

// budgetedReader reads a request body, and reserves the bytes that it reads in a budget.
type budgetedReader struct {
	body   io.Reader
	budget *byteBudget
	bytes  int64
}

func (r *budgetedReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.bytes += int64(n)
	return n, cmp.Or(r.budget.reserve(int64(n)), err)
}

// assignPartitions groups messages into runs by the partition of their key. All messages without a
// key go to one partition, which rotates from call to call.
func (t *topicLog) assignPartitions(messages []queue.Message, now int64) []queue.Send {
	partitions := t.config().Partitions
	byPartition := make([][]queue.Message, partitions)
	keyless := -1 // the partition for messages without a key, once it is chosen
	for _, m := range messages {
		n := keyless
		if len(m.Key) > 0 {
			n = queue.PartitionOf(m.Key, partitions)
		} else if n < 0 {
			n = int(t.nextPartition.Add(1)-1) % partitions
			keyless = n
		}
		byPartition[n] = append(byPartition[n], m)
	}
	var sends []queue.Send
	for n, messages := range byPartition {
		for len(messages) > 0 {
			count, size := 0, 0
			for ; count < len(messages) && size < targetRunBytes; count++ {
				size += len(messages[count].Value)
			}
			sends = append(sends, queue.Send{
				Partition: strconv.Itoa(n),
				Time:      now,
				Messages:  messages[:count],
			})
			messages = messages[count:]
		}
	}
	return sends
}

// keySource determines the messages' keys. It holds a fixed key and the name of a field. If a
// message has that field, the field's value is the message's key. Otherwise the message gets the
// fixed key.
type keySource struct{ fixed, field string }

// fingerprint returns a hash that is the same for requests with the same body and key settings.
func (k keySource) fingerprint(body []byte, quoteKey func(string) string) uint64 {
	sum := sha256.New()
	fmt.Fprintf(sum, "%s %s ", quoteKey(k.fixed), quoteKey(k.field))
	sum.Write(body)
	return binary.LittleEndian.Uint64(sum.Sum(nil))
}

// parseMessages parses the body of a send request. If it fails, the error is a serve.Problem.
func parseMessages(body []byte, keys keySource) ([]queue.Message, error) {
	body = bytes.TrimSpace(body)
	if len(body) == 0 {
		return nil, serve.Problem(http.StatusBadRequest, "messages-missing",
			"the request body is empty; want one message per line")
	}
	lines := [][]byte{body}
	if !json.Valid(body) { // json.Valid is cheap here, because it stops at the second value
		lines = slices.DeleteFunc(bytes.Split(body, []byte("\n")), func(text []byte) bool {
			return len(bytes.TrimSpace(text)) == 0
		})
	}
	if len(lines) > maxSendMessages {
		return nil, serve.Problem(http.StatusRequestEntityTooLarge, "too-many-messages",
			"the request has %d messages; the limit is %d", len(lines), maxSendMessages)
	}
	messages := make([]queue.Message, len(lines))
	var cells []line.Cell
	for i, text := range lines {
		var err error
		if messages[i], cells, err = parseMessage(bytes.TrimSpace(text), keys, cells[:0]); err != nil {
			return nil, serve.Problem(http.StatusBadRequest, "message-invalid", "message %d: %v", i+1, err)
		}
	}
	return messages, nil
}

// parseMessage converts one line, or a body that is a single JSON value, to a message. The argument
// cells is scratch space, which parseMessage returns for reuse.
func parseMessage(
	text []byte, keys keySource, cells []line.Cell,
) (m queue.Message, _ []line.Cell, err error) {
	m = queue.Message{Key: []byte(keys.fixed), Value: text}
	cells, err = line.Scan(text, cells)
	switch {
	case err == nil && keys.field != "":
		for i, path := range line.Paths(text, cells) {
			if path == keys.field && cells[i].Kind != line.Null && cells[i].Kind != line.Empty {
				m.Key = line.Unescape(text[cells[i].Start:cells[i].End], nil)
				break
			}
		}
	case err == nil: // a JSON object, with the fixed key
	case len(text) > line.MaxBytes || !utf8.Valid(text):
		return m, cells, err
	case !json.Valid(text):
		m.Value = quote(text)
	case text[0] == '{' || text[0] == '[':
		// Reject a value that is nested too deeply, because it would make every response that
		// includes it unreadable. line.Scan checks the depth but accepts only objects, so wrap the
		// value in one.
		_, err = line.Scan(slices.Concat([]byte(`{"":`), text, []byte("}")), cells[:0])
		if err != nil {
			return m, cells, err
		}
	}
	if len(m.Key) > maxKeyBytes {
		return m, cells, fmt.Errorf("the key has %d bytes; the limit is %d", len(m.Key), maxKeyBytes)
	}
	return m, cells, nil
}

// quote returns text as a JSON string.
func quote(text []byte) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.Encode(string(text)) // encoding a string cannot fail
	return bytes.TrimSpace(b.Bytes())
}
