/** Reading of arguments, with the errors that commands reply. */
import { MAX_INDEX } from "../data/array.ts";
import { parseBigInteger, parseDouble, parseInteger, parseUint64 } from "../data/numbers.ts";
import { CommandError, NOT_FLOAT, NOT_INTEGER } from "../data/values.ts";

/** An int64, as a double past 2^53. @throws the reply. */
export function integer(text: string, error: CommandError = NOT_INTEGER): number {
  const value = parseInteger(text);
  if (value === undefined) throw error;
  return value;
}

/** An exact int64. @throws the reply. */
export function bigInteger(text: string, error: CommandError = NOT_INTEGER): bigint {
  const value = parseBigInteger(text);
  if (value === undefined) throw error;
  return value;
}

/** A double. @throws the reply. */
export function double(text: string, error: CommandError = NOT_FLOAT): number {
  const value = parseDouble(text);
  if (value === undefined) throw error;
  return value;
}

const POSITIVE = new CommandError("ERR value is out of range, must be positive");

/** A count that must not be negative. @throws the reply. */
export function natural(text: string, error: CommandError = POSITIVE): number {
  const value = parseInteger(text);
  if (value === undefined) throw error;
  if (value < 0) throw error;
  return value;
}

/** An integer above zero. @throws the reply, which calls it `name`. */
export function positive(text: string, name: string): number {
  const value = parseInteger(text) ?? 0;
  if (value < 1) throw new CommandError(`ERR ${name} should be greater than 0`);
  return value;
}

/** The positions from `first` to `last`, both included; empty when `first > last`. */
export interface Span {
  first: number;
  last: number;
}

/** Returns the positions between two indexes that exist among `length`. Negative indexes count from the end. */
export function clampRange(start: number, stop: number, length: number): Span {
  return {
    first: Math.max(start < 0 ? length + start : start, 0),
    last: Math.min(stop < 0 ? length + stop : stop, length - 1),
  };
}

/** The same for the bytes or bits of a string, where a `stop` before the beginning means the first. */
export function clampInString(start: number, stop: number, length: number): Span {
  return clampRange(start, Math.max(stop, -length), length);
}

/** Tells whether two indexes from the end are in the wrong order, which clamping can hide. */
export function isBackward(start: number, stop: number): boolean {
  return stop < start && start < 0;
}

/** The value of an option LIMIT. @throws the reply. */
export function positiveLimit(text: string): number {
  const limit = integer(text);
  if (limit < 1) throw new CommandError("ERR LIMIT must be positive");
  return limit;
}

/** An index of an array. @throws the reply. */
export function arrayIndex(text: string, most: bigint = MAX_INDEX): bigint {
  const index = parseUint64(text.startsWith("+") ? text.slice(1) : text);
  if (index === undefined || index > most) throw new CommandError("ERR invalid array index");
  return index;
}

const TIMEOUT_FLOAT = new CommandError("ERR timeout is not a float or out of range");
const TIMEOUT_NEGATIVE = new CommandError("ERR timeout is negative");
const TIMEOUT_RANGE = new CommandError("ERR timeout is out of range");

/** Seconds of a blocking command, as milliseconds. @throws the reply. */
export function timeout(text: string): number {
  const seconds = parseDouble(text);
  if (seconds === undefined || !Number.isFinite(seconds)) throw TIMEOUT_FLOAT;
  if (seconds < 0) throw TIMEOUT_NEGATIVE;
  if (seconds * 1000 > Number.MAX_SAFE_INTEGER * 512) throw TIMEOUT_RANGE;
  return Math.ceil(seconds * 1000);
}

/** Milliseconds of XREAD BLOCK. @throws the reply. */
export function timeoutMs(text: string): number {
  const ms = parseInteger(text);
  if (ms === undefined) throw new CommandError("ERR timeout is not an integer or out of range");
  if (ms < 0) throw TIMEOUT_NEGATIVE;
  return ms;
}
