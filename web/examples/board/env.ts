/** Returns an environment variable. Throws if it is missing or empty. */
export function requireEnv(name: string): string {
  const value = Deno.env.get(name);
  if (!value) throw new Error(`Cannot start the board: set the variable ${name}`);
  return value;
}
