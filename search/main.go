// Command search finds marketplace listings by their words and their region.
//
// Each region has an inverted index, which maps a key to the listings that have it, so a search
// in one neighborhood never reads the listings of another. An English word's keys are its first two
// and four letters, so that its beginning finds it. Korean joins nouns and particles without spaces,
// so its keys are syllables and bigrams, which are pairs of adjacent syllables. People space words
// in different ways, so a key continues into the next word:
//
//	listing  T-shirt                             ts tshi sh shir, and each word
//	query    tshirt                              tshi
//	listing  전기 자전거를 ("electric bicycle")  전기 기자 자전 전거 거를, and each syllable
//	query    자전거 ("bicycle")                  자전 전거 거
//
// Each word of a query has several forms, such as bike and bikes. The invariant is that a listing
// with a form has all keys of that form. A search therefore reads only the listings of the rarest
// keys, checks their text, and ranks the matches with BM25. The indexes are in memory, and each
// start rebuilds them from a journal of all changes.
//
// Start reading at index.prepare and scan.run. To store something new, extend change and index.apply.
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/maphash"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"unicode"
	"unicode/utf8"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who can change listings (admin)`

const (
	defaultPort = "8084"
	defaultDir  = "data/search"

	maxBodyBytes    = 1 << 20
	maxQueryBytes   = 500
	maxQueryWords   = 32
	defaultPageSize = 20
	maxPageSize     = 100
	minQuotaBytes   = 512       // for each listing, because even a short one needs memory
	maxUserScans    = 2         // that run concurrently for one user
	maxPrice        = 1<<53 - 1 // JavaScript rounds larger integers
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

// A document is a listing, as clients send and receive it.
type document struct {
	ID      string `json:"id"`
	Title   string `json:"title"`
	Body    string `json:"body,omitempty"`
	Region  string `json:"region"`
	Price   *int64 `json:"price,omitempty"`
	Seller  string `json:"seller,omitempty"`  // never stored; see sellerOf
	Version string `json:"version,omitempty"` // never stored; see digest
}

// digest returns the version of a document as it is stored. A seller cannot find two documents with
// the same one, so a client that names a version gets exactly what it has seen.
func (d document) digest() string {
	data, _ := json.Marshal(d) // Strings and integers cannot fail.
	sum := sha256.Sum256(data)
	return base64.RawURLEncoding.EncodeToString(sum[:18])
}

// size returns the bytes that a document takes from its seller's quota.
func (d document) size() int { return max(minQuotaBytes, len(d.Title)+len(d.Body)) }

// sellerOf returns the seller in an ID such as anna:k1, or "" if it has none.
func sellerOf(id string) string {
	if seller, _, found := strings.Cut(id, ":"); found {
		return seller
	}
	return ""
}

func (d document) validate() error {
	switch {
	case d.Price != nil && (*d.Price < 0 || *d.Price > maxPrice):
		return serve.Errorf(400, "document-invalid", "price must be from 0 to %d", int64(maxPrice))
	case strings.TrimSpace(d.Title) == "":
		return serve.Errorf(400, "document-invalid", "title must not be blank")
	case d.Seller != "" && d.Seller != sellerOf(d.ID):
		return serve.Errorf(400, "document-invalid",
			"seller must be %.128q, which is the ID's part before a colon", sellerOf(d.ID))
	case strings.Contains(d.Region, ","): // A search separates regions with commas.
		return serve.Errorf(400, "document-invalid", "region must not contain a comma")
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
		return serve.Errorf(400, "document-invalid",
			"%s needs %d to %d bytes", name, minBytes, maxBytes)
	}
	if !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return serve.Errorf(400, "document-invalid",
			"%s must be UTF-8 without control characters", name)
	}
	return nil
}

// normalize turns full-width ASCII into ASCII, and composes Hangul.
func normalize(text string) string {
	toASCII := func(r rune) rune {
		if '！' <= r && r <= '～' {
			return r - '！' + '!'
		}
		return r
	}
	return serve.ComposeHangul(strings.Map(toASCII, text))
}

// A class is a kind of character. Adjacent characters of the same class form a word.
type class int

const (
	separator class = iota
	syllable        // of Korean, or of Chinese or Japanese, which also join words without spaces
	number          // of two or more digits, as in 270mm, because people search for 270 too.
	letter          // or a single digit, because 6s is not 6
)

func isDigit[T string | []byte](text T, i int) bool {
	return i >= 0 && i < len(text) && '0' <= text[i] && text[i] <= '9'
}

func isSyllable(r rune) bool {
	if r <= unicode.MaxASCII || '가' <= r && r <= '힣' { // The tables are slow.
		return r >= '가'
	}
	return r == 'ー' || unicode.In(r, unicode.Hangul, unicode.Han, unicode.Hiragana, unicode.Katakana)
}

// classOf returns the class of the character r at text[i].
func classOf(r rune, text string, i int) class {
	switch {
	case isDigit(text, i) && (isDigit(text, i-1) || isDigit(text, i+1)):
		return number
	case r <= unicode.MaxASCII && (unicode.IsLetter(r) || isDigit(text, i)):
		return letter
	case r <= unicode.MaxASCII || r == '\uFE0F': // This mark follows an emoji.
		return separator
	case isSyllable(r):
		return syllable
	case unicode.In(r, unicode.L, unicode.N, unicode.M):
		return letter
	}
	return separator
}

// accents lists each Latin letter, and then its forms with an accent or a stroke in Unicode.
const accents = `
	aàáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ bḃḅḇ cçćĉċčḉ dďḋḍḏḑḓđ eèéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ fḟ gĝğġģǧǵḡ
	hĥȟḣḥḧḩḫẖħ iìíîïĩīĭįǐȉȋḭḯỉịı jĵǰ kķǩḱḳḵ lĺļľḷḹḻḽł mḿṁṃ nñńņňǹṅṇṉṋ
	oòóôõöōŏőơǒǫǭȍȏȫȭȯȱṍṏṑṓọỏốồổỗộớờởỡợø pṕṗ rŕŗřȑȓṙṛṝṟ sśŝşšșṡṣṥṧṩ tţťțṫṭṯṱẗŧ
	uùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự vṽṿ wŵẁẃẅẇẉẘ xẋẍ yýÿŷȳẏẙỳỵỷỹ zźżžẑẓẕ`

// removeAccent returns the plain form of a lowercase letter, or -1 for a combining accent.
func removeAccent(r rune) rune {
	if r <= unicode.MaxASCII || r > 'ỹ' { // the last of the accents
		return r
	}
	if '\u0300' <= r && r <= '\u036F' {
		return -1
	}
	if i := strings.IndexRune(accents, r); i >= 0 {
		return rune(accents[strings.LastIndexAny(accents[:i], " \t")+1])
	}
	return r
}

// A text has words without their spacing, case and accents, so that a substring test ignores those.
// Its gaps tell how well such a substring fits. For "Men's café", it has:
//
//	letters  m e n s c a f e
//	gaps    1 0 0 1 1 0 0 0 2
type text struct {
	letters string
	gaps    string // before each byte of letters, and at the end
	words   int
}

const (
	noGap = iota
	plainGap
	gapAfterAccent
)

func (t text) hasGap(i int) bool { return t.gaps[i] != noGap }

// wordAt returns the word that has the byte at i.
func (t text) wordAt(i int) string {
	start, end := i, i+1
	for !t.hasGap(start) {
		start--
	}
	for !t.hasGap(end) {
		end++
	}
	return t.letters[start:end]
}

// followedBy returns both texts, with a line break that no match can cross.
func (t text) followedBy(next text) text {
	return text{t.letters + "\n" + next.letters, t.gaps + next.gaps, t.words + next.words}
}

// searchable returns the words of a title, a body or a query.
func searchable(raw string) text {
	raw = strings.ToLower(normalize(raw)) + " "
	letters, gaps := make([]byte, 0, len(raw)), make([]byte, 1, len(raw))
	gaps[0] = plainGap
	add := func(word string, gapAfter byte) {
		letters = append(letters, word...)
		gaps = append(gaps, make([]byte, len(word))...)
		gaps[len(letters)] = gapAfter
	}

	words, start, previous := 0, 0, separator
	for i, r := range raw {
		current := classOf(r, raw, i)
		if current == previous {
			continue
		}
		if previous != separator {
			if isDigit(raw, start) && isDigit(letters, len(letters)-1) {
				add(" ", plainGap) // Otherwise 24 would find 2.4.
			}
			if plain := strings.Map(removeAccent, raw[start:i]); plain == raw[start:i] {
				add(plain, plainGap)
			} else {
				add(plain, gapAfterAccent)
			}
			words++
		}
		start, previous = i, current
	}
	return text{string(letters), string(gaps), words}
}

// keysAt returns the two and the four letters that start at the byte start. If there are fewer than
// four, both keys are equal. For a number, which matches only as a whole, both are that number.
func (t text) keysAt(start int) (short, long string) {
	letters := t.letters[start:]
	if isDigit(letters, 0) && isDigit(letters, 1) {
		return t.wordAt(start), t.wordAt(start)
	}
	short, count := letters, 0
	for i, r := range letters {
		count++
		switch end := i + utf8.RuneLen(r); count {
		case 2:
			short = letters[:end]
		case 4:
			return short, letters[:end]
		}
	}
	return short, short
}

// A form is one way in which a listing can have a part of a query.
type form struct {
	text
	isTyped  bool   // unlike the forms that termsOf derives
	isPrefix bool   // so that book finds "bookcase"
	wordKey  string // if set, the form's only key; a match then needs the same spacing
}

// joinForm returns the form in which two parts share a word, as "iphone 8" does in "iPhone8".
func joinForm(first, second text) form {
	joint := len(first.letters)
	t := text{letters: first.letters + second.letters}
	t.gaps = first.gaps[:joint] + string(rune(noGap)) + second.gaps[1:]
	return form{text: t, wordKey: t.wordAt(joint)}
}

var (
	// endings pairs the end of an English singular with the end of its plural.
	endings = [][2]string{{"", "s"}, {"s", "ses"}, {"x", "xes"}, {"ch", "ches"}, {"sh", "shes"},
		{"y", "ies"}, {"lf", "lves"}, {"ife", "ives"}, {"ato", "atoes"}}
	plural = regexp.MustCompile(`[a-z][a-rt-wyz]s$`) // unlike 6s, 3ds, xs or dress

	apostrophes = strings.NewReplacer("'s", "s", "’s", "s")
)

// inflect returns what could be the plural or the singular of a part. Some results are no words.
func inflect(part string) (others []string) {
	part = strings.TrimRightFunc(strings.Map(removeAccent, strings.ToLower(part)), unicode.IsPunct)
	part = apostrophes.Replace(part) // so that women's finds "women", as womens does
	for _, pair := range endings {
		if stem, found := strings.CutSuffix(part, pair[0]); found && plural.MatchString(stem+pair[1]) {
			others = append(others, stem+pair[1])
		}
		if stem, found := strings.CutSuffix(part, pair[1]); found && plural.MatchString(part) {
			others = append(others, stem+pair[0])
		}
	}
	return others
}

// fit reports whether the form's letters, which t has at start, are a match, and an exact one.
func (f *form) fit(t *text, start int) (isMatch, isExact bool) {
	end := start + len(f.letters)
	first, firstSize := utf8.DecodeRuneInString(f.letters)
	if !t.hasGap(start) && !isSyllable(first) {
		return false, false
	}
	last, lastSize := utf8.DecodeLastRuneInString(f.letters)
	if t.gaps[start+1:end] == f.gaps[1:len(f.letters)] {
		isSameEnd := t.gaps[end] == f.gaps[len(f.letters)] || isSyllable(last)
		return isSameEnd || t.hasGap(end) || f.isPrefix, isSameEnd && f.isTyped
	}
	// With other spacing, a match needs entire words, or two syllables of each. Otherwise 책상 (desk)
	// would find 책 상태 (the book's condition).
	startFits := t.hasGap(start) || !t.hasGap(start+firstSize)
	endFits := t.hasGap(end) || isSyllable(last) && !t.hasGap(end-lastSize)
	return startFits && endFits && f.wordKey == "", false
}

// count returns the form's matches in t, and whether one of them is exact. hasLetters reports whether
// t has the form's letters at all.
func (f *form) count(t *text) (matches float64, hasExact, hasLetters bool) {
	for start := 0; ; start++ {
		skipped := strings.Index(t.letters[start:], f.letters)
		if skipped < 0 {
			return matches, hasExact, start > 0
		}
		start += skipped
		if isMatch, isExact := f.fit(t, start); isMatch {
			matches++
			hasExact = hasExact || isExact
		}
	}
}

// A term has the forms of one part of a query, the typed one first. A listing needs one of them.
// Most parts are one word, but "t-shirt" and "270mm" are two that must be adjacent.
type term []form

// count returns the matches of the first form that t has, and whether one of them is exact.
func (forms term) count(t *text) (matches float64, hasExact bool) {
	var absent string
	for i := range forms {
		if absent != "" && strings.HasPrefix(forms[i].letters, absent) {
			continue // A text without "bike" has no "bikes".
		}
		matches, hasExact, hasLetters := forms[i].count(t)
		if matches > 0 {
			return matches, hasExact
		}
		if !hasLetters {
			absent = cmp.Or(absent, forms[i].letters)
		}
	}
	return 0, false
}

// A hash stands for a key in the index. It is faster, and does not keep a deleted text in memory.
type hash uint64

var hashSeed = maphash.MakeSeed()

func hashOf(key string) hash { return hash(maphash.String(hashSeed, key)) }

// everyListing is a key that all listings have, so that the empty query finds them.
const everyListing = "*"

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
	digits = regexp.MustCompile(`\d+`)
)

// parseQuery returns the terms that a listing must all have.
func parseQuery(q string) ([]term, error) {
	counted := digits.ReplaceAllString(normalize(q), "0") // 270mm counts as one word.
	if len(q) > maxQueryBytes || searchable(counted).words > maxQueryWords {
		return nil, fmt.Errorf("the limit is %d bytes and %d words", maxQueryBytes, maxQueryWords)
	}
	if !utf8.ValidString(q) {
		return nil, fmt.Errorf("%q is not UTF-8", q)
	}
	var parts []string
	for _, part := range queryPart.FindAllString(normalize(q), -1) {
		// A digit takes the place of each size or shape, so that -ㄱ자 is still an operator.
		if unsupported.MatchString(sizeOrShape.ReplaceAllString(part, "0")) {
			return nil, fmt.Errorf("%q is not supported; use plain words", part)
		}
		if searchable(part).letters != "" {
			parts = append(parts, part)
		}
	}
	if len(parts) == 0 && strings.TrimSpace(q) != "" {
		return []term{nil}, nil // Without a term, "???" would find everything.
	}
	return termsOf(parts), nil
}

// termsOf gives each part its forms: as typed, as a plural or singular, and joined to a neighbor.
func termsOf(parts []string) []term {
	terms := make([]term, len(parts))
	for i, part := range parts {
		typed := form{text: searchable(part), isTyped: true}
		// Numbers and single letters are no prefix, or 24 would find 240, and usb-c a USB cable.
		last := typed.wordAt(len(typed.letters) - 1)
		typed.isPrefix = !isDigit(last, 0) && utf8.RuneCountInString(last) > 1
		terms[i] = term{typed}

		for _, other := range inflect(part) {
			f := form{text: searchable(other)}
			if len(f.letters) < 4 { // Otherwise "toys" would read all listings with the key "to".
				f.wordKey = f.wordAt(0)
			}
			terms[i] = append(terms[i], f)
		}
	}
	for i := 1; i < len(terms); i++ {
		previous := terms[i-1][0].text
		if isDigit(previous.letters, len(previous.letters)-1) && isDigit(terms[i][0].letters, 0) {
			continue // "2 4" is not 24.
		}
		for _, f := range terms[i] {
			joined := joinForm(previous, f.text)
			terms[i-1] = append(terms[i-1], joined)
			terms[i] = append(terms[i], joined)
		}
	}
	return terms
}

// A listing is a document in the index. Never modify one after link, because handlers read it after
// unlocking.
type listing struct {
	document
	text   text // the title and the body
	serial int  // higher for a later write
}

// eachKey calls visit with the keys of each place at which a match can start. They can repeat.
func (l *listing) eachKey(visit func(hash)) {
	visit(hashOf(everyListing))
	visit(hashOf("@" + l.Seller))
	for i, r := range l.text.letters {
		if isSyllable(r) {
			bigram, _ := l.text.keysAt(i)
			visit(hashOf(bigram))
			visit(hashOf(bigram[:utf8.RuneLen(r)]))
		} else if l.text.hasGap(i) {
			short, long := l.text.keysAt(i)
			visit(hashOf(short))
			visit(hashOf(long))
			visit(hashOf(l.text.wordAt(i)))
		}
	}
}

func compareSerial(l *listing, serial int) int { return cmp.Compare(l.serial, serial) }

// postings is the inverted index of one region. It maps a key to the listings that have it, the
// oldest first.
type postings map[hash][]*listing

type index struct {
	listings map[string]*listing // by ID
	regions  map[string]postings // nil until linkAll
	sizes    map[string]int      // by seller: the sum for their listings
	serial   int                 // of the newest listing
	version  int                 // the number of changes
	scans    atomic.Int64        // that are running, and read the postings' slices without a lock

	// These cover all regions, so that scores from different regions are comparable.
	listingsWith map[hash]int // by key
	totalLength  int
}

func newIndex() *index {
	return &index{
		listings:     map[string]*listing{},
		sizes:        map[string]int{},
		listingsWith: map[hash]int{},
	}
}

// A change is a record in the journal. Without a document, it is a deletion.
type change struct {
	ID       string    `json:"id"`
	Document *document `json:"document,omitempty"`
}

func (x *index) apply(c change) {
	x.version++
	isLinked := x.regions != nil
	if old := x.listings[c.ID]; old != nil && isLinked {
		x.unlink(old)
	}
	delete(x.listings, c.ID)
	if c.Document == nil {
		return
	}
	x.serial++
	x.listings[c.ID] = &listing{document: *c.Document, serial: x.serial}
	if isLinked {
		x.link(x.listings[c.ID])
	}
}

// linkAll builds the indexes once the journal is loaded, so that deleted listings cost little.
// Finishing one region before the next keeps its index in the CPU's cache.
func (x *index) linkAll() {
	x.regions = map[string]postings{}
	sorted := slices.SortedFunc(maps.Values(x.listings), func(a, b *listing) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.serial, b.serial))
	})
	for _, l := range sorted {
		x.link(l)
	}
}

// link completes a new listing, and makes it searchable.
func (x *index) link(l *listing) {
	title, body := searchable(l.Title), searchable(l.Body)
	l.text = title.followedBy(title).followedBy(body) // A word in the title counts twice.
	l.Version = l.digest()
	l.Seller = sellerOf(l.ID)
	x.totalLength += l.text.words
	x.sizes[l.Seller] += l.size()

	if x.regions[l.Region] == nil {
		x.regions[l.Region] = postings{}
	}
	region := x.regions[l.Region]
	l.eachKey(func(key hash) {
		if list := region[key]; len(list) == 0 || list[len(list)-1] != l {
			region[key] = append(list, l)
			x.listingsWith[key]++
		}
	})
}

func (x *index) unlink(l *listing) {
	x.totalLength -= l.text.words
	x.sizes[l.Seller] -= l.size()

	region := x.regions[l.Region]
	l.eachKey(func(key hash) {
		list := region[key]
		i, found := slices.BinarySearchFunc(list, l.serial, compareSerial)
		if !found {
			return
		}
		if x.scans.Load() > 0 {
			list = slices.Clone(list)
		}
		region[key] = slices.Delete(list, i, i+1)
		x.listingsWith[key]--
		if len(region[key]) == 0 {
			delete(region, key)
		}
		if x.listingsWith[key] == 0 {
			delete(x.listingsWith, key)
		}
	})
	if len(region) == 0 {
		delete(x.regions, l.Region)
	}
}

type hit struct {
	Document *document `json:"document"`
	Score    float64   `json:"score"`
	serial   int
}

// A query is a search without its page. Its regions and its seller can be empty, for any.
type query struct {
	terms         []term
	regions       []string
	seller, order string
}

// compare sorts the hits, the best or the newest first.
func (q query) compare(a, b hit) int {
	if q.order == "newest" {
		return cmp.Compare(b.serial, a.serial)
	}
	if a.Score != b.Score {
		return cmp.Compare(b.Score, a.Score)
	}
	return cmp.Compare(a.Document.ID, b.Document.ID)
}

// A scan has all that a query needs from the index, so a slow one blocks no one while it runs.
type scan struct {
	query
	candidates    [][]*listing // each of one key in one region, so they can overlap
	rarities      []float64    // for each term
	averageLength float64
}

// rarestKey returns the key of a form that the fewest listings have.
func (x *index) rarestKey(f form) hash {
	if f.wordKey != "" {
		return hashOf(f.wordKey)
	}
	var keys []hash
	for i, r := range f.letters {
		if bigram, long := f.keysAt(i); isSyllable(r) {
			keys = append(keys, hashOf(bigram))
		} else if i == 0 { // In a listing, a later word may lack the gap before it.
			keys = append(keys, hashOf(long))
		}
	}
	return slices.MinFunc(keys, func(a, b hash) int { return x.listingsWith[a] - x.listingsWith[b] })
}

// prepare returns the scan for a query. It reads no listing, so it is quick. Subtract the scan from
// x.scans when it is done.
func (x *index) prepare(q query) scan {
	x.scans.Add(1)
	total := float64(len(x.listings))
	s := scan{query: q, averageLength: float64(x.totalLength) / total}
	choices := [][]hash{{hashOf(everyListing)}} // A match has at least one key of each choice.
	if q.seller != "" {
		choices = append(choices, []hash{hashOf("@" + q.seller)})
	}
	s.terms = make([]term, len(q.terms)) // without the forms that no listing has
	for i, t := range q.terms {
		var keys []hash
		var withTerm float64
		for _, f := range t {
			if key := x.rarestKey(f); x.listingsWith[key] > 0 {
				s.terms[i] = append(s.terms[i], f)
				keys = append(keys, key)
				withTerm = cmp.Or(withTerm, float64(x.listingsWith[key]))
			}
		}
		slices.Sort(keys)
		choices = append(choices, slices.Compact(keys))
		s.rarities = append(s.rarities, math.Log(1+(total-withTerm+0.5)/(withTerm+0.5)))
	}

	if len(q.regions) == 0 {
		q.regions = slices.Collect(maps.Keys(x.regions))
	}
	for _, name := range q.regions {
		s.candidates = append(s.candidates, x.regions[name].shortest(choices)...)
	}
	return s
}

// shortest returns the lists of the choice whose keys have the fewest listings.
func (p postings) shortest(choices [][]hash) (lists [][]*listing) {
	size := func(keys []hash) (sum int) {
		for _, key := range keys {
			sum += len(p[key])
		}
		return sum
	}
	for _, key := range slices.MinFunc(choices, func(a, b []hash) int { return size(a) - size(b) }) {
		lists = append(lists, p[key])
	}
	return lists
}

// run returns up to limit listings that have all terms. If last is not nil, it starts after that
// hit, even if its listing has been deleted.
func (s scan) run(last *hit, limit int) []hit {
	hits := []hit{} // the first ones so far, in order
	for _, candidates := range s.candidates {
		if s.order == "newest" && last != nil {
			older, _ := slices.BinarySearchFunc(candidates, last.serial, compareSerial)
			candidates = candidates[:older]
		}
		for _, l := range slices.Backward(candidates) {
			isFull := len(hits) == limit
			if s.order == "newest" && isFull && l.serial < hits[limit-1].serial {
				break // The rest of this list is even older.
			}
			if s.seller != "" && l.Seller != s.seller {
				continue
			}
			// Only the text can decide: "자전 충전거치대" has both bigrams of 자전거, but not the word.
			score, isMatch := s.score(l)
			if !isMatch {
				continue
			}
			h := hit{&l.document, score, l.serial}
			if last != nil && s.compare(h, *last) <= 0 {
				continue // It belongs to an earlier page.
			}
			if isFull && s.compare(h, hits[limit-1]) > 0 {
				continue // It belongs to a later page.
			}
			if i, isRepeated := slices.BinarySearchFunc(hits, h, s.compare); !isRepeated {
				hits = slices.Insert(hits, i, h)
				hits = hits[:min(limit, len(hits))]
			}
		}
	}
	return hits
}

// score returns BM25, which favors rare terms, repeated terms and short listings. It adds a bonus for
// each term that matches exactly, so that those listings rank above the other matches.
func (s *scan) score(l *listing) (score float64, isMatch bool) {
	const k1 = 1.2 // how much repeating a term helps
	const b = 0.75 // how much a long text hurts
	relativeLength := float64(l.text.words) / s.averageLength

	var highestScore, exactTerms float64
	for i, t := range s.terms {
		count, isExact := t.count(&l.text)
		if count == 0 {
			return 0, false
		}
		if isExact {
			exactTerms++
		}
		score += s.rarities[i] * count * (k1 + 1) / (count + k1*(1-b+b*relativeLength))
		highestScore += s.rarities[i] * (k1 + 1)
	}
	return score + exactTerms*highestScore, true
}

var errUnknown = serve.Errorf(404, "unknown", "no such listing")

type service struct {
	serve.Access
	turns serve.Semaphores[string] // by user; see find

	mu      sync.Mutex // guards the fields below
	index   *index
	journal *journal.Journal[change]
}

// put stores a document. The journal calls index.apply, which makes it visible. It fails if the
// client has edited another version than the current one, or if the seller's listings would grow
// beyond the quota.
func (s *service) put(d document, editedVersion string, quota int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, growth := s.index.listings[d.ID], d.size()
	if old != nil {
		growth -= old.size()
	}
	switch {
	case editedVersion != "" && old == nil:
		return errUnknown
	case editedVersion != "" && old.Version != editedVersion && old.Version != d.digest(): // or a retry
		return serve.Errorf(409, "listing-changed", "the listing has changed; get it again")
	case growth > 0 && s.index.sizes[sellerOf(d.ID)]+growth > quota:
		return serve.Errorf(409, "quota-exceeded",
			"a seller's listings can have %d bytes in all; delete some", quota)
	}
	return s.journal.Add(change{ID: d.ID, Document: &d})
}

// A cursor has each value by which a page's last hit is sorted. Clients get its JSON in base64.
type cursor struct {
	Search          uint32 // a checksum of the query
	Version, Serial int
	Score           float64
	ID              string
}

// checksum identifies a query, so that a cursor works only with the search that returned it.
func (q query) checksum() uint32 {
	return crc32.ChecksumIEEE(fmt.Append(nil, q.terms, q.regions, q.order, q.seller))
}

// parseCursor returns the last hit of the previous page, or nil for an empty cursor. It fails if the
// cursor is from another query, or if the scores that it depends on have changed.
func (q query) parseCursor(text string, version int) (*hit, error) {
	if text == "" {
		return nil, nil
	}
	var c cursor
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil || c.Search != q.checksum() {
		return nil, serve.Errorf(400, "cursor-invalid", "cursor must be a next from the same search")
	}
	isByScore := q.order != "newest" && len(q.terms) > 0
	if isByScore && c.Version != version {
		return nil, serve.Errorf(410, "cursor-forgotten", "a write has changed the scores; start again")
	}
	return &hit{&document{ID: c.ID}, c.Score, c.Serial}, nil
}

// find returns the hits after a cursor, and the index's version. A user's searches take turns, so
// that their slow ones cannot crowd out everyone else's.
func (s *service) find(
	ctx context.Context, user string, q query, cursorText string, limit int,
) (hits []hit, version int, err error) {
	release, err := s.turns.Acquire(ctx, user, maxUserScans)
	if err != nil {
		return nil, 0, serve.Errorf(499, "client-gone", "the client has closed the connection")
	}
	defer release()
	s.mu.Lock()
	prepared, version := s.index.prepare(q), s.index.version
	s.mu.Unlock()
	defer s.index.scans.Add(-1)
	last, err := q.parseCursor(cursorText, version)
	if err != nil {
		return nil, 0, err
	}
	return prepared.run(last, limit), version, nil
}

func (s *service) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "PUT /documents/{id}", Handle: s.withWriter(s.putDocument), Query: "quota"},
		{Pattern: "GET /documents/{id}", Handle: s.WithUser(s.getDocument)},
		{Pattern: "DELETE /documents/{id}", Handle: s.withWriter(s.deleteDocument)},
		{Pattern: "GET /search", Handle: s.WithUser(s.search),
			Query: "q region seller sort limit cursor"},
		{Pattern: "GET /regions", Handle: s.WithAdmin(s.listRegions)},
		{Pattern: "GET /metrics", Handle: s.WithOperator(serve.WriteMetrics)},
		serve.DebugRoute(s.WithOperator),
	}
}

// withWriter admits the administrator. It rejects an Idempotency-Key, because this service would
// apply a repeated write again.
func (s *service) withWriter(handle serve.HandlerFunc) serve.HandlerFunc {
	return s.WithAdmin(func(w http.ResponseWriter, r *http.Request) error {
		if r.Header.Get("Idempotency-Key") != "" {
			return serve.Errorf(400, "request-invalid", "Idempotency-Key is not supported")
		}
		return handle(w, r)
	})
}

func (s *service) putDocument(w http.ResponseWriter, r *http.Request) error {
	var d document
	if err := serve.ReadJSON(r, &d); err != nil {
		return err
	}
	d.ID = cmp.Or(d.ID, r.PathValue("id"))
	if d.ID != r.PathValue("id") {
		return serve.Errorf(400, "document-invalid", "the IDs in the body and in the URL differ")
	}
	if err := d.validate(); err != nil {
		return err
	}
	quota, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("quota"), strconv.Itoa(math.MaxInt)))
	if err != nil || quota < 0 {
		return serve.Errorf(400, "query-invalid", "quota must be a number of bytes")
	}

	editedVersion := d.Version
	d.Seller, d.Version = "", "" // index.link derives them.
	if err := s.put(d, editedVersion, quota); err != nil {
		return err
	}
	return serve.WriteJSON(w, 200, struct{}{})
}

func (s *service) getDocument(w http.ResponseWriter, r *http.Request, _ string) error {
	s.mu.Lock()
	l := s.index.listings[r.PathValue("id")]
	s.mu.Unlock()
	if l == nil {
		return errUnknown
	}
	return serve.WriteJSON(w, 200, l.document)
}

func (s *service) deleteDocument(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	if err := checkText("id", id, 1, 128); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return serve.NoContent(w, s.journal.Add(change{ID: id}))
}

func (s *service) search(w http.ResponseWriter, r *http.Request, user string) error {
	limit, err := serve.ReadLimit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	terms, err := parseQuery(r.FormValue("q"))
	if err != nil {
		return serve.Errorf(400, "query-invalid", "q: %v", err)
	}
	order := cmp.Or(r.FormValue("sort"), "relevance")
	if order != "relevance" && order != "newest" {
		return serve.Errorf(400, "query-invalid", "sort must be relevance or newest")
	}
	regions := strings.FieldsFunc(r.FormValue("region"), func(c rune) bool { return c == ',' })
	slices.Sort(regions)
	regions = slices.Compact(regions)

	q := query{terms, regions, r.FormValue("seller"), order}
	hits, version, err := s.find(r.Context(), user, q, r.FormValue("cursor"), limit+1)
	if err != nil {
		return err
	}
	page, err := serve.NewPage(hits, limit, func(last hit) string {
		data, _ := json.Marshal(cursor{q.checksum(), version, last.serial, last.Score, last.Document.ID})
		return base64.RawURLEncoding.EncodeToString(data)
	})
	if err != nil {
		return err
	}
	return serve.WritePage(w, page)
}

// listRegions responds with the regions that have listings.
func (s *service) listRegions(w http.ResponseWriter, _ *http.Request) error {
	s.mu.Lock()
	regions := slices.Sorted(maps.Keys(s.index.regions))
	s.mu.Unlock()
	return serve.WriteJSON(w, 200, map[string]any{"items": append([]string{}, regions...)})
}

// run loads the data, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	access, err := serve.OpenAccess(getenv, dir)
	if err != nil {
		return err
	}

	s := &service{Access: access, index: newIndex()}
	s.journal, err = journal.Open(dir, "journal", s.index.apply)
	if err != nil {
		return err
	}
	s.index.linkAll()

	handler := serve.Handler(openapi, maxBodyBytes, s.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	return errors.Join(err, serve.Shutdown(server))
}
