package password

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var rfcSecret = []byte("12345678901234567890") // the test secret in RFC 4226 and RFC 6238

// The vectors are from RFC 4226, appendix D.
func TestHOTPVectors(t *testing.T) {
	for counter, want := range []string{
		"755224", "287082", "359152", "969429", "338314", "254676", "287922", "162583", "399871", "520489",
	} {
		if got := TOTPCode(rfcSecret, int64(counter)); got != want {
			t.Errorf("TOTPCode(%d) = %s, want %s", counter, got, want)
		}
	}
}

// The vectors are from RFC 6238, appendix B. They have 8 digits, and our codes are the last 6.
func TestTOTPVectors(t *testing.T) {
	for seconds, want := range map[int64]string{
		59: "94287082", 1111111109: "07081804", 1111111111: "14050471", 1234567890: "89005924",
		2000000000: "69279037", 20000000000: "65353130",
	} {
		step := TOTPStep(time.Unix(seconds, 0))
		if got := fmt.Sprintf("%08d", hotp(rfcSecret, step)%100_000_000); got != want {
			t.Errorf("hotp at %d s = %s, want %s", seconds, got, want)
		}
		if got := TOTPCode(rfcSecret, step); got != want[2:] {
			t.Errorf("TOTPCode at %d = %s, want %s", seconds, got, want[2:])
		}
	}
}

func TestVerifyTOTP(t *testing.T) {
	now := time.Unix(1111111109, 0)
	current := TOTPStep(now)
	for offset := int64(-3); offset <= 3; offset++ {
		step, valid := VerifyTOTP(rfcSecret, TOTPCode(rfcSecret, current+offset), now)
		if want := -1 <= offset && offset <= 1; valid != want || valid && step != current+offset {
			t.Errorf("VerifyTOTP(code of step %+d) = step %+d, %v; want %v", offset, step-current, valid, want)
		}
	}
	code := TOTPCode(rfcSecret, current)
	for _, bad := range []string{
		"", code[1:], code + "0", " " + code, code[:3] + " " + code[3:], "+" + code[1:], "000000",
	} {
		if step, valid := VerifyTOTP(rfcSecret, bad, now); valid {
			t.Errorf("VerifyTOTP(%q) = %d, true; want false", bad, step)
		}
	}
	for _, early := range []time.Time{{}, time.Unix(-1, 0), time.Unix(0, 0)} {
		if step, valid := VerifyTOTP(rfcSecret, "000000", early); valid {
			t.Errorf("VerifyTOTP(000000) at %v = %d, true; want false", early, step)
		}
	}
}

// A code is valid only if it belongs to the current step or an adjacent one. If several of those
// steps have the same code, VerifyTOTP returns the latest.
func TestVerifyTOTPWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		secret := rapid.SliceOfN(rapid.Byte(), TOTPSecretBytes, TOTPSecretBytes).Draw(t, "secret")
		now := time.Unix(rapid.Int64Range(60, 1<<40).Draw(t, "now"), 0)
		code := fmt.Sprintf("%06d", rapid.IntRange(0, 999_999).Draw(t, "code"))
		if rapid.Bool().Draw(t, "near") {
			code = TOTPCode(secret, TOTPStep(now)+rapid.Int64Range(-3, 3).Draw(t, "off"))
		}
		var want []int64
		for step := TOTPStep(now) - 1; step <= TOTPStep(now)+1; step++ {
			if TOTPCode(secret, step) == code {
				want = append(want, step)
			}
		}
		step, valid := VerifyTOTP(secret, code, now)
		if valid != (len(want) > 0) || valid && step != slices.Max(want) {
			t.Errorf("VerifyTOTP = %d, %v; want the last of %v", step, valid, want)
		}
	})
}

func TestTOTPURI(t *testing.T) {
	got := TOTPURI("dongne 동네", "minsu+a@example.com", rfcSecret)
	want := "otpauth://totp/dongne%20%EB%8F%99%EB%84%A4:minsu+a@example.com?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ" +
		"&issuer=dongne%20%EB%8F%99%EB%84%A4&algorithm=SHA1&digits=6&period=30"
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("TOTPURI mismatch (-want +got):\n%s", diff)
	}
	u := must(url.Parse(TOTPURI("a:b", "c?d&issuer=x/y#z", rfcSecret)))
	if u.Path != "/ab:c?d&issuer=x/y#z" || u.Query().Get("issuer") != "a:b" || u.Fragment != "" {
		t.Errorf("TOTPURI with special characters has path %q, query %v, fragment %q; "+
			"want the names preserved and no fragment", u.Path, u.Query(), u.Fragment)
	}
}

func TestRecoveryCodes(t *testing.T) {
	var low, high [CodeRunes]byte
	for i := range byte(CodeRunes) {
		low[i], high[i] = i, 240+i // NewCode uses only the lowest 5 bits: 0 to 15, and 16 to 31
	}
	code := NewCode(low)
	if got := code + " " + NewCode(high); got != "0123-4567-89ab-cdef ghjk-mnpq-rstv-wxyz" {
		t.Errorf("NewCode(low), NewCode(high) = %s, want the alphabet in order", got)
	}
	// The first hash is all zeros, which is also what HashCode returns for an invalid code.
	hashes := [][32]byte{{}, sha256.Sum256([]byte("0123456789abcdef"))}
	for _, typed := range []string{code, "0123456789abcdef", "Ol23 4567 89AB CDEF"} {
		if !VerifyRecovery(hashes, typed) || VerifyRecovery(hashes[:1], typed) {
			t.Errorf("VerifyRecovery(%q): want true with its hash and false without it", typed)
		}
	}
	for _, bad := range []string{
		"", "-", code[1:], code + "x", code + code, NewCode(high), strings.Repeat("x", 1<<20),
		"uuuu-uuuu-uuuu-uuuu", strings.Repeat("-", 60), code[:15] + "ééé",
	} {
		if VerifyRecovery(hashes, bad) {
			t.Errorf("VerifyRecovery(%.40q) = true, want false", bad)
		}
	}
}
