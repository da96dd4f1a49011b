/**
 * Room for others in long loops. Promises that settle by themselves never let the event loop turn, so a program that awaits
 * them one after the other keeps its own timers, signals and servers from running.
 *
 * @module
 */
import { isDeno } from "./runtime.ts";
import { immediate, systemClock } from "./time.ts";

/** Longest time between two turns, in milliseconds. */
const TURN_MS = 8;
/** Work after which the clock is looked at. */
const LOOK_EVERY = 64;
/** Deno's scheduler looks at sockets when it has nothing to do, and else in one round out of 61. */
const ROUNDS = 64;
/** Bytes from a socket that count as one unit of work. */
const BYTES_PER_UNIT = 16_384;

let work = 0;
let turnedAt = 0;
let turning: Promise<void> | undefined;

/**
 * Lets the event loop turn: timers, signals and sockets that are ready have their turn before it resolves.
 *
 * It goes through as many rounds as the scheduler needs to look at its sockets, which takes about a third of a millisecond. One
 * immediate is not enough, work for another thread is often done too early to make the scheduler wait, and a timer gives the
 * processor away for a millisecond or more.
 */
export function turn(): Promise<void> {
  return turning ??= new Promise((resolve) => {
    let left = ROUNDS;
    const next = () => {
      if (--left > 0) return void immediate(next);
      turnedAt = systemClock.monotonic();
      turning = undefined;
      resolve();
    };
    immediate(next);
  });
}

/**
 * Tells whether it is time to let others run: a promise to await, every few milliseconds, and undefined otherwise, which costs
 * an addition. Call it in functions that return promises but do their work at once.
 *
 * @param units Work done since the last call, where one is some microseconds.
 *
 * @example
 * ```ts
 * async function sum(numbers: Iterable<number>): Promise<number> {
 *   let result = 0;
 *   for (const number of numbers) {
 *     result += number;
 *     const turn = turnIfDue();
 *     if (turn) await turn;
 *   }
 *   return result;
 * }
 * await sum([1, 2, 3]);
 * ```
 */
export function turnIfDue(units = 1): Promise<void> | undefined {
  work += units;
  if (work < LOOK_EVERY) return undefined;
  work = 0;
  if (turning !== undefined) return turning;
  return systemClock.monotonic() - turnedAt < TURN_MS ? undefined : turn();
}

/** Counts bytes that synchronous code has handled towards the next {@linkcode turnIfDue}. */
export function countBytes(count: number): void {
  work += count >>> 12;
}

/** Like {@linkcode turnIfDue}, for a loop of reads. On Deno, those of a full socket settle at once. */
export function turnAfterRead(count: number): Promise<void> | undefined {
  return isDeno() ? turnIfDue(count / BYTES_PER_UNIT) : undefined;
}
