// @ts-nocheck: tests need no type annotations
/** A plain model of Redis' data, and the means to draw a write that is valid on it. */

/** Every lifetime is a whole number of these. */
export const HOUR_MS = 3_600_000;
const NAMES = Array.from({ length: 24 }, (_, index) => `k${index}`);

export const PALERMO = { words: [13.361389, 38.115556, "Palermo"], score: 3479099956230698 };
const DOCUMENT = { count: 2, flag: true, text: "", items: [1] };

/** The kinds of values: each with a first value, and the command that creates it. */
const KINDS = {
  string: { value: "a", command: ["set", "a"] },
  number: { value: 1, command: ["incr"] },
  list: { value: ["a", "b", "c"], command: ["rpush", "a", "b", "c"] },
  hash: { value: { a: 1, b: 2 }, command: ["hset", "a", 1, "b", 2] },
  set: { value: { a: 1, b: 1 }, command: ["sadd", "a", "b"] },
  zset: { value: { a: 1, b: 2 }, command: ["zadd", 1, "a", 2, "b"] },
  geo: { value: { Palermo: PALERMO.score }, command: ["geoadd", ...PALERMO.words] },
  hyperloglog: { value: { a: 1 }, command: ["pfadd", "a"] },
  stream: { value: { ids: [1], last: 1 }, command: ["xadd", 1, "n", 1] },
  array: { value: { 0: "a", 1: "b" }, command: ["arset", 0, "a", "b"] },
  json: { value: DOCUMENT, command: ["json.set", "$", JSON.stringify(DOCUMENT)] },
};

/** Each database maps a key to `{ key, kind, value, deadline, fieldDeadlines }`. */
export function emptyModel() {
  return { dbs: [new Map(), new Map()], libraries: new Set() };
}

/** Removes what has expired, and the collections that are empty. */
export function sweep(model, nowMs) {
  for (const db of model.dbs) {
    for (const { key, value, deadline, fieldDeadlines } of db.values()) {
      for (const field of Object.keys(fieldDeadlines)) {
        if (fieldDeadlines[field] <= nowMs) delete value[field];
        if (!(field in value)) delete fieldDeadlines[field];
      }

      const isEmpty = typeof value === "object" && Object.keys(value).length === 0;
      if (isEmpty || deadline <= nowMs) db.delete(key);
    }
  }
}

/** One write as it is drawn. Its methods change the model, and collect commands that prepare it. */
export class Write {
  commands = [];

  constructor(model, random, nowMs) {
    sweep(model, nowMs);
    Object.assign(this, { model, random, nowMs });
    this.index = Number(random.chance(0.2));
    this.db = model.dbs[this.index];

    // The operands, for the commands that need them.
    this.word = random.pick(["a", "b", "c", "d", "e"]);
    this.number = 1 + random.below(9);
    this.ttlMs = HOUR_MS * random.pick([1, 2, 3, 5, 8, 50]);
    this.deadline = nowMs + this.ttlMs;
  }

  first(...words) {
    this.commands.push(words);
  }

  anyName() {
    return this.random.pick(NAMES);
  }

  /** Returns the name of a key that does not exist. */
  freeName() {
    const free = NAMES.filter((key) => !this.db.has(key));
    return free.length > 0 ? this.random.pick(free) : `k${this.random.below(2 ** 30)}`;
  }

  /** Replaces a key in the model, and returns its name. */
  put(kind, value, { key = this.anyName(), deadline = Infinity } = {}) {
    this.db.set(key, { key, kind, value: structuredClone(value), deadline, fieldDeadlines: {} });
    return key;
  }

  /** Creates an entry, half of the time with a lifetime. */
  create(kind) {
    const { value, command: [name, ...words] } = KINDS[kind];
    const deadline = this.random.pick([Infinity, this.nowMs + 3 * HOUR_MS]);
    const key = this.put(kind, value, { key: this.freeName(), deadline });

    this.first(name, key, ...words);
    if (deadline !== Infinity) this.first("pexpireat", key, deadline);
    return this.db.get(key);
  }

  /** Returns an entry of a kind, or of any kind. It is usually an old one. */
  entry(kind) {
    const entries = [...this.db.values()].filter((entry) => !kind || entry.kind === kind);
    const isOld = entries.length > 0 && this.random.chance(0.9);
    return isOld ? this.random.pick(entries) : this.create(kind ?? "string");
  }

  /** Changes the value of an entry in place, and returns its key. */
  edit(kind, change) {
    const entry = this.entry(kind);
    change(entry.value, entry);
    return entry.key;
  }

  /** Replaces the value of an entry but not its lifetime, and returns its key. */
  map(kind, compute) {
    return this.edit(kind, (value, entry) => entry.value = compute(value));
  }

  /** Sets the deadline of an entry, and returns its key. */
  expire(deadline = this.deadline, kind) {
    return this.edit(kind, (_, entry) => entry.deadline = deadline);
  }

  /** Removes an entry, and returns its key. */
  remove(kind) {
    return this.edit(kind, (_, { key }) => this.db.delete(key));
  }
}
