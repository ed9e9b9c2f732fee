package serve

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// grpcCodes maps the status of a problem to a gRPC status code. Any other problem is INTERNAL. The
// codes are defined in doc/statuscodes.md of github.com/grpc/grpc.
var grpcCodes = map[int]string{
	http.StatusUnauthorized:          "16", // UNAUTHENTICATED
	http.StatusForbidden:             "7",  // PERMISSION_DENIED
	http.StatusNotFound:              "12", // UNIMPLEMENTED
	http.StatusRequestEntityTooLarge: "8",  // RESOURCE_EXHAUSTED
	http.StatusTooManyRequests:       "8",
	http.StatusBadGateway:            "14", // UNAVAILABLE
	http.StatusServiceUnavailable:    "14",
	http.StatusGatewayTimeout:        "4", // DEADLINE_EXCEEDED
}

// isGRPC reports whether r is a gRPC call. It returns false for gRPC-Web.
func isGRPC(r *http.Request) bool {
	mediaType, _, _ := strings.Cut(r.Header.Get("Content-Type"), "+")
	return r.ProtoMajor == 2 && mediaType == "application/grpc"
}

// writeGRPCStatus sends x.problem as the status of a gRPC call. The status is in the trailers if
// the response has started, and otherwise in the header of an empty 200 response. See
// "Trailers-Only" in doc/PROTOCOL-HTTP2.md of github.com/grpc/grpc.
func (x *exchange) writeGRPCStatus() {
	h := x.Header()
	prefix := http.TrailerPrefix
	if x.status == 0 {
		prefix = ""
		h.Set("Content-Type", "application/grpc")
		x.status = x.problem.status // only for the log and the metrics
	}
	// Code 13 is INTERNAL.
	h.Set(prefix+"Grpc-Status", cmp.Or(grpcCodes[x.problem.status], "13"))
	h.Set(prefix+"Grpc-Message", url.PathEscape(x.problem.code+": "+x.problem.detail))
}
