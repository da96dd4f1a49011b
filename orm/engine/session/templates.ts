// Clients of the simple protocol repeat statements that differ only in their numbers. Where the plan cannot
// depend on those, they become parameters of a plan that is kept, which spares parsing and planning.
import { Prepared } from "../executor/prepared.ts";
import type { Plan } from "../plan/plan.ts";
import { attempt } from "../planner/folding.ts";
import { parseStatements } from "../syntax/statements.ts";
import { int4 } from "../types/mod.ts";
import type { Backend } from "./backend.ts";

const MAX_TEMPLATES = 200;
const MAX_LENGTH = 1_000;
/** A statement that does not qualify is tried again after this many runs, as it may have an index by then. */
const RETRY_AFTER_RUNS = 100;
/** One statement without strings, parameters or comments, in which a regular expression can find the numbers. */
const PLAIN = /^\s*(?:select|insert|update|delete)\b[\w\s"(),.*+=<>-]*;?\s*$/i;
/** Comments, subqueries, and the clauses in which a number names a column. */
const EXCLUDED = /--|\b(?:by|distinct)\b|\S\s*\bselect\b/i;
/** A quoted name, or an integer that is certain to be an `int4`. */
const TOKEN = /"[^"]*"|(?<![\w.]|[\d.]e[+-])\d{1,9}(?![\w.])/gi;

/** Whether it reads no rows, or one by a unique key, which is the best plan for any numbers. */
function isFixed(plan: Plan): boolean {
  if (plan.kind === "scan") {
    const { range } = plan;
    return range !== undefined && range.index.unique &&
      range.equal.length === range.index.keys.length;
  }
  return ["project", "filter", "values", "modify", "lock", "limit"].includes(plan.kind) &&
    plan.inputs.every(isFixed);
}

/** A statement with `$1`, `$2` and so on in place of its integers. */
export class Template {
  #prepared: Prepared | undefined;
  /** The runs until the next attempt to plan it. Most statements come only once. */
  #skips = 1;

  /** The text around the parameters. */
  readonly #parts: string[];

  constructor(readonly text: string, readonly parameterCount: number) {
    this.#parts = text.split(/\$\d+/);
  }

  /** The integers of a query that is otherwise the same as this one. */
  read(sql: string): number[] | undefined {
    const parts = this.#parts;
    if (!sql.startsWith(parts[0]!)) return undefined;
    const params: number[] = [];
    let at = parts[0]!.length;
    for (let i = 1; i < parts.length; i++) {
      const start = at;
      let value = 0;
      for (let digit; (digit = sql.charCodeAt(at) - 48) >= 0 && digit <= 9; at++) {
        value = value * 10 + digit;
      }
      if (at === start || at - start > 9 || !sql.startsWith(parts[i]!, at)) return undefined;
      params.push(value);
      at += parts[i]!.length;
    }
    return at === sql.length ? params : undefined;
  }

  /** Counts a run, and returns whether `prepare()` is worth calling for it. */
  isDue(): boolean {
    if (this.#skips === 0) return true;
    this.#skips--;
    return false;
  }

  /** Without a result the original statement has to run, which also reports errors at the right position. */
  prepare(backend: Backend): Prepared | undefined {
    // pg_stat_statements would list the template apart from the original.
    if (backend.catalog.tracksStatements) return undefined;
    if (this.#prepared?.isCurrent) return this.#prepared;
    this.#prepared = attempt(() => {
      const [statement] = parseStatements(this.text, backend.version);
      if (statement?.kind !== "plannable") return undefined;
      const types = Array.from({ length: this.parameterCount }, () => int4);
      const prepared = new Prepared(backend, statement, { types });
      prepared.describe();
      return isFixed(prepared.plan!) ? prepared : undefined;
    });
    if (!this.#prepared) this.#skips = RETRY_AFTER_RUNS;
    return this.#prepared;
  }
}

/** How many of the latest templates are tried before the regular expressions. */
const RECENT_TEMPLATES = 16;

/** The templates of a session's latest simple queries. */
export class Templates {
  readonly #known = new Map<string, Template>();
  readonly #recent: Template[] = [];

  /** The template of a query and the values of its parameters, if it has come before. */
  match(sql: string): { template: Template; params: number[] } | undefined {
    for (const template of this.#recent) {
      const params = template.read(sql);
      if (params) return template.isDue() ? { template, params } : undefined;
    }
    if (sql.length > MAX_LENGTH || !PLAIN.test(sql) || EXCLUDED.test(sql)) return undefined;
    const params: number[] = [];
    const text = sql.replace(
      TOKEN,
      (token) => token[0] === '"' ? token : `$${params.push(Number(token))}`,
    );
    let template = this.#known.get(text);
    if (!template) {
      if (this.#known.size >= MAX_TEMPLATES) this.#known.delete(this.#known.keys().next().value!);
      this.#known.set(text, template = new Template(text, params.length));
    } else if (this.#recent.unshift(template) > RECENT_TEMPLATES) this.#recent.pop();
    return template.isDue() ? { template, params } : undefined;
  }
}
