package token

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The keys of RFC 7517, appendix A.1, and RFC 8037, appendix A.2.
const (
	rfcEC = `{"kty":"EC","crv":"P-256","x":"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4",` +
		`"y":"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM","use":"sig","kid":"1"}`
	rfcOKP = `{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo","kid":"2"}`
)

func keySetJSON(jwks ...string) string { return `{"keys":[` + strings.Join(jwks, ",") + `]}` }

func describeKeys(s Set) string {
	var all []string
	for _, k := range s {
		all = append(all, k.ID+" "+string(k.Alg))
	}
	return strings.Join(all, ", ")
}

func TestParseSet(t *testing.T) {
	const good = rfcEC
	// change returns a key set with the good key, in whose JSON it replaces from with to.
	change := func(from, to string) string {
		if !strings.Contains(good, from) {
			t.Fatalf("no %q in %s", from, good)
		}
		return keySetJSON(strings.Replace(good, from, to, 1))
	}
	// want lists the ID and algorithm of each returned key, and wantErr is a substring of the
	// expected error. If both are empty, ParseSet must succeed and return no keys.
	for _, row := range []struct{ name, text, want, wantErr string }{
		{"none", `{"keys":[]}`, "", ""},
		{"one", keySetJSON(good), "1 ES256", ""},
		{"both", keySetJSON(rfcOKP, good), "2 EdDSA, 1 ES256", ""},
		{"another member", `{"x":[{}],"keys":[` + good + `]}`, "1 ES256", ""},
		{"explicit alg", change(`"use"`, `"alg":"ES256","use"`), "1 ES256", ""},
		{"use missing", change(`"use":"sig",`, ``), "1 ES256", ""},
		{"key_ops verify", change(`"use"`, `"key_ops":["verify"],"use"`), "1 ES256", ""},
		{"key_ops sign", change(`"use"`, `"key_ops":["sign"],"use"`), "", ""},
		{"key_ops empty", change(`"use"`, `"key_ops":[],"use"`), "", ""},
		{"use enc", change(`"sig"`, `"enc"`), "", ""},
		{"use is not a string", change(`"sig"`, `1`), "", ""},
		{"alg ECDH-ES", change(`"use"`, `"alg":"ECDH-ES","use"`), "", ""},
		{"RSA", keySetJSON(`{"kty":"RSA","n":"AQAB","e":"AQAB","kid":"r"}`, good), "1 ES256", ""},
		{"P-384", change(`P-256`, `P-384`), "", ""},
		{"secp256k1", change(`P-256`, `secp256k1`), "", ""},
		{"X25519", keySetJSON(strings.Replace(rfcOKP, "Ed25519", "X25519", 1)), "", ""},
		{"private RSA", keySetJSON(`{"kty":"RSA","n":"AQAB","e":"AQAB","d":"AQAB"}`), "", `private member "d"`},
		{"private EC", change(`"use"`, `"d":"870MB6gfuTJ4HtUnUvYMyJpr5eUZNP4Bk43bVdj3eAE","use"`),
			"", `private member "d"`},
		{"private key of unknown type", keySetJSON(`{"kty":"??","d":null}`), "", `private member "d"`},
		{"symmetric", keySetJSON(`{"kty":"oct","k":"c2VjcmV0"}`), "", `private member "k"`},
		{"D", change(`"use"`, `"D":"x","use"`), "", "only in case"},
		{"kid twice", keySetJSON(good, good), "", `duplicate kid "1"`},
		{"kid missing", change(`,"kid":"1"`, ``), "", "kid"},
		{"kid a number", change(`"kid":"1"`, `"kid":1`), "", "kid"},
		{"kid with space", change(`"kid":"1"`, `"kid":" 1"`), "", "kid"},
		{"member twice", change(`"x"`, `"x":"","x"`), "", "duplicate member"},
		{"Kty", change(`"kty"`, `"Kty":"RSA","kty"`), "", "only in case"},
		{"alg for another key type", change(`"use"`, `"alg":"EdDSA","use"`), "", "alg"},
		{"P-384 for ES256", change(`"P-256"`, `"P-384","alg":"ES256"`), "", "alg"},
		{"RSA for ES256", change(`"EC"`, `"RSA","alg":"ES256"`), "", "alg"},
		{"not on the curve", change(`4Etl`, `4Etm`), "", "not a point"},
		{"x modified", change(`"x":"MKBC`, `"x":"4KBC`), "", "not a point"},
		{"zeros", change(
			`MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4","y":"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM`,
			strings.Repeat("A", 43)+`","y":"`+strings.Repeat("A", 43)), "", "not a point"},
		{"x equals the field prime", change(`MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4`,
			b64(string(elliptic.P256().Params().P.Bytes()))), "", "not a point"},
		{"x with nonzero trailing bits", change(`Aqv7D4`, `Aqv7D5`), "", "x is not"},
		{"x padded", change(`Aqv7D4`, `Aqv7D4=`), "", "x is not"},
		{"x short", change(`MKBC`, ``), "", "x is not"},
		{"x missing", change(`"x"`, `"xx"`), "", "x is not"},
		{"y missing", change(`"y"`, `"yy"`), "", "y is not"},
		{"x with a line feed", change(`MKBC`, `MKB\nC`), "", "x is not"},
		{"keys missing", `{}`, "", `"keys" is missing`},
		{"keys null", `{"keys":null}`, "", "want"},
		{"Keys", `{"Keys":[]}`, "", "only in case"},
		{"keys twice", `{"keys":[],"keys":[]}`, "", "duplicate member"},
		{"array", `[]`, "", "want"},
		{"HTML", `<html>`, "", "want"},
		{"empty", ``, "", "want"},
		{"trailing data", `{"keys":[]} {}`, "", "data after"},
		{"key is not an object", keySetJSON(`1`), "", "want"},
		{"65 keys", keySetJSON(strings.Split(strings.Repeat(`{},`, 64)+`{}`, ",")...), "", "more than 64"},
		{"64 keys to skip", keySetJSON(strings.Split(strings.Repeat(`{},`, 63)+`{}`, ",")...), "", ""},
		{"over 64 KiB", `{"keys":[]}` + strings.Repeat(" ", maxSetBytes), "", "at most"},
	} {
		s, err := ParseSet([]byte(row.text))
		switch {
		case row.wantErr == "" && err != nil,
			row.wantErr != "" && (err == nil || s != nil || !strings.Contains(err.Error(), row.wantErr)):
			t.Errorf("%s: ParseSet = %v, %v; want an error about %q",
				row.name, describeKeys(s), err, row.wantErr)
		case describeKeys(s) != row.want:
			t.Errorf("%s: ParseSet = %s; want %s", row.name, describeKeys(s), row.want)
		}
	}
}

func TestSetRoundTrip(t *testing.T) {
	var want Set
	for i := range byte(4) {
		want = append(want, generate(t, ES256, i).Key(), generate(t, EdDSA, i).Key())
	}
	text, err := want.Encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := ParseSet(text)
	if err != nil {
		t.Fatalf("ParseSet(%s): %v", text, err)
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b *Key) bool { return a.Equal(b) })); diff != "" {
		t.Errorf("ParseSet(Encode(s)) mismatch (-want +got):\n%s", diff)
	}
	for _, k := range got {
		if k.thumbprint() != k.ID || want.Find(k.ID) == nil {
			t.Errorf("key %s has thumbprint %s, want its ID, which Find must return", k.ID, k.thumbprint())
		}
	}
	if got.Find("") != nil || got.Find(got[0].ID+"x") != nil {
		t.Error("Find returned a key for an unknown ID, want nil")
	}
	for name, bad := range map[string]Set{
		"twice":  {want[0], want[0]},
		"no kid": {{Alg: ES256, Public: want[0].Public}},
		"RSA":    {{ID: "x", Alg: ES256, Public: &rsa.PublicKey{}}},
		"nil":    {{ID: "x", Alg: ES256}},
	} {
		if text, err := bad.Encode(); err == nil {
			t.Errorf("%s: Encode = %s, want an error", name, text)
		}
	}
	a, b := want[0], want[2]
	otherPublic := &Key{ID: a.ID, Alg: a.Alg, Public: b.Public}
	otherID := &Key{ID: "x", Alg: a.Alg, Public: a.Public}
	if a.Equal(b) || a.Equal(otherPublic) || a.Equal(otherID) {
		t.Error("Equal = true for different keys, want false")
	}
}

// The key, thumbprint and signature are from RFC 8037, appendixes A.1, A.3 and A.4.
func TestEd25519Vector(t *testing.T) {
	seed, err := hex.DecodeString("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60")
	if err != nil {
		t.Fatal(err)
	}
	p, err := Generate(EdDSA, bytes.NewReader(seed))
	if err != nil {
		t.Fatal(err)
	}
	if want := "kPrK_qmxVWaYVA9wwBF6Iuo3vVzz7TxHCTwXBygrS4k"; p.Key().ID != want {
		t.Errorf("thumbprint %s, want %s", p.Key().ID, want)
	}
	signature, err := p.sign("eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc")
	if err != nil {
		t.Fatal(err)
	}
	const want = "hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg"
	if got := base64.RawURLEncoding.EncodeToString(signature); got != want {
		t.Errorf("signature %s, want %s", got, want)
	}
}

// The key and the ES256 signature are from RFC 7515, appendix A.3.
func TestES256Vector(t *testing.T) {
	set, err := ParseSet([]byte(keySetJSON(`{"kty":"EC","crv":"P-256","kid":"a3",` +
		`"x":"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU",` +
		`"y":"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"}`)))
	if err != nil {
		t.Fatal(err)
	}
	const text = "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJl" +
		"eHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ"
	const encodedSignature = "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q"
	signature, err := decode(encodedSignature)
	if err != nil {
		t.Fatal(err)
	}
	if err := set[0].verify(text, signature); err != nil {
		t.Error(err)
	}
	signature[0] ^= 1
	if err := set[0].verify(text, signature); !errors.Is(err, ErrSignature) {
		t.Errorf("verify with a modified signature = %v, want ErrSignature", err)
	}
}

func TestGenerate(t *testing.T) {
	for _, alg := range []Alg{ES256, EdDSA} {
		a, b, other := generate(t, alg, 1), generate(t, alg, 1), generate(t, alg, 2)
		if a.Key().ID != b.Key().ID || a.Key().ID == other.Key().ID {
			t.Errorf("%s: IDs from seeds 1, 1 and 2 = %s, %s, %s; want only the first two equal",
				alg, a.Key().ID, b.Key().ID, other.Key().ID)
		}
		der, err := a.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		reparsed, err := ParsePrivate(der)
		if err != nil {
			t.Fatal(err)
		}
		if c := exampleClaims(); sign(t, reparsed, c) != sign(t, a, c) {
			t.Errorf("%s: ParsePrivate(Marshal(p)) and p produce different tokens", alg)
		}
		if _, err := ParsePrivate(der[:len(der)-1]); err == nil {
			t.Errorf("%s: ParsePrivate accepted a truncated key", alg)
		}
	}
	if _, err := Generate("RS256", rand.NewChaCha8([32]byte{})); err == nil {
		t.Error("Generate(RS256) succeeded, want an error")
	}
	if _, err := Generate(ES256, strings.NewReader("short")); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Generate from 5 bytes = %v, want io.ErrUnexpectedEOF", err)
	}
	if _, err := Generate(ES256, bytes.NewReader(make([]byte, 32*maxKeyAttempts))); err == nil {
		t.Error("Generate accepted a zero scalar")
	}
	outOfRange := bytes.NewReader(bytes.Repeat([]byte{0xff}, 32))
	first, err := Generate(ES256, io.MultiReader(outOfRange, rand.NewChaCha8([32]byte{1})))
	if err != nil || first.Key().ID != generate(t, ES256, 1).Key().ID {
		t.Errorf("Generate did not use the next candidate after an out-of-range scalar: %v", err)
	}
	k, err := ecdsa.ParseRawPrivateKey(elliptic.P384(), append([]byte{1}, make([]byte, 47)...))
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ParsePrivate(der); err == nil {
		t.Error("ParsePrivate accepted a P-384 key")
	}
}

// Points of small order, noncanonical encodings of y and points off the curve must be rejected. The
// test also shows why: crypto/ed25519 accepts a forged signature for a key of small order.
func TestInvalidEd25519PointsAreRejected(t *testing.T) {
	p, _ := new(big.Int).SetString(fieldPrimeDecimal, 10)
	encodePoint := func(y *big.Int, sign byte) []byte {
		b := y.FillBytes(make([]byte, 32))
		b[0] |= sign << 7
		slices.Reverse(b)
		return b
	}
	// These two points have order 8.
	y8a, _ := hex.DecodeString("c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a")
	y8b, _ := hex.DecodeString("26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05")
	bad := [][]byte{y8a, y8b}
	for _, b := range [][]byte{y8a, y8b} {
		b = bytes.Clone(b)
		b[31] |= 0x80 // set the sign bit of x
		bad = append(bad, b)
	}
	one := big.NewInt(1)
	// The values 0, 1 and p-1 belong to points of small order. The values p and p+1 are
	// noncanonical encodings of 0 and 1.
	for _, y := range []*big.Int{big.NewInt(0), one, new(big.Int).Sub(p, one), p, new(big.Int).Add(p, one)} {
		bad = append(bad, encodePoint(y, 0), encodePoint(y, 1))
	}
	for _, b := range bad {
		if k, err := NewKey(ed25519.PublicKey(b)); err == nil {
			t.Errorf("NewKey(%x) = %v, want an error", b, k)
		}
	}
	validSmallYs := 0
	for k := range int64(19) { // only y < 19 can also be encoded as y + p
		if validEd25519(encodePoint(big.NewInt(k), 0)) {
			validSmallYs++
		}
		if validEd25519(encodePoint(new(big.Int).Add(p, big.NewInt(k)), 0)) {
			t.Errorf("validEd25519 accepted the noncanonical y = p + %d", k)
		}
	}
	if validSmallYs == 0 {
		t.Error("no y below 19 is a valid point, so noncanonical encodings were not tested")
	}
	// If the public key is the neutral point, then the signature (neutral point, 0) is valid for
	// any message.
	neutral := ed25519.PublicKey(encodePoint(big.NewInt(1), 0))
	forged := append(encodePoint(big.NewInt(1), 0), make([]byte, 32)...)
	if !ed25519.Verify(neutral, []byte("anything"), forged) {
		t.Error("crypto/ed25519 rejected the forgery for a key of small order; our check may be unnecessary")
	}
	validCount := 0
	for i := range 400 {
		random := make([]byte, 32)
		rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(random)
		if validEd25519(random) {
			validCount++
		}
	}
	if validCount < 150 || validCount > 250 {
		t.Errorf("%d of 400 random keys are valid points, want about half", validCount)
	}
	for i := range byte(50) {
		if k := generate(t, EdDSA, i); !validEd25519(k.Key().Public.(ed25519.PublicKey)) {
			t.Errorf("validEd25519 rejected generated key %d", i)
		}
	}
}

func TestNewKeyRejectsInvalidKeys(t *testing.T) {
	offCurve := *generate(t, ES256, 1).Key().Public.(*ecdsa.PublicKey)
	//lint:ignore SA1019 there is no other way to build a key that is not on the curve
	offCurve.Y = big.NewInt(1)
	for name, public := range map[string]crypto.PublicKey{
		"nothing":       nil,
		"nil":           (*ecdsa.PublicKey)(nil),
		"off the curve": &offCurve,
		"P-384":         &ecdsa.PublicKey{Curve: elliptic.P384()},
		"RSA":           &rsa.PublicKey{},
		"short":         ed25519.PublicKey("short"),
	} {
		if k, err := NewKey(public); err == nil {
			t.Errorf("%s: NewKey = %v, want an error", name, k)
		}
	}
}

// FuzzSet checks that encoding/json finds the same keys in any set that ParseSet accepts, and that
// the set survives a round trip through Encode.
func FuzzSet(f *testing.F) {
	f.Add(keySetJSON(rfcEC))
	f.Add(keySetJSON(rfcEC, rfcOKP, `{"kty":"RSA"}`))
	f.Add(keySetJSON(strings.Replace(rfcEC, `"kid"`, `"x5c":["a"],"kid"`, 1)))
	f.Add(`{"keys":[{"kty":"EC","Kty":"EC"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseSet([]byte(text))
		if err != nil {
			return
		}
		var want struct{ Keys []map[string]any }
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatalf("ParseSet accepted %q, but encoding/json rejects it: %v", text, err)
		}
		for _, k := range got {
			x, y := k.coordinates()
			found := false
			for _, w := range want.Keys {
				found = found || w["kid"] == k.ID && w["x"] == x && (k.Alg == EdDSA || w["y"] == y)
			}
			if !found {
				t.Fatalf("key %v is not in %q", k, text)
			}
		}
		encoded, err := got.Encode()
		if err != nil {
			t.Fatal(fmt.Errorf("Encode of a parsed set: %w", err))
		}
		if reparsed, err := ParseSet(encoded); err != nil || describeKeys(reparsed) != describeKeys(got) {
			t.Fatalf("ParseSet(Encode(%s)) = %s, %v; want the same keys",
				describeKeys(got), describeKeys(reparsed), err)
		}
	})
}
