// Command logs stores JSON log lines, and searches them by word, field and time.
//
// Lines are appended to a file until it has about 1 MiB, so each file covers a period of time.
// Memory holds only a small index for each file: its time range, and a Bloom filter of its words.
// This is a search for "timeout" since 10:00:
//
//	file 1  09:00 to 09:40                         skipped
//	file 2  09:40 to 10:30  "timeout" is absent    skipped
//	file 3  10:25 to 11:00  "timeout" may be here  read
//
// The invariant is that the index never rules out a file with a match. It can only cause a needless
// read, because the lines themselves decide. A full file's index is saved next to it.
//
// Start reading at store.search, and add your own handlers to routes.
package main

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io/fs"
	"log/slog"
	"math"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who can send and search lines (admin)`

const (
	defaultPort = "8086"
	defaultDir  = "data/logs"

	maxBodyBytes     = 1 << 20
	maxLineBytes     = 64 << 10
	maxNameBytes     = 256 // of a field, including the names of its parents
	maxQueryBytes    = 500
	defaultHits      = 100
	maxHits          = 1000
	fullFileBytes    = 1 << 20
	maxSearchedBytes = 64 << 20 // A search opens no more files after it has read this much.
	filterBits       = 1 << 18  // 32 KiB for each file
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

// An entry is a stored line. The entries of one request are one record in a journal file.
type entry struct {
	ID   int64           `json:"id,string"` // counts all lines, in order of arrival
	Time time.Time       `json:"time"`
	Line json.RawMessage `json:"line"`
}

// A field is one value in a line. In {"http":{"status":503}}, its name is http.status.
type field struct {
	name, value string
	isNumber    bool
}

func (f field) isTime() bool {
	return slices.Contains([]string{"time", "timestamp", "@timestamp", "ts"}, f.name)
}

// parseTime reads a string, or Unix time in seconds (zap, Caddy) or milliseconds (pino). It rejects
// a number from before September 2001, which is more likely a duration.
func (f field) parseTime() (time.Time, error) {
	number, _ := strconv.ParseFloat(f.value, 64)
	switch {
	case f.isNumber && 1e9 <= number && number < 1e11:
		return time.UnixMicro(int64(number*1e6 + 0.5)), nil
	case f.isNumber && 1e12 <= number && number < 1e14:
		return time.UnixMicro(int64(number*1e3 + 0.5)), nil
	}
	return parseTimeText(f.value)
}

var errNoOffset = errors.New(
	"it has no offset, so its time zone is unknown; add one, such as Z or +09:00")

// parseTimeText reads RFC 3339. It also accepts a space in place of T, and an offset without a colon.
func parseTimeText(text string) (time.Time, error) {
	const layout = "2006-01-02 15:04:05" // Package time also accepts a fraction after the seconds.
	text = strings.Replace(text, "T", " ", 1)
	for _, offset := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700"} {
		if at, err := time.Parse(layout+offset, text); err == nil {
			return at, nil
		}
	}
	if _, err := time.Parse(layout, text); err == nil {
		return time.Time{}, errNoOffset
	}
	return time.Time{}, errors.New("not a time")
}

// fieldsOf flattens valid JSON. It reads tokens, because a map would lose a repeated name.
func fieldsOf(line []byte) []field {
	fields := make([]field, 0, 12)
	decoder := jsontext.NewDecoder(bytes.NewBuffer(line),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	var readValue func(name string)
	readValue = func(name string) {
		name = name[:min(len(name), maxNameBytes+1)] // enough for checkLine to reject it
		switch token, _ := decoder.ReadToken(); token.Kind() {
		case '{':
			for decoder.PeekKind() == '"' {
				key, _ := decoder.ReadToken()
				readValue(strings.TrimPrefix(name+"."+key.String(), "."))
			}
			decoder.ReadToken()
		case '[':
			for decoder.PeekKind() != ']' {
				readValue(name)
			}
			decoder.ReadToken()
		default:
			fields = append(fields, field{name, token.String(), token.Kind() == '0'})
		}
	}
	readValue("")
	return fields
}

// checkLine validates a line. It returns the time in its first time field, or the zero time.
func checkLine(line []byte) (at time.Time, err error) {
	if len(line) > maxLineBytes {
		return at, fmt.Errorf("it exceeds %d bytes", maxLineBytes)
	}
	if !utf8.Valid(line) || !json.Valid(line) || line[0] != '{' {
		return at, fmt.Errorf("want one uncompressed JSON object in UTF-8, got %.40q", line)
	}
	// Package json limits the depth, and a file or a response adds up to three levels to a line.
	if !json.Valid(fmt.Appendf(nil, "[[[%s]]]", line)) {
		return at, errors.New("it is nested too deeply")
	}
	for _, f := range fieldsOf(line) {
		if len(f.name) > maxNameBytes {
			return at, fmt.Errorf("the name %.40q exceeds %d bytes", f.name, maxNameBytes)
		}
		if f.isTime() && at.IsZero() {
			at, err = f.parseTime()
			if errors.Is(err, errNoOffset) {
				return at, fmt.Errorf("cannot use the time %.40q: %w", f.value, err)
			}
			if err != nil || at.Unix() < 0 || time.Until(at) > 30*time.Minute {
				return at, fmt.Errorf("want a time up to now, in RFC 3339 from 1970, "+
					"or in Unix seconds or milliseconds from September 2001, got %.40q", f.value)
			}
		}
	}
	return at, nil
}

// escapeSequence matches a command to a terminal, such as a color or "erase the line" (ECMA-48). Its
// three forms are ESC [ with parameters, ESC ] with a string such as a link, and all others.
var escapeSequence = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b]*\a?|[ -/]*[0-~])`)

// normalize removes case and escape sequences, and composes Hangul.
func normalize(text string) string {
	if strings.Contains(text, "\x1b") {
		text = escapeSequence.ReplaceAllString(text, "")
	}
	return serve.ComposeHangul(strings.ToLower(text))
}

// searchable normalizes a value. An escape sequence can be inside a word, as in grep's output, or be
// all that separates two words, so a value with one gets both readings.
func searchable(value string) string {
	if strings.Contains(value, "\x1b") {
		value += "\n" + escapeSequence.ReplaceAllString(value, " ")
	}
	return normalize(value)
}

func isHangul(r rune) bool { return '가' <= r && r <= '힣' }

func isSeparator(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r)
}

// containsWords reports whether text contains part at word boundaries. Korean appends particles to
// a word, so a part may also end at any Hangul syllable: 결제 (payment) matches 결제가.
func containsWords(text, part string) bool {
	first, _ := utf8.DecodeRuneInString(part)
	last, _ := utf8.DecodeLastRuneInString(part)
	for i := range text {
		if rest, found := strings.CutPrefix(text[i:], part); found {
			before, _ := utf8.DecodeLastRuneInString(text[:i])
			after, _ := utf8.DecodeRuneInString(rest)
			startsWord := isSeparator(before) || isSeparator(first)
			endsWord := isSeparator(after) || isSeparator(last) || isHangul(last)
			if startsWord && endsWord {
				return true
			}
		}
	}
	return false
}

// A term is a part of a query. With a colon, it has two readings: level:error is a value in the
// field with that name, and db:5432 is text in any field. Without one, value is the same as text.
type term struct{ text, name, value string }

func (t term) matches(f field) bool {
	want := t.text
	if f.name == t.name {
		want = t.value
	} else if f.isTime() {
		return false
	}
	if f.isNumber { // 200 must not match 200.5 or -200.
		return normalize(f.value) == want
	}
	return containsWords(searchable(f.value), want)
}

// A query matches the lines that have all terms, and for which from <= time < to.
type query struct {
	terms          []term
	from, to       time.Time
	hasOtherScript bool // whether a term has more than ASCII and Hangul syllables
}

// A search for these operators as words would give wrong results.
var unsupported = regexp.MustCompile(`["()*?\\|<>]|!=|&&|(^|:)[=~[{]|^-|:$|^(AND|OR|NOT)$`)

func parseQuery(text, from, to string) (q query, err error) {
	if len(text) > maxQueryBytes || !utf8.ValidString(text) {
		return q, fmt.Errorf("q must be at most %d bytes of UTF-8", maxQueryBytes)
	}
	for part := range strings.FieldsSeq(text) {
		if unsupported.MatchString(part) {
			return q, fmt.Errorf("q: %q is not supported; use words and field:value", part)
		}
		name, value, hasColon := strings.Cut(part, ":")
		if !hasColon {
			name, value = "", part
		}
		q.terms = append(q.terms, term{normalize(part), name, normalize(value)})
	}
	isOther := func(r rune) bool { return r > unicode.MaxASCII && !isHangul(r) }
	q.hasOtherScript = strings.ContainsFunc(text, isOther)

	var fromErr, toErr error
	q.from, fromErr = parseTimeText(cmp.Or(from, "0001-01-01T00:00:00Z"))
	q.to, toErr = parseTimeText(cmp.Or(to, "9999-01-01T00:00:00Z"))
	if fromErr != nil || toErr != nil || !q.from.Before(q.to) {
		return q, errors.New(
			"from and to must be increasing RFC 3339 times with an offset; write + as %2B")
	}
	return q, nil
}

// hidingEscape matches each JSON escape that can hide a term. The others stand for white space or
// for one of "\<>, which no term contains.
var hidingEscape = regexp.MustCompile(`\\([/b]|u([^0]|0[^0]|00[^3]|003[^ce]))`)

// foldASCII changes A to a in place. It sets that bit in every byte, so it merges other pairs too.
func foldASCII(text []byte) []byte {
	for i := range text {
		text[i] |= 0x20
	}
	return text
}

// mayMatch searches the JSON of a line or a record, which is far faster than decoding it. It
// returns false only if no line in data matches.
func (q query) mayMatch(data []byte) bool {
	if len(q.terms) == 0 || hidingEscape.Match(data) {
		return true
	}
	// normalize is slow. To find ASCII and Hangul, it is needed only for decomposed Hangul, whose
	// letters start with 0xE1, and for two capitals whose lower case is ASCII: İ and the kelvin sign.
	has := func(part string) bool { return bytes.Contains(data, []byte(part)) }
	if q.hasOtherScript || has("\xe1") || has("İ") || has("\u212a") {
		data = []byte(normalize(string(data)))
	}
	text := foldASCII(slices.Clone(data))
	isMissing := func(t term) bool { return !bytes.Contains(text, foldASCII([]byte(t.value))) }
	return !slices.ContainsFunc(q.terms, isMissing)
}

func (q query) matches(e entry) bool {
	if e.Time.Before(q.from) || !e.Time.Before(q.to) || !q.mayMatch(e.Line) {
		return false
	}
	fields := fieldsOf(e.Line)
	isMissing := func(t term) bool { return !slices.ContainsFunc(fields, t.matches) }
	return !slices.ContainsFunc(q.terms, isMissing)
}

// A filter is a Bloom filter. Each word sets three bits, so if one of a word's bits is clear, the
// word was never added. If all are set, other words may have set them.
type filter [filterBits / 8]byte

func bitsOf(word string) [3]uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(word[:min(len(word), 64)])) // The limit keeps long prefixes cheap.
	sum := hash.Sum64()
	return [3]uint64{sum % filterBits, (sum >> 21) % filterBits, (sum >> 42) % filterBits}
}

func (f *filter) add(word string) {
	for _, bit := range bitsOf(word) {
		f[bit/8] |= 1 << (bit % 8)
	}
}

func (f *filter) lacks(word string) bool {
	bits := bitsOf(word)
	return slices.ContainsFunc(bits[:], func(bit uint64) bool { return f[bit/8]&(1<<(bit%8)) == 0 })
}

// A split is the index of one file. Lines can arrive late, so time ranges can overlap.
type split struct {
	path           string
	size           int64
	oldest, newest time.Time
	words          *filter
}

// A savedIndex is the only record of the file NAME.journal.index. If it is missing, or does not
// match the lines or the program, a start builds it again.
type savedIndex struct {
	Source         string // see sourceOf
	NextID         int64
	Oldest, Newest time.Time
	Words          []byte
}

// sourceOf identifies everything that an index depends on: the code, the version of Unicode and the
// file's content. Raise the leading 2 when you change split.add.
func sourceOf(content []byte) string {
	return fmt.Sprint("2 ", unicode.Version, " ", len(content), crc32.ChecksumIEEE(content))
}

func (s *split) add(e entry) {
	if s.oldest.IsZero() || e.Time.Before(s.oldest) {
		s.oldest = e.Time
	}
	if e.Time.After(s.newest) {
		s.newest = e.Time
	}
	for _, f := range fieldsOf(e.Line) {
		for word := range strings.FieldsFuncSeq(searchable(f.value), isSeparator) {
			s.words.add(word)
			for i, r := range word {
				if isHangul(r) { // containsWords also accepts this prefix.
					s.words.add(word[:i+utf8.RuneLen(r)])
				}
			}
		}
	}
}

func (s *split) mayMatch(q query) bool {
	for _, t := range q.terms {
		if slices.ContainsFunc(strings.FieldsFunc(t.value, isSeparator), s.words.lacks) {
			return false
		}
	}
	return !s.newest.Before(q.from) && s.oldest.Before(q.to)
}

// read returns the entries of the records that may match. After many entries it decodes all records,
// because few could be skipped. It stops at s.size, so a write can append at the same time.
func (s *split) read(q query) (entries []entry, err error) {
	add := func(batch []entry) { entries = append(entries, batch...) }
	skip := func(data []byte) bool { return len(entries) <= maxHits && !q.mayMatch(data) }
	end, err := journal.ReadSkipping(s.path, s.size, add, skip)
	if err == nil && end < s.size {
		return nil, fmt.Errorf("%s is truncated; restore a backup", s.path)
	}
	return entries, err
}

// A store is a directory of journal files, each named after the ID of its first line.
type store struct {
	dir       *journal.Dir
	fileBytes int64 // A file of this size gets no more lines.

	mu      sync.Mutex // guards the fields below
	splits  []*split
	journal *journal.Journal[[]entry] // the last file, or nil after closeLast
	nextID  int64
}

// load indexes all files. The oldest ones may have been deleted, but a gap after that is damage.
func (s *store) load() error {
	names, err := fs.Glob(os.DirFS(s.dir.Path), "[0-9]*.journal")
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return s.openNext()
	}
	fmt.Sscanf(names[0], "%d", &s.nextID) // A malformed name fails the comparison with nextName.
	for i, name := range names {
		isFull := i < len(names)-1
		// Only the last file can have a torn record, so openNext must not shorten any other.
		content, err := os.ReadFile(filepath.Join(s.dir.Path, name))
		if err == nil && isFull && !bytes.HasSuffix(content, []byte("\n")) {
			return fmt.Errorf("%s in %s is damaged; restore a backup", name, s.dir.Path)
		}
		if name != s.nextName() {
			return fmt.Errorf("%s lacks lines before %s; restore a backup", s.dir.Path, name)
		}
		if isFull && s.loadIndex(content) {
			continue
		}
		if err := s.openNext(); err != nil {
			return err
		}
		if isFull {
			if err := s.closeLast(); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadIndex adds the saved index of the file that starts at nextID, and reports whether it could.
func (s *store) loadIndex(content []byte) bool {
	path := filepath.Join(s.dir.Path, s.nextName())
	var saved savedIndex // It stays empty if the index is missing or damaged.
	journal.Read(path+".index", math.MaxInt64, func(record savedIndex) { saved = record })
	if saved.Source != sourceOf(content) || len(saved.Words) != len(filter{}) {
		return false
	}
	s.splits = append(s.splits, &split{
		path:   path,
		size:   int64(len(content)),
		oldest: saved.Oldest,
		newest: saved.Newest,
		words:  (*filter)(saved.Words),
	})
	s.nextID = saved.NextID
	return true
}

// closeLast closes the last file, which is full, and saves its index.
func (s *store) closeLast() error {
	// After an error, this file may lack lines. A next file would then leave a gap, which load rejects.
	if err := s.journal.Close(); err != nil {
		return err
	}
	s.journal = nil

	// Errors are ignored from here on, because the next start rebuilds an index that does not match.
	last := s.splits[len(s.splits)-1]
	content, _ := os.ReadFile(last.path)
	saved := savedIndex{sourceOf(content), s.nextID, last.oldest, last.newest, last.words[:]}
	data, _ := json.Marshal(saved)
	os.WriteFile(last.path+".index", journal.Line(data), 0o600)
	return nil
}

func (s *store) nextName() string { return fmt.Sprintf("%015d.journal", s.nextID) }

// openNext creates or indexes the file that starts at nextID, and makes it the last file.
func (s *store) openNext() error {
	next := &split{path: filepath.Join(s.dir.Path, s.nextName()), words: new(filter)}
	opened, err := journal.Open(s.dir, s.nextName(), func(batch []entry) {
		for _, e := range batch {
			next.add(e)
			s.nextID++
		}
	})
	if err != nil {
		return err
	}
	s.journal = opened
	next.size = opened.Size()
	s.splits = append(s.splits, next)
	return nil
}

// append stores all entries or none.
func (s *store) append(batch []entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.journal != nil && s.journal.Size() >= s.fileBytes {
		if err := s.closeLast(); err != nil {
			return err
		}
	}
	if s.journal == nil {
		if err := s.openNext(); err != nil {
			return err
		}
	}
	for i := range batch {
		batch[i].ID = s.nextID + int64(i)
	}
	if err := s.journal.Add(batch); err != nil {
		return err
	}
	s.splits[len(s.splits)-1].size = s.journal.Size()
	return nil
}

type coverage struct {
	Splits   int  `json:"splits"`   // all files
	Searched int  `json:"searched"` // the files that were read
	Complete bool `json:"complete"` // false if unread files might change the result
}

// search returns the newest matches. It reads one file at a time, without holding the lock.
func (s *store) search(q query, limit int, maxBytes int64) ([]entry, coverage, error) {
	var candidates []split
	s.mu.Lock()
	covered := coverage{Splits: len(s.splits), Complete: true}
	for _, file := range s.splits {
		if file.mayMatch(q) {
			candidates = append(candidates, *file)
		}
	}
	s.mu.Unlock()
	if err := s.dir.Sync(); err != nil { // The last file may not have its newest lines yet.
		return nil, covered, err
	}
	slices.SortFunc(candidates, func(a, b split) int { return b.newest.Compare(a.newest) })

	hits := []entry{}
	for _, file := range candidates {
		if len(hits) == limit && file.newest.Before(hits[limit-1].Time) {
			break // The remaining files have only older lines.
		}
		if maxBytes <= 0 {
			covered.Complete = false
			break
		}
		entries, err := file.read(q)
		if err != nil {
			return nil, covered, err
		}
		maxBytes -= file.size
		covered.Searched++

		slices.SortFunc(entries, newestFirst)
		enough := len(hits) + limit // Only this file's newest matches can be in the result.
		for _, e := range entries {
			if len(hits) < enough && q.matches(e) {
				hits = append(hits, e)
			}
		}
		slices.SortFunc(hits, newestFirst)
		hits = hits[:min(limit, len(hits))]
	}
	return hits, covered, nil
}

func newestFirst(a, b entry) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.ID, a.ID)) }

type service struct {
	serve.Access
	store *store
}

func (s *service) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "POST /ingest", Handle: s.WithAdmin(s.ingest)},
		{Pattern: "GET /search", Handle: s.WithAdmin(s.search), Query: "q from to limit"},
		{Pattern: "GET /metrics", Handle: s.WithOperator(serve.WriteMetrics)},
		serve.DebugRoute(s.WithOperator),
	}
}

func (s *service) ingest(w http.ResponseWriter, r *http.Request) error {
	body, err := serve.ReadBody(r)
	switch {
	case err != nil:
		return err
	case r.Header.Get("Idempotency-Key") != "":
		return serve.Errorf(400, "request-invalid", "Idempotency-Key is not supported")
	case r.Header.Get("Content-Encoding") != "":
		return serve.Errorf(415, "content-encoding", "Content-Encoding is not supported")
	}

	var batch []entry
	counts := map[string]int{"rejected_total": 0} // An invalid line fails the entire request.
	for i, line := range bytes.Split(body, []byte("\n")) {
		line = bytes.Trim(line, " \t\r\uFEFF") // Windows adds CR and a byte order mark.
		if len(line) == 0 {
			continue
		}
		at, err := checkLine(line)
		if err != nil {
			return serve.Errorf(400, "request-invalid", "line %d: %v", i+1, err)
		}
		if at.IsZero() {
			at = time.Now()
			counts["without_time"]++
		}
		batch = append(batch, entry{Time: at.UTC(), Line: line})
		counts["accepted"]++
	}
	if len(batch) == 0 {
		return serve.Errorf(400, "no-lines", "the body has no lines")
	}

	if err := s.store.append(batch); err != nil {
		return err
	}
	return serve.WriteJSON(w, 200, counts)
}

func (s *service) search(w http.ResponseWriter, r *http.Request) error {
	limit, err := serve.ReadLimit(r, defaultHits, maxHits)
	if err != nil {
		return err
	}
	q, err := parseQuery(r.FormValue("q"), r.FormValue("from"), r.FormValue("to"))
	if err != nil {
		return serve.Errorf(400, "query-invalid", "%v", err)
	}

	hits, covered, err := s.store.search(q, limit, maxSearchedBytes)
	if err != nil {
		return err
	}
	return serve.WriteJSON(w, 200, map[string]any{"items": hits, "coverage": covered})
}

// run loads the data, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "*.journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	access, err := serve.OpenAccess(getenv, dir)
	if err != nil {
		return err
	}

	lines := &store{dir: dir, fileBytes: fullFileBytes}
	if err := lines.load(); err != nil {
		return err
	}
	s := &service{access, lines}

	handler := serve.Handler(openapi, maxBodyBytes, s.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	return errors.Join(err, serve.Shutdown(server))
}
