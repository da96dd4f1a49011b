/**
 * Calls every built-in type, cast, operator and function on seeded inputs, on the engine and on a PostgreSQL,
 * and prints each call whose result or error differs:
 *
 * ```sh
 * deno task script servers/postgres/conformance/compare_calls.ts URL [SEED [ROUNDS]]
 * ```
 *
 * It excuses nothing, so it also prints the kinds that `testdata/cases/calls_differences.cases` explains.
 *
 * @module
 */
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { systemTypes } from "../catalog/builtin_types.ts";
import { recorded } from "../catalog/recorded.ts";
import { isDerived } from "../system/builtins/derived_functions.ts";
import { testContext } from "../functions/_test_context.ts";
import { ARGUMENTS, SAMPLED_TYPES, SAMPLES, validSamples } from "../functions/_test_samples.ts";
import { builtins, quoteLiteral, type Signature } from "../functions/mod.ts";
import * as t from "../types/mod.ts";
import type { Target } from "./suite.ts";
import { openDatabase, openEngine } from "./targets.ts";

type Definition = Signature & { kind?: string; directArgs?: number };
type Pick = <T>(choices: readonly T[]) => T;

/** These hide built-in operators, use the platform's trigonometry or are not part of PostgreSQL. */
const OTHER_EXTENSIONS = [
  "cube",
  "earthdistance",
  "fuzzystrmatch",
  "intarray",
  "isn",
  "unaccent",
  "vector",
];
/** Functions that take a row type, or have a syntax of their own. */
const UNCALLABLE = /_record|^xml(?!comment|agg|_)|^xpath/;

const SETUP = `CREATE EXTENSION citext; CREATE EXTENSION pgcrypto; CREATE EXTENSION "uuid-ossp";
CREATE EXTENSION pg_trgm; CREATE EXTENSION hstore; CREATE EXTENSION ltree;
CREATE FUNCTION outcome(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
  EXECUTE 'SELECT string_agg(CASE num_nulls(v) WHEN 1 THEN ''NULL'' ELSE concat(v) END, '';'')
    FROM (' || query || ' OFFSET 0) q(v)' INTO result;
  RETURN coalesce(result, '');
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE || ' ' || SQLERRM;
END $$`;

const USUAL_STYLE = "SET timezone = 'America/New_York'";
const OTHER_STYLES = [
  "SET datestyle = 'SQL, DMY'; SET intervalstyle = sql_standard; SET timezone = 'Europe/Berlin'",
  "SET datestyle = 'Postgres, YMD'; SET intervalstyle = postgres_verbose; SET bytea_output = escape",
  "SET datestyle = 'German, DMY'; SET intervalstyle = iso_8601; SET extra_float_digits = -3",
];
const QUANTIFIERS = ["", "", "", "*", "+", "?", "*?", "+?", "{2}", "{0,2}"];

const context = testContext();

function literal(text: string | null, type: t.Type): string {
  return `${quoteLiteral(text)}::"${type.name}"`;
}

function validLiterals(type: t.Type, texts?: string[]): string[] {
  return validSamples(type, context, texts).map(({ text }) => literal(text, type));
}

function textForms(): string[] {
  return SAMPLED_TYPES.flatMap((type) =>
    SAMPLES[type.name]!.map((text) => `SELECT ${literal(text, type)}`)
  );
}

function casts(version: number): string[] {
  return SAMPLED_TYPES
    .flatMap((source) =>
      SAMPLED_TYPES.flatMap((target) => builtins().findCast(source, target) ?? [])
    )
    .filter(({ since = 0 }) => since <= version)
    .flatMap(({ source, target }) =>
      validLiterals(source).map((value) => `SELECT ${value}::"${target.name}"`)
    );
}

/** Only an aggregate uses more than the first row of arguments. */
function callOf(definition: Definition, rows: string[][]): string {
  const { name } = definition;
  const args = rows[0]!;
  if (definition.kind !== "aggregate") {
    // Only the sign of a comparison has a meaning.
    if (name.endsWith("cmp")) return `SELECT sign(${name}(${args}))`;
    const isOperator = !/\w/.test(name);
    return `SELECT ${isOperator ? args.toSpliced(-1, 0, name).join(" ") : `"${name}"(${args})`}`;
  }

  const columns = args.map((_, at) => `column${at + 1}`);
  const call = definition.directArgs === undefined
    ? `(${columns})`
    : `(${args.slice(0, -1)}) WITHIN GROUP (ORDER BY ${columns.at(-1)})`;
  return `SELECT ${name}${call} FROM (VALUES ${rows.map((row) => `(${row})`)}) t`;
}

function concreteType(type: t.Type, functionName: string, pick: Pick): t.Type {
  const takesAll = type === t.any || (type === t.anyelement && functionName.includes("json"));
  if (takesAll) return pick(SAMPLED_TYPES);
  if (/^any(?:multi)?range/.test(type.name)) {
    return systemTypes().byName.get(type.name.replace("any", "int4"))!;
  }
  if (/^any(?:compatible)?array/.test(type.name)) return t.arrayOf(t.int4);
  return /^any(?!enum)/.test(type.name) ? t.int4 : type;
}

function* callsOf(definition: Definition, rounds: number, pick: Pick): Iterable<string> {
  const { name, variadic, strict = true } = definition;
  const declared = variadic ? [...definition.args, definition.args.at(-1)!] : definition.args;
  const specialPools = declared.map((type, at) => {
    const place = `${name}/${at}/${declared.map((type) => type.name)}:${type.name}`;
    const texts = ARGUMENTS.find(([pattern]) => pattern.test(place))?.[1];
    return texts && validLiterals(type, texts);
  });

  // Templates and patterns have more to try, but each call of `crypt()` is slow by design.
  const count = specialPools.some(Boolean) && name !== "crypt" ? 3 * rounds : rounds;
  for (let round = 0; round < count; round++) {
    const types = declared.map((type) => concreteType(type, name, pick));
    const pools = types.map((type, at) => specialPools[at] ?? validLiterals(type));
    if (pools.some((pool) => pool.length === 0)) return;

    const isNull = () => !strict && pick([true, false, false, false, false]);
    const row = () => pools.map((pool, at) => isNull() ? literal(null, types[at]!) : pick(pool));
    yield callOf(definition, Array.from({ length: pick([1, 2, 4]) }, row));
  }
}

/** Whether a function can be called here, and its result depends on neither chance nor the clock. */
function isComparable({ name, args, volatility, extension }: Definition): boolean {
  const readsClock = args.length === 0 || (name === "age" && args.length === 1);
  return !readsClock && volatility !== "volatile" &&
    !OTHER_EXTENSIONS.includes(extension!) && !UNCALLABLE.test(name);
}

/** The functions that no registry has, since the engine derives them from the catalogs. */
function derivedSignatures(version: number): Definition[] {
  const typeOf = (oid: number) => systemTypes().byOid.get(oid)!;
  return recorded("functions", version)
    .filter((row) => isDerived(row, version) && !row.retset && !builtins().functions.get(row.name))
    .map(({ name, types, rettype, isstrict }) => (
      { name, args: types.map(typeOf), result: typeOf(rettype), strict: isstrict }
    ));
}

function regexpMatch(pick: Pick): string {
  const some = (counts: number[], make: () => string) => Array.from({ length: pick(counts) }, make);
  const atom = (depth: number): string =>
    depth > 0 && pick([true, false]) ? `(${expression(depth - 1)})` : pick(["a", "b", ".", "[bc]"]);
  const branch = (depth: number) => some([1, 2, 3], () => atom(depth) + pick(QUANTIFIERS)).join("");
  const expression = (depth: number) => some([1, 1, 2], () => branch(depth)).join("|");

  const subject = some([3, 8], () => pick([..."aabc"])).join("");
  return `SELECT regexp_matches('${subject}', '${expression(pick([1, 2]))}', 'g')`;
}

async function outcomesOf({ url }: Target, style: string, queries: string[]): Promise<string[]> {
  await using connection = await PostgresConnection.connect(url);
  await connection.script(`SET client_min_messages = error; ${USUAL_STYLE}; ${style}`);
  const { rows } = await connection.query<{ outcome: string }>(
    "SELECT outcome(unnest($1::text[]))",
    [queries],
  );
  return rows.map(({ outcome }) => outcome);
}

async function versionOf({ url }: Target): Promise<number> {
  await using connection = await PostgresConnection.connect(url);
  const { rows } = await connection.query<{ version: number }>(
    "SELECT current_setting('server_version_num')::int / 10000 AS version",
  );
  return rows[0]!.version;
}

/** Prints the differences, and returns their number. */
async function compare(url: string, seed: number, rounds: number): Promise<number> {
  await using postgres = await openDatabase(url);
  const version = await versionOf(postgres);
  await using engine = await openEngine(import.meta.dirname!, version);
  for (const target of [postgres, engine]) {
    await using connection = await PostgresConnection.connect(target.url);
    await connection.script(SETUP);
  }

  const below = randomIntegers(seed);
  const pick: Pick = (choices) => choices[below(choices.length)]!;
  const { operators, functions } = builtins();
  const calls = [...operators.values(), ...functions.values(), derivedSignatures(version)].flat()
    .filter(isComparable)
    .filter(({ since = 0 }) => since <= version)
    .flatMap((definition) => [...callsOf(definition, rounds, pick)]);
  const matches = Array.from({ length: 50 * rounds }, () => regexpMatch(pick));
  const all = [...new Set([...textForms(), ...casts(version), ...calls, ...matches])];

  let differences = 0;
  for (const style of [USUAL_STYLE, ...OTHER_STYLES]) {
    const queries = style === USUAL_STYLE ? all : textForms();
    const theirs = await outcomesOf(postgres, style, queries);
    const ours = await outcomesOf(engine, style, queries);
    console.log(`${style}: ${queries.length} calls`);
    for (const [at, sql] of queries.entries()) {
      if (ours[at] === theirs[at]) continue;
      differences++;
      console.log(`${sql}\n  PostgreSQL: ${theirs[at]}\n  the engine: ${ours[at]}`);
    }
  }
  return differences;
}

if (import.meta.main) {
  const [url, seed = "1", rounds = "16"] = Deno.args;
  if (url === undefined) throw new Error("Give the URL of a PostgreSQL");
  const differences = await compare(url, Number(seed), Number(rounds));
  console.log(`${differences} calls differ`);
  Deno.exitCode = differences === 0 ? 0 : 1;
}
