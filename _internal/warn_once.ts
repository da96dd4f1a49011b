/** Warnings about a use that works, but is most likely a mistake. */

/**
 * Returns a function that warns through `process.emitWarning()` at its first call only.
 *
 * @param code The warning's code, by which a program can filter it.
 */
export function warnOnce(code: `GROUNDWORK_${string}`): (message: string) => void {
  let hasWarned = false;
  return (message) => {
    if (hasWarned) return;
    hasWarned = true;

    // Importing `node:process` would open the standard streams, which takes 5 ms.
    if (globalThis.process?.emitWarning) globalThis.process.emitWarning(message, { code });
    else console.warn(`[${code}] ${message}`);
  };
}
