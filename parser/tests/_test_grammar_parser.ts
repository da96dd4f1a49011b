/** Parses a random grammar with a `TokenStream`, as a hand-written parser would. */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import type { Lexer, TokenStream } from "../mod.ts";
import {
  drawGrammar,
  drawText,
  type Grammar,
  KINDS,
  PAIRS,
  recognises,
  type Recovery,
  type Rule,
} from "./_test_grammars.ts";

const TEXTS_PER_GRAMMAR = 12;

/** The classes under test. */
export interface Toolkit {
  readonly Lexer: typeof Lexer;
  readonly TokenStream: typeof TokenStream;
}

/** A text with its grammar and the recogniser's verdict. */
export interface Case {
  readonly grammar: Grammar;
  readonly text: string;
  readonly isRight: boolean;
}

export function drawCases(seed: number, backtracking: Grammar["backtracking"]): Case[] {
  const random = new Random(seed);
  const grammar = drawGrammar(random, backtracking);
  return Array.from({ length: TEXTS_PER_GRAMMAR }, () => {
    const text = drawText(random, grammar);
    return { grammar, text, isRight: recognises(grammar, text) };
  });
}

/** Returns a function that makes the stream of a case. */
export function streamsOf(toolkit: Toolkit): (drawn: Case) => TokenStream {
  const lexer = new toolkit.Lexer(KINDS.map((name) => ({ name, literal: name })));
  return ({ text, grammar: { maxDiagnostics } }) =>
    new toolkit.TokenStream(lexer, text, { pairs: PAIRS, maxDiagnostics });
}

/** Each method that runs a rule returns whether it met no error. */
export class GrammarParser {
  readonly #stream: TokenStream;
  readonly #grammar: Grammar;

  constructor(stream: TokenStream, grammar: Grammar) {
    this.#stream = stream;
    this.#grammar = grammar;
  }

  /** Returns the stream's verdict on the text. */
  parse(): boolean {
    const stream = this.#stream;
    for (let turns = 0; !stream.atEnd; turns++) {
      assert(turns <= 2 * stream.length, "recovery makes no progress");
      this.#recover(this.#grammar.statement, this.#grammar.recovery);
    }
    return stream.expectEnd();
  }

  /** Runs a rule, and backtracks if it fails. */
  protected tryRule(rule: Rule): boolean {
    const stream = this.#stream;
    if (this.#grammar.backtracking === "backtracking") {
      // The stream must notice the failure by itself.
      return stream.backtracking(() => [this.#run(rule)]) !== undefined;
    }

    const start = stream.mark();
    if (this.#run(rule)) return true;
    stream.rewind(start);
    return false;
  }

  #run(rule: Rule): boolean {
    const stream = this.#stream;
    let isRight = true;
    switch (rule.type) {
      case "token":
        return this.#token(rule);
      case "checked":
        return this.#checked(rule);
      case "sequence":
        for (const part of rule.parts) {
          isRight = this.#run(part) && isRight;
          if (rule.stopsAtError && stream.panicking) break;
        }
        return isRight;
      case "choice":
        return this.tryRule(rule.first) || this.#run(rule.second);
      case "peek": {
        const isThere = stream.peek(rule.offset) === stream.lexer.kind(rule.kind);
        return this.#run(isThere ? rule.first : rule.second);
      }
      case "repeat":
        while (this.tryRule(rule.body));
        return true;
      case "list": {
        const item = () => isRight = this.#run(rule.item) && isRight;
        return stream.separated(",", rule.close, item, { trailing: rule.trailing }) && isRight;
      }
      case "recover":
        return this.#recover(rule.body, rule.recovery);
    }
  }

  #token({ kind, call }: Rule & { type: "token" }): boolean {
    const stream = this.#stream;
    if (call === "expect") return stream.expect(kind);
    if (call === "expectText") return stream.expectText(kind) === kind;
    if (call === "accept") {
      if (stream.accept(kind)) return true;
      stream.unexpected(kind);
      return false;
    }

    if (call === "at" ? !stream.at(kind) : stream.kind !== stream.lexer.kind(kind)) {
      stream.error(`no ${kind}`);
      return false;
    }
    const { start } = stream;
    const index = stream.advance();
    assertEquals([stream.startOf(index), stream.endOf(index)], [start, stream.previousEnd]);
    assertEquals([stream.text(index), stream.source.text[start]], [kind, kind]);
    return true;
  }

  #checked({ kinds, severity }: Rule & { type: "checked" }): boolean {
    const stream = this.#stream;
    if (!stream.accept(kinds[0])) return stream.expect(kinds[1]);
    stream.report({ severity, code: "odd", message: "odd", span: stream.span(stream.index - 1) });
    return severity !== "error";
  }

  #recover(body: Rule, { call, before, after }: Recovery): boolean {
    const stream = this.#stream;
    if (call === "recovering") return stream.recovering(() => this.#run(body), before, after);

    const from = call === "synchronize from" ? stream.index : undefined;
    const isRight = this.#run(body);
    if (stream.panicking) stream.synchronize(before, after, from);
    return isRight;
  }
}
