#!/usr/bin/env node
// A supervisor with the recover() of clients/typescript: checks the jobs of kind "job" until none can be claimed.
//
//   supervisor.js postgres://... NAME
//
// Run one on every host that has workers.
'use strict';
const { hostname } = require('os');
const { Ql3 } = require('ql3-client');

// Replace this probe with your own. It is right only for workers in this PID namespace (docs/5-extend/probes.md).
async function probe({ pid }) {
  if (!Number.isInteger(pid) || pid <= 0) throw new Error('the job names no PID');
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (error.code === 'ESRCH') return 'not_running';
    if (error.code !== 'EPERM') throw error;
  }
  return 'running';
}

async function supervise(database, name) {
  const ql3 = new Ql3(database);
  // hostColumn leaves each job to the supervisor of its host.
  const options = { owner: `${hostname()}:${name}`, hostColumn: 'host', recheckSeconds: 10 };
  for (;;) {
    // It claims, probes and settles. If the claim is empty and the source is unreadable, it throws.
    const batch = await ql3.recover('job', (job) => probe(job.source), options);
    if (batch.length === 0) break;
    for (const { id, result } of batch) console.log(`${id}: ${result}`);
  }
}

supervise(...process.argv.slice(2)).catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
