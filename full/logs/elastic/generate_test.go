package elastic

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"
)

// A generator generates documents and searches from a seed. It avoids the documented differences
// from OpenSearch, which differences_test.go covers.
type generator struct{ *rand.Rand }

func newGenerator(seed uint64) generator { return generator{rand.New(rand.NewPCG(seed, 1))} }

type object = map[string]any

// pick returns a random choice. Callers repeat a choice to make it more likely.
func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func toJSON(v any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err)
	}
	return strings.TrimSpace(b.String())
}

var (
	firstTime = time.Date(2025, 10, 20, 0, 0, 0, 0, time.UTC) // Europe's clocks change on the 26th

	// OpenSearch shifts Unix times by time_zone, but logs does not.
	unixMillis = regexp.MustCompile(`\d{13}`)

	words = []string{
		"refused", "Timeout", "timed", "out", "connection", "user_id", "user", "10.0.0.1", "10.0.0.12",
		"0", "500", "1.5", "-7", "1,000", "can't", "a:b", "db:5432", "java.lang.Error", "prod-eu",
		"/api/v1/users", "ana@example.com", "a*b", "what?", `C:\tmp`, "(done)", "true", "null",
		"결제", "결제가", "실패", "Größe", "ÉCHEC", "连接失败", "エラー", "🔥", "!!",
	}
	stringValues = map[string][]string{
		"level":         {"INFO", "WARN", "ERROR", "error", "warning"},
		"k8s.namespace": {"prod", "prod-eu", "staging", "Prod EU", ""},
		"url":           {"/health", "/api/v1/users", "/api/v1/users/0", "/a*b", "/a?b=1"},
		"tags":          {"a", "b", "b c", "prod"},
		"user":          {"ana", "Ana Kim", "민지", "500"},
		"error.type":    {"IOError", "java.lang.Error"},
		"message":       words,
	}
	stringFields = []string{
		"level", "k8s.namespace", "url", "tags", "user", "error.type", "message", "message",
	}
	numberValues = map[string][]string{
		"status":     {"200", "404", "500", "503", "0"},
		"took":       {"0.25", "1.5", "-7.0", "500.0", "12.75"},
		"codes":      {"1", "2", "500"},
		"error.code": {"7", "-7", "9007199254740991"},
	}
	numberFields = []string{"status", "took", "codes", "error.code"}
)

// documents returns documents whose field n counts from 0, and whose times increase over about 16
// days.
func (g generator) documents(count int) []string {
	text := func(field string) string { return pick(g, stringValues[field]...) }
	number := func(field string) json.Number { return json.Number(pick(g, numberValues[field]...)) }
	step := 16 * day / time.Duration(count)
	var documents []string
	for n := range count {
		jitter := pick(g, 0, time.Duration(g.Int64N(int64(step/2))))
		timestamp := firstTime.Add(time.Duration(n)*step + jitter)
		d := object{
			"@timestamp": timestamp.Format(defaultLayout),
			"n":          n,
			"level":      text("level"),
			// The long suffix makes a message exceed ignoreAbove.
			"message": g.sentence(1+g.IntN(6)) + pick(g, "", "", "", strings.Repeat(" long", 52)),
			"status":  number("status"),
		}
		for _, optional := range []struct {
			name  string
			value any
		}{
			{"k8s", object{"namespace": text("k8s.namespace")}},
			{"url", text("url")},
			{"tags", []string{text("tags"), text("tags"), text("tags")}[:g.IntN(4)]},
			{"user", pick[any](g, text("user"), text("user"), nil)},
			{"error", pick(g, object{"type": text("error.type"), "code": number("error.code")},
				object{"type": nil}, object{})},
			{"took", number("took")},
			{"codes", []any{number("codes"), number("codes"), nil}[:1+g.IntN(3)]},
			{"ok", g.IntN(2) == 0},
		} {
			if g.IntN(4) > 0 {
				d[optional.name] = optional.value
			}
		}
		documents = append(documents, toJSON(d))
	}
	return documents
}

func (g generator) sentence(length int) string {
	sentence := pick(g, words...)
	for range length - 1 {
		// Favor the first six words, so that phrases repeat across documents.
		sentence += pick(g, " ", " ", ", ", " - ") + pick(g, words[:6+g.IntN(len(words)-5)]...)
	}
	return sentence
}

// stringValue returns the name of a text or keyword field, and a text to search it for.
func (g generator) stringValue() (name, text string) {
	name = pick(g, stringFields...)
	text = pick(g, stringValues[name]...)
	if name == "message" {
		text = g.sentence(1 + g.IntN(2))
	}
	return name + pick(g, "", keywordSuffix), pick(g, text, text, text, strings.ToLower(text))
}

func (g generator) numberValue() (name, text string) {
	name = pick(g, numberFields...)
	return name, pick(g, append([]string{"1.5", "500.0", "300"}, numberValues[name]...)...)
}

func (g generator) date() string {
	t := firstTime.Add(time.Duration(g.IntN(16*24)) * time.Hour)
	layout := pick(g, time.DateOnly, time.RFC3339, defaultLayout, "2006-01-02T15", "2006-01-02T15:04")
	text := t.Format(layout) + pick(g, "", "", "||/d", "||+1d", "||-3h/h", "||/w", "||+1M-30d/M")
	return pick(g, text, text, text, text, fmt.Sprint(t.UnixMilli()), "now", "now-100y/d", "2025-11")
}

func (g generator) existingField() string {
	return pick(g, "error", "error.type", "user", "user.keyword", "message.keyword", "tags", "codes",
		"k8s", "k8s.namespace", "ok", "none", "err", "@timestamp")
}

// escape escapes the special characters of Lucene's syntax.
func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune(`+-!():^[]"{}~*?\/ `, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// wildcard returns a wildcard pattern that matches text. The function escape is applied to the
// pattern's literal parts.
func (g generator) wildcard(text string, escape func(string) string) string {
	runes := []rune(text)
	i := g.IntN(len(runes) + 1)
	head, tail := escape(string(runes[:i])), escape(string(runes[min(i+1, len(runes)):]))
	return pick(g, head+"*", head+"*", "*"+tail, head+"?"+tail, "*"+tail+"*", head+"*"+tail)
}

func (g generator) regexp() string {
	return pick(g, "time.*", "Time.*", "(ref|conn).+", "prod(-eu)?", "[a-c]", `\d+`, `10\.0\.0\.1.?`,
		"[^a-z]{2,4}", "ERR.R|WARN", `.*\/users`, "^a", "a$", "결제.", `\w+`)
}

func (g generator) luceneRange(low, high string) string {
	low, high = pick(g, low, low, "*"), pick(g, high, high, "*")
	return pick(g, "[", "{") + low + " TO " + high + pick(g, "]", "}")
}

// luceneTerm returns a random term of Lucene's syntax that is derived from text. The term has no
// field name.
func (g generator) luceneTerm(text string) string {
	phrase := `"` + strings.ReplaceAll(text, `\`, `\\`) + `"`
	if text == "" {
		return phrase
	}
	return pick(g, escape(text), escape(text), escape(text)+"^2", phrase, phrase,
		phrase+pick(g, "~1", "~2", "~5"), g.wildcard(text, escape), "/"+g.regexp()+"/")
}

func (g generator) luceneClause(depth int) string {
	name, text := g.stringValue()
	numberField, number := g.numberValue()
	// The last two cases nest further clauses, so they are possible only if depth > 0.
	switch g.IntN(10 + 2*min(depth, 1)) {
	case 0, 1:
		return g.luceneTerm(text)
	case 2:
		return pick(g, "refused", "timeout", "user", "prod", "out", "500", "true", "결제", "ERROR")
	case 3:
		return numberField + ":" + pick(g, "", "", ">", ">=", "<", "<=") + escape(number)
	case 4:
		return pick(g, numberField+":"+g.luceneRange(number, "500"), "ok:true", "ok:false",
			name+":"+g.luceneRange(pick(g, "a", "E", "1"), pick(g, "prod", "WARN")))
	case 5:
		return pick(g, "@timestamp:"+g.luceneRange(g.date(), g.date()), `@timestamp:"`+g.date()+`"`,
			"@timestamp:"+pick(g, ">", "<=")+escape(g.date()))
	case 6:
		return pick(g, "_exists_:"+g.existingField(), g.existingField()+":*", "*", "*:*",
			`k8s.\*:`+g.luceneTerm(text))
	case 7, 8, 9:
		return name + ":" + g.luceneTerm(text)
	case 10:
		return "(" + g.joinClauses(func() string { return g.luceneClause(depth - 1) }) + ")"
	}
	values := stringValues[strings.TrimSuffix(name, keywordSuffix)]
	return name + ":(" + g.joinClauses(func() string { return g.luceneTerm(pick(g, values...)) }) + ")"
}

// joinClauses joins one to three generated clauses with random operators.
func (g generator) joinClauses(clause func() string) string {
	var b strings.Builder
	for i := range 1 + g.IntN(3) {
		if i > 0 {
			b.WriteString(pick(g, " ", " ", " AND ", " OR ", " OR ", " && ", " || "))
		}
		b.WriteString(pick(g, "", "", "", "", "", "", "+", "-", "!", "NOT "))
		b.WriteString(clause())
	}
	return b.String()
}

func (g generator) queryString() object {
	options := object{"query": g.joinClauses(func() string { return g.luceneClause(2) })}
	g.maybeSet(options, "default_operator", "AND", "or")
	g.maybeSet(options, "analyze_wildcard", true)
	if !unixMillis.MatchString(options["query"].(string)) {
		g.maybeSet(options, "time_zone", "+09:00")
	}
	if g.IntN(2) == 0 {
		g.maybeSet(options, "default_field", "message", "level.keyword", "*")
	} else {
		g.maybeSet(options, "fields", []string{"message^2", "tags"}, []string{"k8s.*", "url.keyword"})
	}
	return object{"query_string": options}
}

// maybeSet sets an option to one of the values with a probability of one third.
func (g generator) maybeSet(options object, name string, values ...any) {
	if g.IntN(3) == 0 {
		options[name] = pick(g, values...)
	}
}

func (g generator) query(depth int) object {
	name, text := g.stringValue()
	keyword := strings.TrimSuffix(name, keywordSuffix) + keywordSuffix
	numberField, number := g.numberValue()
	// The values from 10 on produce a bool query, and are possible only if depth > 0.
	switch g.IntN(10 + 4*min(depth, 1)) {
	case 0:
		return object{"match": object{name: object{"query": text, "operator": pick(g, "and", "or")}}}
	case 1:
		return object{"match_phrase": object{name: object{"query": text, "slop": pick(g, 0, 0, 2)}}}
	case 2:
		options := object{"query": text, "type": pick(g, "best_fields", "phrase")}
		g.maybeSet(options, "fields", []string{name, "user"}, []string{"*.keyword"})
		g.maybeSet(options, "operator", "and")
		return object{"multi_match": options}
	case 3:
		ignoreCase := g.IntN(3) == 0 && text != ""
		return pick(g,
			object{"term": object{keyword: object{"value": text, "case_insensitive": ignoreCase}}},
			object{"term": object{"message": pick(g, "refused", "timeout", "10.0.0.1", "결제", "연")}},
			object{"term": object{numberField: json.Number(number)}},
			object{"term": object{"ok": pick[any](g, true, "false")}},
			object{"terms": object{keyword: []string{text, "prod", "b"}}},
			object{"terms": object{numberField: []string{number, "200"}}})
	case 4:
		return object{"exists": object{"field": pick(g, g.existingField(), "err*")}}
	case 5:
		escaped := strings.NewReplacer("*", `\*`, "?", `\?`, `\`, `\\`).Replace
		prefix := string([]rune(text + "xx")[:2])
		return pick(g, object{"wildcard": object{name: g.wildcard(text, escaped)}},
			object{"prefix": object{name: object{"value": prefix, "case_insensitive": prefix < "z"}}},
			object{"prefix": object{name: prefix}}, object{"regexp": object{name: g.regexp()}})
	case 6:
		return pick(g,
			object{"range": object{numberField: object{pick(g, "gt", "gte", "lt", "lte", "from"): number}}},
			object{"range": object{name: object{pick(g, "gt", "gte"): text, "lt": "s"}}})
	case 7:
		date := g.date()
		options := object{pick(g, "gt", "gte", "lt", "lte"): date}
		if !unixMillis.MatchString(date) {
			g.maybeSet(options, "time_zone", "+09:00", "Europe/Paris")
		}
		return object{"range": object{"@timestamp": options}}
	case 8, 9:
		return g.queryString()
	}
	options := object{}
	for _, role := range []string{"must", "filter", "must_not", "should"} {
		g.maybeSet(options, role, g.query(depth-1))
	}
	g.maybeSet(options, "should", []object{g.query(depth - 1), g.query(0), g.query(0)})
	g.maybeSet(options, "minimum_should_match", 0, 1, 2, -1, "67%")
	return object{"bool": options}
}

func (g generator) metric() object {
	// Use only fields that exist. If a metric's field does not exist, OpenSearch 3.5 can wrongly
	// report the buckets around that metric as empty.
	name := pick(g, "status", "took", "codes")
	return pick(g,
		object{pick(g, "min", "max", "avg", "sum", "value_count"): object{"field": name}},
		object{pick(g, "min", "max"): object{"field": pick(g, name, "@timestamp")}},
		object{"cardinality": object{"field": pick(g, name, "tags.keyword", "level.keyword")}},
		object{"stats": object{"field": name, "missing": "2"}},
		object{"stats": object{"field": name}})
}

func (g generator) aggregation(depth int) object {
	if depth == 0 {
		return g.metric()
	}
	sub := g.aggregation(g.IntN(depth))
	if options, ok := sub["date_histogram"].(object); ok && options["extended_bounds"] != nil {
		delete(options, "offset") // OpenSearch can apply it twice; see differences
	}
	subAggregations := object{"sub": sub}
	a := object{}
	g.maybeSet(a, "aggs", subAggregations)
	keyword := pick(g, stringFields...) + keywordSuffix
	switch g.IntN(5) {
	case 0, 1:
		options := object{"field": pick(g, keyword, keyword, pick(g, numberFields...), "ok")}
		g.maybeSet(options, "size", 1, 3)
		if options["field"] != "message.keyword" && options["size"] == nil {
			g.maybeSet(options, "min_doc_count", 5) // otherwise, sum_other_doc_count depends on shard_size
		}
		g.maybeSet(options, "order", object{"_key": "desc"}, object{"_count": "asc"}, object{"by": "desc"},
			[]object{{"by": "asc"}, {"_key": "desc"}})
		if options["field"] == keyword {
			g.maybeSet(options, "missing", "none", "prod")
		}
		subAggregations["by"] = object{pick(g, "avg", "max", "sum"): object{"field": "took"}}
		return object{"terms": options, "aggs": subAggregations}
	case 2:
		options := pick(g,
			object{"field": "@timestamp", "fixed_interval": pick(g, "36h", "7d", "5000m", "1d", "150m", "2h")},
			object{"field": "@timestamp", "calendar_interval": pick(g, "day", "week", "1M", "quarter")})
		g.maybeSet(options, "time_zone", "+09:00", "Asia/Seoul", "Europe/Paris", "America/New_York")
		g.maybeSet(options, "offset", "+6h", "-30m")
		g.maybeSet(options, "min_doc_count", 1)
		g.maybeSet(options, "extended_bounds", object{"min": "2025-10-18", "max": 1762560000000})
		a["date_histogram"] = options
	case 3:
		a["filters"] = object{"filters": pick[any](g,
			object{"x": g.query(1), "y": g.query(0)}, []object{g.query(0)})}
	default:
		a["missing"] = object{"field": pick(g, keyword, "codes")}
	}
	return a
}

// search returns the body of a random search. In half of the searches, the query is a single
// query_string.
func (g generator) search() string {
	body := object{"query": pick(g, g.queryString(), g.query(2))}
	if g.IntN(3) == 0 {
		body["aggs"] = object{"a": g.aggregation(g.IntN(3))}
	}
	return toJSON(body)
}
