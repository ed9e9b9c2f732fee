package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A fakeService implements the logs service's API in memory, by brute force. It is a second,
// independent implementation to check the expected results against. Its bug field can name a
// deliberate bug, which the benchmark must detect.
type fakeService struct {
	bug             string
	idempotencyKeys map[string]bool
	lines           []fakeLine
}

type fakeLine struct {
	raw    json.RawMessage
	fields map[string]any
	words  []string // the words of all values, with "" after each value
	time   time.Time
}

// serveFakeIfChild does nothing unless FAKE_LOGS is set. If it is set, serveFakeIfChild runs a
// fakeService and never returns. The variable's value selects the bug.
func serveFakeIfChild() {
	bug, ok := os.LookupEnv("FAKE_LOGS")
	if !ok {
		return
	}
	dir := os.Getenv("DATA_DIR")
	// Write a file, so that the benchmark measures a disk use above 0.
	err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/some", []byte("thing"), 0o600))
	if err != nil {
		panic(err)
	}
	f := &fakeService{bug: bug, idempotencyKeys: map[string]bool{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /ingest", f.ingest)
	mux.HandleFunc("GET /search", f.search)
	mux.HandleFunc("GET /aggregate", f.aggregate)
	mux.HandleFunc("POST /admin/compact", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "{}") })
	mux.HandleFunc("GET /stats", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"lines":%d,"stored_bytes":5}`, len(f.lines))
	})
	var mu sync.Mutex
	oneAtATime := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		mux.ServeHTTP(w, r)
	})
	fmt.Println(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), oneAtATime))
	os.Exit(1)
}

var fakeWord = regexp.MustCompile(`[\pL\pN\pM_]+`)

func (line *fakeLine) addWords(v any) {
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			line.addWords(v[key])
		}
	default:
		words := fakeWord.FindAllString(strings.ToLower(fmt.Sprint(v)), -1)
		line.words = append(append(line.words, words...), "")
	}
}

func (f *fakeService) ingest(w http.ResponseWriter, r *http.Request) {
	key, n := r.Header.Get("Idempotency-Key"), 0
	replayed := f.idempotencyKeys[key] && f.bug != "duplicates lines"
	f.idempotencyKeys[key] = true
	for lines := bufio.NewScanner(r.Body); lines.Scan(); n++ {
		// This bug drops one line: the 101st line of the first batch that the service receives.
		isLost := f.bug == "loses a line" && len(f.lines) == 100 && n == 100
		if replayed || isLost {
			continue
		}
		line := fakeLine{raw: slices.Clone(lines.Bytes())}
		d := json.NewDecoder(strings.NewReader(lines.Text()))
		d.UseNumber()
		if err := d.Decode(&line.fields); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		line.addWords(line.fields)
		line.time, _ = time.Parse(time.RFC3339, line.fields["time"].(string))
		f.lines = append(f.lines, line)
	}
	fmt.Fprintf(w, `{"accepted":%d}`, n)
}

// matches reports whether the line matches a query. It supports only what the benchmark uses:
// field:value terms, words and quoted phrases, joined by AND.
func (line *fakeLine) matches(query string) bool {
	for part := range strings.SplitSeq(query, " AND ") {
		field, value, found := strings.Cut(part, ":")
		if found && line.fields[field] != value {
			return false
		}
		words := " " + strings.Join(line.words, " ") + " "
		if !found && !strings.Contains(words, " "+strings.Trim(part, `"`)+" ") {
			return false
		}
	}
	return true
}

func (f *fakeService) search(w http.ResponseWriter, r *http.Request) {
	from, to := time.Time{}, time.Now().AddDate(100, 0, 0)
	if text := r.FormValue("from"); text != "" {
		from, _ = time.Parse(time.RFC3339, text)
		to, _ = time.Parse(time.RFC3339, r.FormValue("to"))
	}
	type item struct {
		Time time.Time       `json:"time"`
		Line json.RawMessage `json:"line"`
	}
	items := []item{}
	for _, line := range f.lines {
		inRange := !line.time.Before(from) && line.time.Before(to)
		if inRange && (r.FormValue("q") == "" || line.matches(r.FormValue("q"))) {
			items = append(items, item{line.time, line.raw})
		}
	}
	slices.SortFunc(items, func(a, b item) int { return b.Time.Compare(a.Time) })
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	items = items[:min(limit, len(items))]
	if f.bug == "returns a wrong line" && len(items) > 0 {
		items[0].Line = f.lines[0].raw
	}
	f.respond(w, map[string]any{"items": items})
}

func (f *fakeService) respond(w http.ResponseWriter, body map[string]any) {
	body["coverage"] = map[string]any{"complete": f.bug != "reports incomplete coverage"}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.Encode(body)
}

func (f *fakeService) aggregate(w http.ResponseWriter, r *http.Request) {
	interval, _ := time.ParseDuration(r.FormValue("interval"))
	by, field := r.FormValue("by"), r.FormValue("of")
	type key struct {
		time time.Time
		by   any
	}
	numbers, total := map[key][]float64{}, 0
	for _, line := range f.lines {
		if q := r.FormValue("q"); q != "" && !line.matches(q) {
			continue
		}
		total++
		k := key{by: line.fields[by]}
		if interval > 0 {
			k.time = line.time.Truncate(interval)
		}
		number, _ := line.fields[field].(json.Number)
		n, _ := number.Float64()
		numbers[k] = append(numbers[k], n)
	}
	items := []map[string]any{}
	for k, group := range numbers {
		slices.Sort(group)
		sum, last := 0.0, float64(len(group)-1)
		for _, n := range group {
			sum += n
		}
		item := map[string]any{
			"time": k.time, "by": map[string]any{by: k.by}, "count": len(group), "min": group[0],
			"max": slices.Max(group), "sum": sum,
		}
		if field != "" {
			percentiles := map[string]float64{}
			for name, rank := range map[string]float64{"50": 0.5, "95": 0.95, "99": 0.99} {
				percentiles[name] = group[int(math.Round(rank*last))]
			}
			item["p"], item["by"] = percentiles, nil
		}
		items = append(items, item)
	}
	if f.bug == "miscounts" {
		items[0]["count"] = 1
	}
	f.respond(w, map[string]any{"items": items, "total": total})
}
