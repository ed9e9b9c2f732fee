package webpushtest

import (
	"crypto/ecdh"
	"encoding/base64"
	"testing"
)

func mustDecode(t *testing.T, text string) []byte {
	t.Helper()
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The examples are from RFC 8188, sections 3.1 and 3.2, and RFC 8291, section 5.
func TestDecryptsRFCExamples(t *testing.T) {
	for _, example := range []struct{ key, id, body string }{
		{"yqdlZ-tYemfogSmv7Ws5PQ", "", "I1BsxtFttlv3u_Oo94xnmwAAEAAA-NAVub2qFgBEuQKRapoZu-IxkIva3MEB1PD-ly8Thjg"},
		{"BO3ZVPxUlnLORbVGMpbT1Q", "a1",
			"uNCkWiNYzKTnBN9ji3-qWAAAABkCYTHOG8chz_gnvgOqdGYovxyjuqRyJFjEDyoF1Fvkj6hQPdPHI51OEUKEpgz3SsLWIqS_uA"},
	} {
		got, err := Decode(mustDecode(t, example.body), func(id []byte) ([]byte, error) {
			if string(id) != example.id {
				t.Errorf("the key's id is %q, want %q", id, example.id)
			}
			return mustDecode(t, example.key), nil
		})
		if string(got) != "I am the walrus" || err != nil {
			t.Errorf("Decode(%s) = %q, %v; want the RFC's plaintext", example.body, got, err)
		}
	}
	private, err := ecdh.P256().NewPrivateKey(mustDecode(t, "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"))
	if err != nil {
		t.Fatal(err)
	}
	b := Browser{private, mustDecode(t, "BTBZMqHH6r4Tts7J_aSIgg")}
	body := mustDecode(t,
		"DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT"+
			"pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN")
	if got, err := b.Decrypt(body); string(got) != "When I grow up, I want to be a watermelon" || err != nil {
		t.Errorf("Decrypt = %q, %v; want the RFC's plaintext", got, err)
	}
	body[len(body)-1] ^= 1
	if got, err := b.Decrypt(body); err == nil {
		t.Errorf("Decrypt of a modified message = %q, want an error", got)
	}
}
