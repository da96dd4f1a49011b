// The interface of an output plugin, which turns recorded changes into messages, and what the plugins share.
import type { Buffer } from "node:buffer";
import type { Row } from "../plan/rows.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import type { Commit, RowChange, Verdict } from "../state/change_log.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import { invalidParameter } from "../types/errors.ts";
import {
  float4,
  float8,
  int2,
  int4,
  int8,
  numeric,
  oid,
  timestamptz,
  type Type,
} from "../types/mod.ts";
import type { ReplicationContext } from "./context.ts";
import type { TypedColumn, TypedRelation } from "./relation.ts";

/** An option may be given without a value. */
export type PluginOption = readonly [name: string, value: string | undefined];

/** Where a plugin's output goes. */
export interface Sink {
  /** A message that only prepares the next, such as the description of a table, is streamed without an LSN. */
  write(data: string | Buffer, isPreamble?: boolean): void;
  warn(code: string, message: string, fields?: SqlErrorFields): void;
}

export interface DecodedRow {
  kind: RowChange[0];
  lsn: number;
  relation: TypedRelation;
  old: Row | null;
  row: Row | null;
  oldVerdicts: readonly Verdict[] | null;
  verdicts: readonly Verdict[] | null;
}

export interface DecodedTruncation {
  lsn: number;
  relations: TypedRelation[];
  cascade: boolean;
  restart: boolean;
}

export interface DecodedMessage {
  lsn: number;
  isTransactional: boolean;
  prefix: string;
  content: Uint8Array;
}

/** One reading of a slot. A message that is not transactional comes without `begin()` and `commit()`. */
export interface Plugin {
  readonly isBinary: boolean;
  begin(commit: Commit): void;
  row(change: DecodedRow, commit: Commit): void;
  truncate?(truncation: DecodedTruncation, commit: Commit): void;
  message?(message: DecodedMessage, commit: Commit): void;
  commit(commit: Commit): void;
}

export type PluginClass = new (
  backend: ReplicationContext,
  options: readonly PluginOption[],
  sink: Sink,
) => Plugin;

/** Reads a Boolean as PostgreSQL does, for which any unambiguous prefix of a word counts. */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(?:t(?:r(?:ue?)?)?|y(?:es?)?|on|1)$/i.test(text)) return true;
  return /^(?:f(?:a(?:l(?:se?)?)?)?|no?|off?|0)$/i.test(text) ? false : undefined;
}

export function invalidOption([name, value]: PluginOption, code = "22023"): SqlError {
  return new SqlError(code, `could not parse value "${value}" for parameter "${name}"`);
}

export function unknownOption([name, value = "(null)"]: PluginOption): SqlError {
  return invalidParameter(`option "${name}" = "${value}" is unknown`);
}

/** An option without a value is true. */
export function booleanOption(option: PluginOption): boolean {
  const value = parseBoolean(option[1] ?? "on");
  if (value === undefined) throw invalidOption(option);
  return value;
}

/** In microseconds since 2000. */
export function commitTime({ micros }: Commit): number {
  return micros + UNIX_EPOCH;
}

/** It has the session's time zone, and is in the ISO style whatever the session's. */
export function commitTimeText(backend: ReplicationContext, commit: Commit): string {
  const neutral = neutralContext(backend);
  const setting = (name: string) => (name === "timezone" ? backend : neutral).setting(name);
  return timestamptz.format(commitTime(commit), { ...neutral, setting });
}

/** The text of a value in the session's formats. A virtual column has none. */
export function valueText(
  backend: ReplicationContext,
  { index, type, generated }: TypedColumn,
  row: Row,
): string | null {
  const value = row[index] ?? null;
  return value === null || generated === "virtual" ? null : type.format(value, backend);
}

/** As `format_type()` prints it. Without `typmod`, `character` and `bit` are not quoted. */
export function typeName(
  { catalog, names }: ReplicationContext,
  type: Type,
  typmod?: number,
): string {
  // A type that has been dropped since has only the name that it was stored with.
  if (!catalog.findType(type.oid)) return type.sqlName;
  return typmod === undefined ? names.printType(type) : names.printCastTarget(type, typmod);
}

const NUMBER_OIDS = new Set([int2, int4, int8, oid, float4, float8, numeric].map((one) => one.oid));

/** Whether the plugins that write text leave its values without quotes. A domain is not a number. */
export function isNumber(type: Type): boolean {
  return NUMBER_OIDS.has(type.oid);
}
