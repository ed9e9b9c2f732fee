// Package servetest has the helpers for testing a service.
//
//   - Serve and NewClient return a Client, which sends requests and checks the responses.
//   - Routes compares the route table with openapi.yaml, and Contract checks every response against it.
//   - NewAuth starts a fake auth service, and Stored unpacks the data of an earlier version.
//   - Build and Program build programs, and Process runs them. Tests that use these belong in files
//     with the build tag system.
//
// To wait for a condition, use package testwait.
//
// # The record
//
// Record does nothing unless the environment variable DONGNE_EXCHANGES names a directory. Then every exchange of the test
// is appended to <directory>/<service>.jsonl, one JSON object a line, of the type Exchange:
//
//	{"test":"TestRooms/create","method":"POST","url":"/rooms?x=1","host":"127.0.0.1:41234","route":"POST /rooms",
//	 "stream":false,
//	 "request":{"header":{"Content-Type":["application/json"]},"body":"{…}"},
//	 "response":{"status":201,"header":{"Content-Type":["application/json"]},"body":"{…}"}}
//
// route is the ServeMux pattern, "" when none matched. The shell's own routes (serve.ShellRoutes) are recorded too; no
// service's contract has to describe them. A body that is not UTF-8 is in base64, with "base64":true. The request's body
// is as much of it as the handler read; a body that went on after what is kept has "truncated":true. Headers that net/http
// adds by itself (Date, Content-Length, a sniffed Content-Type) are in the record of a hijacked answer alone. With
// "stream":true the answer was flushed in the middle or hijacked, and its body is the first bytes of the stream. Exchanges
// whose connection was cut on purpose are not recorded: they have no answer.
package servetest
