/**
 * JSON: a strict parser that says exactly where a text is wrong, tokens, streams in constant memory, JSON Lines, JSONC and JSON5,
 * edits that keep comments, JSON Pointer, Patch and Schema, JSONPath with I-Regexp, and documents read lazily.
 *
 * Nothing here recurses over its input: a million levels parse, print and compare. There is no transformation language
 * like jq's, and JSON Schema is drafts 2020-12 and 07 only.
 *
 * @example
 * ```ts
 * import { parse, stringify } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(stringify(parse('{"a": [1, 2.50, "x"]}')), '{"a":[1,2.5,"x"]}');
 * ```
 *
 * @module
 */
export { type JsonErrorCode, type JsonLocation, JsonSyntaxError } from "./error.ts";
export { JsonNumber, RepeatedMembers } from "./value.ts";
export { type JsonDialect, parse, type ParseOptions, validate } from "./parse.ts";
export {
  type JsonToken,
  type JsonTokenKind,
  JsonTokenStream,
  type JsonTokenStreamOptions,
  tokenize,
  type TokenizeOptions,
} from "./tokenize.ts";
export { JsonParseStream, type JsonParseStreamOptions, validateStream } from "./parse_stream.ts";
export {
  type JsonLinesParseOptions,
  JsonLinesParseStream,
  JsonLinesStringifyStream,
} from "./lines.ts";
export { JsonValueError, stringify, type StringifyOptions } from "./stringify.ts";
export { equal } from "./equal.ts";
export type { JsonTypeName, TreeOptions, TreePart } from "./tree.ts";
export { type Edit, edit, editAll, type EditOptions, locate } from "./edit.ts";
export { format, type FormatOptions } from "./format.ts";
export { JsonDocument } from "./document.ts";
export { JsonPointer, JsonPointerError } from "./pointer.ts";
export {
  applyPatch,
  diff,
  JsonPatchError,
  mergePatch,
  type PatchOperation,
  type PatchOptions,
} from "./patch.ts";
export {
  JsonSchema,
  JsonSchemaError,
  type JsonSchemaOptions,
  type SchemaIssue,
  SchemaValidationError,
} from "./schema.ts";
export {
  JsonPath,
  JsonPathError,
  type JsonPathNode,
  type JsonPathOptions,
  normalizedPath,
} from "./path.ts";
export { IRegexp, IRegexpError } from "./i_regexp.ts";

// Types that the signatures above name.
export type {
  SchemaIssue as StandardSchemaIssue,
  SchemaResult,
  StandardSchema,
} from "../../_internal/standard_schema.ts";
