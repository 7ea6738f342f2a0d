#!/usr/bin/env node
// A supervisor with node-postgres: checks the jobs of kind "job" until none can be claimed.
//
//   supervisor.js postgres://... OWNER
'use strict';
const { hostname } = require('os');
const { randomUUID } = require('crypto');
const { setTimeout: sleep } = require('timers/promises');
const { Client } = require('pg');

// Refused for the moment: nothing was done, the same call may be repeated.
const AGAIN = new Set(['55P03', '40001', '40P01', '57P01', '57P02', '57P03', '25006', '53300', '08P01']);

// Each call is one statement in autocommit: no transaction is open while a probe looks.
class Database {
  constructor(connectionString) {
    this.connectionString = connectionString;
  }

  async once(text, values) {
    if (!this.client) {
      const client = new Client({ connectionString: this.connectionString, connectionTimeoutMillis: 10_000, query_timeout: 15_000 });
      client.on('error', () => {}); // a connection that breaks while idle is noticed by the next call
      await client.connect();
      this.client = client;
    }
    return (await this.client.query(text, values)).rows;
  }

  // Repeats a call whose answer was lost, as it was: ql3 knows it by its token, and answers the same.
  async ask(text, values, patience = 30_000) {
    const end = Date.now() + patience;
    for (let pause = 100; ; pause = Math.min(2 * pause, 5000)) {
      try {
        return await this.once(text, values);
      } catch (error) {
        // A refusal of the server has a severity; what has none came from the way there.
        if ((error.severity && !AGAIN.has(error.code)) || Date.now() > end) throw error;
        await this.close();
      }
      await sleep(pause);
    }
  }

  async close() {
    const client = this.client;
    this.client = null;
    if (client) await client.end().catch(() => {});
  }
}

// Replace this probe with your own. It is right only for workers in this PID namespace (docs/5-extend/probes.md).
async function probe({ pid, host }) {
  if (!(pid > 0)) throw new Error('the job names no PID');
  if (host && host !== hostname()) throw new Error('the worker is on another host');
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (error.code === 'ESRCH') return 'not_running';
    if (error.code !== 'EPERM') throw error;
  }
  return 'running';
}

async function supervise(db, owner) {
  for (;;) {
    const token = randomUUID(); // created before the call, so that the call can be repeated
    const batch = await db.ask("SELECT id, version, source FROM ql3.ql3_claim($1, 16, '30 s', $2, '{job}')", [owner, token]);
    if (batch.length === 0) break;
    for (const { id, version, source } of batch) {
      const [verdict, note] = await probe(source).then((found) => [found, null], (error) => ['unknown', String(error)]);
      // The server applies the verdict and ends the claim. No result needs further action.
      const [{ result }] = await db.ask("SELECT ql3.ql3_settle('job', $1, $2, $3, $4, $5, '10 s', $6) AS result",
        [id, owner, token, version, verdict, note]);
      console.log(`${id}: ${result}`);
    }
  }
  // An empty claim can also mean that the source is unreadable.
  const [unreadable] = await db.ask("SELECT detail FROM ql3.ql3_observe(1, '{job}') WHERE state = 'blind'");
  if (unreadable) throw new Error(`cannot read the source: ${unreadable.detail}`);
}

const db = new Database(process.argv[2]);
supervise(db, process.argv[3]).catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
}).finally(() => db.close());
