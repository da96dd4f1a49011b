/** Deno's permissions: a refusal is never taken for an absent file or an unset variable in silence. */
import { warnOnce } from "./warn_once.ts";

const warnOfVariable = warnOnce("GROUNDWORK_DENIED_VARIABLE");

/** Tells whether an error is Deno's refusal of a permission. Its message names the flag. */
export function isDenial(error: unknown): error is Error {
  return (error as Error | null | undefined)?.name === "NotCapable";
}

/** Throws Deno's refusal of a permission on, for a `catch` that takes any other error for an answer. */
export function throwIfDenial(error: unknown): undefined {
  if (isDenial(error)) throw error;
}

/** Returns what `run` returns, or `undefined` if Deno refuses it. It is for work that a call can do without. */
export function unlessDenied<Result>(run: () => Result): Result | undefined {
  try {
    return run();
  } catch (error) {
    if (isDenial(error)) return undefined;
    throw error;
  }
}

function stateOf(descriptor: Deno.PermissionDescriptor): Deno.PermissionState {
  return globalThis.Deno?.permissions.querySync(descriptor).state ?? "granted";
}

/** Tells whether something is allowed without a prompt. Only Deno asks. */
export function isPermitted(descriptor: Deno.PermissionDescriptor): boolean {
  return stateOf(descriptor) === "granted";
}

/** Tells whether all files, or all in a folder, may be read without a prompt. */
export function mayReadAll(folder?: string): boolean {
  const status = globalThis.Deno?.permissions.querySync(
    folder === undefined ? { name: "read" } : { name: "read", path: folder },
  );
  return status === undefined || (status.state === "granted" && !status.partial);
}

/** Tells whether something is neither allowed nor denied by a flag. */
export function isUnlisted(descriptor: Deno.PermissionDescriptor): boolean {
  return stateOf(descriptor) === "prompt";
}

/**
 * Warns if `--deny-env` names a variable that counts as unset. A program that may read no variable at
 * all expects none to count.
 */
export function warnIfDenied(variable: string): void {
  if (stateOf({ name: "env", variable }) !== "denied" || stateOf({ name: "env" }) === "denied") {
    return;
  }
  try {
    // `--ignore-env` has the same state, but throws nothing.
    void globalThis.process.env[variable];
  } catch {
    warnOfVariable(
      `${variable} may not be read, so it counts as unset. In place of --deny-env, pass ` +
        `--allow-env=${variable} to use it, or --ignore-env=${variable} to end this warning.`,
    );
  }
}

/** Returns a variable for which a program needs no `--allow-env`. Without that, it counts as unset. */
export function optionalVariable(variable: string): string | undefined {
  if (isPermitted({ name: "env", variable })) return globalThis.process?.env[variable];
  warnIfDenied(variable);
  return undefined;
}
