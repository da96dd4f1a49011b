// A session's entries in the server's log (PostgreSQL 15, section 20.8), with the default prefix.
import { systemClock } from "../../../_internal/time.ts";
import type { Prepared } from "../executor/prepared.ts";
import type { Backend } from "../session/backend.ts";
import type { Notice } from "../state/client.ts";
import { milliseconds } from "../state/settings.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { andThen, type Outcome } from "./outcome.ts";
import type { Portal } from "./portal.ts";

/** From the least severe. For the server, unlike for a client, `log` is above `error`. */
// deno-fmt-ignore
const SEVERITIES = [
  "debug5", "debug4", "debug3", "debug2", "debug1", "info", "notice", "warning", "error", "log",
  "fatal", "panic",
];
/** The values of `log_statement`. Each includes those before it. */
const STATEMENT_LEVELS = ["none", "ddl", "mod", "all"] as const;
/** The rest of a longer line is left out, so that one bulk insert does not push out all else. */
const MAX_LINE_LENGTH = 65_536;
const FIRST_VERSION_WITH_CAPITAL_PARAMETERS = 17;

type StatementLevel = typeof STATEMENT_LEVELS[number];
type Line = readonly [label: string, text: string | undefined];

/** The settings that every statement asks for. */
interface Thresholds {
  /** The values that they were read from. */
  readonly source: object;
  /** An index of `STATEMENT_LEVELS`. */
  readonly statementRank: number;
  /** Negative if it is off. */
  readonly minDurationMs: number;
  readonly logsDurations: boolean;
}

function rankOf(severity: string): number {
  return SEVERITIES.indexOf(severity.toLowerCase().replace(/^debug$/, "debug1"));
}

/** Returns the lowest value of `log_statement` under which a statement is logged. */
function levelOf(statement: Statement | undefined, backend: Backend): StatementLevel {
  switch (statement?.kind) {
    case "definition":
      if (statement.definition.kind === "truncate") return "mod";
      return /^(?:cluster|reindex)$/.test(statement.definition.kind) ? "all" : "ddl";
    case "copyFrom":
      return "mod";
    case "execute":
      return levelOf(backend.prepared.get(statement.name)?.statement, backend);
    case "explain":
    case "prepare":
    case "plannable": {
      const { query } = statement;
      if (statement.kind === "explain" && !statement.options.has("analyze")) return "all";
      if (query.kind === "select" && query.into !== undefined) return "ddl";
      return /^(?:insert|update|delete|merge)$/.test(query.kind) ? "mod" : "all";
    }
    default:
      return "all";
  }
}

export class SessionLog {
  readonly #backend: Backend;
  readonly #write: (text: string) => void;
  #thresholds: Thresholds | undefined;

  /** @param write Takes the lines of one entry. */
  constructor(backend: Backend, write: (text: string) => void) {
    this.#backend = backend;
    this.#write = write;
  }

  /** Whether any statement or duration may be logged. */
  get watchesStatements(): boolean {
    const { statementRank, minDurationMs, logsDurations } = this.#current();
    return statementRank > 0 || minDurationMs >= 0 || logsDurations;
  }

  /** Logs an error or a notice, if it is severe enough. */
  report(
    severity: string,
    { message, fields }: Omit<Notice, "severity">,
    isInStatement = true,
  ): void {
    const backend = this.#backend;
    const reaches = (setting: string) => rankOf(severity) >= rankOf(backend.setting(setting));
    if (!reaches("log_min_messages")) return;

    const position = fields.position ?? fields.internalPosition;
    this.#entry([
      [severity, position ? `${message} at character ${position}` : message],
      ["DETAIL", fields.detail],
      ["HINT", fields.hint],
      ["QUERY", fields.internalQuery],
      ["CONTEXT", fields.where],
      [
        "STATEMENT",
        isInStatement && reaches("log_min_error_statement") ? backend.query : undefined,
      ],
    ]);
  }

  /** Runs the statements of a simple query. */
  query(sql: string, statements: readonly Prepared[], run: () => Outcome): Outcome {
    return this.#watch(statements, () => [["LOG", `statement: ${sql}`]], run);
  }

  /** Runs a portal of the extended protocol. */
  execute(portal: Portal, portalName: string, run: () => Outcome): Outcome {
    const verb = portal.result === undefined ? "execute" : "execute fetch from";
    const name = (portal.statementName || "<unnamed>") + (portalName && `/${portalName}`);
    const describe = (): Line[] => [
      ["LOG", `${verb} ${name}: ${portal.prepared.sql}`],
      ["DETAIL", this.#parametersOf(portal)],
    ];
    return this.#watch([portal.prepared], describe, run);
  }

  #watch(statements: readonly Prepared[], describe: () => Line[], run: () => Outcome): Outcome {
    const { statementRank, minDurationMs, logsDurations } = this.#current();
    const isLogged = statements.some(({ statement }) =>
      STATEMENT_LEVELS.indexOf(levelOf(statement, this.#backend)) <= statementRank
    );
    if (isLogged) this.#log(describe());
    if (minDurationMs < 0 && !logsDurations) return run();

    const startMs = systemClock.monotonic();
    return andThen(run(), () => {
      const durationMs = systemClock.monotonic() - startMs;
      const duration = `duration: ${durationMs.toFixed(3)} ms`;
      const isSlow = minDurationMs >= 0 && durationMs >= minDurationMs;
      if (isSlow && !isLogged) {
        const [first, ...rest] = describe();
        this.#log([["LOG", `${duration}  ${first![1]}`], ...rest]);
      } else if (isSlow || logsDurations) this.#log([["LOG", duration]]);
    });
  }

  #parametersOf({ prepared, params }: Portal): string | undefined {
    const backend = this.#backend;
    const values = prepared.parameterTypes.map((type, index) => {
      const value = params[index] ?? null;
      const text = value === null ? undefined : type.format(value, backend);
      return `$${index + 1} = ${text === undefined ? "NULL" : `'${text.replaceAll("'", "''")}'`}`;
    });
    if (values.length === 0) return undefined;

    const isCapital = backend.version >= FIRST_VERSION_WITH_CAPITAL_PARAMETERS;
    return `${isCapital ? "Parameters" : "parameters"}: ${values.join(", ")}`;
  }

  #current(): Thresholds {
    const backend = this.#backend;
    const source = backend.settings.state.current;
    if (this.#thresholds?.source === source) return this.#thresholds;

    const minDuration = backend.setting("log_min_duration_statement");
    return this.#thresholds = {
      source,
      statementRank: STATEMENT_LEVELS.indexOf(backend.setting("log_statement") as StatementLevel),
      minDurationMs: minDuration.startsWith("-") ? -1 : milliseconds(minDuration),
      logsDurations: backend.setting("log_duration") === "on",
    };
  }

  #log(lines: readonly Line[]): void {
    if (rankOf("log") >= rankOf(this.#backend.setting("log_min_messages"))) this.#entry(lines);
  }

  #entry(lines: readonly Line[]): void {
    const time = new Date(systemClock.now()).toISOString().replace("T", " ").replace("Z", " UTC");
    let entry = "";
    for (const [label, text] of lines) {
      if (!text) continue;
      const shown = text.length > MAX_LINE_LENGTH ? `${text.slice(0, MAX_LINE_LENGTH)}...` : text;
      entry += `${time} [${this.#backend.pid}] ${label}:  ${shown.replaceAll("\n", "\n\t")}\n`;
    }
    this.#write(entry);
  }
}
