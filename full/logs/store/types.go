package store

import (
	"errors"
	"strconv"
	"strings"

	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// These are the errors with which the store rejects a request.
var (
	// ErrBusy means that too many writes are waiting. The same batch may succeed later.
	ErrBusy = errors.New("too many writes are pending; retry later")
	// ErrDiskFull means that the disk has no space left. No line of the batch was stored.
	ErrDiskFull = errors.New("the disk is full")
	// ErrStopped means that the store rejects all writes until it is restarted.
	ErrStopped = errors.New("the store rejects writes until the service is restarted")
	// ErrKeyReused means that an earlier batch had the same key and different lines.
	ErrKeyReused = errors.New("the idempotency key was already used with different lines")
	// ErrTooLarge means that a batch exceeds MaxBatchBytes.
	ErrTooLarge = errors.New("the batch is too large")
	// ErrLimitExceeded means that a query or its result exceeds a limit.
	ErrLimitExceeded = errors.New("a limit is exceeded")
	// ErrTooOld means that a line is older than RETENTION allows.
	ErrTooOld = errors.New("the line is older than RETENTION allows")
	// ErrDeleted means that a line matches an active deletion. Check appends the deletion's number
	// to the message.
	ErrDeleted = errors.New("the line matches deletion")
	// ErrInvalidCursor means that a cursor is malformed.
	ErrInvalidCursor = errors.New("invalid cursor")
)

// Entry is a line to store.
type Entry struct {
	Line []byte // a JSON object that line.Scan accepts; the store copies it
	ID   string // optional; a line with a duplicate ID is not stored again

	// Rejected is set if Check rejected the line. Such a line is not stored, but it is still
	// included in the batch's checksum, so that a retry of the batch has the same checksum.
	Rejected bool
}

// AppendResult is the result of storing a batch.
type AppendResult struct {
	Replayed    bool   // the batch is a retry, so nothing was added
	IsDuplicate []bool // by entry, whether its ID was seen before; nil if no ID was
	Untimed     int    // the number of added lines that have no timestamp
}

// Search describes a page of matching lines.
type Search struct {
	Query     *query.Query
	From, To  int64 // Unix ns, To exclusive; both 0 for all time
	Limit     int
	Ascending bool   // oldest first instead of newest first
	Cursor    string // SearchResult.Next of the previous page, or "" for the first page

	// Accept, if it is not nil, is a further test for the lines that match Query. Only the lines
	// that it accepts are returned and count toward Limit. It is called concurrently, and may be
	// called for lines beyond the page. It must follow the rules for a visitor of [Store.ScanValues].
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

// Cursor returns the cursor of the page that starts after the hit.
func (h *Hit) Cursor() string {
	var row split.Row
	writer, number, _ := strings.Cut(h.ID, "-")
	row.Time = h.Time
	row.Writer, _ = strconv.ParseUint(writer, 16, 64) // hitOf created the ID, so it is valid
	row.Number, _ = strconv.ParseUint(number, 10, 64)
	return cursorOf(&row)
}

// SearchResult is a page of hits.
type SearchResult struct {
	Hits     []Hit
	Next     string // cursor of the next page; "" at the end
	Coverage Coverage
}

// Coverage reports how much of the store a query has read.
type Coverage struct {
	Splits    int       `json:"splits"`     // splits in the store
	Searched  int       `json:"searched"`   // splits whose contents were read
	Pruned    int       `json:"pruned"`     // splits ruled out by their time range or index
	Failed    []Failure `json:"failed"`     // splits that are damaged or unreadable
	BytesRead int64     `json:"bytes_read"` // bytes read from the bucket
	Gets      int64     `json:"gets"`       // read requests to the bucket
	Complete  bool      `json:"complete"`   // no split failed, and the deadline did not pass
}

// Failure identifies a split that is missing from a result.
type Failure struct {
	Split  string `json:"split"`
	Reason string `json:"reason"`
}

// Aggregation describes counts and statistics of the matching lines.
type Aggregation struct {
	Query       *query.Query
	From, To    int64     // as in Search
	Interval    int64     // the length of a time bucket in ns, or 0 for none
	Origin      int64     // one bucket starts at this time (Unix ns), which aligns the others
	By          []string  // fields to group by
	Of          string    // a field whose numbers are summarized, or ""
	Percentiles []float64 // the percentiles (0 to 100) to compute for that field

	// Lossless makes the aggregation fail with ErrLimitExceeded rather than ignore a value, such as
	// the second element of an array.
	Lossless bool

	// Limit is the maximum number of groups. The largest groups are kept, or the earliest ones if
	// Interval is set.
	Limit int
}

// Group is one row of an AggregationResult.
type Group struct {
	Time          int64    // start of the bucket, Unix ns
	By            []string // the values as JSON, or "" for a missing value
	Count         int64
	Numbers       int64   // the number of lines in which the field Aggregation.Of is a number
	Min, Max, Sum float64 // of those numbers; NaN if there are none
	Percentiles   []float64
	Summary       split.Numbers // of those numbers, for combining groups
}

// AggregationResult is the result of an Aggregation.
type AggregationResult struct {
	Groups   []Group
	Total    int64 // lines that match
	Other    int64 // matching lines in groups beyond the limit
	Coverage Coverage
}

// Field describes a field of the stored lines.
type Field struct {
	Path  string   `json:"path"`
	Rows  int64    `json:"rows"`  // the approximate number of values
	Kinds []string `json:"kinds"` // "string", "number" or "literal" (true, false, null, [] or {})
}

// SplitInfo describes one published split.
type SplitInfo struct {
	ID       string `json:"id"`
	Rows     int64  `json:"rows"`
	Bytes    int64  `json:"bytes"`
	RawBytes int64  `json:"raw_bytes"` // the original size of the lines
	Min      int64  `json:"min"`       // the time of the oldest line, in Unix ns
	Max      int64  `json:"max"`       // the time of the newest line, in Unix ns
	Blocks   int    `json:"blocks"`
}

// Stats holds the store's sizes and counters.
type Stats struct {
	Lines        int64 `json:"lines"`
	Bytes        int64 `json:"bytes"`        // the original size of the lines
	StoredBytes  int64 `json:"stored_bytes"` // the size of the published splits
	Splits       int   `json:"splits"`
	MemoryLines  int64 `json:"memory_lines"` // durable in the journal, not in a split yet
	JournalBytes int64 `json:"journal_bytes"`
	Published    int64 `json:"published"` // splits published since the process started
	Merged       int64 `json:"merged"`    // splits that were merged into larger ones, since the start
	Retained     int64 `json:"retained"`  // splits that retention removed, since the start
}
