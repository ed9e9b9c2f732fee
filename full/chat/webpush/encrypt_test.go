package webpush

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

// The values are from RFC 8291, section 5 and appendix A.
func TestEncryptMatchesRFC8291Example(t *testing.T) {
	keys := Keys{
		P256DH: "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
		Auth:   "BTBZMqHH6r4Tts7J_aSIgg",
	}
	browser, auth, err := keys.decode()
	if err != nil {
		t.Fatal(err)
	}
	ephemeral, err := ecdh.P256().NewPrivateKey(mustDecode(t, "yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT" +
		"pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	got, err := encryptWithKey(browser, auth, ephemeral, mustDecode(t, "DGv6ra1nlYgDCS1FRnbzlw"),
		[]byte("When I grow up, I want to be a watermelon"), 0)
	if text := base64.RawURLEncoding.EncodeToString(got); text != want || err != nil {
		t.Errorf("encryptWithKey = %s, %v; want %s", text, err, want)
	}
}

// The values are from RFC 8188, section 3.1.
func TestEncodeRecordMatchesRFC8188Example(t *testing.T) {
	const want = "I1BsxtFttlv3u_Oo94xnmwAAEAAA-NAVub2qFgBEuQKRapoZu-IxkIva3MEB1PD-ly8Thjg"
	got, err := encodeRecord(mustDecode(t, "yqdlZ-tYemfogSmv7Ws5PQ"),
		mustDecode(t, "I1BsxtFttlv3u_Oo94xnmw"), nil, []byte("I am the walrus"), 0)
	if text := base64.RawURLEncoding.EncodeToString(got); text != want || err != nil {
		t.Errorf("encodeRecord = %s, %v; want %s", text, err, want)
	}
}
