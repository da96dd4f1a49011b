/** The options that SET shares with DELEX, GETEX, MSETEX and INCREX: conditions on a value, and expiries. */
import type { Caller } from "./caller.ts";
import { bigInteger } from "./args.ts";
import { INT64_MAX } from "../data/numbers.ts";
import { CommandError, toBytes } from "../data/values.ts";
import { xxh3 } from "../data/xxh3.ts";

const DIGEST_LENGTH = 16;

/** Tells whether an option in lower case is followed by a time. */
export function isExpiryOption(option: string): boolean {
  return option === "ex" || option === "px" || option === "exat" || option === "pxat";
}

/** Returns the time in epoch milliseconds that such an option gives. @throws the reply. */
export function absoluteExpiry({ engine }: Caller, option: string, text: string): number {
  let at = bigInteger(text);
  const isPositive = at > 0n;
  if (option[0] === "e") at *= 1000n;
  if (option.length === 2) at += BigInt(engine.now);
  if (isPositive && at <= INT64_MAX) return Number(at);
  throw new CommandError(`ERR invalid expire time in '${engine.running.name}' command`);
}

/** Tells whether an option in lower case compares a string with a value or a digest. */
export function isComparison(option: string): boolean {
  return option === "ifeq" || option === "ifne" || option === "ifdeq" || option === "ifdne";
}

/** Tells whether a string, or its absence, meets such an option. @throws the reply. */
export function compares(option: string, operand: string, value: string | undefined): boolean {
  const wantsEqual = option.endsWith("eq");
  if (value === undefined) return !wantsEqual;
  if (!option.startsWith("ifd")) return (value === operand) === wantsEqual;

  if (operand.length !== DIGEST_LENGTH) {
    throw new CommandError(`ERR must be exactly ${DIGEST_LENGTH} hexadecimal characters`);
  }
  return (xxh3(toBytes(value)) === operand.toLowerCase()) === wantsEqual;
}

/** Tells whether an option may follow the one of its kind that came before: only itself may. */
export function mayFollow(option: string, earlier: string | undefined): boolean {
  return earlier === undefined || earlier === option;
}
