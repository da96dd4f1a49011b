/** Returns an environment variable. Test helpers need no `--allow-env`, so without that it is unset. */
export function optionalVariable(name: string): string | undefined {
  const { state } = Deno.permissions.querySync({ name: "env", variable: name });
  return state === "granted" ? globalThis.process.env[name] : undefined;
}
