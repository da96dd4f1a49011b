import { Buffer } from "node:buffer";
import { systemClock } from "../../../_internal/time.ts";
import { Analysis, Scope } from "../analyzer/scope.ts";
import { PlanDescriber, type PlanNode } from "../executor/description.ts";
import { compileQuery, type Prepared } from "../executor/prepared.ts";
import { BATCH_ROWS, locksOf } from "../executor/query_run.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { initialSetting, isOn, settingNames } from "../state/settings.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import type { CommandContext } from "./context.ts";
import { needsVersion } from "../versions.ts";
import { formatReport, formatUtility, type Report } from "./explain_formats.ts";
import type { CompiledQuery } from "../executor/query.ts";
import { invalidParameter } from "../types/errors.ts";
import { createTableAs } from "./views.ts";
import { NewRows } from "./new_rows.ts";

export type { PlanNode };

/** The Boolean options, each with the version that has added it. */
const SWITCHES = new Map(Object.entries({
  analyze: 15,
  buffers: 15,
  costs: 15,
  settings: 15,
  summary: 15,
  timing: 15,
  verbose: 15,
  wal: 15,
  generic_plan: 16,
  memory: 17,
}));
const CHOICES = new Map([
  ["format", { since: 15, values: ["text", "json", "xml", "yaml"] }],
  ["serialize", { since: 17, values: ["none", "off", "true", "text", "binary"] }],
]);
/** There are no buffers and no WAL records. The format `text` prints only counts above zero. */
const BUFFER_COUNTS = ["Shared", "Local", "Temp"].flatMap((kind) =>
  (kind === "Temp" ? ["Read", "Written"] : ["Hit", "Read", "Dirtied", "Written"])
    .map((verb) => `${kind} ${verb} Blocks`)
);
const WAL_COUNTS = ["WAL Records", "WAL FPI", "WAL Bytes"];

class Options {
  constructor(readonly given: ReadonlyMap<string, string>, version: number) {
    for (const [name, value] of given) {
      const since = SWITCHES.get(name) ?? CHOICES.get(name)?.since ?? Infinity;
      const error = new SqlError("42601", `unrecognized EXPLAIN option "${name}"`);
      if (since > version) throw since === Infinity ? error : needsVersion(error, since);
      if (SWITCHES.has(name)) {
        if (/^(?:true|false|on|off|0|1)$/i.test(value)) continue;
        throw new SqlError("42601", `${name} requires a Boolean value`);
      }
      if (!CHOICES.get(name)!.values.includes(value.toLowerCase())) {
        throw invalidParameter(`unrecognized value for EXPLAIN option "${name}": "${value}"`);
      }
    }

    if (this.has("analyze") && this.has("generic_plan")) {
      throw invalidParameter("EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together");
    }
    const measuring = this.has("wal")
      ? "WAL"
      : this.has("timing")
      ? "TIMING"
      : this.serialize && "SERIALIZE";
    if (measuring && !this.has("analyze")) {
      throw invalidParameter(`EXPLAIN option ${measuring} requires ANALYZE`);
    }
  }

  get format(): string {
    return this.given.get("format")?.toLowerCase() ?? "text";
  }

  /** The form in which SERIALIZE converts the rows. */
  get serialize(): string | undefined {
    const form = this.given.get("serialize")?.toLowerCase() ?? "none";
    return form === "none" || form === "off" ? undefined : form.replace("true", "text");
  }

  has(name: string, otherwise = false): boolean {
    return this.given.has(name) ? isOn(this.given.get(name)!, name) : otherwise;
  }
}

/** The settings of the planner that do not have their initial values. */
function changedSettings(backend: CommandContext): Record<string, string> {
  const names = [...settingNames()].filter((name) =>
    /^enable_|^work_mem$|^search_path$|_cost$/.test(name)
  );
  const changed = names.filter((name) => backend.setting(name) !== initialSetting(name));
  return Object.fromEntries(changed.map((name) => [name, backend.setting(name)]));
}

export function explainFields({ options }: Pick<Of<Statement, "explain">, "options">): t.Field[] {
  const format = options.get("format")?.toLowerCase();
  const type = format === "json" ? t.json : format === "xml" ? t.xml : t.text;
  return [{ name: "QUERY PLAN", type, typmod: -1 }];
}

function withZeros(node: PlanNode, names: string[]): PlanNode {
  const { Plans, ...own } = node;
  return {
    ...own,
    ...Object.fromEntries(names.map((name) => [name, 0])),
    ...Plans && { Plans: Plans.map((child) => withZeros(child, names)) },
  };
}

function millisecondsSince(start: number): number {
  return Number((systemClock.monotonic() - start).toFixed(3));
}

/** Runs the query, and returns the figures of converting its rows to a form, if one is given. The rows are added to `kept`. */
function* measure(
  backend: CommandContext,
  query: CompiledQuery,
  params: Row,
  form: string | undefined,
  kept: NewRows | undefined,
): Task<Report["Serialization"]> {
  let [ms, bytes] = [0, 0];
  for (const run = query.open(params); !run.isDone;) {
    const rows = yield* run.fetch(BATCH_ROWS);
    for (const row of rows) kept?.add(row);
    const start = systemClock.monotonic();
    for (const row of form ? rows : []) {
      // A row has the number of its values, and each of those its length.
      bytes += 2 + 4 * query.fields.length;
      for (const [i, { type }] of query.fields.entries()) {
        if (row[i] === null) continue;
        const sent = form === "binary" ? type.send?.(row[i]!, backend) : undefined;
        bytes += Buffer.byteLength(sent ?? type.format(row[i]!, backend));
      }
    }
    ms += millisecondsSince(start);
  }
  if (form) {
    return { Time: Number(ms.toFixed(3)), "Output Volume": Math.ceil(bytes / 1024), Format: form };
  }
}

export function* explain(
  scope: Scope<CommandContext>,
  statement: Of<Statement, "explain">,
  params: Row,
): Task<Result> {
  const { backend } = scope;
  const options = new Options(statement.options, backend.version);
  const analyzes = options.has("analyze");
  if (options.has("generic_plan")) {
    scope = new Scope(new Analysis(backend, { types: [], open: true }));
  }

  scope.analysis.isExplained = true;
  const planningStart = systemClock.monotonic();
  const query = compileQuery(scope, statement.query, analyzes);
  const planningMs = millisecondsSince(planningStart);
  if (scope.analysis.denial) throw scope.analysis.denial;
  for (const [table, mode] of locksOf(scope.analysis, params)) {
    backend.transaction.lockTable(table, mode);
  }

  const start = systemClock.monotonic();
  const creates = analyzes ? statement.creates : undefined;
  const rows = creates?.withData ? new NewRows(backend) : undefined;
  const serialization = analyzes
    ? yield* measure(backend, query, params, options.serialize, rows)
    : undefined;
  if (creates) yield* createTableAs(scope, creates, params, rows);
  const executionMs = millisecondsSince(start);

  const isTimed = options.has("timing", analyzes);
  const root = new PlanDescriber(query.compiler, query.plan, params, {
    withCosts: options.has("costs", true),
    withTimes: isTimed,
    isGeneric: options.has("generic_plan") ||
      backend.setting("plan_cache_mode") === "force_generic_plan",
    outputs: options.has("verbose") ? query.outputs : undefined,
  }).describe();
  const hasSummary = options.has("summary", analyzes);
  const report: Report = {
    Plan: withZeros(root, [
      ...options.has("buffers", analyzes && backend.version >= 18) ? BUFFER_COUNTS : [],
      ...options.has("wal") ? WAL_COUNTS : [],
    ]),
    Settings: options.has("settings") ? changedSettings(backend) : undefined,
    "Planning Time": hasSummary ? planningMs : undefined,
    Triggers: analyzes ? [] : undefined,
    Serialization: serialization &&
      { ...serialization, Time: isTimed ? serialization.Time : undefined },
    "Execution Time": hasSummary && analyzes ? executionMs : undefined,
  };
  return resultOf(
    backend,
    statement.options,
    formatReport(options.format, report, backend.version),
  );
}

/** EXPLAIN EXECUTE. Through the protocol, a client can prepare a statement of any kind. */
export function* explainPrepared(
  backend: CommandContext,
  { statement, parameterTypes: types }: Prepared,
  options: Map<string, string>,
  args: Row,
): Task<Result> {
  const scope = new Scope(new Analysis(backend, { types }));
  if (statement?.kind === "plannable" || statement?.kind === "declare") {
    return yield* explain(scope, { kind: "explain", options, query: statement.query }, args);
  }
  const creates = statement?.kind === "definition" ? statement.definition : undefined;
  if (creates?.kind === "createTableAs") {
    if (creates.execution) throw unsupported("EXPLAIN CREATE TABLE ... AS EXECUTE");
    return yield* explain(
      scope,
      { kind: "explain", options, query: creates.query.node, creates },
      args,
    );
  }

  const { format } = new Options(options, backend.version);
  return resultOf(backend, options, formatUtility(format, statement?.kind));
}

function resultOf(backend: CommandContext, options: Map<string, string>, texts: string[]): Result {
  const fields = explainFields({ options });
  return {
    command: "EXPLAIN",
    fields,
    rows: texts.map((text) => [fields[0]!.type.parse(text, backend)]),
  };
}
