package store

import (
	"errors"
	"strconv"
	"strings"

	"dongne/logs/query"
	"dongne/logs/split"
)

// What the store refuses, and why.
var (
	// ErrBusy: more waits to be written than may; the same batch may succeed in a moment.
	ErrBusy = errors.New("too many writes are pending; retry later")
	// ErrFull: the disk has no space left; nothing of the batch was kept.
	ErrFull = errors.New("the disk is full")
	// ErrStopped: the store writes nothing more until it is started anew.
	ErrStopped = errors.New("the store rejects writes until the service is restarted")
	// ErrKeyReused: the key came before with other lines.
	ErrKeyReused = errors.New("the idempotency key was already used with different lines")
	// ErrTooLarge: a batch is over BatchBytesMax.
	ErrTooLarge = errors.New("the batch is too large")
	// ErrTooMuch: the question asks for more than one answer may hold.
	ErrTooMuch = errors.New("a limit is exceeded")
	// ErrOld: a line is older than RETENTION lets it get.
	ErrOld = errors.New("the line is older than RETENTION allows")
	// ErrCursor: the cursor is none of this store's.
	ErrCursor = errors.New("invalid cursor")
)

// Entry is one line to keep.
type Entry struct {
	Line []byte // a JSON object that line.Scan accepts; the store copies it
	ID   string // "" for none; a line whose ID was seen before is not kept again
	Old  bool   // Check refused it: it is not kept, and is here since a batch must be the same when it comes again
}

// Appended says what became of a batch.
type Appended struct {
	Replayed bool   // its key came before with the same entries: nothing was added
	Seen     []bool // by entry: its ID was there before; nil: none was
	Untimed  int    // lines that were added and do not say when they were written
}

// Search asks for lines.
type Search struct {
	Query     *query.Query
	From, To  int64 // Unix ns, To exclusive; both 0: all time
	Limit     int
	Ascending bool   // oldest first instead of newest first
	Cursor    string // Found.Next of the page before; "" for the first page

	// Accept, if it is not nil, decides which of the query's matches are returned and count
	// towards Limit. It is called concurrently, also for lines beyond the page, and must follow
	// the rules for a visitor of [Store.Scan].
	Accept func(time int64, raw []byte) bool
}

// Hit is a line that was found.
type Hit struct {
	Time int64  // Unix ns
	ID   string // stays the same across restarts and merges
	Line []byte // as it was sent
}

// LineBytes returns the total length of the lines of hits.
func LineBytes(hits []Hit) (bytes int64) {
	for _, hit := range hits {
		bytes += int64(len(hit.Line))
	}
	return bytes
}

// Cursor names a hit: a page may begin behind it.
func (h *Hit) Cursor() string {
	var row split.Row
	writer, number, _ := strings.Cut(h.ID, "-")
	row.Time = h.Time
	row.Writer, _ = strconv.ParseUint(writer, 16, 64) // of this package's own making, as is the next
	row.Number, _ = strconv.ParseUint(number, 10, 64)
	return cursorOf(&row)
}

// Found is a page of hits.
type Found struct {
	Hits     []Hit
	Next     string // cursor of the next page; "" at the end
	Coverage Coverage
}

// Coverage says how much of the store an answer rests on.
type Coverage struct {
	Splits    int       `json:"splits"`     // that there are
	Searched  int       `json:"searched"`   // whose contents were looked at
	Pruned    int       `json:"pruned"`     // that could hold nothing of interest by their time or index
	Failed    []Failure `json:"failed"`     // that are damaged or could not be read
	BytesRead int64     `json:"bytes_read"` // from the storage
	Gets      int64     `json:"gets"`       // reads of the storage
	Complete  bool      `json:"complete"`   // nothing failed, and the deadline did not end it early
}

// Failure names a split that is missing from an answer.
type Failure struct {
	Split  string `json:"split"`
	Reason string `json:"reason"`
}

// Aggregation asks for numbers.
type Aggregation struct {
	Query       *query.Query
	From, To    int64     // as in Search
	Interval    int64     // ns of a bucket of time; 0: no histogram
	Origin      int64     // where one of the buckets begins, Unix ns; 0: all do at multiples of Interval
	By          []string  // fields to group by
	Of          string    // a field whose numbers are summarised; "" for none
	Percentiles []float64 // of Of, from 0 to 100
	Limit       int       // groups in the answer: the largest, or with Interval those of the earliest times
}

// Group is one row of an Aggregated.
type Group struct {
	Time          int64    // start of the bucket, Unix ns
	By            []string // JSON texts of the values; "" where a line has none
	Count         int64
	Numbers       int64   // lines with a number in Of
	Min, Max, Sum float64 // of Of; NaN when no line has a number there
	Percentiles   []float64
}

// Aggregated answers an Aggregation.
type Aggregated struct {
	Groups   []Group
	Total    int64 // lines that match
	Other    int64 // of them in groups beyond the limit
	Coverage Coverage
}

// Field is a field that lines have.
type Field struct {
	Path  string   `json:"path"`
	Rows  int64    `json:"rows"`  // values, about
	Kinds []string `json:"kinds"` // "string", "number", "literal": true, false, null, [] or {}
}

// SplitInfo describes one published split.
type SplitInfo struct {
	ID       string `json:"id"`
	Rows     int64  `json:"rows"`
	Bytes    int64  `json:"bytes"`
	RawBytes int64  `json:"raw_bytes"` // of the lines as they were sent
	Min      int64  `json:"min"`       // Unix ns, as is Max
	Max      int64  `json:"max"`
	Blocks   int    `json:"blocks"`
}

// Stats are the store's own figures.
type Stats struct {
	Lines        int64 `json:"lines"`
	Bytes        int64 `json:"bytes"`        // of the lines as they were sent
	StoredBytes  int64 `json:"stored_bytes"` // of the published splits
	Splits       int   `json:"splits"`
	MemoryLines  int64 `json:"memory_lines"` // durable in the journal, not in a split yet
	JournalBytes int64 `json:"journal_bytes"`
	Published    int64 `json:"published"` // splits, since the start
	Merged       int64 `json:"merged"`    // splits that went into larger ones, since the start
	Retained     int64 `json:"retained"`  // splits that retention removed, since the start
}
