/**
 * A SQLite table may have a default in another format than its column holds: Prisma declares
 * `CURRENT_TIMESTAMP`, and then always sends the time itself. Our inserts must do so too.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { MOMENTS, readMoment } from "../values/times.ts";
import type { Dialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { inline } from "./schema_sql.ts";
import { Sql } from "../sql.ts";
import type { TableInfo } from "../table.ts";

const PRESENT = /^[\s(]*(?:CURRENT_TIMESTAMP|datetime\s*\(\s*'now'\s*\))[\s)]*$/i;
const CONSTANT = /^[\s(]*'(?<content>[^']*)'[\s)]*$/;

const NONE: ReadonlyMap<string, Sql> = new Map();
const BY_TABLE = new WeakMap<TableInfo, ReadonlyMap<string, Sql>>();

/** The SQL of a default in its column's format; `undefined` if SQLite's own value will do. */
export function defaultInFormat(
  dialect: Dialect,
  kind: ValueKind | undefined,
  preset: string,
): string | undefined {
  if (kind === undefined || kind === "datetime" || !MOMENTS.includes(kind)) return undefined;
  if (PRESENT.test(preset)) return dialect.nowAs?.(kind) ?? dialect.now;

  // A Date would lose an instant's microseconds.
  const moment = kind !== "instant" && readMoment(CONSTANT.exec(preset)?.groups?.content, kind);
  return moment ? dialect.literal(dialect.encode(kind, moment)) : undefined;
}

/** The values that an insert gives in place of such defaults, by their columns' properties. */
export function timeDefaults(dialect: Dialect, info: TableInfo): ReadonlyMap<string, Sql> {
  if (dialect.name !== "sqlite") return NONE;

  return getOrInsert(BY_TABLE, info, () => {
    const defaults = new Map<string, Sql>();
    for (const [key, { definition: { kind, default: preset } }] of info.columns) {
      if (!(preset instanceof Sql) || !MOMENTS.includes(kind)) continue;

      const text = defaultInFormat(dialect, kind, inline(dialect, preset));
      if (text !== undefined) defaults.set(key, new Sql([text], kind));
    }
    return defaults;
  });
}
