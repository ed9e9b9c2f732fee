package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/web"
	"dongne/full/maelstrom/history"
)

const (
	maxListedRuns  = 200
	maxListedFiles = 1000
	maxReasonChars = 200
)

// releasedScripts are the hashes of the scripts in the reports that released versions wrote.
// Allowing them keeps old reports working. The first hash is for page.js in releases 0.1.0
// and 0.2.0.
const releasedScripts = "'sha256-JfRq9NmLvRm3HVxsOjQWOsnBf9mi65U9s8Kvc1CbM38=' " +
	"'sha256-EOoxRv7+gzkA1bbf5IZKCSjsY1twbs1x54KlZgHfZbM=' " + // page.js of 0.3.0
	"'sha256-wd0oWYoqICzCR6XBJ9XZPM+ay45cAb/P2SCFAMepWIQ=' " + // messages.js of 0.3.0
	"'sha256-DerftIZy3d/42N75hIrBbxKDVlzI38rkP3mJcX//Hfs=' " + // messages.js of 0.1.0
	"'sha256-tj0VzsXEScxVIrLohzdAI0CUjYQ7LKb+IRabKbrWZJc='" // messages.js of 0.2.0

// pagePolicy is the Content-Security-Policy of our own pages. It lets a page load the images next
// to it and run our scripts, and nothing else. A report that an unreleased version wrote might have
// scripts with other hashes. Those scripts do not run until "maelstrom analyze" rewrites the
// report.
var pagePolicy = "default-src 'none'; script-src " + scriptHash("page.js") + " " + scriptHash("messages.js") +
	" " + releasedScripts + "; style-src 'unsafe-inline'; img-src 'self' data:; frame-src 'self'; " +
	"base-uri 'none'; form-action 'self'; frame-ancestors 'self'"

// attachmentPolicy is the Content-Security-Policy of pages that another program generated, such as
// the linearizability checker Porcupine. The scripts of these pages run in a sandbox without
// network access.
const attachmentPolicy = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; sandbox allow-scripts"

// contentTypes maps file extensions to media types. All other files are served as plain text.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".svg":  "image/svg+xml",
	".json": "application/json",
	".png":  "image/png",
}

// Handler returns a handler that serves the store, which is the directory that holds the reports of
// all runs. It serves a list of the runs, newest first, and the files of each run. It never serves
// a file outside the store, even through a symbolic link. A store that does not exist is shown as
// empty.
func Handler(store string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{path...}", func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", pagePolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		root, err := os.OpenRoot(store)
		if err != nil {
			if r.PathValue("path") == "" && os.IsNotExist(err) {
				writePage(w, r, "store.html", listing{Title: "Runs"})
				return
			}
			http.NotFound(w, r)
			return
		}
		defer root.Close()
		if r.PathValue("path") == "compare" {
			serveComparison(w, r, root.FS())
			return
		}
		serveStore(w, r, root.FS())
	})
	return mux
}

func serveStore(w http.ResponseWriter, r *http.Request, store fs.FS) {
	name := cmp.Or(strings.TrimSuffix(r.PathValue("path"), "/"), ".")
	// Open only regular files and directories, because reading a pipe or a device could block
	// forever.
	info, err := fs.Stat(store, name)
	switch {
	case err != nil || !info.IsDir() && !info.Mode().IsRegular():
		http.NotFound(w, r)
	case !info.IsDir():
		serveFile(w, r, store, name)
	case !strings.HasSuffix(r.URL.Path, "/"):
		http.Redirect(w, r, (&url.URL{Path: r.URL.Path + "/"}).String(), http.StatusFound)
	case isFile(store, path.Join(name, "index.html")):
		serveFile(w, r, store, path.Join(name, "index.html"))
	default:
		writePage(w, r, "store.html", buildListing(store, name))
	}
}

func isFile(store fs.FS, name string) bool {
	info, err := fs.Stat(store, name)
	return err == nil && info.Mode().IsRegular()
}

// allRunsLink is inserted into a report when it is served. The stored file does not contain the
// link, because the file can also be opened without a server, and the link would then be broken.
const allRunsLink = `<nav><p><a href="/">All runs</a></p></nav>`

func serveFile(w http.ResponseWriter, r *http.Request, store fs.FS, name string) {
	f, err := store.Open(name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	content, ok := f.(io.ReadSeeker)
	if err != nil || !ok {
		http.NotFound(w, r)
		return
	}
	if path.Base(name) == "index.html" {
		text, err := io.ReadAll(content)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		text = web.NormalizeNewlines(text)
		text = bytes.Replace(text, []byte("<main>\n"), []byte("<main>\n"+allRunsLink+"\n"), 1)
		content = bytes.NewReader(text)
	}
	if path.Ext(name) == ".html" && !slices.Contains(ownPages, path.Base(name)) {
		w.Header().Set("Content-Security-Policy", attachmentPolicy)
	}
	w.Header().Set("Content-Type", cmp.Or(contentTypes[path.Ext(name)], "text/plain; charset=utf-8"))
	http.ServeContent(w, r, name, info.ModTime(), content)
}

// A listing is the data for store.html: the runs of the store or of one workload, or the files in a
// directory.
type listing struct {
	Title string
	Runs  []listedRun // newest first
	More  int         // the number of older runs that are not shown
	Files []string
}

type listedRun struct {
	Folder     string // relative to the store
	Workload   string
	Started    time.Time
	Program    string
	Options    string
	Verdict    verdict
	Reason     string // the first reason for the verdict
	Comparable bool   // the run has the test.json and the index.html that a comparison needs
}

func buildListing(store fs.FS, name string) listing {
	l := listing{Title: name}
	workloads := []string{name}
	if name == "." {
		l.Title = "Runs"
		workloads = listDirs(store, ".")
	}
	l.Runs = listRuns(store, workloads)
	if len(l.Runs) == 0 && name != "." {
		l.Files = listFiles(store, name)
	}
	shown := l.Runs[:min(len(l.Runs), maxListedRuns)]
	l.More = len(l.Runs) - len(shown)
	l.Runs = shown
	for i := range shown {
		shown[i].loadDetails(store)
	}
	return l
}

// listRuns returns the runs of the workloads, newest first.
func listRuns(store fs.FS, workloads []string) (runs []listedRun) {
	for _, workload := range workloads {
		for _, dir := range listDirs(store, workload) {
			if start, err := time.Parse(runDirLayout, dir); err == nil {
				runs = append(runs, listedRun{
					Folder:   path.Join(workload, dir),
					Workload: workload,
					Started:  start,
				})
			}
		}
	}
	slices.SortFunc(runs, func(a, b listedRun) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(a.Folder, b.Folder))
	})
	return runs
}

// listDirs returns the names of the subdirectories of the given directory. It skips symbolic links.
func listDirs(store fs.FS, name string) []string {
	entries, _ := fs.ReadDir(store, name) // an unreadable directory is shown as empty
	var names []string
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names
}

func listFiles(store fs.FS, name string) []string {
	entries, _ := fs.ReadDir(store, name)
	var names []string
	for _, entry := range entries[:min(len(entries), maxListedFiles)] {
		if entry.IsDir() {
			names = append(names, entry.Name()+"/")
		} else {
			names = append(names, entry.Name())
		}
	}
	return names
}

// loadDetails fills in the details of a run from its files. Missing files leave their fields empty.
func (l *listedRun) loadDetails(store fs.FS) {
	var r record
	hasRecord := isFile(store, path.Join(l.Folder, "test.json"))
	if hasRecord {
		r, _ = readRecord(store, l.Folder)
	}
	l.Program = cmp.Or(r.Run.Setting("program"), r.Run.Setting("history"))
	l.Options = describeOptions(r.Run.Settings)
	l.Verdict = parseVerdict(r.Summary.Verdict)
	l.Reason = r.Summary.FirstReason()
	if r.Summary.Verdict == "" {
		l.Verdict, l.Reason = readResults(store, path.Join(l.Folder, "results.json"))
	}
	l.Comparable = hasRecord && isFile(store, path.Join(l.Folder, "index.html"))
	if aborted := path.Join(l.Folder, abortReasonFile); isFile(store, aborted) {
		reason, _ := fs.ReadFile(store, aborted)
		l.Reason = oneLine(string(reason), maxReasonChars)
	}
}

// readResults returns the verdict, and the first reason for it, from a results.json file. It is the
// fallback for directories that have no test.json, such as the summary that "maelstrom check"
// writes.
func readResults(store fs.FS, name string) (v verdict, reason string) {
	var results struct {
		Valid  any `json:"valid?"`
		Strict storedSummary
	}
	decode := func(in io.Reader) error { return json.NewDecoder(in).Decode(&results) }
	if !isFile(store, name) || readFile(store, name, decode) != nil {
		return parseVerdict(""), ""
	}
	return parseVerdict(fmt.Sprint(results.Valid)), results.Strict.FirstReason()
}

// unlistedSettings are the settings that the list of runs omits from its options column. Each of
// them either has a column of its own or differs in every run.
var unlistedSettings = []string{"workload", "program", "history", "seed"}

// describeOptions returns a run's settings on one line.
func describeOptions(settings []history.Setting) string {
	var parts []string
	for _, s := range settings {
		if s.Value != "" && !slices.Contains(unlistedSettings, s.Name) {
			parts = append(parts, describeSetting(s.Name, s.Value))
		}
	}
	return strings.Join(parts, " · ")
}

func parseVerdict(name string) verdict {
	for v, text := range verdicts {
		if name == v.String() {
			return text
		}
	}
	return verdict{Class: "soft", Word: "no verdict"}
}

func writePage(w http.ResponseWriter, r *http.Request, name string, data any) {
	var body bytes.Buffer
	if err := pages.ExecuteTemplate(&body, name, data); err != nil {
		http.Error(w, "cannot render the page", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body.Bytes()))
}
