package pgwire

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// These are the codes of the server's authentication requests; see "Message Formats" in
// PostgreSQL's manual.
const (
	authOK           = 0
	authCleartext    = 3
	authMD5          = 5
	authSASL         = 10
	authSASLContinue = 11
	authSASLFinal    = 12
)

const (
	scram         = "SCRAM-SHA-256"
	scramPlus     = "SCRAM-SHA-256-PLUS"
	maxIterations = 1_000_000 // PostgreSQL's default is 4096
)

// authenticator responds to the authentication requests of one connection.
type authenticator struct {
	config      *Config
	certificate *x509.Certificate // the server's; nil without TLS
	trusted     bool              // the certificate was verified, or the socket is local
	accepted    bool              // the server has sent authOK

	// The state of SCRAM (RFC 5802 and RFC 7677).
	expected        uint32 // the request that must come next; 0 outside of the exchange
	nonce           string
	binding         string // the GS2 header and the channel binding data
	serverSignature []byte
	bound           bool // the exchange uses channel binding
}

// respond returns the body of the reply to a request, or nil if it needs none.
func (a *authenticator) respond(request uint32, data []byte) ([]byte, error) {
	continuesSCRAM := request == authSASLContinue || request == authSASLFinal
	allowedWithBinding := request == authSASL || request == authOK && a.bound
	switch {
	case (a.expected != 0 || continuesSCRAM) && request != a.expected:
		return nil, rejectf(
			"the server did not follow SCRAM, so it has not proved that it knows the password")
	case request == authSASLContinue:
		return a.proveSCRAM(string(data))
	case request == authSASLFinal:
		return nil, a.verifySCRAM(string(data))
	case a.config.channelBinding == "require" && !allowedWithBinding:
		return nil, errNoBinding
	case request == authOK:
		a.accepted = true
		return nil, nil
	case request != authSASL && request != authMD5 && request != authCleartext:
		return nil, rejectf("authentication method %d is not supported; use scram-sha-256", request)
	case a.config.password == "":
		return nil, rejectf("the server requires a password for user %q, but the URL has none "+
			"and PGPASSWORD is not set", a.config.user)
	case request == authSASL:
		return a.startSCRAM(strings.Split(string(data), "\x00"))
	case request == authMD5:
		stored := fmt.Appendf(nil, "%x", md5.Sum([]byte(a.config.password+a.config.user)))
		return fmt.Appendf(nil, "md5%x\x00", md5.Sum(append(stored, data...))), nil
	case !a.trusted:
		return nil, rejectf("the server requests the password in clear text; " +
			"use sslmode=verify-full, or scram-sha-256 on the server")
	}
	return []byte(a.config.password + "\x00"), nil
}

var errNoBinding = rejectf("channel_binding is require, but the server does not offer %s over TLS", scramPlus)

// startSCRAM returns the body of a SASLInitialResponse message; see "SCRAM-SHA-256 Authentication"
// in PostgreSQL's manual.
func (a *authenticator) startSCRAM(mechanisms []string) ([]byte, error) {
	hash := certificateHash(a.certificate)
	canBind := hash != nil && a.config.channelBinding != "disable"
	a.bound = canBind && slices.Contains(mechanisms, scramPlus)
	// The GS2 header (RFC 5802, section 7) tells the server about channel binding. It starts with
	// "p" if the client uses binding, and with "n" if the client cannot use it. It starts with "y"
	// if the client could use it, but the server has not offered it.
	mechanism, header := scram, "n,,"
	switch {
	case a.bound:
		mechanism, header = scramPlus, "p=tls-server-end-point,,"
	case a.config.channelBinding == "require":
		return nil, errNoBinding
	case !slices.Contains(mechanisms, scram):
		return nil, rejectf("the server does not offer %s; use scram-sha-256 in pg_hba.conf", scram)
	case canBind:
		header = "y,," // lets the server detect that an attacker removed its offer
	}
	a.binding = header
	if a.bound {
		a.binding += string(hash)
	}
	a.nonce = rand.Text()
	a.expected = authSASLContinue
	first := header + a.clientFirst()
	reply := binary.BigEndian.AppendUint32([]byte(mechanism+"\x00"), uint32(len(first)))
	return append(reply, first...), nil
}

// clientFirst returns the client-first-message without its GS2 header. It has no user name, because
// the server takes that from the startup message.
func (a *authenticator) clientFirst() string { return "n=,r=" + a.nonce }

var serverFirstMessage = regexp.MustCompile(`^r=([^,]+),s=([^,]+),i=([1-9][0-9]*)(,|$)`)

// proveSCRAM returns the client-final-message (RFC 5802, section 3).
func (a *authenticator) proveSCRAM(serverFirst string) ([]byte, error) {
	fields := serverFirstMessage.FindStringSubmatch(serverFirst)
	if fields == nil || !strings.HasPrefix(fields[1], a.nonce) {
		return nil, errProtocol
	}
	salt, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return nil, errProtocol
	}
	iterations, err := strconv.Atoi(fields[3])
	if err != nil || iterations > maxIterations {
		return nil, rejectf("the password has %.20s SCRAM iterations, but the limit is %d; "+
			"lower scram_iterations and set the password again", fields[3], maxIterations)
	}
	salted, err := pbkdf2.Key(sha256.New, a.config.password, salt, iterations, sha256.Size)
	if err != nil {
		return nil, rejection{err}
	}
	final := "c=" + base64.StdEncoding.EncodeToString([]byte(a.binding)) + ",r=" + fields[1]
	transcript := a.clientFirst() + "," + serverFirst + "," + final
	clientKey := hmacSHA256(salted, "Client Key")
	storedKey := sha256.Sum256(clientKey)
	proof := hmacSHA256(storedKey[:], transcript)
	subtle.XORBytes(proof, proof, clientKey)
	a.serverSignature = hmacSHA256(hmacSHA256(salted, "Server Key"), transcript)
	a.expected = authSASLFinal
	return []byte(final + ",p=" + base64.StdEncoding.EncodeToString(proof)), nil
}

// verifySCRAM checks that the server knows the password too.
func (a *authenticator) verifySCRAM(serverFinal string) error {
	got, _, _ := strings.Cut(serverFinal, ",")
	want := "v=" + base64.StdEncoding.EncodeToString(a.serverSignature)
	if !hmac.Equal([]byte(got), []byte(want)) {
		return rejectf("the server's SCRAM signature is wrong, so it does not know the password")
	}
	a.expected = 0
	return nil
}

// explainLoginError adds advice to a login error if the password may need normalizing. The server
// normalizes a password with SASLprep (RFC 4013). This client does not, because the standard
// library lacks the Unicode tables for SASLprep. The login therefore fails if SASLprep would change
// the password. The advice is added only for a non-ASCII password.
func (a *authenticator) explainLoginError(err *Error) error {
	isASCII := !strings.ContainsFunc(a.config.password, func(r rune) bool { return r > unicode.MaxASCII })
	if a.expected != authSASLFinal || isASCII {
		return err
	}
	return fmt.Errorf("%w; a non-ASCII password must be in Unicode normalization form KC, "+
		"without invisible characters", err)
}

func hmacSHA256(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// certificateHash returns the channel binding data of the type tls-server-end-point (RFC 5929,
// section 4.1). It returns nil if there is no certificate, or if the RFC defines no hash for the
// certificate's signature algorithm.
func certificateHash(certificate *x509.Certificate) []byte {
	if certificate == nil {
		return nil
	}
	switch certificate.SignatureAlgorithm {
	case x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1,
		x509.SHA256WithRSA, x509.SHA256WithRSAPSS, x509.ECDSAWithSHA256:
		sum := sha256.Sum256(certificate.Raw)
		return sum[:]
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		sum := sha512.Sum384(certificate.Raw)
		return sum[:]
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		sum := sha512.Sum512(certificate.Raw)
		return sum[:]
	}
	return nil
}
