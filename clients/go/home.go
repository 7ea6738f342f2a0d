package ql3

import (
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

// The files that libpq finds in the home folder, unless a variable names another.
var homeFiles = []struct{ parameter, variable, path string }{
	{"sslrootcert", "PGSSLROOTCERT", ".postgresql/root.crt"},
	{"sslcert", "PGSSLCERT", ".postgresql/postgresql.crt"},
	{"sslkey", "PGSSLKEY", ".postgresql/postgresql.key"},
	{"passfile", "PGPASSFILE", ".pgpass"},
	{"servicefile", "PGSERVICEFILE", ".pg_service.conf"},
}

var currentAccount = user.Current

// withAccountsFiles names the files that libpq finds without HOME. pgx would miss them, and without the root certificate
// it would accept any server.
func withAccountsFiles(settings string) string {
	if os.Getenv("HOME") != "" {
		return settings
	}
	account, err := currentAccount()
	if err != nil {
		return settings
	}
	exists := func(path string) bool {
		_, err := os.Stat(filepath.Join(account.HomeDir, path))
		return err == nil
	}
	// pgx refuses a certificate without a key, and the reverse.
	hasPair := exists(".postgresql/postgresql.crt") && exists(".postgresql/postgresql.key")
	for _, file := range homeFiles {
		needsPair := file.parameter == "sslcert" || file.parameter == "sslkey"
		if os.Getenv(file.variable) == "" && exists(file.path) && (hasPair || !needsPair) {
			settings = withDefault(settings, file.parameter, filepath.Join(account.HomeDir, file.path))
		}
	}
	return settings
}

// withDefault puts the parameter first, because a later one overrides it.
func withDefault(settings, parameter, value string) string {
	if !strings.HasPrefix(settings, "postgresql://") {
		return parameter + "='" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "' " + settings
	}
	location, query, _ := strings.Cut(settings, "?")
	pair := parameter + "=" + strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
	return strings.TrimSuffix(location+"?"+pair+"&"+query, "&")
}
