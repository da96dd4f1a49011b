/** The variables that tests read. A test that needs no permission runs without `--allow-env` too. */

/** Returns a variable of the environment, or nothing if the test may not read it. */
export function setting(name: string): string | undefined {
  try {
    return Deno.env.get(name);
  } catch {
    return undefined;
  }
}

/** Whether tests run at their full size, as under `deno task soak`. */
export const IS_SOAK: boolean = Boolean(setting("GROUNDWORK_SOAK"));
