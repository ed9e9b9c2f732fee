//go:build system

package system

import (
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// urlSetting matches the name and help of a setting that takes a URL.
var urlSetting = regexp.MustCompile(
	`^(\w+_URL\w*|\w+_FULL_URI|\w+_ENDPOINT|ISSUER|PEERS|PUSH_CONTACT|STORE|STORAGE) |://user:`)

// urlForms lists the values to try for each setting that does not take a plain http:// URL.
// CREDENTIALS stands for a user and password. A program might mistake another part of a value for
// the host. Every such part ends in .invalid, so that it never resolves.
var urlForms = map[string][]string{
	"PEERS":   {"n2=http://CREDENTIALS@host.invalid:80"},
	"MAIL":    {"smtp://CREDENTIALS@host.invalid:587/?from=me@host.invalid"},
	"ENGINE":  {"elasticsearch://CREDENTIALS@host.invalid:9200/listings"},
	"STORAGE": {"s3://bucket?endpoint=http://CREDENTIALS@host.invalid"},
	"STORE": {
		"postgres://CREDENTIALS@host.invalid:5432/db",
		"etcd://CREDENTIALS@host.invalid:2379/prefix",
		"dynamodb://table?endpoint=http://CREDENTIALS@host.invalid",
		"unknown://CREDENTIALS@host.invalid",
	},
}

// TestPasswordsInURLs gives each URL setting a password with unescaped characters. The program must
// reject the setting, and must not print any part of the password.
func TestPasswordsInURLs(t *testing.T) {
	// Occupy the programs' port, so that a program exits even if it wrongly accepts the value.
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.NoError(t, err)
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())

	tested := map[setting]bool{}
	for _, dir := range documentedPrograms {
		binary := servetest.Program(t, "./"+dir)
		for _, s := range readSettings(t, dir) {
			if tested[s] || !urlSetting.MatchString(s.name+" "+s.help) {
				continue
			}
			if s.name == "AWS_ENDPOINT_URL_S3" && dir != "logs" {
				continue // most programs have no bucket
			}
			tested[s] = true
			forms := urlForms[s.name]
			if forms == nil {
				forms = []string{"http://CREDENTIALS@host.invalid"}
			}
			for _, form := range forms {
				checkPasswords(t, binary, port, s.name, form)
			}
		}
	}
}

// checkPasswords runs a program with several invalid passwords in the named setting. Each password
// contains the word "hunter", which must not appear in the output.
func checkPasswords(t *testing.T, binary, port, name, form string) {
	for _, password := range []string{
		"hunter@hunter.invalid/hunter#hunter", "1/hunter", "1?hunter", "1,hunter,hunter%zz",
	} {
		value := strings.Replace(form, "CREDENTIALS", "user.invalid:"+password, 1)
		env := append(prerequisites(name),
			"DEMO=true", "PORT="+port, "ADMIN_ADDR=off", "DATA_DIR="+t.TempDir(), name+"="+value)
		program := servetest.Process{Binary: binary, Env: env}
		result := program.Run(t)
		output := result.Stdout + result.Stderr
		if !strings.Contains(result.Stderr, name) || strings.Contains(output, "hunter") {
			t.Errorf("%s with %s=%s printed:\n%swant an error with the name and without the password",
				filepath.Base(binary), name, value, output)
		}
	}
}

// prerequisites returns the variables without which a program would not use a setting.
func prerequisites(name string) []string {
	const store = "STORE=dynamodb://table?region=us-east-1&endpoint=http://host.invalid"
	switch name {
	case "AWS_ENDPOINT_URL_STS":
		return []string{store, "AWS_WEB_IDENTITY_TOKEN_FILE=token", "AWS_ROLE_ARN=role"}
	case "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_DYNAMODB":
		// The token file does not exist, so even a program that ignores the setting sends nothing.
		return []string{
			"STORE=dynamodb://table", "STORAGE=s3://bucket",
			"AWS_WEB_IDENTITY_TOKEN_FILE=token", "AWS_ROLE_ARN=role",
		}
	case "AWS_CONTAINER_CREDENTIALS_FULL_URI":
		return []string{store}
	}
	return []string{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=key", "WEBHOOKS_PRIVATE=true"}
}
