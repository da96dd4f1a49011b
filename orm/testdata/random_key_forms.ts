// @ts-nocheck Tables are made at run time.
/** Draws keys that store the program's values in different ways, and pairs them in JavaScript. */
import { isDeepStrictEqual } from "node:util";
import { schemaOf, waysToRead } from "./random_relations.ts";

/** The number of cases that a test draws outside of a soak. */
export const KEY_FORM_SEEDS = 60;

const form = (name, type, read, write) => ({ name, type, mapping: read && { read, write } });
const STATES = ["DRAFT", "LIVE", "GONE"];
const UUID = "0a000000-0000-4000-8000-00000000000";

function toUuid(bytes) {
  return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Values of the program's, and the ways to store them. */
export const KEY_FORMS = [
  {
    values: STATES,
    forms: [
      form("plain name", "text"),
      form("position", "integer", (n) => STATES[n], (name) => STATES.indexOf(name)),
      form("prefixed", "text", (text) => text.slice(2), (name) => `s:${name}`),
      form("lower case", "text", (text) => text.toUpperCase(), (name) => name.toLowerCase()),
      form("document", "json", ({ name }) => name, (name) => ({ name })),
    ],
  },
  {
    values: [0, 1, 2, 100],
    forms: [
      form("plain number", "integer"),
      form("plain double", "real"),
      form("from zero", "integer", (n) => n + 1, (n) => n - 1),
      form("hundredths", "bigint", (n) => Number(n) / 100, (n) => BigInt(n * 100)),
      form("halves", "numeric", (text) => text * 2, (n) => String(n / 2)),
      form("padded", "text", Number, (n) => String(n).padStart(4, "0")),
    ],
  },
  {
    values: [0, 5_000, 5_000_000].map((time) => new Date(time)),
    forms: [
      form("plain moment", "timestamp"),
      form("seconds", "integer", (n) => new Date(n * 1_000), (date) => date / 1_000),
      form("milliseconds", "real", (n) => new Date(n), Number),
      form("ISO text", "text", (text) => new Date(text), (date) => date.toISOString()),
    ],
  },
  {
    values: [1, 2, 3].map((digit) => UUID + digit),
    forms: [
      form("plain UUID", "uuid"),
      form("UUID as text", "text"),
      form("bytes", "blob", toUuid, (text) => Uint8Array.fromHex(text.replaceAll("-", ""))),
    ],
  },
  {
    values: [true, false],
    forms: [
      form("plain truth", "boolean"),
      form("letter", "text", (text) => text === "y", (truth) => truth ? "y" : "n"),
    ],
  },
];
/** These are conditions in SQL, which sees only the stored values, and so may be refused. */
const IN_SQL = ["some", "none", "every", "field"];

/** The values of one part of a key, and its form on each side. At least one has a mapping. */
function drawPart(choices) {
  const { values, forms } = choices.pick(KEY_FORMS);
  const sides = [choices.pick(forms), choices.pick(forms.filter(({ mapping }) => mapping))];
  return { values, sides: choices.oneIn(2) ? sides : sides.toReversed() };
}

async function filledTable(orm, db, choices, name, parts, side) {
  const keys = parts.map(({ sides }, at) => {
    const { type, mapping } = sides[side];
    return [`key${at}`, mapping ? orm[type]().mapped(mapping) : orm[type]()];
  });
  const columns = { id: orm.integer().primaryKey(), other: orm.integer() };
  const table = orm.table(name, { ...columns, ...Object.fromEntries(keys) });

  const length = choices.pick([1, 4, 9]);
  const cell = ({ values }, at) => [`key${at}`, choices.oneIn(10) ? null : choices.pick(values)];
  const rows = Array.from({ length }, (_, index) => ({
    id: index + 1,
    other: length - index,
    ...Object.fromEntries(parts.map(cell)),
  }));
  await db.createTables(table);
  await db.insert(table).values(rows).run();
  return [table, rows];
}

/** Runs one case with the functions of `orm`, and returns the ways that differ from JavaScript. */
export async function checkKeyForms(orm, db, choices, refusals) {
  const parts = Array.from({ length: choices.pick([1, 1, 2]) }, () => drawPart(choices));
  await db.script("DROP TABLE IF EXISTS parents; DROP TABLE IF EXISTS children");
  const [parents, parentRows] = await filledTable(orm, db, choices, "parents", parts, 0);
  const [children, childRows] = await filledTable(orm, db, choices, "children", parts, 1);

  const names = parts.map((_, at) => `key${at}`);
  const schema = schemaOf(orm, parents, children, names);
  const groups = parentRows.map((parent) =>
    childRows.filter((child) =>
      names.every((name) => parent[name] !== null && isDeepStrictEqual(parent[name], child[name]))
    )
  );
  const forms = parts.flatMap(({ sides }) => sides.map(({ name }) => name));
  if (groups.flat().length > 0) choices.cover(...forms);

  const faults = [];
  for (const { uses, of, read } of waysToRead(orm, db, schema, parents, children)) {
    const expected = groups.map(of);
    const actual = await read().catch((error) => `${error.code}: ${error.message}`);
    const mayRefuse = IN_SQL.includes(uses[0]) && parts.some(({ sides }) => sides[0] !== sides[1]);
    const isRefused = String(actual).startsWith("bad_query: Cannot pair");
    refusals.count({ isRefused });
    if (mayRefuse && isRefused) continue;

    if (!isDeepStrictEqual(actual, expected)) {
      faults.push({ text: `${uses} of ${forms.join(", ")}`, actual, expected });
    }
  }
  return faults;
}
