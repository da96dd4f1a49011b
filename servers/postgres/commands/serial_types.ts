import type { ColumnDefinition } from "../syntax/statement_ast.ts";

/** The integer type that each serial type stands for. */
export const SERIALS = new Map(
  Object.entries({
    smallserial: "int2",
    serial2: "int2",
    serial: "int4",
    serial4: "int4",
    bigserial: "int8",
    serial8: "int8",
  }),
);

/** Whether a column's type gives it a sequence, and a default that draws from that. */
export function isSerial({ type }: ColumnDefinition): boolean {
  return SERIALS.has(type.name);
}
