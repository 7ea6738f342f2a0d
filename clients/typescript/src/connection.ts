// Opens connections as libpq does: node-postgres has neither lists of hosts nor sslmode=prefer.
import { existsSync, readFileSync } from "node:fs";
import { Socket } from "node:net";
import { userInfo } from "node:os";
import type { ConnectionOptions } from "node:tls";
import { Client, type ClientConfig, DatabaseError } from "pg";
import { invalid, type Settings } from "./url";

/** In PostgreSQL's text format. */
export type Row = (string | null)[];

export const REPLY_TIMEOUT_MS = 10_000;
// Warnings of a commit that the standbys have not confirmed, or of a server that is stopping. A failover may undo the reply.
const UNCONFIRMED_COMMIT = ["01000", "57P01", "57P02"];
// Replaces the parsers that the application has registered with pg.
const AS_TEXT = { getTypeParser: () => (text: string) => text };

export class Connection {
  readonly socket = new Socket();
  readonly #client: Client;
  #warning: string | undefined;

  constructor(config: ClientConfig) {
    this.#client = new Client({ ...config, stream: () => this.socket, types: AS_TEXT });
    this.#client.on("error", () => this.socket.destroy());
    this.#client.on("notice", ({ code = "", message }) => {
      if (UNCONFIRMED_COMMIT.includes(code)) this.#warning = message;
    });
  }

  async open(): Promise<void> {
    await this.#client.connect();
  }

  async query(text: string, values: unknown[], timeoutMs: number): Promise<Row[]> {
    const timer = setTimeout(() => this.socket.destroy(new Error("the database did not reply in time")), timeoutMs);
    this.#warning = undefined;
    try {
      return (await this.#client.query<Row>({ text, values, rowMode: "array" })).rows;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Throws if the last statement's commit may not last. */
  requireConfirmed(): void {
    if (this.#warning !== undefined) throw new Error(this.#warning);
  }

  /** Does not wait for a server that may be gone. */
  close(): void {
    this.#client.end().catch(() => undefined);
    this.socket.unref();
    setTimeout(() => this.socket.destroy(), 1000).unref();
  }
}

/** Without HOME, libpq uses the account's folder. A container's user may have no account. */
function home(): string {
  try {
    return process.env.HOME || userInfo().homedir;
  } catch {
    return "";
  }
}

function readTlsFile(given: string | undefined, defaultName: string): Buffer | undefined {
  const path = given ?? `${home()}/.postgresql/${defaultName}`;
  return given || existsSync(path) ? readFileSync(path) : undefined;
}

/** The TLS settings to try, in order. */
function tlsChoices(settings: Settings, host?: string): (ConnectionOptions | false)[] {
  const usesSystemRoots = settings.sslrootcert === "system";
  // pg cannot insist on channel binding, so the certificate must identify the server instead.
  const mustVerify = usesSystemRoots || settings.channel_binding === "require";
  const mode = mustVerify ? "verify-full" : (settings.sslmode ?? "prefer");
  if (settings.sslnegotiation === "direct" && ["disable", "allow", "prefer"].includes(mode)) {
    throw invalid("sslnegotiation=direct requires sslmode=require or stronger");
  }
  if (mode === "disable") return [false];
  const ca = usesSystemRoots ? undefined : readTlsFile(settings.sslrootcert, "root.crt");
  const tls: ConnectionOptions = {
    host, // Without it, older versions of pg check an IP address's certificate against the name localhost.
    ca,
    crl: readTlsFile(settings.sslcrl, "root.crl"),
    cert: readTlsFile(settings.sslcert, "postgresql.crt"),
    key: readTlsFile(settings.sslkey, "postgresql.key"),
    passphrase: settings.sslpassword,
    rejectUnauthorized: mode.startsWith("verify") || ca !== undefined,
  };
  // Anyone can get a certificate from a public authority, so only a given one makes the host name optional.
  if (ca && mode !== "verify-full") tls.checkServerIdentity = () => undefined;
  if (mode === "allow") return [false, tls];
  return mode === "prefer" ? [tls, false] : [tls];
}

function serversOf(settings: Settings): { host: string; port: number }[] {
  const hosts = (settings.host ?? "").split(",");
  const ports = (settings.port ?? "").split(",");
  if (ports.length > 1 && ports.length !== hosts.length) throw invalid("the numbers of hosts and ports differ");
  return hosts.map((host, index) => {
    const port = Number((ports[index] ?? ports[0]) || 5432);
    if (!Number.isInteger(port) || port < 1 || port > 65535) throw invalid("a port must be a number from 1 to 65535");
    const hasSocket = (directory: string): boolean => existsSync(`${directory}/.s.PGSQL.${port}`);
    return { host: host || (hasSocket("/var/run/postgresql") ? "/var/run/postgresql" : "localhost"), port };
  });
}

/** Checks the settings, and returns a function that connects to the first writable server. */
export function connector(settings: Settings): () => Promise<Connection> {
  if (settings.gssencmode === "require") throw invalid("GSSAPI encryption is not supported");
  const servers = serversOf(settings);
  const user = settings.user ?? userInfo().username;
  const shared = {
    user,
    password: settings.password,
    database: settings.dbname ?? user,
    options: settings.options,
    application_name: settings.application_name,
    enableChannelBinding: settings.channel_binding === "require",
    connectionTimeoutMillis: 1000 * Number(settings.connect_timeout) || REPLY_TIMEOUT_MS,
  };
  tlsChoices(settings);

  return async () => {
    let failure: unknown;
    for (const server of [...servers]) {
      // The files are read again, because certificates are rotated.
      for (const ssl of server.host.startsWith("/") ? [false] : tlsChoices(settings, server.host)) {
        const connection = new Connection({ ...shared, ...server, ssl });
        try {
          await connection.open();
          if (servers.length === 1) return connection;
          const [row] = await connection.query("SHOW transaction_read_only", [], REPLY_TIMEOUT_MS);
          if (row?.[0] !== "off") throw new Error(`the server at ${server.host} is read-only`);
          // Later connections need not wait for a host that is down.
          servers.unshift(...servers.splice(servers.indexOf(server), 1));
          return connection;
        } catch (error) {
          // A server that demands TLS rejects the fallback with 28000, which must not hide a connection limit.
          const hidesCause = sqlstateOf(error) === "28000" && sqlstateOf(failure) !== undefined;
          if (!hidesCause) failure = error;
          const hasReplied = connection.socket.bytesRead > 0;
          connection.socket.destroy();
          if (!hasReplied) break;
        }
      }
    }
    throw failure;
  };
}

/** Undefined unless the server or a pooler sent the error. */
export function sqlstateOf(error: unknown): string | undefined {
  return error instanceof DatabaseError ? error.code : undefined;
}
