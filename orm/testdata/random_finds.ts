// @ts-nocheck Queries are made at run time.
/** Draws the rows of a small site, and calls of `Schema.find()` for any of its users. */
import * as orm from "../mod.ts";

const { bigint, integer, many, manyThrough, one, table, text, timestamp } = orm;

const tagged = { read: (id) => `#${id}`, write: (tag) => Number(tag.slice(1)) };
const common = () => ({ id: integer().primaryKey(), tenant: text(), rank: integer() });
const softly = (t) => ({ softDelete: t.deletedAt });

/** Several tables have columns of one name, which plain SQL may use without its table. */
export const TABLES = {
  people: table("people", {
    ...common(),
    handle: text().unique(),
    bossId: integer("boss_id"),
    deletedAt: timestamp(),
  }, softly),
  posts: table("posts", {
    ...common(),
    authorId: integer().mapped(tagged, { scale: 1 }),
    editor: text(),
    views: bigint(),
    price: orm.numeric(8, 2),
    details: orm.json(),
    deletedAt: timestamp(),
  }, softly),
  notes: table(`notes_${"n".repeat(57)}`, { ...common(), postId: bigint(), authorId: integer() }),
  profiles: table("profiles", { ...common(), personId: integer() }, (t) => ({
    indexes: [{ columns: [t.personId], unique: true }],
  })),
  // The database does not have this constraint.
  badges: table("badges", { ...common(), personId: integer().unique() }),
};
const STORED_BADGES = table("badges", { ...common(), personId: integer() });

export const RELATIONS = {
  people: {
    boss: one("people", { from: "bossId", to: "id" }),
    staff: many("people", { from: "id", to: "bossId" }),
    profile: one("profiles", { from: "id", to: "personId" }),
    badge: one("badges", { from: "id", to: "personId" }),
    posts: many("posts", { from: "id", to: "authorId" }),
    edited: many("posts", { from: "handle", to: "editor" }),
    anyNote: one("notes", { from: "id", to: "authorId" }),
  },
  posts: {
    author: one("people", { from: "authorId", to: "id" }),
    requiredAuthor: one("people", { from: "authorId", to: "id", required: true }),
    editedBy: one("people", { from: "editor", to: "handle" }),
    notes: many("notes", { from: "id", to: "postId" }),
    peers: many("notes", { from: ["tenant", "rank"], to: ["tenant", "rank"] }),
    readers: manyThrough("people", {
      from: "id",
      through: "notes",
      throughFrom: "postId",
      throughTo: "authorId",
      to: "id",
    }),
  },
  notes: {
    post: one("posts", { from: "postId", to: "id" }),
    author: one("people", { from: "authorId", to: "id" }),
  },
  profiles: { person: one("people", { from: "personId", to: "id" }) },
  badges: {},
};

export const TENANTS = ["a", "b"];
const HANDLES = ["ada", "Ada", "bob", "cy ", "di", "eve", "flo", "gus"];
const IDS = [1, 2, 3, 4, 5, 6, 7, 8];
const STORED = Object.values({ ...TABLES, badges: STORED_BADGES });

export const createSite = (db) => db.createTables(...STORED);
export const TABLE_NAMES = STORED.map((stored) => stored[orm.TABLE].name);

/** Replaces all rows. Keys may be NULL, or have no row. */
export async function fillSite(db, choices) {
  const maybe = (values) => choices.oneIn(5) ? null : choices.pick(values);
  const key = () => maybe([...IDS, 99]);
  const deletedAt = () => choices.oneIn(6) ? new Date(0) : null;
  const cells = {
    people: (id) => ({ handle: HANDLES[id - 1], bossId: key(), deletedAt: deletedAt() }),
    posts: () => ({
      authorId: maybe(IDS.map(tagged.read)),
      editor: maybe(HANDLES),
      views: maybe([1n, 2n ** 60n]),
      price: maybe(["1.50", "10.00"]),
      details: maybe([{ pages: 1 }, []]),
      deletedAt: deletedAt(),
    }),
    notes: () => ({ postId: maybe(IDS.map(BigInt)), authorId: key() }),
    profiles: (id) => ({ personId: choices.oneIn(4) ? null : 9 - id }),
    badges: () => ({ personId: key() }),
  };

  await db.script(TABLE_NAMES.map((name) => `DELETE FROM ${name};`).join(""));
  for (const [name, model] of Object.entries(TABLES)) {
    const rows = IDS.map((id) => ({
      id,
      tenant: choices.pick(TENANTS),
      rank: maybe([1, 2, 3]),
      ...cells[name](id),
    }));
    await db.insert(model).values(rows).run();
  }
}

/**
 * Each draws a function of `value()`, which gives an expression for one of some values. Calls that
 * differ only in these values have the same form.
 */
const CONDITIONS = [
  (t) => (value) => orm.eq(t.tenant, value(TENANTS)),
  (t) => (value) => orm.or(orm.gt(t.rank, value([0, 1, 2])), orm.isNull(t.rank)),
  (t) => (value) => orm.inArray(t.id, [value(IDS), value(IDS), value(IDS)]),
  (t) => (_value, pick) => orm.notInArray(t.id, Array.from({ length: 9 }, () => pick([1, 2, 50]))),
  () => (value) => orm.sql`id <> ${value(IDS)} OR rank = 1`,
  (t) => (value, pick) => {
    // One expression twice, or two that look alike.
    const first = orm.ne(t.id, value(IDS));
    return orm.and(first, pick([true, false]) ? first : orm.ne(t.id, value(IDS)));
  },
  (t) => (value) => orm.eq(t.id, value([1, 2, "not a number"])),
  () => () => orm.sql`no_such_column = 1`,
];
const LIKELY_CONDITIONS = [...Array(5).fill(CONDITIONS.slice(0, -2)).flat(), ...CONDITIONS];

const someOf = (choices, list) => list.filter(() => choices.oneIn(2));
const keysOf = (name) => [...TABLES[name][orm.TABLE].columns.keys()];
const mapValues = (entries, ...given) =>
  Object.fromEntries(entries.map(([key, make]) => [key, make(...given)]));

/** How to draw each option of `find()`. */
export const OPTIONS = {
  where: (choices, name) => choices.pick(LIKELY_CONDITIONS)(TABLES[name]),
  orderBy(choices, name) {
    const { id, rank } = TABLES[name];
    const first = choices.pick([orm.desc(id), rank, orm.desc(rank).nullsLast(), orm.sql`tenant`]);
    return () => [first, id];
  },
  limit: () => (_value, pick) => pick([0, 1, 2, 5, 5, 200]),
  offset: () => (_value, pick) => pick([0, 1, 2]),
  columns(choices, name) {
    const columns = someOf(choices, keysOf(name));
    return () => columns;
  },
  omit(choices, name) {
    const omit = [choices.pick(keysOf(name))];
    return () => omit;
  },
  computed: (_choices, name) => (value) => ({ next: orm.add(TABLES[name].id, value(IDS)) }),
  withDeleted: () => (_value, pick) => pick([true, false]),
  count(choices, name) {
    const entries = drawRelations(choices, name).map(([key, { to }]) => [
      key,
      choices.oneIn(2) ? () => true : OPTIONS.where(choices, to),
    ]);
    return (...given) => mapValues(entries, ...given);
  },
  with(choices, name, depth) {
    const entries = drawRelations(choices, name).map(([key, { to }]) => {
      choices.cover(`${name}.${key}`);
      return [key, choices.oneIn(3) ? () => true : drawOptions(choices, to, depth + 1)];
    });
    return (...given) => mapValues(entries, ...given);
  },
};

function drawRelations(choices, name) {
  const all = Object.entries(RELATIONS[name]);
  if (all.length === 0) return [];
  return [...new Set(Array.from({ length: choices.pick([1, 2, 3]) }, () => choices.pick(all)))];
}

/** Draws the form of a call. The result makes its options from `value()` and `pick()`. */
export function drawOptions(choices, name, depth = 0) {
  const isDrawn = (option) =>
    option === "with"
      ? depth === 0 || (depth < 3 && choices.oneIn(2))
      : choices.oneIn(option === "where" ? 2 : option === "computed" ? 10 : 5);
  const names = Object.keys(OPTIONS).filter(isDrawn);
  choices.cover(...names);

  const entries = names.map((option) => [option, OPTIONS[option](choices, name, depth)]);
  return (...given) => mapValues(entries, ...given);
}

/** A result as plain data that also shows the order of properties, and which objects are shared. */
export function describeResult(result, seen = new Map()) {
  if (typeof result !== "object" || result === null || result instanceof Date) return result;
  if (seen.has(result)) return `the same as object ${seen.get(result)}`;

  seen.set(result, seen.size);
  return Array.isArray(result)
    ? result.map((item) => describeResult(item, seen))
    : Object.entries(result).map(([key, item]) => ({ [key]: describeResult(item, seen) }));
}
