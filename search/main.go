// Command search finds marketplace listings by their words and their region.
//
// Each region has an inverted index, which maps a term to the listings that contain it, so a search
// in one neighborhood never reads the listings of another. An English word is one term. Korean
// joins nouns and particles without spaces, so its terms are syllables and bigrams, which are pairs
// of adjacent syllables:
//
//	listing  전기자전거를 ("electric bicycle")  전기 기자 자전 전거 거를, and each syllable
//	query    자전거 ("bicycle")                 자전 전거
//
// The invariant is that a matching listing has every term of the query. A search therefore reads
// only the listings of the rarest term, checks their text, and ranks the matches with BM25. The
// indexes are in memory, and each start rebuilds them from a journal of all changes.
//
// Start reading at index.search. To store something new, extend change and index.apply.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math"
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
  ADMIN        the user who can change listings (admin)`

const (
	defaultPort = "8084"
	defaultDir  = "data/search"

	maxBodyBytes  = 1 << 20
	maxQueryBytes = 500
	maxQueryWords = 32
	maxScanBytes  = 64 << 10  // to score one hit, for all terms together
	maxPrice      = 1<<53 - 1 // JavaScript rounds larger integers
)

// A document is a listing, as clients send and receive it.
type document struct {
	ID     string `json:"id"`
	Title  string `json:"title"`
	Body   string `json:"body,omitempty"`
	Region string `json:"region"`
	Price  *int64 `json:"price,omitempty"`
}

func (d document) validate() error {
	switch {
	case d.Price != nil && (*d.Price < 0 || *d.Price > maxPrice):
		return problemf(400, "document-invalid", "price must be from 0 to %d", int64(maxPrice))
	case strings.TrimSpace(d.Title) == "":
		return problemf(400, "document-invalid", "title must not be blank")
	case strings.Contains(d.Region, ","): // A search separates regions with commas.
		return problemf(400, "document-invalid", "region must not contain a comma")
	}
	oneLineBody := strings.NewReplacer("\n", " ", "\r", " ", "\t", " ").Replace(d.Body)
	return cmp.Or(
		checkText("id", d.ID, 1, 128),
		checkText("title", d.Title, 1, 500),
		checkText("body", oneLineBody, 0, 20_000),
		checkText("region", d.Region, 1, 100),
	)
}

func checkText(name, text string, minBytes, maxBytes int) error {
	if len(text) < minBytes || len(text) > maxBytes {
		return problemf(400, "document-invalid", "%s needs %d to %d bytes", name, minBytes, maxBytes)
	}
	if !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return problemf(400, "document-invalid", "%s must be UTF-8 without control characters", name)
	}
	return nil
}

// normalize turns full-width ASCII into ASCII, and composes Hangul. A macOS file name can have
// 책 as the three letters ㅊ, ㅐ and ㄱ. The arithmetic is from the Unicode Standard, section 3.12.
func normalize(text string) string {
	var out []rune
	var last rune
	for _, r := range text {
		switch {
		case '！' <= r && r <= '～':
			out = append(out, r-'！'+'!')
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

// Chinese and Japanese also join words without spaces, so they are indexed like Korean.
const syllables = `\p{Hangul}\p{Han}\p{Hiragana}\p{Katakana}ー`

// wordPattern matches a run of syllables, or captures a run of other letters and digits. It finds
// those by excluding spaces, punctuation, symbols, controls and the mark that follows an emoji.
var wordPattern = regexp.MustCompile(
	`[` + syllables + `]+|([^\pZ\pP\pS\pC\x{FE0F}` + syllables + `]+)`)

// longNumber splits 270mm, because people search for 270 too. One digit stays, because 6s is not 6.
var longNumber = regexp.MustCompile(`\d\d+`)

// searchable returns the words of text: "아이폰 S24!" becomes "아이폰 <s> <24>". Matching is then a
// substring test, in which 폰 is part of 아이폰, but <24> is not part of <240>.
func searchable(text string) string {
	var words []string
	for _, match := range wordPattern.FindAllStringSubmatch(normalize(text), -1) {
		if match[1] == "" {
			words = append(words, match[0])
		}
		for part := range strings.FieldsSeq(longNumber.ReplaceAllString(match[1], " $0 ")) {
			words = append(words, "<"+strings.ToLower(part)+">")
		}
	}
	return strings.Join(words, " ")
}

// termsOf returns the distinct terms of a searchable text. A query needs a single syllable only if
// it is a word by itself, such as 책 (book). A listing needs everySyllable, so that 책 finds 동화책.
func termsOf(text string, everySyllable bool) []string {
	var terms []string
	for word := range strings.FieldsSeq(text) {
		runes := []rune(word)
		if runes[0] == '<' || len(runes) == 1 {
			terms = append(terms, word)
			continue
		}
		for i := range len(runes) - 1 {
			terms = append(terms, string(runes[i:i+2]))
		}
		if everySyllable {
			terms = append(terms, strings.Split(word, "")...)
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

var (
	// Spaces, parentheses and list punctuation separate the parts of a query, except in a number
	// such as 1,000, and in the operator "-(".
	queryPart = regexp.MustCompile(`(\d[,;/·、]\d|-\(|[^\s\pZ(),;/·、])+`)
	// A search for these operators, or for lone Hangul letters, as words would give wrong results.
	unsupported = regexp.MustCompile(`["“”„|*ㄱ-ㅣ\x{1100}-\x{11FF}]|^-[\pL\pN(]|^(AND|OR|NOT)$`)
	// Some of those characters are plain text in a size or a shape.
	sizeOrShape = regexp.MustCompile(`\d(\pL*\*\pL*\d+)+["”]?` + // 120*60 or W80*D30*H72
		`|\d["”]` + // 27"
		`|[ㄱ-ㅣ][자형]`) // ㄱ자 (L-shaped)
)

// parseQuery returns the searchable phrases that a listing must all contain. Most phrases are one
// word, but "t-shirt" and "270mm" are two that must be adjacent. The limit counts 270mm once.
func parseQuery(q string) ([]string, error) {
	if len(q) > maxQueryBytes || len(wordPattern.FindAllString(normalize(q), -1)) > maxQueryWords {
		return nil, fmt.Errorf("the limit is %d bytes and %d words", maxQueryBytes, maxQueryWords)
	}
	var phrases []string
	for _, part := range queryPart.FindAllString(normalize(q), -1) {
		// A digit takes the place of each size or shape, so that -ㄱ자 is still an operator.
		if unsupported.MatchString(sizeOrShape.ReplaceAllString(part, "0")) {
			return nil, fmt.Errorf("%q is not supported; use plain, complete words", part)
		}
		if phrase := searchable(part); phrase != "" {
			phrases = append(phrases, phrase)
		}
	}
	if !utf8.ValidString(q) || len(phrases) == 0 && strings.TrimSpace(q) != "" {
		return nil, fmt.Errorf("%q must contain a word, and be UTF-8", q)
	}
	return phrases, nil
}

// A listing is a document in the index. Never modify one, because handlers read it after unlocking.
type listing struct {
	document
	text   string // the searchable title and body
	length int    // the number of words in text
	serial int    // higher for a later write
}

// everyListing is a term that all listings have, so that the empty query finds them.
const everyListing = "*"

func (l *listing) terms() []string { return append(termsOf(l.text, true), everyListing) }

// postings is the inverted index of one region. It maps a term to the listings that have it, the
// oldest first.
type postings map[string][]*listing

type index struct {
	listings map[string]*listing // by ID
	regions  map[string]postings
	serial   int // of the newest listing
	version  int // the number of changes

	// These cover all regions, so that scores from different regions are comparable.
	listingsWith map[string]int // by term
	totalLength  int
}

func newIndex() *index {
	return &index{
		listings:     map[string]*listing{},
		regions:      map[string]postings{},
		listingsWith: map[string]int{},
	}
}

// A change is a record in the journal. Without a document, it is a deletion.
type change struct {
	ID       string    `json:"id"`
	Document *document `json:"document,omitempty"`
}

func (x *index) apply(c change) {
	x.version++
	if old := x.listings[c.ID]; old != nil {
		x.remove(old)
	}
	if c.Document != nil {
		x.add(*c.Document)
	}
}

func (x *index) add(d document) {
	title := searchable(d.Title)
	text := title + "\n" + title + "\n" + searchable(d.Body) // A word in the title counts twice.
	x.serial++
	l := &listing{document: d, text: text, length: len(strings.Fields(text)), serial: x.serial}
	x.listings[l.ID] = l
	x.totalLength += l.length

	if x.regions[l.Region] == nil {
		x.regions[l.Region] = postings{}
	}
	region := x.regions[l.Region]
	for _, term := range l.terms() {
		region[term] = append(region[term], l)
		x.listingsWith[term]++
	}
}

func (x *index) remove(l *listing) {
	delete(x.listings, l.ID)
	x.totalLength -= l.length

	region := x.regions[l.Region]
	for _, term := range l.terms() {
		i := slices.Index(region[term], l)
		region[term] = slices.Delete(region[term], i, i+1)
		if len(region[term]) == 0 {
			delete(region, term)
		}
		x.listingsWith[term]--
		if x.listingsWith[term] == 0 {
			delete(x.listingsWith, term)
		}
	}
	if len(region) == 0 {
		delete(x.regions, l.Region)
	}
}

type hit struct {
	Document *document `json:"document"`
	Score    float64   `json:"score"`
	serial   int
}

// search returns up to limit listings that contain all phrases, the best or the newest first.
// Without regions, it searches everywhere.
func (x *index) search(phrases, regions []string, order string, limit int) []hit {
	return x.searchAfter(nil, phrases, regions, order, limit)
}

// searchAfter is like search, but starts after last unless that is nil. Its listing may be gone.
func (x *index) searchAfter(last *hit, phrases, regions []string, order string, limit int) []hit {
	if len(regions) == 0 {
		regions = slices.Collect(maps.Keys(x.regions))
	}
	terms := termsOf(strings.Join(phrases, " "), false)

	hits := []hit{}
	for _, name := range regions {
		region := x.regions[name]
		candidates := region[everyListing]
		for _, term := range terms {
			if len(region[term]) < len(candidates) {
				candidates = region[term]
			}
		}
		if order == "newest" && last != nil {
			bySerial := func(l *listing, serial int) int { return cmp.Compare(l.serial, serial) }
			older, _ := slices.BinarySearchFunc(candidates, last.serial, bySerial)
			candidates = candidates[:older]
		}
		earlierHits := len(hits)
		for _, l := range slices.Backward(candidates) {
			if order == "newest" && len(hits)-earlierHits == limit {
				break // The rest of this region is older.
			}
			// Only the text can decide: "자전 충전거치대" has both bigrams of 자전거, but not the word.
			isMissing := func(phrase string) bool { return !strings.Contains(l.text, phrase) }
			if !slices.ContainsFunc(phrases, isMissing) {
				hits = append(hits, hit{&l.document, x.score(l, terms), l.serial})
			}
		}
	}

	compare := func(a, b hit) int {
		if order == "newest" {
			return cmp.Compare(b.serial, a.serial)
		}
		return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Document.ID, b.Document.ID))
	}
	hits = slices.DeleteFunc(hits, func(h hit) bool { return last != nil && compare(h, *last) <= 0 })
	slices.SortFunc(hits, compare)
	return hits[:min(limit, len(hits))]
}

// score returns BM25, which favors rare terms, repeated terms and short listings.
func (x *index) score(l *listing, terms []string) float64 {
	const k1 = 1.2 // how much repeating a term helps
	const b = 0.75 // how much a long text hurts
	total := float64(len(x.listings))
	relativeLength := float64(l.length) / (float64(x.totalLength) / total)

	score := 0.0
	for _, term := range terms {
		withTerm := float64(x.listingsWith[term])
		rarity := math.Log(1 + (total-withTerm+0.5)/(withTerm+0.5))
		// A long query over long listings would block everyone, so the terms share maxScanBytes.
		// The title comes first in the text, and a hit has each term at least once.
		scanned := l.text[:min(len(l.text), maxScanBytes/len(terms))]
		count := float64(max(1, strings.Count(scanned, term)))
		score += rarity * count * (k1 + 1) / (count + k1*(1-b+b*relativeLength))
	}
	return score
}

type service struct {
	admin      string
	userHeader string

	mu      sync.Mutex // guards the fields below
	index   *index
	journal *journal
}

// commit stores a change, and only then makes it visible.
func (s *service) commit(c change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.journal.append(c); err != nil {
		return err
	}
	s.index.apply(c)
	return nil
}

// A cursor has each value by which a page's last hit is sorted. Clients get its JSON in base64.
type cursor struct {
	Search          uint32 // a checksum of the phrases, regions and order
	Version, Serial int
	Score           float64
	ID              string
}

// find returns the page after a cursor, unless the client has left while it waited for the lock.
// Otherwise one client could queue any number of searches by disconnecting after each.
func (s *service) find(
	ctx context.Context, phrases, regions []string, order, after string, limit int,
) (map[string]any, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return nil, problemf(499, "client-gone", "the client has closed the connection")
	}

	checksum := crc32.ChecksumIEEE(fmt.Append(nil, phrases, regions, order))
	var c cursor
	var hits []hit
	data, err := base64.RawURLEncoding.DecodeString(after)
	switch {
	case after == "":
		hits = s.index.search(phrases, regions, order, limit+1) // An extra hit means another page.
	case err != nil || json.Unmarshal(data, &c) != nil || c.Search != checksum:
		return nil, problemf(400, "cursor-invalid", "cursor must be a next from the same search")
	case order != "newest" && len(phrases) > 0 && c.Version != s.index.version:
		return nil, problemf(410, "cursor-forgotten", "a write has changed the scores; start again")
	default:
		last := &hit{&document{ID: c.ID}, c.Score, c.Serial}
		hits = s.index.searchAfter(last, phrases, regions, order, limit+1)
	}
	if len(hits) <= limit {
		return map[string]any{"items": hits}, nil
	}
	last := hits[limit-1]
	c = cursor{checksum, s.index.version, last.serial, last.Score, last.Document.ID}
	data, err = json.Marshal(c)
	next := base64.RawURLEncoding.EncodeToString(data)
	return map[string]any{"items": hits[:limit], "next": next}, err
}

func (s *service) routes() []route {
	return []route{
		{"PUT /documents/{id}", s.putDocument, ""},
		{"GET /documents/{id}", s.getDocument, ""},
		{"DELETE /documents/{id}", s.deleteDocument, ""},
		{"GET /search", s.search, "q region sort limit cursor"},
	}
}

func (s *service) checkWrite(r *http.Request) error {
	user, err := caller(r, s.userHeader)
	switch {
	case err != nil:
		return err
	case user != s.admin:
		return problemf(403, "scope-missing", "only the user in ADMIN can change listings")
	case r.Header.Get("Idempotency-Key") != "":
		return problemf(400, "request-invalid", "Idempotency-Key is not supported")
	}
	return nil
}

func (s *service) putDocument(w http.ResponseWriter, r *http.Request) error {
	if err := s.checkWrite(r); err != nil {
		return err
	}
	var d document
	if err := readJSON(r, &d); err != nil {
		return err
	}
	d.ID = cmp.Or(d.ID, r.PathValue("id"))
	if d.ID != r.PathValue("id") {
		return problemf(400, "document-invalid", "the IDs in the body and in the URL differ")
	}
	if err := d.validate(); err != nil {
		return err
	}

	if err := s.commit(change{ID: d.ID, Document: &d}); err != nil {
		return err
	}
	return writeJSON(w, 200, struct{}{})
}

func (s *service) getDocument(w http.ResponseWriter, r *http.Request) error {
	if _, err := caller(r, s.userHeader); err != nil {
		return err
	}
	s.mu.Lock()
	l := s.index.listings[r.PathValue("id")]
	s.mu.Unlock()
	if l == nil {
		return problemf(404, "unknown", "no such listing")
	}
	return writeJSON(w, 200, l.document)
}

func (s *service) deleteDocument(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	if err := cmp.Or(s.checkWrite(r), checkText("id", id, 1, 128)); err != nil {
		return err
	}
	if err := s.commit(change{ID: id}); err != nil {
		return err
	}
	w.WriteHeader(204)
	return nil
}

func (s *service) search(w http.ResponseWriter, r *http.Request) error {
	if _, err := caller(r, s.userHeader); err != nil {
		return err
	}
	limit, err := readLimit(r, 20, 100)
	if err != nil {
		return err
	}
	phrases, err := parseQuery(r.FormValue("q"))
	if err != nil {
		return problemf(400, "query-invalid", "q: %v", err)
	}
	order := cmp.Or(r.FormValue("sort"), "relevance")
	if order != "relevance" && order != "newest" {
		return problemf(400, "query-invalid", "sort must be relevance or newest")
	}
	regions := strings.FieldsFunc(r.FormValue("region"), func(c rune) bool { return c == ',' })
	slices.Sort(regions)
	regions = slices.Compact(regions)

	page, err := s.find(r.Context(), phrases, regions, order, r.FormValue("cursor"), limit)
	if err != nil {
		return err
	}
	return writeJSON(w, 200, page)
}

// run loads the data, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()

	s := &service{
		admin:      cmp.Or(getenv("ADMIN"), "admin"),
		userHeader: getenv("USER_HEADER"),
		index:      newIndex(),
	}
	s.journal, err = openJournal(filepath.Join(dir, "journal"), log, s.index.apply)
	if err != nil {
		return err
	}
	defer s.journal.file.Close()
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

func readJSON(r *http.Request, value any) error {
	body, err := readBody(r)
	switch {
	case err != nil:
		return err
	case !strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json"):
		return problemf(415, "content-type", "Content-Type must be application/json")
	case !utf8.Valid(body):
		return problemf(400, "json-encoding", "the body is not UTF-8")
	case !json.Valid(body):
		return problemf(400, "json-syntax", "the body is not valid JSON")
	}
	strictErr := decodeStrictly(bytes.NewReader(body), value)
	if strictErr == nil {
		return nil
	}
	// An unknown field has no error type. If a lenient decoder accepts the body, that was the cause.
	if err := json.Unmarshal(body, value); err != nil {
		return problemf(400, "json-type", "%v", err)
	}
	return problemf(400, "json-unknown-field", "%v", strictErr)
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
