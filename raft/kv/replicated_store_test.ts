// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { MemoryNetwork, RaftError } from "../mod.ts";
import { ReplicatedStore } from "../kv.ts";

const PATIENT = { timeoutMs: 120_000 };
const COUNTS = { keyEncoding: "utf8", valueEncoding: "number" };

function apply(tx, { key, ttlMs }) {
  if (key === undefined) throw new TypeError("A command needs a key");
  const counts = tx.namespace("counts", COUNTS);
  counts.put(key, (counts.get(key) ?? 0) + 1, { ttlMs });
  return counts.get(key);
}

const countOf = (store, key) =>
  store.read((tx) => tx.namespace("counts", COUNTS).get(key), PATIENT);

function start(options = {}) {
  const transport = new MemoryNetwork().transport(1n);
  const members = new Map([[1n, ""]]);
  const place = "dataDir" in options ? {} : { inMemory: true };
  return ReplicatedStore.start({ id: 1n, members, transport, apply, ...place, ...options });
}

/** Lets the next proposal take effect, but report an unknown outcome. */
function loseAnswer({ node }, then = () => {}) {
  const propose = node.propose.bind(node);
  const losing = stub(node, "propose", async (...args) => {
    losing.restore();
    await propose(...args);
    await then();
    throw new RaftError("outcome_unknown", "The leader is gone");
  });
}

Deno.test("`ReplicatedStore.propose()` retries an unknown outcome only with an id", async () => {
  await using store = await start();
  loseAnswer(store);
  assertEquals(await store.propose({ key: "a" }, { id: "first", ...PATIENT }), 1);
  loseAnswer(store);
  await assertRejects(() => store.propose({ key: "a" }, PATIENT), RaftError, "leader is gone");
  assertEquals(await countOf(store, "a"), 2);

  loseAnswer(store, () => store.close());
  const cutOff = () => store.propose({ key: "a" }, { id: "second", ...PATIENT });
  assertEquals((await assertRejects(cutOff, RaftError)).code, "outcome_unknown");
});

Deno.test("`ReplicatedStore` rejects with the error of `apply`, and refuses bad options", async () => {
  await using store = await start();
  await assertRejects(() => store.propose({}, PATIENT), TypeError, "needs a key");
  await assertRejects(() => store.propose({ key: "a" }, { id: 7 }), RaftError, "id");
  await assertRejects(() => store.read(() => Promise.resolve(), PATIENT), RaftError, "synchronous");
  await assertRejects(() => start({ apply: undefined }), RaftError, "apply");
  await assertRejects(() => start({ datadir: "data" }), RaftError, "datadir");
});

Deno.test("`ReplicatedStore.start()` needs either a `dataDir` or `inMemory`", async () => {
  const places = [
    { dataDir: undefined },
    { dataDir: "" },
    { inMemory: false },
    { dataDir: "data", inMemory: true },
  ];
  for (const place of places) {
    const error = await assertRejects(() => start(place), RaftError, "dataDir");
    assertEquals(error.code, "invalid_argument");
  }
  await assertRejects(() => start({ inMemory: "false" }), RaftError, "inMemory");
  await (await start({ dataDir: undefined, inMemory: true })).close();
});

Deno.test("`ReplicatedStore.read()` moves the time on only while an entry can expire", async () => {
  let nowMs = 1_000_000;
  await using store = await start({ clock: { ...systemClock, now: () => nowMs } });
  await store.propose({ key: "a", ttlMs: 5000 }, PATIENT);
  nowMs += 4000;
  assertEquals(await countOf(store, "a"), 1);
  nowMs += 4000;
  assertEquals(await countOf(store, "a"), undefined);

  const { lastIndex } = store.node.status();
  nowMs += 4000;
  await countOf(store, "a");
  assertEquals(store.node.status().lastIndex, lastIndex);
});

const YEAR_MS = 365 * 86_400_000;

/** Returns a clock whose `wallMs` and `elapsedMs` the test moves. */
function movableClock() {
  const time = { wallMs: 1_000_000, elapsedMs: 0 };
  const now = () => time.wallMs + time.elapsedMs;
  const monotonic = () => systemClock.monotonic() + time.elapsedMs;
  return { time, clock: { ...systemClock, now, monotonic } };
}

function hold(tx, { key, ...expiry }) {
  tx.namespace("counts", COUNTS).put(key, 1, expiry);
  return tx.nowMs;
}

const heldBy = (store) =>
  store.read((tx) => [...tx.namespace("counts", COUNTS).iterator()].map(([key]) => key), PATIENT);

ifAllowed.test("entries still expire after a clock was far ahead once, also after a restart", async () => {
  using folder = temporaryFolder();
  const { time, clock } = movableClock();
  const options = { dataDir: folder.path, clock, apply: hold };
  {
    await using store = await start(options);
    time.wallMs += YEAR_MS;
    await store.propose({ key: "ahead", ttlMs: 3_600_000 }, PATIENT);
    time.wallMs -= YEAR_MS;

    assertEquals(await store.propose({ key: "ttl", ttlMs: 3_600_000 }, PATIENT), clock.now());
    await store.propose({ key: "until", expires: clock.now() + 3 * 3_600_000 }, PATIENT);
    assertEquals(await heldBy(store), ["ahead", "ttl", "until"]);
    time.elapsedMs += 2 * 3_600_000;
    assertEquals(await heldBy(store), ["until"]);
  }

  await using store = await start(options);
  assertEquals(await heldBy(store), ["until"]);
  time.elapsedMs += 2 * 3_600_000;
  assertEquals(await heldBy(store), []);
});

Deno.test("a member whose clock is far behind, and is then set right, expires nothing early", async () => {
  const network = new MemoryNetwork();
  const members = new Map([[1n, ""], [2n, ""]]);
  const [right, slow] = [movableClock(), movableClock()];
  right.time.wallMs += YEAR_MS;
  const join = (id, { clock }) =>
    start({ id, members, transport: network.transport(id), clock, apply: hold });
  await using first = await join(1n, right);
  await using second = await join(2n, slow);

  await first.read(() => {}, PATIENT);
  await first.propose({ key: "a", ttlMs: 3_600_000 }, PATIENT);
  await heldBy(second);
  for (const wallMs of [slow.time.wallMs, right.time.wallMs]) {
    slow.time.wallMs = wallMs;
    for (const store of [second, first, second]) await store.propose({ key: "b" }, PATIENT);
    assertEquals(await heldBy(first), ["a", "b"]);
  }
});

ifAllowed.test("a `ReplicatedStore` rebuilds its state from a whole log, and otherwise refuses", async () => {
  using folder = temporaryFolder();
  const options = { dataDir: folder.path };
  const loseState = () => fs.rmSync(`${folder.path}/machine`, { recursive: true });
  {
    await using store = await start(options);
    await store.propose({ key: "a" }, PATIENT);
  }

  loseState();
  {
    await using store = await start(options);
    assertEquals(await store.propose({ key: "a" }, PATIENT), 2);
    await store.node.snapshot(PATIENT);
  }

  loseState();
  await assertRejects(() => start(options), RaftError, "restore from a backup");
});

ifAllowed.test("a member stops before a command of a later `version`, and applies it once upgraded", async () => {
  using folder = temporaryFolder();
  const network = new MemoryNetwork();
  const members = new Map([[1n, ""], [2n, ""], [3n, ""]]);
  const member = (id, options) => {
    const dataDir = `${folder.path}/${id}`;
    return start({ id, members, dataDir, transport: network.transport(id), log() {}, ...options });
  };
  await using first = await member(1n, { version: 2 });
  await using _second = await member(2n, { version: 2 });
  {
    await using old = await member(3n);
    await first.propose({ key: "a" }, { id: "known", ...PATIENT });
    assertEquals(await countOf(old, "a"), 1);
    await assertRejects(() => old.propose({ key: "a" }, { version: 2 }), RaftError, "version 1");

    await first.propose({ key: "a" }, { id: "new", version: 2, ...PATIENT });
    await assertRejects(() => old.node.finished, RaftError, "needs version 2");
  }

  await using upgraded = await member(3n, { version: 2 });
  assertEquals(await countOf(upgraded, "a"), 2);
});
