import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import {
  ConnectClient,
  encodeMessage,
  fieldsAt,
  type Message,
  setMutation,
  TOKEN,
} from "../../_internal/testing/kv_connect.ts";
import { CONNECT_CASES } from "../../_internal/testing/kv_connect_cases.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database } from "../../kv/mod.ts";
import { ResponseBudget } from "./_response_budget.ts";
import { type KvConnectBackend, KvConnectError, KvConnectHandler, KvConnectServer } from "./mod.ts";

/** Sends one request to a handler whose backend fails with `error`. */
async function answer(
  path: string,
  body: Message | string,
  error: unknown = new Error("reached"),
  headers = {},
): Promise<string> {
  const fail = () => Promise.reject(error);
  const handler = new KvConnectHandler({ read: fail, write: fail } as unknown as KvConnectBackend, {
    token: TOKEN,
  });
  const response = await handler.fetch(
    new Request(`http://node:4512${path}`, {
      method: "POST",
      headers: { authorization: `Bearer ${TOKEN}`, ...headers },
      body: typeof body === "string" ? body : encodeMessage(body),
    }),
  );
  return `${response.status} ${await response.text()}`;
}

ifAllowed.test("`KvConnectServer` passes the cases of every backend", async (t) => {
  await using server = await KvConnectServer.start({ port: 0, password: TOKEN });
  await using client = new ConnectClient(server.url);
  for (const [name, run] of Object.entries(CONNECT_CASES)) await t.step(name, () => run(client));
});

ifAllowed.test("`KvConnectServer` shares an existing folder, and its versionstamps grow over a restart", async () => {
  using folder = temporaryFolder();
  await (await Database.open(folder.path)).close();
  const stamps: number[] = [];
  for (const value of ["1", "2"]) {
    await using server = await KvConnectServer.start({
      port: 0,
      password: TOKEN,
      dataDir: folder.path,
    });
    await using client = new ConnectClient(server.url);
    stamps.push(fieldsAt(await client.put(value, value), 2)[0]![7]!);
    await client.put("expired", value, 1);
    assertEquals([await client.get("1"), await client.get("expired")], ["1", undefined]);
  }
  assertEquals(stamps, [1, 3]);
});

ifAllowed.test("`KvConnectServer.close()` ends open watches", async () => {
  await using server = await KvConnectServer.start({ port: 0, password: TOKEN });
  await using client = new ConnectClient(server.url);
  const watch = client.watch("a");
  await watch.next();
  assertEquals(server.stats().watches, 1);
  await server.close();
  assert((await watch.next()).done);
});

Deno.test("`KvConnectHandler` agrees on the newest version, with a URL that the version can read", async () => {
  const describe = async (path: string, body: string) => {
    const { version, endpoints, databaseId } = JSON.parse((await answer(path, body)).slice(4));
    assertMatch(databaseId, /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/);
    return [version, endpoints[0].url];
  };
  assertEquals(await describe("/", ""), [1, "http://node:4512/data"]);
  assertEquals(await describe("/shop", '{"supportedVersions":[1,2]}'), [2, "/shop/data"]);
  assertEquals(await describe("/data/", '{"supportedVersions":[4,3]}'), [3, "/data/data"]);
  for (const body of ['{"supportedVersions":[4]}', "null", "{"]) {
    assertMatch(await answer("/", body), /^400/);
  }
});

Deno.test("`KvConnectHandler` refuses bad requests before they reach the backend", async () => {
  const range = { 1: "a", 2: "b", 3: 1 };
  const many = (count: number, message: Message) => Array(count).fill(message);
  const cases: [string, Message | string, RegExp][] = [
    ["snapshot_read", "\x0a\x7f", /^400/],
    ["snapshot_read", { 1: { ...range, 3: -1 } }, /^400 The limit/],
    ["snapshot_read", { 1: many(11, range) }, /^413 Too many ranges/],
    ["snapshot_read", { 1: many(2, { ...range, 3: 501 }) }, /^413 Too many entries/],
    ["watch", { 1: many(11, { 1: "a" }) }, /^413 Too many watched/],
    ["atomic_write", { 1: many(101, { 1: "a" }) }, /^413 Too many checks/],
    ["atomic_write", { 1: { 1: "a", 2: "short" } }, /^400 A versionstamp/],
    ["atomic_write", { 2: many(1_001, setMutation("a", "")) }, /^413 Too many mutations/],
    ["atomic_write", { 2: setMutation("a".repeat(2_049), "") }, /^413 Too many bytes in a key/],
    ["atomic_write", { 2: setMutation("a", "v".repeat(65_537)) }, /^413 Too many bytes in a value/],
    [
      "atomic_write",
      { 2: many(13, setMutation("a", "v".repeat(65_000))) },
      /^413 Too many bytes in an atomic/,
    ],
    ["atomic_write", "x".repeat(1_000_000), /^413 Too many bytes in a request/],
    ["atomic_write", { 2: setMutation("a", "", -2) }, /^400 An expiry/],
    ["atomic_write", { 2: { 1: "a", 2: { 1: "1", 2: 2 }, 3: 3 } }, /^400 A KvU64/],
    ["atomic_write", { 2: { 1: "a", 3: 7 } }, /^400 Unknown type/],
    ["atomic_write", { 3: { 1: "v".repeat(65_537) } }, /^413 Too many bytes in a value/],
    [
      "atomic_write",
      { 3: many(13, { 1: "v".repeat(65_000) }) },
      /^413 Too many bytes in an atomic/,
    ],
    [
      "atomic_write",
      { 2: many(2, setMutation("a", "")), 3: many(333, {}) },
      /^413 Too many mutations/,
    ],
    ["atomic_write", { 3: { 3: Array(11).fill("k") } }, /^400 .*up to 10 keys/],
    ["atomic_write", { 3: { 3: "k".repeat(2_048) } }, /^413 Too many bytes in a key/],
    ["atomic_write", { 3: { 3: "" } }, /^400 .*up to 10 keys/],
    ["atomic_write", { 3: { 4: [1, 3_600_001] } }, /^400 .*at most an hour/],
    ["atomic_write", { 3: { 4: new Uint8Array(11) } }, /^400 .*up to 10 delays/],
  ];
  for (const [operation, body, expected] of cases) {
    assertMatch(await answer(`/data/${operation}`, body), expected);
  }
  assertMatch(await answer("/a!b", ""), /^400 The name/);
  assertMatch(await answer("/", "", undefined, { authorization: "Bearer other" }), /^401/);
  assertMatch(await answer("/", "", undefined, { origin: "http://page.example" }), /^403/);
  assertThrows(() => new KvConnectHandler({} as KvConnectBackend, { token: "" }), TypeError);
});

Deno.test("`KvConnectHandler` lets a short list pass a large read, and never cuts a long one short", async () => {
  const gate = Promise.withResolvers<void>();
  const limits: number[] = [];
  const entry = { key: new Uint8Array(9), value: Uint8Array.of(3), version: 1 };
  // A range's start is the number of its entries.
  const read: KvConnectBackend["read"] = async ([range]) => {
    if (limits.push(range!.limit) === 1) await gate.promise;
    return [Array(Math.min(range!.start.at(-1)!, range!.limit)).fill(entry)];
  };
  const handler = new KvConnectHandler({ read } as KvConnectBackend, { token: TOKEN });
  const list = async (count: number) => {
    const body = encodeMessage({ 1: { 1: Uint8Array.of(count), 3: 1_000 } });
    const headers = { authorization: `Bearer ${TOKEN}` };
    const response = await handler.fetch(
      new Request("http://node/data/snapshot_read", { method: "POST", headers, body }),
    );
    return fieldsAt(new Uint8Array(await response.arrayBuffer()), 1, 1).length;
  };
  const held = list(1);
  await until(() => limits.length === 1);
  assertEquals(await list(15), 15);
  const long = list(17);
  await until(() => limits.length === 3);
  gate.resolve();
  assertEquals([await held, await long, limits], [1, 17, [1_000, 16, 16, 1_000]]);
});

Deno.test("`ResponseBudget` gets its bytes back from a response that is read, cancelled or left unread", async () => {
  const clock = new ManualClock();
  const budget = new ResponseBudget(10, clock);
  const endings: ((body: ReadableStream<Uint8Array>) => Promise<unknown>)[] = [
    async (body) => assertEquals(await new Response(body).text(), "AB"),
    (body) => body.cancel(),
    async (body) => {
      await clock.advance(30_000);
      await assertRejects(() => body.getReader().read(), Error, "does not read");
    },
  ];
  for (const end of endings) {
    const body = budget.stream(
      [Uint8Array.of(65), Uint8Array.of(66)].values(),
      await budget.reserve(6),
    );
    assertEquals([budget.hasRoom(4), budget.hasRoom(5)], [true, false]);
    await end(body);
    assert(budget.hasRoom(11));
  }
});

Deno.test("`KvConnectHandler` answers with a 5xx only if repeating the request is safe", async () => {
  const write = { 2: setMutation("a", "1") };
  assertMatch(await answer("/data/atomic_write", write), /^409 Unknown outcome/);
  assertMatch(
    await answer("/data/atomic_write", write, new KvConnectError("unavailable", "")),
    /^503/,
  );
  assertMatch(await answer("/data/snapshot_read", {}), /^500/);
});

ifAllowed.test("`KvConnectServer` needs `password`, and knows neither `token` nor `path`", async () => {
  const start = (options: object) => () => KvConnectServer.start({ port: 0, ...options } as never);
  await assertRejects(start({}), TypeError, '"password" is required');
  await assertRejects(start({ token: TOKEN }), TypeError, 'unknown option "token"');
  await assertRejects(start({ password: TOKEN, path: "a" }), TypeError, 'unknown option "path"');
});
