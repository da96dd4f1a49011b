/** Functions, procedures, aggregates, casts and event triggers. */
import { quoteText } from "../../../../orm/internal.ts";
import { dollarQuote, indentedList, joined, setClause, statements } from "../sql_text.ts";
import { addressOf, type DumpObject, type Named } from "./objects.ts";
import { FIRST_USER_OID, functionName, namedColumns, type Source } from "./source.ts";
import { switchClause } from "./table_objects.ts";

const VOLATILITIES: Readonly<Record<string, string>> = { i: "IMMUTABLE", s: "STABLE" };
const PARALLEL_MODES: Readonly<Record<string, string>> = { s: "safe", r: "restricted" };
const FINAL_MODES: Readonly<Record<string, string>> = {
  r: "READ_ONLY",
  s: "SHAREABLE",
  w: "READ_WRITE",
};
const CAST_CONTEXTS: Readonly<Record<string, string>> = { a: "AS ASSIGNMENT", i: "AS IMPLICIT" };
const NATIVE_LANGUAGES = ["c", "internal"];
const DEFAULTS = { cost: 100, nativeCost: 1, rows: 1_000 };

interface RoutineRow extends Named {
  /** `f` function, `p` procedure, `w` window function, `a` aggregate. */
  kind: string;
  language: string;
  /** With their defaults, without those, and only their types. */
  parameters: string;
  signature: string;
  types: string;
  count: number;
  result: string | null;
  text: string;
  library: string | null;
  sqlBody: string | null;
  volatility: string;
  parallel: string;
  isStrict: boolean;
  isDefiner: boolean;
  isLeakproof: boolean;
  cost: number;
  rows: number;
  support: string | null;
  settings: string[] | null;
  hasTransforms: boolean;
}

/** The options of an aggregate by their names. One without a value is a boolean. */
type AggregateRow =
  & { oid: string; kind: string }
  & Record<string, string | number | boolean | null>;

function readRoutineRows(source: Source): Promise<RoutineRow[]> {
  return source.userRows<RoutineRow>(
    "pg_proc",
    `${namedColumns("pro")}, proacl AS acl, prokind AS kind,
      (SELECT lanname FROM pg_language l WHERE l.oid = prolang) AS language,
      pg_get_function_arguments(o.oid) AS parameters,
      pg_get_function_identity_arguments(o.oid) AS signature,
      oidvectortypes(proargtypes) AS types, pronargs AS count,
      pg_get_function_result(o.oid) AS result, prosrc AS text, probin AS library,
      pg_get_function_sqlbody(o.oid) AS "sqlBody", provolatile AS volatility,
      proparallel AS parallel, proisstrict AS "isStrict", prosecdef AS "isDefiner",
      proleakproof AS "isLeakproof", procost AS cost, prorows AS rows,
      ${functionName("prosupport")} AS support, proconfig AS settings,
      protrftypes IS NOT NULL AS "hasTransforms"`,
  );
}

async function readAggregates(source: Source): Promise<Map<string, AggregateRow>> {
  const typeName = (column: string) => `format_type(nullif(${column}, 0), NULL)`;
  const rows = await source.select<AggregateRow>(
    `SELECT aggfnoid::oid AS oid, aggkind AS kind,
        ${functionName("aggtransfn")} AS sfunc, ${typeName("aggtranstype")} AS stype,
        nullif(aggtransspace, 0) AS sspace, agginitval AS initcond,
        ${functionName("aggfinalfn")} AS finalfunc, aggfinalextra AS finalfunc_extra,
        aggfinalmodify AS finalfunc_modify, ${functionName("aggcombinefn")} AS combinefunc,
        ${functionName("aggserialfn")} AS serialfunc,
        ${functionName("aggdeserialfn")} AS deserialfunc,
        ${functionName("aggmtransfn")} AS msfunc, ${functionName("aggminvtransfn")} AS minvfunc,
        ${typeName("aggmtranstype")} AS mstype, nullif(aggmtransspace, 0) AS msspace,
        aggminitval AS minitcond, ${functionName("aggmfinalfn")} AS mfinalfunc,
        aggmfinalextra AS mfinalfunc_extra, aggmfinalmodify AS mfinalfunc_modify,
        'OPERATOR(' || nullif(aggsortop, 0)::regoper::text || ')' AS sortop
      FROM pg_aggregate WHERE aggfnoid::oid >= ${FIRST_USER_OID}`,
  );
  return new Map(rows.map((row) => [row.oid, row]));
}

function aggregateOptions({ oid: _, kind, ...options }: AggregateRow, row: RoutineRow): string {
  const usualFinalMode = kind === "n" ? "r" : "w";
  const clauses = Object.entries(options).map(([option, value]) => {
    const name = option.toUpperCase();
    if (value === null || typeof value === "boolean") return value && name;
    if (name.endsWith("INITCOND")) return `${name} = ${quoteText(String(value))}`;
    if (!name.endsWith("_MODIFY")) return `${name} = ${value}`;
    const hasFunction = options[option.replace("_modify", "")] !== null;
    return hasFunction && value !== usualFinalMode && `${name} = ${FINAL_MODES[value]}`;
  });
  const parallel = PARALLEL_MODES[row.parallel];
  return indentedList([
    ...clauses,
    kind === "h" && "HYPOTHETICAL",
    parallel && `PARALLEL = ${parallel}`,
  ]);
}

function routineAttributes(source: Source, row: RoutineRow): string {
  const usualCost = NATIVE_LANGUAGES.includes(row.language) ? DEFAULTS.nativeCost : DEFAULTS.cost;
  const parallel = PARALLEL_MODES[row.parallel];
  return joined(" ", [
    `LANGUAGE ${source.quote(row.language)}`,
    row.kind === "w" && "WINDOW",
    VOLATILITIES[row.volatility],
    row.isStrict && "STRICT",
    row.isDefiner && "SECURITY DEFINER",
    row.isLeakproof && "LEAKPROOF",
    row.cost !== usualCost && `COST ${row.cost}`,
    row.rows !== 0 && row.rows !== DEFAULTS.rows && `ROWS ${row.rows}`,
    row.support && `SUPPORT ${row.support}`,
    parallel && `PARALLEL ${parallel.toUpperCase()}`,
  ]);
}

function problemOf(source: Source, row: RoutineRow): string | undefined {
  const name = `${source.qualify(row)}(${row.types})`;
  if (row.language === "typescript") return `the function ${name}, whose code is in a program`;
  return row.hasTransforms ? `the function ${name}, which has a transform` : undefined;
}

function routineObject(source: Source, row: RoutineRow, usesDollars: boolean): DumpObject {
  const type = row.kind === "p" ? "PROCEDURE" : "FUNCTION";
  const code = row.library
    ? `${quoteText(row.library)}, ${quoteText(row.text)}`
    : (usesDollars ? dollarQuote : quoteText)(row.text);
  const lines = [
    `CREATE ${type} ${source.qualify(row)}(${row.parameters})` +
    (type === "FUNCTION" ? ` RETURNS ${row.result}` : ""),
    routineAttributes(source, row),
    ...(row.settings ?? []).map((setting) => setClause(setting, source.quote)),
    row.sqlBody ?? `AS ${code}`,
  ];
  return {
    ...source.describe("routine", type, row, { suffix: `(${row.signature})`, grantKind: type }),
    create: statements(lines.join("\n    ")),
    problem: problemOf(source, row),
  };
}

function aggregateObject(source: Source, row: RoutineRow, aggregate: AggregateRow): DumpObject {
  const asFunction = { suffix: `(${row.types})`, grantKind: "FUNCTION" } as const;
  const name = `${source.qualify(row)}(${row.parameters || "*"})`;
  return {
    ...source.describe("routine", "AGGREGATE", row, { suffix: `(${row.signature || "*"})` }),
    grants: source.describe("routine", "FUNCTION", row, asFunction).grants!,
    create: statements(`CREATE AGGREGATE ${name} ${aggregateOptions(aggregate, row)}`),
  };
}

/** @param usesDollars Whether code is quoted with dollar signs. */
export async function readRoutines(source: Source, usesDollars: boolean): Promise<DumpObject[]> {
  const aggregates = await readAggregates(source);
  return (await readRoutineRows(source)).map((row) => {
    const aggregate = aggregates.get(row.oid);
    return {
      ...aggregate
        ? aggregateObject(source, row, aggregate)
        : routineObject(source, row, usesDollars),
      name: `${row.name}(${row.types || (aggregate ? "*" : "")})`,
      sortKey: `${row.name}\0${String.fromCharCode(row.count)}${row.types}`,
    };
  });
}

export async function readCasts(source: Source): Promise<DumpObject[]> {
  type Row = Record<"oid" | "from" | "to" | "method" | "context" | "routine", string>;
  const rows = await source.userRows<Row>(
    "pg_cast",
    `o.oid, format_type(castsource, NULL) AS from, format_type(casttarget, NULL) AS to,
      castmethod AS method, castcontext AS context,
      (SELECT format('%s.%I(%s)', pronamespace::regnamespace, proname, oidvectortypes(proargtypes))
        FROM pg_proc p WHERE p.oid = castfunc) AS routine`,
  );
  return rows.map(({ oid, from, to, method, context, routine }) => {
    const name = `CAST (${from} AS ${to})`;
    const address = addressOf("cast", oid);
    const way = { b: "WITHOUT FUNCTION", i: "WITH INOUT" }[method] ?? `WITH FUNCTION ${routine}`;
    return {
      type: "CAST",
      name,
      address,
      create: statements(joined(" ", [`CREATE ${name}`, way, CAST_CONTEXTS[context]])),
      drop: statements(`DROP ${name}`),
      comments: [{ address, sql: name, label: name }],
    };
  });
}

export async function readEventTriggers(source: Source): Promise<DumpObject[]> {
  type Row = Named & { event: string; routine: string; state: string; tags: string[] | null };
  const rows = await source.userRows<Row>(
    "pg_event_trigger",
    `${namedColumns("evt", false)}, evtevent AS event, ${
      functionName("evtfoid::regproc")
    } AS routine,
      evtenabled AS state, evttags AS tags`,
  );
  return rows.map((row) => {
    const trigger = `EVENT TRIGGER ${source.qualify(row)}`;
    const definition = joined("\n", [
      `CREATE ${trigger} ON ${source.quote(row.event)}`,
      row.tags && `         WHEN TAG IN (${row.tags.map(quoteText).join(", ")})`,
      `   EXECUTE FUNCTION ${row.routine}()`,
    ]);
    const change = row.state !== "O" && `\nALTER ${trigger} ${switchClause(row.state)}`;
    return {
      ...source.describe("eventTrigger", "EVENT TRIGGER", row),
      create: statements(definition, change),
    };
  });
}
