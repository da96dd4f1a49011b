/** Header fields, as both the HPACK encoder and decoder see them. */
import { STATIC_TABLE } from "./_static_table.ts";

/**
 * A header field: its name in lower case and its value, one character a byte. `new Headers(fields)`
 * takes a list of them, once the pseudo-header fields (`:path` …) are taken out.
 */
export type HeaderField = readonly [name: string, value: string];

/** The size of the dynamic table unless SETTINGS say otherwise, in bytes. */
export const DEFAULT_TABLE_BYTES = 4_096;
/** The size of an entry in addition to its name and value: RFC 7541, section 4.1. */
export const ENTRY_OVERHEAD_BYTES = 32;
export const FIRST_DYNAMIC_INDEX = STATIC_TABLE.length + 1;

/** Fields whose values must not enter a table: on the way through a proxy either. */
export const neverIndexed: WeakSet<HeaderField> = new WeakSet();

/**
 * Marks a field as secret: no encoder on the way puts its value into a table, where its length
 * could be probed (RFC 7541, section 7.1.3). `authorization` and short cookies need no mark.
 */
export function secretField(name: string, value: string): HeaderField {
  const field: HeaderField = [name, value];
  neverIndexed.add(field);
  return field;
}

/** The size that a list of fields counts as: RFC 9113, section 6.5.2. */
export function fieldSize(name: string, value: string): number {
  return name.length + value.length + ENTRY_OVERHEAD_BYTES;
}
