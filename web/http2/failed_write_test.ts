import { assertEquals } from "@std/assert";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { sleep } from "../../_internal/time.ts";
import { Http2Client } from "./client.ts";

const SETTINGS = [0, 0, 0, 4, 0, 0, 0, 0, 0];
/** The whole response to stream 1: the status 200. */
const RESPONSE = [0, 0, 1, 1, 5, 0, 0, 0, 1, 0x88];
/** Stream 1 was the last that the server took. */
const GOAWAY = [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0];

Deno.test("`Http2Client` reads to the end after a failed write", async () => {
  const [near, far] = streamPair();
  await using client = new Http2Client(near, "http://localhost");
  await far.write(Uint8Array.from(SETTINGS));
  const first = client.request({ path: "/", end: true }).response.then(
    ({ status }) => status,
    String,
  );
  await sleep(0);

  near.write = () => Promise.reject(new Error("EPIPE"));
  const second = client.request({ path: "/", end: true }).response.catch((error) =>
    error.unprocessed
  );
  await sleep(0);
  await far.write(Uint8Array.from([...RESPONSE, ...GOAWAY])).catch(() => {});
  assertEquals([await first, await second, await client.ready], [200, true, true]);
});
