package ledger

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// fullAction returns an action of kind k with every field set.
func fullAction(k kind) Action {
	action := newAction[k]()
	setAllFields(reflect.ValueOf(action).Elem())
	return action
}

// setAllFields sets every field of a struct to a nonzero value.
func setAllFields(v reflect.Value) {
	for i := range v.NumField() {
		switch f, name := v.Field(i), v.Type().Field(i).Name; f.Interface().(type) {
		case string:
			f.SetString(name + "밥값")
		case bool:
			f.SetBool(true)
		case int64:
			f.SetInt(math.MinInt64 + int64(i))
		case int16:
			f.SetInt(-210)
		case uint32:
			f.SetUint(math.MaxUint32)
		case SettingMask:
			f.Set(reflect.ValueOf(SetPerDay | SetOffset))
		case Code:
			f.Set(reflect.ValueOf(Cancelled))
		case uint8:
			f.SetUint(15)
		case Currency:
			f.Set(reflect.ValueOf(testKRW))
		case Fingerprint:
			f.Set(reflect.ValueOf(Fingerprint{1}))
		case ID:
			f.Set(reflect.ValueOf(ID{1 << 40, 3, 1 << 31}))
		case []Leg:
			f.Set(reflect.ValueOf([]Leg{{"a", math.MinInt64}, {"b", 7}}))
		default:
			setAllFields(f) // a nested struct: Settings, or the Move that a Hold embeds
		}
	}
}

// requestVariants returns requests for every kind of action. For each kind, one request has all
// fields set, and each other request has one field cleared. The map keys look like "Capture without
// nothing" and "Capture without Memo".
func requestVariants() map[string]Request {
	all := map[string]Request{}
	for k := kindOpenAccount; k < numKinds; k++ {
		actionType := reflect.TypeOf(fullAction(k)).Elem()
		add := func(cleared string, action Action) {
			all[actionType.Name()+" without "+cleared] = Request{Key: NewKey("ana", "k"), By: "ana",
				Privileged: true, Linked: true, Action: action}
		}
		add("nothing", fullAction(k))
		for _, field := range reflect.VisibleFields(actionType) {
			if field.Anonymous || field.Name == "Leg" { // Leg is cleared together with Code.
				continue
			}
			action := fullAction(k)
			reflect.ValueOf(action).Elem().FieldByIndex(field.Index).SetZero()
			if field.Name == "Code" {
				reflect.ValueOf(action).Elem().FieldByName("Leg").SetZero()
			}
			add(field.Name, action)
		}
	}
	return all
}

func TestEncodeDecodeRoundTrip(t *testing.T) {
	requests := slices.Collect(maps.Values(requestVariants()))
	requests = append(requests,
		Request{Action: &Move{}},
		Request{Privileged: true, Action: &Move{}},
		Request{By: "b", Action: &Move{}},
		Request{Linked: true, Action: &Move{}},
		Request{By: "b", Original: Fingerprint{1, 2}, Action: &Move{Memo: "m"}})
	got, err := Decode(Encode(requests))
	if diff := cmp.Diff(requests, got); err != nil || diff != "" {
		t.Errorf("Decode(Encode(…)): %v, mismatch (-want +got):\n%s", err, diff)
	}
	rapid.Check(t, func(t *rapid.T) {
		legs := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Leg {
			return Leg{rapid.String().Draw(t, "account"), rapid.Int64().Draw(t, "amount")}
		}), 1, 20)
		want := []Request{{Action: &Capture{Amount: rapid.Int64().Draw(t, "amount"),
			Legs: legs.Draw(t, "legs"), Memo: rapid.String().Draw(t, "memo"),
			Transfer: ID{
				rapid.Int64().Draw(t, "time"), rapid.Uint16().Draw(t, "shard"), rapid.Uint32().Draw(t, "record"),
			}}}}
		got, err := Decode(Encode(want))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Fatalf("Decode(Encode(…)): %v, mismatch (-want +got):\n%s", err, diff)
		}
	})
}

// TestFingerprintCoversEveryField checks that the fingerprint depends on every field except the
// caller and the idempotency key.
func TestFingerprintCoversEveryField(t *testing.T) {
	seen := map[Fingerprint]string{}
	for name, q := range ordered(requestVariants()) {
		fingerprint := q.Fingerprint()
		switch action := q.Action.(type) {
		case *UseKey, *TooLate, *Reject: // These carry the fingerprint of another request.
			if got := reflect.ValueOf(action).Elem().FieldByName("Fingerprint").Interface(); got != fingerprint {
				t.Errorf("%s has the fingerprint %x, want %x", name, fingerprint, got)
			}
			continue
		}
		if before, known := seen[fingerprint]; known {
			t.Errorf("%s has the same fingerprint as %s", name, before)
		}
		seen[fingerprint] = name
		if otherCaller := (Request{Linked: true, Action: q.Action}); otherCaller.Fingerprint() != fingerprint {
			t.Errorf("the fingerprint of %s depends on the caller", name)
		}
		if unlinked := (Request{Action: q.Action}); unlinked.Fingerprint() == fingerprint {
			t.Errorf("%s has the same fingerprint when it is not linked", name)
		}
	}
	for i, change := range []func(c *Capture){
		func(c *Capture) { c.Legs[0].Account = "c" },
		func(c *Capture) { c.Legs[1].Amount++ },
		func(c *Capture) { slices.Reverse(c.Legs) },
		func(c *Capture) { c.Memo, c.Reference = c.Memo+c.Reference, "" },
		func(c *Capture) { c.Transfer.Record++ },
	} {
		c := fullAction(kindCapture).(*Capture)
		change(c)
		q := Request{Linked: true, Action: c}
		if before, known := seen[q.Fingerprint()]; known {
			t.Errorf("the capture with change %d has the same fingerprint as %s", i, before)
		}
	}
	for i, change := range []func(c *ChangeAccount){
		func(c *ChangeAccount) { c.Settings.PerDay-- },
		func(c *ChangeAccount) { c.Set = SetPerDay },
		func(c *ChangeAccount) { c.Settings.Overdraft = false },
		func(c *ChangeAccount) { c.Settings.Offset++ },
	} {
		c := fullAction(kindChangeAccount).(*ChangeAccount)
		change(c)
		q := Request{Linked: true, Action: c}
		if before, known := seen[q.Fingerprint()]; known {
			t.Errorf("the settings with change %d have the same fingerprint as %s", i, before)
		}
	}
}

// TestLongStringsSetIsLongBit checks that a request gets the isLong bit if its strings fit the
// limits when counted in characters, but not when counted in bytes. An older release counts bytes,
// so it would reject the request. The bit makes that release fail to decode the request instead.
func TestLongStringsSetIsLongBit(t *testing.T) {
	for text, wantLong := range map[string]bool{strings.Repeat("x", 64): false, strings.Repeat("가", 64): true} {
		for _, m := range []Move{{Reference: text}, {Memo: strings.Repeat(text, 4)}, {Legs: []Leg{{text, 1}}}} {
			q, c := Request{Action: &m}, coder{}
			m.visitFields(&c)
			marked := c.bits&isLong != 0
			if !q.withinLimits() || marked != wantLong {
				t.Errorf("%+v: withinLimits = %v, bits = %b, want true and isLong = %v",
					m, q.withinLimits(), c.bits, wantLong)
			}
		}
	}
}

// TestDecodeRejectsMalformedCommands truncates a command at every byte, and then tries other
// invalid encodings.
func TestDecodeRejectsMalformedCommands(t *testing.T) {
	command := Encode([]Request{requestVariants()["Capture without nothing"], {Action: &Void{ID{1, 0, 1}}}})
	for n := range command {
		if got, err := Decode(command[:n]); err == nil {
			t.Fatalf("Decode of %d of %d bytes = %+v, want an error", n, len(command), got)
		}
	}
	tooMany := make([]Request, MaxCallRequests+1)
	for i := range tooMany {
		tooMany[i].Action = &UseKey{}
	}
	// Each literal command below consists of the number of requests, the field bits (a uvarint),
	// the action's kind and the action's fields. The two bytes 0x80, hasMemo >> 7 are the uvarint
	// of hasMemo.
	for name, junk := range map[string][]byte{
		"a trailing byte":         append(slices.Clone(command), 0),
		"no request":              {0},
		"too many requests":       Encode(tooMany),
		"no kind":                 {1, 0, 0},
		"an unknown kind":         {1, 0, byte(numKinds)},
		"a field of another kind": {1, 0x80, hasMemo >> 7, byte(kindVoid), 1, 'x'},
		"unknown bits":            {1, 0xff, 0xff, 0xff, 0x7f, byte(kindMove)},
		"a length of 2^63": {1, 0x80, hasMemo >> 7, byte(kindMove), 0xff, 0xff, 0xff, 0xff,
			0xff, 0xff, 0xff, 0xff, 0x7f},
		"an unterminated varint": bytes.Repeat([]byte{0xff}, 20),
	} {
		if got, err := Decode(junk); err == nil {
			t.Errorf("Decode of %s = %+v, want an error", name, got)
		}
	}
}

// FuzzDecode checks that Decode never panics, and that decoded requests survive a round trip.
func FuzzDecode(f *testing.F) {
	f.Add(Encode(slices.Collect(maps.Values(requestVariants()))))
	for _, requests := range setupCommands() {
		f.Add(Encode(requests))
	}
	f.Fuzz(func(t *testing.T, command []byte) {
		requests, err := Decode(command)
		if err != nil {
			return
		}
		for i := range requests {
			requests[i].Fingerprint()
		}
		again, err := Decode(Encode(requests))
		if err != nil || !cmp.Equal(Encode(requests), Encode(again)) {
			t.Fatalf("Decode(Encode(%+v)) = %+v, %v, want the same requests", requests, again, err)
		}
	})
}

// TestIDTextForm checks that IDs survive formatting and parsing, that their strings sort like the
// IDs, and that malformed strings are rejected.
func TestIDTextForm(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string) ID {
			return ID{rapid.Int64Range(0, 1<<47).Draw(t, label), rapid.Uint16().Draw(t, "shard"),
				rapid.Uint32Min(1).Draw(t, "record")}
		}
		a, b := draw("a"), draw("b")
		got, ok := ParseTransfer("tr_" + a.String())
		if !ok || got != a || len(a.String()) != 20 {
			t.Fatalf("ParseTransfer(%q) = %+v, %v, want %+v", a, got, ok, a)
		}
		if strings.Compare(a.String(), b.String()) != ID.Compare(a, b) {
			t.Fatalf("%+v and %+v sort differently from their strings %q and %q", a, b, a, b)
		}
		if n := 1 + int(a.Shard); ShardOf("acct_"+a.String(), n) != int(a.Shard) {
			t.Fatalf("ShardOf returned another shard for an account created in shard %d", a.Shard)
		}
	})
	valid := ID{startTime / 1e6, 1, 7}.String()
	for _, text := range []string{
		"",
		"tr_",
		valid,                          // no prefix
		"tr_" + valid[1:],              // too short
		"tr_" + valid + "0",            // too long
		"tr_" + strings.ToUpper(valid), // upper case
		"TR_" + valid,
		"tr_" + valid[:19] + "z", // not in the alphabet
		"tr_" + valid[:19] + "1", // sets an unused bit of the last character
		"tr_" + ID{Time: 1, Shard: 1, Record: 0}.String(), // record numbers start at 1
		"acct_" + valid,
		"tr_" + valid[:10] + "\n" + valid[11:], // base32 decoders skip line breaks
	} {
		if id, ok := ParseTransfer(text); ok {
			t.Errorf("ParseTransfer(%q) = %+v, want it to fail", text, id)
		}
	}
}

// TestShardOf checks that account IDs are spread evenly, and that a system account belongs to the
// shard in its ID.
func TestShardOf(t *testing.T) {
	var count [4]int
	for n := range 4000 {
		count[ShardOf(fmt.Sprint("user", n), 4)]++
	}
	for shard, n := range count {
		if n < 800 || n > 1200 {
			t.Errorf("shard %d of 4 has %d of 4000 accounts, want 800 to 1200", shard, n)
		}
		if got := ShardOf(systemAccountID(roleTransit, testKRW, shard), 4); got != shard {
			t.Errorf("ShardOf(transit account of shard %d) = %d, want the same shard", shard, got)
		}
	}
}
