#!/usr/bin/env node
// Posts to URL at most once for this item of this request, with the once() of clients/typescript.
//
//   dispatch.js postgres://... REQUEST ITEM URL        exit codes as those of `ql3 dispatch`
'use strict';
const { Failed, NotSent, OnceError, Ql3 } = require('ql3-client');

const EXITS = { failed: 10, done_before: 10, busy: 11, conflict: 13, halted: 14, unknown: 15, not_sent: 16 };
// See docs/4-at-most-once/dispatch.md#choosing-the-outcome.
const UNREACHED = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'UND_ERR_CONNECT_TIMEOUT'];
const TEMPORARY = [401, 403, 429];
const REJECTED = [400, 402, 404, 405, 413, 415, 422];

// Sends one request at most once, and resolves with whether this call sent it. A second request needs its own key.
async function post(ql3, key, url, message, options = {}) {
  let hasRun = false;
  await ql3.once(key, async (signal) => {
    hasRun = true;
    const timeout = AbortSignal.timeout(20_000);
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(message),
      redirect: 'manual',
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    }).catch((error) => {
      if (timeout.aborted) throw new Error('no response within 20 s');
      throw UNREACHED.includes(error.cause?.code) ? new NotSent(error.cause.code) : error;
    });
    response.body?.cancel().catch(() => {});
    if (TEMPORARY.includes(response.status)) throw new NotSent(`HTTP ${response.status}`);
    if (REJECTED.includes(response.status)) throw new Failed(`HTTP ${response.status}`);
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
  }, { ...options, discardResult: true });
  return hasRun;
}

async function main(database, request, item, url) {
  try {
    const hasRun = await post(new Ql3(database), { request, item, action: 'restart', arguments: { url } }, url, { request, item });
    console.log(hasRun ? 'done' : 'done_before');
    process.exitCode = hasRun ? 0 : 12;
  } catch (error) {
    if (!(error instanceof OnceError)) throw error;
    console.log(error.status, error.message);
    process.exitCode = EXITS[error.status];
  }
}

module.exports = { post };
if (require.main === module) main(...process.argv.slice(2));
