/** Checks of a program's state machine: which interface it has, and what its methods return. */
import { RaftError } from "../errors.ts";
import type { DurableStateMachine, OpenContext, StateMachine } from "../state_machine.ts";

const IN_MEMORY_METHODS = ["apply", "snapshot", "restore"];
const DURABLE_METHODS = ["apply", "snapshot", "open", "exportState", "importState", "close"];

function hasMethod(machine: object, name: string): boolean {
  return typeof Reflect.get(machine, name) === "function";
}

/** It asks `in` first, since a `Proxy` may answer every name with a function, or throw. */
function hasOpen(machine: object): boolean {
  return "open" in machine && hasMethod(machine, "open");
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

/** Opens a durable machine, and returns the index of its last entry. */
export async function openMachine(
  machine: DurableStateMachine,
  context: OpenContext,
): Promise<number> {
  const index = await machine.open(context);
  if (Number.isSafeInteger(index) && index >= 0) return index;

  const reason = "DurableStateMachine.open() must resolve to the index of the last entry that " +
    `its state includes, or to 0, not to ${String(index)}`;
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

/** Checks that `apply()` has returned a list. */
export function checkResults(results: unknown): void {
  if (typeof results === "object" && (results as unknown[] | null)?.length !== undefined) return;

  refusePromise("apply", results);
  const reason = "StateMachine.apply() must return an array with a result for each entry, not " +
    `a value of type ${typeof results}`;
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
