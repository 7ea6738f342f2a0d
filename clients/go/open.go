package ql3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Open is [pgxpool.New] for a DATABASE_URL that may be written for Rails, Ecto, Prisma, SQLAlchemy, node-postgres or JDBC.
// It never weakens TLS, and its errors never contain the URL. The caller closes the pool.
func Open(ctx context.Context, databaseURL string) (*pgxpool.Pool, error) {
	translated, err := translateURL(databaseURL)
	if err != nil {
		return nil, fmt.Errorf("ql3: the connection string is not valid: %w", err)
	}
	config, err := pgxpool.ParseConfig(withAccountsFiles(translated))
	if err != nil { // pgx quotes the input, and hides passwords only on a best-effort basis
		return nil, errors.New("ql3: the connection string is not valid: check the port, parameter values and certificate files; " +
			"special characters need percent-encoding")
	}
	// pgx would send a misspelled sslmode to the server as a setting, and authenticate without the intended TLS first.
	for name := range config.ConnConfig.RuntimeParams {
		if strings.HasPrefix(strings.ToLower(name), "ssl") || slices.Contains(securityParameters, parameterKey(name)) {
			return nil, fmt.Errorf("ql3: the connection string is not valid: unknown parameter %q", name)
		}
	}
	return pgxpool.NewWithConfig(ctx, config)
}

var (
	urlParts  = regexp.MustCompile(`(?s)^([\w+:.-]+)://([^?]*)\??(.*)$`)
	urlScheme = regexp.MustCompile(`(?i)^(jdbc:)?(postgres|postgresql|postgis|pgsql|psql|pg|ecto)(\+\w+)?$`)
	sslModes  = []string{"disable", "allow", "prefer", "require", "verify-ca", "verify-full"}

	// pgx knows these only in some versions.
	securityParameters = []string{"requiressl", "requireauth", "channelbinding"}

	// Other drivers accept these in a value, and pgx, like libpq, does not.
	valueEscaper = strings.NewReplacer("=", "%3D", " ", "%20", "@", "%40")

	renamedParameters = map[string]string{"applicationname": "application_name", "connecttimeout": "connect_timeout"}

	// These configure another framework's pool or driver. None selects the server, the role or TLS.
	ignoredParameters = strings.Fields(parameterKey(`
		schema pgbouncer connection_limit pool_timeout socket_timeout statement_cache_size max_connection_lifetime
		max_idle_connection_lifetime pool encoding timeout checkout_timeout idle_timeout reaping_frequency prepared_statements
		advisory_locks statement_limit schema_search_path min_messages reconnect max_connections min_connections pool_size
		pool_count queue_target queue_interval idle_interval prepare prepared_statement_cache_size prepare_threshold
		async_fallback command_timeout max_overflow pool_recycle pool_pre_ping conn_max_age conn_health_checks query_timeout
		uselibpqcompat connectionTimeoutMillis idleTimeoutMillis currentSchema loginTimeout tcpKeepAlive reWriteBatchedInserts
		stringtype defaultRowFetchSize preferQueryMode serverVersion charset`))
)

func parameterKey(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "") }

func translateURL(text string) (string, error) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if len(text) >= 2 && (text[0] == '"' || text[0] == '\'') && text[len(text)-1] == text[0] {
		text = strings.TrimSpace(text[1 : len(text)-1])
	}
	if text == "" { // An unset variable must not select some default database.
		return "", errors.New("it is empty")
	}
	parts := urlParts.FindStringSubmatch(text)
	if parts == nil {
		return text, nil
	}
	scheme, location, query := parts[1], parts[2], parts[3]
	if !urlScheme.MatchString(scheme) {
		return "", errors.New("its scheme does not name PostgreSQL")
	}
	authority, path, _ := strings.Cut(location, "/")
	// pgx silently drops a pair that does not parse, and everything after #. That could be sslmode.
	if _, err := url.ParseQuery(query); err != nil || strings.Contains(path, "@") || strings.Contains(text, "#") {
		return "", errors.New("special characters in a name or password need percent-encoding")
	}
	// pgx ends the password at the first @, and would look up the rest of it as a host.
	location = strings.Replace(location, "@", "%40", max(0, strings.Count(authority, "@")-1))
	query, err := translateQuery(query, scheme == "postgres" || scheme == "postgresql")
	return strings.TrimSuffix("postgresql://"+location+"?"+query, "?"), err
}

func translateQuery(query string, isLibpq bool) (string, error) {
	var kept []string
	tls := tlsSettings{isLibpq: isLibpq}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		switch key := parameterKey(name); {
		case pair == "":
		case key == "ssl" || key == "sslmode" || key == "sslaccept":
			if err := tls.read(key, strings.ToLower(value)); err != nil {
				return "", err
			}
		case !slices.Contains(ignoredParameters, key):
			// libpq keeps a +, but no setting's name begins with one.
			if !isLibpq || key == "options" && strings.HasPrefix(value, "-c+") {
				value = strings.ReplaceAll(value, "+", "%20")
			}
			kept = append(kept, cmp.Or(renamedParameters[key], name)+"="+valueEscaper.Replace(value))
		case strings.ContainsAny(value, "?= "): // Dropping "schema=public?sslmode=require" would drop TLS.
			return "", fmt.Errorf("the value of %s seems to contain another parameter; separate parameters with &", name)
		}
	}
	mode, err := tls.sslmode()
	if mode != "" {
		kept = append(kept, "sslmode="+mode)
	}
	return strings.Join(kept, "&"), err
}

// tlsSettings combines the parameters ssl, sslmode and sslaccept.
type tlsSettings struct {
	isLibpq, strict bool
	mode, implied   string
}

func (t *tlsSettings) read(name, value string) error {
	if value == "no-verify" {
		value = "require"
	}
	switch {
	case name == "sslaccept":
		if value != "strict" && value != "accept_invalid_certs" {
			return errors.New("sslaccept must be strict or accept_invalid_certs")
		}
		t.strict = t.strict || value == "strict"
	case name == "ssl" && value == "true" && t.isLibpq:
		t.implied = cmp.Or(t.implied, "require")
	case name == "ssl" && (value == "true" || value == "1" || value == ""):
		t.implied = "verify-full"
	case name == "ssl" && (value == "false" || value == "0"):
	case !slices.Contains(sslModes, value) || t.mode != "" && t.mode != value:
		return fmt.Errorf("sslmode must be exactly one of %s", strings.Join(sslModes, ", "))
	default:
		t.mode = value
	}
	return nil
}

func (t *tlsSettings) sslmode() (string, error) {
	optional := t.mode == "disable" || t.mode == "allow" || t.mode == "prefer"
	if t.implied != "" && optional || t.strict && t.mode == "disable" {
		return "", errors.New("ssl or sslaccept requires TLS, but sslmode does not")
	}
	if t.strict {
		return "verify-full", nil
	}
	return cmp.Or(t.mode, t.implied), nil
}
