/**
 * The first import of a test file that cannot even load without permissions, for example because a
 * package of npm reads a variable. Without `-A`, the file counts as one ignored test.
 */
import { IS_ALLOWED } from "./permissions.ts";

if (!IS_ALLOWED) {
  Deno.test.ignore("the whole file (ignored: needs -A)", () => {});

  // Only an exception keeps the later imports from running. Any other error still fails the file.
  const stop = new Error("This file of tests needs -A");
  globalThis.addEventListener("unhandledrejection", (event) => {
    if (event.reason === stop) event.preventDefault();
  });
  throw stop;
}
