/** All test files of Deno share one working folder, and nothing can give each its own. */
import { wrapMethod } from "../wrappers.ts";

/** Tests may stub it. */
const { error: print } = console;

/** Says once that a file's change of the working folder reaches the other files. */
export function warnOfChdir(): void {
  let hasWarned = false;
  for (const holder of [Deno, globalThis.process]) {
    wrapMethod(holder, "chdir", (chdir) => (...args) => {
      chdir.apply(holder, args);
      if (hasWarned) return;

      hasWarned = true;
      print(
        "groundwork: chdir() also moves the test files that run beside this one, since Deno runs " +
          "them in one process. Use absolute paths, or leave out --parallel.",
      );
    });
  }
}
