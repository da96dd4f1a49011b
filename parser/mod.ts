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
export {
  type EditorPosition,
  type EditorRange,
  type SourcePosition,
  SourceText,
  type Span,
} from "./span.ts";
export {
  type Diagnostic,
  type DiagnosticLabel,
  renderDiagnostic,
  type RenderDiagnosticOptions,
  type Severity,
} from "./diagnostic.ts";
export {
  END_TOKEN,
  ERROR_TOKEN,
  Lexer,
  LexerDefinitionError,
  type LexerOptions,
  TokenBuffer,
  type TokenRule,
} from "./lexer.ts";
export {
  type ErrorDetails,
  type SourceComment,
  type TokenMark,
  TokenStream,
  type TokenStreamOptions,
} from "./token_stream.ts";
export {
  type BracketRule,
  type InfixRule,
  type PostfixRule,
  type PrattGrammar,
  type PrattOptions,
  PrattParser,
  type PrefixRule,
} from "./pratt.ts";
export { fold, type Visitor, walk, type WalkDecision } from "./visitor.ts";
export {
  type Document,
  type DocumentNode,
  freshLine,
  group,
  hardLine,
  ifBroken,
  indent,
  join,
  line,
  lineSuffix,
  printDocument,
  type PrintOptions,
  softLine,
  suffixBreak,
} from "./pretty_printer.ts";
export * from "./json/mod.ts";
