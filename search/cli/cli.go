// Package cli makes up listings, sends them to a running search and asks it, from a terminal or a script.
package cli

import "dongne/internal/terminal"

const usage = `Usage:

  search generate           writes listings that nobody wrote, as JSON lines; -what regions: the country where they are
  search load FILE…         sends such lines, a JSON array or a table (CSV), plain or gzip; - is the standard input. {"delete":"id"} deletes.
                            -columns title=품목,region=매장: what columns are, if their names do not say it; -regions: the file is a country;
                            -encoding windows-1252: the files' encoding, if it is not UTF-8, UTF-16 or Korean CP949
  search find 'QUESTION'    shows what answers it, the best first; after -- also one that looks like a flag

SEARCH_URL is where search runs (http://127.0.0.1:8084), SEARCH_TOKEN an access token if it wants one.
`

// Commands are those that make up listings or have something to do with a running search.
var Commands = terminal.Set{Service: "search", Port: 8084, Usage: usage, Funcs: map[string]terminal.Func{"generate": generate, "load": load, "find": find}}
