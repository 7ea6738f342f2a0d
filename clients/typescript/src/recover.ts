// One batch of a supervisor: claim, probe, settle, and observe if the claim is empty.
import { randomUUID } from "node:crypto";
import { checkRange, type Database } from "./database";
import { escapeNonAscii, quoteLargeIntegers } from "./encoding";
import { describe, SourceUnreadable } from "./errors";
import type { Job, Probe, RecoverOptions, Recovery } from "./types";

// The part of the lease that is left for the claim's reply and for settling.
const SETTLING_SECONDS = 30;
// Jobs that have failed before go last, because they may be slow again.
const CLAIM = {
  text: `SELECT version, pg_catalog.json_build_object('kind', kind, 'id', id, 'runId', run_id, 'status', status,
                                                      'lostAt', lost_at, 'source', coalesce(source, '{}'))
           FROM ql3.ql3_claim($1, $2, $3, $4, $5) ORDER BY failure_count, lost_at`,
  startsWork: true,
};
const SETTLE = {
  text: `SELECT result FROM ql3.ql3_settle_page($3::varchar, $4, ARRAY[$1], ARRAY[$2], ARRAY[$5::bigint], ARRAY[$6],
                                                ARRAY[$7::interval], ARRAY[$8], ARRAY[$9])`,
};
const OBSERVE = { text: "SELECT detail FROM ql3.ql3_observe(1, kinds => $1) WHERE state = 'blind'" };

async function runProbe<Source>(probe: Probe<Source>, job: Job<Source>, seconds: number): Promise<Pick<Recovery, "verdict" | "error">> {
  const controller = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const expiry = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const error = new Error(`the probe took longer than ${seconds} s`);
      // In this order, a probe that mistakes the abort for a dead worker loses the race.
      reject(error);
      controller.abort(error);
    }, 1000 * seconds);
  });
  try {
    const verdict = await Promise.race([expiry, probe(job, controller.signal)]);
    if (["running", "not_running", "unknown"].includes(verdict)) return { verdict };
    throw new TypeError("a probe must return running, not_running or unknown");
  } catch (error) {
    return { verdict: "unknown", error };
  } finally {
    clearTimeout(timer);
  }
}

function rejectOtherHost(): never {
  throw new Error("the worker is on another host");
}

export async function recover<Source>(database: Database, kind: string, probe: Probe<Source>, options: RecoverOptions): Promise<Recovery[]> {
  const { batchSize = 16, probeTimeoutSeconds = 10, recheckSeconds, owner = database.caller, hostColumn } = options;
  if (typeof kind !== "string" || kind === "dispatch") throw new TypeError("kind must name a source of jobs");
  if (typeof probe !== "function") throw new TypeError("the probe must be a function");
  if (hostColumn !== undefined && typeof hostColumn !== "string") throw new TypeError("hostColumn must name a column of the source");
  const lease = checkRange("probeTimeoutSeconds", probeTimeoutSeconds, 0.001, 300 - SETTLING_SECONDS) + SETTLING_SECONDS;
  const delay = recheckSeconds === undefined ? null : `${checkRange("recheckSeconds", recheckSeconds, 0, 300)} s`;
  const deadline = (): number => performance.now() + 1000 * SETTLING_SECONDS;
  const token = randomUUID();

  const claimed = await database.retry(CLAIM, [owner, batchSize, `${lease} s`, token, [kind]], deadline());
  if (claimed.length === 0) {
    const [unreadable] = await database.retry(OBSERVE, [[kind]], deadline());
    if (unreadable) throw new SourceUnreadable(`cannot read the source of kind ${kind}: ${unreadable[0]}`);
  }

  const probeHere: Probe<Source> = (job, signal) => {
    // Without its host, the PID of another host's worker would look dead.
    if (hostColumn !== undefined && !Object.hasOwn(job.source as object, hostColumn)) {
      throw new Error(`the source has no column ${hostColumn}, or the row is too large`);
    }
    return probe(job, signal);
  };
  const probed = claimed.map(([version, json]) => {
    const job = JSON.parse(quoteLargeIntegers(String(json))) as Job<Source>;
    const host = hostColumn === undefined ? null : String((job.source as Record<string, string | number | null>)[hostColumn] ?? "") || null;
    const isLocal = host === null || `${owner}:`.startsWith(`${host}:`);
    const probing = runProbe(isLocal ? probeHere : rejectOtherHost, job, probeTimeoutSeconds);
    return { id: job.id, version, host, due: isLocal ? delay : "0 s", probing };
  });
  // One at a time, so that transitions neither wait for each other nor take the whole pool.
  const recoveries: Recovery[] = [];
  for (const { id, version, host, due, probing } of probed) {
    const finding = await probing;
    const note = "error" in finding ? escapeNonAscii(describe(finding.error)).replaceAll("\0", "?") : null;
    const [reply] = await database.retry(SETTLE, [kind, id, owner, token, version, finding.verdict, due, note, host], deadline());
    recoveries.push({ id, ...finding, result: String(reply?.[0]) });
  }
  return recoveries;
}
