// @ts-nocheck: tests need no type annotations
/** The same seeded requests to the same handlers over HTTP/1.1, HTTP/2 and HTTP/3. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { Http2Client } from "../http2/client.ts";
import { http2 } from "../http2/server.ts";
import { FIELDS, makeHandler, PATHS, QUERIES } from "../testdata/handlers.ts";
import { ca, encode, quicTest, start } from "./_test_rig.ts";

const REQUESTS = 80;
/** Framing is each version's own, and only those on TCP announce HTTP/3. */
const OWN_FIELDS = new Set([
  "connection",
  "keep-alive",
  "transfer-encoding",
  "content-length",
  "date",
  "alt-svc",
]);

/** Returns a target, and a function that makes the options anew for each client. */
function makeRequest(pick) {
  const path = PATHS[pick(PATHS.length)];
  const hasBody = path === "/form" || pick(3) === 0;
  const methods = hasBody
    ? ["POST", "PUT", "PATCH", "DELETE"]
    : ["GET", "GET", "HEAD", "OPTIONS", "POST"];
  const method = methods[pick(methods.length)];
  const headers = new Headers({
    "accept": "*/*",
    "accept-encoding": "identity",
    "user-agent": "test",
  });
  for (let count = pick(5); count > 0; count--) {
    const [, name, value] = /^([^:]+):(.*)$/s.exec(FIELDS[pick(FIELDS.length)]);
    if (/^x-/i.test(name)) headers.append(name, value);
    else if (name !== "Connection") headers.set(name, value);
  }
  if (path === "/form") headers.set("content-type", "application/x-www-form-urlencoded");
  const bytes = encode(
    path === "/form" ? "a=1&b=%C3%A4+c" : "body ä ".repeat(1 + pick(3) * pick(2_000)),
  );
  const cutAt = pick(2) * pick(bytes.length);
  const body = () =>
    cutAt === 0 ? bytes : ReadableStream.from([bytes.slice(0, cutAt), bytes.slice(cutAt)]);
  const init = () => ({ method, headers, redirect: "manual", body: hasBody ? body() : null });
  return [path + QUERIES[pick(QUERIES.length)], init];
}

async function summary(response) {
  const fields = [...response.headers].filter(([name]) => !OWN_FIELDS.has(name));
  return {
    status: response.status,
    fields,
    body: Buffer.from(await response.bytes()).toString("latin1"),
  };
}

quicTest(`all three versions of HTTP answer random requests alike (seeded)`, async () => {
  using folder = temporaryFolder();
  await Deno.writeTextFile(join(folder.path, "file.txt"), "0123456789");
  // A new file's entity tag turns from weak to strong, which may happen between two requests.
  await Deno.utime(join(folder.path, "file.txt"), new Date("2024-01-01"), new Date("2024-01-01"));
  await Deno.mkdir(join(folder.path, "folder"));
  await using rig = await start(makeHandler(folder.path), { http2: http2() });
  await using second = await Http2Client.connect(rig.server.url, { tls: { caCerts: [ca] } });
  using client = Deno.createHttpClient({ caCerts: [ca], http2: false });
  for (const seed of drawSeeds([9_114])) {
    const pick = randomIntegers(seed);
    for (let sent = 0; sent < REQUESTS; sent++) {
      const [target, init] = makeRequest(pick);
      const expected = await summary(await fetch(rig.server.url + target, { ...init(), client }));
      for (const other of [second, rig.client]) {
        const message =
          `seed ${seed}, request ${sent}, ${other.constructor.name}: ${init().method} ${target}`;
        assertEquals(await summary(await other.fetch(target, init())), expected, message);
      }
    }
  }
});
