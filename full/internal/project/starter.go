package project

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// starterPrefix, followed by a service's name, is the directory of that service's starter.
const starterPrefix = "starters/mini"

const starterDockerfile = `FROM golang:%[1]s AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /app/ ./...
# Go names the program after the module. If you rename the module, this keeps the old path too.
RUN test -e /app/%[3]s || test "$(go list -e -f {{.Name}} .)" != main || CGO_ENABLED=0 go build -trimpath -o /app/%[3]s .
RUN mkdir /data

# Run this image only behind a proxy. See "Deploy" in README.md.
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /app /app
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
ENV HOST=0.0.0.0 DATA_DIR=/data
VOLUME /data
EXPOSE %[2]s
ENTRYPOINT ["/app/%[3]s"]
`

const starterDeploySection = "\n## Deploy\n\n```" + `
docker build -t %[5]s .
docker run -d --log-driver local -p 127.0.0.1:%[1]s:%[1]s -v %[2]s-data:/data --stop-timeout 20 \
  --restart unless-stopped -e %[4]s %[5]s
` + "```" + `

**Run the image only behind a proxy**, because it listens on all of the container's addresses.
%[3]s

[The CI workflow](.github/workflows/ci.yml) checks formatting, runs the tests and builds the image.
`

// defaultPort returns the port that a starter's main.go declares, or "" for any other program.
func (files fileSet) defaultPort() string {
	return findConstant(string(files["main.go"].data), "defaultPort")
}

// findConstant returns the value of a string constant in Go source, or "" if it has none.
func findConstant(source, name string) string {
	match := regexp.MustCompile(name + `\s*= "(.*?)"`).FindStringSubmatch(source)
	if match == nil {
		return ""
	}
	return match[1]
}

// addStarter replaces the standalone example in files with a service's starter, or with "all" of
// them. It names the program name, and returns its default port.
func addStarter(files fileSet, embedded fs.FS, service, name string) (port string, err error) {
	dirs, _ := fs.Glob(embedded, starterPrefix+"*") // the pattern is valid
	var services []string
	for _, dir := range dirs {
		if dir != starterPrefix+"gateway" && dir != starterPrefix+harnessDir { // They need the others.
			services = append(services, strings.TrimPrefix(dir, starterPrefix))
		}
	}
	switch {
	case len(services) == 0:
		err = fmt.Errorf("-from %s: this program was built without the starters", service)
	case service == "all":
		err = addSystem(files, embedded, services, name)
	case slices.Contains(services, service):
		err = files.addRenamed(embedded, starterPrefix+service, ".", name)
	default:
		err = fmt.Errorf("-from: unknown starter %q; available: %s, or all, "+
			"which adds the gateway and the harness", service, strings.Join(services, ", "))
	}
	if err != nil {
		return "", err
	}
	port = files.defaultPort()
	if port == "" {
		return "", fmt.Errorf("-from %s: main.go does not declare the constant defaultPort", service)
	}

	files.put("Dockerfile", fmt.Sprintf(starterDockerfile, standaloneGo, port, name))
	ignored := "/bin/\n/data/\n/store/\n"
	if service == "all" { // A service or its check can also run in its own directory.
		ignored += "/*/bin/\n/*/data/\n/chat/store/\n/pay/store/\n"
		files.replace("Dockerfile", "/app/ ./...", "/app/ ./... && rm -f /app/"+harnessDir)
		const copyData = "COPY --from=build --chown=65532:65532 /data /data\n"
		files.replace("Dockerfile", copyData, copyData+strings.ReplaceAll(copyData, "/data", "/backup"))
		files.replace("Dockerfile", "mkdir /data", "mkdir /data /backup")
		files.put("Dockerfile", string(files["Dockerfile"].data)+`CMD ["-shop"]`+"\n")
	} else {
		files.put("README.md", string(files["README.md"].data)+deploySection(service, name, port))
	}
	files.put(".gitignore", string(files[".gitignore"].data)+ignored)
	// If a tracked file were missing, the build's version would end with +dirty.
	files.put(".dockerignore", ignored)
	return port, nil
}

func deploySection(service, name, port string) string {
	setting := "USER_HEADER=X-Auth-Request-User"
	warning := "Any client that reaches it directly can act as any user. The proxy must authenticate\n" +
		"each request, overwrite `X-Auth-Request-User`, and remove `X-User`."
	if service == "auth" {
		setting = "ADMIN_PASSWORD"
		warning = "The proxy must provide HTTPS, or passwords and tokens are sent unencrypted."
	}
	return fmt.Sprintf(starterDeploySection, port, name, warning, setting, imageName(name))
}

func isStarterREADME(name string) bool {
	return strings.HasPrefix(name, starterPrefix) && path.Base(name) == "README.md"
}

// The adapters' library has a module file of its own, so that the service needs no download.
// See -modfile in https://go.dev/ref/mod#build-commands.
const (
	adapterLibrary = "github.com/jepsen-io/maelstrom/demo/go v0.0.0-20251128144731-cb7f07239012"
	adapterMod     = "// This replaces go.mod for maelstrom.go. Add your own requirements here too.\n" +
		"module %s\n\ngo " + standaloneGo + ".0\n\nrequire " + adapterLibrary + "\n"
	adapterSum = adapterLibrary + " h1:j2FpC/930Px9SWIn8lgzxEiEZOvaQ9EUs37+e1QCNLA=\n" +
		adapterLibrary + "/go.mod h1:i6aVIs5AIOOaQF1lAisBm7DDeWM1Iopf+26UxjagsCU=\n"
	adapterBuildArgs = "-modfile maelstrom.mod -o bin/node main.go maelstrom.go"
)

// adapterEdits changes an adapter and its README for a module that does not contain the harness.
// The tag ignore is the only one whose imports "go mod tidy" leaves out.
var adapterEdits = strings.NewReplacer(
	"//go:build maelstrom", "//go:build ignore",
	"go build -tags maelstrom -o bin/node .",
	"GOWORK=off go build "+adapterBuildArgs, // A workspace does not allow -modfile.
	"go run ../../maelstrom", "maelstrom",
	"## Check it under partitions\n", "## Check your copy under partitions\n",
	"use dongne's full harness.", "use dongne's full harness, and download one library. Run\n"+
		"`go install ./maelstrom` in a clone of dongne, and add `~/go/bin` to your `PATH`.\n"+
		"If you add Go files, list them in each command that names `maelstrom.go`.\n",
)

// detachStarter makes the starter in dir work outside this repository. It changes the commands for
// the harness, and removes its pages' links to missing files.
func (files fileSet) detachStarter(dir, modulePath string) {
	adapter := path.Join(dir, "maelstrom.go")
	if f, ok := files[adapter]; ok {
		files.put(adapter, adapterEdits.Replace(string(f.data)))
		files.put(path.Join(dir, "maelstrom.mod"), fmt.Sprintf(adapterMod, modulePath))
		files.put(path.Join(dir, "maelstrom.sum"), adapterSum)
		if dir == "." { // The entire system runs its harness instead.
			files.addWorkflowStep("go build " + adapterBuildArgs)
		}
	}
	filter := &docFilter{
		files:    files,
		present:  withParents(files.names()),
		headings: regexp.MustCompile(matchNothing),
		commands: regexp.MustCompile(`test/starters`),
	}
	for _, page := range files.names() {
		if path.Dir(page) == dir && path.Ext(page) == ".md" {
			text := adapterEdits.Replace(string(files[page].data))
			files.put(page, filter.filterPage(page, text))
		}
	}
}

// addWorkflowStep adds a command to the CI workflow, before the image is built.
func (files fileSet) addWorkflowStep(command string) {
	const lastStep = "      - run: docker build"
	files.replace(".github/workflows/ci.yml", lastStep, "      - run: "+command+"\n"+lastStep)
}
