// Runs every test of postgres.js, also after a failure, and redirects the ports that the tests name.
import { once } from "node:events";
import { createServer, Socket } from "node:net";
import process from "node:process";
import { setTimeout } from "node:timers/promises";

const probe = createServer().listen(0, "127.0.0.1");
await once(probe, "listening");
const closed = probe.address().port;
probe.close();
const ports = { 5432: process.env.PGPORT, 5433: process.env.SECOND_PORT, 1: closed, 33333: closed };
const { connect } = Socket.prototype;
Socket.prototype.connect = function (port, ...rest) {
  return connect.call(this, Number(ports[port]) || port, ...rest);
};

const tests = [];

export function t(name, ...rest) {
  if (tests.push({ name, run: rest.at(-1), seconds: rest[0].timeout ?? t.timeout }) === 1) {
    queueMicrotask(runAll);
  }
}
t.timeout = 5;
export { t as nt, t as ot };

async function runAll() {
  let passed = 0;
  for (const { name, run, seconds } of tests) {
    const late = setTimeout(seconds * 1000, ["a result", "a timeout"]);
    try {
      const [expected, actual] = await Promise.all(await Promise.race([run(), late]));
      if (expected !== actual) throw new Error(`expected ${expected}, got ${actual}`);
      passed++;
    } catch (error) {
      console.log(`failed: ${name} (${error.message ?? error})`);
    }
  }
  console.log(`${passed} of ${tests.length} pass`);
  process.exit();
}
