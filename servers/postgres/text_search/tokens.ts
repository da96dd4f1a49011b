/** Splits a document into tokens, and those into lexemes (PostgreSQL 15, sections 12.5 and 12.6). */
import { Buffer } from "node:buffer";
import { Scanner } from "../types/scanner.ts";
import { MAX_LEXEME_BYTES } from "../types/tsvector.ts";
import type { CallContext } from "../types/type.ts";
import { type Dictionary, lexizeInTurn, searchDefinition } from "./dictionaries.ts";
import { TOKEN_IDS, type TokenType } from "./token_types.ts";

/** A `compound` or a `url` is followed by its parts. An `address` is a host, a path or an email address. */
type Kind = "word" | "compound" | "url" | "address" | "number" | "markup" | "tag" | "blank";

export interface Token {
  readonly kind: Kind;
  readonly type: TokenType;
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

type Classifier = (text: string) => TokenType;

function byLetters(ascii: TokenType, letters: TokenType, digits: TokenType): Classifier {
  return (text) => /\d/.test(text) ? digits : /^[ -~]*$/.test(text) ? ascii : letters;
}

const partType = byLetters("hword_asciipart", "hword_part", "hword_numpart");
const numberType: Classifier = (text) =>
  /e/i.test(text) ? "sfloat" : text.includes(".") ? "float" : "int";

/** The first rule that matches decides. */
const RULES = ([
  ["word", "asciiword", String.raw`[a-zA-Z]+(?=[\s,])`],
  [
    "tag",
    "tag",
    String.raw`<(?:/?[a-zA-Z_:][\w:.-]*(?:/|\s${ATTRIBUTES})?|(?:![dD]|\?x)${ATTRIBUTES})>`,
  ],
  ["tag", "tag", "<!--(?:(?!<!--).)*?-->"],
  ["markup", "entity", String.raw`&(?:[a-zA-Z_:][\w:.-]*|#\d+|#[xX][\da-fA-F]+);`],
  ["markup", "protocol", "[a-zA-Z]+://"],
  ["number", "sfloat", String.raw`\d+[eE][+-]?\d+`],
  ["address", "email", `${LABELS}@${HOST}`],
  ["url", "url", String.raw`${HOST}/[!#-;=?-[\]_a-z~]+`],
  ["address", "host", HOST],
  ["number", "version", String.raw`\d+(?:\.\d+){2,}`],
  [
    "number",
    numberType,
    String.raw`(?:[+-](?!\d+\.\d+\.\d)\d+(?:\.\d+)?|\d+\.\d+)(?:[eE][+-]?\d+)?`,
  ],
  ["address", "file", String.raw`(?:\d*[a-zA-Z][a-zA-Z\d]*|(?:\d+|~|\.\.?)?(?=/))${PATH}`],
  ["compound", byLetters("asciihword", "hword", "numhword"), `${WORD}(?:-${WORD})+`],
  ["word", byLetters("asciiword", "word", "numword"), WORD],
  ["number", "uint", String.raw`\d+`],
  ["blank", "blank", String.raw`.[^\p{L}\d<&/+-]*`],
] as const).map(([kind, type, source]) => ({ kind, type, pattern: new RegExp(source, "suy") }));

const blank = (text: string): Token => ({ kind: "blank", type: "blank", text });

/** The tokens that `token` brings with it. */
function* followers({ kind, text }: Token, scanner: Scanner): Generator<Token> {
  if (kind === "url") {
    yield { kind: "address", type: "host", text: text.slice(0, text.indexOf("/")) };
    yield { kind: "address", type: "url_path", text: text.slice(text.indexOf("/")) };
  } else if (kind === "compound") {
    for (const part of text.split(/(-)/)) {
      yield part === "-" ? blank(part) : { kind: "word", type: partType(part), text: part };
    }
    if (scanner.match(/-(?=\d)/y)) yield blank("-");
  } else if (kind === "tag" && /^<(?:script|style)[\s>]/i.test(text)) {
    yield blank(scanner.match(/.*?(?=<\/(?:script|style)|$)/isy)![0]);
  }
}

export function* split(document: string): Generator<Token> {
  for (const scanner = new Scanner(document); !scanner.done;) {
    const start = scanner.at;
    const { kind, type } = RULES.find(({ pattern }) => scanner.match(pattern))!;
    const text = document.slice(start, scanner.at);
    const token = { kind, type: typeof type === "string" ? type : type(text), text };
    yield token;
    yield* followers(token, scanner);
  }
}

/** A text search configuration in a session. */
export class Configuration {
  readonly #mappings: Record<number, number[]>;
  readonly #dictionaries = new Map<TokenType, Dictionary[]>();

  constructor(oid: number, readonly context: CallContext) {
    this.#mappings = searchDefinition(context, "text search configuration", oid).mappings;
  }

  *tokens(document: string): Generator<Token> {
    let [count, position] = [0, 0];
    for (const token of split(document)) {
      if (++count % 1024 === 0) this.context.checkInterrupt();
      const dictionaries = this.#dictionariesFor(token.type);
      if (dictionaries.length > 0 && Buffer.byteLength(token.text) > MAX_LEXEME_BYTES) {
        this.context.notice("NOTICE", "54000", "word is too long to be indexed", {
          detail: `A word of more than ${MAX_LEXEME_BYTES + 1} characters is left out.`,
        });
        continue;
      }
      const lexeme = lexizeInTurn(dictionaries, token.text, this.context.version);
      if (lexeme !== undefined) token.position = ++position;
      if (lexeme) token.lexeme = lexeme;
      yield token;
    }
  }

  #dictionariesFor(type: TokenType): Dictionary[] {
    let found = this.#dictionaries.get(type);
    if (!found) {
      found = (this.#mappings[TOKEN_IDS.get(type)!] ?? []).map((oid) =>
        searchDefinition(this.context, "text search dictionary", oid)
      );
      this.#dictionaries.set(type, found);
    }
    return found;
  }
}
