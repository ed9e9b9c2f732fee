package rawjson

import (
	"encoding/json"
	"math"
	"math/big"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
)

// genValue generates values of types with and without a fast path in Append.
var genValue = rapid.Custom(func(t *rapid.T) any {
	text := rapid.OneOf(rapid.StringMatching(`[a-z0-9_ -]*`), rapid.String())
	raw := rapid.Custom(func(t *rapid.T) json.RawMessage {
		b, _ := json.Marshal(map[string]any{
			text.Draw(t, "name"): text.Draw(t, "text"), "n": rapid.Float64Range(-9, 9).Draw(t, "n"),
		})
		if rapid.Bool().Draw(t, "blanks") {
			b, _ = json.MarshalIndent(json.RawMessage(b), " ", "\t")
		}
		return b
	})
	inner := rapid.OneOf(rapid.Just[any](nil), rapid.Just[any](json.RawMessage(nil)),
		rapid.Int().AsAny(), rapid.Int64().AsAny(), rapid.Uint8().AsAny(),
		text.AsAny(), rapid.Bool().AsAny(), raw.AsAny(),
		rapid.SliceOfN(raw, 0, 3).AsAny(), rapid.SliceOfN(text, 0, 3).AsAny(),
		rapid.SliceOf(rapid.IntRange(-9, 999)).AsAny())
	return rapid.OneOf(inner, rapid.MapOfN(text, inner, 0, 10).AsAny()).Draw(t, "value")
})

func TestAppendMatchesMarshal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := genValue.Draw(t, "value")
		want, err := json.Marshal(value)
		if err != nil {
			t.Skip(err)
		}
		if got := Append([]byte("x"), value); string(got) != "x"+string(want) {
			t.Errorf("Append(%#v) = %s, want x%s", value, got, want)
		}
	})
	defer func() {
		if recover() == nil {
			t.Error("Append(channel) returned, want a panic")
		}
	}()
	Append(nil, make(chan int))
}

// Members, Get and Elements agree with encoding/json, and Member.At is the offset of the value.
func TestReadersMatchUnmarshal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := Append(nil, genValue.Draw(t, "value"))
		if rapid.Bool().Draw(t, "blanks") {
			text, _ = json.MarshalIndent(json.RawMessage(text), "  ", " ")
		}
		var want map[string]json.RawMessage
		json.Unmarshal(text, &want) // want stays empty unless text is an object
		got := map[string]json.RawMessage{}
		for m := range Members(text) {
			got[string(m.Name)] = m.Value
			if atOffset := text[m.At : m.At+len(m.Value)]; string(atOffset) != string(m.Value) {
				t.Errorf("Members(%s): offset %d of member %s has %s, want %s",
					text, m.At, m.Name, atOffset, m.Value)
			}
		}
		for name, value := range want {
			if got := Get(text, name); string(got) != string(value) {
				t.Errorf("Get(%s, %q) = %s, want %s", text, name, got, value)
			}
		}
		if len(want)+len(got) > 0 {
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("Members(%s) mismatch (-want +got):\n%s", text, diff)
			}
		}
		var elements []json.RawMessage
		json.Unmarshal(text, &elements)
		wantElements := strings.Join(toStrings(elements), " ")
		if diff := cmp.Diff(wantElements, strings.Join(elementStrings(text), " ")); diff != "" {
			t.Errorf("Elements(%s) mismatch (-want +got):\n%s", text, diff)
		}
	})
}

func toStrings(values []json.RawMessage) (s []string) {
	for _, value := range values {
		s = append(s, string(value))
	}
	return s
}

func elementStrings(array []byte) (s []string) {
	for element := range Elements(array) {
		s = append(s, string(element))
	}
	return s
}

func TestTextAndInteger(t *testing.T) {
	for _, value := range []string{`"a"`, `""`, `"é\n\u0041"`, "\"\xff\"", "1", "-7", "0", "-0",
		"9223372036854775807", "9223372036854775808", "-9223372036854775808", "-9223372036854775809",
		"1.5", "1e3", "100000000000000000000", "null", "true", "{}", `["a"]`, "-1.5",
		"100000000000000000000.5", "-100000000000000000000e3"} {
		var text string
		isText := value != "null" && json.Unmarshal([]byte(value), &text) == nil
		if got, ok := Text([]byte(value)); got != text || ok != isText {
			t.Errorf("Text(%s) = %q, %v; want %q, %v", value, got, ok, text, isText)
		}
		var n int64
		number, isInteger := new(big.Int).SetString(value, 10)
		switch {
		case !isInteger:
		case number.IsInt64():
			n = number.Int64()
		case number.Sign() > 0:
			n = math.MaxInt64
		default:
			n = math.MinInt64
		}
		if got, ok := Integer([]byte(value)); ok != isInteger || ok && got != n {
			t.Errorf("Integer(%s) = %d, %v; want %d, %v", value, got, ok, n, isInteger)
		}
	}
}

// The readers terminate without a panic on invalid JSON. Their results are unspecified.
func TestInvalidJSONDoesNotPanic(t *testing.T) {
	for _, valid := range []string{`{"a" : [1, {"b\\u0031":"c\\""}], "d":null}`, `[ "a", {"b":[]}, 3,14,15]`} {
		for cut := range valid {
			for _, text := range []string{valid[:cut], valid[cut:], valid[:cut] + valid[cut+1:]} {
				for range Members([]byte(text)) {
				}
				for element := range Elements([]byte(text)) {
					Text(element)
					Integer(element)
				}
			}
		}
	}
}
