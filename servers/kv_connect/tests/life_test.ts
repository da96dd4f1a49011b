// @ts-nocheck: tests need no type annotations
import { assert } from "@std/assert";
import { Buffer } from "node:buffer";
import {
  ConnectClient,
  fieldsAt,
  setMutation,
  TOKEN,
} from "../../../_internal/testing/kv_connect.ts";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { DATABASE_WORK, withSmallDatabase } from "../../../kv/tests/_test_small_database.ts";
import { KvConnectServer } from "../server.ts";

const TTL_MS = 60_000;
/** The protocol's `MutationType` and `ValueEncoding`. */
const [DELETE, SUM, MAX, MIN] = [2, 3, 4, 5];
const U64 = 2;

const hex = (data) => Buffer.from(data).toString("hex");
const drawKey = ({ random }) => `k${random.below(30)}`;

function u64(number) {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt32LE(number);
  return bytes;
}

function set(life) {
  const { model, random, clock } = life;
  const key = drawKey(life);
  const value = life.text(10 + random.below(600));
  const expiresMs = random.chance(0.5) ? clock.now() + 1 + random.below(TTL_MS) : undefined;
  model.entries.set(key, { value, expiresMs });
  return setMutation(key, value, expiresMs);
}

function remove(life) {
  const key = drawKey(life);
  life.model.entries.delete(key);
  return { 1: key, 3: DELETE };
}

function combine({ model: { entries }, random }, type, apply) {
  const key = `n${random.below(3)}`;
  const operand = random.below(1_000);
  const number = entries.has(key) ? apply(entries.get(key).number, operand) : operand;
  entries.set(key, { number, value: u64(number) });
  return { 1: key, 2: { 1: u64(operand), 2: U64 }, 3: type };
}

/** Makes an operation of a function that draws mutations. */
function writing(draw) {
  return async ({ client }, life) => {
    const { model } = life;
    // This tells a write that changes nothing else from one that a crash has undone.
    const mark = life.text(10);
    model.entries.set("latest", { value: mark });
    const mutations = [draw(life), setMutation("latest", mark)].flat();

    const versionstamp = hex(fieldsAt(await client.call("atomic_write", { 2: mutations }), 2)[0]);
    assert(versionstamp > model.versionstamp, `The versionstamp ${versionstamp} is used again`);
    model.versionstamp = versionstamp;
  };
}

lifeContract({
  name: "`KvConnectServer`",
  fixtures: { folder: new URL("../testdata/lives/server/", import.meta.url), format: 1 },
  jumpMs: TTL_MS / 10,
  restarts: 20,
  operationsPerRun: 10,
  begin: () => ({ entries: new Map(), versionstamp: "" }),
  async open(life) {
    const options = { port: 0, password: TOKEN, dataDir: life.folder, clock: life.clock, log() {} };
    const resources = new AsyncDisposableStack();
    const { url } = resources.use(
      await withSmallDatabase(() => KvConnectServer.start(options)),
    );
    return Object.assign(resources, { client: resources.use(new ConnectClient(url)) });
  },

  weights: { set: 3 },
  operations: {
    set: writing(set),
    delete: writing(remove),
    sum: writing((life) => combine(life, SUM, (a, b) => a + b)),
    min: writing((life) => combine(life, MIN, Math.min)),
    max: writing((life) => combine(life, MAX, Math.max)),
    atomic: writing((life) => [set, remove, set, set, remove].map((draw) => draw(life))),
  },

  async list({ client }) {
    const response = await client.call("snapshot_read", { 1: { 1: "a", 2: "z", 3: 100 } });
    const entries = fieldsAt(response, 1, 1)
      .map((entry) => [`${Buffer.from(fieldsAt(entry, 1)[0])}`, hex(fieldsAt(entry, 2)[0])]);
    return new Map(entries);
  },
  expected({ entries }, { clock }) {
    const live = [...entries].filter(([, { expiresMs = Infinity }]) => expiresMs > clock.now());
    return new Map(live.map(([key, { value }]) => [key, hex(value)]));
  },

  work: DATABASE_WORK,
  steady: {
    async "ascending keys that expire"({ client }, life, round) {
      await client.put(`k${1_000 + round}`, life.text(5_000), life.clock.now() + TTL_MS);
      await life.clock.advance(TTL_MS / 2);
    },
  },
});
