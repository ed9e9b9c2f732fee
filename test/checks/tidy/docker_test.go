package tidy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Docker's default log driver never rotates, so a service's output would fill the disk.
func TestDockerCommandsRotateTheLog(t *testing.T) {
	command := regexp.MustCompile(`docker run -.*`)
	rotates := rule(func(f file) []string {
		return slices.DeleteFunc(command.FindAllString(f.text, -1), func(line string) bool {
			return f.isTest() || strings.Contains(line, "--log-driver local")
		})
	})
	rotates.check(t, allFiles())
	rotates.wantProblems(t, file{"README.md", "docker run -d app"}, "-d app")
}

// A container without -d dies with its terminal, and one without --restart stays down after a boot.
func TestDockerCommandsKeepServersRunning(t *testing.T) {
	command := regexp.MustCompile(`docker run -(?:.*\\\n)*.*`)
	keepsRunning := rule(func(f file) []string {
		return slices.DeleteFunc(command.FindAllString(f.text, -1), func(text string) bool {
			isKept := strings.Contains(text, " -d ") && strings.Contains(text, " --restart ")
			return f.isTest() || isKept || strings.Contains(text, " --rm ")
		})
	})
	keepsRunning.check(t, allFiles())
	keepsRunning.wantProblems(t, file{"README.md", "docker run -d app"}, "-d app")
	keepsRunning.wantProblems(t, file{"README.md", "docker run -i \\\n --restart always app"}, "-i")
}

// Docker's classic builder, which is Debian 12's default, does not set BuildKit's arguments. An
// empty GOARCH is harmless, because it selects the machine's own.
func TestDockerfilesWorkWithTheClassicBuilder(t *testing.T) {
	withoutDefault := regexp.MustCompile(`\S*\$\{?(BUILD|TARGET)(PLATFORM|OS|ARCH)([^:]|$)`)
	hasDefaults := rule(func(f file) []string {
		return slices.DeleteFunc(withoutDefault.FindAllString(f.text, -1), func(use string) bool {
			return !strings.Contains(f.name, "Dockerfile") || strings.HasPrefix(use, "GOARCH=")
		})
	})
	hasDefaults.check(t, allFiles())
	hasDefaults.wantProblems(t, file{"Dockerfile", "FROM --platform=$BUILDPLATFORM go"}, "--platform")
}
