package project

import (
	"embed"
	"path"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/version"
)

//go:embed takefiles
var takeTemplates embed.FS

// generatedFiles maps the files that the "take" command generates to their templates.
var generatedFiles = map[string]string{
	"README.md":                 "README.md.tmpl",
	"Dockerfile":                "Dockerfile.tmpl",
	".dockerignore":             "dockerignore.tmpl",
	".github/workflows/ci.yml":  "ci.yml.tmpl",
	storeDir + "/kinds.go":      "kinds.go.tmpl",
	storeDir + "/kinds_test.go": "kinds_test.go.tmpl",
}

// templateData holds the values for the templates in takefiles.
type templateData struct {
	*plan
	Name         string // the name of the repository and the image
	First        service
	GoVersion    string // without the patch number, so that the image gets security fixes
	HasStore     bool
	RuntimeFiles []string
	Pages        []string // the paths of the pages in docs
	Commit, URL  string   // the checkout's commit and remote URL; each may be empty
	Release      string   // the checkout's latest release; empty if it is itself a copy
	Updates      updateRecipe
}

// copyVersion is a copy's release number. A copy is a new project, so its versions come from its
// own git tags.
const copyVersion = "0.0.0"

const versionFile = "internal/version/version.go"

var (
	goDirective  = regexp.MustCompile(`(?m)^go (\d+\.\d+)`)
	nonNameChars = regexp.MustCompile(`[^a-z0-9]+`)
)

// imageName returns a form of name that Docker accepts for an image.
func imageName(name string) string {
	return strings.Trim(nonNameChars.ReplaceAllString(strings.ToLower(name), "-"), "-")
}

// addGeneratedFiles adds the files in generatedFiles to the copy, and adapts the files that refer
// to the checkout's contents or version.
func (p *plan) addGeneratedFiles(files fileSet, source *sourceTree) error {
	name := path.Base(validVersionSuffix.ReplaceAllString(p.Module, ""))
	data := templateData{
		plan:         p,
		Name:         imageName(name),
		First:        p.Services[0],
		GoVersion:    "1",
		HasStore:     files.hasStore(),
		RuntimeFiles: p.runtimeFiles(files, source),
		Pages:        p.pages(files, source),
		Commit:       source.commit,
		URL:          source.url,
		Release:      latestRelease(),
	}
	data.Updates = updateRecipe{data.Name, "take", data.Release}
	if match := goDirective.FindSubmatch(files["go.mod"].data); match != nil {
		data.GoVersion = string(match[1])
	}
	for name, templateName := range generatedFiles {
		if isUnder(name, storeDir) && !data.HasStore {
			continue
		}
		text, err := renderTakeFile(templateName, data)
		if err != nil {
			return err
		}
		files.put(name, text)
	}
	p.filterDebianSettings(files)
	p.adaptGitignore(files, source)
	if !p.Gateway {
		p.removeStarterPointers(files)
	}
	files.put(versionFile,
		strings.Replace(string(files[versionFile].data), `"`+version.Number+`"`, `"`+copyVersion+`"`, 1))
	return nil
}

// adaptGitignore removes the patterns for directories that the copy lacks. It adds one for the data
// that each service writes if it runs in its own directory. The rest of a service's directory
// "data" is not ignored, because the service might embed it.
func (p *plan) adaptGitignore(files fileSet, source *sourceTree) {
	original, present := withParents(source.files), withParents(files.names())
	lines := strings.Split(strings.TrimSpace(string(files[".gitignore"].data)), "\n")
	lines = slices.DeleteFunc(lines, func(line string) bool {
		pattern, isAnchored := strings.CutPrefix(line, "/")
		dir, rest, _ := strings.Cut(pattern, "/")
		return isAnchored && rest != "" && original[dir] && !present[dir]
	})
	for _, s := range p.Services {
		pattern := "/" + s.Dir + "/data/" + s.Name + "/"
		if !slices.Contains(lines, pattern) {
			lines = append(lines, pattern)
		}
	}
	files.put(".gitignore", strings.Join(lines, "\n")+"\n")
}

var starterPointer = regexp.MustCompile(`(?m)^(// )?If you are new .*starters/.*\.\n`)

// removeStarterPointers removes the line that refers to a service's starter, from its package
// comment and its README.
func (p *plan) removeStarterPointers(files fileSet) {
	for _, s := range p.Services {
		for _, name := range []string{s.Dir + "/main.go", s.Dir + "/README.md"} {
			if f, ok := files[name]; ok {
				files.put(name, starterPointer.ReplaceAllString(string(f.data), ""))
			}
		}
	}
}

func (files fileSet) hasStore() bool {
	_, ok := files[storeDir+"/kinds.go"]
	return ok
}

// runtimeFiles returns the files and directories that the services might read while they run. That
// is everything in the services' directories except code, embedded files, testdata and
// documentation.
func (p *plan) runtimeFiles(files fileSet, source *sourceTree) (paths []string) {
	var embedded []string
	for _, names := range source.embeds {
		embedded = append(embedded, names...)
	}
	for _, s := range p.Services {
		// The gateway needs these files to discover a service in examples/.
		if p.Gateway && s.Dir != s.Name {
			paths = append(paths, "go.mod", s.Dir+"/openapi.yaml")
		}
		for name := range files {
			isSource := isGo(name) || isTestdata(name) || slices.Contains(embedded, name)
			if !isUnder(name, s.Dir) || isSource || path.Ext(name) == ".md" {
				continue
			}
			first, _, _ := strings.Cut(strings.TrimPrefix(name, s.Dir+"/"), "/")
			paths = append(paths, s.Dir+"/"+first)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// In the Debian settings file, each setting is commented out, as in "#PORT=8080". A group consists
// of consecutive settings and the comment lines above them.
var (
	settingGroup = regexp.MustCompile(`(?m)(^# .*\n)*(^#[A-Z_]+=.*\n)+`)
	settingLine  = regexp.MustCompile(`(?m)^#([A-Z_]+)=.*\n`)
	blankLines   = regexp.MustCompile(`\n{3,}`)
)

// filterDebianSettings edits the settings file of the Debian package. It removes each variable that
// no program of the copy reads. If that leaves a group without variables, it also removes the
// group's comment.
func (p *plan) filterDebianSettings(files fileSet) {
	const settingsFile = "deploy/debian/default"
	if _, ok := files[settingsFile]; !ok {
		return
	}
	var code strings.Builder
	for name, f := range files {
		if isGo(name) && !isTest(name) {
			code.Write(f.data)
		}
	}
	filterLine := func(line string) string {
		variable := settingLine.FindStringSubmatch(line)[1]
		service, _, _ := strings.Cut(strings.ToLower(variable), "_") // "chat" for CHAT_URL
		if p.Has(service) || strings.Contains(code.String(), `{Name: "`+variable+`"`) {
			return line
		}
		return ""
	}
	text := settingGroup.ReplaceAllStringFunc(string(files[settingsFile].data), func(group string) string {
		group = settingLine.ReplaceAllStringFunc(group, filterLine)
		if !settingLine.MatchString(group) {
			return ""
		}
		return group
	})
	files.put(settingsFile, blankLines.ReplaceAllString(text, "\n\n"))
}
