/**
 * Brings expressions from one kind into another. PostgreSQL does so by their types, while SQLite has
 * only the stored texts and numbers, and needs the functions of `sqlite/sqlite_functions.ts`.
 *
 * @module
 */
import { DECIMAL_FRACTIONS, markFraction, withAllDigits } from "./integer_sums.ts";
import { isDated, MOMENTS } from "./times.ts";
import type { ValueKind } from "./value_kind.ts";
import {
  type DialectText,
  dialectText,
  inferKind,
  type Parameter,
  Sql,
  type SqlChunk,
  valueFor,
} from "../sql.ts";
import { markEnumeration } from "./enumerations.ts";
import { asOperand, BINDING } from "./precedence.ts";
import { codecAs, mappingOf, scaledCodec } from "./mappings.ts";
import { inUnitOf, isParameter, isPlainNumber, markPlain } from "./units.ts";

/** The texts before, between and after the operands of an expression. */
interface Spellings {
  readonly sqlite: readonly string[];
  readonly postgres: readonly string[];
}

/** An expression that each database spells in its own way. */
export function spelled<T>(
  { sqlite, postgres }: Spellings,
  operands: readonly Sql[],
  kind: ValueKind | undefined,
): Sql<T> {
  const part = (at: number) =>
    dialectText(({ name }) => (name === "sqlite" ? sqlite : postgres)[at]!).chunks;
  const chunks = operands.flatMap((operand, at) => [...part(at), ...operand.chunks]);
  return new Sql([...chunks, ...part(operands.length)], kind);
}

/** Adds no text, but refuses the statement on SQLite, where the result may differ. */
export function difference(place: string, reason: string): Sql {
  return dialectText((dialect) => {
    dialect.onDifference?.(place, reason);
    return "";
  });
}

/** Wraps an expression on SQLite only. */
export function onSqlite(before: string, inner: Sql, after: string, kind = inner.kind): Sql {
  return spelled({ sqlite: [before, after], postgres: ["", ""] }, [inner], kind);
}

/** The parameter that an expression consists of, if it was given no kind. */
function untypedParameter({ chunks }: Sql): Parameter | undefined {
  const [only] = chunks;
  const isParameter = chunks.length === 1 && typeof only === "object" && only.type === "parameter";
  return isParameter && only.kind === undefined ? only : undefined;
}

/** The kind of an expression; that of a plain `value()` follows from its type. */
export function kindOf(expression: Sql): ValueKind | undefined {
  const content = untypedParameter(expression)?.value;
  const hasKind = content !== undefined &&
    (typeof content !== "object" || content instanceof Uint8Array);
  return expression.kind ?? (hasKind ? inferKind(content) : undefined);
}

/** Tells PostgreSQL the type of a parameter, where nothing beside it would. A text may stand for an enum. */
export function typed(expression: Sql, includesText = false): Sql {
  const { kind, chunks, codec } = expression;
  if (kind === undefined || (kind === "text" && !includesText)) return expression;
  if (!isParameter(expression)) return expression;
  // The placeholder of an untyped parameter has its cast.
  if (untypedParameter(expression) !== undefined) return expression;

  const type = dialectText((to) => to.name === "sqlite" ? "" : `::${to.castName(kind)}`);
  const head = dialectText(({ name }) => name === "sqlite" ? "" : "(");
  const tail = dialectText(({ name }) => name === "sqlite" ? "" : ")");
  return new Sql([...head.chunks, ...chunks, ...tail.chunks, ...type.chunks], kind, codec);
}

/** A plain `value()` in the form of another expression; anything else stays as it is. */
export function adapted(target: Sql, expression: Sql): Sql {
  const parameter = untypedParameter(expression);
  return valueFor(target, parameter === undefined ? expression : parameter.value);
}

/** The starts of `min()` and `max()`, whose decimals, intervals and lists follow their sort key on SQLite. */
export const EXTREMES: WeakSet<object> = new WeakSet();

/** Removes the sort key from `min()` or `max()` of lists. SQLite's own functions read lists. */
export function withPlainList(expression: Sql): Sql {
  const { kind, chunks } = expression;
  const hasKey = kind?.endsWith("[]") && chunks.some((chunk) => EXTREMES.has(chunk as object));
  return hasKey ? onSqlite("without_key(", expression, ")") : expression;
}

/** Removes the sort key that a value may have from `min()` or `max()`, here or in a subquery. */
export function withoutSortKey(expression: Sql): Sql {
  if (expression.kind !== "numeric" && expression.kind !== "interval") {
    return withPlainList(expression);
  }
  const mayHaveKey = (chunk: SqlChunk) =>
    typeof chunk === "object" &&
    (EXTREMES.has(chunk) ||
      (chunk.type === "identifier" && chunk.names.length > 1 && chunk.stored === undefined));
  return expression.chunks.some(mayHaveKey)
    ? onSqlite("without_key(", expression, ")")
    : expression;
}

const isInteger = (kind: ValueKind | undefined) => kind === "integer" || kind === "bigint";
const isNumber = (kind: ValueKind | undefined) =>
  isInteger(kind) || kind === "real" || kind === "numeric";

/** The kinds that SQLite stores as the text that PostgreSQL prints. */
const PRINTED: readonly ValueKind[] = [
  "integer",
  "bigint",
  "numeric",
  "uuid",
  "date",
  "time",
  "interval",
];

/** Whether SQLite's own CAST would not give PostgreSQL's result, where PostgreSQL has one. */
function needsConversion(from: ValueKind | undefined, to: ValueKind): boolean {
  if (from === to || to === "dynamic") return false;
  if (from === undefined || from === "dynamic") return isDated(to);
  if (from === "text" || from === "json" || from.endsWith("[]")) return true;
  if (to === "text") return !PRINTED.includes(from);
  if (isDated(from)) return isDated(to) || to === "time";
  if (from === "time" || from === "interval") return to === "time" || to === "interval";
  if (isInteger(from)) return to === "boolean";
  return isNumber(from) && (isInteger(to) || to === "numeric");
}

/** The texts around an expression that convert it on SQLite, or `undefined` if CAST does. */
export function conversionOf(expression: Sql, to: ValueKind): [string, string] | undefined {
  const from = kindOf(expression);
  if (!needsConversion(from, to)) return undefined;
  if (isInteger(to) && DECIMAL_FRACTIONS.has(expression)) return ["CAST(round(", ") AS INTEGER)"];

  const call = ["json_extract(cast_value(", `, '${from ?? "dynamic"}', '${to}'), '$')`] as const;
  return to === "blob" ? [`unhex(${call[0]}`, `${call[1]})`] : [...call];
}

/** Converts an expression on SQLite, as PostgreSQL does by itself where it is assigned or mixed. */
export function inKind(expression: Sql, to: ValueKind): Sql {
  const plain = withoutSortKey(expression);
  const conversion = conversionOf(plain, to);
  return conversion === undefined ? plain : onSqlite(conversion[0], plain, conversion[1], to);
}

/** The kinds whose text says which moment it is, to the millisecond at most. */
const SPELLED_OUT: readonly (ValueKind | undefined)[] = ["timestamp", "datetime", "offset", "date"];

/** An expression in the form in which a column of days or times keeps them, where it may have another. */
export function inFormOf({ kind }: Sql, expression: Sql): Sql {
  const from = expression.kind;
  if (from === kind || !(isDated(kind) || kind === "time")) return expression;
  if (kind === "date" || kind === "time") {
    return isDated(from) ? inKind(expression, kind) : expression;
  }
  if (isDated(from) && !SPELLED_OUT.includes(from)) return inKind(expression, kind);

  const part = (index: 0 | 1): SqlChunk => ({
    type: "dialect",
    render: (dialect) => dialect.foreignKey?.(kind)?.[index] ?? "",
  });
  return new Sql([part(0), ...expression.chunks, part(1)], kind);
}

/** The kinds of `timestamp()`, one for each format. */
const FORMATS: readonly (ValueKind | undefined)[] = [
  "timestamp",
  "datetime",
  "offset",
  "milliseconds",
  "seconds",
];

/** A field of a compound select, in the format of the timestamps that the first select has there. */
export function inFormatOf({ kind }: Sql, field: Sql): Sql {
  if (field.kind === kind || !FORMATS.includes(kind) || !FORMATS.includes(field.kind)) return field;
  // Seconds are read with their fraction, which PostgreSQL keeps.
  return kind === "seconds"
    ? onSqlite("(", asOperand(inKind(field, "milliseconds"), BINDING.quotient), " / 1000.0)", kind)
    : inKind(field, kind!);
}

/** Like {@linkcode inFormatOf}, and also for a field of another type that the first can hold. */
export function inTypeOf(first: Sql, field: Sql): Sql {
  const [to, from] = [first.kind, field.kind];
  if (from === "numeric" && to === "real") {
    return onSqlite("CAST(", withoutSortKey(field), " AS REAL)", to);
  }
  const isWidened = from !== to && isDated(from) && isDated(to) &&
    (from === "date" || to === "instant");
  return isWidened ? inKind(field, to) : inFormatOf(first, field);
}

/** How finely the kinds of days and moments tell the time; the others keep milliseconds. */
const FINENESS: Partial<Record<ValueKind, number>> = { date: 0, seconds: 1, instant: 3 };
const finenessOf = (kind: ValueKind) => FINENESS[kind] ?? 2;

/** An expression in the form in which it compares with another, which keeps its form and its index. */
export function comparedWith(left: Sql, expression: Sql): Sql {
  const [to, from] = [left.kind, expression.kind];
  if (!isDated(to) || !isDated(from) || finenessOf(from) <= finenessOf(to)) {
    return inFormOf(left, expression);
  }
  return onSqlite("moment_bound(", expression, `, '${from}', '${to}')`, to);
}

/** The kind that holds the values of two others; the first if they are unrelated. */
export function widerKind(first: ValueKind, second: ValueKind): ValueKind {
  if (isDated(first) && isDated(second)) {
    return finenessOf(second) > finenessOf(first) ? second : first;
  }
  if (!isNumber(first) || !isNumber(second)) return first;
  return (["real", "numeric"] as const).find((kind) => kind === first || kind === second) ?? first;
}

/** An expression with the kind and the codec that alternatives have together. */
function commonForm(alternatives: readonly Sql[]): Sql | undefined {
  const declared = alternatives.filter(({ kind }) => kind !== undefined);
  const plain = alternatives.filter(untypedParameter).flatMap((each) => kindOf(each) ?? []);
  const kinds = declared.length > 0 ? declared.map(({ kind }) => kind!) : plain;
  if (kinds.length === 0) return undefined;

  let kind = kinds.reduce(widerKind);
  if (isInteger(kind) && plain.includes("real")) kind = "real";
  // SQL of an unknown kind may give any number or text, which is then read as it comes.
  const isOpen = alternatives[0]!.kind === undefined && !alternatives.some(({ codec }) => codec) &&
    alternatives.some((each) => each.kind === undefined && !isParameter(each));
  if (isOpen && (isInteger(kind) || kind === "real" || kind === "text")) return undefined;
  if (declared.length === 0 && kind === "text") return undefined;

  const model = modelOf(alternatives);
  const mapping = model && mappingOf(model);
  if (mapping === undefined || kind === model!.kind || !isNumber(kind)) {
    return new Sql([], kind, model?.codec);
  }
  const codec = mapping.isNumber ? scaledCodec(mapping.perUnit, kind) : codecAs(model!, kind);
  return new Sql([], kind, codec);
}

/** The alternative whose type and unit the result has: the first that is known to have any. */
function modelOf(alternatives: readonly Sql[]): Sql | undefined {
  const declared = alternatives.filter((each) => each.kind !== undefined && !isParameter(each));
  return declared.find((each) => each.codec !== undefined || isPlainNumber(each)) ?? declared[0];
}

/**
 * Brings the alternatives of `CASE`, `coalesce()` or `lag()` into one kind, and joins them by `write`.
 */
export function oneOf<T>(given: readonly Sql[], write: (results: Sql[]) => Sql): Sql<T> {
  const model = given.some(({ codec }) => codec) ? modelOf(given) : undefined;
  const alternatives = model ? given.map((each) => inUnitOf(model, each) as Sql) : given;
  const form = commonForm(alternatives);
  if (form === undefined) return new Sql(write([...alternatives]).chunks);

  const computed = alternatives.filter((alternative) => !isParameter(alternative));
  const needsType = computed.every(({ kind }) => kind !== undefined && kind !== form.kind);
  const results = alternatives.map((alternative) => {
    if (needsType && kindOf(alternative) === form.kind) return typed(alternative);
    const result = adapted(form, alternative);
    if (isParameter(result) && result.kind === form.kind) return needsType ? typed(result) : result;
    if (form.kind === "real" && result.kind !== "real" && isNumber(result.kind)) {
      return onSqlite("CAST(", withoutSortKey(typed(result)), " AS REAL)");
    }
    return inFormOf(form, typed(result));
  });
  const chosen = markPlain(new Sql<T>(write(results).chunks, form.kind, form.codec), given);
  markEnumeration(chosen, given);
  return markFraction(chosen, computed, () => {
    const decimals = alternatives.map((alternative, at) =>
      inKind(isParameter(alternative) ? results[at]! : withAllDigits(alternative), "numeric")
    );
    return new Sql(write(decimals).chunks, "numeric");
  });
}

/** The present moment, as `now()` has it. */
export const NOW: DialectText = { type: "dialect", render: (dialect) => dialect.now };

/**
 * Respells `now()` for an expression that meets a column of milliseconds. PostgreSQL's clock has
 * microseconds, which the column would round up.
 */
export function withNow(expression: Sql, use: "stored" | "compared"): Sql {
  if (!expression.chunks.includes(NOW)) return expression;
  const now: DialectText = {
    type: "dialect",
    render: (dialect) => dialect.nowInMilliseconds?.[use] ?? dialect.now,
  };
  const chunks = expression.chunks.map((chunk) => chunk === NOW ? now : chunk);
  return new Sql(chunks, expression.kind, expression.codec);
}

/** Whether values of a kind are moments of which PostgreSQL keeps the milliseconds. */
export function hasMilliseconds(kind: ValueKind | undefined): boolean {
  return kind !== "instant" && MOMENTS.includes(kind!);
}
