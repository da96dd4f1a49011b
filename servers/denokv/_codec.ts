/**
 * Binary encodings that are built from tables. Numbers are varints, bytes and lists follow their
 * length, and a record is its fields in order, without names.
 */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../_internal/bytes/read_varint.ts";
import { ShardedError } from "./store/sharded_error.ts";

interface Input {
  readonly bytes: Uint8Array;
  at: number;
}

export interface Codec<T> {
  write(out: ByteWriter, value: T): void;
  read(input: Input): T;
}

export type Decoded<C> = C extends Codec<infer T> ? T : never;

function malformed(): never {
  throw new ShardedError("corrupted", "Cannot decode a malformed request or row");
}

export const uint: Codec<number> = {
  write: (out, value) => out.varint(value),
  read(input) {
    const value = readVarint(input.bytes, input.at, input.bytes.length);
    input.at = varintEnd < 0 ? malformed() : varintEnd;
    return value;
  },
};

/** Decodes to a view of the input. */
export const bytes: Codec<Uint8Array> = {
  write: (out, value) => out.prefixed(value),
  read(input) {
    const length = uint.read(input);
    if (length > input.bytes.length - input.at) malformed();
    return input.bytes.subarray(input.at, input.at += length);
  },
};

export const text: Codec<string> = {
  write: (out, value) => out.prefixed(new TextEncoder().encode(value)),
  read: (input) => new TextDecoder().decode(bytes.read(input)),
};

/** One of some values, by its position: new ones go at the end. */
export function choice<const T>(...values: T[]): Codec<T> {
  return {
    write: (out, value) => out.byte(values.indexOf(value)),
    read: (input) => values[uint.read(input)] ?? malformed(),
  };
}

export const flag: Codec<boolean> = choice(false, true);

export function optional<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write(out, value) {
      out.byte(value === undefined ? 0 : 1);
      if (value !== undefined) codec.write(out, value);
    },
    read: (input) => uint.read(input) === 0 ? undefined : codec.read(input),
  };
}

export function list<T>(codec: Codec<T>): Codec<readonly T[]> {
  return {
    write(out, values) {
      out.varint(values.length);
      for (const value of values) codec.write(out, value);
    },
    read(input) {
      const values: T[] = [];
      for (let left = uint.read(input); left > 0; left--) values.push(codec.read(input));
      return values;
    },
  };
}

export function record<T extends object>(fields: { [Name in keyof T]: Codec<T[Name]> }): Codec<T> {
  const names = Object.keys(fields) as (keyof T)[];
  const codecs = names.map((name) => fields[name]);
  return {
    write(out, value) {
      for (let i = 0; i < names.length; i++) codecs[i]!.write(out, value[names[i]!]);
    },
    read(input) {
      const value = {} as T;
      for (let i = 0; i < names.length; i++) value[names[i]!] = codecs[i]!.read(input);
      return value;
    },
  };
}

const scratch = new ByteWriter(4_096);

/** Encodes a value behind one byte, which names its format. */
export function encode<T>(format: number, codec: Codec<T>, value: T): Uint8Array {
  scratch.clear();
  scratch.byte(format);
  codec.write(scratch, value);
  return scratch.copy();
}

export function decode<T>(format: number, codec: Codec<T>, encoded: Uint8Array): T {
  if (encoded[0] !== format) malformed();
  const input = { bytes: encoded, at: 1 };
  const value = codec.read(input);
  return input.at === encoded.length ? value : malformed();
}
