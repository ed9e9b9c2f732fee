package convert

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	dateWords = strings.NewReplacer("년", "-", "월", "-", "일", " ", "年", "-", "月", "-", "日", " ",
		"오전", "AM", "오후", "PM", "\u00a0", " ", "\u202f", " ")

	// unixPattern matches a Unix time in seconds or milliseconds. compactPattern matches a date
	// such as 20260131.
	unixPattern    = regexp.MustCompile(`^\d{10}(\d{3})?$`)
	compactPattern = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)$`)

	// datePattern matches an upper-case date with an optional time. The date is three numbers, or
	// two numbers and a month's name. The groups are:
	//
	//   - 1 to 3: the parts of the date
	//   - 4: AM or PM before the time, as in Korean
	//   - 5 to 7: the hour, minute and second
	//   - 8: AM or PM after the time
	//   - 9 and 10: the zone's abbreviation and its offset
	datePattern = regexp.MustCompile(`^(?:(?:MON|TUE|WED|THU|FRI|SAT|SUN)[A-Z]*,? +)?` +
		`(\d{1,4}|[A-Z]{3,9})(?:ST|ND|RD|TH)?[-./ ]+(\d\d?|[A-Z]{3,9})(?:ST|ND|RD|TH)?[-./, ]+` +
		`(\d{4}|\d\d?)[-./, ]*(?:T|AT )?(AM|PM)?` +
		`(?: *(\d\d?):(\d\d)(?::(\d\d)(?:\.\d*)?)? *(AM|PM)? *([A-Z]{1,4})?([-+]\d\d?:?(?:\d\d)?)?)?$`)
	offsetPattern = regexp.MustCompile(`^([-+])([01]?\d):?([0-5]\d)?$`)
)

// zoneHours has the UTC offsets of the zone abbreviations that are common and unambiguous.
var zoneHours = map[string]int{
	"Z": 0, "UTC": 0, "GMT": 0, "KST": 9, "JST": 9, "CET": 1, "CEST": 2,
	"EST": -5, "EDT": -4, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
}

var errNotDate = errors.New("is not a date such as 2026-01-31 or 2026-01-31 09:30; " + keepHint)

// parseDate converts a date, with an optional time and zone, to RFC 3339. Text that is empty or
// already in that format is returned unchanged.
func (o *Options) parseDate(text string) (string, error) {
	if _, err := time.Parse(time.RFC3339, text); err == nil || text == "" {
		return text, nil
	}
	t, err := o.parseTime(strings.TrimSpace(text))
	if err != nil {
		return "", fmt.Errorf("%.100q %w", text, err)
	}
	return t.Format(time.RFC3339Nano), nil
}

// parseTime parses the formats other than RFC 3339. Its error messages have no subject, because the
// caller puts the quoted text in front of them.
func (o *Options) parseTime(text string) (time.Time, error) {
	if unixPattern.MatchString(text) {
		if _, err := time.Parse("2006010215", text); err == nil && strings.HasPrefix(text, "20") {
			// 2026013109 is probably a date and an hour, not a Unix time in 2034.
			return time.Time{}, errNotDate
		}
		n, _ := strconv.ParseInt(text, 10, 64)
		if len(text) == 10 {
			n *= 1000
		}
		return time.UnixMilli(n).UTC(), nil
	}
	text = compactPattern.ReplaceAllString(dateWords.Replace(strings.ToUpper(text)), "$1-$2-$3")
	parts := datePattern.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, errNotDate
	}
	year, month, day, err := o.orderDate(parts[1], parts[2], parts[3])
	if err != nil {
		return time.Time{}, err
	}
	zone, ok := o.parseZone(parts[9], parts[10])
	if !ok {
		return time.Time{}, errors.New("has an unknown time zone; write an offset such as +09:00")
	}

	hour, minute, second := atoi(parts[5]), atoi(parts[6]), atoi(parts[7])
	if amOrPM := parts[4] + parts[8]; amOrPM != "" && hour >= 1 && hour <= 12 {
		hour %= 12
		if amOrPM == "PM" {
			hour += 12
		}
	}
	t := time.Date(year, time.Month(month), day, hour, minute, second, 0, zone)
	if int(t.Month()) != month || t.Day() != day || t.Hour() != hour || minute > 59 || second > 59 {
		return time.Time{}, errors.New("does not exist; check the option dates, or " + keepHint)
	}
	return t, nil
}

// orderDate assigns the three parts of a date to the year, month and day. It fails if more than one
// order is possible and the "dates" option is not set.
func (o *Options) orderDate(a, b, c string) (year, month, day int, err error) {
	var order string
	switch {
	case len(a) == 4 && atoi(a) > 0:
		order = "ymd"
	case monthNumber(a) > 0:
		order = "mdy"
	case o.dates == "ymd" && len(c) < 4:
		order = "ymd"
	case monthNumber(b) > 0:
		order = "dmy"
	case o.dates != "":
		order = o.dates
	case len(c) == 4 && (atoi(a) > 12 || atoi(a) == atoi(b)):
		order = "dmy"
	case len(c) == 4 && atoi(b) > 12:
		order = "mdy"
	default:
		return 0, 0, 0, errors.New("is ambiguous; use the option dates=dmy, dates=mdy or dates=ymd " +
			"to give the order of day, month and year")
	}

	part := func(letter string) string { return []string{a, b, c}[strings.Index(order, letter)] }
	year, day = atoi(part("y")), atoi(part("d"))
	month = max(atoi(part("m")), monthNumber(part("m")))
	switch {
	case len(part("y")) == 4:
	case len(part("y")) != 2:
		err = errNotDate
	case year >= 69: // as in POSIX strptime
		year += 1900
	default:
		year += 2000
	}
	return year, month, day, err
}

// monthNumber returns the number of the month whose upper-case English name starts with the given
// text. It returns 0 if there is no such month, or if the text has fewer than three letters.
func monthNumber(text string) int {
	for month := time.January; month <= time.December; month++ {
		if len(text) >= 3 && strings.HasPrefix(strings.ToUpper(month.String()), text) {
			return int(month)
		}
	}
	return 0
}

// parseZone returns the zone for an abbreviation and an offset, either of which may be empty.
func (o *Options) parseZone(name, offset string) (*time.Location, bool) {
	if name == "" && offset == "" {
		return o.Zone, true
	}
	hours, known := zoneHours[name]
	if offset == "" {
		return time.FixedZone(name, hours*3600), known
	}
	parts := offsetPattern.FindStringSubmatch(offset)
	if parts == nil || name != "" && name != "UTC" && name != "GMT" {
		return nil, false
	}
	seconds := atoi(parts[2])*3600 + atoi(parts[3])*60
	if parts[1] == "-" {
		seconds = -seconds
	}
	return time.FixedZone("", seconds), true
}

// atoi returns the value of a few digits, or 0 for any other text.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// ResolveDate returns a listing's JSON with its created_at in RFC 3339 format. A client calls it so
// that dates are read in the client's time zone. If the line or its date is invalid, ResolveDate
// returns the line unchanged, so that the server reports the error.
func (o *Options) ResolveDate(line []byte) []byte {
	if !bytes.Contains(line, []byte(`"created_at"`)) {
		return line
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return line
	}
	for decoder.More() {
		var raw json.RawMessage
		name, err := decoder.Token()
		if err != nil || decoder.Decode(&raw) != nil {
			break
		}
		var created Value
		if name != "created_at" || created.UnmarshalJSON(raw) != nil {
			continue
		}
		date, err := o.parseDate(created.Text)
		if err != nil || date == created.Text {
			break
		}
		end := int(decoder.InputOffset())
		return fmt.Appendf(nil, "%s%q%s", line[:end-len(raw)], date, line[end:])
	}
	return line
}
