/**
 * pprof's format: the message `Profile` of `proto/profile.proto` in google/pprof.
 *
 *     Profile   1 sample_type*  2 sample*  4 location*  5 function*  6 string_table*  9 time_nanos
 *               10 duration_nanos  11 period_type  14 default_sample_type  3 mapping*
 *     ValueType 1 type  2 unit
 *     Sample    1 location_id* (innermost first)  2 value*  3 label*
 *     Label     1 key  2 str  3 num
 *     Mapping   1 id  7 has_functions  8 has_filenames  9 has_line_numbers
 *     Location  1 id  2 mapping_id  3 address  4 line* (inlined functions first)
 *     Line      1 function_id  2 line
 *     Function  1 id  2 name  3 system_name  4 filename  5 start_line
 *
 * Every text is an index into `string_table`.
 */
import { ProtobufReader } from "../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { framesOf, type ProfileBuilder, unreadable } from "./_builder.ts";
import type { Profile, Sample, SampleType } from "./profile.ts";

const VARINT = 0;
const DELIMITED = 2;
const MAX_VARINT_BYTES = 10;
const MAX_NESTING = 8;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Walks over messages. Integers become doubles, which only nanoseconds since 1970 overflow. */
class Fields {
  readonly #reader: ProtobufReader;

  constructor(bytes: Uint8Array) {
    this.#reader = new ProtobufReader(
      bytes,
      MAX_NESTING,
      (code, _, offset) =>
        code === "truncated"
          ? unreadable("truncated", `it is cut off at byte ${offset}`)
          : unreadable("malformed", `its protobuf is invalid at byte ${offset}`),
    );
  }

  #integer(): number {
    this.#reader.varint64();
    return (this.#reader.hi | 0) * 2 ** 32 + this.#reader.lo;
  }

  /** Calls `integer` for each varint, and `part` with the bytes of each delimited field. */
  each(
    integer: (field: number, value: number) => void,
    part?: (field: number, bytes: Uint8Array) => void,
  ): void {
    const reader = this.#reader;
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if ((tag & 7) === VARINT) integer(tag >>> 3, this.#integer());
      else if ((tag & 7) !== DELIMITED) reader.skip(tag);
      else {
        const length = reader.length();
        part?.(tag >>> 3, reader.buf.subarray(reader.pos, reader.pos + length));
        reader.pos += length;
      }
    }
  }

  packed(integer: (value: number) => void): void {
    while (this.#reader.pos < this.#reader.end) integer(this.#integer());
  }

  /** Returns the varints of fields 0 to 5, by their numbers. */
  integers(part?: (field: number, bytes: Uint8Array) => void): Integers {
    const values: Integers = [0, 0, 0, 0, 0, 0];
    this.each((field, value) => void (field < values.length && (values[field] = value)), part);
    return values;
  }
}

type Integers = [number, number, number, number, number, number];

function lookUp<Value>(found: Value | undefined, kind: string, id: number): Value {
  if (found !== undefined) return found;
  throw unreadable("malformed", `it refers to ${kind} ${id}, which it does not have`);
}

export function readPprof(bytes: Uint8Array, builder: ProfileBuilder): Profile {
  // The tables may come in any order, so each has a pass of its own.
  const pass = (wanted: number, read: (bytes: Uint8Array) => void) =>
    new Fields(bytes).each(() => {}, (field, part) => field === wanted && read(part));
  const strings: string[] = [];
  const head = new Map<number, number>();
  new Fields(bytes).each(
    (field, value) => field <= 14 && head.set(field, value),
    (field, part) => field === 6 && builder.append(strings, decoder.decode(part)),
  );
  if (strings[0] !== "") throw unreadable("truncated", "its string table is missing");
  const text = (index: number) => lookUp(strings[index], "string", index);

  const types: SampleType[] = [];
  pass(1, (part) => {
    const [, type, unit] = new Fields(part).integers();
    builder.append(types, { type: text(type), unit: text(unit) });
  });
  if (types.length === 0) throw unreadable("malformed", "it has no sample types");

  const functionList: Integers[] = [];
  pass(5, (part) => builder.append(functionList, new Fields(part).integers()));
  const functions = new Map(functionList.map((fields) => [fields[1], fields]));

  const locationList: [id: number, frames: number[]][] = [];
  pass(4, (part) => {
    const frames: number[] = [];
    const [, id, , address] = new Fields(part).integers((field, line) => {
      if (field !== 4) return;
      const [, functionId, number] = new Fields(line).integers();
      const [, , name, systemName, file, start] = //
        lookUp(functions.get(functionId), "function", functionId);
      const label = text(name) || text(systemName) || "(unknown)";
      builder.append(frames, builder.frame(label, text(file), start, number));
    });
    if (frames.length === 0) {
      frames.push(builder.frame(`0x${BigInt.asUintN(64, BigInt(address)).toString(16)}`));
    }
    builder.append(locationList, [id, frames.reverse()]);
  });
  const locations = new Map(locationList);

  pass(2, (part) => {
    const ids: number[] = [];
    const values: number[] = [];
    const labels: [string, string | number][] = [];
    const add = (field: number, value: number) =>
      field <= 2 && builder.append(field === 1 ? ids : values, value);
    new Fields(part).each(add, (field, inner) => {
      if (field <= 2) new Fields(inner).packed((value) => add(field, value));
      if (field !== 3) return;
      const [, key, string, number] = new Fields(inner).integers();
      builder.append(labels, [text(key), string === 0 ? number : text(string)]);
    });
    if (values.length !== types.length) {
      throw unreadable("malformed", `a sample has ${values.length} values, not ${types.length}`);
    }
    let stack = -1;
    for (const id of ids.reverse()) {
      for (const frame of lookUp(locations.get(id), "location", id)) {
        stack = builder.stack(stack, frame);
      }
    }
    builder.sample(stack, values, labels.length > 0 ? Object.fromEntries(labels) : undefined);
  });

  const preferred = text(head.get(14) ?? 0);
  const index = types.findIndex(({ type }) => preferred !== "" && type === preferred);
  return builder.finish(types, {
    defaultSampleType: index < 0 ? types.length - 1 : index,
    startMs: (head.get(9) ?? 0) / 1e6,
    durationMs: (head.get(10) ?? 0) / 1e6,
  });
}

/** Returns the message, not yet compressed. */
export function writePprof(profile: Profile): Uint8Array {
  const out = new ProtobufWriter();
  const strings = new Map([["", 0]]);
  const text = (value: string) => getOrInsert(strings, value, () => strings.size);
  const integer = (value: number) => {
    out.reserve(MAX_VARINT_BYTES);
    if (value >>> 0 === value) out.uint32(value);
    else out.int64(BigInt(Math.round(value)));
  };
  const integers = (fields: Record<number, number>) => {
    for (const [field, value] of Object.entries(fields)) {
      out.tag(Number(field) << 3 | VARINT);
      integer(value);
    }
  };
  const message = (field: number, fields: Record<number, number>) =>
    out.messageField(field, () => integers(fields));
  const valueType = (field: number, { type, unit }: SampleType) =>
    message(field, { 1: text(type), 2: text(unit) });
  const sample = ({ stack, values, labels = {} }: Sample) => {
    out.messageField(1, () => framesOf(profile, stack).forEach((frame) => integer(frame + 1)));
    out.messageField(2, () => values.forEach(integer));
    for (const [key, value] of Object.entries(labels)) {
      message(3, {
        1: text(key),
        ...typeof value === "string" ? { 2: text(value) } : { 3: value },
      });
    }
  };

  for (const type of profile.sampleTypes) valueType(1, type);
  for (const one of profile.samples) out.messageField(2, () => sample(one));
  // Without a mapping that has its symbols, `go tool pprof` looks for a binary to take them from.
  message(3, { 1: 1, 7: 1, 8: 1, 9: 1 });
  const functions = new Map<string, number>();
  for (const [index, { name, file, startLine, line }] of profile.frames.entries()) {
    const id = getOrInsert(functions, `${startLine} ${text(name)} ${text(file)}`, () => {
      // pprof would drop a name in parentheses as C++ arguments, if it equalled the system name.
      message(5, { 1: functions.size + 1, 2: text(name), 4: text(file), 5: startLine });
      return functions.size + 1;
    });
    out.messageField(4, () => {
      integers({ 1: index + 1, 2: 1 });
      message(4, { 1: id, 2: line });
    });
  }
  const preferred = profile.sampleTypes[profile.defaultSampleType]!;
  valueType(11, preferred);
  integers({ 9: profile.startMs * 1e6, 10: profile.durationMs * 1e6, 14: text(preferred.type) });
  // The table comes last, so a file that is cut off between two fields lacks a string.
  for (const value of strings.keys()) {
    out.tag(6 << 3 | DELIMITED);
    out.string(value);
  }
  return out.view();
}
