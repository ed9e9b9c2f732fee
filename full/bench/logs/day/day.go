// Package day generates one day of synthetic log lines from a marketplace's services. Start with
// [New].
//
// The lines are JSON objects of about 390 bytes. They are in arrival order, which is close to the
// order of their timestamps. The same seed and number of lines always produce the same bytes.
package day

import (
	"encoding/hex"
	"math"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"
)

const (
	// Date is the day of all lines, in UTC.
	Date = "2026-03-02"

	// RefusedEvery sets how rare the phrase "connection refused" is. On average, one in this many
	// lines contains it.
	RefusedEvery = 20_000

	openRequests    = 64  // how many requests have their lines interleaved
	maxRequestLines = 4   // a request has at least one line
	lateLines       = 50  // a line can be out of order by about this many lines
	dailyVariation  = 0.5 // how strongly the rate of lines varies over the day
	dayMicros       = 24 * 60 * 60 * 1_000_000
	wordTableSize   = 1 << 16
	minWords        = 6 // words in a random phrase
	maxWords        = 18
)

// A Day generates the lines of one day.
type Day struct {
	random     rand.PCG
	seed       uint64
	totalLines int
	written    int
	requests   uint64
	inProgress [openRequests]request
	words      []string // frequent words are repeated, so a random pick follows Zipf's law
}

// A request holds the fields that the lines of one request share.
type request struct {
	// remaining is the number of lines that are still to be written, and lines is the total number.
	remaining, lines int
	trace            [32]byte
	route            *route
	path             []byte
	common           []byte // the JSON fields that all lines of the request end with
	user             uint64
}

// New returns a source of n lines that are spread over the day.
func New(seed uint64, n int) *Day {
	return &Day{random: *rand.NewPCG(seed, 0), seed: seed, totalLines: n, words: zipfWords()}
}

// TraceID returns the trace_id of the request with the given number. Requests are numbered from 0
// in the order in which they start, and have about three lines each.
func TraceID(seed, request uint64) string {
	var id [32]byte
	putTraceID(&id, seed, request)
	return string(id[:])
}

func putTraceID(id *[32]byte, seed, request uint64) {
	random := rand.NewPCG(seed, request+1)
	var raw [16]byte
	for i, n := 0, uint64(0); i < len(raw); i++ {
		if i%8 == 0 {
			n = random.Uint64()
		}
		raw[i] = byte(n >> (i % 8 * 8))
	}
	hex.Encode(id[:], raw[:])
}

// intN returns a random number from 0 to n-1.
func (d *Day) intN(n int) int {
	high, _ := bits.Mul64(d.random.Uint64(), uint64(n))
	return int(high)
}

// pick returns a random element.
func pick[T any](d *Day, choices []T) T { return choices[d.intN(len(choices))] }

// Append appends the next line and a newline. After the last line, it appends nothing.
func (d *Day) Append(dst []byte) []byte {
	if d.written == d.totalLines {
		return dst
	}
	r := &d.inProgress[d.intN(openRequests)]
	if r.remaining == 0 {
		d.startRequest(r)
	}
	// A request's last line comes from the gateway. If the request has several lines, the first
	// comes from auth.
	lineIndex := r.lines - r.remaining
	service := r.route.service
	r.remaining--
	if lineIndex == 0 && r.lines > 1 {
		service = auth
	} else if r.remaining == 0 {
		service = gateway
	}
	kind := d.pickKind()
	text := pick(d, service.texts[kind.textsIndex])
	if d.intN(RefusedEvery) == 0 {
		// The last kind is the error level.
		kind, text = &kinds[len(kinds)-1], pick(d, refusedTexts)
	}
	dst = appendTime(append(dst, `{"time":"`+Date+`T`...), d.nextTime())
	d.written++
	dst = append(append(dst, `Z","level":"`...), kind.level...)
	dst = append(append(dst, `","service":"`...), service.name...)
	dst = append(append(dst, `","trace_id":"`...), r.trace[:]...)
	dst = strconv.AppendUint(append(dst, `","user":"u`...), r.user, 10)
	dst = append(append(dst, `","method":"`...), r.route.method...)
	dst = append(append(dst, `","path":"`...), r.path...)
	dst = strconv.AppendInt(append(dst, `","status":`...), int64(pick(d, kind.status)), 10)
	dst = d.appendLatency(append(dst, `,"latency_ms":`...))
	dst = d.appendText(append(dst, `,"msg":"`...), text)
	// The common fields end with the key "bytes". appendText replaces the # with a random number,
	// which becomes that key's value.
	return d.appendText(append(append(dst, '"'), r.common...), "#}}\n")
}

// startRequest replaces the finished request r with a new one.
func (d *Day) startRequest(r *request) {
	r.lines = 1 + d.intN(maxRequestLines)
	r.remaining = r.lines
	putTraceID(&r.trace, d.seed, d.requests)
	d.requests++
	r.route = &routes[d.intN(len(routes))]
	r.path = d.appendText(r.path[:0], r.route.path)
	r.user = uint64(d.intN(1 + d.intN(2_000_000))) // low user numbers are more frequent
	r.common = append(append(r.common[:0], `,"region":"`...), pick(d, regions)...)
	r.common = append(append(r.common, `","http":{"app":"`...), pick(d, apps)...)
	r.common = d.appendText(append(r.common, `","ip":"10.`...), "@.@.@")
	r.common = append(r.common, `","bytes":`...)
}

// pickKind returns a random kind of line, weighted by perMille.
func (d *Day) pickKind() *kind {
	n := d.intN(1000)
	for i := range kinds {
		n -= kinds[i].perMille
		if n < 0 {
			return &kinds[i]
		}
	}
	panic("day: the weights of the levels do not add up to 1000")
}

// nextTime returns the next line's time, in microseconds since midnight. Lines are denser at noon
// than at midnight, and random jitter puts some of them out of order.
func (d *Day) nextTime() int {
	jitter := lateLines * (1 - float64(d.intN(1<<20))/(1<<20))
	progress := (float64(d.written) + jitter) / float64(d.totalLines+lateLines)
	// The sine term makes the time advance faster around midnight, and more slowly around noon.
	return int(dayMicros * (progress + dailyVariation*math.Sin(2*math.Pi*progress)/(2*math.Pi)))
}

func appendTime(dst []byte, micros int) []byte {
	seconds := micros / 1_000_000
	for i, n := range [...]int{seconds / 3600, seconds / 60 % 60, seconds % 60} {
		if i > 0 {
			dst = append(dst, ':')
		}
		dst = append(dst, byte('0'+n/10), byte('0'+n%10))
	}
	dst = append(dst, '.')
	for rest, unit := micros%1_000_000, 100_000; unit > 0; unit /= 10 {
		dst = append(dst, byte('0'+rest/unit%10))
	}
	return dst
}

// appendLatency appends a latency in milliseconds with two decimals. The distribution has a long
// tail: a base value of 0.40 to 2.95 ms is doubled up to 12 times, and each further doubling is
// half as likely.
func (d *Day) appendLatency(dst []byte) []byte {
	n := d.random.Uint64()
	hundredths := (n>>32&0xff + 40) << min(bits.TrailingZeros32(uint32(n)), 12)
	dst = strconv.AppendUint(dst, hundredths/100, 10)
	return append(dst, '.', byte('0'+hundredths/10%10), byte('0'+hundredths%10))
}

// appendText appends a template. It replaces # with a random number, @ with a random number below
// 256, and * with a random phrase.
func (d *Day) appendText(dst []byte, text string) []byte {
	for i := range len(text) {
		switch text[i] {
		case '#':
			dst = strconv.AppendUint(dst, d.random.Uint64()&0xfffff, 10)
		case '@':
			dst = strconv.AppendUint(dst, d.random.Uint64()&0xff, 10)
		case '*':
			dst = append(dst, pick(d, d.words)...)
			for range minWords - 1 + d.intN(maxWords-minWords+1) {
				dst = append(append(dst, ' '), pick(d, d.words)...)
			}
		default:
			dst = append(dst, text[i])
		}
	}
	return dst
}

// zipfWords returns a table in which the word of rank n appears about 1/n times as often as the
// first word.
func zipfWords() []string {
	const harmonic = 12 // about the sum of 1/n over the ranks
	table := make([]string, 0, wordTableSize)
	for rank := 1; len(table) < wordTableSize; rank++ {
		word := syllables[rank%len(syllables)] + syllables[rank/len(syllables)%len(syllables)]
		if rank >= len(syllables)*len(syllables) {
			word += syllables[rank/len(syllables)/len(syllables)]
		}
		for range min(max(1, wordTableSize/harmonic/rank), wordTableSize-len(table)) {
			table = append(table, word)
		}
	}
	return table
}

var syllables = strings.Fields(
	"ta ri mo ne ka lu shi bo de fa go hi jun ke la mi no pa que ru sa ten ul va we xi yo za be cho du el")
