//go:build system

package pgwire_test

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// hba is the server's pg_hba.conf. It gives each role its own way to log in.
const hba = `local all all scram-sha-256
hostssl all secure 127.0.0.1/32 scram-sha-256
hostnossl all plain 127.0.0.1/32 scram-sha-256
hostssl all certified 127.0.0.1/32 scram-sha-256 clientcert=verify-ca
host all old 127.0.0.1/32 md5
host all clear 127.0.0.1/32 password
host all postgres,dongne,korean,wide 127.0.0.1/32 scram-sha-256
`

// query runs a statement on a new connection, and returns the text that it selects. If the login is
// rejected, query returns "rejected: " followed by the error. It retries after other errors.
func query(t *testing.T, url, sql string) string {
	t.Helper()
	return queryWith(t, url, map[string]string{"HOME": t.TempDir()}, sql)
}

// queryWith is query with libpq's variables.
func queryWith(t *testing.T, url string, env map[string]string, sql string) (result string) {
	t.Helper()
	config, err := pgwire.ParseURL(url, env)
	testcheck.NoError(t, err)
	pool := pgwire.NewPool(config)
	defer pool.CloseIdle()
	testwait.Eventually(t, "a result from "+url, func() bool {
		results, err := pool.Run(t.Context(), pgwire.SQL(sql))
		switch {
		case err == nil:
			result = string(results[0].First().Bytes(0))
		case errors.Is(err, pgwire.ErrRejected):
			result = "rejected: " + err.Error()
		default:
			t.Log(err)
		}
		return result != ""
	})
	return result
}

func TestOnRealServer(t *testing.T) {
	files := testcert.New(t)
	server := postgrestest.StartWith(t, postgres.Config{
		TLS:      &postgres.TLS{Cert: files.ServerCert, Key: files.ServerKey},
		Settings: []string{"unix_socket_directories=."}, // the data directory
	})
	ca, err := os.ReadFile(files.CA)
	testcheck.NoError(t, err)
	testcheck.NoError(t, os.WriteFile(filepath.Join(server.DataDir(), "ca.pem"), ca, 0o644))
	testcheck.NoError(t, os.WriteFile(filepath.Join(server.DataDir(), "pg_hba.conf"), []byte(hba), 0o644))
	// The password of korean is not ASCII, but normalizing does not change it. The password of wide
	// is a full-width A, which the server normalizes to a plain A.
	statements := []string{"ALTER SYSTEM SET ssl_ca_file = 'ca.pem'",
		`CREATE ROLE korean LOGIN PASSWORD U&'\BE44\BC00\00E9'`, `CREATE ROLE wide LOGIN PASSWORD U&'\FF21'`}
	for _, role := range []string{"secure", "plain", "certified", "clear", "old"} {
		if role == "old" {
			statements = append(statements, "SET password_encryption = md5")
		}
		statements = append(statements, fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", role, server.Password))
	}
	postgrestest.SQL(t, server, statements...)
	testcheck.NoError(t, server.Restart(t.Context()))

	t.Run("LogIn", func(t *testing.T) { testLogIn(t, server, files) })
	t.Run("Transaction", func(t *testing.T) { testTransaction(t, server) })
	t.Run("Options", func(t *testing.T) { testOptions(t, server) })
	t.Run("ReadOnlyPeriod", func(t *testing.T) { testReadOnlyPeriod(t, server) })
}

func testLogIn(t *testing.T, server *postgres.Server, files testcert.Certificates) {
	other := testcert.New(t)
	root, wrongRoot := "&sslrootcert="+files.CA, "&sslrootcert="+other.CA
	const transport = `SELECT CASE WHEN ssl THEN 'encrypted' ELSE 'plain text' END
		FROM pg_stat_ssl WHERE pid = pg_backend_pid()`
	// Each case has the parameters of the URL, and then the expected result. That is either the
	// result of the query above, or a part of the error.
	for _, test := range [][2]string{
		{"", "encrypted"},
		{"sslmode=disable", "plain text"},
		{"sslmode=disable&user=secure", "no pg_hba.conf entry"},
		{"sslmode=allow&user=secure", "encrypted"},
		{"sslmode=prefer&user=plain", "no pg_hba.conf entry"},
		{"sslmode=prefer" + wrongRoot, "unknown authority"},
		{"sslmode=prefer&user=secure&password=wrong", "password authentication failed"},
		{"sslmode=require", "encrypted"},
		{"sslmode=require&user=plain", "no pg_hba.conf entry"},
		{"sslmode=require" + wrongRoot, "unknown authority"},
		{"sslmode=verify-ca&host=localhost" + root, "encrypted"},
		{"sslmode=verify-ca" + wrongRoot, "unknown authority"},
		{"sslmode=verify-full" + root, "encrypted"},
		{"sslmode=verify-full&host=localhost" + root, "wanted to match localhost"},
		{"sslmode=verify-full", "unknown authority"},
		{wrongRoot, "unknown authority"},
		{"sslmode=verify-full&host=" + url.PathEscape(server.DataDir()), "plain text"},
		{"channel_binding=require", "encrypted"},
		{"channel_binding=disable", "encrypted"},
		{"channel_binding=require&sslmode=disable", "channel_binding is require"},
		{"user=certified&sslcert=" + files.ClientCert + "&sslkey=" + files.ClientKey + root, "encrypted"},
		{"user=certified&sslcert=" + other.ClientCert + "&sslkey=" + other.ClientKey + root, "tls: "},
		{"user=certified" + root, "requires a valid client certificate"},
		{"user=old", "encrypted"},
		{"user=clear" + root, "encrypted"},
		{"user=clear&sslmode=require", "requests the password in clear text"},
		{"user=korean&password=비밀é", "encrypted"},
		{"user=wide&password=Ａ", "normalization form KC"},
		{"user=wide&password=A", "encrypted"},
	} {
		if got := query(t, server.URL()+"?"+test[0], transport); !strings.Contains(got, test[1]) {
			t.Errorf("%s: %s, want %s", test[0], got, test[1])
		}
	}
	withoutTLS := postgrestest.StartPooler(t, server).URL()
	if got := query(t, withoutTLS+"?sslmode=require", transport); !strings.Contains(got, "does not support TLS") {
		t.Errorf("sslmode=require on a server without TLS: %s, want a rejection", got)
	}
}

func testTransaction(t *testing.T, server *postgres.Server) {
	const settings = `SELECT concat_ws(' ', current_setting('application_name'),
		current_setting('transaction_isolation'), current_setting('synchronous_commit'))`
	for configured, want := range map[string]string{"off": "on", "local": "local", "remote_apply": "remote_apply"} {
		postgrestest.SQL(t, server, "ALTER ROLE dongne SET synchronous_commit = "+configured,
			"ALTER ROLE dongne SET default_transaction_isolation = serializable")
		if got := query(t, server.URL()+"?application_name=pay", settings); got != "pay read committed "+want {
			t.Errorf("with synchronous_commit=%s, a transaction has %q, want read committed and %s",
				configured, got, want)
		}
	}
}

func testOptions(t *testing.T, server *postgres.Server) {
	direct, pooled := server.URL()+"?options=", postgrestest.StartPooler(t, server).URL()+"?options="
	for url, want := range map[string]string{
		direct + "-c%20search_path%3Dacme": "acme",
		direct + "-cserch_path%3Dacme":     "unrecognized configuration parameter",
		direct + "-cwork_mem%3Dmuch":       "invalid value",
		direct + "-cport%3D1":              "cannot be changed",
		direct + "acme":                    "invalid command-line argument",
		pooled + "-csearch_path%3Dacme":    "unsupported startup parameter",
	} {
		if got := query(t, url, "SELECT current_setting('search_path')"); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", url, got, want)
		}
	}
}

func testReadOnlyPeriod(t *testing.T, server *postgres.Server) {
	config, err := pgwire.ParseURL(server.URL(), nil)
	testcheck.NoError(t, err)
	pool := pgwire.NewPool(config)
	defer pool.CloseIdle()
	read, write := pgwire.SQL("SELECT 1"), pgwire.SQL("CREATE TABLE written ()")

	postgrestest.SQL(t, server, "ALTER DATABASE dongne SET default_transaction_read_only = on")
	if _, err := pool.Run(t.Context(), write); pgwire.CodeOf(err) != pgwire.ReadOnlyTransaction {
		t.Fatalf("a write to a read-only database: %v, want SQLSTATE 25006", err)
	}
	_, err = pool.Run(t.Context(), read) // leaves a read-only session in the pool
	testcheck.NoError(t, err)

	_, err = server.SQL(t.Context(), "postgres", "ALTER DATABASE dongne RESET default_transaction_read_only")
	testcheck.NoError(t, err)
	if _, err := pool.Run(t.Context(), write); err != nil {
		t.Errorf("the first write after the read-only period: %v, want no error", err)
	}
}
