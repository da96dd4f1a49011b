/** `subscribe()` against a server that follows "Streaming Replication Protocol" of PostgreSQL's manual. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { type FakeClient, fakeServer, join, message, WELCOME } from "./_test_server.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { DatabaseError } from "../postgres/mod.ts";
import { type ChangeStream, subscribe, type SubscribeOptions } from "./subscribe.ts";

const int = (value: number, sizeBytes: number) =>
  Buffer.from(value.toString(16).padStart(2 * sizeBytes, "0"), "hex");
const letters = (text: string) => Buffer.from(text);
const READY = message("Z", letters("I"));
const PUBLICATIONS = join(
  message("T", [0, 1], "pubname", int(0, 6), int(25, 4), int(0, 8)),
  message("D", [0, 1], int(1, 4), letters("p")),
  message("C", "SELECT 1"),
  READY,
);
const refusal = (sqlState: string) =>
  join(message("E", "SERROR", `C${sqlState}`, "Mno", ""), READY);
const data = (kind: string, ...parts: Parameters<typeof message>[1][]) =>
  message("d", letters("w"), int(0, 24), letters(kind), ...parts);
const keepalive = (position: number, asksForReply: number) =>
  message("d", letters("k"), int(position, 8), int(0, 8), [asksForReply]);

/** A transaction that inserts a digit, and ends at a position. */
function insertion(id: number, position: number): Uint8Array {
  return join(
    data("B", int(0, 20)),
    data("R", int(7, 4), "public", "t", letters("d"), [0, 1, 1], "id", int(23, 4), int(0, 4)),
    data("I", int(7, 4), letters("N"), [0, 1], letters("t"), int(1, 4), letters(String(id))),
    data("C", int(0, 9), int(position, 8), int(0, 8)),
  );
}

class Primary implements AsyncDisposable {
  /** The commands of replication, and the reports of positions, with `?` if they ask for a reply. */
  readonly heard: string[] = [];
  /** The SQLSTATEs with which the next commands of replication fail. */
  readonly refusals: (string | undefined)[] = [];
  client!: FakeClient;
  readonly #server = fakeServer((client) => this.#serve(client));

  subscribe(options: Partial<SubscribeOptions> = {}): Promise<ChangeStream> {
    const target = { host: "127.0.0.1", port: this.#server.port, sslMode: "disable" } as const;
    return subscribe(target, { publications: ["p"], ...options });
  }

  async #serve(client: FakeClient): Promise<void> {
    this.client = client;
    await client.receive();
    await client.send(WELCOME);
    let bytes = Buffer.alloc(0);
    for (let chunk; (chunk = await client.receive()) !== undefined;) {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 5 && bytes.length > bytes.readInt32BE(1)) {
        const end = 1 + bytes.readInt32BE(1);
        await client.send(this.#answer(bytes.toString("latin1", 0, 1), bytes.subarray(5, end)));
        bytes = bytes.subarray(end);
      }
    }
  }

  #answer(type: string, body: Buffer): Uint8Array {
    if (type === "c") return join(message("c"), message("C", "COPY 0"), READY);
    if (type === "d") this.heard.push(`${body.readBigInt64BE(9)}${body[33] ? "?" : ""}`);
    if (type !== "Q") return join();
    const text = body.toString("utf8", 0, body.length - 1).replace(/_[0-9a-f]{32}/, "");
    if (text.startsWith("SELECT")) return PUBLICATIONS;
    this.heard.push(text);
    const sqlState = this.refusals.shift();
    if (sqlState !== undefined) return refusal(sqlState);
    return text.startsWith("START") ? message("W", [0, 0, 0]) : join(message("C", "OK"), READY);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.close();
  }
}

const start = (slot: string, position: string) =>
  `START_REPLICATION SLOT "${slot}" LOGICAL ${position} (proto_version '1', publication_names '"p"')`;

ifAllowed.test("`subscribe()` reports its position when asked, at each heartbeat and at its end", async () => {
  using clock = new StoppedClock();
  await using primary = new Primary();
  const controller = new AbortController();
  await using stream = await primary.subscribe({ heartbeatMs: 1_000, signal: controller.signal });
  const changes = stream[Symbol.asyncIterator]();
  await primary.client.send(join(insertion(1, 500), keepalive(550, 0), keepalive(600, 1)));
  assertEquals([(await changes.next()).value.row, stream.processId], [{ id: 1 }, 1]);
  // While the caller works on a change, the server's silence says nothing.
  clock.advance(1_000);
  const next = changes.next();
  await until(() => primary.heard.length === 4);
  clock.advance(1_000);
  controller.abort();
  assertEquals((await next).done, true);
  assertEquals(primary.heard, [
    'CREATE_REPLICATION_SLOT "groundwork" TEMPORARY LOGICAL pgoutput NOEXPORT_SNAPSHOT',
    start("groundwork", "0/0"),
    ...["0", "600", "600?", "600"],
  ]);
});

ifAllowed.test("`subscribe()` resumes a durable slot after silence, once the slot is free", async () => {
  using clock = new StoppedClock();
  await using primary = new Primary();
  let restored = 0;
  primary.refusals.push("42710", undefined, "55006");
  const options = { slot: "s", heartbeatMs: 1_000, onRestored: () => restored++ };
  await using stream = await primary.subscribe(options);
  const changes = stream[Symbol.asyncIterator]();
  await primary.client.send(join(insertion(1, 0x2_0000_00ff), keepalive(0, 1)));
  await changes.next();
  const next = changes.next();
  await until(() => primary.heard.length === 3);
  clock.advance(6_000);
  await until(() => primary.heard.length === 9);
  clock.advance(1_000);
  for (const pauseMs of [100, 200]) {
    await until(() => clock.hasTimer(pauseMs));
    clock.advance(pauseMs);
  }
  await until(() => restored === 1);
  await primary.client.send(insertion(2, 0x3_0000_0000));
  assertEquals((await next).value.row, { id: 2 });
  assertEquals(primary.heard.filter((line) => /^\D/.test(line)), [
    'CREATE_REPLICATION_SLOT "s" LOGICAL pgoutput NOEXPORT_SNAPSHOT',
    ...["0/0", "2/ff", "2/ff"].map((position) => start("s", position)),
  ]);
  await changes.return!();
});

ifAllowed.test("`subscribe()` fails where a new connection would lose changes or not help", async () => {
  await using primary = new Primary();
  await assertRejects(() => primary.subscribe({ publications: [] }), DatabaseError, "a list");
  await assertRejects(() => primary.subscribe({ publications: ["p", "q"] }), DatabaseError, "n q");
  await assertRejects(() => primary.subscribe({ signal: AbortSignal.abort() }), Error, "aborted");
  primary.refusals.push("42501");
  await assertRejects(() => primary.subscribe(), DatabaseError, "no");
  const cases: [Partial<SubscribeOptions>, Uint8Array, string][] = [
    [{}, join(message("c"), message("C", "COPY 0"), READY), "ended the replication"],
    [{ slot: "s" }, message("d", letters("x")), "unexpected message"],
    [{ slot: "s" }, refusal("28000"), "no"],
    [{ onRestored() {} }, refusal("XX000"), "no"],
  ];
  for (const [options, bytes, reason] of cases) {
    await using stream = await primary.subscribe(options);
    await primary.client.send(bytes);
    await assertRejects(() => Array.fromAsync(stream), DatabaseError, reason);
  }
});
