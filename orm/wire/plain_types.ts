import { DatabaseError } from "../errors.ts";
import { OID, plainReader, type Reader, TEXT_ONLY } from "./plain_readers.ts";
import type { IntegerMode } from "./options.ts";
import type { MessageWriter } from "./writer.ts";

/** Runs a query of the catalog with one parameter, and returns its rows as text. */
export type CatalogQuery = (text: string, parameter: string) => Promise<(string | null)[][]>;

/** How a connection reads and writes values. */
export interface Types {
  /** Goes up whenever what was read before would now be read in another way. */
  readonly version: number;
  /** Whether a codec writes values in a way of its own. */
  readonly hasSerializers: boolean;
  /** Returns the types among these that have to be looked up. */
  unknown(oids: Iterable<number>): number[];
  /** Looks types up, together with the types that they are built of. */
  lookUp?(oids: readonly number[], serverVersion: string, query: CatalogQuery): Promise<void>;
  /** Returns the reader of a type's values. */
  reader(oid: number, integers: IntegerMode): Reader;
  /** Writes a parameter with its length, and returns its format: 0 for text, 1 for binary. */
  write(writer: MessageWriter, oid: number, value: unknown, textOnly: boolean): 0 | 1;
  /** Returns the text form of a value other than `null`. */
  serialize(oid: number, value: unknown): string;
}

/** Writes a plain value in binary if it fits its type exactly, and tells whether it did. */
export function writePlainBinary(writer: MessageWriter, oid: number, value: unknown): boolean {
  if (oid === OID.int4 && typeof value === "number" && (value | 0) === value) {
    writer.u32(4);
    writer.u32(value);
  } else if (oid === OID.float8 && typeof value === "number") {
    writer.u32(8);
    writer.float64(value);
  } else if (oid === OID.int8 && typeof value === "bigint" && BigInt.asIntN(64, value) === value) {
    writer.u32(8);
    writer.int64(value);
  } else if (oid === OID.bool && typeof value === "boolean") {
    writer.u32(1);
    writer.byte(value ? 1 : 0);
  } else if (oid === OID.bytea && value instanceof Uint8Array) {
    writer.sizedBytes(value);
  } else return false;
  return true;
}

/** The types that the ORM needs: its dialect converts all other values from and to text. */
export const PLAIN_TYPES: Types = {
  version: 0,
  hasSerializers: false,
  unknown: () => [],
  reader: (oid, integers) => plainReader(oid, integers) ?? TEXT_ONLY,

  write(writer, oid, value, textOnly) {
    if (!textOnly && writePlainBinary(writer, oid, value)) return 1;
    if (value === null) writer.u32(-1);
    else writer.sizedText(this.serialize(oid, value));
    return 0;
  },

  serialize(_oid, value) {
    if (value instanceof Uint8Array) return `\\x${value.toHex()}`;
    if (value !== undefined && Object(value) !== value) return String(value);
    throw new DatabaseError("bad_value", `Cannot use a parameter of type ${typeof value}`);
  },
};
