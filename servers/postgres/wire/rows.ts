// Values and row descriptions in the text and binary formats.
import type { MessageWriter } from "../../../orm/internal.ts";
import { checkBinary } from "../commands/client_values.ts";
import { BINARY_HEADER } from "../commands/copy/binary.ts";
import type { ResultField } from "../executor/result.ts";
import { baseType } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError } from "../sql_error.ts";
import { type Channel, protocolViolation } from "./channel.ts";

const ALL_TEXT: readonly boolean[] = [];

const MISMATCHES = {
  parameters: (codes: number, count: number) =>
    `bind message has ${codes} parameter formats but ${count} parameters`,
  results: (codes: number, count: number) =>
    `bind message has ${codes} result formats but query has ${count} columns`,
  arguments: (codes: number, count: number) =>
    `function call message contains ${codes} argument formats but ${count} arguments`,
};

/** For each of `count` values, whether it is binary. No code means text, and one applies to all. */
export function binaryFlags(
  codes: number[],
  count: number,
  kind: keyof typeof MISMATCHES,
): readonly boolean[] {
  if (codes.length === 0 || (codes.length === 1 && codes[0] === 0)) return ALL_TEXT;
  if (codes.length > 1 && codes.length !== count) {
    throw protocolViolation(MISMATCHES[kind](codes.length, count));
  }
  const odd = codes.find((code) => code > 1);
  if (odd) throw new SqlError("22023", `unsupported format code: ${odd}`);
  return codes.length === 1 ? new Array(count).fill(codes[0] === 1) : codes.map(Boolean);
}

export function sendDescription(
  channel: Channel,
  fields: readonly ResultField[] | undefined,
  binary: readonly boolean[] = ALL_TEXT,
): void {
  if (!fields) return channel.send("n");
  channel.send("T", (out) => {
    out.u16(fields.length);
    fields.forEach(({ name, type, typmod, origin = [0, -1] }, i) => {
      out.cstring(name);
      out.u32(origin[0]);
      out.u16(origin[1] + 1);
      out.u32(baseType(type).oid);
      out.u16(type.length);
      out.u32(type.baseTypmod ?? typmod);
      out.u16(binary[i] ? 1 : 0);
    });
  });
}

export function writeRow(
  out: MessageWriter,
  backend: Backend,
  fields: readonly ResultField[],
  binary: readonly boolean[],
  row: Row,
): void {
  out.u16(row.length);
  writeValues(out, backend, fields, binary, row);
}

export function writeValues(
  out: MessageWriter,
  backend: Backend,
  fields: readonly ResultField[],
  binary: readonly boolean[],
  row: Row,
): void {
  row.forEach((value, i) => {
    const { type } = fields[i]!;
    if (value === null) out.u32(-1);
    else if (!binary[i]) out.sizedText(type.format(value, backend));
    else {
      checkBinary(type);
      out.sizedBytes(type.send!(value, backend));
    }
  });
}

/** Sends a row or the trailer of a binary COPY. Drivers expect the header in the first such message. */
export function sendCopyData(
  channel: Channel,
  rowsBefore: number,
  write: (out: MessageWriter) => void,
): void {
  channel.send("d", (out) => {
    if (rowsBefore === 0) out.append(BINARY_HEADER);
    write(out);
  });
}
