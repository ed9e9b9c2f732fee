// Package cli implements the commands of search, each in the file of the same name:
//
//   - generate writes sample data.
//   - load sends files to a running server.
//   - find searches a running server.
//   - rebuild copies an Elasticsearch index.
//
// The entry point is RebuildCommand for rebuild, and Commands for the other three.
package cli

import "dongne/full/internal/terminal"

const usage = `Usage:

  search generate [flags]       write sample listings as JSON lines, or their regions
  search load [flags] FILE...   send listings to a running server
  search find [flags] QUERY     search a running server and print the results, best match first

load reads JSON lines, a JSON array or CSV, either plain or gzip-compressed. Use - as FILE to read
standard input. The line {"delete":"ID"} deletes a listing. If a QUERY looks like a flag, put --
before it.

Environment:

  SEARCH_URL     base URL of the server (default http://127.0.0.1:8084)
  SEARCH_TOKEN   access token, if the server requires one
`

// Commands contains the commands generate, load and find.
var Commands = terminal.Set{
	Service: "search",
	Port:    8084,
	Usage:   usage,
	Funcs:   map[string]terminal.Func{"generate": generate, "load": load, "find": find},
}
