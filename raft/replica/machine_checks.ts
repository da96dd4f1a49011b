/** Checks of a program's state machine: which interface it has, and what its methods return. */
import { RaftError } from "../errors.ts";
import type { DurableStateMachine, StateMachine } from "../state_machine.ts";
import type { Entry } from "../types.ts";

const IN_MEMORY_METHODS = ["apply", "snapshot", "restore"];
const DURABLE_METHODS = ["apply", "snapshot", "open", "exportState", "importState", "close"];

function hasMethod(machine: object, name: string): boolean {
  return typeof Reflect.get(machine, name) === "function";
}

/** It asks `in` first, since a `Proxy` may answer every name with a function, or throw. */
function hasOpen(machine: object): boolean {
  return "open" in machine && hasMethod(machine, "open");
}

/** Whether a function may return a promise. It cannot if it is not `async` and its block returns no value. */
function mayReturnPromise(method: () => unknown): boolean {
  if (Reflect.get(method, Symbol.toStringTag) === "AsyncFunction") return true;

  const source = Function.prototype.toString.call(method);
  return !source.endsWith("}") || /\breturn\b(?!\s*[;}])|\[native code\]/.test(source);
}

function missingMethods(machine: object, names: readonly string[]): string[] {
  return names.filter((name) => !hasMethod(machine, name));
}

/**
 * Whether a machine has the whole durable interface, since any one of its names may be the
 * program's own. One with `open()` and without `restore()` counts too: it cannot be the other kind.
 */
export function isDurable<Result>(
  machine: StateMachine<Result> | DurableStateMachine<Result>,
): machine is DurableStateMachine<Result> {
  if (!hasOpen(machine)) return false;
  return missingMethods(machine, DURABLE_METHODS).length === 0 || !hasMethod(machine, "restore");
}

/** The methods that a member calls when it starts and when it ends. */
export type Lifecycle =
  & Pick<DurableStateMachine, "open" | "diskError">
  & Partial<Pick<DurableStateMachine, "close">>;

/**
 * Returns a machine that is to be opened and closed. One with `restore()` may be too, but a lone
 * `open()` that returns nothing is the program's own business, such as opening a sale.
 */
export function lifecycleOf(machine: StateMachine | DurableStateMachine): Lifecycle | undefined {
  if (!hasOpen(machine)) return undefined;

  const isOpened = mayReturnPromise(Reflect.get(machine, "open")) || hasMethod(machine, "close") ||
    isDurable(machine);
  return isOpened ? machine as Lifecycle : undefined;
}

/** Checks the result of `open()`. Without a promise, it may be a method that was not meant for us. */
export function checkOpened(
  machine: StateMachine | DurableStateMachine,
  returned: Promise<void>,
): Promise<void> {
  if (typeof returned?.then === "function" || isDurable(machine)) return Promise.resolve(returned);

  const reason = "A state machine's open() and close() are called when its member starts and " +
    "ends, and open() must return a promise. If they mean something else, rename them";
  throw new RaftError("invalid_argument", reason);
}

/** Names the methods that a machine lacks for its kind, if any. */
export function lackOf(machine: StateMachine | DurableStateMachine): string | undefined {
  const [kind, names] = isDurable(machine)
    ? ["DurableStateMachine", DURABLE_METHODS]
    : ["StateMachine", IN_MEMORY_METHODS];
  const missing = missingMethods(machine, names).map((name) => `${name}()`).join(", ");
  return missing === "" ? undefined : `stateMachine lacks ${missing} to be a ${kind}`;
}

/** Calls of an `async` method would overlap, and take effect in another order on each member. */
export function refusePromise(method: string, returned: unknown): void {
  if (!(returned instanceof Promise)) return;
  returned.catch(() => {});
  const reason = `StateMachine.${method}() returned a promise; it must be synchronous`;
  throw new RaftError("invalid_argument", reason);
}

/** Checks the results of `apply()`. A short list is right if only its last results are missing, so only `isStrict` refuses it. */
export function checkResults(results: unknown, entries: readonly Entry[], isStrict: boolean): void {
  const count = typeof results === "object" ? (results as unknown[] | null)?.length : undefined;
  if (count !== undefined && (!isStrict || count >= entries.length || count === 0)) return;

  refusePromise("apply", results);
  const found = count === undefined
    ? `a value of type ${typeof results}`
    : `${count} for ${entries.length}`;
  const reason =
    `StateMachine.apply() must return an array with a result for each entry, not ${found}`;
  throw new RaftError("invalid_argument", reason);
}

/** Checks the result of `snapshot()`. Anything but bytes would take the log's place and lose the state. */
export function checkSnapshot(data: Uint8Array, method = "snapshot"): Uint8Array {
  if (data instanceof Uint8Array) return data;
  throw new RaftError(
    "invalid_argument",
    `${method}() must return a Uint8Array, not a value of type ${typeof data}`,
  );
}
