package token

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"
)

func TestVerifyJWS(t *testing.T) {
	var set Set
	private := map[string]ed25519.PrivateKey{}
	for _, id := range []string{"a", "b", "c"} {
		private[id] = ed25519.NewKeyFromSeed([]byte(strings.Repeat(id, ed25519.SeedSize)))
		set = append(set, &Key{ID: id, Alg: EdDSA, Public: private[id].Public()})
	}
	set = set[:2] // the key c is not in the set
	const payload = `{"sub":"kim"}`
	for _, test := range []struct {
		signer, header string
		want           error
	}{
		{"b", `{"alg":"EdDSA","kid":"b"}`, nil},
		{"b", `{"alg":"EdDSA"}`, nil},
		{"b", `{"alg":"EdDSA","kid":"b","jku":"https://provider.example/keys"}`, nil},
		{"b", `{"alg":"EdDSA","kid":"a"}`, ErrSignature},
		{"c", `{"alg":"EdDSA"}`, ErrSignature},
		{"c", `{"alg":"EdDSA","kid":"c"}`, ErrUnknownKey},
		{"b", `{"alg":"none"}`, ErrAlgorithm},
		{"b", `{"alg":"HS256","kid":"b"}`, ErrAlgorithm},
		{"b", `{"alg":"EdDSA","kid":"b","crit":["b64"]}`, ErrHeader},
		{"b", `[]`, ErrMalformed},
	} {
		signed := base64url.EncodeToString([]byte(test.header)) + "." +
			base64url.EncodeToString([]byte(payload))
		signature := ed25519.Sign(private[test.signer], []byte(signed))
		got, err := set.VerifyJWS(signed + "." + base64url.EncodeToString(signature))
		if !errors.Is(err, test.want) || (string(got) == payload) != (test.want == nil) {
			t.Errorf("VerifyJWS(header %s, signed by %s) = %q, %v; want error %v",
				test.header, test.signer, got, err, test.want)
		}
	}
}
