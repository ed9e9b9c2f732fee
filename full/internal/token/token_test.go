package token

import (
	"bytes"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testsize"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var (
	issued    = time.Unix(1_700_000_000, 0).UTC()
	validTime = issued.Add(time.Minute)
	expect    = Expect{Issuer: "https://auth.example", Audience: "dongne", Skew: time.Second}
)

func exampleClaims() Claims {
	return Claims{
		Issuer: expect.Issuer, Audience: []string{"dongne"}, Subject: "u_0123456789abcdefghij",
		ID:      "AAECAwQFBgcICQoLDA0ODw",
		Session: "s_EBESExQVFhcYGRobHB0eHw", Scope: []string{"chat", "pay:write"},
		Issued: issued, Expires: issued.Add(5 * time.Minute),
	}
}

// generate returns a deterministic key for seed.
func generate(t testing.TB, alg Alg, seed byte) *Private {
	t.Helper()
	p, err := Generate(alg, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func sign(t testing.TB, p *Private, c Claims) string {
	t.Helper()
	raw, err := p.Sign(c)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func b64(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }

// signRaw returns a correctly signed token with an arbitrary header and payload.
func signRaw(t testing.TB, p *Private, header, payload string) string {
	t.Helper()
	text := b64(header) + "." + b64(payload)
	signature, err := p.sign(text)
	if err != nil {
		t.Fatal(err)
	}
	return text + "." + base64.RawURLEncoding.EncodeToString(signature)
}

// decodeParts returns a token's header and payload as JSON.
func decodeParts(t testing.TB, raw string) (header, payload string) {
	t.Helper()
	p, headerJSON, err := splitToken(raw, maxTokenBytes)
	if err != nil {
		t.Fatal(err)
	}
	return string(headerJSON), string(p.payload)
}

func forEachAlg(t *testing.T, test func(t *testing.T, p *Private)) {
	for _, alg := range []Alg{ES256, EdDSA} {
		t.Run(string(alg), func(t *testing.T) { test(t, generate(t, alg, 1)) })
	}
}

func TestSignVerify(t *testing.T) {
	forEachAlg(t, func(t *testing.T, p *Private) {
		raw := sign(t, p, exampleClaims())
		if again := sign(t, p, exampleClaims()); again != raw {
			t.Errorf("Sign is not deterministic:\n%s\n%s", raw, again)
		}
		got, err := Verify(raw, Set{p.Key()}.Find, expect, validTime)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(exampleClaims(), *got); diff != "" {
			t.Errorf("Verify(Sign(c)) mismatch (-want +got):\n%s", diff)
		}
		if !got.Has("chat") || !got.Has("pay:write") || got.Has("pay") || got.Has("chat pay:write") || got.Has("") {
			t.Errorf("Has gives a wrong result for the scopes %q; want true only for an exact entry", got.Scope)
		}
	})
}

// Each case edits the header or the claims of a valid token and signs the token again, so only the
// edit can cause an error. The edit replaces the first occurrence of the text in the field from
// with the text in the field to. In both fields, % stands for the signing key's algorithm, and ^
// stands for the other supported algorithm.
func TestVerifyChecksHeaderAndClaims(t *testing.T) {
	const inHeader, inClaims = true, false
	// deep is an object with 8 levels of nesting. The slice deep[5:len(deep)-1] has 7.
	const deep = `{"a":{"a":{"a":{"a":{"a":{"a":{"a":{"a":1}}}}}}}}`
	long := strings.Repeat("x", maxClaimBytes+1)
	zeros := strings.Repeat("0", maxNumberBytes-10)
	extraAudiences := strings.Repeat(`,"x"`, maxAudiences)
	rows := []struct {
		name     string
		inHeader bool // whether the edit applies to the header or to the claims
		from, to string
		want     error  // nil if the token is valid
		wantText string // a substring of the error
	}{
		{"unchanged", inClaims, `"sub"`, `"sub"`, nil, ""},
		{"white space", inClaims, `"sub":`, "\r\n\t \"sub\" : ", nil, ""},
		{"white space around", inClaims, `}`, "}\r\n", nil, ""},
		{"unknown claims", inClaims, `"sub"`, `"x":{"y":[1,-2.5e+3,true,false,null,{},[],"\u00e9\/"]},"sub"`, nil, ""},
		{"unknown header", inHeader, `"alg"`, `"cty":"x","x5t":"y","alg"`, nil, ""},
		{"typ in capitals", inHeader, `"at+jwt"`, `"AT+JWT"`, nil, ""},
		{"typ in full", inHeader, `"at+jwt"`, `"Application/at+JWT"`, nil, ""},
		{"escaped name and value", inClaims, `"sub":"u`, `"s\u0075b":"\u0075`, nil, ""},
		{"aud array", inClaims, `"aud":"dongne"`, `"aud":["other","dongne"]`, nil, ""},
		{"nbf now", inClaims, `"sub"`, `"nbf":1700000060,"sub"`, nil, ""},
		{"nbf within skew", inClaims, `"sub"`, `"nbf":1700000061,"sub"`, nil, ""},
		{"fractional exp", inClaims, `"exp":1700000300`, `"exp":1700000060.000000001`, nil, ""},
		{"exp with exponent", inClaims, `"exp":1700000300`, `"exp":17000003E+2`, nil, ""},
		{"iat with a negative exponent", inClaims, `"iat":1700000000`, `"iat":1700000000000e-3`, nil, ""},
		{"exp less than a nanosecond away", inClaims, `"exp":1700000300`, `"exp":1700000060.0000000000001`, nil, ""},
		{"no session", inClaims, `"sid":"s_EBESExQVFhcYGRobHB0eHw",`, ``, nil, ""},
		{"no groups in the list", inClaims, `"sub"`, `"groups":[],"sub"`, nil, ""},
		{"8 levels", inClaims, `"sub"`, `"x":` + deep[5:len(deep)-1] + `,"sub"`, nil, ""},

		{"alg none", inHeader, `"alg":"%"`, `"alg":"none"`, ErrAlgorithm, ""},
		{"alg None", inHeader, `"alg":"%"`, `"alg":"None"`, ErrAlgorithm, ""},
		{"alg nOnE", inHeader, `"alg":"%"`, `"alg":"nOnE"`, ErrAlgorithm, ""},
		{"alg empty", inHeader, `"alg":"%"`, `"alg":""`, ErrAlgorithm, ""},
		{"alg missing", inHeader, `"alg":"%",`, ``, ErrAlgorithm, ""},
		{"alg null", inHeader, `"alg":"%"`, `"alg":null`, ErrMalformed, ""},
		{"alg in lowercase", inHeader, `"alg":"%"`, `"alg":"es256"`, ErrAlgorithm, ""},
		{"alg HS256", inHeader, `"alg":"%"`, `"alg":"HS256"`, ErrAlgorithm, ""},
		{"alg RS256", inHeader, `"alg":"%"`, `"alg":"RS256"`, ErrAlgorithm, ""},
		{"alg ES384", inHeader, `"alg":"%"`, `"alg":"ES384"`, ErrAlgorithm, ""},
		{"alg ES256K", inHeader, `"alg":"%"`, `"alg":"ES256K"`, ErrAlgorithm, ""},
		{"alg with a space", inHeader, `"alg":"%"`, `"alg":"% "`, ErrAlgorithm, ""},
		{"alg of the other kind", inHeader, `"alg":"%"`, `"alg":"^"`, ErrAlgorithm, ""},
		{"alg twice", inHeader, `"alg":"%"`, `"alg":"%","alg":"%"`, ErrMalformed, "duplicate member"},
		{"alg twice, escaped", inHeader, `"alg":"%"`, `"alg":"%","\u0061lg":"none"`, ErrMalformed, "duplicate member"},
		{"both Alg and alg", inHeader, `"alg":"%"`, `"alg":"%","Alg":"none"`, ErrMalformed, `"Alg" differs from "alg"`},
		{"ALG instead of alg", inHeader, `"alg":"%"`, `"ALG":"%"`, ErrMalformed, "only in case"},
		{"Kelvin kid", inHeader, `"alg"`, "\"\u212Aid\":\"x\",\"alg\"", ErrMalformed, "only in case"},
		{"jwk", inHeader, `"alg"`, `"jwk":{"kty":"EC"},"alg"`, ErrHeader, "jwk"},
		{"jku", inHeader, `"alg"`, `"jku":"https://evil.example/jwks","alg"`, ErrHeader, "jku"},
		{"x5u", inHeader, `"alg"`, `"x5u":"https://evil.example/x","alg"`, ErrHeader, "x5u"},
		{"x5c", inHeader, `"alg"`, `"x5c":["MII"],"alg"`, ErrHeader, "x5c"},
		{"crit", inHeader, `"alg"`, `"crit":["exp"],"alg"`, ErrHeader, "crit"},
		{"crit empty", inHeader, `"alg"`, `"crit":[],"alg"`, ErrHeader, "crit"},
		{"CRIT", inHeader, `"alg"`, `"CRIT":["exp"],"alg"`, ErrMalformed, "only in case"},
		{"b64", inHeader, `"alg"`, `"b64":false,"alg"`, ErrHeader, "b64"},
		{"zip", inHeader, `"alg"`, `"zip":"DEF","alg"`, ErrHeader, "zip"},
		{"typ JWT", inHeader, `"at+jwt"`, `"JWT"`, ErrHeader, "typ"},
		{"typ missing", inHeader, `,"typ":"at+jwt"`, ``, ErrHeader, "typ"},
		{"typ with a suffix", inHeader, `"at+jwt"`, `"at+jwt+x"`, ErrHeader, "typ"},
		{"typ with parameter", inHeader, `"at+jwt"`, `"at+jwt;v=1"`, ErrHeader, "typ"},
		{"typ number", inHeader, `"at+jwt"`, `1`, ErrMalformed, ""},
		// To remove a member, these cases rename it to an unknown name, such as "xid" for "kid".
		{"kid missing", inHeader, `"kid"`, `"xid"`, ErrHeader, "kid"},
		{"kid empty", inHeader, `"kid":"`, `"kid":"","xid":"`, ErrHeader, "kid"},
		{"kid of 65 bytes", inHeader, `"kid":"`, `"kid":"` + strings.Repeat("k", 65) + `","xid":"`, ErrHeader, "kid"},
		{"kid of 64 bytes", inHeader, `"kid":"`, `"kid":"` + strings.Repeat("k", 64) + `","xid":"`,
			ErrUnknownKey, "kkk"},
		{"kid with a space", inHeader, `"kid":"`, `"kid":" `, ErrHeader, "kid"},
		{"kid with NUL", inHeader, `"kid":"`, `"kid":"\u0000`, ErrHeader, "kid"},
		{"non-ASCII kid", inHeader, `"kid":"`, `"kid":"é`, ErrHeader, "kid"},
		{"kid is a path", inHeader, `"kid":"`, `"kid":"../../dev/null","xid":"`, ErrUnknownKey, ""},
		{"kid twice", inHeader, `"kid"`, `"kid":"x","kid"`, ErrMalformed, "duplicate member"},
		{"header array", inHeader, `{`, `[{`, ErrMalformed, ""},
		{"header with trailing data", inHeader, `}`, `}{}`, ErrMalformed, "data after"},
		{"header with a trailing NUL", inHeader, `}`, "}\x00", ErrMalformed, "data after"},
		{"header with a byte order mark", inHeader, `{`, "\ufeff{", ErrMalformed, ""},
		{"header of invalid UTF-8", inHeader, `"typ"`, "\"x\":\"\xff\",\"typ\"", ErrMalformed, "UTF-8"},

		{"exp twice", inClaims, `"exp"`, `"exp":9999999999,"exp"`, ErrMalformed, "duplicate member"},
		{"both Exp and exp", inClaims, `"exp"`, `"Exp":9999999999,"exp"`, ErrMalformed, "only in case"},
		{"EXP instead of exp", inClaims, `"exp"`, `"EXP"`, ErrMalformed, "only in case"},
		{"exp twice, escaped", inClaims, `"exp"`, `"\u0065xp":9999999999,"exp"`, ErrMalformed, "duplicate member"},
		{"long s in iss", inClaims, `"iss"`, `"i` + "\u017f" + `s":"x","iss"`, ErrMalformed, "only in case"},
		{"duplicate in an unknown object", inClaims, `"sub"`, `"x":[{"a":1,"a":1}],"sub"`, ErrMalformed,
			"duplicate member"},
		// To remove a claim, these cases replace the first letter of its name with x.
		{"exp missing", inClaims, `"exp"`, `"xxp"`, ErrMalformed, "exp is missing"},
		{"exp a string", inClaims, `"exp":1700000300`, `"exp":"1700000300"`, ErrMalformed, ""},
		{"exp null", inClaims, `"exp":1700000300`, `"exp":null`, ErrMalformed, ""},
		{"exp true", inClaims, `"exp":1700000300`, `"exp":true`, ErrMalformed, ""},
		{"exp now", inClaims, `"exp":1700000300`, `"exp":1700000060`, ErrExpired, ""},
		{"exp now, exactly", inClaims, `"exp":1700000300`, `"exp":170000006000e-2`, ErrExpired, ""},
		{"exp of 1970", inClaims, `"exp":1700000300`, `"exp":0`, ErrExpired, ""},
		{"exp negative", inClaims, `"exp":1700000300`, `"exp":-1`, ErrMalformed, "not a time"},
		{"exp minus zero", inClaims, `"exp":1700000300`, `"exp":-0`, ErrMalformed, "not a time"},
		{"exp of 2^63", inClaims, `"exp":1700000300`, `"exp":9223372036854775808`, ErrMalformed, "not a time"},
		{"exp just over 2^64", inClaims, `"exp":1700000300`, `"exp":18446744073709551999`, ErrMalformed, "not a time"},
		{"exp of 1e400", inClaims, `"exp":1700000300`, `"exp":1e400`, ErrMalformed, "not a time"},
		{"exp with a huge exponent", inClaims, `"exp":1700000300`, `"exp":1e99999999999999999999`,
			ErrMalformed, "not a time"},
		{"exp with a tiny exponent", inClaims, `"exp":1700000300`, `"exp":1e-99999999999999999999`,
			ErrMalformed, "not a time"},
		{"exp of the year 10000", inClaims, `"exp":1700000300`, `"exp":253402300800`, ErrMalformed, "not a time"},
		{"exp NaN", inClaims, `"exp":1700000300`, `"exp":NaN`, ErrMalformed, ""},
		{"exp of 65 bytes", inClaims, `"exp":1700000300`, `"exp":1700000300.` + zeros, ErrMalformed, "not a time"},
		{"exp 01700000300", inClaims, `"exp":1`, `"exp":01`, ErrMalformed, ""},
		{"exp hexadecimal", inClaims, `"exp":1700000300`, `"exp":0x7fffffff`, ErrMalformed, ""},
		{"iat missing", inClaims, `"iat"`, `"xat"`, ErrMalformed, "iat is missing"},
		{"iat beyond skew", inClaims, `"iat":1700000000`, `"iat":1700000061.000000001`, ErrNotYet, "iat"},
		{"nbf beyond skew", inClaims, `"sub"`, `"nbf":1700000061.0000000001,"sub"`, ErrNotYet, "nbf"},
		{"nbf null", inClaims, `"sub"`, `"nbf":null,"sub"`, ErrMalformed, ""},
		{"wrong iss", inClaims, `"https://auth.example"`, `"https://auth.example.evil"`, ErrIssuer, ""},
		{"iss with a slash", inClaims, `"https://auth.example"`, `"https://auth.example/"`, ErrIssuer, ""},
		{"iss missing", inClaims, `"iss"`, `"xss"`, ErrMalformed, "iss"},
		{"wrong aud", inClaims, `"aud":"dongne"`, `"aud":"dongne2"`, ErrAudience, ""},
		{"aud list without a match", inClaims, `"aud":"dongne"`, `"aud":["don","gne"]`, ErrAudience, ""},
		{"aud empty list", inClaims, `"aud":"dongne"`, `"aud":[]`, ErrMalformed, "aud"},
		{"aud missing", inClaims, `"aud"`, `"xud"`, ErrMalformed, "aud"},
		{"aud list with a number", inClaims, `"aud":"dongne"`, `"aud":["dongne",1]`, ErrMalformed, ""},
		{"aud nested", inClaims, `"aud":"dongne"`, `"aud":[["dongne"]]`, ErrMalformed, ""},
		{"aud object", inClaims, `"aud":"dongne"`, `"aud":{"dongne":1}`, ErrMalformed, ""},
		{"17 audiences", inClaims, `"aud":"dongne"`, `"aud":["dongne"` + extraAudiences + `]`, ErrMalformed, ""},
		{"sub missing", inClaims, `"sub"`, `"xub"`, ErrMalformed, "sub"},
		{"sub empty", inClaims, `"sub":"`, `"sub":"","xub":"`, ErrMalformed, "sub"},
		{"sub with a line feed", inClaims, `"sub":"`, `"sub":"x\n`, ErrMalformed, "control"},
		{"sub with a C1 control", inClaims, `"sub":"`, `"sub":"x\u0085`, ErrMalformed, "control"},
		{"sub with a raw line feed", inClaims, `"sub":"`, "\"sub\":\"\n", ErrMalformed, "control"},
		{"sub too long", inClaims, `"sub":"`, `"sub":"` + long + `","xub":"`, ErrMalformed, "bytes"},
		{"sub a number", inClaims, `"sub":"`, `"sub":1,"xub":"`, ErrMalformed, ""},
		{"jti missing", inClaims, `"jti"`, `"xti"`, ErrMalformed, "jti"},
		{"sid empty", inClaims, `"sid":"`, `"sid":"","xid":"`, ErrMalformed, "sid"},
		{"SID", inClaims, `"sid"`, `"SID"`, ErrMalformed, "only in case"},
		{"scope with two spaces", inClaims, `"chat pay:write"`, `"chat  pay:write"`, ErrMalformed, "scope"},
		{"scope with a tab", inClaims, `"chat pay:write"`, `"chat\tpay:write"`, ErrMalformed, "scope"},
		{"scope an array", inClaims, `"chat pay:write"`, `["chat"]`, ErrMalformed, "scope"},
		{"65 scopes", inClaims, `"chat pay:write"`, `"x` + strings.Repeat(" x", maxScopes) + `"`,
			ErrMalformed, "scope"},
		{"groups a string", inClaims, `"sub"`, `"groups":"admin","sub"`, ErrMalformed, "groups"},
		{"lone high surrogate", inClaims, `"sub"`, `"x":"\ud800","sub"`, ErrMalformed, "surrogate"},
		{"lone low surrogate", inClaims, `"sub"`, `"x":"\udc00","sub"`, ErrMalformed, "surrogate"},
		{"two high surrogates", inClaims, `"sub"`, `"x":"\ud800\ud800","sub"`, ErrMalformed, "surrogate"},
		{"lone surrogate after a backslash", inClaims, `"sub"`, `"x":"\\\uD800","sub"`, ErrMalformed, "surrogate"},
		{"backslash before ud800", inClaims, `"sub"`, `"x":"\\ud800","sub"`, nil, ""},
		{"surrogate pair", inClaims, `"sub"`, `"x":"\ud83d\ude00","sub"`, nil, ""},
		{"unknown escape", inClaims, `"sub"`, `"x":"\x41","sub"`, ErrMalformed, "escape"},
		{"escaped line feed", inClaims, `"sub"`, "\"x\":\"\\\n\",\"sub\"", ErrMalformed, "escape"},
		{"escape of three digits", inClaims, `"sub"`, `"x":"\u00e","sub"`, ErrMalformed, "invalid escape"},
		{"invalid UTF-8", inClaims, `"sub"`, "\"x\":\"\xc0\xaf\",\"sub\"", ErrMalformed, "UTF-8"},
		{"UTF-8 of a surrogate", inClaims, `"sub"`, "\"x\":\"\xed\xa0\x80\",\"sub\"", ErrMalformed, "UTF-8"},
		{"9 levels", inClaims, `"sub"`, `"x":` + deep + `,"sub"`, ErrMalformed, "levels"},
		{"65 members", inClaims, `"sub"`, `"x":{` + jsonMembers(maxMembers+1) + `},"sub"`, ErrMalformed, "members"},
		{"64 members", inClaims, `"sub"`, `"x":{` + jsonMembers(maxMembers) + `},"sub"`, nil, ""},
		{"trailing comma", inClaims, `}`, `,}`, ErrMalformed, ""},
		{"trailing comma in a list", inClaims, `"sub"`, `"x":[1,],"sub"`, ErrMalformed, ""},
		{"two commas", inClaims, `,"sub"`, `,,"sub"`, ErrMalformed, ""},
		{"comment", inClaims, `"sub"`, `/* */"sub"`, ErrMalformed, ""},
		{"single quotes", inClaims, `"sub"`, `'sub'`, ErrMalformed, ""},
		{"capital TRUE", inClaims, `"sub"`, `"x":TRUE,"sub"`, ErrMalformed, ""},
		{"literal with a suffix", inClaims, `"sub"`, `"x":nullx,"sub"`, ErrMalformed, ""},
		{"trailing data", inClaims, `}`, `}}`, ErrMalformed, "data after"},
		{"no closing brace", inClaims, `}`, ``, ErrMalformed, ""},
	}
	forEachAlg(t, func(t *testing.T, p *Private) {
		keys := Set{p.Key()}
		other := map[Alg]Alg{ES256: EdDSA, EdDSA: ES256}[p.Key().Alg]
		algNames := strings.NewReplacer("%", string(p.Key().Alg), "^", string(other))
		for _, row := range rows {
			header, payload := decodeParts(t, sign(t, p, exampleClaims()))
			part := &payload
			if row.inHeader {
				part = &header
			}
			from := algNames.Replace(row.from)
			if !strings.Contains(*part, from) {
				t.Fatalf("%s: no %q in %s", row.name, from, *part)
			}
			*part = strings.Replace(*part, from, algNames.Replace(row.to), 1)
			raw := signRaw(t, p, header, payload)
			c, err := Verify(raw, keys.Find, expect, validTime)
			wantError(t, row.name, c, err, row.want, row.wantText)
			_, peekErr := Peek(raw, expect, validTime)
			// Peek has no key, so it cannot report errors that depend on one.
			needsKey := errors.Is(err, ErrUnknownKey) || isKeyAlgMismatch(err)
			if !needsKey && !sameErrorText(peekErr, err) {
				t.Errorf("%s: Peek = %v, want Verify's error %v", row.name, peekErr, err)
			}
		}
	})
}

// isKeyAlgMismatch reports whether err is about a supported alg that does not match the key.
func isKeyAlgMismatch(err error) bool {
	return err != nil && strings.Contains(err.Error(), "but the key is for")
}

func sameErrorText(a, b error) bool {
	return a == nil && b == nil || a != nil && b != nil && a.Error() == b.Error()
}

func jsonMembers(n int) string {
	var all []string
	for i := range n {
		all = append(all, `"`+strings.Repeat("m", i+1)+`":1`)
	}
	return strings.Join(all, ",")
}

func wantError(t *testing.T, name string, c *Claims, err, want error, text string) {
	t.Helper()
	switch {
	case !errors.Is(err, want):
		t.Errorf("%s: Verify = %v, want %v", name, err, want)
	case (c == nil) != (err != nil):
		t.Errorf("%s: Verify = %v, %v; want either claims or an error", name, c, err)
	case err != nil && !strings.Contains(err.Error(), text):
		t.Errorf("%s: Verify = %q, want an error that contains %q", name, err, text)
	}
}

// An attacker can make these edits without the private key.
func TestVerifyRejectsTamperedTokens(t *testing.T) {
	forEachAlg(t, func(t *testing.T, p *Private) {
		good := sign(t, p, exampleClaims())
		segments := strings.Split(good, ".")
		unsigned := segments[0] + "." + segments[1] + "."
		signature, _ := decode(segments[2])
		public, _ := x509.MarshalPKIXPublicKey(p.Key().Public)
		mac := hmac.New(sha256.New, public)
		hmacInput := b64(`{"alg":"HS256","kid":"`+p.Key().ID+`","typ":"at+jwt"}`) + "." + segments[1]
		mac.Write([]byte(hmacInput))
		noneHeader := b64(`{"alg":"none","kid":"` + p.Key().ID + `","typ":"at+jwt"}`)
		for _, row := range []struct {
			name, raw string
			want      error
		}{
			{"empty", "", ErrMalformed},
			{"one part", segments[0], ErrMalformed},
			{"two parts", segments[0] + "." + segments[1], ErrMalformed},
			{"four parts", good + ".", ErrMalformed},
			{"five parts", good + ".AA.AA", ErrMalformed},
			{"dots alone", "..", ErrMalformed},
			{"Bearer in front", "Bearer " + good, ErrMalformed},
			{"trailing space", good + " ", ErrMalformed},
			{"trailing line feed", good + "\n", ErrMalformed},
			{"CR LF within the signature", good[:len(good)-9] + "\r\n" + good[len(good)-9:], ErrMalformed},
			{"a line feed in the header", good[:3] + "\n" + good[3:], ErrMalformed},
			{"NUL", good + "\x00", ErrMalformed},
			{"padding", good + "==", ErrMalformed},
			{"standard base64 alphabet", unsigned + strings.Repeat("+/", 43), ErrMalformed},
			{"beyond ASCII", unsigned + strings.Repeat("ä", 43), ErrMalformed},
			{"nonzero trailing bits", good[:len(good)-1] + string(good[len(good)-1]+1), ErrMalformed},
			{"one character too few", good[:len(good)-1], ErrMalformed},
			{"no signature", unsigned, ErrSignature},
			{"none without a signature", noneHeader + "." + segments[1] + ".", ErrAlgorithm},
			{"none with the signature", noneHeader + "." + segments[1] + "." + segments[2], ErrAlgorithm},
			{"HMAC with the public key",
				hmacInput + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil)), ErrAlgorithm},
			{"signature of 63 bytes", unsigned + b64(strings.Repeat("x", 63)), ErrSignature},
			{"signature of 65 bytes", unsigned + b64(strings.Repeat("x", 65)), ErrSignature},
			{"signature with a zero before s",
				unsigned + b64(string(slices.Concat(signature[:32], []byte{0}, signature[32:]))), ErrSignature},
			{"signature in DER", unsigned + b64(string(encodeDER(signature[:32], signature[32:]))), ErrSignature},
			{"signature of zeros", unsigned + b64(strings.Repeat("\x00", 64)), ErrSignature},
			{"signature of ones", unsigned + b64(strings.Repeat("\xff", 64)), ErrSignature},
			{"claims replaced", segments[0] + "." + b64(`{}`) + "." + segments[2], ErrSignature},
			{"8193 bytes", segments[0] + "." + strings.Repeat("A", maxTokenBytes) + "." + segments[2],
				ErrMalformed},
		} {
			c, err := Verify(row.raw, Set{p.Key()}.Find, expect, validTime)
			wantError(t, row.name, c, err, row.want, "")
			if err != nil && len(row.raw) > 40 && strings.Contains(err.Error(), row.raw[len(row.raw)-40:]) {
				t.Errorf("%s: the error contains the token: %v", row.name, err)
			}
		}
	})
}

func TestVerifyRequiresMatchingKey(t *testing.T) {
	es, other, ed := generate(t, ES256, 1), generate(t, ES256, 2), generate(t, EdDSA, 1)
	raw := sign(t, es, exampleClaims())
	for _, row := range []struct {
		name string
		key  *Key
		want error
	}{
		{"the key", es.Key(), nil},
		{"no key", nil, ErrUnknownKey},
		{"another key", other.Key(), ErrSignature},
		{"key of the other algorithm", ed.Key(), ErrAlgorithm},
		{"Ed25519 key labeled ES256",
			&Key{ID: es.Key().ID, Alg: ES256, Public: ed.Key().Public}, ErrSignature},
		{"nil public key", &Key{ID: es.Key().ID, Alg: ES256}, ErrSignature},
		{"byte slice as public key",
			&Key{ID: es.Key().ID, Alg: ES256, Public: []byte("secret")}, ErrSignature},
	} {
		c, err := Verify(raw, func(kid string) *Key {
			if kid != es.Key().ID {
				t.Errorf("%s: Verify looked up key %q, want the signing key", row.name, kid)
			}
			return row.key
		}, expect, validTime)
		wantError(t, row.name, c, err, row.want, "")
	}
	for _, e := range []Expect{{Audience: "dongne"}, {Issuer: expect.Issuer}, {}} {
		if c, err := Verify(raw, Set{es.Key()}.Find, e, validTime); err == nil {
			t.Errorf("Verify with incomplete expectations %+v = %v, want an error", e, c)
		}
	}
}

// An ES256 signature is a pair of numbers (r, s). Each must be from 1 to n-1, where n is the order
// of the curve. The cases use values at and beyond the ends of that range. Only the original (r, s)
// and its equivalent (r, n-s) are valid.
func TestES256SignatureBounds(t *testing.T) {
	p := generate(t, ES256, 1)
	raw := sign(t, p, exampleClaims())
	text := raw[:strings.LastIndexByte(raw, '.')]
	signature, err := base64.RawURLEncoding.DecodeString(raw[len(text)+1:])
	if err != nil {
		t.Fatal(err)
	}
	n := elliptic.P256().Params().N
	r, s := new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])
	zero, one := new(big.Int), big.NewInt(1)
	top := new(big.Int).Sub(new(big.Int).Lsh(one, 256), one) // the largest 256-bit number
	for _, row := range []struct {
		name string
		r, s *big.Int
		want error
	}{
		{"r, s", r, s, nil},
		{"r, n-s", r, new(big.Int).Sub(n, s), nil},
		{"n-r, s", new(big.Int).Sub(n, r), s, ErrSignature},
		{"0, s", zero, s, ErrSignature}, {"r, 0", r, zero, ErrSignature}, {"0, 0", zero, zero, ErrSignature},
		{"n, s", n, s, ErrSignature}, {"r, n", r, n, ErrSignature}, {"n, n", n, n, ErrSignature},
		{"0, n", zero, n, ErrSignature}, {"1, 1", one, one, ErrSignature}, {"top, top", top, top, ErrSignature},
		{"s, r", s, r, ErrSignature}, {"r, 1", r, one, ErrSignature},
	} {
		changed := append(row.r.FillBytes(make([]byte, 32)), row.s.FillBytes(make([]byte, 32))...)
		c, err := Verify(text+"."+b64(string(changed)), Set{p.Key()}.Find, expect, validTime)
		wantError(t, row.name, c, err, row.want, "")
	}
}

func TestBitFlipsAndTruncationAreRejected(t *testing.T) {
	forEachAlg(t, func(t *testing.T, p *Private) {
		raw := sign(t, p, exampleClaims())
		for i := range len(raw) {
			for n := range testsize.Fewer(8) { // by default, one bit of each byte
				bit := (i + n) % 8
				changed := []byte(raw)
				changed[i] ^= 1 << bit
				if c, err := Verify(string(changed), Set{p.Key()}.Find, expect, validTime); err == nil {
					t.Fatalf("Verify with bit %d of byte %d flipped = %+v, want an error", bit, i, c)
				}
			}
		}
		for n := range len(raw) {
			if c, err := Verify(raw[:n], Set{p.Key()}.Find, expect, validTime); err == nil {
				t.Fatalf("Verify of the first %d bytes = %+v, want an error", n, c)
			}
		}
	})
}

// The cases are one nanosecond apart, on both sides of nbf and exp.
func TestValidityPeriodIsExact(t *testing.T) {
	p := generate(t, EdDSA, 1)
	c := exampleClaims()
	c.NotBefore = issued.Add(10 * time.Second)
	raw := sign(t, p, c)
	for _, row := range []struct {
		at   time.Time
		skew time.Duration
		want error
	}{
		{c.NotBefore.Add(-1), 0, ErrNotYet},
		{c.NotBefore, 0, nil},
		{c.Expires.Add(-1), 0, nil},
		{c.Expires, 0, ErrExpired},
		{c.NotBefore.Add(-time.Minute - 1), time.Minute, ErrNotYet},
		{c.NotBefore.Add(-time.Minute), time.Minute, nil},
		{c.Expires.Add(-1), time.Minute, nil},
		{c.Expires, time.Minute, ErrExpired},
		{time.Time{}, 0, ErrNotYet},
		{issued.Add(-5 * time.Minute), time.Minute, ErrNotYet},
		{issued.Add(5 * time.Minute), time.Minute, ErrExpired},
	} {
		withSkew := Expect{Issuer: expect.Issuer, Audience: expect.Audience, Skew: row.skew}
		_, err := Verify(raw, Set{p.Key()}.Find, withSkew, row.at)
		if !errors.Is(err, row.want) {
			t.Errorf("Verify at %v with skew %v = %v, want %v", row.at, row.skew, err, row.want)
		}
	}
}

func TestSignRejectsInvalidClaims(t *testing.T) {
	p := generate(t, ES256, 1)
	for name, change := range map[string]func(c *Claims){
		"no issuer":         func(c *Claims) { c.Issuer = "" },
		"no subject":        func(c *Claims) { c.Subject = "" },
		"no id":             func(c *Claims) { c.ID = "" },
		"no audience":       func(c *Claims) { c.Audience = nil },
		"empty audience":    func(c *Claims) { c.Audience = []string{""} },
		"control character": func(c *Claims) { c.Subject = "u\n" },
		"invalid UTF-8":     func(c *Claims) { c.Subject = "u\xff" },
		"long session":      func(c *Claims) { c.Session = strings.Repeat("s", maxClaimBytes+1) },
		"scope with space":  func(c *Claims) { c.Scope = []string{"a b"} },
		"empty scope":       func(c *Claims) { c.Scope = []string{""} },
		"65 groups":         func(c *Claims) { c.Groups = slices.Repeat([]string{"g"}, maxGroups+1) },
		"over 8 KiB": func(c *Claims) {
			c.Groups = slices.Repeat([]string{strings.Repeat("g", 400)}, maxGroups)
		},
		"no iat":       func(c *Claims) { c.Issued = time.Time{} },
		"no exp":       func(c *Claims) { c.Expires = time.Time{} },
		"exp at iat":   func(c *Claims) { c.Expires = c.Issued.Add(time.Second - 1) },
		"exp in 10000": func(c *Claims) { c.Expires = time.Unix(maxUnixSeconds+1, 0) },
	} {
		c := exampleClaims()
		change(&c)
		if raw, err := p.Sign(c); err == nil {
			t.Errorf("%s: Sign(%+v) = %s, want an error", name, c, raw)
		}
	}
}

// genClaims generates valid claims with times in whole seconds.
func genClaims(t *rapid.T) Claims {
	text := rapid.StringOfN(rapid.RuneFrom([]rune("aZ09 \"\\/<>&'é\u2028\U0001F600{}[]:,.")), 1, 20, maxClaimBytes)
	scope := rapid.StringMatching(`[!#-\[\]-~]{1,12}`)
	optional := func(label string) string {
		if rapid.Bool().Draw(t, label+"?") {
			return text.Draw(t, label)
		}
		return ""
	}
	list := func(label string, element *rapid.Generator[string], minLen int) []string {
		all := rapid.SliceOfN(element, minLen, 5).Draw(t, label)
		if len(all) == 0 {
			return nil
		}
		return all
	}
	iat := rapid.Int64Range(0, maxUnixSeconds-1).Draw(t, "iat")
	c := Claims{
		Issuer:   text.Draw(t, "iss"),
		Audience: list("aud", text, 1),
		Subject:  text.Draw(t, "sub"),
		ID:       text.Draw(t, "jti"),
		Session:  optional("sid"),
		Client:   optional("client_id"),
		Scope:    list("scope", scope, 0),
		Groups:   list("groups", text, 0),
		Issued:   time.Unix(iat, 0).UTC(),
		Expires:  time.Unix(rapid.Int64Range(iat+1, maxUnixSeconds).Draw(t, "exp"), 0).UTC(),
	}
	if rapid.Bool().Draw(t, "nbf?") {
		c.NotBefore = time.Unix(rapid.Int64Range(iat, c.Expires.Unix()-1).Draw(t, "nbf"), 0).UTC()
	}
	return c
}

func TestRandomClaimsRoundTrip(t *testing.T) {
	forEachAlg(t, func(t *testing.T, p *Private) {
		rapid.Check(t, func(t *rapid.T) {
			want := genClaims(t)
			raw, err := p.Sign(want)
			if err != nil {
				t.Fatalf("Sign(%+v): %v", want, err)
			}
			now := want.Issued
			if want.NotBefore.After(now) {
				now = want.NotBefore
			}
			e := Expect{Issuer: want.Issuer, Audience: rapid.SampledFrom(want.Audience).Draw(t, "audience")}
			got, err := Verify(raw, Set{p.Key()}.Find, e, now)
			if err != nil {
				t.Fatalf("Verify(Sign(%+v)): %v", want, err)
			}
			if diff := cmp.Diff(want, *got); diff != "" {
				t.Fatalf("Verify(Sign(c)) mismatch (-want +got):\n%s", diff)
			}
			if kid, err := Peek(raw, e, now); err != nil || kid != p.Key().ID {
				t.Fatalf("Peek = %q, %v; want %q", kid, err, p.Key().ID)
			}
		})
	})
}

// Rounding must never make a token valid earlier or longer than requested.
func TestSignRoundsToWholeSeconds(t *testing.T) {
	p, c := generate(t, ES256, 1), exampleClaims()
	c.NotBefore = c.Issued.Add(500 * time.Nanosecond)
	c.Issued = c.Issued.Add(500 * time.Nanosecond)
	c.Expires = c.Expires.Add(-500 * time.Nanosecond)
	_, payload := decodeParts(t, sign(t, p, c))
	var got struct{ Iat, Nbf, Exp int64 }
	if err := json.Unmarshal([]byte(payload), &got); err != nil {
		t.Fatal(err)
	}
	if want := (struct{ Iat, Nbf, Exp int64 }{1_700_000_000, 1_700_000_001, 1_700_000_299}); got != want {
		t.Errorf("Sign wrote %+v, want %+v", got, want)
	}
}

// FuzzVerify checks that encoding/json finds the same header and claims in any token that Verify
// accepts.
func FuzzVerify(f *testing.F) {
	p := generate(f, ES256, 1)
	header, payload := decodeParts(f, sign(f, p, exampleClaims()))
	f.Add(header, payload)
	f.Add(strings.ToUpper(header), payload)
	f.Add(header, strings.Replace(payload, `"sub"`, `"Sub":"x","sub"`, 1))
	f.Add(header, strings.Replace(payload, `"sub"`, `"x":{"a":[1,2.5e-3,"\ud83d\ude00"]},"s\u0075b"`, 1))
	f.Add(header, strings.Replace(payload, `1700000300`, `17000003.00e2`, 1))
	f.Add(header, strings.Replace(payload, `"aud":"dongne"`,
		`"aud":["a","dongne"],"nbf":1700000000.25,"groups":["g"]`, 1))
	f.Fuzz(func(t *testing.T, header, payload string) {
		if len(header)+len(payload) > maxTokenBytes {
			return
		}
		c, err := Verify(signRaw(t, p, header, payload), Set{p.Key()}.Find, expect, validTime)
		if err != nil {
			if c != nil {
				t.Fatalf("Verify = %+v, %v; want no claims with an error", c, err)
			}
			return
		}
		var h struct{ Alg, Kid, Typ string }
		if err := json.Unmarshal([]byte(header), &h); err != nil || h.Alg != "ES256" || h.Kid != p.Key().ID {
			t.Fatalf("Verify accepted the header %q, which encoding/json decodes as %+v, %v; want ES256 and our kid",
				header, h, err)
		}
		if diff := cmp.Diff(jsonClaims(t, payload), *c); diff != "" {
			t.Fatalf("Verify of %q mismatch (-encoding/json +ours):\n%s", payload, diff)
		}
	})
}

// jsonClaims decodes claims with encoding/json.
func jsonClaims(t *testing.T, payload string) Claims {
	t.Helper()
	var fields struct {
		Iss, Sub, Jti, Sid, Scope string
		Client                    string `json:"client_id"`
		Aud                       json.RawMessage
		Groups                    []string
		Iat, Exp, Nbf             json.Number
	}
	if err := json.Unmarshal([]byte(payload), &fields); err != nil {
		t.Fatalf("Verify accepted %q, but encoding/json rejects it: %v", payload, err)
	}
	c := Claims{
		Issuer: fields.Iss, Subject: fields.Sub, ID: fields.Jti, Session: fields.Sid, Client: fields.Client,
		Issued: mustParseDate(t, fields.Iat), Expires: mustParseDate(t, fields.Exp),
	}
	if len(fields.Groups) > 0 {
		c.Groups = fields.Groups
	}
	if fields.Scope != "" {
		c.Scope = strings.Split(fields.Scope, " ")
	}
	if fields.Nbf != "" {
		c.NotBefore = mustParseDate(t, fields.Nbf)
	}
	var audience string
	if err := json.Unmarshal(fields.Aud, &audience); err == nil {
		c.Audience = []string{audience}
	} else if err := json.Unmarshal(fields.Aud, &c.Audience); err != nil {
		t.Fatalf("aud %s: %v", fields.Aud, err)
	}
	return c
}

// mustParseDate can rely on parseDate, because TestParseDateRoundsUp tests it separately.
func mustParseDate(t *testing.T, number json.Number) time.Time {
	date, err := parseDate(string(number))
	if err != nil {
		t.Fatalf("parseDate(%s): %v", number, err)
	}
	return date
}

// The test writes each random time in two ways: as whole seconds, and in exponent notation with
// picosecond precision. parseDate must round the picoseconds up to nanoseconds.
func TestParseDateRoundsUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seconds := rapid.Int64Range(1, 2*maxUnixSeconds).Draw(t, "seconds")
		picos := rapid.Int64Range(0, 1e12-1).Draw(t, "picoseconds")
		whole := fmt.Sprint(seconds)
		digits := fmt.Sprintf("%s%012d", whole, picos)
		point := rapid.IntRange(1, len(digits)-1).Draw(t, "point")
		withExponent := fmt.Sprintf("%s.%sE%+d", digits[:point], digits[point:], len(whole)-point)
		for number, want := range map[string]time.Time{
			whole:        time.Unix(seconds, 0),
			withExponent: time.Unix(seconds, (picos+999)/1000),
		} {
			got, err := parseDate(number)
			inRange := want.Unix() <= maxUnixSeconds
			if (err == nil) != inRange || err == nil && !got.Equal(want) {
				t.Fatalf("parseDate(%s) = %v, %v; want %v", number, got, err, want)
			}
		}
	})
}

// FuzzScan checks that encoding/json accepts all input that the scanner accepts, and finds the same
// strings in it.
func FuzzScan(f *testing.F) {
	for _, s := range []string{
		`{}`, `{"a":"b"}`, `{"a":1,"\u0061":2}`, "{\"\x00\":1}",
		` {"a\n\u0041\ud83d\ude00":"\"\\\/\b\f\n\r\t","b":[1,-0.5e+7,{}]} `,
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := map[string]string{}
		err := scanObject(text, nil, func(s *scanner, name string) error {
			if s.peek() != '"' {
				return s.skipValue()
			}
			v, err := s.readString()
			got[name] = v
			return err
		})
		if err != nil {
			return
		}
		var all map[string]any
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			t.Fatalf("scanObject accepted %q, but encoding/json rejects it: %v", text, err)
		}
		want := map[string]string{}
		for k, v := range all {
			if s, ok := v.(string); ok {
				want[k] = s
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("strings of %q mismatch (-encoding/json +ours):\n%s", text, diff)
		}
	})
}

// FuzzRaw checks that only the signed tokens are accepted, and that no input makes Verify or Peek
// panic.
func FuzzRaw(f *testing.F) {
	es, ed := generate(f, ES256, 1), generate(f, EdDSA, 1)
	good := []string{sign(f, es, exampleClaims()), sign(f, ed, exampleClaims())}
	for _, raw := range good {
		f.Add(raw)
		f.Add(strings.ToLower(raw))
	}
	f.Add("..")
	f.Add("e30.e30.e30")
	f.Fuzz(func(t *testing.T, raw string) {
		_, _ = Peek(raw, expect, validTime)
		c, err := Verify(raw, Set{es.Key(), ed.Key()}.Find, expect, validTime)
		if err == nil && !slices.Contains(good, raw) && !differsOnlyInS(raw, good[0]) {
			t.Fatalf("Verify(%q) = %+v, want an error", raw, c)
		}
	})
}

// differsOnlyInS reports whether raw equals the original ES256 token except for the s half of its
// signature, as in the equivalent signature (r, n-s).
func differsOnlyInS(raw, original string) bool {
	cut := len(original) - base64.RawURLEncoding.EncodedLen(32)
	return len(raw) == len(original) && raw[:cut-1] == original[:cut-1]
}

func TestDERRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.OneOf(rapid.Just(byte(0)), rapid.Byte()), 64, 64).Draw(t, "r, s")
		if got := decodeDER(encodeDER(want[:32], want[32:])); !bytes.Equal(got, want) {
			t.Fatalf("decodeDER(encodeDER(%x)) = %x, want the input", want, got)
		}
	})
}
