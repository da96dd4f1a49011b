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
