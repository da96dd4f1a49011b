/**
 * Encodes field sections with the static table and Huffman's code (RFC 9204, section 4.5). Without a
 * dynamic table no section waits for another, and no length tells one user of another's values.
 */
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { writeInteger, writeString } from "../http2/field_primitives.ts";
import { type HeaderField, neverIndexed } from "../http2/header_field.ts";
import { STATIC_TABLE } from "./_qpack_static_table.ts";

const INDEXED = 0xc0;
const WITH_NAME_REFERENCE = 0x50;
const WITH_LITERAL_NAME = 0x20;

/** For each name of the static table, its first index and the indexes of its values. */
const known = new Map<string, { index: number; values: Map<string, number> }>();
STATIC_TABLE.forEach(([name, value], index) => {
  if (!known.has(name)) known.set(name, { index, values: new Map() });
  known.get(name)!.values.set(value, index);
});

function writeField(sink: ByteWriter, field: HeaderField): void {
  const name = field[0];
  const value = field[1];
  const entry = known.get(name);
  const index = entry?.values.get(value);
  if (index !== undefined) return writeInteger(sink, INDEXED, 0x3f, index);
  const isSecret = name === "authorization" || neverIndexed.has(field);
  if (entry === undefined) writeString(sink, WITH_LITERAL_NAME | (isSecret ? 0x10 : 0), 0x07, name);
  else writeInteger(sink, WITH_NAME_REFERENCE | (isSecret ? 0x20 : 0), 0x0f, entry.index);
  writeString(sink, 0, 0x7f, value);
}

/**
 * Appends a field section, names in lower case.
 *
 * @throws {TypeError} If a name or value has characters beyond Latin-1.
 */
export function encodeSection(
  sink: ByteWriter,
  pseudo: readonly HeaderField[],
  fields: readonly HeaderField[],
): void {
  // The required insert count and the base.
  sink.byte(0);
  sink.byte(0);
  for (let index = 0; index < pseudo.length; index++) writeField(sink, pseudo[index]!);
  for (let index = 0; index < fields.length; index++) writeField(sink, fields[index]!);
}
