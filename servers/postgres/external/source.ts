import {
  type Field,
  int2,
  int4,
  int8,
  text,
  type Type,
  type Value,
  varchar,
} from "../types/mod.ts";
import type { ExternalContext } from "./context.ts";
import { isOn } from "../state/settings.ts";

export type Operator = "=" | "<" | "<=" | ">" | ">=";

/** A comparison of a column with a value that the column's type can order. */
export interface Filter {
  field: Field;
  operator: Operator;
  value: Value;
}

/** The columns, filters and options of a scan of a foreign table. */
export interface Request {
  backend: ExternalContext;
  options: Readonly<Record<string, string>>;
  /** All columns of the table. */
  declared: readonly Field[];
  /** Those that are read. */
  fields: readonly Field[];
  /** The OPTIONS of each of `fields`. */
  fieldOptions?: readonly (Readonly<Record<string, string>> | undefined)[];
  /** For each of `fields`, its type if that was guessed from a file's values. */
  guessed: readonly (string | undefined)[];
  /** A source may leave out the records that fail one. */
  filters: readonly Filter[];
}

/** A source that is being read. */
export interface Scan<T = unknown> {
  records: Iterable<T> | AsyncIterable<T>;
  /** The value of the request's field with this index. */
  value(record: T, index: number): Value;
  /** The place of a record, for errors. */
  locate?(record: T): string;
}

/** A kind of file. */
export interface FileFormat {
  extensions: readonly string[];
  options: readonly string[];
  /** The names and the SQL types of the columns that the file seems to have. */
  describe(request: Pick<Request, "backend" | "options">): [name: string, type: string][];
  scan(request: Request): Scan;
}

/** For each field that is read, whether an option of `file_fdw` is on. */
export function forcedFields(
  { fieldOptions = [] }: Request,
  name: "force_not_null" | "force_null",
): boolean[] {
  return fieldOptions.map((options) => isOn(options?.[name] ?? "off", name));
}

/** Whether a value between `least` and `greatest` can pass the filter. */
export function canPass(
  { field, operator, value }: Filter,
  least: Value,
  greatest = least,
): boolean {
  if (least === null) return false;
  const compare = field.type.compare!;
  if (operator === "=") return compare(least, value) <= 0 && compare(greatest, value) >= 0;
  const margin = operator[0] === "<" ? compare(value, least) : compare(greatest, value);
  return operator.endsWith("=") ? margin >= 0 : margin > 0;
}

/** Whether values of both types have the same representation and order. */
export function ordersAlike(a: Type, b: Type): boolean {
  const families: Type[][] = [[a], [int2, int4, int8], [text, varchar]];
  return families.some((family) => family.includes(a) && family.includes(b));
}
