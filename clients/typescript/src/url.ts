// Reads libpq's connection strings and the URLs of application frameworks. No error contains a password.
import { IGNORED, LIBPQ, SERVER_TYPES } from "./url-table";

/** The supported keywords of libpq, with their environment variables. */
const VARIABLES = {
  host: "PGHOST",
  port: "PGPORT",
  dbname: "PGDATABASE",
  user: "PGUSER",
  password: "PGPASSWORD",
  options: "PGOPTIONS",
  application_name: "PGAPPNAME",
  connect_timeout: "PGCONNECT_TIMEOUT",
  target_session_attrs: "PGTARGETSESSIONATTRS",
  channel_binding: "PGCHANNELBINDING",
  gssencmode: "PGGSSENCMODE",
  sslmode: "PGSSLMODE",
  sslnegotiation: "PGSSLNEGOTIATION",
  sslrootcert: "PGSSLROOTCERT",
  sslcrl: "PGSSLCRL",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  sslpassword: undefined,
};

type Keyword = keyof typeof VARIABLES;
type Pair = [name: string, value: string];
export type Settings = Partial<Record<Keyword, string>>;

const KEYWORDS = Object.keys(VARIABLES) as Keyword[];
const TLS_MODES = ["require", "verify-ca", "verify-full"];
const SSL_MODES = ["disable", "allow", "prefer", ...TLS_MODES];

function normalize(name: string): string {
  return name.toLowerCase().replace(/[-_.]/g, "");
}

/** Whether this is a keyword of libpq whose value demands nothing. */
function mayDrop(key: string, value: string): boolean {
  return [...LIBPQ].some(([keyword, values]) => normalize(keyword) === key && (values === "*" || values.split(" ").filter(Boolean).includes(value)));
}

export function invalid(cause: string): TypeError {
  return new TypeError(`the connection string is not valid: ${cause}`);
}

function needsEncoding(): TypeError {
  return invalid("%, @, ? and / in a name or password need percent-encoding");
}

function decode(text = ""): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw needsEncoding();
  }
}

function pairsOfUrl(scheme: string, rest: string): Pair[] {
  if (!/^(jdbc:)?(postgres|postgresql|postgis|pgsql|psql|pg|ecto)(\+\w+)?$/i.test(scheme)) {
    throw invalid("its scheme does not name PostgreSQL");
  }
  const parts = /^(?:([^:@/]*)(?::([^@/]*))?@)?([^@/?]*)(?:\/([^@?]*))?(?:\?(.*))?$/s.exec(rest);
  if (!parts) throw needsEncoding();
  const [, user, password, authority = "", database, query = ""] = parts;
  const servers = authority.split(",").map((server) => {
    const address = /^(?:\[(.*)\]|([^:]*))(?::(\d*))?$/.exec(server);
    if (!address) throw needsEncoding();
    return { host: decode(address[1] ?? address[2]), port: address[3] };
  });
  const pairs: Pair[] = [
    ["user", decode(user)],
    ["password", decode(password)],
    ["host", servers.map((server) => server.host).join()],
    ["port", servers.map((server) => server.port).join()],
    ["dbname", decode(database)],
  ];
  for (const parameter of query.split("&").filter(Boolean)) {
    const [name = "", value = ""] = parameter.split(/=(.*)/s);
    // Dropping "schema=public?sslmode=require" would drop TLS.
    if (IGNORED.has(normalize(name)) && /[?;= ]/.test(value)) {
      throw invalid(`the value of ${name} seems to contain another parameter; separate parameters with &`);
    }
    pairs.push([name, decode(/^postgres(ql)?$/.test(scheme) ? value : value.replaceAll("+", " "))]);
  }
  return pairs;
}

function pairsOfKeywords(text: string): Pair[] {
  const pattern = /(\w+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|(?!')((?:\\.|[^\\\s])*))\s*/gsy;
  if (text.replace(pattern, "")) throw invalid("special characters need quotes in keyword=value form");
  return [...text.matchAll(pattern)].map(([, name = "", quoted, bare = ""]) => [name, (quoted ?? bare).replace(/\\(.)/gs, "$1")]);
}

/** Combines the parameters ssl, sslmode and sslaccept. */
function sslMode(pairs: Pair[]): string | undefined {
  const modes = new Set<string>();
  let isImplied = false;
  let isStrict = false;
  for (const [name, value] of pairs) {
    if (name === "sslaccept") {
      if (!["strict", "accept_invalid_certs"].includes(value)) throw invalid("sslaccept must be strict or accept_invalid_certs");
      isStrict ||= value === "strict";
    } else if (name === "ssl" && ["true", "1", ""].includes(value)) {
      isImplied = true;
    } else if (name !== "ssl" || !["false", "0"].includes(value)) {
      modes.add(value === "no-verify" ? "require" : value);
    }
  }
  const [mode] = modes;
  if (mode === undefined) return isImplied || isStrict ? "verify-full" : undefined;
  if (modes.size > 1 || !SSL_MODES.includes(mode)) throw invalid(`sslmode must be exactly one of ${SSL_MODES.join(", ")}`);
  if ((isImplied && !TLS_MODES.includes(mode)) || (isStrict && mode === "disable")) {
    throw invalid("ssl or sslaccept requires TLS, but sslmode does not");
  }
  return isStrict ? "verify-full" : mode;
}

export function parseSettings(given: string | undefined, environment: NodeJS.ProcessEnv): Settings {
  const text = typeof given === "string" ? given.trim().replace(/^(["'])(.*)\1$/s, "$2").trim() : "";
  // An unset variable must not move the dispatches to a default database.
  if (!text) throw invalid("it is missing or empty");
  const [, scheme, rest = ""] = /^([\w+:.-]+):\/\/(.*)$/s.exec(text) ?? [];
  const settings: Settings = {};
  const tls: Pair[] = [];
  for (const [name, value] of scheme ? pairsOfUrl(scheme, rest) : pairsOfKeywords(text)) {
    if (value.includes("\0")) throw invalid("it contains a NUL character");
    const key = normalize(name);
    const keyword = KEYWORDS.find((each) => normalize(each) === key);
    if (["ssl", "sslmode", "sslaccept"].includes(key)) {
      tls.push([key, value.toLowerCase()]);
    } else if (keyword) {
      settings[keyword] = value;
    } else if (key === "targetservertype") {
      settings.target_session_attrs = SERVER_TYPES.get(normalize(value));
      if (!settings.target_session_attrs) throw invalid("targetServerType must be primary, preferPrimary, secondary, preferSecondary or any");
    } else if (!IGNORED.has(key) && !mayDrop(key, value)) {
      const mayBeSecret = /password/i.test(text.slice(0, text.lastIndexOf(name))) || /\W/.test(name);
      throw invalid(mayBeSecret ? "check the parameter names, and escape special characters" : `unsupported parameter ${name}`);
    }
  }
  settings.sslmode = sslMode(tls) ?? sslMode(environment.PGSSLMODE ? [["sslmode", environment.PGSSLMODE]] : []);
  for (const keyword of KEYWORDS) {
    const variable = VARIABLES[keyword];
    settings[keyword] ||= (variable && environment[variable]) || undefined;
  }
  return settings;
}
