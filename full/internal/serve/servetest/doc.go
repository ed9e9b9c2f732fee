// Package servetest provides helpers for testing a service.
//
//   - Serve and NewClient return a Client, which sends requests and checks the responses.
//   - Routes compares the route table with openapi.yaml, and Contract checks every response against it.
//   - NewAuth starts a fake auth service, and Stored unpacks the data of an earlier version.
//   - Build and Program build programs, and Process runs them. Tests that use these belong in files
//     with the build tag system.
//
// To wait for a condition, use package testwait.
//
// # Recording exchanges
//
// An exchange is a request with its response. If the environment variable DONGNE_EXCHANGES names a
// directory, Record and Contract append every exchange of a test to <directory>/<service>.jsonl.
// Each line is an Exchange in JSON, wrapped here:
//
//	{"test":"TestRooms/create","method":"POST","url":"/rooms?x=1","host":"127.0.0.1:41234",
//	 "route":"POST /rooms","stream":false,
//	 "request":{"header":{"Content-Type":["application/json"]},"body":"{…}"},
//	 "response":{"status":201,"header":{"Content-Type":["application/json"]},"body":"{…}"}}
//
// Some fields need explanation:
//
//   - route is the ServeMux pattern, or "" if none matched. Requests to serve.BuiltinRoutes are
//     recorded too, although a spec does not have to describe them.
//   - stream is true if the response was flushed early or hijacked. Its body is then the start of
//     the stream.
//   - A request's body is the part that the handler read.
//   - A body that is not UTF-8 is in base64 and has "base64":true. A body that exceeds the size
//     limit has "truncated":true.
//   - Headers that net/http adds (Date, Content-Length and a sniffed Content-Type) appear only for
//     hijacked connections.
//
// Aborted requests are not recorded.
package servetest
