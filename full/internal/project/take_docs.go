package project

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// pages returns the pages in docs that apply to the copy. Each service or topic has pages called
// NAME.md and NAME-SUBTOPIC.md. The result has the pages of the copied services and of the topics
// that are listed below, and SECURITY.md if it applies. All other pages describe the original
// project.
func (p *plan) pages(files fileSet, source *sourceTree) (pages []string) {
	topics := []string{"operate-backups", "operate-monitoring", "problems", "services", "settings",
		"troubleshooting", "your-service"}
	if files.hasStore() {
		topics = append(topics, "storage")
	}
	if files.hasStore() && len(p.Engines) > 0 {
		topics = append(topics, "operate-move", "operate-stores")
	}
	if p.Gateway {
		topics = append(topics, "clients", "gateway", "operate", "personal-data", "take")
	}
	for _, name := range source.files {
		topic := strings.TrimSuffix(path.Base(name), ".md")
		prefix, _, _ := strings.Cut(topic, "-")
		applies := p.Has(topic) || p.Has(prefix) ||
			slices.Contains(topics, topic) || slices.Contains(topics, prefix)
		if topic == "operate-releases" {
			continue // a copy never has the Kubernetes operator
		}
		isChecklist := name == "SECURITY.md" && p.Gateway && p.Has("auth")
		if isChecklist || applies && name == "docs/"+topic+".md" {
			pages = append(pages, name)
		}
	}
	return pages
}

// addDocs adds the pages that apply to the copy, and their images. It then edits the pages to
// remove two things: instructions for parts that the copy lacks, and links that lead to missing
// files or sections.
func (p *plan) addDocs(files fileSet, source *sourceTree) error {
	pages := p.pages(files, source)
	for _, page := range pages {
		if err := files.read(page); err != nil {
			return err
		}
		files.put(page, p.adaptExamples(string(files[page].data)))
	}
	for _, name := range source.files {
		isShown := func(page string) bool {
			return strings.Contains(string(files[page].data), "("+path.Base(name)+")")
		}
		if path.Dir(name) == "docs" && path.Ext(name) != ".md" && slices.ContainsFunc(pages, isShown) {
			if err := files.read(name); err != nil {
				return err
			}
		}
	}
	for _, name := range files.names() {
		if isStarterREADME(name) {
			files.detachStarter(path.Dir(name), p.Module)
		}
	}
	filter := p.newDocFilter(files, source)
	for changed := true; changed; { // repeat, because removing a section breaks links to it
		changed = false
		for _, page := range pages {
			before := string(files[page].data)
			after := filter.filterPage(page, before)
			files.put(page, after)
			changed = changed || after != before
		}
	}
	return nil
}

// gatewayCommand matches a command in a shell transcript that runs the gateway's executable, either
// without arguments or with backup, restore or move. A service's executable accepts those arguments
// too.
var gatewayCommand = regexp.MustCompile(`(?m)(\$ (?:\S+=\S+ )*)dongne( backup| restore| move|$)`)

// adaptExamples changes the import paths on a page to those of the copy. If the copy has no
// gateway, it also changes the commands for backups and moves to run the first service instead.
func (p *plan) adaptExamples(text string) string {
	text = strings.ReplaceAll(text, `"`+module+"/internal/", `"`+p.Module+"/internal/")
	if p.Gateway {
		return text
	}
	return gatewayCommand.ReplaceAllString(text, "${1}go run ./"+p.Services[0].Dir+"$2")
}

// A docFilter removes the documentation of the parts, services and files that a copy lacks.
type docFilter struct {
	files    fileSet
	present  map[string]bool // the files and directories of the copy
	original map[string]bool // the files and directories of the checkout
	absent   []string        // the names of the absent parts and services
	headings *regexp.Regexp  // matches the heading of a section about an absent part
	commands *regexp.Regexp  // matches an instruction that needs an absent part or service
}

// matchNothing is a regular expression that no text matches.
const matchNothing = `[^\s\S]`

func (p *plan) newDocFilter(files fileSet, source *sourceTree) *docFilter {
	absent := slices.Clone(p.Without)
	commands := []string{"kubectl"} // a copy never has the Kubernetes manifests
	for _, name := range p.Without {
		switch {
		case name == gatewayPart:
			commands = append(commands, "go run \\.([ `]|$)", `127\.0\.0\.1:8080`, "(\\$ |`)dongne ",
				"dongne backup")
		// If the copy has no engine at all, remove every mention of this engine. PostgreSQL is an
		// exception, because the pages also mention it for other reasons.
		case len(p.Engines) == 0 && name != "postgres":
			commands = append(commands, `(?i:\b`+name+`)`)
		default:
			// Match only this engine's URLs and its command-line tool. A sentence that merely names
			// the engine might apply to other engines too.
			commands = append(commands, `\b`+name+`(s?://|ctl)`)
		}
	}
	for name := range findServices() {
		if p.Has(name) {
			continue
		}
		absent = append(absent, name)
		name = regexp.QuoteMeta(name)
		commands = append(commands,
			`:8080/`+name+`\b`,                     // a request through the gateway
			`go run \. ([a-z]+ )*`+name+`\b`,       // an argument of the gateway
			`^\$ (\S+=\S+ )*`+name+`( |$)`,         // its executable in a transcript
			"`(\\S+=\\S+ )*"+name+" [a-z][^`\n]*`") // its executable in a code span
	}
	headings := append([]string{matchNothing}, p.Without...)
	return &docFilter{
		files:    files,
		present:  withParents(files.names()),
		original: withParents(source.files),
		absent:   absent,
		headings: regexp.MustCompile(`(?i)` + strings.Join(headings, "|")),
		commands: regexp.MustCompile(`(?m)` + strings.Join(commands, "|")),
	}
}

// withParents returns a set that contains the given files and all directories above them.
func withParents(files []string) map[string]bool {
	set := map[string]bool{".": true}
	for _, name := range files {
		for ; !set[name]; name = path.Dir(name) {
			set[name] = true
		}
	}
	return set
}

var (
	// needsComment marks a section that needs services, parts or paths: <!-- needs: chat gateway -->
	needsComment = regexp.MustCompile(`^<!-- needs: (.*) -->$`)
	// sourcePath matches text that might be a path in the repository, such as ./chat or
	// deploy/Dockerfile.
	sourcePath = regexp.MustCompile("(?:^|[\\s`])((?:\\.|\\.?[a-z]+)(?:/[\\w.-]*\\w)+)")
)

func (f *docFilter) lacksPath(name string) bool { return f.original[name] && !f.present[name] }

// shouldOmitSection reports whether a section is about something that the copy does not have.
func (f *docFilter) shouldOmitSection(s section) bool {
	for _, block := range s.blocks {
		match := needsComment.FindStringSubmatch(block)
		if match == nil {
			continue
		}
		for need := range strings.FieldsSeq(match[1]) {
			isMissingPath := strings.Contains(need, "/") && !f.present[need]
			if isMissingPath || slices.Contains(f.absent, need) {
				return true
			}
		}
	}
	return s.level > 1 && f.headings.MatchString(s.heading)
}

// isInstructionForAbsentPart reports whether the text mentions a command or a path that the copy
// lacks.
func (f *docFilter) isInstructionForAbsentPart(text string) bool {
	for _, match := range sourcePath.FindAllStringSubmatch(text, -1) {
		if f.lacksPath(path.Clean(match[1])) {
			return true
		}
	}
	return f.commands.MatchString(text)
}

// isDeadLink reports whether a link on a page leads to a file or section that the copy lacks.
func (f *docFilter) isDeadLink(page, target string) bool {
	if strings.Contains(target, ":") {
		return false // an external URL
	}
	name, anchor, _ := strings.Cut(target, "#")
	if name != "" {
		page = path.Join(path.Dir(page), name)
	}
	if !f.present[page] || anchor == "" || path.Ext(page) != ".md" {
		return !f.present[page]
	}
	sections := splitSections(string(f.files[page].data))
	return !slices.ContainsFunc(sections, func(s section) bool { return s.anchor() == anchor })
}
