/** Typed facade of `@std/yaml` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/yaml/mod.js";

export type SchemaType = "failsafe" | "json" | "core" | "default" | "extended";
export type StyleVariant =
  | `${"lower" | "upper" | "camel"}case`
  | "binary"
  | "octal"
  | "decimal"
  | "hexadecimal";

export interface ParseOptions {
  schema?: SchemaType;
  allowDuplicateKeys?: boolean;
  onWarning?(error: YamlSyntaxError): void;
}
export interface StringifyOptions {
  arrayIndent?: boolean;
  compatMode?: boolean;
  condenseFlow?: boolean;
  flowLevel?: number;
  indent?: number;
  lineWidth?: number;
  quoteStyle?: "'" | '"';
  schema?: SchemaType;
  skipInvalid?: boolean;
  sortKeys?: boolean | ((a: string, b: string, depth: number) => number);
  styles?: Record<string, StyleVariant>;
  useAnchors?: boolean;
}
export interface YamlPosition {
  readonly line: number;
  readonly column: number;
  readonly offset: number;
}
export interface YamlSyntaxError extends SyntaxError, YamlPosition {
  readonly snippet?: string;
}

export const parse: (content: string, options?: ParseOptions) => unknown = npm.parse;
export const parseAll: (content: string, options?: ParseOptions) => unknown[] = npm.parseAll;
export const stringify: (data: unknown, options?: StringifyOptions) => string = npm.stringify;
export const YamlSyntaxError: new (
  message: string,
  position: YamlPosition,
  snippet?: string,
) => YamlSyntaxError = npm.YamlSyntaxError;
