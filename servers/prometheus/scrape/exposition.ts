/**
 * The two text formats of metrics: https://prometheus.io/docs/instrumenting/exposition_formats/ and
 * https://prometheus.io/docs/specs/om/open_metrics_spec/. Both may quote names that are not ASCII.
 */
import { detach } from "../../../_internal/detach.ts";
import { compareText, parseFloat64, quote } from "../../../_internal/go_text.ts";
import { type LabelList, METRIC_NAME, TimeSeriesError } from "../../series/internal.ts";
import { FamilyRules } from "./_family_rules.ts";

export type ExpositionFormat = "prometheus" | "openmetrics";

export interface ExpositionOptions {
  readonly format: ExpositionFormat;
  /** Also checks OpenMetrics' rules for whole families, which Prometheus does not. */
  readonly strict?: boolean | undefined;
}

/** All that the comments have said about a family so far. */
export interface ExpositionMetadata {
  readonly kind: "metadata";
  readonly metric: string;
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

const TYPES: Readonly<Record<ExpositionFormat, readonly string[]>> = {
  prometheus: ["counter", "gauge", "histogram", "summary", "untyped"],
  openmetrics: "counter gauge histogram gaugehistogram summary info stateset unknown".split(" "),
};
const NAME = /[a-zA-Z_:][\w:]*/y, LABEL_NAME = /[a-zA-Z_]\w*/y;
const MAX_EXEMPLAR_LENGTH = 128;

/** A place in a line. Only Prometheus' format allows blanks between tokens. */
class Cursor {
  at = 0;

  constructor(readonly text: string, readonly line: number, readonly isLoose: boolean) {}

  fail(reason: string): never {
    throw new TimeSeriesError("bad_data", `line ${this.line}: ${reason}`);
  }

  expected(what: string): never {
    const rest = this.text.slice(this.at, this.at + 30);
    this.fail(`expected ${what}, got ${rest === "" ? "the end of the line" : quote(rest)}`);
  }

  get isAtEnd(): boolean {
    return this.at >= this.text.length;
  }

  skipBlanks(): void {
    while (this.isLoose && (this.text[this.at] === " " || this.text[this.at] === "\t")) this.at++;
  }

  take(token: string): boolean {
    this.skipBlanks();
    if (!this.text.startsWith(token, this.at)) return false;
    this.at += token.length;
    return true;
  }

  /** Skips what stands between two words. */
  separator(before: string): void {
    if (this.isLoose) this.skipBlanks();
    else if (!this.take(" ")) this.expected(`a space before ${before}`);
  }

  match(pattern: RegExp): string | undefined {
    this.skipBlanks();
    pattern.lastIndex = this.at;
    if (!pattern.test(this.text)) return undefined;
    return this.text.slice(this.at, this.at = pattern.lastIndex);
  }

  word(): string {
    const { text, at } = this;
    while (!this.isAtEnd && text[this.at] !== " " && text[this.at] !== "\t") this.at++;
    return text.slice(at, this.at);
  }

  number(what: string): number {
    this.separator(what);
    const start = this.at, value = parseFloat64(this.word());
    if (value !== undefined) return value;
    this.at = start;
    this.expected(what);
  }

  /** Moves past the end of a string whose opening quote has been read. */
  skipString(): void {
    for (const { text } = this; text[this.at] !== '"'; this.at += text[this.at] === "\\" ? 2 : 1) {
      if (this.isAtEnd) this.expected("a closing quote");
    }
    this.at++;
  }

  quoted(): string | undefined {
    if (!this.take('"')) return undefined;
    const start = this.at;
    this.skipString();
    return unescape(this.text.slice(start, this.at - 1), /\\[\\n"]/g);
  }

  /** Reads labels after their opening brace. A quoted string by itself is the metric's name. */
  pairs(): [name: string, value: string][] {
    const pairs: [string, string][] = [];
    while (!this.take("}")) {
      const quoted = this.quoted();
      const name = quoted || (this.match(LABEL_NAME) ?? this.expected("a label name"));
      if (this.take("=")) pairs.push([name, this.quoted() ?? this.expected("a quoted value")]);
      else if (quoted) pairs.push([METRIC_NAME, name]);
      else this.expected('"="');
      if (!this.take(",") && this.text[this.at] !== "}") this.expected('"," or "}"');
    }
    return pairs;
  }
}

function unescape(text: string, escapes: RegExp): string {
  return text.includes("\\") ? text.replace(escapes, (it) => it === "\\n" ? "\n" : it[1]!) : text;
}

export class ExpositionSample {
  readonly kind = "sample";
  readonly #isLoose: boolean;
  #labels: LabelList | undefined;

  /**
   * @param series The name and labels as they are written: a cheap key for a cache of `labels`.
   * @param timeMs Whole milliseconds, if the line has a time.
   */
  constructor(
    readonly series: string,
    readonly value: number,
    readonly timeMs: number | undefined,
    readonly line: number,
    isLoose: boolean,
  ) {
    this.#isLoose = isLoose;
  }

  /**
   * The labels, which are parsed on first use and do not keep the text alive.
   *
   * @throws {TimeSeriesError} With the code `bad_data`.
   */
  get labels(): LabelList {
    if (this.#labels) return this.#labels;
    const cursor = new Cursor(this.series, this.line, this.#isLoose), metric = cursor.match(NAME);
    const pairs = cursor.take("{") ? cursor.pairs() : [], labels: string[] = [];
    if (metric !== undefined) pairs.push([METRIC_NAME, metric]);
    if (!pairs.some(([name, value]) => name === METRIC_NAME && value !== "")) {
      cursor.fail("the series has no metric name");
    }
    pairs.sort((a, b) => compareText(a[0], b[0])).forEach(([name, value], i) => {
      if (name === pairs[i - 1]?.[0]) cursor.fail(`label name ${quote(name)} is not unique`);
      if (value !== "") labels.push(detach(name.toWellFormed()), detach(value.toWellFormed()));
    });
    return this.#labels = labels;
  }
}

/** Parses a text line by line. After an error it can go on with the next line. */
export class ExpositionParser {
  readonly #format: ExpositionFormat;
  readonly #isLoose: boolean;
  readonly #rules: FamilyRules | undefined;
  #metadata: ExpositionMetadata | undefined;
  #line = 0;
  #hasEnded = false;

  constructor({ format, strict }: ExpositionOptions) {
    this.#format = format;
    this.#isLoose = format === "prometheus";
    if (strict && !this.#isLoose) this.#rules = new FamilyRules((reason) => this.#fail(reason));
  }

  /**
   * Reads a line without its line feed. Comments and exemplars are dropped.
   *
   * @throws {TimeSeriesError} With the code `bad_data`, and the line's number in its message.
   */
  parseLine(text: string): ExpositionSample | ExpositionMetadata | undefined {
    if (!this.#rules) {
      if (this.#line === 0 && text[0] === "\ufeff") text = text.slice(1);
      if (text.endsWith("\r")) text = text.slice(0, -1);
    }
    const cursor = new Cursor(text, ++this.#line, this.#isLoose);
    cursor.skipBlanks();
    if (cursor.isAtEnd && !this.#rules) return undefined;
    if (this.#hasEnded) cursor.fail("unexpected data after # EOF");
    return cursor.take("#") ? this.#comment(cursor) : this.#sample(cursor);
  }

  /** @throws {TimeSeriesError} If OpenMetrics lacks its last line, as a text that was cut off does. */
  end(): void {
    if (!this.#isLoose && !this.#hasEnded) this.#fail("data does not end with # EOF");
  }

  #fail(reason: string): never {
    return new Cursor("", this.#line, false).fail(reason);
  }

  #comment(cursor: Cursor): ExpositionMetadata | undefined {
    cursor.separator("a keyword");
    const keyword = cursor.word();
    if (keyword !== "HELP" && keyword !== "TYPE") {
      if (this.#isLoose) return undefined;
      if (keyword === "EOF" && cursor.isAtEnd) {
        this.#hasEnded = true;
        return void this.#rules?.endFamily();
      }
      if (keyword !== "UNIT") cursor.fail(`unknown comment ${quote(keyword.slice(0, 30))}`);
    }
    cursor.separator("a metric name");
    const metric = cursor.quoted() || (cursor.match(NAME) ?? cursor.expected("a metric name"));
    cursor.separator(`the ${keyword.toLowerCase()}`);
    let text = cursor.text.slice(cursor.at);
    if (keyword === "HELP") text = unescape(text, this.#isLoose ? /\\[\\n]/g : /\\[\\n"]/g);
    else if (this.#isLoose) text = text.trimEnd();
    if (keyword === "TYPE") {
      if (!TYPES[this.#format].includes(text)) cursor.expected("a metric type");
      if (text === "untyped") text = "unknown";
    }
    const known = this.#metadata?.metric === metric
      ? this.#metadata
      : { kind: "metadata", metric: detach(metric), type: "unknown", help: "", unit: "" } as const;
    this.#metadata = { ...known, [keyword.toLowerCase()]: detach(text) };
    this.#rules?.metadata(keyword, this.#metadata);
    return this.#metadata;
  }

  #sample(cursor: Cursor): ExpositionSample {
    const { text, at: start } = cursor, hasName = cursor.match(NAME) !== undefined;
    let end = cursor.at;
    if (cursor.take("{")) {
      for (let char; (char = text[cursor.at++]) !== "}";) {
        if (char === '"') cursor.skipString();
        else if (char === undefined) cursor.expected('"}"');
      }
      end = cursor.at;
      this.#refuseTrailingComma(cursor);
    } else if (!hasName) cursor.expected("a metric name");
    else if (this.#isLoose && cursor.at === end) cursor.expected("a space before a value");
    const value = cursor.number("a value");
    const time = this.#time(cursor), hasExemplar = !this.#isLoose && cursor.take(" # {");
    if (hasExemplar) this.#exemplar(cursor);
    cursor.skipBlanks();
    if (!cursor.isAtEnd) cursor.expected("the end of the line");
    const timeMs = time === undefined || this.#isLoose ? time : Math.round(time * 1000);
    const series = text.slice(start, end);
    const sample = new ExpositionSample(series, value, timeMs, cursor.line, this.#isLoose);
    this.#rules?.sample(sample.labels, value, time, hasExemplar);
    return sample;
  }

  /** Checks the labels that the cursor has just passed. Prometheus allows this comma in both formats. */
  #refuseTrailingComma(cursor: Cursor): void {
    if (this.#rules && cursor.text.endsWith(",}", cursor.at)) {
      cursor.fail("a comma follows the last label");
    }
  }

  /** Milliseconds in Prometheus' format, seconds in OpenMetrics. */
  #time(cursor: Cursor): number | undefined {
    cursor.skipBlanks();
    if (cursor.isAtEnd || cursor.text.startsWith(" #", cursor.at)) return undefined;
    const time = cursor.number("a timestamp");
    const isValid = this.#isLoose ? Number.isSafeInteger(time) : Number.isFinite(time);
    return isValid ? time : cursor.fail(`invalid timestamp ${time}`);
  }

  #exemplar(cursor: Cursor): void {
    const labels = cursor.pairs();
    this.#refuseTrailingComma(cursor);
    if (this.#rules && [...labels.flat().join("")].length > MAX_EXEMPLAR_LENGTH) {
      cursor.fail(`the labels of an exemplar exceed ${MAX_EXEMPLAR_LENGTH} characters`);
    }
    cursor.number("an exemplar's value");
    this.#time(cursor);
  }
}
