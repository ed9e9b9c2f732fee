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
// read, because the lines themselves decide. Each start rebuilds the indexes from the files.
//
// Start reading at store.search, and add your own handlers to routes.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"
)

const usage = `The settings are environment variables, with these defaults:
  HOST, PORT   the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR     the data directory (` + defaultDir + `)
  USER_HEADER  the header in which your proxy names the user (X-User, only on localhost)
  ADMIN        the user who can send and search lines (admin)`

const (
	defaultPort = "8086"
	defaultDir  = "data/logs"

	maxBodyBytes     = 1 << 20
	maxLineBytes     = 64 << 10
	maxNameBytes     = 256 // of a field, including the names of its parents
	maxQueryBytes    = 500
	maxSearchedBytes = 64 << 20 // A search opens no more files after it has read this much.
	filterBits       = 1 << 18  // 32 KiB for each file
)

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

// parseTime reads a text, or Unix time in seconds (zap, Caddy) or milliseconds (pino). It rejects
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

var errNoOffset = errors.New("it has no offset, so its time zone is unknown; add one, such as Z or +09:00")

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
func fieldsOf(line []byte) (fields []field) {
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	var readValue func(name string)
	readValue = func(name string) {
		name = name[:min(len(name), maxNameBytes+1)] // enough for checkLine to reject it
		token, _ := decoder.Token()
		switch token {
		case json.Delim('{'):
			for decoder.More() {
				key, _ := decoder.Token()
				readValue(strings.TrimPrefix(name+"."+key.(string), "."))
			}
			decoder.Token()
		case json.Delim('['):
			for decoder.More() {
				readValue(name)
			}
			decoder.Token()
		default:
			_, isNumber := token.(json.Number)
			fields = append(fields, field{name, fmt.Sprint(cmp.Or(token, "null")), isNumber})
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

var colorCode = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// normalize removes case and terminal colors, and composes Hangul. A macOS file name can have 책 as
// the three letters ㅊ, ㅐ and ㄱ. The arithmetic is from the Unicode Standard, section 3.12.
func normalize(text string) string {
	out := make([]rune, 0, len(text))
	var last rune
	for _, r := range strings.ToLower(colorCode.ReplaceAllString(text, "")) {
		switch {
		case 0x1100 <= last && last <= 0x1112 && 0x1161 <= r && r <= 0x1175: // consonant and vowel
			out[len(out)-1] = '가' + ((last-0x1100)*21+r-0x1161)*28
		case '가' <= last && last <= '힣' && (last-'가')%28 == 0 && 0x11A8 <= r && r <= 0x11C2:
			out[len(out)-1] += r - 0x11A7 // The syllable gets its final consonant.
		default:
			out = append(out, r)
		}
		last = out[len(out)-1]
	}
	return string(out)
}

func isHangul(r rune) bool { return '가' <= r && r <= '힣' }

func isSeparator(r rune) bool { return r != '_' && !unicode.In(r, unicode.L, unicode.N, unicode.M) }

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
	return containsWords(normalize(f.value), want)
}

// A query matches the lines that have all terms, and for which from <= time < to.
type query struct {
	terms    []term
	from, to time.Time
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

	var fromErr, toErr error
	q.from, fromErr = parseTimeText(cmp.Or(from, "0001-01-01T00:00:00Z"))
	q.to, toErr = parseTimeText(cmp.Or(to, "9999-01-01T00:00:00Z"))
	if fromErr != nil || toErr != nil || !q.from.Before(q.to) {
		return q, errors.New("from and to must be increasing RFC 3339 times with an offset; write + as %2B")
	}
	return q, nil
}

func (q query) matches(e entry) bool {
	if e.Time.Before(q.from) || !e.Time.Before(q.to) {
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
	size           int64 // the bytes that are safely on disk
	oldest, newest time.Time
	words          *filter
}

func (s *split) add(e entry) {
	if s.oldest.IsZero() || e.Time.Before(s.oldest) {
		s.oldest = e.Time
	}
	if e.Time.After(s.newest) {
		s.newest = e.Time
	}
	for _, f := range fieldsOf(e.Line) {
		for word := range strings.FieldsFuncSeq(normalize(f.value), isSeparator) {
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

// read returns the file's entries. It stops at s.size, so a write can append at the same time.
func (s *split) read() (entries []entry, err error) {
	content, err := os.ReadFile(s.path)
	if err != nil || int64(len(content)) < s.size {
		return nil, cmp.Or(err, fmt.Errorf("%s is truncated; restore a backup", s.path))
	}
	for record := range bytes.Lines(content[:s.size]) {
		_, data, _ := bytes.Cut(bytes.TrimSpace(record), []byte(" "))
		var batch []entry
		err := json.Unmarshal(data, &batch)
		if err != nil || !bytes.Equal(record, journalLine(data)) {
			return nil, fmt.Errorf("%s is damaged; restore a backup", s.path)
		}
		entries = append(entries, batch...)
	}
	return entries, nil
}

// A store is a directory of journal files, each named after the ID of its first line.
type store struct {
	dir       string
	fileBytes int64 // A file of this size gets no more lines.
	log       *slog.Logger

	mu      sync.Mutex // guards the fields below
	splits  []*split
	journal *journal // the last file, which is the only one that stays open
	nextID  int64
}

// load indexes all files. The oldest ones may have been deleted, but a gap after that is damage.
func (s *store) load() error {
	names, err := fs.Glob(os.DirFS(s.dir), "[0-9]*.journal")
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return s.openNext()
	}
	fmt.Sscanf(names[0], "%d", &s.nextID)
	for i, name := range names {
		// Only the last file can have a torn record, so openNext must not shorten any other.
		content, err := os.ReadFile(filepath.Join(s.dir, name))
		if err == nil && i < len(names)-1 && !bytes.HasSuffix(content, []byte("\n")) {
			return fmt.Errorf("%s in %s is damaged; restore a backup", name, s.dir)
		}
		if name != s.nextName() {
			return fmt.Errorf("%s lacks lines before %s; restore a backup", s.dir, name)
		}
		if err := s.openNext(); err != nil {
			return err
		}
	}
	return nil
}

func (s *store) nextName() string { return fmt.Sprintf("%015d.journal", s.nextID) }

// openNext creates or indexes the file that starts at nextID, and makes it the last file.
func (s *store) openNext() error {
	next := &split{path: filepath.Join(s.dir, s.nextName()), words: new(filter)}
	opened, err := openJournal(next.path, s.log, func(batch []entry) { s.index(next, batch) })
	if err != nil {
		return err
	}
	s.close()
	s.journal = opened
	s.splits = append(s.splits, next)
	next.size, err = opened.file.Seek(0, io.SeekEnd)
	return err
}

func (s *store) close() {
	if s.journal != nil {
		s.journal.file.Close()
	}
}

func (s *store) index(file *split, batch []entry) {
	for _, e := range batch {
		file.add(e)
		s.nextID++
	}
}

// append stores all entries or none, and only then makes them visible.
func (s *store) append(batch []entry) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.splits[len(s.splits)-1].size >= s.fileBytes {
		s.journal.exitIfChanged() // If it has lost lines, no start would get as far as the next file.
		if err := s.openNext(); err != nil {
			return err
		}
	}
	for i := range batch {
		batch[i].ID = s.nextID + int64(i)
	}
	if err := s.journal.append(batch); err != nil {
		return err
	}

	last := s.splits[len(s.splits)-1]
	s.index(last, batch)
	last.size, err = s.journal.file.Seek(0, io.SeekEnd)
	return err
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
		entries, err := file.read()
		if err != nil {
			return nil, covered, err
		}
		maxBytes -= file.size
		covered.Searched++

		entries = slices.DeleteFunc(entries, func(e entry) bool { return !q.matches(e) })
		hits = append(hits, entries...)
		slices.SortFunc(hits, newestFirst)
		hits = hits[:min(limit, len(hits))]
	}
	return hits, covered, nil
}

func newestFirst(a, b entry) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.ID, a.ID)) }

type service struct {
	admin, userHeader string
	store             *store
}

func (s *service) routes() []route {
	return []route{
		{"POST /ingest", s.ingest, ""},
		{"GET /search", s.search, "q from to limit"},
	}
}

func (s *service) checkAdmin(r *http.Request) error {
	user, err := caller(r, s.userHeader)
	if err == nil && user != s.admin {
		return problemf(403, "scope-missing", "only the user in ADMIN can use the logs")
	}
	return err
}

func (s *service) ingest(w http.ResponseWriter, r *http.Request) error {
	if err := s.checkAdmin(r); err != nil {
		return err
	}
	body, err := readBody(r)
	switch {
	case err != nil:
		return err
	case r.Header.Get("Idempotency-Key") != "":
		return problemf(400, "request-invalid", "Idempotency-Key is not supported")
	case r.Header.Get("Content-Encoding") != "":
		return problemf(415, "content-encoding", "Content-Encoding is not supported")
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
			return problemf(400, "request-invalid", "line %d: %v", i+1, err)
		}
		if at.IsZero() {
			at = time.Now()
			counts["without_time"]++
		}
		batch = append(batch, entry{Time: at.UTC(), Line: line})
		counts["accepted"]++
	}
	if len(batch) == 0 {
		return problemf(400, "no-lines", "the body has no lines")
	}

	if err := s.store.append(batch); err != nil {
		return err
	}
	return writeJSON(w, 200, counts)
}

func (s *service) search(w http.ResponseWriter, r *http.Request) error {
	if err := s.checkAdmin(r); err != nil {
		return err
	}
	limit, err := readLimit(r, 100, 1000)
	if err != nil {
		return err
	}
	q, err := parseQuery(r.FormValue("q"), r.FormValue("from"), r.FormValue("to"))
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}

	hits, covered, err := s.store.search(q, limit, maxSearchedBytes)
	if err != nil {
		return err
	}
	return writeJSON(w, 200, map[string]any{"items": hits, "coverage": covered})
}

// run loads the data, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()

	lines := &store{dir: dir, fileBytes: 1 << 20, log: log}
	defer lines.close()
	if err := lines.load(); err != nil {
		return err
	}
	s := &service{cmp.Or(getenv("ADMIN"), "admin"), getenv("USER_HEADER"), lines}
	return serve(ctx, getenv, log, s.routes())
}

// Plumbing: files and HTTP. Nothing below this line is specific to this service.

func main() {
	if len(os.Args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "ignoring %q: use environment variables (see -h)\n", os.Args[1:])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	if os.Getenv("DONGNE_IGNORE_SIGNALS") != "" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // The gateway's open requests need this service.
	}
	if os.Getenv("DONGNE_WATCH_STDIN") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // This returns when the gateway stops or is killed.
			stop()
		}()
	}
	if err := run(ctx, os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rejectFullData fails if dir has files of the larger services, which this program would ignore.
func rejectFullData(dir string) error {
	service := "./" + filepath.Base(defaultDir)
	for _, mark := range []struct{ pattern, program string }{
		{"auth/store.json", "."},
		{"gateway/0000000000*.log", "."},
		{"store.json", service},
		{"timeline.json", service},
		{"*/0000000000*.log", service},
	} {
		if files, _ := fs.Glob(os.DirFS(dir), mark.pattern); len(files) > 0 {
			path, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, path)
		}
	}
	return nil
}

// lockDir creates dir, and fails if it belongs to another process or program. Go has no portable
// file lock, so the owner listens on a socket in dir.
func lockDir(dir string, log *slog.Logger) (unlock func() error, err error) {
	if err := rejectFullData(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(dir, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	path := filepath.Join(dir, "lock")
	if len(path) > 100 { // This is too long for a socket, so reach dir through a short link.
		link := filepath.Join(os.TempDir(), fmt.Sprint(time.Now().UnixNano()))
		target, _ := filepath.Abs(dir)
		os.Symlink(target, link) // If this fails, so does Listen.
		defer os.Remove(link)
		path = filepath.Join(link, "lock")
	}
	if conn, err := net.Dial("unix", path); err == nil {
		conn.Close()
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; stop it, or set DATA_DIR", dir)
	}
	os.Remove(path) // A process that was killed leaves its socket behind.
	listener, err := net.Listen("unix", path)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return func() error { return nil }, nil
	}
	go http.Serve(listener, http.NotFoundHandler())
	return listener.Close, nil
}

// A journal is a file with one record per line: the CRC-32 of its JSON in hex, a space, and that
// JSON. It is not safe for concurrent use.
type journal struct {
	file        *os.File
	size        int64 // after the last write
	isTemporary bool  // if so, the file may be deleted while it is open
}

// openJournal calls apply for each record. It drops an incomplete last line, which was never
// acknowledged, and fails for any other damage.
func openJournal[T any](path string, log *slog.Logger, apply func(T)) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // This makes a new file's name durable. Windows does not support it.
		dir.Close()
	}
	reader := bufio.NewReader(file)
	for offset := int64(0); ; {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			log.Info("journal loaded", "file", path, "bytes", offset, "dropped_bytes", len(line))
			return &journal{file: file, size: offset}, errors.Join(os.Truncate(path, offset), file.Sync())
		}
		_, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if err == nil && !bytes.Equal(line, journalLine(data)) {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		var record T
		if err := cmp.Or(err, decodeStrictly(bytes.NewReader(data), &record)); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot read %s at byte %d: %w", path, offset, err)
		}
		apply(record)
		offset += int64(len(line))
	}
}

// decodeStrictly rejects unknown fields. An older version of this program therefore stops at a
// newer one's data instead of misreading it, and no option in a request is ignored.
func decodeStrictly(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// append returns when the record is on disk. If the disk fails, it ends the process, because the
// file's content is unknown until the next start reads it.
func (j *journal) append(record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	j.exitIfChanged()
	written, err := j.file.Write(journalLine(data))
	j.size += int64(written)
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil && !errors.Is(err, os.ErrClosed) { // A shutdown closes the file.
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	return err
}

// exitIfChanged ends the process if the file has lost its name or its end. For example, sed -i
// replaces a file, and no start would then find the lines that are appended to the old one.
func (j *journal) exitIfChanged() {
	opened, err := j.file.Stat() // If this fails, so does the write.
	named, cause := os.Stat(j.file.Name())
	if err == nil && !j.isTemporary && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		cause = cmp.Or(cause, fmt.Errorf("%s was replaced or shortened", j.file.Name()))
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", cause)
		os.Exit(1)
	}
}

//go:embed openapi.yaml
var openapi []byte

// A route's handler writes a response or returns an error. The client sees only errors from
// problemf. Any other error is logged, and becomes a 500. An error after the response has started
// breaks the connection.
type route struct {
	pattern string
	handle  func(http.ResponseWriter, *http.Request) error
	query   string // the names of the allowed query parameters, separated by spaces
}

// serve handles requests until ctx is canceled, and then lets the open ones finish.
func serve(ctx context.Context, getenv func(string) string, log *slog.Logger, routes []route) error {
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	server := &http.Server{
		Handler:      newMux(log, routes),
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
	}
	log.Info("listening", "addr", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return server.Shutdown(ctx)
}

// newMux returns a handler that calls the routes, responds with their errors, and logs each request.
func newMux(log *slog.Logger, routes []route) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "openapi.yaml") // relative, because a proxy may add a prefix
		w.WriteHeader(302)
	})
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, 200, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi) // as text/plain, because a browser would download application/yaml
	})
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			w.(*recorder).err = route.call(w, r)
		})
	}

	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		result := &recorder{ResponseWriter: w, level: slog.LevelInfo}
		// This limits the body in a copy of r. If r.Body itself were replaced, net/http would wait
		// for a rejected upload that a client with "Expect: 100-continue" never sends.
		http.MaxBytesHandler(mux, maxBodyBytes).ServeHTTP(result, r)

		status := cmp.Or(result.status, 200)
		p := problemf(500, "internal", "see the server's log for the cause")
		if result.err != nil {
			errors.As(result.err, &p)
			status = p.Status
		}
		if status >= 500 {
			result.level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		log.Log(r.Context(), result.level, "request",
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", status, "seconds", time.Since(start).Seconds(), "error", result.err)

		if result.err != nil && result.status != 0 {
			panic(http.ErrAbortHandler) // The response has started, so it is too late for a problem.
		}
		if result.err != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
			json.NewEncoder(w).Encode(p)
		}
	}
}

// A recorder holds the status that a handler wrote, or the error that it returned.
type recorder struct {
	http.ResponseWriter
	status int // 0 until the response has started
	err    error
	level  slog.Level // of the request's log line; a handler can lower it to omit the line
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.status = cmp.Or(r.status, 200)
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.status = cmp.Or(r.status, 200)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// call checks the query and runs the handler. It turns a panic into an error.
func (route route) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.query), name) {
			return problemf(400, "query-invalid", "%q is repeated or is not supported", name)
		}
	}
	return route.handle(w, r)
}

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

func problemf(status int, code, format string, args ...any) problem {
	return problem{status, code, fmt.Sprintf(format, args...)}
}

var (
	userPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	localHost   = regexp.MustCompile(`^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$`)
)

// caller returns the user that a proxy has put in the given header. Without a proxy, it trusts
// X-User, but only under a local name, so that a website cannot send it by DNS rebinding.
func caller(r *http.Request, header string) (string, error) {
	if header == "" && !localHost.MatchString(r.Host) {
		return "", problemf(421, "host-not-loopback", "use localhost, or a proxy with USER_HEADER")
	}
	header = cmp.Or(header, "X-User")
	user := strings.Join(r.Header.Values(header), ",")
	if user == "" {
		return "", problemf(401, "unauthenticated", "the header %s is missing; see USER_HEADER", header)
	}
	if !userPattern.MatchString(user) {
		return "", problemf(400, "user-invalid", "%s must match %s", header, userPattern)
	}
	return user, nil
}

func readLimit(r *http.Request, defaultLimit, maxLimit int) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), strconv.Itoa(defaultLimit)))
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, problemf(400, "query-invalid", "limit must be a number from 1 to %d", maxLimit)
	}
	return limit, nil
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, problemf(413, "body-too-large", "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return nil, problemf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
