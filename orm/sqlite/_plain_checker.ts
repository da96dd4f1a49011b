/**
 * Corrects plain SQL that touches a column of decimals, times or JSON, which SQLite stores in forms of
 * our own. Each part gets a type. A part with such a column passes if it is right as it is or with an
 * edit, and otherwise leaves a doubt. All other SQL stays as it is written.
 *
 * @module
 */
import { allTokensOf, quoteText, unquote } from "../sql_text/sql_tokens.ts";
import { isDated, readInstant, readMoment } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { type Columns, COMPARISON } from "./_definition_tokens.ts";
import { PlainParser, type Rules, type Span } from "./_plain_parser.ts";
import {
  ADDED_DAYS,
  conversion,
  DAY_NUMBER,
  DECIMAL_OPERATORS,
  hasSeveralFormats,
  isEpoch,
  isShortLowerBound,
  isTemporal,
  storedConstant,
  WHOLE_DAYS,
} from "./_stored_forms.ts";

/**
 * The kind of a value, or one of these. A `fraction` is a double that comes from constants such as
 * `1.2`, and `computed` a decimal from exact steps in a definition. `member` comes from `->>`, and
 * `string` has no type until it meets another value.
 */
export type PlainType =
  | ValueKind
  | "fraction"
  | "computed"
  | "member"
  | "clock"
  | "string"
  | "null"
  | "unknown";

interface Term extends Span {
  readonly type: PlainType;
  /** The text of a constant. For a parameter it is an example of the same form. */
  readonly text?: string | undefined;
  /** The values that it chooses among, or those of a row. */
  readonly parts?: readonly Term[] | undefined;
  /** Whether the rewriter of a definition's decimals cannot read it. */
  readonly isOpaque?: boolean | undefined;
  /** Whether it is a sum of single values, which the rewriter of a definition's times reads. */
  readonly isFlat?: boolean | undefined;
  /** For a fraction, edits it to give an exact decimal, if that can be done. */
  readonly makeExact?: (() => void) | undefined;
  /** For a call of a time function of SQLite, the kinds that its result compares rightly with. */
  readonly comparesWith?: readonly ValueKind[] | undefined;
}

/** Where plain SQL stands. */
export interface Setting {
  /** The columns of the table, in a definition. Other rewriters translate that, and nothing is edited. */
  readonly columns?: Columns | undefined;
  /** The kinds of the columns that a query's plain SQL names in its text. */
  readonly names?: ReadonlyMap<string, ValueKind> | undefined;
  /** The column that its value meets. */
  readonly target?: { readonly kind: ValueKind; readonly scale?: number | undefined } | undefined;
  /** Whether that column stores the value, is compared with it, or gives the kind that it is read as. */
  readonly use?: "stored" | "compared" | "read" | undefined;
}

/** The findings about plain SQL. */
export interface Verdict {
  /** The SQL for SQLite. */
  readonly text: string;
  /** Its type, if it is one expression. */
  readonly type: PlainType | undefined;
  /** Whether it chooses among values, so that a decimal may come as an integer. */
  readonly isChoice: boolean;
  /** The type of the operand whose result may differ, if there is one. */
  readonly doubt: PlainType | undefined;
  /** Whether everyday values differ, and not just rare ones, or SQL that is meant for SQLite alone. */
  readonly isLikely: boolean;
}

/** Stands for a template's value: its kind, whether it is never NULL, and an example of a string. */
export const HOLE: RegExp = /\[\0(?<type>\w+)(?<notNull>!?)(?:=(?<text>[^\]]*))?\]/;
/** The strings that `->>` gives as something else, or with other spacing. */
export const JSON_TEXT: RegExp = /^(?:-?[\d.]+(?:e[-+]?\d+)?$|true$|false$|[[{])/;

/** The keys by which the values that are stored as text sort. */
export const SORT_KEYS: Partial<Record<PlainType, string>> = {
  numeric: "decimal_key",
  interval: "interval_key",
  json: "json_sort_key",
};
/** The types that have no stored form of our own. */
export const ORDINARY: RegExp =
  /^(?:integer|real|fraction|text|member|boolean|blob|string|null|unknown)$/;
const NUMBER = /^(?:integer|real|numeric|fraction|computed)$/;
/** The other types whose stored form is the text that PostgreSQL prints. */
const PRINTED = /^(?:numeric|date|time|interval|clock)$/;
/** The functions that need only another name for decimals. */
const DECIMAL_CALLS: Record<string, string> = {
  sum: "decimal_sum",
  avg: "decimal_mean",
  nullif: "decimal_nullif",
};
const TEXT_FUNCTION =
  /^(?:lower|upper|[lr]?trim|substr(?:ing)?|replace|concat(?:_ws)?|string_agg|length|\|\|)$/;
/** The types by which one decides the type of a choice or a calculation, before all later ones. */
const RANKS: readonly PlainType[] = ["real", "computed", "numeric", "unknown", "fraction"];
/** SQLite's time functions, with the kinds whose stored values sort among their results. */
const OWN_TIMES = new Map<string, readonly ValueKind[]>([
  ["datetime", ["datetime", "date"]],
  ["date", ["date", "datetime", "offset", "timestamp", "instant"]],
  ["unixepoch", ["seconds"]],
  ["julianday", []],
]);
/** Functions for times and JSON that PostgreSQL lacks, so that it has no other result. */
const SQLITE_ONLY =
  /^(?:strftime|datetime|julianday|unixepoch|json_(?:extract|insert|patch|remove|replace|set|type|valid))$/;
const NOW = "strftime('%Y-%m-%dT%H:%M:%fZ', 'now')";

const isSpecial = ({ type }: Term) => !ORDINARY.test(type);
const isDecimal = ({ type }: Term) => type === "numeric" || type === "computed";
const isMoment = (type: PlainType) => type === "clock" || isDated(type as ValueKind);
const isTime = (type: PlainType) => type === "clock" || isTemporal(type as ValueKind);
const isSingle = ({ start, end }: Term) => end - start === 1;
const widest = (terms: readonly Term[]) => RANKS.find((rank) => terms.some((t) => t.type === rank));
const typeOf = (kind: string) =>
  (kind === "bigint"
    ? "integer"
    : /^(?:uuid|dynamic)$|\]$/.test(kind)
    ? "unknown"
    : kind) as PlainType;

class Checker implements Rules<Term> {
  /** The tokens, and the space before each, which takes what an edit puts around it. */
  readonly #tokens: string[] = [];
  readonly #spaces: string[] = [""];
  readonly #words: readonly string[];
  readonly #edited: string[];
  readonly #columns: Columns | undefined;
  readonly #names: Setting["names"];
  #doubt: PlainType | undefined;
  #isLikely = false;
  /** Whether a column or a value in a stored form of our own takes part. */
  #hasStoredForm = false;

  constructor(text: string, { columns, names }: Setting) {
    for (const token of allTokensOf(text)) {
      if (/^(?:\s|--|\/\*)/.test(token)) this.#spaces[this.#tokens.length] += token;
      else this.#spaces[this.#tokens.push(token)] = "";
    }
    this.#words = this.#tokens.map((token) => token.toUpperCase());
    this.#edited = [...this.#tokens];
    this.#columns = columns;
    this.#names = names;
  }

  check({ target, use }: Setting): Verdict {
    const root = new PlainParser(this.#words, this).read();
    if (root !== undefined && target !== undefined) {
      if (use === "stored") this.#store(root, target);
      else this.#meet(root, target.kind);
      if (use === "compared") this.#checkOwnTime(root, target.kind);
    }

    // A time may meet a column in the builder around it. A column of integers cannot read a fraction.
    const kind = typeOf(target?.kind ?? "unknown");
    const meetsColumn = !ORDINARY.test(kind) || (use === "stored" && kind === "integer") ||
      (root !== undefined && isTime(root.type));
    const isCorrected = this.#hasStoredForm || meetsColumn;
    const tokens = isCorrected ? this.#edited : this.#tokens;
    return {
      text: this.#spaces.map((space, at) => space + (tokens[at] ?? "")).join(""),
      type: root?.type,
      isChoice: root?.parts !== undefined,
      doubt: isCorrected ? this.#doubt : undefined,
      isLikely: this.#isLikely,
    };
  }

  #distrust({ type }: Pick<Term, "type">, isLikely = true): Pick<Term, "type"> {
    if (this.#doubt === undefined || (isLikely && !this.#isLikely)) this.#doubt = type;
    this.#isLikely ||= isLikely;
    return { type: "unknown" };
  }

  /** Puts text around a term. In a definition that is a doubt, unless its rewriters do the same. */
  #wrap(term: Term, before: string, after: string, isCovered = false): void {
    if (this.#columns !== undefined && !isCovered) this.#distrust(term);
    if (term.start === term.end) return;
    this.#edited[term.start] = before + this.#edited[term.start];
    this.#edited[term.end - 1] += after;
  }

  #replace(term: Term, text: string, as: PlainType, isCovered = false): void {
    if (text === this.#tokens[term.start]) return;
    if (this.#columns !== undefined && !isCovered) this.#distrust({ type: as });
    this.#edited[term.start] = text;
  }

  #isHole(term: Term): boolean {
    return isSingle(term) && HOLE.test(this.#tokens[term.start]!);
  }

  value(span: Span): Term {
    const token = span.end > span.start ? this.#tokens[span.end - 1] ?? "" : "";
    const term = (type: PlainType, more?: Partial<Term>) => ({
      ...span,
      type,
      isFlat: true,
      ...more,
    });
    // A part of a definition ends where a value or a builder follows.
    if (token === "" && this.#columns) return term("null");
    const hole = HOLE.exec(token)?.groups;
    if (token[0] === "[" && hole) return this.#note(term(typeOf(hole.type!), { text: hole.text }));
    if (token[0] === "'") return term("string", { text: token.slice(1, -1).replaceAll("''", "'") });
    if (/^\d+$/.test(token)) return term("integer");
    if (/^\.?\d/.test(token)) {
      const makeExact = () => this.#wrap(term("fraction"), "'", "'", true);
      return term("fraction", { text: token, makeExact });
    }

    const word = token.toUpperCase();
    if (word === "NULL") return term("null");
    if (word === "TRUE" || word === "FALSE") return term("boolean");
    if (word === "CURRENT_TIMESTAMP") return term("clock", { isFlat: false });
    if (word === "CURRENT_DATE") return term("date", { isFlat: false });
    const name = /^["`[]/.test(token) ? unquote(token) : token.split(".").at(-1)!;
    const key = name.toLowerCase();
    const kind = this.#columns?.get(key)?.kind ?? this.#names?.get(key) ?? "unknown";
    return this.#note(term(typeOf(kind)));
  }

  #note(term: Term): Term {
    this.#hasStoredForm ||= isSpecial(term);
    return term;
  }

  apply(name: string, operands: readonly Term[], span: Span): Term {
    const isRead = /^(?:[-+*/(]|CASE|coalesce|nullif|abs|round|AS (?:NUMERIC|INT|INTEGER|BIGINT))$/;
    const isOpaque = !isRead.test(name) || this.#isUnreadForm(name, operands) ||
      operands.some((term) => term.isOpaque || !(NUMBER.test(term.type) || term.type === "null"));
    const comparesWith = OWN_TIMES.get(name);
    return { isOpaque, comparesWith, ...this.#result(name, operands, span), ...span };
  }

  /** The rewriter of a definition's decimals reads no plus sign, and rounds only to fixed places. */
  #isUnreadForm(name: string, [, second]: readonly Term[]): boolean {
    if (name === "+") return second === undefined;
    if (name !== "round" || second?.type !== "integer" || this.#isHole(second)) return false;
    return !/^[(-]*\d+\)*$/.test(this.#tokens.slice(second.start, second.end).join(""));
  }

  #result(name: string, operands: readonly Term[], span: Span): Omit<Term, keyof Span> {
    const [first, second] = operands;
    if (first === undefined) return { type: "unknown" };
    if (name === "(") return { ...first, text: undefined, parts: [first], isFlat: false };
    if (name === "ROW") return { type: "unknown", parts: operands };
    if (/^(?:AND|OR|NOT|ISNULL|NOTNULL|exists)$/.test(name)) return { type: "boolean" };
    if (COMPARISON.test(name) || /^(?:IS|IN|BETWEEN|WHEN)$/.test(name)) {
      this.#compare(name, operands);
      return { type: "boolean" };
    }
    if (/^(?:CASE(?: OF)?|coalesce|ifnull)$/.test(name)) return this.#choose(operands);
    if (/^(?:lag|lead|(?:first|last|nth)_value)$/.test(name)) {
      return this.#choose(operands.filter((_term, at) => at !== 1));
    }
    if (/^[-+*/%]$/.test(name)) {
      return second ? this.#calculate(first, name, second) : this.#number(name, operands, span);
    }
    if (/^(?:abs|round|sign|nullif|min|max|sum|avg)$/.test(name)) {
      return this.#number(name, operands, span);
    }
    if (name.startsWith("AS ")) return this.#cast(first, name.slice(3));
    if (name === "count") return { type: "integer" };
    if (
      name === "date" && !second &&
      /^(?:date|timestamp|datetime|offset|instant|clock)$/.test(first.type)
    ) {
      return { type: "date" };
    }

    if (name.startsWith("->") && (first.type === "json" || first.type === "unknown")) {
      if (first.type === "unknown") return first;
      return name === "->" ? { type: "json" } : { type: "member", text: String(first.end) };
    }
    if (name === "LIKE" || TEXT_FUNCTION.test(name)) {
      for (const operand of operands) this.#print(operand);
      return { type: name === "LIKE" ? "boolean" : name === "length" ? "integer" : "text" };
    }

    // SQLite's own functions for times and JSON are meant as they are written.
    const takesOwn = operands.every(({ type }) => type !== "interval" && !isEpoch(type));
    if (SQLITE_ONLY.test(name) && takesOwn) return { type: "unknown" };

    const takesNumberAsDay = name === "date" && !second;
    for (const term of operands.filter(isSpecial)) {
      this.#distrust(term, term.type === "interval" || takesNumberAsDay);
    }
    return { type: "unknown" };
  }

  item(clause: string, term: Term): void {
    const key = SORT_KEYS[term.type];
    if (key === undefined || !/^(?:ORDER|GROUP|PARTITION|DISTINCT)$/.test(clause)) return;
    if (clause === "DISTINCT") {
      if (!(term.type === "numeric" && isSingle(term))) this.#distrust(term, false);
      return;
    }
    this.#key(term, key);

    // SQLite sorts NULL before all values, and PostgreSQL after them.
    const direction = /^(?:ASC|DESC)$/.exec(this.#words[term.end] ?? "")?.[0];
    const end = term.end + Number(direction !== undefined);
    const isNotNull = isSingle(term) && HOLE.exec(this.#tokens[term.start]!)?.groups?.notNull;
    if (clause !== "ORDER" || isNotNull || this.#words[end] === "NULLS") return;
    this.#edited[end - 1] += direction === "DESC" ? " NULLS FIRST" : " NULLS LAST";
  }

  #key(term: Term, key: string, isCovered = false): void {
    // The key that a view stores takes only a text.
    const mayBeNumber = key === "decimal_key" && term.parts !== undefined;
    const [before, after] = mayBeNumber ? ["CAST(", " AS TEXT)"] : ["", ""];
    this.#wrap(term, `${key}(${before}`, `${after})`, isCovered);
  }

  #compare(operator: string, given: readonly Term[]): void {
    const terms = given.filter(({ type }) => type !== "null");
    if (terms.length < 2) return;
    // A key around a subquery would take only its first row.
    const keyed = terms.flatMap((term) => term.parts ?? term).find(({ type }) => type in SORT_KEYS);
    const isListed = terms.slice(1).every((term) =>
      isSingle(term) && (term.text !== undefined || /^(?:integer|real)$/.test(term.type))
    );
    if (operator === "IN" && keyed && !isListed && !this.#columns) {
      return void this.#distrust(keyed);
    }

    const row = terms.find(({ type, parts }) => type === "unknown" && parts && parts.length > 1);
    if (row !== undefined && this.#words[row.start] === "(") {
      for (const at of row.parts!.keys()) {
        this.#compare(
          "ROW",
          terms.map((term) => term.parts?.[at] ?? { ...term, parts: undefined }),
        );
      }
      return;
    }

    const isCommon = !/^(?:IS|WHEN|ROW)$/.test(operator);
    const isEquality = /^(?:==?|<>|!=|IS|IN|WHEN)$/.test(operator);
    const find = (type: PlainType) => terms.find((term) => term.type === type);
    const others = terms.filter(({ type }) => type === "string");
    if (terms.some(({ type }) => isTime(type))) {
      return this.#compareTimes(operator, terms, isCommon);
    }
    if (find("json")) {
      const hasOneSpelling = ({ text }: Term) =>
        /^(?:\{\}|\[\]|null|true|false|"\w*")$/.test(text!);
      if (isEquality && others.filter(hasOneSpelling).length === terms.length - 1) return;
      for (const term of terms) this.#key({ ...term, type: "json" }, SORT_KEYS.json!);
    } else if (find("member")) {
      if (others.some(({ text }) => JSON_TEXT.test(text!))) terms.forEach((t) => this.#toText(t));
    } else if (terms.some(isDecimal)) this.#compareDecimals(terms, isCommon);
  }

  /** Whether the terms are those of a BETWEEN whose bounds are single numbers, with any sign. */
  #isPlainRange([value, ...bounds]: readonly Term[]): boolean {
    return this.#words[value!.end] === "BETWEEN" &&
      bounds.every(({ type, start, end }) =>
        /^(?:integer|fraction)$/.test(type) && end - start <= 2
      );
  }

  #compareDecimals(terms: readonly Term[], isCommon: boolean): void {
    const isKnown = (term: Term) =>
      NUMBER.test(term.type) || term.type === "string" || this.#isHole(term);
    if (this.#columns !== undefined) {
      // A single column is cast to a double if the other side is not understood.
      const isCast = (terms.length === 2 || this.#isPlainRange(terms)) &&
        terms.every((term) => isSingle(term) || !isDecimal(term));
      const isRead = terms.every((term) => isKnown(term) && !term.isOpaque && term.type !== "real");
      if (!isCommon || !(isCast || isRead)) this.#distrust({ type: "numeric" });
      return;
    }

    const isValue = (term: Term) => isKnown(term) && (term.type !== "real" || isSingle(term));
    if (!terms.every(isValue)) return void this.#distrust({ type: "numeric" });
    for (const term of terms) {
      // A constant, with any sign, has the same key as a double.
      if (term.end - term.start > 2) this.#toDecimal(term);
      this.#key(term, SORT_KEYS.numeric!);
    }
  }

  /** Makes a fraction exact, since it meets a decimal. */
  #toDecimal(term: Term): void {
    if (term.type !== "fraction") return;
    if (term.makeExact === undefined) this.#distrust(term);
    else term.makeExact();
  }

  #compareTimes(operator: string, terms: readonly Term[], isCommon: boolean): void {
    const times = terms.filter(({ type }) => isTime(type));
    const kind = times.find(({ type }) => type !== "clock")?.type as ValueKind | undefined;
    const isCovered = isCommon && terms.every(({ isFlat }) => isFlat);
    if (kind === undefined) return void this.#distrust(times[0]!, false);

    let hasOtherFormat = false;
    for (const term of terms) {
      const isBound = term === terms[1] && term.type === "string";
      if (isBound && isShortLowerBound(operator, term.text ?? "", kind)) continue;
      this.#checkOwnTime(term, kind);
      hasOtherFormat ||= term.type === "clock" ||
        (term.text !== undefined && storedConstant(term.text, kind) !== quoteText(term.text));

      if (isMoment(term.type) && isMoment(kind) && term.type !== kind) {
        if (operator === "IN" && this.#isHole(term)) this.#distrust(term);
        if (term.type === "clock" && kind === "datetime") continue;
        const from = this.#fromClock(term);
        if (from !== kind) this.#wrap(term, "moment_bound(", `, '${from}', '${kind}')`);
      } else this.#toKind(term, kind, isCovered);
      if (kind === "interval") this.#key({ ...term, type: kind }, SORT_KEYS.interval!, isCovered);
    }

    // Plain SQL may have stored rows in that other format.
    if (!hasOtherFormat || !hasSeveralFormats(kind) || this.#columns) return;
    for (const term of times) if (term.type === kind) this.#convert(term, "text", kind);
  }

  /** Doubts a value such as `datetime('now')` beside a column of another format. */
  #checkOwnTime({ type, comparesWith }: Term, kind: ValueKind): void {
    if (type !== "unknown" || comparesWith === undefined || !isDated(kind)) return;
    if (!comparesWith.includes(kind)) this.#distrust({ type: "clock" });
  }

  /** Replaces SQLite's clock, which has another format and no milliseconds. Returns the new type. */
  #fromClock(term: Term): PlainType {
    if (term.type !== "clock") return term.type;
    if (term.parts) term.parts.forEach((part) => this.#toKind(part, "timestamp"));
    else this.#replace(term, NOW, "clock");
    return "timestamp";
  }

  /** Brings a term into the form in which a column of days, times or intervals stores it. */
  #toKind(term: Term, kind: ValueKind, isCovered = false): void {
    const { type, text = "", parts } = term;
    if (type === kind || type === "null" || (type === "unknown" && !this.#columns)) return;
    if (type === "clock" && kind === "datetime") return;
    if (type === "string" && parts) return parts.forEach((part) => this.#toKind(part, kind));

    const stored = type === "string" ? storedConstant(text, kind) : undefined;
    if (stored !== undefined && !this.#isHole(term)) this.#replace(term, stored, kind, isCovered);
    else if (stored !== undefined) {
      if (stored === quoteText(text)) return;
      const parameter = { ...term, type: kind };
      if (kind === "date") this.#wrap(parameter, "substr(", ", 1, 10)", isCovered);
      else this.#convert(parameter, "text", kind, isCovered);
    } else if (isMoment(type) && (isMoment(kind) || kind === "time")) {
      const from = this.#fromClock(term);
      if (from !== kind) this.#convert(term, from, kind);
    } else this.#distrust({ type: kind }, type === "string" || isTime(type) || kind === "interval");
  }

  /** Makes `->>` give a text for numbers and booleans too. */
  #toText(term: Term): void {
    if (term.type !== "member") return;
    if (term.parts) return term.parts.forEach((part) => this.#toText(part));
    this.#edited[Number(term.text)] = "->";
    this.#wrap(term, "json_as_text(", ")");
  }

  /** Checks a value that becomes a text. */
  #print(term: Term): void {
    if (!isSpecial(term) || PRINTED.test(term.type)) return;
    this.#distrust(term, term.type === "computed" || term.type === "json");
  }

  #choose(given: readonly Term[]): Omit<Term, keyof Span> {
    const parts = given.filter(({ type }) => type !== "null");
    const specials = parts.filter(isSpecial);
    const { type } = specials.find((term) => term.type !== "clock") ?? specials[0] ??
      parts.find((term) => term.type !== "string") ?? parts[0] ?? { type: "null" };
    if (isTime(type) && type !== "clock") {
      for (const part of parts) {
        const isFiner = isMoment(part.type) && part.type !== type &&
          (part.type !== "clock" || type === "date");
        if (isFiner) this.#distrust(part);
        else this.#toKind(part, type as ValueKind);
      }
      return { type };
    }
    if (!NUMBER.test(type)) {
      const stranger = specials.find((term) => term.type !== type);
      return stranger ? this.#distrust(stranger) : { type, parts };
    }

    const common = widest(parts) ?? type;
    const stranger = specials.find((term) => !NUMBER.test(term.type) || common === "real");
    if (stranger) return this.#distrust(stranger);

    const makeExact = () => parts.forEach((part) => this.#toDecimal(part));
    if (common === "numeric" && !this.#columns) makeExact();
    return { type: common, parts: common === "unknown" ? undefined : parts, makeExact };
  }

  #calculate(left: Term, operator: string, right: Term): Omit<Term, keyof Span> {
    const terms = [left, right];
    const isFlat = left.isFlat && right.isFlat && /^[-+]$/.test(operator);
    const whole = { ...left, end: right.end };
    if (left.type === "date" && /^[-+]$/.test(operator) && right.type === "integer") {
      this.#wrap(left, "", ", (", isFlat);
      this.#wrap(whole, ...ADDED_DAYS, isFlat);
      return { type: "date", isFlat };
    }
    if (operator === "-" && terms.every(({ type }) => type === "date" || type === "string")) {
      for (const term of terms) {
        this.#toKind(term, "date", isFlat);
        this.#wrap({ ...term, type: "date" }, ...DAY_NUMBER, isFlat);
      }
      this.#wrap(whole, ...WHOLE_DAYS, isFlat);
      return { type: "integer", isFlat, isOpaque: false };
    }

    // PostgreSQL takes such a constant as JSON, and removes a key.
    if (operator === "-" && left.type === "string" && /^\s*[[{]/.test(left.text ?? "")) {
      return this.#distrust({ type: "json" });
    }

    const stranger = terms.find((term) => isSpecial(term) && !NUMBER.test(term.type));
    if (stranger) return this.#distrust(stranger, !isEpoch(stranger.type));

    const type = terms.some((term) => term.type === "member") && !terms.some(isDecimal)
      ? "unknown"
      : widest(terms) ?? "integer";
    const makeExact = operator === "%" ? undefined : () => {
      const [name] = DECIMAL_OPERATORS.find(([, sign]) => sign === operator)!;
      for (const term of terms) this.#toDecimal(term);
      this.#edited[left.end] = ",";
      this.#wrap(whole, `unistr(${name}(`, "))", true);
    };
    if (type === "real" || !terms.some(isDecimal)) return { type, isFlat, makeExact };

    const isSettled = (term: Term) =>
      this.#columns ? !term.isOpaque : term.type !== "unknown" || this.#isHole(term);
    if (!makeExact || !terms.every(isSettled)) return this.#distrust({ type: "numeric" });
    if (this.#columns) return { type: "computed" };
    makeExact();
    return { type: "numeric" };
  }

  /** A sign, an aggregate, or a function of numbers. */
  #number(name: string, operands: readonly Term[], span: Span): Omit<Term, keyof Span> {
    const [first, second] = operands as [Term, Term?];
    const { type } = first;
    const makeExact = this.#findExactCall(name, operands, span);
    if (operands.some(isDecimal)) {
      if (this.#columns === undefined && makeExact !== undefined) {
        makeExact();
        return { type: "numeric" };
      }

      const isRead = this.#columns && !this.#isUnreadForm(name, operands) &&
        !operands.some((term) => term.isOpaque || term.type === "real");
      if (!isRead || /^(?:min|max|sum|avg)$/.test(name)) {
        return this.#distrust({ type: "numeric" });
      }
      return { type: name === "sign" ? "integer" : "computed" };
    }
    if (/^(?:min|max|nullif)$/.test(name) && isTime(type) && !/^(?:interval|clock)$/.test(type)) {
      return this.#choose(operands);
    }
    const stranger = operands.find(isSpecial);
    if (stranger) return this.#distrust(stranger);

    if (name === "sign") return { type: "integer" };
    if (type === "integer" && name === "round" && !second) return { type: "real" };
    if (type === "integer" && (name === "avg" || name === "round")) return { type: "fraction" };
    return { type: type === "string" ? "text" : type === "member" ? "unknown" : type, makeExact };
  }

  /** Returns the edit that makes a sign or a function exact for decimals, if there is one. */
  #findExactCall(name: string, operands: readonly Term[], span: Span): (() => void) | undefined {
    const [first, second] = operands as [Term, Term?];
    const isExtreme = name === "min" || name === "max";
    const isOfDecimals = !this.#columns &&
      operands.every(({ type }) => /^(?:integer|numeric|fraction|string|null)$/.test(type));
    const isKnown = isExtreme || /^(?:[-+]|round|sum|avg)$/.test(name) ||
      (isOfDecimals && /^(?:abs|nullif)$/.test(name));
    if (!isKnown || this.#words[span.start + 2] === "DISTINCT") return undefined;

    const call: Term = { ...span, type: "numeric" };
    return () => {
      for (const term of operands) this.#toDecimal(term);
      if (isExtreme) {
        for (const term of operands) this.#wrap(term, "decimal_order(", ")", true);
        this.#wrap(call, "without_key(", ")", true);
      } else if (name === "-") {
        this.#edited[span.start] = "0, ";
        this.#wrap(call, "unistr(decimal_subtract(", "))", true);
      } else if (name === "round") {
        this.#edited[span.start] = "decimal_round";
        if (second === undefined) this.#wrap(first, "", ", 0", true);
        this.#wrap(call, "json_extract(", ", '$')", true);
      } else if (name === "abs") {
        this.#edited[span.start] = "without_key";
        this.#wrap(call, "ltrim(", ", '-')", true);
      } else this.#edited[span.start] = DECIMAL_CALLS[name] ?? "";
    };
  }

  #cast(term: Term, to: string): Omit<Term, keyof Span> {
    const { type } = term;
    if (/^(?:TEXT|VARCHAR)$/.test(to)) {
      this.#print(term);
      return { type: "text" };
    }
    if (isTime(type) || type === "json") {
      return this.#distrust(term, !isEpoch(type) || /^(?:DATE|TIME)/.test(to));
    }
    if (/^(?:REAL|FLOAT8?|DOUBLE PRECISION)$/.test(to)) return { type: "real" };
    if (/^(?:INT|INTEGER|BIGINT)$/.test(to)) {
      // PostgreSQL rounds, where SQLite cuts.
      if (isDecimal(term)) this.#convert(term, "numeric", "bigint", !term.isOpaque);
      return { type: "integer" };
    }
    if (/^(?:NUMERIC|DECIMAL)$/.test(to)) return { type: "fraction" };
    if (/^BOOL/.test(to) && /^(?:boolean|member)$/.test(type)) return { type: "boolean" };
    const wanted = /^(?:(?<numeric>NUMERIC|DECIMAL)|(?<json>JSON)|(?<date>DATE|TIME|INTERVAL))/
      .exec(to)?.groups ?? {};
    const kind = Object.keys(wanted).find((name) => wanted[name]) as ValueKind | undefined;
    return kind || isSpecial(term) ? this.#distrust({ type: kind ?? type }) : { type: "unknown" };
  }

  #convert(term: Term, from: PlainType, to: ValueKind, isCovered = false): void {
    this.#wrap(term, ...conversion(from, to), isCovered);
  }

  /** Checks a value that a builder compares or combines with a column, or reads as its kind. */
  #meet(term: Term, kind: ValueKind): void {
    if (term.type === "clock" && isMoment(kind)) {
      if (kind === "date") this.#distrust(term);
      else this.#toKind(term, kind);
    } else if (kind === "numeric") this.#toDecimal(term);
    else if (kind === "date" && isMoment(term.type) && term.type !== kind) this.#distrust(term);
    else if (term.type === "string" && isTime(kind)) this.#toKind(term, kind);
  }

  #store(term: Term, { kind, scale }: NonNullable<Setting["target"]>): void {
    const { type, text = "" } = term;
    // A definition calculates exactly if its whole value goes into a column of decimals.
    const isFitted = this.#columns !== undefined && !term.isOpaque;
    // PostgreSQL stores no number as a time, so that is meant for SQLite.
    if (type === "null" || (type === "integer" && isEpoch(kind))) return;
    if (isTime(kind)) {
      // Moments are read and compared in any format.
      const isRead = isDated(kind) && this.#columns !== undefined &&
        (type === "string"
          ? readMoment(text) !== undefined ||
            (kind === "instant" && readInstant(text) !== undefined)
          : type === "timestamp" ||
            (kind !== "date" && /^(?:datetime|offset|clock|date)$/.test(type)));
      if (!isRead) this.#toKind(term, kind, isSingle(term) && type === "string" && !isDated(kind));
    } else if (kind === "text") {
      if (type === "member" && !this.#columns) this.#toText(term);
      else this.#print(term);
    } else if (kind === "integer" || kind === "bigint") {
      // A constant is rounded alike in a query and in a default.
      const isFraction = type === "fraction" &&
        (text === "" ? !this.#columns : Number(text) % 1 !== 0);
      if (isFraction && text === "") term.makeExact?.();
      if (type === "numeric" || isFraction) this.#convert(term, "numeric", "bigint");
      else if (type === "real" && !this.#columns) this.#convert(term, "real", "bigint");
      else if (this.#hasStoredForm && text === "" && (type === "real" || type === "fraction")) {
        this.#distrust({ type: "fraction" });
      } else if (isSpecial(term) && !(type === "computed" && isFitted)) {
        this.#distrust(term, type === "computed");
      }
    } else if (kind === "numeric") {
      if (isSpecial(term) && !NUMBER.test(type)) this.#distrust(term);
      else if (type === "real") this.#convert(term, "real", "numeric");
      else if (type === "fraction" && text !== "") {
        // A double would lose the digits of a constant such as 1.50.
        if (scale === undefined && String(Number(text)) !== text) this.#wrap(term, "'", "'");
      } else if (!this.#columns) this.#toDecimal(term);
      else if (type === "fraction" && !isFitted) this.#distrust(term);
    } else if (kind === "json" ? isSpecial(term) && type !== kind : isTime(type)) {
      this.#distrust(term, false);
    }
  }
}

/** Checks plain SQL, in which each value of a template is a {@linkcode HOLE}. Time: linear. */
export function checkPlainSql(text: string, setting: Setting): Verdict {
  return new Checker(text, setting).check(setting);
}
