// @ts-nocheck: tests need no type annotations
/** Sends the model's writes to a server, and lists the two in one form. */
import { Buffer } from "node:buffer";
import { encodeRequest, RespErrorReply } from "../resp.ts";
import { LATER_WRITES } from "./_test_later_writes.ts";
import { WRITES } from "./_test_writes.ts";

export const ALL_WRITES = { ...WRITES, ...LATER_WRITES };

/** Sends commands at once, and returns the last reply. Any error reply throws. */
export async function send(wire, ...commands) {
  await wire.raw(Buffer.concat(commands.map((words) => encodeRequest(words.map(String)))));
  const replies = [];
  for (const _ of commands) replies.push(await wire.read());

  const error = replies.flat().find((reply) => reply instanceof RespErrorReply);
  if (error) throw new Error(`${error.message}, in ${JSON.stringify(commands)}`);
  return replies.at(-1);
}

/** Applies a command to the model, and returns requests that do the same in one atomic step. */
export function requestsFor(name, write, unscripted = []) {
  let words = [...name.split("|"), ...ALL_WRITES[name](write)];
  if (!name.startsWith("function") && write.random.chance(0.1) && !unscripted.includes(name)) {
    words = ["eval", "return redis.call(unpack(ARGV))", 0, ...words];
  }

  const { commands, index } = write;
  const unit = commands.length > 0 ? [["multi"], ...commands, words, ["exec"]] : [words];
  return [["select", index], ...unit];
}

function fieldsOf(words) {
  const fields = {};
  for (let at = 0; at < words.length; at += 2) fields[words[at]] = words[at + 1];
  return fields;
}

const setOf = (members) => Object.fromEntries(members.map((member) => [member, 1]));

async function readStream(call, key) {
  const ids = (await call("xrange", key, "-", "+")).map(([id, [, n]]) => id === `${n}-0` ? n : id);
  const last = parseInt(fieldsOf(await call("xinfo", "stream", key))["last-generated-id"]);
  const [found] = await call("xinfo", "groups", key);
  if (!found) return { ids, last };

  const consumers = await call("xinfo", "consumers", key, "g");
  const pending = await call("xpending", key, "g", "-", "+", 1_000);
  const group = {
    last: parseInt(fieldsOf(found)["last-delivered-id"]),
    consumers: setOf(consumers.map((consumer) => fieldsOf(consumer).name)),
    pending: Object.fromEntries(pending.map(([id, consumer]) => [parseInt(id), consumer])),
  };
  return { ids, last, group };
}

const READERS = {
  async string(call, key) {
    const text = await call("get", key);
    return text.startsWith("HYLL") ? await call("pfcount", key) : text;
  },
  list: (call, key) => call("lrange", key, 0, -1),
  hash: async (call, key) => fieldsOf(await call("hgetall", key)),
  set: async (call, key) => setOf(await call("smembers", key)),
  zset: async (call, key) => fieldsOf(await call("zrange", key, 0, -1, "withscores")),
  stream: readStream,
  array: async (call, key) => fieldsOf((await call("arscan", key, 0, 1_000)).flat()),
  "ReJSON-RL": async (call, key) => JSON.parse(await call("json.get", key)),
};

/** Reads all data of a server into a model. */
export async function readServer(wire, { hasFieldDeadlines = true } = {}) {
  const call = (...words) => send(wire, words);
  const dbs = [new Map(), new Map()];
  for (const [index, db] of dbs.entries()) {
    for (const key of await send(wire, ["select", index], ["keys", "*"])) {
      const kind = await call("type", key);
      // KEYS shows a hash whose last field has expired, until something looks at it.
      if (kind === "none") continue;

      const value = await READERS[kind](call, key);
      const expiry = Number(await call("pexpiretime", key));
      const cursor = kind === "array" ? await call("arnext", key) : 0;
      const fieldDeadlines = {};
      for (const field of kind === "hash" && hasFieldDeadlines ? Object.keys(value) : []) {
        const [deadline] = await call("hpexpiretime", key, "fields", 1, field);
        if (deadline > 0) fieldDeadlines[field] = Number(deadline);
      }
      const deadline = expiry < 0 ? Infinity : expiry;
      db.set(key, { key, kind, value, deadline, fieldDeadlines, cursor });
    }
  }

  const names = (await call("function", "list")).map((library) => fieldsOf(library).library_name);
  return { dbs, libraries: new Set(names) };
}

const TYPES = { number: "string", hyperloglog: "string", geo: "zset", json: "ReJSON-RL" };

function show(value) {
  if (typeof value !== "object") return String(value);
  return `{${Object.keys(value).sort().map((name) => `${name}:${show(value[name])}`)}}`;
}

/** Lists a model as it is. `showTime` may round its deadlines. */
export function listingOf({ dbs, libraries }, showTime = String) {
  const listing = new Map([["libraries", [...libraries].sort().join()]]);
  for (const [index, db] of dbs.entries()) {
    for (const { key, kind, value, deadline, fieldDeadlines, cursor = 0 } of db.values()) {
      const contents = show(kind === "hyperloglog" ? Object.keys(value).length : value);
      const text = `${TYPES[kind] ?? kind} ${contents} at ${cursor} until ${showTime(deadline)}`;
      listing.set(`${index} ${key}`, text);
      for (const [field, deadline] of Object.entries(fieldDeadlines)) {
        listing.set(`${index} ${key} ${field}`, showTime(deadline));
      }
    }
  }
  return listing;
}
