// Package testenv removes dongne's settings from the environment of a test binary. An exported
// STORE would otherwise change the results of the tests, and direct them to a real database.
//
// Import it with a blank name in a test package that starts a program, or whose code reads the
// environment, as commands and journals do.
package testenv

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// clearedVariable is set once the settings are removed. A test binary that runs as a child process
// inherits it, and therefore keeps the settings that its parent has passed.
const clearedVariable = "DONGNE_TEST_ENV_CLEARED"

// settingFamily matches the variables of AWS and libpq, the target store of a move, and the
// addresses and tokens of services.
var settingFamily = regexp.MustCompile(
	`^(AWS_|PG|NEW_)|^(AUTH|CHAT|DESK|GEO|LOGS|MARKET|PAY|PHOTOS|SEARCH)_(URL|TOKEN)$`)

// settings lists the other settings of the services, including the root module's.
var settings = strings.Fields(`
	ADMIN ADMIN_ADDR ADMIN_PASSWORD AUDIENCE AUTH_KEY AUTH_PORT BACKUP CACHE_MB CHANGE_MAX
	CHAT_SHARDS CLIENTS CLIENT_ID CLIENT_SECRET COOKIE_DOMAIN CURRENCY DATA_DIR DEBUG_ADDR DECODE_MB
	DEMO ENGINE FORMER_ISSUER GATEWAY_ID GATEWAY_URL GROUPS_CLAIM HOST INGEST_KEYS ISSUER
	JOURNAL_SKIP KEY_CACHE KINDS LEGACY_COOKIE LISTINGS_PER_DAY LOGIN_HOSTS LOGIN_URL LOGS_KEY
	LOGS_STORAGE LOG_LEVEL MAIL MESSAGES_SECRET MESSAGES_URL MESSAGE_RETENTION METRICS_KEY
	MINIAUTH_JOURNAL NAME_KEPT NODE_ID NOTIFY_AFTER NOTIFY_SOCKET OTEL_EXPORTER_OTLP_ENDPOINT
	OTEL_EXPORTER_OTLP_HEADERS PASSWORD_MIN PATIENCE PAY_SHARDS PEERS PEER_SECRET PEPPERS
	PHONE_COUNTRY PHOTOS_ENGINE PHOTOS_STORAGE PORT PROVIDERS PUBLISH_AFTER PURGE_SECRET PURGE_URL
	PUSH_CONTACT REPAIR_MAX REPLICAS REPORTS_PER_DAY RETENTION RETENTION_BYTES ROUTES SCHEDULE
	SEARCH_ENGINE SEARCH_SHARDS SEED SENDS_PER_SECOND SHARDS SIGNUP SOURCE SOURCE_ENCODING STORAGE STORE STORE_CA
	STORE_CERT STORE_KEY STRANGERS_PER_DAY SYSLOG_ADDR SYSLOG_ENCODING TLS_CERT TLS_KEY TOKEN_ALG TRUSTED_PROXIES
	UPLOADS_PER_USER UPLOAD_MB_PER_DAY USER_HEADER WEBHOOKS_PLAIN_IDS WEBHOOKS_PRIVATE
	WRITES_PER_HOUR`)

var _ = clearSettings()

func clearSettings() bool {
	if os.Getenv(clearedVariable) != "" {
		return false
	}
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if settingFamily.MatchString(name) || slices.Contains(settings, name) {
			os.Unsetenv(name)
		}
	}
	os.Setenv(clearedVariable, "yes")
	return true
}
