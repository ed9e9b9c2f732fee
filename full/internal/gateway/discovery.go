package gateway

import (
	"net/http"

	"dongne/full/internal/serve"
)

// metadataPattern is the location of auth's OAuth metadata. For an issuer with a path, such as
// /auth, RFC 8414, section 3.1, puts that path after the well-known prefix. The URL therefore does
// not start with /auth/, and needs a route of its own.
const metadataPattern = "GET /.well-known/oauth-authorization-server/{path...}"

// serveMetadata forwards a metadata request to auth. It returns a 404 problem if the gateway has no
// route to auth.
func (rt *Router) serveMetadata(w http.ResponseWriter, r *http.Request) error {
	auth := rt.Proxy(authName)
	if auth == nil {
		return serve.Problem(http.StatusNotFound, "not-found", "this gateway has no route to auth")
	}
	r.URL.Path = "/" + authName + r.URL.Path
	return auth.Serve(w, r)
}
