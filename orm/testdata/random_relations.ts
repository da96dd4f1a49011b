// @ts-nocheck Tables are made at run time.
/** Draws two keys and their rows, and compares every way to read a relation with a join. */
import { isDeepStrictEqual } from "node:util";
import { NUMBER_MAPPINGS, NUMBER_TYPES, numberCodec, WRAPPERS } from "./column_mappings.ts";

/** The ways to compare text that a database has, as types. */
export const COLLATIONS = {
  sqlite: ["TEXT COLLATE NOCASE", "TEXT COLLATE RTRIM", "TEXT COLLATE BINARY"],
  postgres: ["citext", "char(5)", 'text COLLATE "C"', 'text COLLATE "letters"'],
};

/** The number of cases that a test draws outside of a soak. */
export const RELATION_SEEDS = { sqlite: 250, postgres: 130 };

/** Gives PostgreSQL the types of {@linkcode COLLATIONS}. */
export async function addCollations(db) {
  if (db.dialect.name === "sqlite") return;
  await db.script(`CREATE EXTENSION citext;
    CREATE COLLATION letters (provider = icu, locale = 'und-u-ks-level1', deterministic = false)`);
}

const WORDS = ["ada", "Ada", "ADA", "adA", "ada ", "éva", "eva", "Éva", "a-b", "ab", ""];
const MOMENTS = ["2027-03-01T00:00:00Z", "2027-03-01T10:00:01Z", "1999-12-31T23:59:59Z"];
const FINE_MOMENTS = ["00.123", "00.123456", "00.123457", "00.124"].map((seconds) =>
  `2027-03-01T10:00:${seconds}Z`
);
const UUID = "0a000000-0000-4000-8000-00000000000";
const dates = (texts) => texts.map((text) => new Date(text));
const key = (type, values, ...args) => ({ type, values, args });
const list = (type, values) => ({ ...key(type, values), isArray: true });

/** Keys whose types can be joined with each other, with values that are equal in several ways. */
const FAMILIES = [
  [
    key("integer", [0, 1, 2, 10, -1]),
    key("bigint", [0n, 1n, 2n, 10n, 2n ** 53n, 2n ** 53n + 1n]),
    key("real", [0, 1, 1.5, 10, 0.1]),
    key("numeric", ["1", "1.0", "1.00", "1.5", "10", "0", "9007199254740993"]),
    key("numeric", ["1", "2", "10", "-1"], 10, 0),
    key("numeric", ["1", "1.5", "10", "0.1"], 10, 2),
  ],
  [key("text", WORDS), key("varchar", WORDS, 5), key("enumeration", WORDS, ...WORDS)],
  [key("text", WORDS)],
  [
    { ...key("timestamp", dates([...MOMENTS, ...FINE_MOMENTS])), mayBeFine: true },
    ...["offset", "datetime", "milliseconds", "seconds"].map((format) =>
      key("timestamp", dates(MOMENTS), { format })
    ),
    key("instant", [...MOMENTS, ...FINE_MOMENTS]),
    key("date", ["2027-03-01", "1999-12-31"]),
  ],
  [{ ...key("timestamp", dates(FINE_MOMENTS)), mayBeFine: true }],
  [key("instant", FINE_MOMENTS)],
  [key("enumeration", ["a", "b", "A"], "a", "b", "A")],
  [key("time", ["09:00:00", "09:00:00.5", "09:00:00.500001"])],
  [key("interval", ["P1D", "PT24H", "P1M", "P30D", "PT1S"])],
  [key("uuid", [`${UUID}1`, `${UUID}2`, `${UUID}1`.toUpperCase()])],
  [key("boolean", [true, false])],
  [key("blob", [Uint8Array.of(), Uint8Array.of(0), Uint8Array.of(0, 255), Uint8Array.of(65)])],
  [key("json", [{ a: 1, b: 2 }, { b: 2, a: 1 }, { a: 1 }, [1], "1", 1])],
  [{ ...key("dynamic", [1, 1n, 1.5, "1", "a", Uint8Array.of(1)]), only: "sqlite" }],
  [list("text", [["a"], ["a", "b"], ["a,b"], []])],
  [list("numeric", [["1.0"], ["1.00"], ["1", "2"]])],
];
/** Numbers, texts and moments have the most ways to differ. */
const WEIGHTED = [
  ...FAMILIES,
  ...[0, 0, 0, 0, 1, 2, 2, 2, 2, 3, 3, 4].map((index) => FAMILIES[index]),
];
const ROW_COUNTS = [1, 2, 7, 12];

function drawMapping(choices, { type, isArray }) {
  const names = [undefined, undefined, undefined, ...Object.keys(WRAPPERS)];
  if (type in NUMBER_TYPES && !isArray) names.push("rounded");
  return choices.pick(names);
}

/** The two columns of one part of a key. */
function drawPair(choices, dialect) {
  const family = choices.pick(WEIGHTED.filter(([{ only }]) => (only ?? dialect) === dialect));
  const isText = family[0].values === WORDS;
  const drawCollation = () =>
    isText && !choices.oneIn(4) ? choices.pick(COLLATIONS[dialect]) : undefined;
  const shared = choices.oneIn(3) ? undefined : drawCollation();
  // Tables that another program made may have a collation that the models do not know.
  const isDeclared = shared === undefined || choices.oneIn(2);
  const fitting = family.filter(({ type }) => shared === undefined || type !== "enumeration");
  const isMappedAlike = choices.oneIn(2);
  const common = drawMapping(choices, family[0]);

  return [0, 1].map(() => {
    const column = choices.pick(fitting);
    // The type of an enumeration would be the name of an enum.
    const collation = column.type === "enumeration" ? undefined : shared ?? drawCollation();
    const mapping = isMappedAlike ? common : drawMapping(choices, column);
    // A table that another program made may also keep the microseconds of a `timestamp()`.
    const isFine = column.mayBeFine && dialect === "postgres";
    return { ...column, collation, isDeclared, isFine, mapping };
  });
}

function declare(orm, { type, args, isArray, collation, isDeclared, mapping, isFine }, isModel) {
  let column = orm[type](...args);
  if (isFine && !isModel) column = column.databaseType("timestamptz");
  if (isArray) column = column.array();
  if (collation !== undefined && (isDeclared || !isModel)) column = column.databaseType(collation);
  // A relation to a key that the model calls unique is joined, though the rows may repeat it.
  if (isModel) column = column.unique();
  if (mapping === undefined || !isModel) return column;
  return column.mapped(WRAPPERS[mapping] ?? numberCodec(type, mapping));
}

/** Whether two keys have different mappings, so that only a foreign key pairs them in SQL. */
function needsReference([first, second]) {
  if (first.mapping !== second.mapping) return true;
  return first.mapping in NUMBER_MAPPINGS && first.type !== second.type;
}

/** A table as it is stored, and its model, whose keys refer to the columns in `targets`. */
function tablesOf(orm, name, keys, targets = []) {
  const keyAt = (at, isModel) => {
    const column = declare(orm, keys[at], isModel);
    return isModel && targets[at] ? column.references(() => targets[at]) : column;
  };
  return [false, true].map((isModel) =>
    orm.table(name, {
      id: orm.integer().primaryKey(),
      other: orm.integer(),
      ...Object.fromEntries(keys.map((_, at) => [`key${at}`, keyAt(at, isModel)])),
    })
  );
}

async function fill(orm, db, choices, table, keys) {
  const count = choices.pick(ROW_COUNTS);
  const cell = ({ values, isFine }) => {
    if (choices.oneIn(10)) return null;
    if (isFine && choices.oneIn(2)) return orm.raw(`'${choices.pick(FINE_MOMENTS)}'`);
    return choices.pick(values);
  };
  const rows = Array.from({ length: count }, (_, index) => ({
    id: index + 1,
    other: count - index,
    ...Object.fromEntries(keys.map((column, at) => [`key${at}`, cell(column)])),
  }));
  await db.createTables(table);
  await db.insert(table).values(rows).run();
}

const ids = (rows) => rows.map(({ id }) => id);
const ascending = (numbers) => numbers.toSorted((a, b) => a - b);

/**
 * The ways to read a relation, by the functions that they use. Each gives an answer for every parent,
 * which `of` computes from the children that the join finds for it.
 */
export function waysToRead(orm, db, schema, parents, children) {
  const orderBy = [parents.id];
  const all = { orderBy: [children.id] };
  const find = async (options, answer) =>
    (await schema.find(db, "parents", { orderBy, ...options })).map(answer);
  const childIds = (row) => ids(row.children);
  const holds = (condition) =>
    find(
      { computed: { holds: orm.caseWhen([[condition, orm.value(1)]], orm.value(0)) } },
      (row) => row.holds === 1,
    );
  const first = async (method) => {
    const rows = [];
    for (const { id } of (await find({}, (row) => row))) {
      const options = { where: orm.eq(parents.id, id), with: { children: all } };
      rows.push(await schema[method](db, "parents", options));
    }
    return rows.map(childIds);
  };
  const same = (found) => ids(found);

  return [
    { uses: ["find", "many"], of: same, read: () => find({ with: { children: all } }, childIds) },
    { uses: ["first"], of: same, read: () => first("first") },
    { uses: ["firstOrThrow"], of: same, read: () => first("firstOrThrow") },
    {
      uses: ["one"],
      of: (found) => found[0]?.id,
      read: () => find({ with: { child: all } }, (row) => row.child?.id),
    },
    {
      uses: ["one"],
      of: (found) => found.length > 0 || null,
      read: () =>
        find(
          { with: { child: true, children: true } },
          (row) => row.child && childIds(row).includes(row.child.id),
        ),
    },
    {
      uses: ["prepare"],
      of: same,
      read: async () =>
        (await schema.prepare(db, "parents", { orderBy, with: { children: all } }).find())
          .map(childIds),
    },
    {
      uses: ["manyThrough"],
      of: (found) => [ascending(found.map(({ other }) => other)), found.length],
      read: () =>
        find(
          { with: { others: true }, count: { others: true } },
          (row) => [ascending(ids(row.others)), row._count.others],
        ),
    },
    {
      uses: ["find"],
      of: (found) => ({ children: found.slice(1, 3).map(({ id }) => ({ id })) }),
      read: () =>
        find(
          { columns: [], with: { children: { ...all, columns: ["id"], limit: 2, offset: 1 } } },
          (row) => row,
        ),
    },
    {
      uses: ["find"],
      of: (found) => found.filter(({ id }) => id > 1).length,
      read: () =>
        find({ count: { children: orm.gt(children.id, 1) } }, (row) => row._count.children),
    },
    {
      uses: ["page"],
      of: same,
      read: async () =>
        (await schema.page(db, "parents", { orderBy, limit: 50, with: { children: all } })).rows
          .map(childIds),
    },
    {
      uses: ["load"],
      needsKeys: true,
      of: same,
      read: async () =>
        (await schema.load(db, "parents", await find({}, (row) => row), { children: all }))
          .map(childIds),
    },
    {
      uses: ["related"],
      needsKeys: true,
      of: same,
      read: async () =>
        (await Promise.all(
          await find({}, (row) => schema.related(db, "parents", row, "children", all)),
        )).map(ids),
    },
    {
      uses: ["some"],
      of: (found) => found.length > 0,
      read: () => holds(schema.some("parents", "children")),
    },
    {
      uses: ["none"],
      of: (found) => found.length === 0,
      read: () => holds(schema.none("parents", "children")),
    },
    {
      uses: ["every"],
      of: (found) => found.every(({ id }) => id > 2),
      read: () => holds(schema.every("parents", "children", orm.gt(children.id, 2))),
    },
    {
      uses: ["field"],
      of: (found) => found.length,
      read: () =>
        find({ computed: { n: schema.field("parents", "children", orm.count()) } }, ({ n }) => n),
    },
  ];
}

const describe = ({ type, args, isArray, collation, isDeclared, mapping }) =>
  [
    `${type}(${type === "enumeration" ? "" : args.map((arg) => JSON.stringify(arg))})`,
    isArray && "array",
    collation && (isDeclared ? collation : `undeclared ${collation}`),
    mapping,
  ].filter(Boolean).join(" ");

/** The relations that {@linkcode waysToRead} follows, by the keys with these names. */
export function schemaOf(orm, parents, children, names) {
  const keys = { from: names, to: names };
  const through = { through: "children", throughFrom: names, throughTo: "other", to: "id" };
  return new orm.Schema({ parents, children, others: orm.alias(children, "others") }, {
    parents: {
      children: orm.many("children", keys),
      child: orm.one("children", keys),
      others: orm.manyThrough("others", { from: names, ...through }),
    },
  });
}

/** Whether a child's column takes the parent's key as it is read. A `char(5)` is read with padding. */
function canCopyKey([parent, child]) {
  const isPadded = ({ collation }) => collation === "char(5)";
  return parent.values === child.values && (!isPadded(parent) || isPadded(child));
}

/** Inserts a parent together with a child, and counts how often the relation finds that child. */
async function insertFamily(orm, db, schema, parents, keys) {
  const id = Math.max(...ROW_COUNTS) + 1;
  const values = keys.map(({ type, values: [stored], mapping }, at) => {
    const codec = mapping && (WRAPPERS[mapping] ?? numberCodec(type, mapping));
    return [`key${at}`, codec ? codec.read(stored) : stored];
  });
  await schema.insert(db, "parents", { id, ...Object.fromEntries(values), children: [{ id }] });

  const parent = await schema.first(db, "parents", {
    where: orm.eq(parents.id, id),
    with: { children: true },
  });
  return parent.children.filter((child) => child.id === id).length;
}

/** Runs one case with the functions of `orm`, and returns the ways that differ from the join. */
export async function checkRelations(orm, db, choices) {
  const pairs = Array.from(
    { length: choices.pick([1, 1, 1, 2]) },
    () => drawPair(choices, db.dialect.name),
  );
  const [own, related] = [0, 1].map((side) => pairs.map((pair) => pair[side]));
  const [storedParents, parents] = tablesOf(orm, "parents", own);
  const targets = pairs.map((pair, at) => needsReference(pair) && parents[`key${at}`]);
  const [storedChildren, children] = tablesOf(orm, "children", related, targets);
  await db.script("DROP TABLE IF EXISTS parents; DROP TABLE IF EXISTS children");
  await fill(orm, db, choices, storedParents, own);
  await fill(orm, db, choices, storedChildren, related);

  const names = pairs.map((_, at) => `key${at}`);
  const on = orm.and(...names.map((name) => orm.eq(storedChildren[name], storedParents[name])));
  const joined = await db
    .select({ parent: storedParents.id, id: storedChildren.id, other: storedChildren.other })
    .from(storedChildren).innerJoin(storedParents, on).orderBy(storedChildren.id).find()
    .catch((error) => {
      // PostgreSQL cannot choose between two collations.
      if (!/determine which collation/.test(error.message)) throw error;
    });
  if (joined === undefined) return [];
  const parentIds = ids(await db.select().from(storedParents).orderBy(storedParents.id).find());

  const schema = schemaOf(orm, parents, children, names);
  const text = pairs.map((pair) => pair.map(describe).join(" to ")).join(", and ");
  const faults = [];
  for (const { uses, needsKeys, of, read } of waysToRead(orm, db, schema, parents, children)) {
    // A row that the program passes has only what its mapping has left of the key.
    if (needsKeys && own.some(({ mapping }) => mapping === "rounded")) continue;

    const expected = parentIds.map((id) => of(joined.filter(({ parent }) => parent === id)));
    const actual = await read().catch((error) => `${error.code}: ${error.message}`);
    if (!isDeepStrictEqual(actual, expected)) {
      faults.push({ text: `${uses} of ${text}`, columns: pairs.flat(), actual, expected });
    }
    if (joined.length > 0) {
      choices.cover(...uses, ...pairs.flat().flatMap((c) => [c.type, c.collation, c.mapping]));
    }
  }

  if (pairs.every(canCopyKey)) {
    const actual = await insertFamily(orm, db, schema, parents, own)
      .catch((error) => `${error.code}: ${error.message}`);
    if (actual !== 1) {
      faults.push({ text: `insert of ${text}`, columns: pairs.flat(), actual, expected: 1 });
    }
    choices.cover("insert");
  }
  return faults;
}
