/** Returns a server's variables under other names. `names` has each new name with the variable's own. */
export function renamed(
  env: Readonly<Record<string, string>>,
  names: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(Object.entries(names).map(([name, own]) => [name, env[own]!]));
}
