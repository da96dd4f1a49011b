// @ts-nocheck: tests need no type annotations
/** The writing commands of Redis 7.0. Each changes the model, and returns its arguments. */
import { PALERMO } from "./_test_model.ts";

/** What Redis 7.0 dumps for the string "restored", and for a library named "old". */
const STRING_DUMP = atob("AAhyZXN0b3JlZAoAtWW42NJvCvQ=");
const LIBRARY_DUMP = atob(
  "9T0jIWx1YSBuYW1lPW9sZApyZWRpcy5yZWdpc3Rlcl9mdW5jdGlvbignb2xk" +
    "JywgZnVuY3Rpb24oKSBlbmQpCgCVLqTXtVhcSg==",
);

const putWord = (w, options) => w.put("string", w.word, options);
const putExpiring = (w) => putWord(w, { deadline: w.deadline });
const add = (w, amount) => w.map("number", (value) => value + amount);
const setFirstByte = (w, compute) =>
  w.map("string", (text) => String.fromCharCode(compute(text.charCodeAt(0))) + text.slice(1));

const STRINGS = {
  set: (w) =>
    w.random.pick([
      () => [putWord(w), w.word],
      () => [putExpiring(w), w.word, "px", w.ttlMs],
      () => [putWord(w, { key: w.freeName() }), w.word, "nx"],
      () => [putWord(w, w.entry()), w.word, "xx", "keepttl"],
    ])(),
  setnx: (w) => [putWord(w, { key: w.freeName() }), w.word],
  setex: (w) => [putExpiring(w), w.ttlMs / 1000, w.word],
  psetex: (w) => [putExpiring(w), w.ttlMs, w.word],
  getset: (w) => [putWord(w, { key: w.entry("string").key }), w.word],
  getdel: (w) => [w.remove("string")],
  getex: (w) => [w.expire(w.deadline, "string"), "px", w.ttlMs],
  mset: (w) => [putWord(w), w.word, putWord(w), w.word],
  msetnx: (w) => [...STRINGS.setnx(w), ...STRINGS.setnx(w)],
  incr: (w) => [add(w, 1)],
  decr: (w) => [add(w, -1)],
  incrby: (w) => [add(w, w.number), w.number],
  decrby: (w) => [add(w, -w.number), w.number],
  incrbyfloat: (w) => [add(w, w.number), `${w.number}.0`],
  append: (w) => [w.map("string", (text) => text + w.word), w.word],
  setrange: (w) => [setFirstByte(w, () => w.word.charCodeAt(0)), 0, w.word],
  setbit: (w) => [setFirstByte(w, (byte) => byte | 0x10), 3, 1],
  bitfield: (w) => [setFirstByte(w, () => 65 + w.number), "set", "u8", 0, 65 + w.number],
  bitop: (w) => ["or", ...derive(w, "string")],
  pfadd: (w) => [w.edit("hyperloglog", (seen) => seen[w.word] = 1), w.word],
  pfdebug: (w) => ["todense", w.entry("hyperloglog").key],
  pfmerge(w) {
    const source = w.entry("hyperloglog");
    return [w.edit("hyperloglog", (seen) => Object.assign(seen, source.value)), source.key];
  },
};

/** Stores a function of an entry under any name. Returns that name, and the entry's key. */
function derive(w, kind, compute = (value) => value) {
  const { key, value } = w.entry(kind);
  return [w.put(kind, compute(value)), key];
}

const LISTS = {
  lpush: (w) => [w.edit("list", (list) => list.unshift(w.word)), w.word],
  rpush: (w) => [w.edit("list", (list) => list.push(w.word)), w.word],
  lpushx: (w) => LISTS.lpush(w),
  rpushx: (w) => LISTS.rpush(w),
  lpop: (w) => [w.edit("list", (list) => list.shift())],
  rpop: (w) => [w.edit("list", (list) => list.pop())],
  blpop: (w) => [...LISTS.lpop(w), 1],
  brpop: (w) => [...LISTS.rpop(w), 1],
  lmpop: (w) => [1, w.map("list", (list) => list.slice(2)), "left", "count", 2],
  blmpop: (w) => [1, ...LISTS.lmpop(w)],
  lset: (w) => [w.map("list", (list) => list.with(-1, w.word)), -1, w.word],
  lrem: (w) => [w.map("list", (list) => list.filter((item) => item !== w.word)), 0, w.word],
  ltrim: (w) => [w.map("list", (list) => list.slice(1, 4)), 1, 3],
  linsert(w) {
    const { key, value } = w.entry("list");
    value.splice(1, 0, w.word);
    return [key, "after", value[0], w.word];
  },
  rpoplpush(w) {
    const source = w.entry("list");
    return [source.key, w.edit("list", (list) => list.unshift(source.value.pop()))];
  },
  brpoplpush: (w) => [...LISTS.rpoplpush(w), 1],
  lmove: (w) => [...LISTS.rpoplpush(w), "right", "left"],
  blmove: (w) => [...LISTS.lmove(w), 1],
  sort(w) {
    const [target, source] = derive(w, "list", (list) => list.toSorted());
    return [source, "alpha", "store", target];
  },
};

const increase = (w, kind) => w.edit(kind, (all) => all[w.word] = (all[w.word] ?? 0) + w.number);
const removeMember = (w, kind) => [w.edit(kind, (all) => delete all[w.word]), w.word];

const HASHES = {
  hset(w) {
    const { key, value, fieldDeadlines } = w.entry("hash");
    value[w.word] = w.number;
    delete fieldDeadlines[w.word];
    return [key, w.word, w.number];
  },
  hmset: (w) => HASHES.hset(w),
  hsetnx: (w) => [w.edit("hash", (hash) => hash[w.word] ??= w.number), w.word, w.number],
  hdel: (w) => removeMember(w, "hash"),
  hincrby: (w) => [increase(w, "hash"), w.word, w.number],
  hincrbyfloat: (w) => HASHES.hincrby(w),
};

const where = (all, test) => Object.fromEntries(Object.entries(all).filter(test));

/** Stores the members of two entries that pass a test. Sorted sets add up their scores. */
function combine(w, kind, test) {
  const [left, right] = [w.entry(kind), w.entry(kind)];
  const result = {};
  for (const member of Object.keys({ ...left.value, ...right.value })) {
    const [a = 0, b = 0] = [left.value[member], right.value[member]];
    if (test(a, b)) result[member] = kind === "set" ? 1 : a + b;
  }
  return [w.put(kind, result), ...kind === "set" ? [] : [2], left.key, right.key];
}

const SETS = {
  sadd: (w) => [w.edit("set", (set) => set[w.word] = 1), w.word],
  srem: (w) => removeMember(w, "set"),
  spop: (w) => [w.remove("set"), 9],
  smove(w) {
    const [source, target] = [w.entry("set"), w.entry("set")];
    const [member] = Object.keys(source.value);
    delete source.value[member];
    target.value[member] = 1;
    return [source.key, target.key, member];
  },
  sunionstore: (w) => combine(w, "set", (a, b) => a || b),
  sinterstore: (w) => combine(w, "set", (a, b) => a && b),
  sdiffstore: (w) => combine(w, "set", (a, b) => a && !b),
};

const ranked = (scores) => Object.keys(scores).sort().sort((a, b) => scores[a] - scores[b]);
const popRank = (w, rank) => w.edit("zset", (scores) => delete scores[ranked(scores).at(rank)]);
const aboveTwo = (scores) => where(scores, ([, score]) => score > 2);

function storeNearby(w, ...center) {
  const [target, source] = derive(w, "geo");
  return [source, ...center, 500, "km", "store", target];
}

const SORTED_SETS = {
  zadd: (w) => [w.edit("zset", (scores) => scores[w.word] = w.number), w.number, w.word],
  zincrby: (w) => [increase(w, "zset"), w.number, w.word],
  zrem: (w) => removeMember(w, "zset"),
  zremrangebyrank: (w) => [popRank(w, 0), 0, 0],
  zremrangebyscore: (w) => [w.map("zset", aboveTwo), 0, 2],
  zremrangebylex: (w) => [w.remove("zset"), "-", "+"],
  zrangestore: (w) => [...derive(w, "zset", aboveTwo), "(2", "+inf", "byscore"],
  zpopmin: (w) => [popRank(w, 0)],
  zpopmax: (w) => [popRank(w, -1)],
  bzpopmin: (w) => [popRank(w, 0), 1],
  bzpopmax: (w) => [popRank(w, -1), 1],
  zmpop: (w) => [1, popRank(w, 0), "min"],
  bzmpop: (w) => [1, 1, popRank(w, -1), "max"],
  zunionstore: (w) => combine(w, "zset", (a, b) => a || b),
  zinterstore: (w) => combine(w, "zset", (a, b) => a && b),
  zdiffstore: (w) => combine(w, "zset", (a, b) => a && !b),
  geoadd(w) {
    const key = w.edit("geo", (places) => places[w.word] = PALERMO.score);
    return [key, ...PALERMO.words.with(2, w.word)];
  },
  georadius: (w) => storeNearby(w, 15, 37),
  georadiusbymember: (w) => storeNearby(w, "Palermo"),
  geosearchstore: (w) => [...derive(w, "geo"), "fromlonlat", 15, 37, "byradius", 500, "km"],
};

const newGroup = () => ({ last: 0, consumers: {}, pending: {} });

function append({ key, value }) {
  value.ids.push(++value.last);
  return [key, value.last, "n", value.last];
}

/** Returns a stream that has the group "g", and an entry that the group has not read. */
function withGroup(w) {
  const entry = w.entry("stream");
  if (!entry.value.group) w.first("xgroup", "create", entry.key, "g", 0);
  entry.value.group ??= newGroup();
  w.first("xadd", ...append(entry));
  return { key: entry.key, stream: entry.value, group: entry.value.group };
}

function deliver(group, id, consumer) {
  group.consumers[consumer] = 1;
  group.pending[id] = consumer;
}

function readGroup({ key, stream, group }, consumer) {
  for (const id of stream.ids) if (id > group.last) deliver(group, id, consumer);
  group.last = stream.last;
  return ["group", "g", consumer, "streams", key, ">"];
}

/** Returns a stream whose last entry is pending in the group "g". */
export function withPending(w) {
  const found = withGroup(w);
  w.first("xreadgroup", ...readGroup(found, "a"));
  return found;
}

const STREAMS = {
  xadd: (w) => append(w.entry("stream")),
  xtrim: (w) => [w.edit("stream", (stream) => stream.ids = stream.ids.slice(-2)), "maxlen", 2],
  xdel(w) {
    const { key, value } = w.entry("stream");
    return [key, value.ids.pop() ?? 1];
  },
  xsetid(w) {
    const { key, value } = w.entry("stream");
    value.last += w.number;
    return [key, value.last];
  },
  xreadgroup: (w) => readGroup(withGroup(w), w.word),
  xack(w) {
    const { key, group } = withPending(w);
    const [id] = Object.keys(group.pending);
    delete group.pending[id];
    return [key, "g", id];
  },
  xclaim(w) {
    const { key, stream, group } = withPending(w);
    deliver(group, stream.last, w.word);
    return [key, "g", w.word, 0, stream.last];
  },
  xautoclaim: (w) => STREAMS.xclaim(w),
  "xgroup|create"(w) {
    const { key, value } = w.entry("stream");
    if (value.group) w.first("xgroup", "destroy", key, "g");
    value.group = newGroup();
    return [key, "g", 0];
  },
  "xgroup|destroy": (w) => [w.edit("stream", (stream) => delete stream.group), "g"],
  "xgroup|setid"(w) {
    const { key, stream, group } = withGroup(w);
    group.last = stream.last;
    return [key, "g", "$"];
  },
  "xgroup|createconsumer"(w) {
    const { key, group } = withGroup(w);
    group.consumers[w.word] = 1;
    return [key, "g", w.word];
  },
  "xgroup|delconsumer"(w) {
    const { key, group } = withPending(w);
    delete group.consumers.a;
    group.pending = where(group.pending, ([, consumer]) => consumer !== "a");
    return [key, "g", "a"];
  },
};

function rename(w, entry, key) {
  w.db.delete(entry.key);
  w.db.set(key, { ...entry, key });
  return [entry.key, key];
}

const KEYS = {
  del: (w) => [w.remove()],
  unlink: (w) => [w.remove(), "missing"],
  expire: (w) => [w.expire(), w.ttlMs / 1000],
  pexpire: (w) => [w.expire(), w.ttlMs],
  expireat: (w) => [w.expire(1_000), 1],
  pexpireat: (w) => [w.expire(), w.deadline],
  persist: (w) => [w.expire(Infinity)],
  rename: (w) => rename(w, w.entry(), w.anyName()),
  renamenx: (w) => rename(w, w.entry(), w.freeName()),
  copy(w) {
    const [entry, key] = [w.entry(), w.anyName()];
    w.model.dbs[1 - w.index].set(key, structuredClone({ ...entry, key }));
    return [entry.key, key, "db", 1 - w.index, "replace"];
  },
  move(w) {
    const [entry, other] = [w.entry(), w.model.dbs[1 - w.index]];
    if (!other.has(entry.key)) {
      other.set(entry.key, entry);
      w.db.delete(entry.key);
    }
    return [entry.key, 1 - w.index];
  },
  restore(w) {
    const key = w.put("string", "restored", { deadline: w.deadline });
    return [key, w.ttlMs, STRING_DUMP, "replace"];
  },
  "restore-asking": (w) => KEYS.restore(w),
  swapdb(w) {
    w.model.dbs.reverse();
    return [0, 1];
  },
  flushdb(w) {
    w.db.clear();
    return [];
  },
  flushall(w) {
    for (const db of w.model.dbs) db.clear();
    return [];
  },
};

const FUNCTIONS = {
  "function|load"({ model, word }) {
    model.libraries.add(word);
    return ["replace", `#!lua name=${word}\nredis.register_function('${word}', function() end)`];
  },
  "function|delete"(w) {
    const [name = w.word] = w.model.libraries;
    if (w.model.libraries.size === 0) w.first("function", "load", ...FUNCTIONS["function|load"](w));
    w.model.libraries.delete(name);
    return [name];
  },
  "function|flush"({ model }) {
    model.libraries.clear();
    return [];
  },
  "function|restore"({ model }) {
    model.libraries.add("old");
    return [LIBRARY_DUMP, "replace"];
  },
};

export const WRITES = {
  ...STRINGS,
  ...LISTS,
  ...HASHES,
  ...SETS,
  ...SORTED_SETS,
  ...STREAMS,
  ...KEYS,
  ...FUNCTIONS,
};
