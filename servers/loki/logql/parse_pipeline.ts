/** Parses stream selectors and pipelines, straight into stages. */
import { parseFloat64 } from "../../../_internal/go_text.ts";
import { Matcher, type MatchOperator } from "../../series/internal.ts";
import { Needle } from "../storage/needle.ts";
import { parseJsonPath } from "./fields.ts";
import { ERROR_LABEL, type Stage } from "./line.ts";
import * as stages from "./stages.ts";
import { LineTemplate } from "./template.ts";
import type { Tokens } from "./_tokens.ts";
import { addressesIn, ipMatcher, parseBytes, parseGoSeconds, parseSeconds } from "./units.ts";

/** A log query. */
export interface LogQuery {
  readonly matchers: Matcher[];
  readonly stages: Stage[];
  /** Texts that every stored line has which passes the stages. */
  readonly needles: Needle[];
}

/** The label whose values a range aggregation takes. */
export interface Unwrap {
  readonly name: string;
  parse(text: string): number | undefined;
  /** Label filters that see the errors of the conversion. */
  readonly filters: Stage[];
}

const MAX_DEPTH = 64;
const MATCH_OPERATORS = ["=", "!=", "=~", "!~"];
const COMPARISONS = ["==", ">", ">=", "<", "<="];
const TEXT_TESTS: Readonly<Record<string, (text: string) => stages.TextTest>> = {
  "=": stages.containing,
  "~": stages.matching,
  ">": stages.fitting,
};
const CONVERSIONS: ReadonlyMap<string, Unwrap["parse"]> = new Map([
  ["bytes", parseBytes],
  ["duration", parseGoSeconds],
  ["duration_seconds", parseGoSeconds],
]);

function parseMatcher(tokens: Tokens, name: string): Matcher {
  const operator = tokens.expect(...MATCH_OPERATORS) as MatchOperator;
  return tokens.compiled((value) => new Matcher(name, operator, value));
}

function parseSelector(tokens: Tokens): Matcher[] {
  tokens.expect("{");
  if (tokens.accept("}")) return [];
  const matchers = tokens.list(() => parseMatcher(tokens, tokens.name()));
  tokens.expect("}");
  return matchers;
}

/** Reads a selector, and then the stages in as many pieces as the query has. */
export class PipelineParser {
  readonly query: LogQuery;
  unwrap: Unwrap | undefined;
  readonly #tokens: Tokens;
  /** Whether an earlier stage may have changed the line's text, or its labels. */
  #hasNewText = false;
  #hasNewLabels = false;
  /** The matchers of the filters that are nothing but `name="value"`. */
  readonly #equalities = new Map<Stage, Matcher>();

  constructor(tokens: Tokens, detectsLevel: boolean) {
    this.#tokens = tokens;
    this.query = { matchers: parseSelector(tokens), stages: [], needles: [] };
    if (detectsLevel) this.#addLabelStage(stages.detectLevel);
  }

  #addLabelStage(stage: Stage): void {
    this.query.stages.push(stage);
    this.#hasNewLabels = true;
  }

  parseStages(mayUnwrap: boolean): void {
    const tokens = this.#tokens;
    while (true) {
      if (!this.unwrap && /^[|!][=~>]$/.test(tokens.peek().text)) this.#lineFilter();
      else if (!tokens.accept("|")) return;
      else if (this.unwrap) this.unwrap.filters.push(this.#labelFilter(0));
      else if (this.#isFilterNext()) {
        const filter = this.#labelFilter(0), equality = this.#equalities.get(filter);
        this.query.stages.push(filter);
        if (equality && !this.#hasNewLabels) {
          this.query.needles.push(new Needle([equality.value], false, equality.name));
        }
        // A comparison can set the error label.
        this.#hasNewLabels ||= !equality;
      } else if (mayUnwrap && tokens.accept("unwrap")) this.unwrap = this.#unwrap();
      else this.#addLabelStage(this.#namedStage());
    }
  }

  /** A label may have the name of a stage, as in `| pattern="x"`; but `| json != "x"` is two stages. */
  #isFilterNext(): boolean {
    const name = this.#tokens.peek().text, operator = this.#tokens.peek(1).text;
    if (/^(?:json|logfmt|unpack|decolorize)$/.test(name) && operator[0] === "!") return false;
    return name === "(" || MATCH_OPERATORS.includes(operator) || COMPARISONS.includes(operator);
  }

  #ip(): ((address: string) => boolean) | undefined {
    const tokens = this.#tokens;
    if (!tokens.accept("ip")) return undefined;
    tokens.expect("(");
    const matches = tokens.compiled(ipMatcher);
    tokens.expect(")");
    return matches;
  }

  #lineFilter(): void {
    const tokens = this.#tokens, [sign, kind] = tokens.next().text, tests: stages.TextTest[] = [];
    do {
      const matches = this.#ip();
      if (matches && kind !== "=") tokens.fail("ip: invalid operation; use |= or !=");
      tests.push(
        matches
          ? { test: (text) => addressesIn(text).some(matches) }
          : tokens.compiled(TEXT_TESTS[kind!]!),
      );
    } while (tokens.accept("or"));
    this.query.stages.push(stages.lineFilter(tests, sign === "!"));
    if (sign === "|" && !this.#hasNewText) this.query.needles.push(...stages.needlesOf(tests));
  }

  #unwrap(): Unwrap {
    const tokens = this.#tokens, first = tokens.name(), parse = CONVERSIONS.get(first);
    if (!parse || !tokens.accept("(")) return { name: first, parse: parseFloat64, filters: [] };
    const name = tokens.name();
    tokens.expect(")");
    return { name, parse, filters: [] };
  }

  /** Reads `name, name="source"`, if there is any. */
  #extractions<Source>(compile: (source: string) => Source): [string, Source][] {
    const tokens = this.#tokens;
    if (tokens.peek().kind !== "name") return [];
    return tokens.list(() => {
      const name = tokens.name();
      return [name, tokens.accept("=") ? tokens.compiled(compile) : compile(name)];
    });
  }

  #namedStage(): Stage {
    const tokens = this.#tokens, name = tokens.peek().text;
    const template = () => tokens.compiled((source) => new LineTemplate(source));
    this.#hasNewText ||= /^(?:unpack|line_format|decolorize)$/.test(name);
    if (tokens.accept("unpack")) return stages.unpack;
    if (tokens.accept("decolorize")) return stages.decolorize;
    if (tokens.accept("regexp")) return tokens.compiled(stages.regexpParser);
    if (tokens.accept("pattern")) return tokens.compiled(stages.patternParser);
    if (tokens.accept("line_format")) return stages.lineFormat(template());
    if (tokens.accept("json")) {
      const paths = this.#extractions(parseJsonPath);
      return paths.length === 0 ? stages.json : stages.jsonPaths(paths);
    }
    if (tokens.accept("logfmt")) {
      const flags = new Set<string>();
      while (tokens.peek().text.startsWith("--")) {
        flags.add(tokens.expect("--strict", "--keep-empty"));
      }
      return stages.logfmt(flags, this.#extractions((key) => key));
    }
    if (tokens.accept("label_format")) {
      const names = new Set<string>();
      return stages.labelFormat(tokens.list(() => {
        const token = tokens.peek(), target = tokens.name();
        if (names.has(target)) tokens.fail(`multiple label name '${target}' not allowed`, token);
        names.add(target);
        tokens.expect("=");
        return [target, tokens.peek().kind === "name" ? tokens.name() : template()];
      }));
    }
    if (!tokens.accept("drop", "keep")) tokens.unexpected("a parser, a format or a label filter");
    const choices = tokens.list(() => {
      const label = tokens.name();
      return MATCH_OPERATORS.includes(tokens.peek().text) ? parseMatcher(tokens, label) : label;
    });
    return stages.chooseLabels(choices, name === "keep");
  }

  #labelFilter(depth: number): Stage {
    const tokens = this.#tokens, choices: Stage[] = [];
    if (depth > MAX_DEPTH) tokens.fail("the query is nested too deeply");
    const goesOn = () =>
      tokens.accept("and", ",") || tokens.peek().text === "(" ||
      (tokens.peek().kind === "name" && tokens.peek().text !== "or");
    do {
      const all = [this.#condition(depth)];
      while (goesOn()) all.push(this.#condition(depth));
      choices.push(all.length === 1 ? all[0]! : (line) => all.every((it) => it(line)));
    } while (tokens.accept("or"));
    return choices.length === 1 ? choices[0]! : (line) => choices.some((it) => it(line));
  }

  #condition(depth: number): Stage {
    const tokens = this.#tokens;
    if (tokens.accept("(")) {
      const inner = this.#labelFilter(depth + 1);
      tokens.expect(")");
      return inner;
    }
    const name = tokens.name();
    if (tokens.peek(1).kind === "string" || tokens.peek().text[1] === "~") {
      const matcher = parseMatcher(tokens, name);
      const filter: Stage = (line) => matcher.matches(line.get(name) ?? "");
      if (matcher.operator === "=" && matcher.value !== "") this.#equalities.set(filter, matcher);
      return filter;
    }
    const operator = tokens.expect("=", "!=", ...COMPARISONS);
    const matches = /^!?=$/.test(operator) && this.#ip();
    if (matches) {
      return (line) => {
        // Only a comparison of text removes a line that has an error.
        if (line.get(ERROR_LABEL)) return true;
        const value = line.get(name);
        return value !== undefined && addressesIn(value).some(matches) === (operator === "=");
      };
    }
    const sign = tokens.accept("-", "+") === "-" ? -1 : 1, { kind, text } = tokens.peek();
    if (kind === "number") {
      return stages.comparison(name, operator, sign * tokens.number(), parseFloat64);
    }
    const seconds = parseSeconds(text), parse = seconds === undefined ? parseBytes : parseGoSeconds;
    const bound = kind === "quantity" ? seconds ?? parseBytes(text) : undefined;
    if (bound === undefined) return tokens.unexpected("a string, a number, a duration or a size");
    tokens.next();
    return stages.comparison(name, operator, sign * bound, parse);
  }
}
