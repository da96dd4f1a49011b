// @ts-nocheck Expressions are made at run time.
import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { DatabaseError, memory, postgres } from "../mod.ts";
import * as models from "../models/mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { COLUMNS } from "../testdata/expression_columns.ts";
import { allowQueries, POSITIONS, prepare, things } from "../testdata/expression_positions.ts";
import { AGGREGATES, Drawer, SCALARS, WINDOW_FUNCTIONS } from "../testdata/random_expressions.ts";

const EXPRESSIONS_PER_SEED = 150;
const REFUSED_PERCENT = 2.7;
/** Among fewer expressions of fresh seeds, a function or the share may be missed by chance. */
const MIN_SAMPLE = 5_000;
const MAX_REFUSED_SHARE = 1 / 20;
/**
 * PostgreSQL refuses a generated column or an index whose value may depend on the session, or that
 * changes the case of a constant, which has no collation there.
 */
const BAD_DEFINITIONS = ["42P17", "42P22"];

const DRAWN = [SCALARS, AGGREGATES, WINDOW_FUNCTIONS].flatMap(Object.keys)
  .concat("filter", "over", "asc", "desc");
/**
 * The exports that the positions use, or that compute no value. `dynamic()` is SQLite's alone, and
 * settings are PostgreSQL's.
 */
const NOT_DRAWN = [
  ...["alias", "excluded", "identifier", "raw", "sql", "table", "view"],
  ...["join", "placeholder", "recursive", "dynamic"],
  ...["insertSchema", "many", "manyThrough", "model", "one", "tableWith", "updateSchema"],
  ...["selectSchema", "policy", "allowUnguarded", "currentSetting", "matchesSetting"],
];

Deno.test("The generator of expressions knows every exported function and column type", () => {
  const known = [...DRAWN, ...NOT_DRAWN, ...Object.values(COLUMNS).map(({ type }) => type)];
  const exported = Object.keys(models).filter((name) => /^[a-z]/.test(name));
  assertEquals(exported.filter((name) => !known.includes(name)), []);
});

/** A result as text, with sorted keys. Sums of doubles differ in their last digits. */
function textOf(result, hasTies) {
  return JSON.stringify(result, (_key, value) => {
    if (typeof value === "number" && !Number.isInteger(value)) return Number(value.toPrecision(13));
    if (value?.constructor === Object) {
      return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
    }
    if (typeof value === "bigint") return `${value}n`;
    // Of equal decimals, min() and max() may return any.
    const isDecimal = typeof value === "string" && /^-?\d+\.\d+$/.test(value);
    return hasTies && isDecimal ? value.replace(/\.?0+$/, "") : value;
  });
}

/** A constant outside an enumeration is refused while the expression is built. That is its outcome. */
function caseOf(draw, drawer) {
  try {
    return draw(drawer);
  } catch (error) {
    if (!error.message.startsWith("The value must be one of")) throw error;
    return { code: error.message, run: () => Promise.reject(error) };
  }
}

async function outcomeOf(db, { code, run }) {
  try {
    return { text: textOf(await run(db), /\b(?:min|max)\(/.test(code)) };
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    return { text: `${error.code}: ${error.message}`, error };
  }
}

function verdictOf(ours, theirs) {
  if (BAD_DEFINITIONS.includes(theirs.error?.cause?.code)) return "invalid";
  if (ours.error === undefined) return ours.text === theirs.text ? "agreed" : "differed";
  if (ours.error.code === "bad_value" && theirs.error?.code === "bad_value") return "agreed";
  const isNamed = /^bad_(?:query|value): Cannot .*\bSQLite\b/.test(ours.text);
  return isNamed && !/^(?:syntax|other|bad_query)$/.test(theirs.error?.code)
    ? "refused"
    : "differed";
}

/** Compares the expressions of a seed, and removes their functions and columns from `unused`. */
async function compareExpressions(seed, { lite, server, unused, refusals }) {
  // A statement takes only selects of its own database, so each gets the same expression anew.
  const sides = [lite, server].map((db) => ({ db, random: randomIntegers(seed) }));
  const positions = Object.entries(POSITIONS);
  const found = { agreed: [], refused: [], differed: [], invalid: [] };
  for (let turn = 0; turn - found.invalid.length < EXPRESSIONS_PER_SEED; turn++) {
    const [position, draw] = positions[turn % positions.length];
    const [drawn, twin] = sides.map(({ db, random }) => {
      const drawer = new Drawer(random, (name) => things[name]);
      allowQueries(drawer, db);
      const drawn = caseOf(draw, drawer);
      for (const name of [...drawer.functions, ...drawer.columns]) unused.delete(name);
      return drawn;
    });

    const [ours, theirs] = await Promise.all([outcomeOf(lite, drawn), outcomeOf(server, twin)]);
    const verdict = verdictOf(ours, theirs);
    if (verdict !== "invalid") refusals.count({ isRefused: verdict === "refused" });
    found[verdict]
      .push(`${position}: ${drawn.code}\n  SQLite     ${ours.text}\n  PostgreSQL ${theirs.text}`);
  }
  return found;
}

postgresTest(
  "Random expressions give PostgreSQL's result on SQLite, or are refused by name (seeded)",
  async () => {
    await using lite = memory();
    await using server = postgres(await cluster.createDatabase(), { prepare: false });
    await Promise.all([prepare(lite), prepare(server)]);

    const unused = new Set([...DRAWN, ...Object.keys(COLUMNS)]);
    const refusals = new RefusalCounter("expressions on SQLite");
    const total = { compared: 0, refused: 0 };
    for (const seed of drawSeeds(1)) {
      const { refused, differed } = await compareExpressions(seed, {
        lite,
        server,
        unused,
        refusals,
      });
      assertEquals(differed.slice(0, 10).join("\n"), "", `seed ${seed}`);
      total.compared += EXPRESSIONS_PER_SEED;
      total.refused += refused.length;
    }

    const figures = `${total.compared - total.refused} agreed, ${total.refused} refused`;
    refusals.check(REFUSED_PERCENT);
    if (IS_SHORT_FORM || total.compared >= MIN_SAMPLE) {
      assert(total.refused <= total.compared * MAX_REFUSED_SHARE, figures);
    }
    if (total.compared >= MIN_SAMPLE) assertEquals([...unused], []);
  },
);
