import { concat } from "@std/bytes";
import { deserialize, serialize } from "node:v8";
import {
  decodeWrite,
  DELETE,
  invalid,
  LE64,
  MAX,
  MIN,
  type Mutation,
  SET,
  SUM,
  V8,
} from "./_messages.ts";

const DOUBLE_TAG = 0x4e;
/** The tags of V8's format for a signed or unsigned integer, a double and a bigint. */
const NUMBER_TAGS = [0x49, 0x55, DOUBLE_TAG, 0x5a];
const NAMES: Readonly<Record<number, string>> = { [SUM]: "sum", [MIN]: "min", [MAX]: "max" };

export function storedValue({ encoding, data }: Pick<Mutation, "encoding" | "data">): Uint8Array {
  return concat([Uint8Array.of(encoding), data]);
}

function readU64(bytes: Uint8Array): bigint {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getBigUint64(0, true);
}

function storedU64(value: bigint): Uint8Array {
  const data = new Uint8Array(8);
  new DataView(data.buffer).setBigUint64(0, value, true);
  return storedValue({ encoding: LE64, data });
}

function readNumber(data: Uint8Array): number | bigint {
  try {
    if (data[0] === 0xff && NUMBER_TAGS.includes(data[2]!)) return deserialize(data);
  } catch {
    // It is refused below.
  }
  throw invalid("Cannot sum a value that is not a Number, a BigInt or a KvU64");
}

/** Replicas must store the same bytes, and V8 writes 7 as an integer or a double, as it happens to hold it. */
function encodeNumber(value: number | bigint): Uint8Array {
  if (typeof value === "bigint") return serialize(value).subarray(2);
  const bytes = new Uint8Array(9).fill(DOUBLE_TAG);
  new DataView(bytes.buffer).setFloat64(1, value, true);
  return bytes;
}

function kindOf(value: number | bigint): string {
  return typeof value === "number" ? "Number" : "BigInt";
}

function combineU64(old: Uint8Array | undefined, mutation: Mutation): Uint8Array {
  const failure = `Failed to perform '${NAMES[mutation.type]}' mutation on a non-U64`;
  if (mutation.encoding !== LE64) throw invalid(`${failure} operand`);
  if (old === undefined) return storedValue(mutation);
  if (old[0] !== LE64 || old.length !== 9) throw invalid(`${failure} value in the database`);
  const [a, b] = [readU64(old.subarray(1)), readU64(mutation.data)];
  return storedU64(mutation.type === SUM ? a + b : (mutation.type === MIN) === (a < b) ? a : b);
}

function sumNumbers(old: Uint8Array | undefined, mutation: Mutation): Uint8Array {
  if (mutation.encoding !== V8) throw invalid("Cannot sum bytes");
  const operand = readNumber(mutation.data);
  const [least, most] = [mutation.sumMin, mutation.sumMax].map((bytes) => {
    const bound = bytes.length === 0 ? undefined : readNumber(bytes);
    if (bound === undefined || kindOf(bound) === kindOf(operand)) return bound;
    throw invalid("The bounds of a sum must have the type of its operand");
  });
  if (old === undefined) return storedValue(mutation);
  if (old[0] === LE64 && old.length === 9) {
    const fits = typeof operand === "bigint" && operand === BigInt.asUintN(64, operand);
    if (fits && (least ?? most) === undefined) return storedU64(readU64(old.subarray(1)) + operand);
    throw invalid(`Cannot sum KvU64 with ${kindOf(operand)}`);
  }
  if (old[0] !== V8) throw invalid("Cannot sum bytes");
  const current = readNumber(old.subarray(1));
  if (kindOf(current) !== kindOf(operand)) {
    throw invalid(`Cannot sum ${kindOf(current)} with ${kindOf(operand)}`);
  }
  const sum = (current as number) + (operand as number);
  const passed = least !== undefined && sum < least
    ? least
    : most !== undefined && sum > most
    ? most
    : undefined;
  if (passed !== undefined && !mutation.sumClamp) {
    throw invalid("The result of a Sum operation would exceed its range limit");
  }
  const data = concat([mutation.data.subarray(0, 2), encodeNumber(passed ?? sum)]);
  return storedValue({ encoding: V8, data });
}

/**
 * Computes the result of an `update`: the mutations of one key, with a `sum`, `min` or `max` among
 * them. It depends only on its arguments. A `value` of `undefined` means that the key is missing.
 *
 * @throws {KvConnectError} If the types do not fit, or a sum leaves its bounds.
 */
export function applyUpdate(
  value: Uint8Array | undefined,
  update: Uint8Array,
): { value: Uint8Array | undefined; expiresAt: number } {
  let expiresAt = 0;
  for (const mutation of decodeWrite(update).mutations) {
    const { type, encoding } = mutation;
    expiresAt = type === SET ? mutation.expiresAt : 0;
    if (type === SET) value = storedValue(mutation);
    else if (type === DELETE) value = undefined;
    else if (type === SUM && encoding !== LE64) value = sumNumbers(value, mutation);
    else value = combineU64(value, mutation);
  }
  return { value, expiresAt };
}
