/** BITFIELD: integers of any width in a string. A request is compiled into steps before any of them runs. */
import { CommandError, type Latin1Buffer } from "../data/values.ts";
import { type Option, OptionTable, valued } from "./_options.ts";
import { bigInteger, natural } from "./args.ts";
import { afterBitChange, BIT_OFFSET, bytesOf, openBytes } from "./bitmap.ts";
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";

const TYPE_ERROR = new CommandError(
  "ERR Invalid bitfield type. The types are i1 to i64 and u1 to u63.",
);
const TYPE = /^[iu][1-9]\d?$/;
/** An append-only file can have types such as `U08`. */
const STORED_TYPE = /^[iu]\d\d?$/i;

/** The place and type of an integer. */
interface Field {
  readonly signed: boolean;
  readonly bits: number;
  readonly offset: number;
}

type Overflow = "wrap" | "sat" | "fail";

interface Step {
  readonly field: Field;
  /** Gives the new value, or undefined after an overflow that fails. A step that only reads has none. */
  readonly update?: (old: bigint) => bigint | undefined;
  readonly repliesWith: "old" | "new";
}

interface Program {
  readonly steps: Step[];
  /** The rule for the steps that are added next. */
  overflow: Overflow;
  /** The length that the string needs for all writes; zero if there are none. */
  neededBytes: number;
}

function parseField({ engine }: Caller, type: string, position: string): Field {
  const signed = /^i/i.test(type);
  const bits = (engine.isReplaying ? STORED_TYPE : TYPE).test(type) ? Number(type.slice(1)) : 0;
  if (bits < 1 || bits > (signed ? 64 : 63)) throw TYPE_ERROR;

  const offset = position.startsWith("#")
    ? natural(position.slice(1), BIT_OFFSET) * bits
    : natural(position, BIT_OFFSET);
  if (offset + bits > engine.maxBulkBytes * 8) throw BIT_OFFSET;
  return { signed, bits, offset };
}

function parseOverflow(text: string): Overflow {
  const rule = text.toLowerCase();
  if (rule === "wrap" || rule === "sat" || rule === "fail") return rule;
  throw new CommandError("ERR Invalid OVERFLOW type specified");
}

function readField(bytes: Uint8Array, field: Field): bigint {
  let value = 0n;
  for (let i = 0; i < field.bits; i++) {
    const at = field.offset + i;
    const byte = bytes[Math.floor(at / 8)] ?? 0;
    value = value << 1n | BigInt(byte >> (7 - at % 8) & 1);
  }
  return field.signed ? BigInt.asIntN(field.bits, value) : value;
}

function writeField(buffer: Latin1Buffer, field: Field, value: bigint): void {
  for (let i = 0; i < field.bits; i++) {
    const at = field.offset + i;
    const mask = 0x80 >> (at % 8);
    const bit = value >> BigInt(field.bits - 1 - i) & 1n;
    const byte = Math.floor(at / 8);
    if (bit === 1n) buffer[byte]! |= mask;
    else buffer[byte]! &= ~mask;
  }
}

/** A value brought into the range of a field; undefined when it does not fit and must not change. */
function fit({ bits, signed }: Field, overflow: Overflow, value: bigint): bigint | undefined {
  const low = signed ? -(1n << BigInt(bits - 1)) : 0n;
  const high = signed ? (1n << BigInt(bits - 1)) - 1n : (1n << BigInt(bits)) - 1n;
  if (value >= low && value <= high) return value;
  if (overflow === "fail") return undefined;
  if (overflow === "sat") return value < low ? low : high;
  return signed ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
}

/** Returns a subcommand that stores the result of `compute`. */
function writing(
  repliesWith: Step["repliesWith"],
  compute: (old: bigint, operand: bigint, field: Field) => bigint,
): Option<Program> {
  return {
    operands: 3,
    apply(program, [type, position, text], client) {
      const { steps, overflow, neededBytes } = program;
      const field = parseField(client, type!, position!);
      const operand = bigInteger(text!);
      const update = (old: bigint) => fit(field, overflow, compute(old, operand, field));

      steps.push({ field, update, repliesWith });
      program.neededBytes = Math.max(neededBytes, Math.ceil((field.offset + field.bits) / 8));
    },
  };
}

const SUBCOMMANDS = new OptionTable<Program>({
  get: {
    operands: 2,
    apply({ steps }, [type, position], client) {
      steps.push({ field: parseField(client, type!, position!), repliesWith: "old" });
    },
  },
  incrby: writing("new", (old, increment) => old + increment),
  overflow: valued("overflow", parseOverflow),
  set: writing("old", (_, value, { signed }) => signed ? value : BigInt.asUintN(64, value)),
});

function compile(client: Caller, args: string[]): Program {
  return SUBCOMMANDS.read(client, args, 2, { steps: [], overflow: "wrap", neededBytes: 0 });
}

function runReads(client: Caller, key: string, { steps }: Program): bigint[] {
  const bytes = bytesOf(client, key) ?? new Uint8Array(0);
  return steps.map(({ field }) => readField(bytes, field));
}

function runWrites(client: Caller, key: string, program: Program): (bigint | undefined)[] {
  const bytes = openBytes(client, key, 0);
  const grows = bytes.length < program.neededBytes;
  bytes.grow(program.neededBytes);
  const content = bytes.buffer.subarray(0, bytes.length);

  const outcomes = program.steps.map(({ field, update, repliesWith }) => {
    const old = readField(content, field);
    const value = update === undefined ? old : update(old);
    if (value === undefined || value === old) return { result: value, hasChanged: false };
    writeField(bytes.buffer, field, value);
    return { result: repliesWith === "old" ? old : value, hasChanged: true };
  });

  if (grows || outcomes.some(({ hasChanged }) => hasChanged)) afterBitChange(client, key, bytes);
  return outcomes.map(({ result }) => result);
}

function reply(client: Caller, results: (bigint | undefined)[]): void {
  client.array(results.length);
  for (const result of results) {
    if (result === undefined) client.null();
    else client.int(result);
  }
}

function bitfield(client: Caller, args: string[]): void {
  const program = compile(client, args);
  const run = program.neededBytes > 0 ? runWrites : runReads;
  reply(client, run(client, args[1]!, program));
}

function bitfieldReadOnly(client: Caller, args: string[]): void {
  const program = compile(client, args);
  if (program.neededBytes > 0) {
    throw new CommandError("ERR BITFIELD_RO only supports the GET subcommand");
  }
  reply(client, runReads(client, args[1]!, program));
}

/** The table. */
export const BITFIELD_COMMANDS: readonly CommandRow[] = [
  ["bitfield", -2, "wm", ONE_KEY, bitfield, "Reads and changes integers of any width in a string"],
  ["bitfield_ro", -2, "rF", ONE_KEY, bitfieldReadOnly, "Reads integers of any width in a string"],
];
