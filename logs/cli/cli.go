// Package cli sends lines to a running logs and searches it, from a terminal or a script.
package cli

import "dongne/internal/terminal"

const usage = `Usage:

  logs ingest FILE…      sends lines, JSON or text, plain or gzip; - is the standard input. The same file sent again adds nothing; of one
                         that has grown since, the last MiB of before may come twice; -encoding windows-1252: the files' encoding, if it is not
                         UTF-8, UTF-16 or Korean CP949
  logs ingest -f FILE…   sends them and goes on with what they get, over rotation and restarts; nothing comes twice
  logs search 'QUERY'    finds lines, and shows the newest last
  logs delete 'QUERY'    says how many lines it would delete, and with -yes deletes them for good

LOGS_URL is where logs runs (http://127.0.0.1:8086), LOGS_TOKEN an access token if it wants one.
`

// Commands are those that have something to do with a running logs.
var Commands = terminal.Set{Service: "logs", Port: 8086, Usage: usage, Funcs: map[string]terminal.Func{"ingest": ingestFiles, "search": searchLines, "delete": deleteLines}}

// lines says how many there are.
func lines(n int64) string {
	if n == 1 {
		return "1 line"
	}
	return terminal.Grouped(n) + " lines"
}
