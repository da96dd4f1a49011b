/** Starts each service for tests, uses its port, and stops it, as a test of any runner does. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import process from "node:process";
import * as testing from "@groundwork/std/testing";

/** What each server answers to a request without a client library. */
const EXCHANGES = {
  // A request for TLS.
  startPostgres: [Uint8Array.of(0, 0, 0, 8, 4, 210, 22, 47), /^[NS]$/],
  startRedis: ["PING\r\n", /^\+PONG/],
  startBroker: ["AMQP\0\0\x09\x01", /PLAIN/],
  // An SMTP server speaks first.
  startMail: ["", /^220 /],
};
const HTTP = ["GET / HTTP/1.1\r\nhost: localhost\r\n\r\n", /^HTTP\/1\.1 [234]/];

async function main() {
  const names = Object.keys(testing).filter((name) => /^start[A-Z]/.test(name));
  assert(names.length >= 8, names.join());
  for (const name of names) {
    const service = await testing[name]();
    await service.reset();
    const [request, expected] = EXCHANGES[name] ?? HTTP;
    const socket = connect(service.port, "127.0.0.1");
    socket.write(request);
    assert.match(String(await once(socket, "data")), expected, name);
    socket.destroy();
    await service.stop();
  }
}

// Not awaited, since this is also bundled as CommonJS.
main().catch((error) => {
  console.error(error);
  process.exit(1);
});
