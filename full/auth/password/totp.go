package password

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// These TOTP parameters (RFC 6238) work with every authenticator app: HMAC-SHA1, 6 digits and 30
// seconds.
const (
	TOTPPeriod      = 30 * time.Second
	TOTPDigits      = 6
	TOTPSecretBytes = 20

	totpWindow = 1 // steps accepted on each side of the current one, for clock skew and slow typing
)

// TOTPSecretText encodes a secret for manual entry, in base32 without padding.
func TOTPSecretText(secret []byte) string {
	return base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(secret)
}

// TOTPURI returns the otpauth URI that an authenticator app reads from a QR code. The app displays
// the issuer and the account, which is the user's login.
func TOTPURI(issuer, account string, secret []byte) string {
	// The first colon separates issuer and account.
	label := strings.ReplaceAll(issuer, ":", "") + ":" + account
	query := fmt.Sprintf("secret=%s&issuer=%s&algorithm=SHA1&digits=%d&period=%d",
		TOTPSecretText(secret), strings.ReplaceAll(url.QueryEscape(issuer), "+", "%20"), TOTPDigits,
		int(TOTPPeriod.Seconds()))
	return "otpauth://totp/" + url.PathEscape(label) + "?" + query
}

// TOTPStep returns the number of 30-second steps between the Unix epoch and the given time.
func TOTPStep(now time.Time) int64 { return now.Unix() / int64(TOTPPeriod/time.Second) }

// TOTPCode returns the 6-digit code for a time step.
func TOTPCode(secret []byte, step int64) string {
	return fmt.Sprintf("%0*d", TOTPDigits, hotp(secret, step)%1_000_000)
}

// VerifyTOTP reports whether code belongs to the current step or an adjacent one, and returns the
// latest matching step. It compares in constant time.
//
// To prevent replays, the caller must accept the code only if the returned step is greater than the
// step of the user's last accepted code.
func VerifyTOTP(secret []byte, code string, now time.Time) (step int64, valid bool) {
	current := TOTPStep(now)
	for candidate := max(0, current-totpWindow); candidate <= current+totpWindow; candidate++ {
		if subtle.ConstantTimeCompare([]byte(TOTPCode(secret, candidate)), []byte(code)) == 1 {
			step, valid = candidate, true
		}
	}
	return step, valid
}

// hotp returns the 31-bit truncated HMAC of RFC 4226, section 5.3. A one-time code consists of the
// last decimal digits of this number.
func hotp(secret []byte, counter int64) uint32 {
	mac := hmac.New(sha1.New, secret)
	mac.Write(binary.BigEndian.AppendUint64(nil, uint64(counter)))
	sum := mac.Sum(nil)
	offset := sum[len(sum)-1] & 15
	return binary.BigEndian.Uint32(sum[offset:]) &^ (1 << 31)
}
