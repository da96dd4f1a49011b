/** Splits a document into tokens, and those into lexemes (PostgreSQL 15, sections 12.5 and 12.6). */
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { CONFIGURATIONS } from "../types/regconfig.ts";
import { Scanner } from "../types/scanner.ts";
import { lowerCase } from "../types/text.ts";
import { MAX_LEXEME_BYTES } from "../types/tsvector.ts";
import type { CallContext } from "../types/type.ts";
import { stem, STOP_WORDS } from "./english.ts";

/** A `compound` or a `url` is followed by its parts. An `address` is a host, a path or an email address. */
type Kind = "word" | "compound" | "url" | "address" | "number" | "markup" | "tag" | "blank";

export interface Token {
  readonly kind: Kind;
  readonly text: string;
  /** Counts from 1; a stop word has one too, but no lexeme. */
  position?: number;
  lexeme?: string;
}

// Repetitions that may fail in the end are bounded, so that time stays linear in the document.
const LABELS = String.raw`[a-zA-Z\d]{1,255}(?:[._-][a-zA-Z\d]{1,255}){0,32}`;
const HOST = String.raw`${LABELS}\.[a-zA-Z]{2,}(?![a-zA-Z\d])(?::\d+)?`;
const WORD = String.raw`\d*\p{L}[\p{L}\p{M}\d]*`;
const PATH = String.raw`(?:(?:\.|(?:/\.\.?){0,32}/[.~]?)\w[\w-]*)+`;
const ATTRIBUTES = String.raw`(?:[\w\s=#/:.&?%~-]|"[^"<]*"|'[^'<]*'){0,4096}`;

/** The first rule that matches decides. */
const RULES = ([
  ["word", String.raw`[a-zA-Z]+(?=[\s,])`],
  ["tag", String.raw`<(?:/?[a-zA-Z_:][\w:.-]*(?:/|\s${ATTRIBUTES})?|(?:![dD]|\?x)${ATTRIBUTES})>`],
  ["tag", "<!--(?:(?!<!--).)*?-->"],
  ["markup", String.raw`&(?:[a-zA-Z_:][\w:.-]*|#\d+|#[xX][\da-fA-F]+);|[a-zA-Z]+://`],
  ["number", String.raw`\d+[eE][+-]?\d+`],
  ["address", `${LABELS}@${HOST}`],
  ["url", String.raw`${HOST}/[!#-;=?-[\]_a-z~]+`],
  ["address", HOST],
  ["number", String.raw`\d+(?:\.\d+){2,}`],
  ["number", String.raw`(?:[+-](?!\d+\.\d+\.\d)\d+(?:\.\d+)?|\d+\.\d+)(?:[eE][+-]?\d+)?`],
  ["address", String.raw`(?:\d*[a-zA-Z][a-zA-Z\d]*|(?:\d+|~|\.\.?)?(?=/))${PATH}`],
  ["compound", `${WORD}(?:-${WORD})+`],
  ["word", WORD],
  ["number", String.raw`\d+`],
  ["blank", String.raw`.[^\p{L}\d<&/+-]*`],
] as const).map(([kind, source]) => ({ kind, pattern: new RegExp(source, "suy") }));

/** The tokens that `token` brings with it. */
function* followers({ kind, text }: Token, scanner: Scanner): Generator<Token> {
  if (kind === "url") {
    yield { kind: "address", text: text.slice(0, text.indexOf("/")) };
    yield { kind: "address", text: text.slice(text.indexOf("/")) };
  } else if (kind === "compound") {
    for (const part of text.split(/(-)/)) {
      yield { kind: part === "-" ? "blank" : "word", text: part };
    }
    if (scanner.match(/-(?=\d)/y)) yield { kind: "blank", text: "-" };
  } else if (kind === "tag" && /^<(?:script|style)[\s>]/i.test(text)) {
    yield { kind: "blank", text: scanner.match(/.*?(?=<\/(?:script|style)|$)/isy)![0] };
  }
}

function* split(document: string): Generator<Token> {
  for (const scanner = new Scanner(document); !scanner.done;) {
    const start = scanner.at;
    const { kind } = RULES.find(({ pattern }) => scanner.match(pattern))!;
    const token = { kind, text: document.slice(start, scanner.at) };
    yield token;
    yield* followers(token, scanner);
  }
}

/** A text search configuration in a session. */
export class Configuration {
  readonly #isEnglish: boolean;

  constructor(oid: number, readonly context: CallContext) {
    if (!CONFIGURATIONS.has(oid)) {
      throw new SqlError("42704", `text search configuration ${oid} does not exist`);
    }
    this.#isEnglish = CONFIGURATIONS.get(oid) === "english";
  }

  *tokens(document: string): Generator<Token> {
    let [count, position] = [0, 0];
    for (const token of split(document)) {
      if (++count % 1024 === 0) this.context.checkInterrupt();
      const { kind, text } = token;
      if (kind !== "blank" && kind !== "tag" && kind !== "markup") {
        if (Buffer.byteLength(text) > MAX_LEXEME_BYTES) {
          this.context.notice("NOTICE", "54000", "word is too long to be indexed");
          continue;
        }
        token.position = ++position;
        const lower = lowerCase(text);
        const isWord = (kind === "word" || kind === "compound") && !/\d/.test(text);
        if (!this.#isEnglish || !isWord) token.lexeme = lower;
        else if (!STOP_WORDS.has(lower)) token.lexeme = stem(lower);
      }
      yield token;
    }
  }
}
