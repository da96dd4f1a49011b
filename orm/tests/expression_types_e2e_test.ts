// @ts-nocheck Expressions are made at run time.
/** Runs random expressions, and asks the compiler whether their rows fit the inferred types. */
import { assert, assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import * as orm from "../mod.ts";
import { COLUMNS, declareAll, rowsOf } from "../testdata/expression_columns.ts";
import {
  AGGREGATES,
  codeOf,
  Drawer,
  SCALARS,
  WINDOW_FUNCTIONS,
} from "../testdata/random_expressions.ts";

const CASES_PER_FUNCTION = IS_SOAK ? 12 : 4;
const REFUSED_PERCENT = 0;
const MIN_COMPILED_SHARE = 3 / 4;
/** Among fewer expressions of fresh seeds, a function or the share may be missed by chance. */
const MIN_SAMPLE = 3_000;
const FUNCTIONS = { ...SCALARS, ...AGGREGATES, ...WINDOW_FUNCTIONS };
const NAMES = Object.keys(COLUMNS);
const FRAMES = [
  { unit: "rows", start: { preceding: 2 } },
  { unit: "rows", start: { preceding: 2 }, end: { preceding: 1 } },
  { unit: "rows", start: { following: 1 }, end: "unbounded following" },
  { unit: "groups", start: "unbounded preceding", exclude: "current row" },
];
/** The types that a caller states for `cast()`. Any other kind is read as a string. */
const CAST_TYPES = {
  integer: "number",
  real: "number",
  bigint: "bigint",
  boolean: "boolean",
  timestamp: "Date",
  blob: "Uint8Array",
  // `unknown` would swallow the `null` beside it, and so state nothing.
  json: "string | number | boolean | object",
};

/** Columns with NULL, without it, and with the NULL of a left join. */
const loose = orm.table("loose", declareAll(NAMES));
const firm = orm.table("firm", declareAll(NAMES));
const missed = orm.alias(firm, "missed");
const TABLES = { loose, firm, missed };

function tableCode(name, suffix) {
  const columns = Object.entries(COLUMNS).map(([key, { type, args, isArray }]) =>
    `${key}: ${type}(${args.map(codeOf)})${isArray ? ".array()" : ""}${suffix}`
  );
  return `const ${name} = table("${name}", { id: integer().primaryKey(), ${columns} });`;
}

const PRELUDE = [
  `import * as orm from "${import.meta.resolve("../models/mod.ts")}";`,
  `const { ${Object.keys(FUNCTIONS)}, filter, over, table } = orm;`,
  `const { ${[...new Set(Object.values(COLUMNS).map(({ type }) => type))]} } = orm;`,
  tableCode("loose", ""),
  tableCode("firm", ".notNull()"),
  'const missed = orm.alias(firm, "missed");',
  "declare const subquery: orm.Select<undefined, orm.Scope, false>;",
  "type Scope = { loose: object; firm: object; missed: object | null };",
];

/** Draws expressions whose code is TypeScript, with each column from one of the three tables. */
class TypedDrawer extends Drawer {
  #homes = {};

  constructor(random, db) {
    super(random);
    this.read = (name) => TABLES[this.#homes[name] ??= this.pick(Object.keys(TABLES))][name];
    this.rows = (name) => db.select({ x: loose[name] }).from(loose);
  }

  declarations() {
    return Object.entries(this.#homes).map(([name, home]) => `const { ${name} } = ${home};`).join(
      " ",
    );
  }

  subquery(kind) {
    return this.labelled(this.rows(this.columnName(kind)), "subquery");
  }

  call(name, ...args) {
    const { sql, code } = super.call(name, ...args);
    if (name !== "cast") return this.labelled(sql, code);
    return this.labelled(sql, code.replace("(", `<${CAST_TYPES[args[1]] ?? "string"} | null>(`));
  }

  callOf(name) {
    const { draw, kinds } = FUNCTIONS[name];
    // `among()` would pass over a constant.
    const drawn = this.among({ [name]: { draw, kinds } }, this.pick(kinds));
    if (name in SCALARS) return drawn;
    if (name in AGGREGATES) {
      return this.chance(2) ? drawn : this.call("filter", drawn, this.any("boolean"));
    }

    const orderBy = [this.labelled(firm.id, "firm.id")];
    return this.call("over", drawn, { orderBy, frame: this.pick(FRAMES) });
  }
}

async function fill(db) {
  const rows = rowsOf(NAMES);
  const withoutNull = (row) =>
    Object.fromEntries(Object.entries(row).map(([key, cell]) => [key, cell ?? rows[0][key]]));

  await db.createTables(loose, firm);
  await db.insert(loose).values(rows).run();
  await db.insert(firm).values(rows.map(withoutNull)).run();
}

/** The values of an expression over all rows and over none. */
async function valuesOf(db, x) {
  const query = db.select({ x }).from(loose).innerJoin(firm, orm.eq(firm.id, loose.id))
    .leftJoin(missed, orm.and(orm.eq(missed.id, loose.id), orm.lt(loose.id, 3)));
  return [...await query.find(), ...await query.where(orm.or()).find()].map((row) => row.x);
}

/** The compiler's messages, by the index of their line. */
async function typeErrorsOf(lines) {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/drawn.ts`, lines.join("\n"));
  const { stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["check", "--import-map=import_map.json", `${folder.path}/drawn.ts`],
    cwd: fromFileUrl(new URL("../../", import.meta.url)),
    env: { NO_COLOR: "1" },
  }).output();

  // The notes that follow an error are indented, and point into other files.
  const errors = new TextDecoder().decode(stderr)
    .matchAll(/^TS\d+ \[ERROR\]: (?<message>\S.*)[^]*?drawn\.ts:(?<line>\d+)/gm);
  return new Map(Array.from(errors, ({ groups }) => [groups.line - 1, groups.message]));
}

/** Checks the expressions of a seed. Returns those that ran, and those that also compiled. */
async function checkExpressions(db, seed, refusals) {
  const random = randomIntegers(seed);
  const lines = [...PRELUDE];
  const cases = [];
  for (const name of Object.keys(FUNCTIONS)) {
    for (let turn = 0; turn < CASES_PER_FUNCTION; turn++) {
      const drawer = new TypedDrawer(random, db);
      let code, values;
      try {
        const drawn = drawer.callOf(name);
        code = drawn.code;
        values = await valuesOf(db, drawn.sql);
      } catch (error) {
        if (error.code !== "bad_value" && error.code !== "bad_query") throw error;
        // A constant that is not among an enumeration's values makes the program wrong.
        const isWrong = error.message === "The value must be one of small, large";
        if (!isWrong) refusals.count({ isRefused: true });
        continue;
      }

      refusals.count({ isRefused: false });
      cases.push({ name, at: lines.length });
      lines.push(
        `{ ${drawer.declarations()} const x = ${code};`,
        `const found: orm.FieldValue<typeof x, Scope>[] = [${[...new Set(values.map(codeOf))]}]; }`,
      );
    }
  }

  const errors = await typeErrorsOf([...lines, "const control: string = null;"]);
  assert(errors.has(lines.length), "The compiler must refuse the last line");
  assertEquals([...errors].filter(([at]) => at < PRELUDE.length), []);

  // The generator also mixes operands that the types keep apart, such as a `Date` and a day's text.
  const compiled = cases.filter(({ at }) => !errors.has(at));
  const wrong = compiled.filter(({ at }) => errors.has(at + 1))
    .map(({ at }) => `${lines[at]}\n  ${errors.get(at + 1)}`);
  console.log(
    `seed ${seed}: ${compiled.length} of ${cases.length} compiled, ${wrong.length} wrong`,
  );
  assertEquals(wrong.length, 0, `seed ${seed}\n${wrong.slice(0, 30).join("\n")}`);
  return { cases, compiled };
}

ifAllowed.test("The values of random expressions fit their types (seeded)", async () => {
  await using db = orm.memory();
  await fill(db);

  const missed = new Set(Object.keys(FUNCTIONS));
  const refusals = new RefusalCounter("calls of functions");
  const total = { cases: 0, compiled: 0 };
  for (const seed of drawSeeds(1)) {
    const { cases, compiled } = await checkExpressions(db, seed, refusals);
    for (const { name } of compiled) missed.delete(name);
    total.cases += cases.length;
    total.compiled += compiled.length;
  }

  refusals.check(REFUSED_PERCENT);
  if (IS_SHORT_FORM || total.cases >= MIN_SAMPLE) {
    assertEquals([...missed], []);
    assert(total.compiled >= total.cases * MIN_COMPILED_SHARE, JSON.stringify(total));
  }
});

ifAllowed.test("A comparison may be NULL if a function of untyped JSON may be", async () => {
  const operands = [
    "caseWhen([[firm.free, loose.data]])",
    "over(lag(loose.data))",
    "over(lead(loose.data))",
    "over(nthValue(loose.data, 2))",
  ];
  const lines = operands.map((operand) =>
    `{ const x = eq(${operand}, 1); const found: orm.FieldValue<typeof x, Scope> = null; }`
  );

  const errors = await typeErrorsOf([...PRELUDE, ...lines, "const control: string = null;"]);
  assertEquals([...errors.keys()], [PRELUDE.length + lines.length]);
});
