import { observed, observers } from "../../_internal/sync/observer.ts";
import { onAbort, signalOf, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { type ChannelState, type ENDED, resultOf, states } from "./_channel_state.ts";
import type { Channel, Sending } from "./channel.ts";

/** Named cases: a channel to receive from, `channel.sending(value)`, or `undefined` for one that is off. */
// deno-lint-ignore no-explicit-any -- a channel's type of value is invariant
export type SelectCases = Readonly<Record<string, Channel<any> | Sending<any> | undefined>>;

/** The case that was chosen. A receive has `value`, or `done` if its channel has ended. */
export type Selected<Cases extends SelectCases> = {
  [Name in keyof Cases]-?: NonNullable<Cases[Name]> extends Channel<infer Value>
    ? { case: Name; done: false; value: Value } | { case: Name; done: true; value: undefined }
    : { case: Name };
}[keyof Cases];

interface Case {
  name: string;
  state: ChannelState<unknown>;
  sending: Sending<unknown> | undefined;
}

function readCases(cases: SelectCases): Case[] {
  const all: Case[] = [];
  for (const [name, given] of Object.entries(cases)) {
    if (given === undefined) continue;
    const sending = states.has(given) ? undefined : given as Sending<unknown>;
    const state = states.get(sending?.channel ?? given);
    if (state === undefined) {
      throw new TypeError(`Cannot select: "${name}" must be a channel or channel.sending(value)`);
    }
    all.push({ name, state, sending });
  }
  return all;
}

function choose(count: number): number {
  if (count === 1) return 0;
  for (const observer of observers) {
    const chosen = observer.choose?.(count);
    if (chosen !== undefined) return chosen;
  }
  return Math.floor(Math.random() * count);
}

function runReady(all: readonly Case[]): object | undefined {
  const ready = all.filter(({ state, sending }) => sending ? state.canOffer : state.canTake);
  if (ready.length === 0) return undefined;
  const { name, state, sending } = ready[choose(ready.length)]!;
  if (sending === undefined) return { case: name, ...resultOf(state.take()) };
  state.offer(sending.value);
  return { case: name };
}

/** Waits in every channel. The first to answer takes the others' waiters out, before anything else runs. */
function waitForAny(all: readonly Case[], signal: AbortSignal | undefined): Promise<object> {
  return new Promise((resolve, reject) => {
    const leaves: (() => void)[] = [];
    const leave = () => leaves.forEach((one) => one());
    const succeed = (result: object) => {
      leave();
      resolve(result);
    };
    const fail = (reason: unknown) => {
      leave();
      reject(reason);
    };
    for (const { name, state: { senders, receivers }, sending } of all) {
      if (sending) {
        const waiter = senders.add(sending.value, () => succeed({ case: name }), fail);
        leaves.push(() => senders.remove(waiter));
      } else {
        const take = (taken: unknown | typeof ENDED) => succeed({ case: name, ...resultOf(taken) });
        const waiter = receivers.add(true, take, fail);
        leaves.push(() => receivers.remove(waiter));
      }
    }
    if (signal) leaves.push(onAbort(signal, () => fail(signal.reason)));
  });
}

/**
 * Waits until one of the cases can proceed, and carries out that one alone. Among several that can,
 * each is equally likely.
 *
 * @throws {ConcurrencyError} With `closed` if it chooses to send on a closed channel.
 *
 * @example
 * ```ts
 * import { Channel, select } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals } from "@std/assert";
 *
 * const [jobs, quit] = [new Channel<number>(1), new Channel<void>()];
 * await jobs.send(7);
 * assertEquals(await select({ job: jobs, quit }), { case: "job", done: false, value: 7 });
 * ```
 */
export function select<Cases extends SelectCases>(
  cases: Cases,
  options?: WaitOptions,
): Promise<Selected<Cases>> {
  try {
    const signal = signalOf("select()", options);
    const all = readCases(cases);
    signal?.throwIfAborted();
    const result = runReady(all);
    const promise = result ? Promise.resolve(result) : waitForAny(all, signal);
    return observed("select among", cases, promise as Promise<Selected<Cases>>);
  } catch (error) {
    return Promise.reject(error);
  }
}

/** Like {@linkcode select}, but returns `undefined` instead of waiting: Go's `default` case. */
export function trySelect<Cases extends SelectCases>(cases: Cases): Selected<Cases> | undefined {
  return runReady(readCases(cases)) as Selected<Cases> | undefined;
}
