package query

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testutil/testcheck"
)

func dayStartMillis(t *testing.T, date string) int64 {
	t.Helper()
	d, err := time.Parse(time.DateOnly, date)
	testcheck.NoError(t, err)
	return d.UnixMilli()
}

func TestParseFilter(t *testing.T) {
	const dayMs = 24 * 60 * 60 * 1000
	// Each case has a filter, its canonical form, and the expected conditions.
	for _, c := range []struct {
		filter, formatted string
		want              Filter
	}{
		{"", "", nil},
		{" \n", "", nil},
		{"category:자전거,킥보드  region:1168010100", "category:자전거,킥보드 region:1168010100",
			Filter{
				{Field: "category", Values: []string{"자전거", "킥보드"}},
				{Field: "region", Values: []string{"1168010100"}},
			}},
		{`-fields.brand:"삼천리 자전거"`, `-fields.brand:"삼천리 자전거"`,
			Filter{{Field: "fields.brand", Not: true, Values: []string{"삼천리 자전거"}}}},
		{`fields."a \"b\":\\":"",x`, `fields."a \"b\":\\":"",x`,
			Filter{{Field: `fields.a "b":\`, Values: []string{"", "x"}}}},
		{"price:10000..200000", "price:10000..200000", Filter{{Field: "price", Min: 10000, Max: 200000}}},
		{"price:..50000", "price:..50000", Filter{{Field: "price", Max: 50000}}},
		{"price:1..", "price:1..", Filter{{Field: "price", Min: 1, Max: math.MaxInt64}}},
		{"-price:..", "-price:..", Filter{{Field: "price", Not: true, Max: math.MaxInt64}}},
		{"price:0", "price:0", Filter{{Field: "price"}}},
		{"created_at:2026-01-01..2026-02-01", "created_at:2026-01-01T00:00:00Z..2026-02-01T23:59:59.999Z",
			Filter{{
				Field: "created_at",
				Min:   dayStartMillis(t, "2026-01-01"),
				Max:   dayStartMillis(t, "2026-02-02") - 1,
			}}},
		{"created_at:2026-01-01", "created_at:2026-01-01T00:00:00Z..2026-01-01T23:59:59.999Z",
			Filter{{
				Field: "created_at",
				Min:   dayStartMillis(t, "2026-01-01"),
				Max:   dayStartMillis(t, "2026-01-02") - 1,
			}}},
		{"created_at:2026-01-01T09:00:00+09:00..", "created_at:2026-01-01T00:00:00Z..",
			Filter{{Field: "created_at", Min: dayStartMillis(t, "2026-01-01"), Max: math.MaxInt64}}},
		{"created_at:..1969-12-30", "created_at:..1969-12-30T23:59:59.999Z",
			Filter{{Field: "created_at", Min: math.MinInt64, Max: -dayMs - 1}}},
	} {
		got, err := ParseFilter(c.filter, time.UTC)
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
			t.Errorf("ParseFilter(%q, time.UTC): %v (-want +got):\n%s", c.filter, err, diff)
		}
		if formatted := got.String(); formatted != c.formatted {
			t.Errorf("ParseFilter(%q).String() = %q, want %q", c.filter, formatted, c.formatted)
		}
	}
}

func TestParseFilterErrors(t *testing.T) {
	// Each Error has the expected column and message.
	for _, c := range []struct {
		filter string
		want   Error
	}{
		{"자전거", Error{1, `unknown attribute "자전거"; use category, region, price, created_at or fields.<name>`}},
		{"region:가 -color:red",
			Error{11, `unknown attribute "color"; use category, region, price, created_at or fields.<name>`}},
		{"category", Error{9, "expected a colon and a value after category"}},
		{"category:", Error{10, `expected a name or value; write "" for an empty value`}},
		{"category:가,", Error{12, `expected a name or value; write "" for an empty value`}},
		{"fields.:x", Error{8, `expected a name or value; write "" for an empty value`}},
		{`category:"가`, Error{10, `unclosed quote; add a closing ", or write \" for a literal quote`}},
		{`category:"가"나`, Error{
			13, "expected a space before the next condition, or quotes around the entire value",
		}},
		{`category:5"`, Error{11, "expected a space before the next condition, or quotes around the entire value"}},
		{"price:-1", Error{7, `"-1" is not a valid price value or range, such as 10000..200000`}},
		{"price:1...2", Error{7, `"1...2" is not a valid price value or range, such as 10000..200000`}},
		{"price:9223372036854775808",
			Error{7, `"9223372036854775808" is not a valid price value or range, such as 10000..200000`}},
		{"price:2..1", Error{7, `the range "2..1" ends before it starts`}},
		{`price:""`, Error{7, `"" is not a valid price value or range, such as 10000..200000`}},
		{"created_at:2026-13-01",
			Error{
				12, `"2026-13-01" is not a valid created_at value or range, such as 2026-01-01..2026-02-01 or 2026-01-01T09:00:00Z`,
			}},
		{"created_at:0000-01-01T00:00:00+01:00..", Error{12,
			`"0000-01-01T00:00:00+01:00.." is not a valid created_at value or range, such as 2026-01-01..2026-02-01 or 2026-01-01T09:00:00Z`}},
		{strings.Repeat("price:1 ", MaxConditions+1), Error{257, "the filter exceeds the limit of 32 conditions"}},
		{"region:a" + strings.Repeat(",a", MaxValues), Error{208, "the condition exceeds the limit of 100 values"}},
		{strings.Repeat("a", 1<<20), Error{
			1, "the filter is 1048576 bytes long, which exceeds the limit of 65536",
		}},
		{"region:\xff", Error{8, "the byte 0xff is not valid UTF-8"}},
	} {
		_, err := ParseFilter(c.filter, time.UTC)
		var got *Error
		if !errors.As(err, &got) || *got != c.want {
			t.Errorf("ParseFilter(%.40q, time.UTC): %v, want %v", c.filter, err, &c.want)
		}
	}
}

func TestRangeOnTextIsRejected(t *testing.T) {
	for value := range strings.FieldsSeq("..50000 2018..2020 1.5.. -5..5 >2018 <=3 1,2..3 2026-01-01..") {
		_, err := ParseFilter("-fields.km:"+value, time.UTC)
		if err == nil || !strings.Contains(err.Error(), "support ranges") {
			t.Errorf("ParseFilter of the value %s = %v, want an error about ranges", value, err)
		}
	}
	for value := range strings.FieldsSeq(`"1..2" ">3" 1.5 2-3 wait... <none>`) {
		_, err := ParseFilter("fields.km:"+value, time.UTC)
		testcheck.NoError(t, err)
		checkFilter(t, "fields.km:"+value)
	}
}

// checkFilter parses a filter. It fails the test unless the filter is either rejected with a valid
// column, or is unchanged by formatting and parsing it again.
func checkFilter(t rapid.TB, filter string) {
	t.Helper()
	f, err := ParseFilter(filter, time.UTC)
	if err != nil {
		syntaxErr, ok := errors.AsType[*Error](err)
		if !ok || syntaxErr.Column < 1 || syntaxErr.Column > utf8.RuneCountInString(filter)+1 {
			t.Fatalf("ParseFilter(%q) = %v, want an *Error with a column in the text", filter, err)
		}
		return
	}
	formatted := f.String()
	if len(formatted) > MaxFilterBytes {
		return
	}
	if again, err := ParseFilter(formatted, time.UTC); err != nil || !cmp.Equal(f, again) {
		t.Fatalf("%q formats as %q, which parses as %v, %v; want an equal filter",
			filter, formatted, again, err)
	}
}

// TestFilterStringRoundTrips generates conditions instead of text, to check that String can format
// any condition so that ParseFilter reads it back.
func TestFilterStringRoundTrips(t *testing.T) {
	value := rapid.StringOfN(rapid.SampledFrom([]rune(`a1가 ",:\-.`)), 0, 5, -1)
	rapid.Check(t, func(t *rapid.T) {
		var f Filter
		for range rapid.IntRange(1, 4).Draw(t, "conditions") {
			fields := []string{"category", "region", "price", "created_at", "fields."}
			c := Condition{
				Not:   rapid.Bool().Draw(t, "not"),
				Field: rapid.SampledFrom(fields).Draw(t, "field"),
			}
			switch c.Field {
			case "price", "created_at":
				bounds := []int64{
					rapid.Int64Range(0, 1<<47).Draw(t, "bound"), rapid.Int64Range(0, 1<<47).Draw(t, "bound"),
				}
				c.Min, c.Max = slices.Min(bounds), slices.Max(bounds)
			case "fields.":
				c.Field += value.Draw(t, "name")
				fallthrough
			default:
				c.Values = rapid.SliceOfN(value, 1, 3).Draw(t, "values")
			}
			f = append(f, c)
		}
		if got, err := ParseFilter(f.String(), time.UTC); err != nil || !cmp.Equal(got, f) {
			t.Fatalf("%v formats as %s, which parses as %v, %v; want an equal filter",
				[]Condition(f), f, got, err)
		}
	})
}

func FuzzFilter(f *testing.F) {
	for _, filter := range []string{
		`category:자전거,킥보드 price:10000..200000 price:..50000 -fields.brand:"삼천리 자전거" created_at:2026-01-01..2026-02-01`,
		`fields."a \"b":"\\",c created_at:2026-01-01T00:00:00.001+09:00..`, `-price:.. region:"`,
	} {
		f.Add(filter)
	}
	f.Fuzz(func(t *testing.T, filter string) { checkFilter(t, filter) })
}
