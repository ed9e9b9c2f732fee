//go:build system

package pgwire_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
)

const selectTransport = `SELECT concat_ws(' ', coalesce(version, 'plain'),
		CASE WHEN client_serial IS NOT NULL THEN 'with certificate' END)
	FROM pg_stat_ssl WHERE pid = pg_backend_pid()`

// An environment is one test case: the query of a URL, libpq's variables, and the files in
// ~/.postgresql.
type environment struct {
	query     string
	variables string            // NAME=value, separated by spaces
	files     map[string]string // the file to copy, by its name in ~/.postgresql

	want       string // the result of selectTransport, or part of the error
	stricter   bool   // the client must fail, even if psql connects
	newerLibpq bool   // libpq 15 does not know the setting
}

// TestSameSecurityAsPsql checks that the client either connects with the same security as psql, or
// refuses to connect.
func TestSameSecurityAsPsql(t *testing.T) {
	files, other := testcert.New(t), testcert.New(t)
	server := postgrestest.StartWith(t, postgres.Config{
		TLS:      &postgres.TLS{Cert: files.ServerCert, Key: files.ServerKey},
		Settings: []string{"ssl_max_protocol_version=TLSv1.2"},
	})
	copyFile(t, files.CA, filepath.Join(server.DataDir(), "ca.pem"), 0o644)
	postgrestest.SQL(t, server, "ALTER SYSTEM SET ssl_ca_file = 'ca.pem'")
	testcheck.NoError(t, server.Restart(t.Context()))
	_, poolerPort, _ := strings.Cut(postgrestest.StartPooler(t, server).Addr(), ":")
	withoutTLS := "port=" + poolerPort
	root, wrongRoot := " PGSSLROOTCERT="+files.CA, " PGSSLROOTCERT="+other.CA

	tests := []environment{
		{want: "TLSv1.2"},
		{variables: "PGSSLMODE=disable", want: "plain"},
		{variables: "PGSSLMODE=disable", query: "sslmode=require", want: "TLSv1.2"},
		{variables: "PGSSLMODE=require", query: withoutTLS, want: "PGSSLMODE"},
		{variables: "PGSSLMODE=verify-ful", want: "PGSSLMODE"},
		{variables: "PGSSLMODE=verify-full", want: "unknown authority"},
		{variables: "PGSSLMODE=verify-full" + root, want: "TLSv1.2"},
		{variables: "PGSSLMODE=verify-full" + root, query: "host=localhost", want: "match localhost"},
		{variables: "PGSSLMODE=verify-ca" + root, query: "host=localhost", want: "TLSv1.2"},
		{variables: "PGSSLMODE=require" + wrongRoot, want: "PGSSLROOTCERT"},
		{variables: wrongRoot, query: "sslrootcert=" + files.CA, want: "TLSv1.2"},
		{variables: wrongRoot, want: "unknown authority", stricter: true}, // psql retries without TLS
		{variables: root, query: "host=localhost", want: "TLSv1.2"},
		{variables: "PGSSLROOTCERT=system", want: "unknown authority", newerLibpq: true},
		{variables: "PGSSLROOTCERT=system PGSSLMODE=require", want: "requires sslmode", newerLibpq: true},
		{variables: "PGREQUIRESSL=1", query: withoutTLS, want: "PGREQUIRESSL"},
		{query: "sslmode=disable&ssl=true", want: "TLSv1.2"},
		{query: "ssl=true&" + withoutTLS, want: "does not support TLS"},
		{variables: "PGCHANNELBINDING=require", want: "TLSv1.2"},
		{variables: "PGCHANNELBINDING=require PGSSLMODE=disable", want: "PGCHANNELBINDING"},
		{variables: "PGSSLMINPROTOCOLVERSION=TLSv1.3 PGSSLMODE=require", want: "PGSSLMINPROTOCOLVERSION"},
		{variables: "PGSSLCERT=" + files.ClientCert + " PGSSLKEY=" + files.ClientKey,
			want: "TLSv1.2 with certificate"},
		{variables: "PGPASSWORD=wrong", want: "password authentication failed"},
		{variables: "PGPASSWORD=wrong", query: "password=" + server.Password, want: "TLSv1.2"},
		{variables: "PGGSSENCMODE=require", want: "PGGSSENCMODE"},
		{variables: "PGSERVICE=absent", want: "PGSERVICE"},
		{variables: "PGREQUIREAUTH=md5", want: "PGREQUIREAUTH", newerLibpq: true},
		{variables: "PGSSLCERTMODE=require", want: "PGSSLCERTMODE", newerLibpq: true},
		{variables: "PGSSLNEGOTIATION=direct", want: "PGSSLNEGOTIATION", newerLibpq: true},
		{variables: "PGREQUIREPEER=nobody", want: "PGREQUIREPEER", stricter: true},
		{variables: "PGSSLCRL=revoked.pem", want: "PGSSLCRL", stricter: true},
		{variables: "PGSSLCRLDIR=revoked", want: "PGSSLCRLDIR", stricter: true},
		{files: map[string]string{"root.crt": files.CA}, query: "sslmode=verify-full", want: "TLSv1.2"},
		{files: map[string]string{"root.crt": other.CA}, query: "sslmode=require", want: "root.crt"},
		{files: map[string]string{"root.crl": files.CA}, want: "root.crl", stricter: true},
		{files: map[string]string{"postgresql.crt": files.ClientCert, "postgresql.key": files.ClientKey},
			want: "TLSv1.2 with certificate"},
		{query: "keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=3&sslsni=0&" +
			"gssencmode=disable&client_encoding=UTF8&tcp_user_timeout=9000&sslcompression=0", want: "TLSv1.2"},
	}
	run := func(t *testing.T, bin string, isCurrent bool) {
		for _, e := range tests {
			if isCurrent || !e.newerLibpq {
				e.compare(t, filepath.Join(bin, "psql"), server)
			}
		}
	}
	t.Run("Debian", func(t *testing.T) {
		bin, err := postgres.Find()
		testcheck.NoError(t, err)
		run(t, bin, false)
	})
	t.Run("Current", func(t *testing.T) { run(t, postgrestest.CurrentBin(t), true) })
}

// compare connects with the client and with psql.
func (e environment) compare(t *testing.T, psql string, server *postgres.Server) {
	home := t.TempDir()
	for name, source := range e.files {
		copyFile(t, source, filepath.Join(home, ".postgresql", name), 0o600)
	}
	env := map[string]string{"HOME": home, "PGPASSWORD": server.Password}
	for _, variable := range strings.Fields(e.variables) {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	url := "postgres://dongne@" + server.Addr() + "/dongne?" + e.query

	cmd := exec.CommandContext(t.Context(), psql, "-XAtw", "--dbname", url, "--command", selectTransport)
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	output, psqlErr := cmd.CombinedOutput()
	psqlResult := strings.TrimSpace(string(output))

	var clientResult string
	_, err := pgwire.ParseURL(url, env)
	if err == nil {
		clientResult = queryWith(t, url, env, selectTransport)
	}
	if strings.HasPrefix(clientResult, "rejected: ") {
		err = errors.New(clientResult)
	}
	matchesPsql := clientResult == e.want && clientResult == psqlResult
	mayFail := psqlErr != nil || e.stricter
	switch {
	case err == nil && (e.stricter || !matchesPsql):
		t.Errorf("%+v: the client connected with %q, want %q; psql: %s", e, clientResult, e.want, psqlResult)
	case err != nil && (!mayFail || !strings.Contains(err.Error(), e.want)):
		t.Errorf("%+v: the client failed with %v, want %q; psql: %s", e, err, e.want, psqlResult)
	}
}

func copyFile(t *testing.T, from, to string, mode os.FileMode) {
	data, err := os.ReadFile(from)
	testcheck.NoError(t, err)
	testcheck.NoError(t, os.MkdirAll(filepath.Dir(to), 0o700))
	testcheck.NoError(t, os.WriteFile(to, data, mode))
}
