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

async function post(url, message) {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(message),
    redirect: 'manual',
    signal: AbortSignal.timeout(60_000),
  }).catch((error) => {
    throw UNREACHED.includes(error.cause?.code) ? new NotSent(error.cause.code) : error;
  });
  response.body?.cancel().catch(() => {});
  if (TEMPORARY.includes(response.status)) throw new NotSent(`HTTP ${response.status}`);
  if (REJECTED.includes(response.status)) throw new Failed(`HTTP ${response.status}`);
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
}

async function main(database, request, item, url) {
  let hasRun = false;
  try {
    await new Ql3(database).once({ request, item, action: 'restart', arguments: { url } }, () => {
      hasRun = true;
      return post(url, { request, item });
    }, { discardResult: true });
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
