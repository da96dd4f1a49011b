/** Warnings about a use that works as it was released, but is most likely a mistake. */

/**
 * Returns a function that warns through `process.emitWarning()` at its first call only.
 *
 * @param code The warning's code, by which a program can filter it.
 */
export function warnOnce(code: `GROUNDWORK_${string}`): (message: string) => void {
  let hasWarned = false;
  return (message) => {
    // Importing `node:process` would open the standard streams, which takes 5 ms.
    if (!hasWarned) globalThis.process?.emitWarning(message, { code });
    hasWarned = true;
  };
}
