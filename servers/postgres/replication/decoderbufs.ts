// Debezium's output plugin `decoderbufs`: a `RowMessage` in Protocol Buffers for each change. It has no form for
// truncations and messages.
import { Buffer } from "node:buffer";
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import type { Row } from "../plan/rows.ts";
import { unsupported } from "../sql_error.ts";
import type { Commit } from "../state/change_log.ts";
import { quoteIfNeeded } from "../syntax/quote.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import * as t from "../types/mod.ts";
import type { ReplicationContext } from "./context.ts";
import {
  booleanOption,
  type DecodedRow,
  type Plugin,
  type PluginOption,
  type Sink,
  typeName,
  unknownOption,
} from "./plugin.ts";
import type { TypedRelation } from "./relation.ts";

/** The numbers of the fields of `RowMessage`, `DatumMessage` and `TypeInfo`. */
const ROW = { xid: 1, time: 2, table: 3, operation: 4, row: 5, old: 6, types: 7 };
const DATUM = {
  name: 1,
  type: 2,
  int32: 3,
  int64: 4,
  float: 5,
  double: 6,
  bool: 7,
  string: 8,
  bytes: 9,
  point: 10,
};
const TYPE = { modifier: 1, optional: 2 };
const OPERATIONS = { insert: 0, update: 1, delete: 2, begin: 3, commit: 4 };
const VARINT = 0, FIXED64 = 1, FIXED32 = 5;
const DAYS_TO_2000 = 10_957;
const MAX_INT32 = 2 ** 31 - 1, MAX_INT64 = 2n ** 63n - 1n;

/** The text of all other types is sent as bytes. */
const STRING_TYPES = new Set(
  "char varchar bpchar text json jsonb xml bit varbit uuid interval numeric".split(" "),
);

function sinceUnixEpoch(timestamp: number | bigint): bigint {
  if (Math.abs(Number(timestamp)) === Infinity) return timestamp > 0 ? MAX_INT64 : -MAX_INT64 - 1n;
  return BigInt(timestamp) - BigInt(UNIX_EPOCH);
}

export class Decoderbufs implements Plugin {
  readonly isBinary = true;
  readonly #out = new ProtobufWriter();

  constructor(
    readonly backend: ReplicationContext,
    options: readonly PluginOption[],
    readonly sink: Sink,
  ) {
    for (const option of options) {
      if (option[0] !== "debug-mode") throw unknownOption(option);
      if (booleanOption(option)) throw unsupported("the debug-mode of decoderbufs");
    }
  }

  begin(commit: Commit): void {
    this.#start("begin", commit);
    this.#send();
  }

  row({ kind, relation, old, row }: DecodedRow, commit: Commit): void {
    const out = this.#out;
    this.#start(kind, commit, relation);
    if (kind !== "insert" && !relation.key) return this.#send();

    if (row) this.#tuple(ROW.row, relation, row);
    if (old) this.#tuple(ROW.old, relation, old);
    for (const { type, typmod, notNull } of row ? relation.columns : []) {
      out.messageField(ROW.types, () => {
        out.bytesField(TYPE.modifier, Buffer.from(typeName(this.backend, type, typmod)));
        out.uintField(TYPE.optional, Number(!notNull));
      });
    }
    this.#send();
  }

  commit(commit: Commit): void {
    this.#start("commit", commit);
    this.#send();
  }

  #start(kind: keyof typeof OPERATIONS, { xid, micros }: Commit, table?: TypedRelation): void {
    const out = this.#out;
    out.clear();
    out.uintField(ROW.xid, xid >>> 0);
    out.uint64Field(ROW.time, BigInt(micros));
    if (table) {
      out.bytesField(
        ROW.table,
        Buffer.from([table.schema, table.name].map(quoteIfNeeded).join(".")),
      );
    }
    out.uintField(ROW.operation, OPERATIONS[kind]);
  }

  #send(): void {
    this.sink.write(Buffer.from(this.#out.view()));
  }

  #tuple(field: number, { columns }: TypedRelation, row: Row): void {
    const out = this.#out;
    for (const { name, type, index } of columns) {
      const value = row[index] ?? null;
      out.messageField(field, () => {
        out.bytesField(DATUM.name, Buffer.from(quoteIfNeeded(name)));
        out.uintField(DATUM.type, type.oid);
        if (value !== null) this.#datum(type, value);
      });
    }
  }

  #datum(type: t.Type, value: t.Value): void {
    const out = this.#out, number = value as number;
    switch (type.oid) {
      case t.bool.oid:
        return out.uintField(DATUM.bool, Number(value));
      case t.int2.oid:
      case t.int4.oid:
        return this.#int32(number);
      case t.date.oid:
        return this.#int32(
          Math.min(MAX_INT32, Math.max(-MAX_INT32 - 1, number)) + DAYS_TO_2000 | 0,
        );
      case t.int8.oid:
      case t.oid.oid:
      case t.money.oid:
      case t.time.oid:
        return out.uint64Field(DATUM.int64, BigInt(number));
      case t.timestamp.oid:
      case t.timestamptz.oid:
        return out.uint64Field(DATUM.int64, sinceUnixEpoch(number));
      case t.float4.oid:
        out.tag(DATUM.float * 8 + FIXED32);
        return out.float(number);
      case t.float8.oid:
        return this.#double(DATUM.double, number);
      case t.timetz.oid: {
        const { time, offset } = value as { time: number; offset: number };
        return this.#double(DATUM.double, time - offset * 1e6);
      }
      case t.point.oid:
        return out.messageField(
          DATUM.point,
          () => (value as number[]).forEach((coordinate, i) => this.#double(i + 1, coordinate)),
        );
      case t.bytea.oid:
        return out.bytesField(DATUM.bytes, value as Uint8Array);
    }
    const field = !type.base && STRING_TYPES.has(type.name) ? DATUM.string : DATUM.bytes;
    out.bytesField(field, Buffer.from(type.format(value, this.backend)));
  }

  #int32(value: number): void {
    this.#out.tag(DATUM.int32 * 8 + VARINT);
    this.#out.int32(value);
  }

  #double(field: number, value: number): void {
    this.#out.tag(field * 8 + FIXED64);
    this.#out.double(value);
  }
}
