// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import { assert } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { untilQuiet } from "../../_internal/testing/life/growth.ts";
import { Members } from "../../_internal/testing/life/members.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { decode, encode } from "../../raft/testdata/group.ts";
import { ShardedClient, ShardedNode } from "./mod.ts";

const HOUR_MS = 3_600_000;
const TTL_MS = 100 * HOUR_MS;
/** The cluster's timestamps also advance in real time, and with each new scheduler. */
const DRIFT_MS = HOUR_MS / 4;
const TOKEN = "token";
const SETTINGS = {
  regionBytes: 8_192,
  mergeDelayMs: 0,
  tickMs: 15,
  logBytes: 16_384,
  memoryBytes: 2 ** 20,
  reserveBytes: 0,
};

async function open(life) {
  const { ports } = life.model;
  const launch = async (index) => {
    const node = await ShardedNode.start({
      port: ports[index],
      password: TOKEN,
      dataDir: `${life.folder}/${index}`,
      join: index === 0 ? [] : `127.0.0.1:${ports[0]}`,
      zone: `z${index}`,
      historyMs: HOUR_MS,
      clock: life.clock,
      settings: SETTINGS,
    });

    // Closing waits for a write, and so for its timeout if a store has failed.
    let db;
    const connect = async () =>
      db ??= await ShardedClient.connect(node.url, { token: TOKEN, timeoutMs: 1_000 });
    const close = () => Promise.resolve(db?.close()).finally(() => node.close());
    return { connect, close, finished: node.finished };
  };
  return await Members.open(ports.length, launch);
}

function withClient(stores, work) {
  return stores.retry(async ({ connect }) => await work(await connect()));
}

/** Waits until the status of the cluster passes a test. */
function untilStatus(stores, holds) {
  return withClient(stores, async ({ admin }) => {
    const status = await admin.status();
    assert(status.regions.length > 0 && holds(status), JSON.stringify(status));
  });
}

const drawKey = ({ random }) => `k${10 + random.below(60)}`;

/** Puts an entry in the model, with or without a lifetime, and returns the operation. */
function put(life, key = drawKey(life)) {
  const { model, random, clock } = life;
  const value = life.text(random.pick([5, 600]));
  const ttlMs = random.chance(0.4) ? 1 + random.below(TTL_MS) : undefined;
  model.entries.set(key, { value, expiresMs: clock.now() + (ttlMs ?? Infinity) });
  return { type: "put", key: encode(key), value: encode(value), ttlMs };
}

function remove(life, key = drawKey(life)) {
  life.model.entries.delete(key);
  return { type: "delete", key: encode(key) };
}

function drawBatch(life) {
  return Array.from({ length: 6 }, () => life.random.chance(0.7) ? put(life) : remove(life));
}

/** The methods of `ShardedClient` and `ShardedAdmin` that write. */
const OPERATIONS = {
  put(stores, life) {
    const { key, value, ttlMs } = put(life);
    return withClient(stores, (db) => db.put(key, value, { ttlMs }));
  },
  delete(stores, life) {
    const { key } = remove(life);
    return withClient(stores, (db) => db.delete(key));
  },
  write(stores, life) {
    const operations = drawBatch(life);
    return withClient(stores, (db) => db.write(operations));
  },
  transaction(stores, life) {
    const read = encode(drawKey(life));
    const operations = drawBatch(life);
    const run = async (transaction) => {
      await transaction.get(read);
      for (const { type, key, value, ttlMs } of operations) {
        await (type === "put" ? transaction.put(key, value, { ttlMs }) : transaction.delete(key));
      }
    };
    return withClient(stores, (db) => db.transaction(run));
  },
  deleteRange(stores, life) {
    const prefix = drawKey(life).slice(0, life.random.pick([1, 2, 2]));
    for (const key of life.model.entries.keys()) if (key.startsWith(prefix)) remove(life, key);
    return withClient(stores, (db) => db.deleteRange({ prefix: encode(prefix) }));
  },
  rule(stores, { model }) {
    const prefix = encode("k3");
    model.hasRule = !model.hasRule;
    return withClient(stores, async ({ admin }) => {
      if (model.hasRule) await admin.setRule({ prefix, replicas: 3 });
      else if ((await admin.status()).rules.length > 1) await admin.deleteRule(prefix);
    });
  },
};

async function list(db, life) {
  const { rules, regions } = await db.admin.status();
  if (regions.length > 1) life.count("split");
  // Regions are numbered in turn, after the scheduler's own group.
  if (regions.some(({ id }) => id > regions.length + 1)) life.count("merge");

  const listing = new Map([["rules", rules.length]]);
  for await (const [key, value] of db.iterator()) listing.set(decode(key), decode(value));
  return listing;
}

function expected({ entries, hasRule }, { clock }, found) {
  const listing = new Map([["rules", hasRule ? 2 : 1]]);
  for (const [key, { value, expiresMs }] of entries) {
    const leewayMs = found.has(key) ? DRIFT_MS : -DRIFT_MS;
    if (clock.now() < expiresMs + leewayMs) listing.set(key, value);
  }
  return listing;
}

const REPLICAS = {
  count: 3,
  absenceMs: TTL_MS,
  async stop(stores, index) {
    await untilStatus(
      stores,
      ({ regions, schedulerVoters }) =>
        schedulerVoters.length === 3 && regions.every(({ voters }) => voters.length === 3),
    );
    await stores.stop(index);
  },
  start: (stores, index) => stores.start(index),
  async lead(stores, index) {
    const leaderZone = `z${index}`;
    await withClient(stores, async ({ admin }) => {
      for (const rule of (await admin.status()).rules) await admin.setRule({ ...rule, leaderZone });
    });
    await untilStatus(
      stores,
      ({ regions, stores }) =>
        regions.every(({ leader }) => stores[leader - 1]?.zone === leaderZone),
    );
  },
};

const WORK = { "split": "counted", "cut Raft log": /^remove \d\/log\/.*log$/ };

function subjectOf(count) {
  return {
    jumpMs: TTL_MS / 10,
    restarts: 7,
    rounds: 18,
    operationsPerRun: 8,
    begin: () => ({ entries: new Map(), ports: Array.from({ length: count }, () => freePort()) }),
    open,
    operations: OPERATIONS,
    weights: { put: 5, delete: 2, write: 4, transaction: 2 },
    list: (stores, life) => withClient(stores, (db) => list(db, life)),
    expected,
    work: { ...WORK, "merge": "counted" },
    async backup(stores, path, life) {
      // A backup has entries, and no rules.
      if (life.model.hasRule) await OPERATIONS.rule(stores, life);
      await withClient(stores, ({ admin }) => admin.backup(path));
    },
    async restore(path, life) {
      await using stores = await open(life);
      await withClient(stores, ({ admin }) => admin.restore(path, { overwrite: true }));
    },
    steady: {},
  };
}

lifeContract({
  ...subjectOf(3),
  name: "A sharded cluster",
  fixtures: "has stored ports",
  replicas: REPLICAS,
});

lifeContract({
  ...subjectOf(1),
  name: "A single sharded store",
  fixtures: { folder: new URL("./testdata/lives/node/", import.meta.url), format: 1 },
  work: WORK,
  steady: {
    async "expiring keys"(stores, life, round) {
      const value = encode(life.text(60_000));
      for (const name of "abc") {
        const key = encode(`${1_000 + round}${name}`);
        await withClient(stores, (db) => db.put(key, value, { ttlMs: HOUR_MS }));
        await life.clock.advance(HOUR_MS);
      }
      await untilQuiet(life.folder);
    },
  },
});
