/** What one stream of watches sends, step by step. */
import { assertEquals, assertMatch } from "@std/assert";
import { etcdError } from "./_errors.ts";
import type { AnyMessage, Event } from "./_messages.ts";
import { fromText, MvccStore, toText } from "./_mvcc_store.ts";
import { testBackend, turn } from "./_test_backend.ts";
import { Watcher } from "./_watch_hub.ts";
import type { EtcdMemberOptions } from "./member_options.ts";

const eventText = ({ type, kv }: Event) => `${type ? "-" : ""}${toText(kv.key)}${kv.modRevision}`;

/** `WATCH@REVISION` and what the response says. */
function responseText(response: AnyMessage): string {
  const {
    watchId,
    header,
    created,
    canceled,
    cancelReason,
    compactRevision,
    events = [],
    fragment,
  } = response;
  const said = [
    created && "created",
    canceled && "canceled",
    cancelReason,
    compactRevision,
    ...events.map(eventText),
    fragment && "…",
  ];
  return [`${watchId}@${header.revision}`, ...said].filter(Boolean).join(" ");
}

function setUp(options: EtcdMemberOptions = {}, user = "root") {
  const parts = testBackend({ watchProgressMs: 1_000, ...options });
  let requests!: ReadableStreamDefaultController;
  const stream = new ReadableStream({ start: (controller) => void (requests = controller) });
  const caller = new AbortController();
  const received: string[] = [];
  (async () => {
    const { watch } = parts.dispatcher.services.get("Watch")!.streaming!;
    for await (const response of watch!(stream, { user, signal: caller.signal })) {
      if (received.push(responseText(response)) > 99) break;
    }
  })().then(() => received.push("end"), (error) => received.push(error.message));
  const taken = async () => {
    for (const _ of [1, 2, 3]) await turn();
    return received.splice(0).join(", ");
  };
  const send = (request: AnyMessage) => {
    requests.enqueue(parts.complete("Watch", "watch", request));
    return taken();
  };
  const create = (createRequest: AnyMessage) => send({ createRequest });
  const put = (key: string, value = "") => parts.call("KV.put", { key, value }).then(taken);
  const pass = () => parts.clock.advance(1_000).then(taken);
  return { ...parts, requests, caller, taken, send, create, put, pass };
}

Deno.test("a watch that asks for it hears of progress after an interval without events", async () => {
  const { create, put, pass } = setUp();
  await create({ key: "a", progressNotify: true });
  await create({ key: "b" });
  await create({ key: "c", progressNotify: true, startRevision: 4n });
  assertEquals(await pass(), "0@1");
  assertEquals([await put("a"), await pass(), await pass()], ["0@2 a2", "", "0@2"]);
  assertEquals([await put("c"), await pass()], ["", "0@3, 2@3"]);
});

Deno.test("a stream ends with its last watch once requests have ended, or with an error", async () => {
  const ended = setUp();
  await ended.create({ key: "a" });
  assertEquals(await ended.send({ cancelRequest: { watchId: 7n } }), "");
  assertEquals([await ended.send({ cancelRequest: {} }), ended.backend.hub.size], [
    "0@1 canceled",
    0,
  ]);
  ended.requests.close();
  assertEquals(await ended.taken(), "end");
  for (const isAborted of [true, false]) {
    const { create, requests, caller, put, taken, backend } = setUp();
    for (const range of [{ key: "a" }, { key: "a" }, { rangeEnd: "b" }]) await create(range);
    assertEquals(backend.hub.size, 3);
    if (isAborted) {
      requests.close();
      assertEquals(await put("a"), "0@2 a2, 1@2 a2, 2@2 a2");
      caller.abort(new Error("Gone"));
    } else requests.error(new Error("Gone"));
    assertEquals([await taken(), backend.hub.size], ["Gone", 0]);
  }
});

Deno.test("a stream has a limit on its watches, and one watch's end spares another of its key", async () => {
  const { create, send, put } = setUp({ limits: { maxWatchesPerStream: 2 } });
  for (const _ of [1, 2]) await create({ key: "a" });
  assertEquals(await create({ key: "a" }), "-1@1 created canceled etcdserver: too many requests");
  await send({ cancelRequest: { watchId: 0n } });
  assertEquals(await put("a"), "1@2 a2");
});

Deno.test("a watch is cancelled when a revision does not fit in memory", async () => {
  const { create, put, backend } = setUp();
  for (const value of ["12", "345"]) await put("a", value);
  const asked: string[] = [];
  const check = (keys: number, sizeBytes: number) => {
    if (asked.push(`${keys}/${sizeBytes}`) > 3) throw etcdError("too many requests");
  };
  Object.assign(backend.reads, { check });
  assertEquals(await create({ key: "a", startRevision: 1n }), "0@3 created, 0@3 a2 a3");
  assertEquals(
    await create({ key: "a", startRevision: 1n, prevKv: true }),
    "1@3 created, 1@3 canceled etcdserver: too many requests",
  );
  assertEquals(asked, ["1/514", "1/515", "2/514", "2/517"]);
});

Deno.test("watches go on from a snapshot, unless it has compacted what they missed", async () => {
  for (const isCompacted of [false, true]) {
    const [leader, follower] = [testBackend(), setUp()];
    for (const key of "abab") await leader.call("KV.put", { key });
    if (isCompacted) await leader.call("KV.compact", { revision: 4n });
    await follower.create({ key: "a" });
    await follower.create({ key: "b", rangeEnd: "c" });
    assertEquals(await follower.put("a"), "0@2 a2");
    follower.state.restore(await leader.state.snapshot(), leader.state);
    assertEquals(
      await follower.taken(),
      isCompacted ? "0@5 canceled 4, 1@5 canceled 4" : "0@5 a4, 1@5 b3 b5",
    );
  }
});

Deno.test("a batch ends after a mebibyte, with its own revision, and is cut up on request", async () => {
  const { create, call } = setUp();
  const value = "x".repeat(400_000);
  await call("KV.txn", {
    success: [..."abcde"].map((key) => ({ requestPut: { key, value: key < "d" ? value : "" } })),
  });
  await call("KV.put", { key: "f" });
  const all = { key: "a", rangeEnd: "z", startRevision: 1n };
  assertEquals(await create(all), "0@3 created, 0@2 a2 b2 c2 d2 e2, 0@3 f3");
  assertEquals(
    await create({ ...all, fragment: true }),
    "1@3 created, 1@2 a2 b2 …, 1@2 c2 d2 e2, 1@3 f3",
  );
});

Deno.test("a Watcher that falls far behind reads from the store again, and misses nothing", () => {
  for (
    const [count, valueBytes, isBehind] of [[10_000, 0, false], [10_001, 0, true], [
      3,
      2 ** 22,
      false,
    ], [4, 2 ** 22, true]] as const
  ) {
    const value = new Uint8Array(valueBytes);
    const store = new MvccStore({ read: () => value, discard() {} });
    const key = fromText("k");
    const watcher = new Watcher({ key, rangeEnd: fromText("") }, 2, () => {});
    let reads = 0;
    const take = () => watcher.take(store, () => reads++)!.map(({ kv }) => Number(kv.modRevision));
    take();
    const put = { key, value, lease: 0n, prevKv: false, ignoreLease: false, ignoreValue: false };
    for (let at = 0; at < count; at++) {
      watcher.push(store.write(() => store.put(put)).change!, (one) => store.read(one));
    }
    const batches: number[][] = [];
    while (!watcher.isSynced && batches.length < 99) batches.push(take());
    assertEquals([batches[0]!.length, reads], [valueBytes > 0 ? 1 : 1_000, isBehind ? count : 0]);
    assertEquals(batches.flat().join(), Array.from({ length: count }, (_, at) => at + 2).join());
  }
});

Deno.test("a watch of a quiet key outlives a snapshot that has compacted only what it has seen", async () => {
  const [leader, follower] = [testBackend(), setUp()];
  await follower.create({ key: "a" });
  for (const key of "bb") for (const { call } of [leader, follower]) await call("KV.put", { key });
  await leader.call("KV.put", { key: "a" });
  await leader.call("KV.compact", { revision: 4n });
  follower.state.restore(await leader.state.snapshot(), leader.state);
  assertEquals(await follower.taken(), "0@4 a4");
});

Deno.test("an event that is larger than a fragment travels alone, with no empty one before it", async () => {
  const { create, put } = setUp();
  await create({ key: "a", fragment: true });
  assertEquals(await put("a", "x".repeat(2 ** 20)), "0@2 a2");
});

Deno.test("a watch outlives changes of users that leave its permission", async () => {
  const { create, put, call, addUser, enableAuth } = setUp({}, "ann");
  await addUser("ann");
  await call("Auth.roleGrantPermission", { name: "ann", perm: { key: "a" } });
  await enableAuth();
  await create({ key: "a" });
  await addUser("bob");
  assertEquals(await put("a"), "0@2 a2");
  await call("Auth.roleDelete", { role: "ann" });
  assertMatch(await put("a"), /^0@3 canceled .*permission denied$/);
});
