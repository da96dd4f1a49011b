/**
 * An array in an RDB file: the number of elements, 1 and the index of the last insertion or else 0, and for each
 * element its index, a tag and its value. Redis gives numbers and short strings tags of their own.
 */
import { ArrayValue, MAX_INDEX } from "../data/array.ts";
import { formatDouble } from "../data/numbers.ts";
import { toBytes } from "../data/values.ts";
import type { RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";

/** The type of the record. */
export const ARRAY_TYPE = 28;
const TAG = { string: 0, integer: 1, double: 2, shortString: 3 } as const;

function readIndex(reader: RdbReader): bigint {
  const index = reader.bigSize();
  return index <= MAX_INDEX ? index : reader.fail("index of an array out of range");
}

function readElement(reader: RdbReader): string {
  const tag = reader.size();
  if (tag === TAG.string || tag === TAG.shortString) return reader.string();
  if (tag === TAG.integer) return String(toBytes(reader.text(8)).readBigInt64LE());
  if (tag !== TAG.double) reader.fail("unknown tag in an array");
  return formatDouble(reader.double()).replace(/^-?\d+$/, "$&.0");
}

/** Reads an array; undefined for an empty one. */
export function readArray(reader: RdbReader): ArrayValue | undefined {
  const array = new ArrayValue();
  const count = reader.count(3);
  if (reader.size() !== 0) array.lastInserted = readIndex(reader);
  for (let left = count; left > 0; left--) {
    if (!array.set(readIndex(reader), readElement(reader))) reader.fail("index twice in an array");
  }
  return count === 0 ? undefined : array;
}

/** Writes an array without its type. */
export function writeArray(writer: RdbWriter, { elements, lastInserted }: ArrayValue): void {
  writer.size(elements.size);
  writer.size(Number(lastInserted !== undefined));
  if (lastInserted !== undefined) writer.bigSize(lastInserted);
  for (const [index, value] of elements) {
    writer.bigSize(index);
    writer.size(TAG.string);
    writer.string(value);
  }
}
