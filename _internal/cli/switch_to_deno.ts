/** A URL, since few commands need this. */
const RUN_ON_DENO = new URL("../node/run_on_deno.ts", import.meta.url);

/**
 * Runs the command of this process again on Deno, and exits as that does. It is for npm's `groundwork`
 * on Node.js or Bun, before the command has changed anything.
 *
 * @param reason A sentence without its period, which is printed if Deno has to be fetched.
 */
export async function switchToDeno(reason: string): Promise<never> {
  const { runOnDeno }: typeof import("../node/run_on_deno.ts") = await import(RUN_ON_DENO.href);
  return Deno.exit(await runOnDeno(reason));
}
