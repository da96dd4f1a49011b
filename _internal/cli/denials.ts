/** Notices the permissions that Deno denies, also where the code that asked catches the error. */

/** Finds Deno's own sentence about a denial in a message. */
export const DENIAL: RegExp = /Requires \w+ access.*?(?<flag>--allow-[\w-]+) flag/;

/**
 * Calls back with the message of every `NotCapable` error as it is made: its constructor assigns
 * its name. This changes a built-in class, so it is for a program's entry point, never for a
 * library.
 */
export function watchDenials(onDenial: (message: string) => void): void {
  Object.defineProperty(Deno.errors.NotCapable.prototype, "name", {
    configurable: true,
    set(this: Error, value: string) {
      Object.defineProperty(this, "name", { value, writable: true, configurable: true });
      onDenial(this.message);
    },
  });
}
