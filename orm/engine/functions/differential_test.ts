/**
 * Calls the built-in types, casts, operators and functions beside PostgreSQL's, on seeded inputs.
 *
 * The unit tests compare with the outcomes in `testdata/outcomes`. The tests that ask a real server
 * write those anew if `GROUNDWORK_RECORD_OUTCOMES` is set.
 */
import { assert } from "@std/assert";
import { createHash } from "node:crypto";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { IS_SOAK, setting } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";
import { SqlError } from "../sql_error.ts";
import { keyOf } from "../types/identity.ts";
import { memoize } from "../types/memoize.ts";
import * as t from "../types/mod.ts";
import { DEFAULT_SETTINGS, testContext } from "./_test_context.ts";
import { ARGUMENTS, list, SAMPLES } from "./_test_samples.ts";
import { builtins, quoteLiteral, type SqlFunction } from "./mod.ts";

const SEED = Number(setting("GROUNDWORK_SEED") ?? 1);
const ROUNDS = IS_SOAK ? 60 : 4;
const RECORDED = { seed: 1, rounds: 16 };
const TYPES = [...t.BUILTIN_TYPES, t.arrayOf(t.int4), t.arrayOf(t.text)].filter(({ name }) =>
  name in SAMPLES
);
const context = { ...testContext() };

type Settings = typeof DEFAULT_SETTINGS;

function contextWith(settings: Settings): t.CallContext {
  return { ...context, setting: (name) => settings[name]! };
}

/** Functions of floats whose last digit depends on the mathematical library. */
const APPROXIMATE =
  /^(a?(sin|cos|tan|cot)2?[dh]?|exp|ln|log(10)?|pow(er)?|\^|cbrt|\|\|\/|date_part)$/;

/** The differences that docs/services/postgresql_types.md lists. */
const KNOWN_DIFFERENCES = [
  // The last digits of sines.
  /"polygon"\('\d{2,}/,
  /[^ -~].*::"char"::"bpchar"/,
  /(@\?|_exists).*'-\$/,
  /"tsquery" [<>]=? /,
  /^(?=.*"money").*(1e308|5e-324)/,
  /avg\(.*1e308/,
  /"age".*infinity/,
  /d"\(.*5e-324/,
  /'1\.0{21}1'.*'(3\.50|2\.5|-?0?\.5)'/,
  /"right".*-2147483648/,
  /"pgp_(\w+_decrypt|key_id)/,
  /"ts_headline".*'foo-bar/,
  /ud83d.*datetime\("/,
  /"inetmi_int8".*-9223372036854775808/,
  /"ts_token_type".*Ä/,
];

/** These hide built-in operators, use the platform's trigonometry or are not part of PostgreSQL. A script in testdata/ compares them. */
/** Functions with syntax of their own or with paths, which testdata/xml.sql compares. */
const XML_SCRIPTED = /^(?:xml(?!comment|agg|_)|xpath)/;
const SCRIPTED_EXTENSIONS = [
  "cube",
  "earthdistance",
  "fuzzystrmatch",
  "intarray",
  "isn",
  "unaccent",
  "vector",
];

interface Case {
  /** The cases of a group differ only in their inputs. */
  group: string;
  /** A query with one column. */
  sql: string;
  type: t.Type;
  ours(): Iterable<t.Value>;
}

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

function outcome({ ours, type }: Case, session: t.CallContext): string {
  try {
    return Array.from(ours(), (value) => value === null ? "NULL" : type.format(value, session))
      .join(";");
  } catch (error) {
    return error instanceof SqlError ? `${error.code} ${error.message}` : String(error);
  }
}

let database: string | undefined;

async function askServer(cases: Case[], settings: Settings): Promise<string[]> {
  const isNew = database === undefined;
  await using connection = await PostgresConnection.connect(
    database ??= await cluster.createDatabase(),
  );
  if (isNew) await connection.script(SETUP);
  await connection.script(
    `ALTER FUNCTION outcome ${
      Object.entries(settings).map(([name, value]) => `SET ${name} = '${value}'`).join(" ")
    }`,
  );
  const { rows } = await connection.query<{ outcome: string }>(
    "SELECT outcome(unnest($1::text[]))",
    [cases.map(({ sql }) => sql)],
  );
  return rows.map(({ outcome }) => outcome);
}

/** A comparison with a server, or with what one has answered. */
interface Trial {
  seed: number;
  rounds: number;
  assertAgreement(cases: Case[], settings?: Settings): Promise<void>;
}

function digestOf(sql: string, settings: Settings): string {
  return createHash("md5").update(settings.datestyle + sql).digest("base64url").slice(0, 8);
}

/** Registers a test twice: against the outcomes recorded in a file, and against a server. */
function comparisonTest(name: string, file: string, run: (trial: Trial) => Promise<void>): void {
  const url = new URL(`../testdata/outcomes/${file}.txt`, import.meta.url);
  Deno.test(`${name} (recorded)`, () => {
    // The first line is the time of the recording, on which the offset of a `timetz` depends.
    const [time, ...lines] = Deno.readTextFileSync(url).trimEnd().split(/\r?\n/);
    context.transactionMicros = context.statementMicros = Date.parse(time!) * 1000;
    const outcomes = new Map(lines.map((line) => [line.slice(0, 8), JSON.parse(line.slice(9))]));
    return run({
      ...RECORDED,
      assertAgreement(cases, settings = DEFAULT_SETTINGS) {
        const expected = cases.map(({ sql }) => outcomes.get(digestOf(sql, settings)));
        compare(cases, expected.map((text) => text ?? "(not recorded)"), settings, RECORDED.seed);
        return Promise.resolve();
      },
    });
  });
  postgresTest(name, async () => {
    const records = setting("GROUNDWORK_RECORD_OUTCOMES") !== undefined;
    const { seed, rounds } = records ? RECORDED : { seed: SEED, rounds: ROUNDS };
    const now = new Date();
    const lines = new Set([now.toISOString()]);
    context.transactionMicros = context.statementMicros = now.getTime() * 1000;
    await run({
      seed,
      rounds,
      async assertAgreement(cases, settings = DEFAULT_SETTINGS) {
        const expected = await askServer(cases, settings);
        for (const [at, { sql }] of cases.entries()) {
          lines.add(`${digestOf(sql, settings)} ${JSON.stringify(expected[at])}`);
        }
        if (records) Deno.writeTextFileSync(url, `${[...lines].join("\n")}\n`);
        compare(cases, expected, settings, seed);
      },
    });
  });
}

/** Whether two results differ only in the last digits of a transcendental function. */
function isClose(one: Case, expected: string, actual: string): boolean {
  if (one.type.name === "polygon" && one.sql.includes('"circle"')) {
    const rounded = (text: string) =>
      text.replace(/-?\d[\d.e+-]*/g, (number) => String(Math.round(+number * 1e10)));
    return rounded(expected) === rounded(actual);
  }
  return one.type === t.float8 && APPROXIMATE.test(one.group) &&
    Math.abs(+expected / +actual - 1) < 1e-12;
}

function compare(cases: Case[], outcomes: string[], settings: Settings, seed: number): void {
  const session = contextWith(settings);
  const differences = new Map<string, string>();
  cases.forEach((one, at) => {
    const [expected, actual] = [outcomes[at]!, outcome(one, session)];
    if (
      expected !== actual && !isClose(one, expected, actual) &&
      !KNOWN_DIFFERENCES.some((pattern) => pattern.test(one.sql))
    ) {
      differences.set(
        one.group,
        `${one.sql}\n  - ${expected.slice(0, 150)}\n  + ${actual.slice(0, 150)}`,
      );
    }
  });
  assert(
    cases.length > 0 && differences.size === 0,
    `seed ${seed}, ${cases.length} cases:\n${[...differences.values()].join("\n")}`,
  );
}

interface Input {
  sql: string;
  value: t.Value;
}

const literal = (text: string | null, type: t.Type) => `${quoteLiteral(text)}::"${type.name}"`;

function parseValid(type: t.Type, texts: string[]): Input[] {
  return texts.flatMap((text) => {
    try {
      return { sql: literal(text, type), value: type.parse(text, context) };
    } catch {
      return [];
    }
  });
}

const validInputs = memoize((type: t.Type) => parseValid(type, SAMPLES[type.name] ?? []));

function picker(seed: number): <T>(choices: readonly T[]) => T {
  const below = randomIntegers(seed);
  return (choices) => choices[below(choices.length)]!;
}

comparisonTest(
  "types read and print text as PostgreSQL does, in every style",
  "text_forms",
  async (trial) => {
    const styles = [
      {},
      {
        datestyle: "SQL, DMY",
        intervalstyle: "sql_standard",
        timezone: "Europe/Berlin",
        extra_float_digits: "0",
      },
      { datestyle: "Postgres, YMD", intervalstyle: "postgres_verbose", bytea_output: "escape" },
      {
        datestyle: "German, DMY",
        intervalstyle: "iso_8601",
        timezone: "Asia/Tokyo",
        extra_float_digits: "-3",
      },
    ];
    for (const style of styles) {
      const settings = Object.assign({}, DEFAULT_SETTINGS, style) as typeof DEFAULT_SETTINGS;
      await trial.assertAgreement(
        TYPES.flatMap((type) =>
          SAMPLES[type.name]!.map((text) => (
            {
              group: text,
              sql: `SELECT ${literal(text, type)}`,
              type,
              ours: () => [type.parse(text, contextWith(settings))],
            }
          ))
        ),
        settings,
      );
    }
  },
);

comparisonTest(
  "types write PostgreSQL's binary forms and read them back",
  "binary_forms",
  async (trial) => {
    await trial.assertAgreement(
      TYPES.filter(({ extension }) => !extension).flatMap((type) =>
        validInputs(type).map(({ sql, value }) => ({
          group: type.name,
          sql: `SELECT substr(record_send(ROW(${sql})), 13)`,
          type: t.bytea,
          ours: () => [type.send!(type.receive!(type.send!(value, context), context), context)],
        }))
      ),
    );
  },
);

Deno.test("hash keys are the same exactly for equal values", () => {
  for (const type of TYPES.filter(({ compare }) => compare)) {
    for (const a of validInputs(type)) {
      for (const b of validInputs(type)) {
        const same = new Set([keyOf(type, a.value), keyOf(type, b.value)]).size === 1;
        assert(same === (type.compare!(a.value, b.value) === 0), `${a.sql} and ${b.sql}`);
      }
    }
  }
});

comparisonTest("casts convert as PostgreSQL's do", "casts", async (trial) => {
  const casts = TYPES.flatMap((source) =>
    TYPES.flatMap((target) => builtins().findCast(source, target) ?? [])
  ).filter(({ since }) => !since);
  await trial.assertAgreement(
    casts.flatMap(({ source, target, convert }) =>
      validInputs(source).map(({ sql, value }) => ({
        group: `${source.name} ${target.name}`,
        sql: `SELECT ${sql}::"${target.name}"`,
        type: target,
        ours: () => [convert ? convert(value, context) : value],
      }))
    ),
  );
});

function callSql(definition: SqlFunction, rows: Input[][]): string {
  const { name } = definition;
  const args = rows[0]!.map(({ sql }) => sql);
  if (definition.kind !== "aggregate") {
    return /\w/.test(name)
      ? `SELECT "${name}"(${args})`
      : `SELECT ${args.toSpliced(-1, 0, name).join(" ")}`;
  }
  const columns = args.map((_, at) => `column${at + 1}`);
  const call = definition.directArgs === undefined
    ? `(${columns})`
    : `(${args.slice(0, -1)}) WITHIN GROUP (ORDER BY ${columns.at(-1)})`;
  return `SELECT ${name}${call} FROM (VALUES ${
    rows.map((row) => `(${row.map(({ sql }) => sql)})`)
  }) t`;
}

function callCase(
  definition: SqlFunction,
  args: t.Type[],
  result: t.Type,
  inputs: Input[][],
): Case {
  const site = { args, result, context };
  const rows = inputs.map((row) => row.map(({ value }) => value));
  const ours = () => {
    if (definition.kind === "scalar") return [definition.bind(site)(...rows[0]!)];
    if (definition.kind === "set") return definition.bind(site)(...rows[0]!);
    const { directArgs } = definition;
    const accumulator = definition.bind(site)();
    const added = rows.map((row) => row.slice(directArgs));
    if (directArgs !== undefined) added.sort(([a], [b]) => args.at(-1)!.compare!(a!, b!));
    for (const row of added) accumulator.add(...row);
    return [accumulator.result(...rows[0]!.slice(0, directArgs ?? 0))];
  };
  return { group: definition.name, sql: callSql(definition, inputs), type: result, ours };
}

function* callCases(definition: SqlFunction, { seed, rounds }: Trial): Iterable<Case> {
  const { name, variadic, strict = true } = definition;
  // Each overload has its own sequence, so that a new function leaves the other recordings valid.
  const signature = `${seed} ${name} ${definition.args.map((type) => type.name)}`;
  const pick = picker(createHash("md5").update(signature).digest().readUInt32BE());
  const declared = variadic ? [...definition.args, definition.args.at(-1)!] : definition.args;
  const concrete = (type: t.Type) => {
    if (type === t.any || type === t.anyelement && name.includes("json")) return pick(TYPES);
    return /^any(compatible)?array/.test(type.name)
      ? t.arrayOf(t.int4)
      : /^any(?!enum)/.test(type.name)
      ? t.int4
      : type;
  };
  const special = declared.map((type, at) => {
    const texts = ARGUMENTS.find(([pattern]) =>
      pattern.test(`${name}/${at}/${declared.map((type) => type.name)}:${type.name}`)
    )?.[1];
    return texts && parseValid(type, texts);
  });
  for (
    let round = 0;
    round < rounds * (special.some(Boolean) && name !== "crypt" ? 3 : 1);
    round++
  ) {
    const args = declared.map(concrete);
    const pools = args.map((type, at) => special[at] ?? validInputs(type));
    if (pools.some((pool) => pool.length === 0)) return;
    const row = () =>
      pools.map((pool, at) =>
        strict || pick([1, 1, 1, 1, 0])
          ? pick(pool)
          : { sql: literal(null, args[at]!), value: null }
      );
    yield callCase(
      definition,
      args,
      concrete(definition.result),
      Array.from({ length: pick([1, 2, 4]) }, row),
    );
  }
}

for (const kind of ["operators", "functions"] as const) {
  comparisonTest(`${kind} give PostgreSQL's results and errors`, kind, async (trial) => {
    // Left out: those that depend on chance, on the clock or on a row type, and those of later versions.
    const definitions = [...builtins()[kind].values()].flat().filter((
      { name, args, volatility, extension, since },
    ) =>
      !since && !SCRIPTED_EXTENSIONS.includes(extension!) && volatility !== "volatile" &&
      args.length > (name === "age" ? 1 : 0) &&
      !name.includes("_record") && !XML_SCRIPTED.test(name)
    );
    await trial.assertAgreement(
      definitions.flatMap((definition) => [...callCases(definition, trial)]),
    );
  });
}

comparisonTest(
  "random regular expressions capture what PostgreSQL's do",
  "regular_expressions",
  async (trial) => {
    const pick = picker(trial.seed);
    const some = (counts: number[], make: () => string) =>
      Array.from({ length: pick(counts) }, make);
    const atom = (depth: number): string =>
      depth > 0 && pick([true, false])
        ? `(${expression(depth - 1)})`
        : pick(list`a ¦ b ¦ . ¦ [bc]`);
    const quantifiers = list` ¦  ¦  ¦ * ¦ + ¦ ? ¦ *? ¦ +? ¦ {2} ¦ {0,2}`;
    const expression = (depth: number) =>
      some([1, 1, 2], () => some([1, 2, 3], () => atom(depth) + pick(quantifiers)).join("")).join(
        "|",
      );
    const matches = builtins().functions.get("regexp_matches")!.find(({ args }) =>
      args.length === 3 && args[0] === t.text
    )!;
    await trial.assertAgreement(Array.from({ length: trial.rounds * 50 }, (_, at) => {
      const inputs = parseValid(t.text, [
        some([3, 8], () => pick([..."aabc"])).join(""),
        expression(pick([1, 2])),
        "g",
      ]);
      return {
        ...callCase(matches, [...matches.args], matches.result, [inputs]),
        group: String(at % 8),
      };
    }));
  },
);
