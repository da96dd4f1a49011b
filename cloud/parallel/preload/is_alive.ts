/** A test may stub `process.kill()`. */
const { kill } = globalThis.process;

/** Tells whether the process runs whose ID a name begins with. A killed one leaves its files. */
export function isAlive(name: string): boolean {
  try {
    kill(parseInt(name), 0);
    return true;
  } catch {
    return false;
  }
}
