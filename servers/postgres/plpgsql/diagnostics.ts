// The items of GET DIAGNOSTICS (PostgreSQL 15, tables 43.1 and 43.2).
import type { SqlError } from "../sql_error.ts";
import { describeFrames } from "../state/frames.ts";
import * as t from "../types/mod.ts";
import type { Environment, Typed } from "./environment.ts";

type CurrentItem = (env: Environment, routineOid: number) => Typed;

export const CURRENT_ITEMS: ReadonlyMap<string, CurrentItem> = new Map<string, CurrentItem>([
  ["row_count", ({ activity }) => [activity.rowCount, t.int8]],
  ["pg_context", ({ backend }) => [describeFrames(backend.frames)!, t.text]],
  ["pg_routine_oid", (_, routineOid) => [routineOid, t.oid]],
]);

export const STACKED_ITEMS: ReadonlyMap<string, (error: SqlError) => string | undefined> = new Map([
  ["returned_sqlstate", ({ code }: SqlError): string | undefined => code],
  ["message_text", ({ message }) => message],
  ["pg_exception_detail", ({ fields }) => fields.detail],
  ["pg_exception_hint", ({ fields }) => fields.hint],
  ["pg_exception_context", ({ fields }) => fields.where],
  ["column_name", ({ fields }) => fields.column],
  ["constraint_name", ({ fields }) => fields.constraint],
  ["pg_datatype_name", ({ fields }) => fields.dataType],
  ["table_name", ({ fields }) => fields.table],
  ["schema_name", ({ fields }) => fields.schema],
]);
