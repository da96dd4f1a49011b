// @ts-nocheck Expressions are made at run time.
import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { PLAIN_KIND } from "../columns/bare_names.ts";
import { memory, postgres, raw } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { fill, isRefusal, outcomeOf, POSITIONS, TYPES } from "../testdata/plain_expressions.ts";

const EXPRESSIONS_PER_SEED = 120;
const REFUSED_PERCENT = 51.7;
/** Among fewer expressions of fresh seeds, the share may be missed by chance. */
const MIN_SAMPLE = 1_000;
const MIN_AGREED_SHARE = 1 / 3;
/** The operators that SQLite can parse. */
const OPERATORS = /^(?:[-+*/%=]|[<>]=?|<>|\|\||->>?)$/;
/** A random number has no result to compare, and the functions of texts are the database's own. */
const OTHER_FUNCTIONS = ["random", "substr", "substring"];
const CAST_NAMES = { int8: "bigint", int4: "integer", float8: "double precision", bool: "boolean" };
const CONDITIONS = ["where", "check", "checkTemplate"];
/** The types that SQLite stores in forms of our own, and their columns. All other SQL is SQLite's. */
const STORED_FORMS = ["numeric", "date", "timestamptz", "time", "interval", "jsonb"];
const SPECIAL_COLUMN = /\$(?![qsf]\b|ok\b|id\b)/;

const CATALOG = `
  SELECT 'operator' AS form, oprname::text AS name, oprresult AS result,
    array_remove(ARRAY[oprleft, oprright], 0) AS operands FROM pg_operator
  UNION ALL SELECT 'function', proname::text, prorettype, proargtypes::oid[] FROM pg_proc
    WHERE prokind = 'f' AND pronargs > 0
  UNION ALL SELECT 'cast', '', casttarget, ARRAY[castsource] FROM pg_cast`;

/** PostgreSQL's operators and casts, the functions that both databases have, and the standard's forms. */
async function formsOf(server, lite) {
  const functions = (await lite.query(raw("SELECT name FROM pragma_function_list")))
    .map(({ name }) => name);
  const catalog = await server.query(raw(`
    SELECT form, name, (SELECT typname::text FROM pg_type WHERE oid = result) AS result,
      (SELECT string_agg(typname, ' ' ORDER BY n) FROM unnest(operands) WITH ORDINALITY AS o (id, n)
        JOIN pg_type ON oid = id) AS operands
    FROM (${CATALOG}) AS catalog ORDER BY 1, 2, 3, 4`));

  const forms = [];
  const add = (result, operands, write) => forms.push({ result, operands, write });
  const cast = (type) => (a) => `CAST(${a} AS ${CAST_NAMES[type] ?? type})`;
  for (const { form, name, result, operands: names } of catalog) {
    const operands = names.split(" ");
    if (![result, ...operands].every((type) => type in TYPES)) continue;
    if (form === "cast") add(result, operands, cast(result));
    else if (form === "function" && functions.includes(name) && !OTHER_FUNCTIONS.includes(name)) {
      add(result, operands, (...all) => `${name}(${all.join(", ")})`);
    } else if (form === "operator" && OPERATORS.test(name)) {
      add(result, operands, (a, b) => b ? `${a} ${name} ${b}` : `${name} ${a}`);
    }
  }

  for (const type of Object.keys(TYPES)) {
    const [two, three] = [[type, type], [type, type, type]];
    add("text", [type], cast("text"));
    add("text", ["text", type], (a, b) => `${a} || ${b}`);
    add(type, two, (a, b) => `coalesce(${a}, ${b})`);
    add(type, two, (a, b) => `nullif(${a}, ${b})`);
    add(type, ["bool", ...two], (a, b, c) => `CASE WHEN ${a} THEN ${b} ELSE ${c} END`);
    add("int8", two, (a, b) => `CASE ${a} WHEN ${b} THEN 1 ELSE 2 END`);
    add("bool", [type], (a) => `${a} IS NULL`);
    add("bool", two, (a, b) => `${a} IS DISTINCT FROM ${b}`);
    add("bool", two, (a, b) => `(${a}, $id) > (${b}, 2)`);
    add("bool", three, (a, b, c) => `${a} BETWEEN ${b} AND ${c}`);
    add("bool", three, (a, b, c) => `${a} NOT IN (${b}, ${c})`);
  }
  add("numeric", ["numeric"], cast("numeric(10, 1)"));
  add("bool", ["text", "text"], (a, b) => `${a} LIKE ${b}`);
  add("bool", ["bool", "bool"], (a, b) => `${a} OR NOT ${b}`);
  return forms;
}

/** Draws an expression; `undefined` if one of its operations has no operand in a stored form. */
function drawExpression(pick, forms, type, depth, hasColumns) {
  const { columns, constants } = TYPES[type];
  if (depth === 0) {
    const names = hasColumns ? columns.map((name) => `$${name}`) : [];
    return pick(pick([names, names, constants].filter(({ length }) => length)) ?? ["NULL"]);
  }

  const { operands, write } = pick(forms.filter(({ result }) => result === type));
  let hasStoredForm = false;
  const texts = operands.map((operand) => {
    // PostgreSQL takes an integer for a decimal, and a decimal for a double.
    const given = pick([
      operand,
      operand,
      { numeric: "int8", float8: "numeric" }[operand] ?? operand,
    ]);
    const inner = drawExpression(pick, forms, given, pick([0, depth - 1]), hasColumns);
    if (inner === undefined) return undefined;

    hasStoredForm ||= STORED_FORMS.includes(given) && (!hasColumns || SPECIAL_COLUMN.test(inner));
    return /^\S+$|^\w+\([^()]*\)$|^CASE .* END$/.test(inner) ? inner : `(${inner})`;
  });
  return hasStoredForm && !texts.includes(undefined) ? write(...texts) : undefined;
}

/** Compares the expressions of a seed, and returns their descriptions by verdict. */
async function compareExpressions(seed, { lite, server, forms, refusals }) {
  const random = randomIntegers(seed);
  const pick = (list) => list[random(Math.max(1, list.length))];
  const found = { agreed: [], refused: [], differed: [] };
  for (let count = 0; count < EXPRESSIONS_PER_SEED;) {
    const [position, run] = pick(Object.entries(POSITIONS));
    const type = CONDITIONS.includes(position) ? "bool" : pick([...Object.keys(TYPES), "numeric"]);
    const text = drawExpression(pick, forms, type, pick([1, 1, 2, 2, 3]), position !== "default");
    const isStored = ["set", "generated", "default"].includes(position);
    const target = isStored ? pick(TYPES[type].targets) : TYPES[type].targets[0];
    // `date()` of a constant is SQLite's own function, on no column.
    if (text === undefined || /\bdate\(+'/.test(text)) continue;
    if (position === "default" && PLAIN_KIND.test(target().definition.kind)) continue;

    const theirs = await outcomeOf(() => run(server, text, target));
    if (theirs.error !== undefined) continue;
    const ours = await outcomeOf(() => run(lite, text, target));
    // SQLite's own error names a function that it has for queries alone.
    const isRefused = isRefusal(ours) || /no such function/.test(ours.text);
    found[ours.text === theirs.text ? "agreed" : isRefused ? "refused" : "differed"].push(
      `${position} as ${target().definition.kind}: ${text}\n  SQLite     ${ours.text}\n  PostgreSQL ${theirs.text}`,
    );
    refusals.count({ isRefused });
    count++;
  }
  return found;
}

postgresTest(
  "Random plain SQL on decimals, times and JSON gives PostgreSQL's result on SQLite, or is refused by name (seeded)",
  async () => {
    await using lite = memory();
    await using server = postgres(await cluster.createDatabase(), { prepare: false });
    await Promise.all([fill(lite), fill(server)]);
    const forms = await formsOf(server, lite);

    const refusals = new RefusalCounter("plain expressions on SQLite");
    const total = { compared: 0, agreed: 0 };
    for (const seed of drawSeeds(1)) {
      const { agreed, differed } = await compareExpressions(seed, {
        lite,
        server,
        forms,
        refusals,
      });
      const shortest = differed.sort((a, b) => a.indexOf("\n") - b.indexOf("\n")).slice(0, 50);
      assertEquals(differed.length, 0, `seed ${seed}\n${shortest.join("\n")}`);
      total.compared += EXPRESSIONS_PER_SEED;
      total.agreed += agreed.length;
    }

    const figures = `${forms.length} forms: ${total.agreed} of ${total.compared} agreed`;
    console.log(figures);
    refusals.check(REFUSED_PERCENT);
    if (IS_SHORT_FORM || total.compared >= MIN_SAMPLE) {
      assert(total.agreed >= total.compared * MIN_AGREED_SHARE, figures);
    }
  },
);
