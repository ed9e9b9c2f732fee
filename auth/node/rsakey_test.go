package node

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"math/big"
	"strings"
	"testing"
)

// TestKey: whoever has the set can verify what the key signs, also after it was stored; and the same claims give the same token.
func TestKey(t *testing.T) {
	made, err := Generate()
	if err != nil {
		t.Fatal(err)
	}
	der, err := made.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	stored, err := Parse(der)
	if err != nil {
		t.Fatal(err)
	}
	text, err := stored.Set()
	if again, _ := made.Set(); err != nil || !bytes.Equal(text, again) {
		t.Fatalf("the set of the stored key is %s, %v, that of the other %s", text, err, again)
	}
	var set struct{ Keys []struct{ Kid, N, E string } }
	if err := json.Unmarshal(text, &set); err != nil || len(set.Keys) != 1 || set.Keys[0].Kid != made.ID() {
		t.Fatalf("the set is %s, %v", text, err)
	}
	number := func(s string) *big.Int {
		b, err := base64.RawURLEncoding.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return new(big.Int).SetBytes(b)
	}
	public := &rsa.PublicKey{N: number(set.Keys[0].N), E: int(number(set.Keys[0].E).Int64())}
	token, err := stored.SignAs("JWT", []byte(`{"sub":"minji"}`))
	if again, _ := made.SignAs("JWT", []byte(`{"sub":"minji"}`)); err != nil || token != again {
		t.Errorf("the stored key writes %s, %v, the other %s", token, err, again)
	}
	dot := strings.LastIndexByte(token, '.')
	digest := sha256.Sum256([]byte(token[:dot]))
	if err := rsa.VerifyPKCS1v15(public, crypto.SHA256, digest[:], number(token[dot+1:]).FillBytes(make([]byte, keyBits/8))); err != nil {
		t.Errorf("%s: %v", token, err)
	}
	if _, err := Parse(der[1:]); err == nil {
		t.Error("half a key is taken")
	}
}
