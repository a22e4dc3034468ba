// The driver of the TypeScript client. ../README.md describes its protocol.
import { rejects } from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { HeldError, Lockkeeper, LostError } from "../../../../clients/typescript/dist/index.js";

const briefMs = 10;
const ignore = () => {};
const options = { endpoints: [process.argv[2]], graceMs: 10, ttlMs: 120_000, logger: { warn: ignore } };
const client = new Lockkeeper(options);
const { signal } = new AbortController(); // outlives all calls, like a program's signal for its shutdown

/**
 * @param {string} name
 * @returns {Promise<void>}
 */
async function round(name) {
  const common = { owner: name, signal };
  await (await client.lock(`${name}/lock`, { ...common, maxHoldMs: 3_600_000, timeoutMs: 3_600_000 })).release();
  await (await client.lockAll([`${name}/a`, `${name}/b`], common)).release();
  await (await client.semaphore(`${name}/semaphore`, { ...common, limit: 2 })).release();
  await client.once(`${name}/job`, { owner: name, gapMs: 1 }, ignore);
  await client.lead(`${name}/election`, { ...common, value: name }, ignore);
  for await (const _ of client.observe(`${name}/election`, { signal })) break;

  await rejects(client.lock(`${name}/busy`, { ...common, timeoutMs: 0 }), HeldError);
  await rejects(client.lock(`${name}/busy`, { ...common, timeoutMs: briefMs }));
  await rejects(client.lock(`${name}/busy`, { owner: name, signal: AbortSignal.timeout(briefMs) }));

  const other = new Lockkeeper(options);
  await (await other.lock(`${name}/client`, common)).release();
  await other.close();

  const hold = await client.lock(`${name}/forced`, common);
  console.log("says held");
  await once(hold.signal, "abort");
  await hold.release().catch((error) => {
    if (!(error instanceof LostError)) throw error;
  });
}

for await (const line of createInterface({ input: process.stdin })) {
  if (line === "heap") {
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    console.log(`says ${heapUsed + arrayBuffers}`);
  } else {
    await round(line);
    console.log("says done");
  }
}
