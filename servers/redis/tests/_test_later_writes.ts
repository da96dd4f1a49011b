// @ts-nocheck: tests need no type annotations
/** The writing commands that came after Redis 7.0, in the form of `_test_writes.ts`. */
import { withPending, WRITES } from "./_test_writes.ts";

function expireField(w, deadline, ...words) {
  const { key, value, fieldDeadlines } = w.entry("hash");
  const field = w.random.pick(Object.keys(value));
  if (deadline === Infinity) delete fieldDeadlines[field];
  else fieldDeadlines[field] = deadline;
  return [key, ...words, "fields", 1, field];
}

const HASHES = {
  hexpire: (w) => expireField(w, w.deadline, w.ttlMs / 1000),
  hpexpire: (w) => expireField(w, w.deadline, w.ttlMs),
  hexpireat: (w) => expireField(w, 1_000, 1),
  hpexpireat: (w) => expireField(w, w.deadline, w.deadline),
  hpersist: (w) => expireField(w, Infinity),
  hgetdel: (w) => expireField(w, 0),
  hgetex: (w) => expireField(w, w.deadline, "px", w.ttlMs),
  hsetex(w) {
    const [key, field, value] = WRITES.hset(w);
    w.db.get(key).fieldDeadlines[field] = w.deadline;
    return [key, "px", w.ttlMs, "fields", 1, field, value];
  },
};

const STRINGS = {
  delex: (w) => [w.remove("string"), "ifne", "other"],
  msetex: (w) => [1, w.put("string", w.word, { deadline: w.deadline }), w.word, "px", w.ttlMs],
  increx(w) {
    const [key, amount] = WRITES.incrby(w);
    w.db.get(key).deadline = w.deadline;
    return [key, "byint", amount, "px", w.ttlMs];
  },
};

const STREAMS = {
  xdelex: (w) => WRITES.xdel(w).toSpliced(1, 0, "ids", 1),
  xackdel(w) {
    const { key, stream, group } = withPending(w);
    delete group.pending[stream.last];
    return [key, "g", "ids", 1, stream.ids.pop()];
  },
  xnack(w) {
    const { key, stream, group } = withPending(w);
    group.pending[stream.last] = "";
    return [key, "g", "fail", "ids", 1, stream.last];
  },
};

const ARRAYS = {
  arset: (w) => [w.edit("array", (array) => array[w.number] = w.word), w.number, w.word],
  armset: (w) => ARRAYS.arset(w),
  ardel: (w) => [w.edit("array", (array) => delete array[0]), 0],
  ardelrange: (w) => [w.edit("array", (array) => delete array[1]), 1, 1],
  arseek: (w) => [w.edit("array", (_, entry) => entry.cursor = w.number), w.number],
  arinsert(w) {
    const entry = w.entry("array");
    entry.cursor ??= 0;
    entry.value[entry.cursor++] = w.word;
    return [entry.key, w.word];
  },
  arring(w) {
    const key = w.put("array", { 0: "z", 1: "y" }, { key: w.freeName() });
    w.db.get(key).cursor = 1;
    return [key, 2, "x", "y", "z"];
  },
};

/** Replaces a member of a document, and returns its key and path. */
function member(w, name, compute) {
  return [w.edit("json", (document) => document[name] = compute(document[name])), `$.${name}`];
}

const DOCUMENTS = {
  "json.set": (w) => [...member(w, "count", () => w.number), w.number],
  "json.mset": (w) => DOCUMENTS["json.set"](w),
  "json.merge": (w) => DOCUMENTS["json.set"](w),
  "json.del": (w) => [w.remove("json")],
  "json.forget": (w) => [w.edit("json", ({ items }) => items.shift()), "$.items[0]"],
  "json.clear": (w) => member(w, "items", () => []),
  "json.numincrby": (w) => [...member(w, "count", (count) => count + 1), 1],
  "json.nummultby": (w) => [...member(w, "count", (count) => count * 2), 2],
  "json.numpowby": (w) => [...member(w, "count", () => 1), 0],
  "json.toggle": (w) => member(w, "flag", (flag) => !flag),
  "json.strappend": (w) => [...member(w, "text", (text) => text + w.word), `"${w.word}"`],
  "json.arrappend": (w) => [...member(w, "items", (items) => [...items, w.number]), w.number],
  "json.arrinsert": (w) => [...member(w, "items", (items) => [w.number, ...items]), 0, w.number],
  "json.arrpop": (w) => member(w, "items", (items) => items.slice(0, -1)),
  "json.arrtrim": (w) => [...member(w, "items", (items) => items.slice(0, 1)), 0, 0],
};

export const LATER_WRITES = { ...HASHES, ...STRINGS, ...STREAMS, ...ARRAYS, ...DOCUMENTS };

/** The writing commands that the model lacks, each with the reason. */
export const NOT_MODELLED = {
  migrate: "it needs another server, and reaches the log as DEL",
  xcfgset: "no command lists a stream's records of producers",
  xidmprecord: "no command lists a stream's records of producers",
};
