import { assertEquals } from "@std/assert";
import { createSocket } from "node:dgram";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { dnsResolver } from "./mod.ts";

const A = 1;
const SRV = 33;
const srv = (
  priority: number,
  weight: number,
  port: number,
) => [0, priority, 0, weight, 0, port, 1, 97, 0];
const RECORDS: Record<number, number[][]> = {
  [A]: [[127, 0, 0, 1], [127, 0, 0, 2]],
  [SRV]: [srv(1, 5, 81), srv(1, 0, 82), srv(2, 9, 83)],
};

/** The response to a query: RFC 1035, section 4.1. */
function respond(query: Uint8Array): Uint8Array {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const type = question.at(-3)!;
  const records = (RECORDS[type] ?? []).map((
    data,
  ) => [0xc0, 12, 0, type, 0, 1, 0, 0, 0, 9, 0, data.length, ...data]);
  const header = [query[0]!, query[1]!, 0x85, 0x80, 0, 1, 0, records.length, 0, 0, 0, 0];
  return new Uint8Array([...header, ...question, ...records.flat()]);
}

ifAllowed.test("dnsResolver() reads A records, and the SRV records of the lowest priority", async () => {
  const socket = createSocket(
    "udp4",
    (query, { port, address }) => socket.send(respond(query), port, address),
  );
  await new Promise<void>((resolve) => socket.bind(0, "127.0.0.1", resolve));
  const nameServer = { ipAddr: "127.0.0.1", port: socket.address().port };
  const { signal } = new AbortController();
  try {
    assertEquals(await dnsResolver("arith.test.", { port: 80, nameServer }).resolve(signal), [{
      url: "tcp://127.0.0.1:80",
    }, { url: "tcp://127.0.0.2:80" }]);
    assertEquals(await dnsResolver("arith.test.", { type: "SRV", nameServer }).resolve(signal), [{
      url: "tcp://a:81",
      weight: 5,
    }, { url: "tcp://a:82", weight: 0.01 }]);
  } finally {
    await new Promise<void>((resolve) => socket.close(resolve));
  }
});
