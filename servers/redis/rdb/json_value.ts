/**
 * JSON documents as RedisJSON stores them: RDB type 7, a value of a module.
 *
 * It begins with a 64-bit length: the name of the module's type in nine letters of six bits, then ten bits for the
 * version of its encoding. Fields follow, each after an opcode, and the opcode 0 ends them.
 *
 * - Version 4 (Redis 8.8): a string with CBOR.
 * - Version 3, which is written: a string with the JSON text.
 * - Version 2: the same, then a number. If that is not 0, two strings name an index.
 * - Version 0 (RedisJSON 1): a tree of nodes, each after the number of its kind.
 */
import { JsonValue } from "../data/json.ts";
import { cborToJson, floatText } from "./json_cbor.ts";
import type { RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";

/** The type byte of a value of a module. */
export const MODULE_TYPE = 7;

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const TYPE_ID = [..."ReJSON-RL"].reduce(
  (id, letter) => id << 6n | BigInt(LETTERS.indexOf(letter)),
  0n,
);
const VERSION_BITS = 10;
const VERSION = 3;
const OPCODE = { end: 0, signed: 1, unsigned: 2, double: 4, string: 5 } as const;
const NODE = {
  null: 1,
  string: 2,
  double: 4,
  integer: 8,
  boolean: 16,
  object: 32,
  array: 64,
  member: 128,
} as const;
/** The deepest tree that RedisJSON 1 has parsed. */
const MAX_NODE_DEPTH = 512;

/** Writes a document without its type byte. */
export function writeJson(writer: RdbWriter, value: JsonValue): void {
  writer.bigSize(TYPE_ID << BigInt(VERSION_BITS) | BigInt(VERSION));
  writer.size(OPCODE.string);
  writer.string(value.toString());
  writer.size(OPCODE.end);
}

/** Reads the value of a module. @throws {RdbError} unless it is a JSON document. */
export function readJson(reader: RdbReader): JsonValue {
  const id = reader.bigSize();
  if (id >> BigInt(VERSION_BITS) !== TYPE_ID) {
    reader.fail("the file holds a value of a module, and modules are not supported, except JSON");
  }

  const text = readText(reader, Number(BigInt.asUintN(VERSION_BITS, id)));
  field(reader, OPCODE.end);
  try {
    JSON.parse(text);
  } catch {
    reader.fail("damaged JSON document");
  }
  return new JsonValue(text);
}

function readText(reader: RdbReader, version: number): string {
  if (version === 0) return readNode(reader, 0);
  if (version === 4) return cborToJson(readString(reader));
  if (version !== 2 && version !== VERSION) reader.fail(`unknown encoding ${version} of RedisJSON`);

  const text = readString(reader);
  if (version === 2 && readUnsigned(reader) > 0) {
    readString(reader);
    readString(reader);
  }
  return text;
}

/** Steps over an opcode. */
function field(reader: RdbReader, opcode: number): RdbReader {
  if (reader.size() !== opcode) reader.fail("unexpected field in a JSON document");
  return reader;
}

function readString(reader: RdbReader): string {
  return field(reader, OPCODE.string).string();
}

function readUnsigned(reader: RdbReader): number {
  return field(reader, OPCODE.unsigned).size();
}

/** Returns the JSON text of a node of version 0. */
function readNode(reader: RdbReader, depth: number): string {
  if (depth > MAX_NODE_DEPTH) reader.fail("JSON document nested too deeply");
  const children = (): string => {
    const length = field(reader, OPCODE.unsigned).count();
    return Array.from({ length }, () => readNode(reader, depth + 1)).join(",");
  };

  switch (readUnsigned(reader)) {
    case NODE.null:
      return "null";
    case NODE.string:
      return JSON.stringify(readString(reader));
    case NODE.double:
      return floatText(field(reader, OPCODE.double).double());
    case NODE.integer: {
      // Redis writes signed numbers with either opcode.
      const opcode = reader.size();
      if (opcode !== OPCODE.signed && opcode !== OPCODE.unsigned) break;
      return String(BigInt.asIntN(64, reader.bigSize()));
    }
    case NODE.boolean:
      return String(readString(reader) === "1");
    case NODE.object:
      return `{${children()}}`;
    case NODE.array:
      return `[${children()}]`;
    case NODE.member:
      return `${JSON.stringify(readString(reader))}:${readNode(reader, depth + 1)}`;
  }
  return reader.fail("unknown node in a JSON document");
}
