// Facts about the built-in objects of each version of PostgreSQL, as its catalogs give them.
//
// Each table is the Base64 of the Brotli of a JSON object that has an array for each column. The column
// `versions` lists the versions that have the row. A table is decoded when it is first read.
import { Buffer } from "node:buffer";
import { brotliDecompressSync } from "node:zlib";
import { BASE_VERSION } from "../versions.ts";
import { RECORDED_DATA } from "./recorded_data.ts";
import { lazy } from "./lazy.ts";

type Numbers<Name extends string> = Record<Name, number>;
type Texts<Name extends string> = Record<Name, string>;
type Flags<Name extends string> = Record<Name, boolean>;

/** A row of each table. Columns are named as in the catalog, without its prefix; not all are declared. */
export interface RecordedTables {
  functions:
    & Numbers<"oid" | "lang" | "support" | "rettype" | "cost" | "rows" | "nargdefaults">
    & Texts<"name" | "kind" | "volatile" | "parallel">
    & Flags<"leakproof" | "isstrict" | "retset">
    & { types: number[]; argmodes: string[] | null; argnames: string[] | null; src: string | null };
  aggregates: Numbers<"fnoid" | "transfn" | "finalfn" | "transtype"> & Texts<"kind">;
  operators: Numbers<"oid" | "left" | "right" | "result" | "code"> & Texts<"name">;
  casts: Numbers<"oid" | "source" | "target" | "func"> & Texts<"context">;
  conversions: Numbers<"oid" | "proc" | "forencoding" | "toencoding"> & Texts<"name">;
  /** `version` is the default among the `choices`. */
  extensions:
    & Texts<"name" | "version">
    & Flags<"trusted" | "relocatable">
    & { schema: string | null; choices: string[] };
  /** A function that SQL cannot call has no `arguments`. `executors` may call a restricted one. */
  extensionFunctions:
    & Texts<"extension" | "name" | "kind" | "result" | "volatile" | "parallel">
    & Flags<"isstrict" | "isRestricted">
    & { arguments: string | null; executors: string[] };
  classes: Numbers<"oid" | "method" | "intype" | "keytype"> & Texts<"name"> & Flags<"default">;
  families: Numbers<"oid">;
  familyOperators: Numbers<"oid" | "family" | "method" | "strategy" | "opr">;
  familyFunctions: Numbers<"oid" | "family" | "num" | "routine" | "lefttype">;
  types:
    & Numbers<"oid" | "len" | "relid" | "elem" | "array" | "collation">
    & Numbers<"input" | "output" | "receive" | "send" | "subscript" | "analyze">
    & Texts<"name" | "sqlName" | "type" | "category" | "align" | "storage">
    & Flags<"byval">;
  catalogKeys:
    & Numbers<"source" | "target">
    & Record<"columns" | "targetColumns", string[]>
    & Flags<"isArray" | "isOptional">;
  settingFlags: { name: string; flags: string[] };
  columns: { relation: string; names: string[]; types: number[] };
  settings:
    & Texts<"name" | "context" | "vartype" | "initial">
    & Record<"unit" | "min" | "max", string | null>
    & { choices: string[] | null };
}

function columnsOf(table: keyof RecordedTables): Record<string, unknown[]> {
  return JSON.parse(brotliDecompressSync(Buffer.from(RECORDED_DATA[table], "base64")).toString());
}

function decode(table: keyof RecordedTables, version: number): object[] {
  const { versions, ...values } = columnsOf(table);
  const columns = Object.entries(values);
  return (versions as number[][]).flatMap((havingIt, i) =>
    havingIt.includes(version)
      ? [Object.fromEntries(columns.map(([name, column]) => [name, column[i]]))]
      : []
  );
}

/** Returns a function that builds a value once for each version. */
export function perVersion<T>(build: (version: number) => T): (version: number) => T {
  const values: T[] = [];
  return (version) => values[version] ??= build(Math.max(version, BASE_VERSION));
}

const tablesOf = perVersion(() => new Map<string, object[]>());

export function recorded<Table extends keyof RecordedTables>(
  table: Table,
  version: number,
): readonly RecordedTables[Table][] {
  const tables = tablesOf(version);
  if (!tables.has(table)) tables.set(table, decode(table, Math.max(version, BASE_VERSION)));
  return tables.get(table) as RecordedTables[Table][];
}

export const recordedTypes: (version: number) => ReadonlyMap<number, RecordedTables["types"]> =
  perVersion((version) => new Map(recorded("types", version).map((row) => [row.oid, row])));

export const recordedFunctions: (
  version: number,
) => ReadonlyMap<string, RecordedTables["functions"][]> = perVersion((version) =>
  Map.groupBy(recorded("functions", version), ({ name }) => name)
);

const functionNames = lazy(() => new Set(columnsOf("functions").name));

/** Whether any version has a function of this name. It is asked of users' functions, so it builds no rows. */
export function isRecordedFunction(name: string): boolean {
  return functionNames().has(name);
}

/** The OID of a function of PostgreSQL that has one form, or 0. */
export function functionOid(name: string, version: number): number {
  return recordedFunctions(version).get(name)?.[0]?.oid ?? 0;
}
