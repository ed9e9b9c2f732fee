package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
)

// example searches a page in docs/ for the first code block that contains the given text, and
// returns the block's code.
func (c *cluster) example(page, text string) string {
	c.Helper()
	content, err := os.ReadFile(moduleDir + "/docs/" + page)
	testcheck.NoError(c, err)
	for i, block := range strings.Split(string(content), "```") {
		// Splitting at the fences puts the code blocks at the odd indexes.
		if i%2 == 1 && strings.Contains(block, text) {
			_, code, _ := strings.Cut(block, "\n") // the first line names the language
			return code
		}
	}
	c.Fatalf("docs/%s has no example with %q", page, text)
	return ""
}

// kustomization returns the kustomization.yaml from the docs, changed to use the given overlay
// instead of the base.
func (c *cluster) kustomization(overlay string) string {
	example := c.example("operate-containers.md", "resources:")
	return strings.Replace(example, "kubernetes/base", "kubernetes/"+overlay, 1)
}

// createSecret creates the namespace and the Secret as the docs do.
func (c *cluster) createSecret() {
	shell(c.T, c.example("operate-containers.md", "create secret"))
}

// startPostgres starts a database with TLS, and adds the database's URL and CA certificate to the
// Secret as the docs do.
func (c *cluster) startPostgres() {
	certificates := testcert.New(c)
	tls := &postgres.TLS{Cert: certificates.ServerCert, Key: certificates.ServerKey}
	server := postgrestest.StartWith(c, postgres.Config{Dir: stateDir, TLS: tls})
	c.expose("postgres", 5432, server.Addr())
	// The certificate is for 127.0.0.1, so verify-full would reject it.
	store := fmt.Sprintf("postgres://dongne:%s@postgres/dongne?sslmode=verify-ca"+
		"&sslrootcert=/etc/dongne/postgres-ca.pem", server.Password)
	shell(c.T, fmt.Sprintf("cd %s; cp %s ca.crt; STORE='%s'\n%s", stateDir, certificates.CA, store,
		c.example("operate-containers.md", "patch secret")))
}

// rootPassword returns the administrator's password from the Secret.
func (c *cluster) rootPassword() string {
	var seed []struct{ Password string }
	testcheck.NoError(c, json.Unmarshal(get[corev1.Secret](c, "dongne").Data["SEED"], &seed))
	return seed[0].Password
}
