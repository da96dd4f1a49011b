/**
 * The tag for a program's own SQL, which SQLite may have to edit or to refuse. The builders write
 * SQL that is right as it stands, and use the tag of `../sql.ts`.
 *
 * @module
 */
import { temporalKindOf } from "../values/temporal.ts";
import { refuseMembers } from "../../_internal/refuse_members.ts";
import { MISSING_IN_TAG } from "../base/missing_members.ts";
import { tokensOf } from "../sql_text/sql_tokens.ts";
import { isDated, readInstant, writeDay, writeInterval, writeTime } from "../values/times.ts";
import { lookUpNames, mayNameSpecial, PLAIN_KIND } from "../columns/bare_names.ts";
import { CASE_WORDS, type TemplateParts, withUnicodeCase } from "../expressions/plain_case.ts";
import { withLists } from "../expressions/plain_lists.ts";
import { type Order, readOrder } from "../expressions/order.ts";
import { Column } from "../column.ts";
import type { Dialect, Wrapping } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import {
  type DialectText,
  inferKind,
  interpolated,
  Sql,
  sql as unchecked,
  type SqlChunk,
} from "../sql.ts";
import { EXTREMES } from "../values/kinds.ts";
import { reasonFor, reasonForResult } from "./_differences.ts";
import {
  checkPlainSql,
  HOLE,
  JSON_TEXT,
  ORDINARY,
  type Setting,
  SORT_KEYS,
  type Verdict,
} from "./_plain_checker.ts";

/** Fractions, casts and times, which need a check where the template meets a column. */
const CHECKED_TEXT = /\d\.|\.\d|\de|CAST|CURRENT_|'now'|date\(/i;
const HOLES = /* @__PURE__ */ withoutGroups(HOLE);
const AS_IT_IS: Wrapping = ["", ""];
const ONE_KEY_EACH = "it sorts by the stored texts; give orderBy() each key by itself";
const FOR_SQLITE =
  'For SQLite\'s own meaning, write .reads("dynamic") after the column, or after raw() of the SQL';
const CHANGES_SCHEMA = /^\s*(?:CREATE|ALTER)\b/i;
const MAX_VERDICTS = 1_000;
const MAX_CACHED_LENGTH = 10_000;
const verdicts = new Map<string, Verdict>();

/** The first chunk of a checked template. */
interface Head extends DialectText {
  readonly template: Template;
}

/** `split()` would put the groups' texts among its results. */
function withoutGroups({ source }: RegExp): RegExp {
  return new RegExp(source.replaceAll(/\?<\w+>/g, "?:"), "g");
}

/** A string that stands for all strings of the same form, so that they share a verdict. */
function exampleOf(content: string): string {
  const interval = /^-?P[-\dT]|^\d+ [a-z]/.test(content) && writeInterval(content);
  if (interval) return interval === content ? "P1D" : "PT90M";
  if (JSON_TEXT.test(content)) return "1";
  if (!/^\d/.test(content)) return "a";
  if (writeDay(content)) return "2000-01-01";
  if (writeTime(content)) return writeTime(content) === content ? "00:00:00" : "00:00:00.0";
  if (!readInstant(content)) return "a";
  return /T.{8}\.\d{3}Z$/.test(content) ? "2000-01-01T00:00:00.000Z" : "2000-01-01 00:00Z";
}

function holeOf(piece: Sql): string {
  const [only] = piece.chunks;
  const isValue = piece.chunks.length === 1 && typeof only === "object" && "value" in only;
  const content = isValue && piece.kind === undefined ? only.value : undefined;
  if (typeof content === "string") return `[\0string=${exampleOf(content)}]`;

  const isNumber = typeof content === "number" || typeof content === "bigint";
  const kind = isNumber ? inferKind(content) : content === null ? "null" : piece.kind;
  const isNotNull = piece instanceof Column && piece.definition.notNull;
  return `[\0${kind === undefined || kind.endsWith("]") ? "unknown" : kind}${
    isNotNull ? "!" : ""
  }]`;
}

function verdictOf(text: string, setting: Setting): Verdict {
  const { target, use, names = [] } = setting;
  const key = `${target?.kind} ${target?.scale} ${use} ${[...names]} ${text}`;
  let verdict = verdicts.get(key);
  if (verdict !== undefined) return verdict;

  verdict = checkPlainSql(text, setting);
  if (verdicts.size >= MAX_VERDICTS) verdicts.clear();
  if (text.length <= MAX_CACHED_LENGTH) verdicts.set(key, verdict);
  return verdict;
}

/** Finds a `min()` or `max()` with a sort key that FILTER or OVER follows. */
function extremeWithClause(pieces: readonly Sql[], texts: readonly string[]): Sql | undefined {
  return pieces.find(({ kind, chunks }, at) =>
    kind! in SORT_KEYS && EXTREMES.has(chunks[0] as DialectText) &&
    /^\s*(?:FILTER|OVER)\b/i.test(texts[at + 1] ?? "")
  );
}

/** Whether a text is one hole with its clauses, and nothing else. */
function isOneAggregate(text: string): boolean {
  let depth = 0;
  let outside = "";
  for (const token of tokensOf(text)) {
    if (token === "(") depth++;
    else if (token === ")") depth--;
    else if (depth === 0) outside += `${token} `;
  }
  return /^\[\0\w+\] (?:FILTER )?(?:OVER (?:\S+ )?)?$/i.test(outside);
}

/** The text before or after a chunk, up to the nearest word or sign. */
function neighbor(dialect: Dialect, chunks: readonly SqlChunk[], at: number, step: 1 | -1): string {
  let text = "";
  while (!/[^\s(]/.test(text) && (at += step) in chunks) {
    const chunk = chunks[at]!;
    const own = typeof chunk === "string" ? chunk : "render" in chunk ? chunk.render(dialect) : "?";
    text = step === 1 ? text + own : own + text;
  }
  return text.trim();
}

/**
 * What a template's value needs where a builder has put it, since the builder does not know its kind:
 * the texts around it, or `undefined` if it may differ all the same.
 */
function placed(
  { type, isChoice }: Verdict,
  before: string,
  after: string,
): Wrapping | undefined {
  const key = SORT_KEYS[type!];
  const asText: Wrapping = type === "numeric" && isChoice ? ["CAST(", " AS TEXT)"] : AS_IT_IS;
  if (/^(?:ASC|DESC)\b/.test(after)) {
    return key ? [`${key}(${asText[0]}`, `${asText[1]})`] : AS_IT_IS;
  }
  if (/^IS\b|^AS REAL/.test(after) || /\b(?:count|decimal_\w+)\(+$/.test(before)) return AS_IT_IS;

  const isField = /(?:^|SELECT|DISTINCT|RETURNING|,)$/.test(before) &&
    /^(?:AS\b|FROM\b|,|$)/.test(after);
  if (isField) return /^(?:numeric|interval|date|time|clock)$/.test(type!) ? asText : undefined;
  return type === "date" ? AS_IT_IS : undefined;
}

/** Plain SQL, which keeps its parts so that it can be checked again where it is used. */
class Template<T = unknown> extends Sql<T> {
  readonly #strings: readonly string[];
  readonly #values: readonly unknown[];
  /** Its chunks without any edit. */
  readonly #written: readonly SqlChunk[];
  readonly #needsCheck: boolean;
  #order: Order | undefined;

  private constructor(
    chunks: readonly SqlChunk[],
    strings: readonly string[],
    values: readonly unknown[],
    written: readonly SqlChunk[],
    kind?: ValueKind,
  ) {
    super(chunks, kind);
    this.#strings = strings;
    this.#values = values;
    this.#written = written;
    this.#needsCheck = chunks !== written;
  }

  static of<T>(strings: readonly string[], values: readonly unknown[]): Sql<T> {
    const given = values.some(Array.isArray) ? withLists({ strings, values }) : { strings, values };
    const hasCase = Array.isArray(strings) && strings.some((text) => CASE_WORDS.test(text));
    const tag = (argument: TemplateParts) => Template.of(argument.strings, argument.values);
    return Template.#make(hasCase ? withUnicodeCase(given, tag) : given);
  }

  static #make<T>({ strings, values }: TemplateParts): Sql<T> {
    const needsCheck = (content: unknown) =>
      content instanceof Sql
        ? content.kind === undefined
          ? #needsCheck in content && content.#needsCheck
          : !PLAIN_KIND.test(content.kind)
        : content instanceof Date || temporalKindOf(content) !== undefined;
    const hasCheckedValue = values.some(needsCheck);
    // The check of this template covers those within it.
    const asWritten = (content: unknown) =>
      content instanceof Template && content.kind === undefined
        ? new Sql(content.#written)
        : content;
    const { chunks } = unchecked(
      strings as TemplateStringsArray,
      ...hasCheckedValue ? values.map(asWritten) : values,
    );

    const template = new Template<T>(chunks, strings, values, chunks);
    const isChecked = hasCheckedValue || strings.some((text) => CHECKED_TEXT.test(text)) ||
      mayNameSpecial(strings);
    return isChecked ? template.#checked({}) : template;
  }

  /** Its text, with the texts of nested templates and of `raw()`, and a hole for each other value. */
  flatten(pieces: Sql[] = []): string {
    let text = this.#strings[0]!;
    for (const [at, content] of this.#values.entries()) {
      const piece = interpolated(content);
      const isOpen = piece.kind === undefined;
      if (isOpen && piece instanceof Template) text += piece.flatten(pieces);
      else if (isOpen && piece.chunks.every((chunk) => typeof chunk === "string")) {
        text += piece.chunks.join("");
      } else {
        text += holeOf(piece);
        pieces.push(piece);
      }
      text += this.#strings[at + 1];
    }
    return text;
  }

  override reads<U = T>(kind: ValueKind): Sql<U> {
    return this.#needsCheck
      ? this.#checked({ target: { kind }, use: "read" }, kind)
      : super.reads(kind);
  }

  /** The order that it stands for, if it ends in a direction or a place for NULL. */
  findOrder(): Order | undefined {
    if (this.#order !== undefined) return this.#order;

    const pieces: Sql[] = [];
    this.#order = readOrder(this.flatten(pieces), (text) => {
      const texts = text.split(HOLES);
      const isOnePiece = pieces.length === 1 && texts.join("").trim() === "";
      return isOnePiece ? pieces[0]! : Template.#make({ strings: texts, values: pieces });
    });
    return this.#order;
  }

  /** Adapts it to the expression that it is compared with, or stored in. */
  forTarget(target: Sql, isStored: boolean): Sql {
    const { kind } = target;
    if (
      this.kind !== undefined || kind === undefined ||
      !(isStored || isDated(kind) || kind in SORT_KEYS)
    ) {
      return this;
    }
    // Only a double could put a fraction into a column of integers.
    const hasDouble = this.#values.some((content) =>
      content instanceof Sql ? content.kind === "real" : typeof content === "number" && content % 1
    );
    if (PLAIN_KIND.test(kind) && !this.#needsCheck && !hasDouble) return this;
    const scale = target instanceof Column ? target.definition.scale : undefined;
    return this.#checked({ target: { kind, scale }, use: isStored ? "stored" : "compared" });
  }

  #checked<U>(setting: Setting, kind?: ValueKind): Sql<U> {
    const pieces: Sql[] = [];
    const text = this.flatten(pieces);
    const texts = text.split(HOLES);
    // The least decimal or interval comes with its sort key, which only a known kind removes.
    const extreme = kind === undefined ? extremeWithClause(pieces, texts) : undefined;
    if (extreme !== undefined && isOneAggregate(text)) return this.#checked({}, extreme.kind);

    const place = `\`${texts.join("…").slice(0, 200)}\``;
    const written = verdictOf(text, setting);
    const hasNames = mayNameSpecial(texts);
    const hasKinds = pieces.some(({ kind }) => kind !== undefined && !PLAIN_KIND.test(kind));
    // A statement of its own is SQLite's SQL, except for the columns that it interpolates.
    const isStatement = (statement: readonly SqlChunk[]) =>
      statement.length === chunks.length && written.type === undefined;
    const verdictIn = (dialect: Dialect, statement: readonly SqlChunk[] = []) => {
      if (dialect.onDifference === undefined) return undefined;
      if (isStatement(statement)) return hasKinds ? written : undefined;
      if (!hasNames) return written;

      const { kinds, ambiguous } = lookUpNames(text, statement);
      if (ambiguous !== undefined) {
        dialect.onDifference(
          place,
          `two tables have a column ${ambiguous}; interpolate the column`,
        );
      }
      return verdictOf(text, { ...setting, names: kinds });
    };

    const editOf = (at: number): DialectText => ({
      type: "dialect",
      render: (dialect, statement) =>
        (verdictIn(dialect, statement)?.text.split(HOLES) ?? texts)[at]!,
    });
    const edits = written.text.split(HOLES);
    const body: readonly SqlChunk[] = texts.length !== pieces.length + 1
      ? this.#written
      : texts.flatMap((own, at) => [
        own === edits[at] && !hasNames ? own : editOf(at),
        ...pieces[at]?.chunks ?? [],
      ]);

    const edge = (side: 0 | 1): DialectText["render"] => (dialect, statement, at = 0) => {
      const verdict = statement && verdictIn(dialect, statement);
      if (statement === undefined || verdict === undefined) return "";

      const { type, doubt, isLikely } = verdict;
      const refuse = (reason: string) => dialect.onDifference!(place, `${reason}. ${FOR_SQLITE}`);
      if (doubt !== undefined && (isLikely || !isStatement(statement))) refuse(reasonFor(doubt));
      // Other programs could not write to a table whose definition has a function of ours.
      if (CHANGES_SCHEMA.test(text) && verdict.text.includes("interval_key(")) {
        refuse(reasonFor("interval"));
      }
      if (extreme) refuse(reasonForResult(extreme.kind!));

      const isList = type === undefined && pieces.some(({ kind }) => kind! in SORT_KEYS);
      const isPlaced = setting.target === undefined && type !== undefined && !ORDINARY.test(type);
      if (!isPlaced && !isList) return "";

      const start = at - side * (body.length + 1);
      const before = neighbor(dialect, statement, start, -1);
      if (isList) {
        if (/\bORDER BY$/.test(before)) refuse(ONE_KEY_EACH);
        return "";
      }

      const after = neighbor(dialect, statement, start + body.length + 1, 1);
      const needs = placed(verdict, before, after);
      if (needs === undefined) refuse(reasonForResult(type!));
      return needs![side];
    };
    const head: Head = {
      type: "dialect",
      render: edge(0),
      template: this,
      inDefinition: { length: body.length + 2, chunks: this.#written },
    };
    const chunks: SqlChunk[] = [head, ...body, { type: "dialect", render: edge(1) } as const];
    return new Template<U>(chunks, this.#strings, this.#values, this.#written, kind);
  }
}

/**
 * The plain SQL of an expression, with holes for its values: `whole` if no builder encloses it, and the
 * `parts` that stand within builders.
 */
export function plainTextsOf(expression: Sql): { whole?: string; parts: string[] } {
  const { chunks } = expression;
  if (chunks.every((chunk) => typeof chunk === "string")) {
    return { whole: chunks.join(""), parts: [] };
  }
  if (!(expression instanceof Template)) return { parts: partsOf(chunks) };

  const pieces: Sql[] = [];
  const whole = expression.flatten(pieces);
  return { whole, parts: pieces.flatMap((piece) => partsOf(piece.chunks)) };
}

function partsOf(chunks: readonly SqlChunk[]): string[] {
  const parts: string[] = [];
  for (let at = 0; at < chunks.length; at++) {
    const chunk = chunks[at]!;
    if (typeof chunk === "string") parts.push(chunk);
    else if ("template" in chunk) {
      const { template, inDefinition } = chunk as Head;
      const { whole, parts: inner } = plainTextsOf(template);
      parts.push(whole!, ...inner);
      at += inDefinition!.length - 1;
    }
  }
  return parts;
}

function prepareTag(): typeof Template.of {
  refuseMembers("sql", sql, MISSING_IN_TAG);
  return Template.of;
}

/** Only the tag names this, so a bundler can leave out the checker where no program uses the tag. */
const makeTemplate = /* @__PURE__ */ prepareTag();

/**
 * SQL as a template: every value becomes a parameter, pieces of SQL nest, and placeholders are
 * numbered when the whole is compiled. A table is written as in a FROM clause, with its alias;
 * soft-deleted rows are not filtered out.
 *
 * SQLite stores decimals, times and JSON as text. Where that may change the result, the SQL is
 * corrected, or fails with `bad_query`. A bare name is looked up in the tables of the query. A whole
 * statement is SQLite's own SQL, except for each `${table.column}` in it. All other SQL runs as
 * it is written. An array stands for a list after `IN`, and in `= ANY(…)` and `<> ALL(…)`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { sql, sqliteDialect } from "@groundwork/std/orm";
 *
 * const name = "Robert'); DROP TABLE students;--";
 * const condition = sql`name = ${name}`;
 * const { text, parameters } = sql`SELECT 1 WHERE ${condition} AND age > ${30}`
 *   .compile(sqliteDialect);
 * assertEquals(text, "SELECT 1 WHERE name = ? AND age > ?");
 * assertEquals(parameters, [name, 30n]);
 * ```
 *
 * @category Expressions
 */
export function sql<T = unknown>(
  strings: TemplateStringsArray,
  ...values: readonly unknown[]
): Sql<T> {
  return makeTemplate(strings, values);
}
