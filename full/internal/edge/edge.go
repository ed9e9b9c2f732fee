// Package edge validates requests before the gateway routes them. It rejects ambiguous HTTP/1
// framing and ambiguous paths, and removes the headers that only a trusted proxy may set. Start
// reading at [Listener] (conn.go) and its scanner (scan.go).
//
// # Usage
//
//	listener = edge.Listener(listener) // or TLSListener
//	…
//	if r := edge.RejectionReason(req); r != nil { … } // first; respond with r.Status and r.Code
//	path, err := edge.Path(req.Method, req.RequestURI)
//	client := clientaddr.Client(peer, req.Header["X-Forwarded-For"], trusted) // before Strip
//	edge.Strip(req.Header)
//	proxy.ServeHTTP(edge.Upgradable(w), req)
//
// [Path] decodes a path once, and rejects it if two decoders could disagree about it. [RawPath]
// validates a path that is forwarded unchanged to a third-party app. [Strip] removes the proxy
// headers. None of them does I/O.
//
// # Framing
//
// net/http is lenient. It drops Content-Length if there is a Transfer-Encoding, ignores
// Transfer-Encoding in HTTP/1.0, joins folded lines, and accepts a bare LF as a line ending. If two
// parsers can split the same bytes into different requests, an attacker can smuggle one request
// inside another (RFC 9112, section 11.2). A handler cannot detect this, because net/http has
// already normalized the request.
//
// Listener therefore scans the bytes of each connection while net/http reads them. The scanner
// holds back everything after the method until it has validated the head, which is the request line
// and the headers. It also holds back each chunk size line, and the trailers, until it has
// validated them. Accepted bytes are passed on unchanged. If the scanner accepts a stream, then
// net/http, nginx and HAProxy accept it too, and split it into the same requests. The only
// exception is "OPTIONS *", which nginx does not support.
//
// The scanner is deliberately stricter than RFC 9112. It rejects:
//
//   - an empty line before a request
//   - a lowercase method, as nginx does
//   - '#' or a byte above 0x7e in the target, as HAProxy does
//   - any Expect other than 100-continue
//   - a repeated Authorization, Content-Range, If-Match or similar header, as nginx does
//   - a body on GET, HEAD or DELETE in HTTP/1.0, as HAProxy does
//   - a chunk of 2 GiB or more
//
// Like nginx and HAProxy, it accepts HTTP/1.0 without a Host header.
//
// # HTTP/2
//
// The bytes of an HTTP/2 connection are not scanned, because its framing is unambiguous. Instead,
// [RejectionReason] applies the scanner's rules to each HTTP/2 request. A client selects HTTP/2 in the TLS
// handshake, or by starting a plain connection with the HTTP/2 preface (RFC 9113, section 3.3). It
// cannot upgrade from HTTP/1.1: Strip removes an offer to upgrade to h2c (HTTP/2 without TLS),
// which RFC 9110 allows a server to ignore.
//
// # Rejections
//
// The scanner replaces an invalid head with a valid one whose Edge-Refused header contains the
// reason. It ignores the rest of the connection's bytes. The handler gets the reason from [RejectionReason]
// and responds with an error, after which the connection closes. The error is therefore sent after
// the responses to earlier pipelined requests, and is logged, traced and counted like any other
// response.
//
// The scanner cannot write the error response itself, because it cannot see when the earlier
// responses are complete. Nor can it pretend that the connection was closed, because net/http would
// then cancel the earlier requests.
//
// A client gains nothing by forging Edge-Refused. The scanner rejects a request that already has
// the header, and an HTTP/2 client that sends it only causes its own request to be rejected.
//
// An error in a chunked body is found after the handler has started. The scanner then passes an
// invalid chunk to net/http, so that reading the body fails and the connection closes. Package serve
// responds with 400 and the code "body-unreadable".
//
// # Upgrades
//
// A WebSocket connection is scanned as HTTP until the 101 response. A handler that might switch
// protocols wraps its ResponseWriter with [Upgradable], and scanning stops when the handler hijacks
// the connection. If the client sends data before then, the connection closes, because it is
// unclear which protocol the data belongs to.
package edge

import "net/http"

// Allow is the value of the Allow header in a 405 response. It omits CONNECT and TRACE, which the
// scanner rejects.
const Allow = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"

const (
	maxHeadBytes = 64 << 10 // counted from the start of the target
	maxFields    = 100      // header fields per request, as in HAProxy
	// maxTrailerBytes limits the last chunk's size line plus the trailers. net/http needs them to
	// fit in its 4 KiB buffer.
	maxTrailerBytes   = 2 << 10
	maxChunkLineBytes = 256 // a chunk's size, extension and CRLF
	maxChunkDigits    = 8
	maxChunkBytes     = 1<<31 - 1
	maxMethodBytes    = 32
	maxLengthDigits   = 19
)

// A RequestError describes why a request was rejected. All requests share the same
// RequestError values, so do not modify them.
type RequestError struct {
	Status int    // 400, 405, 417, 431 or 505
	Code   string // a stable identifier, such as "obs-fold"
	Detail string // a human-readable explanation
}

// Error returns r.Detail.
func (r *RequestError) Error() string { return r.Detail }

func badRequest(code, detail string) *RequestError {
	return &RequestError{http.StatusBadRequest, code, detail}
}

// The reasons for which the scanner rejects a request.
var (
	badMethod = badRequest("bad-method",
		"the method must be 1 to 32 uppercase letters, underscores or hyphens")
	methodNotAllowed = &RequestError{405, "method-not-allowed", "CONNECT and TRACE are not supported"}
	badRequestLine   = badRequest("bad-request-line",
		"the request line must be a method, a target and a version, separated by single spaces")
	badTarget      = badRequest("bad-target", "the request target is malformed")
	nonASCIITarget = badRequest("bad-target",
		"non-ASCII characters in the URL must be percent-encoded; with curl, use -G --data-urlencode")
	badVersion     = badRequest("bad-version", "the HTTP version is malformed")
	unknownVersion = &RequestError{505, "unsupported-version", "only HTTP/1.0 and HTTP/1.1 are supported"}
	headTooLarge   = &RequestError{431, "head-too-large", "the request line and headers exceed 64 KiB"}
	tooManyFields  = &RequestError{431, "too-many-fields", "the request has more than 100 header fields"}
	bareLF         = badRequest("bare-lf", "a line ends with LF instead of CRLF")
	bareCR         = badRequest("bare-cr", "a line contains a CR that is not followed by LF")
	obsFold        = badRequest("obs-fold",
		"a header line starts with whitespace; line folding is not supported")
	badFieldName = badRequest("bad-field-name",
		"a header name is empty or contains an invalid character")
	spaceBeforeColon = badRequest("space-before-colon", "a header name has whitespace before its colon")
	badFieldValue    = badRequest("bad-field-value", "a header value contains a control character")
	missingHost      = badRequest("missing-host", "an HTTP/1.1 request must have a Host header")
	duplicateHost    = badRequest("duplicate-host", "the request has more than one Host header")
	badHost          = badRequest("bad-host", "the Host header is malformed")
	hostMismatch     = badRequest("host-mismatch",
		"the host in the request target differs from the Host header")
	badLength = badRequest("bad-content-length",
		"Content-Length must be a single decimal number less than 2^63")
	duplicateLength = badRequest("duplicate-content-length",
		"the request has more than one Content-Length header")
	badEncoding = badRequest("bad-transfer-encoding",
		"Transfer-Encoding must appear only once, with the value chunked")
	encodingInHTTP10 = badRequest("transfer-encoding-in-http10",
		"HTTP/1.0 does not support Transfer-Encoding")
	lengthAndEncoding = badRequest("length-and-encoding",
		"the request has both Content-Length and Transfer-Encoding")
	bodyInHTTP10 = badRequest("body-in-http10",
		"a GET, HEAD or DELETE request must not have a body in HTTP/1.0")
	duplicateAuth = badRequest("duplicate-authorization",
		"the request has more than one Authorization header")
	duplicateField = badRequest("duplicate-field",
		"the request repeats a header that may appear only once")
	badExpect  = &RequestError{417, "bad-expect", "the only supported value of Expect is 100-continue"}
	badTrailer = badRequest("bad-trailer",
		"a trailer field is malformed or is not allowed in a trailer")
	trailerTooLarge = badRequest("trailer-too-large", "the trailer section is too large")
	badChunk        = badRequest("bad-chunk", "the chunked encoding of the body is malformed")
	badUpgrade      = badRequest("bad-upgrade",
		"a WebSocket upgrade requires exactly one Sec-WebSocket-Key header")
	reservedField = badRequest("reserved-field", "the Edge-Refused header is reserved for the gateway")
)

// refusals lists the reasons for which the scanner can reject a head. The substitute head contains
// only the reason's Detail, which RejectionReason looks up in this list.
var refusals = [...]*RequestError{
	badMethod, methodNotAllowed, badRequestLine, badTarget, nonASCIITarget, badVersion,
	unknownVersion, headTooLarge, tooManyFields, bareLF, bareCR, obsFold, badFieldName,
	spaceBeforeColon, badFieldValue, missingHost, duplicateHost, badHost, hostMismatch, badLength,
	duplicateLength, badEncoding, encodingInHTTP10, lengthAndEncoding, bodyInHTTP10,
	duplicateAuth, duplicateField, badExpect, badTrailer, badUpgrade, reservedField,
}

const (
	refusedField      = "Edge-Refused"
	refusedFieldLower = "edge-refused"
)

// RejectionReason returns the reason why a request must be rejected, or nil. A handler behind [Listener]
// must call it before anything else, and respond with the reason's status. If that status is 405,
// the response also needs an Allow header with the value [Allow].
func RejectionReason(r *http.Request) *RequestError {
	if reasons := r.Header[refusedField]; reasons != nil {
		for _, refusal := range refusals {
			if refusal.Detail == reasons[0] {
				return refusal
			}
		}
		return reservedField
	}
	if r.ProtoMajor == 2 {
		return checkHTTP2(r)
	}
	return nil
}
