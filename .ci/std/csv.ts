/** Typed facade of `@std/csv` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/csv/mod.js";

export interface ParseOptions {
  separator?: string;
  comment?: string;
  trimLeadingSpace?: boolean;
  lazyQuotes?: boolean;
  fieldsPerRecord?: number;
  skipFirstRow?: boolean;
  columns?: readonly string[];
}
export type CsvParseStreamOptions = ParseOptions;
export type RecordWithColumn<Name extends string> = Record<Name, string>;

/** A row is an object if the options or the first row name the columns. */
export type RowType<Options> = Options extends undefined ? string[]
  : Options extends { columns: readonly (infer Name extends string)[] } ? Record<Name, string>
  : Options extends { skipFirstRow: true } ? Record<string, string>
  : Options extends ParseOptions & { columns?: undefined; skipFirstRow?: false } ? string[]
  : Record<string, string> | string[];
export type ParseResult<_Allowed, Options> = RowType<Options>[];

export type PropertyAccessor = number | string;
export interface ColumnDetails {
  header?: string;
  prop: PropertyAccessor | PropertyAccessor[];
}
export type Column = ColumnDetails | ColumnDetails["prop"];
export type DataItem = Readonly<Record<string, unknown>> | readonly unknown[];
export interface StringifyOptions {
  headers?: boolean;
  separator?: string;
  columns?: readonly Column[];
  bom?: boolean;
}
export interface CsvStringifyStreamOptions {
  readonly separator?: string;
  readonly columns?: string[];
}

export const parse: {
  (input: string): string[][];
  <const Options extends ParseOptions>(input: string, options: Options): RowType<Options>[];
} = npm.parse;
export const stringify: (data: readonly DataItem[], options?: StringifyOptions) => string =
  npm.stringify;

export type CsvParseStream<Options = undefined> = TransformStream<string, RowType<Options>>;
export const CsvParseStream: new <const Options extends ParseOptions | undefined = undefined>(
  options?: Options,
) => CsvParseStream<Options> = npm.CsvParseStream;

export type CsvStringifyStream<Options extends CsvStringifyStreamOptions> = TransformStream<
  Options["columns"] extends string[] ? Record<string, unknown> : unknown[],
  string
>;
export const CsvStringifyStream: new <Options extends CsvStringifyStreamOptions>(
  options?: Options,
) => CsvStringifyStream<Options> = npm.CsvStringifyStream;
