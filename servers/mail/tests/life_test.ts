// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { DATABASE_WORK, withSmallDatabase } from "../../../kv/tests/_test_small_database.ts";
import { MailStore } from "../_store.ts";
import { DEFAULT_MAIL_LIMITS } from "../limits.ts";

const HOUR = 3_600_000;
const LIMITS = { ...DEFAULT_MAIL_LIMITS, maxMessages: 8, maxAgeMs: 5 * HOUR };
const ENVELOPE = {
  from: "shop@example.com",
  to: ["ada@example.com"],
  clientName: "shop",
  clientAddress: "127.0.0.1",
  username: "",
};

const sourceOf = (store, { id }) => Buffer.from(store.read(id).root.source).toString();
const describe = ({ receivedMs, isRead, tags }) => `${receivedMs} ${isRead} ${tags}`;

function add(store, life) {
  const { messages } = life.model;
  const source = `Subject: ${life.text(12)}\r\n\r\n${life.text(life.random.below(600))}\r\n`;
  messages.set(source, { receivedMs: life.clock.now(), isRead: false, tags: [] });
  if (messages.size > LIMITS.maxMessages) messages.delete(messages.keys().next().value);
  return store.add(ENVELOPE, Buffer.from(source));
}

/** Draws some messages, passes the source of each to `change`, and returns their IDs. */
function drawIds(store, { random }, change) {
  const entries = store.entries().filter(({ id }) => store.read(id) && random.chance(0.25));
  for (const entry of entries) change(sourceOf(store, entry));
  return entries.map(({ id }) => id);
}

function mark(store, life, marks) {
  const change = (source) => Object.assign(life.model.messages.get(source), marks);
  return store.mark(drawIds(store, life, change), marks);
}

lifeContract({
  name: "The mail store",
  fixtures: { folder: new URL("../testdata/lives/store/", import.meta.url), format: 2 },
  jumpMs: HOUR,
  restarts: 20,
  begin: () => ({ messages: new Map(), saved: { snapshot: [], messages: new Map() } }),
  async open(life) {
    const log = ({ message }) => life.count(message);
    const options = { limits: LIMITS, clock: life.clock, log };
    const store = await withSmallDatabase(() => MailStore.open(life.folder, options));
    return Object.assign(store, { [Symbol.asyncDispose]: () => store.close() });
  },

  weights: { add: 16 },
  operations: {
    add,
    "mark as read": (store, life) => mark(store, life, { isRead: life.random.chance(0.7) }),
    "tag": (store, life) => mark(store, life, { tags: [life.text(4)] }),
    "delete"(store, life) {
      return store.delete(drawIds(store, life, (source) => life.model.messages.delete(source)));
    },
    "delete all"(store, { model }) {
      model.messages.clear();
      return store.delete("all");
    },
    async "capture"(store, { model }) {
      model.saved = { messages: structuredClone(model.messages), snapshot: await store.capture() };
    },
    "restore"(store, { model }) {
      model.messages = structuredClone(model.saved.messages);
      return store.restore(model.saved.snapshot);
    },
  },

  async list(store) {
    await store.expire();
    assertEquals([...store.database.keys()].length, 4 * store.count, "A message has four keys");
    return new Map(store.entries().map((entry) => [sourceOf(store, entry), describe(entry)]));
  },
  expected({ messages }, { clock }) {
    const isLive = ([, { receivedMs }]) => clock.now() - receivedMs <= LIMITS.maxAgeMs;
    return new Map(
      [...messages].filter(isLive).map(([source, marks]) => [source, describe(marks)]),
    );
  },

  work: { ...DATABASE_WORK, "old messages have made room": "counted" },
  backup: (store, path) => store.database.checkpoint(path),
  steady: {
    async "a full inbox"(store, life) {
      for (let count = 0; count < 5; count++) await add(store, life);
    },
  },
});
