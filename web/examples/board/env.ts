/** Returns an environment variable. Throws if it is missing, empty or shorter than `minLength`. */
export function requireEnv(name: string, { minLength = 1 } = {}): string {
  const value = Deno.env.get(name);
  if (!value) throw new Error(`Cannot start the board: set the variable ${name}`);
  if (value.length < minLength) {
    throw new Error(`Cannot start the board: ${name} needs at least ${minLength} characters`);
  }
  return value;
}
