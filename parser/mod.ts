/**
 * Parsing: JSON, and a toolkit (lexer, Pratt parser, recovery, diagnostics, pretty-printer).
 *
 * Begin with these:
 *
 * - {@linkcode parse} reads JSON, JSONC or JSON5, with errors that show their line.
 * - {@linkcode JsonSchema} validates a value.
 * - {@linkcode Lexer} splits a text into tokens.
 * - {@linkcode TokenStream} is the cursor of a hand-written parser.
 * - {@linkcode PrattParser} parses operators with precedence.
 *
 * Grammars are written in TypeScript: there is no parser generator and no incremental parsing.
 *
 * @example
 * ```ts
 * import { Lexer, TokenStream } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const lexer = new Lexer([{ name: "word", pattern: "[a-z]+" }, { name: "=", literal: "=" }]);
 * const stream = new TokenStream(lexer, "port=");
 * for (const kind of ["word", "=", "word"] as const) stream.expect(kind);
 * assertEquals(stream.diagnostics[0]!.message, "expected 'word', found the end of the input");
 * ```
 *
 * @module
 */
export * from "./span.ts";
export * from "./diagnostic.ts";
export * from "./lexer.ts";
export * from "./token_stream.ts";
export * from "./pratt.ts";
export * from "./visitor.ts";
export * from "./pretty_printer.ts";
export * from "./json/mod.ts";
