import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireOptionOf } from "./preload/variables.ts";

/** An exit code that Deno does not use itself. */
const LOADED = 73;

/**
 * Tells whether an executable of Deno loads a preload from `NODE_OPTIONS`, as older versions do not. It is false
 * for a program that cannot be started.
 *
 * @param env Variables beside those of this process, such as the `PATH` in which to find the program.
 * @param args The first arguments of a program that starts Deno, such as `npx`.
 */
export async function loadsPreload(
  program: string,
  env: Record<string, string>,
  args: readonly string[] = [],
): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), "groundwork-deno-"));
  try {
    const [preload, main] = [join(folder, "preload.cjs"), join(folder, "main.js")];
    writeFileSync(preload, `Deno.exit(${LOADED});`);
    writeFileSync(main, "");

    const child = spawn(program, [...args, "run", "--no-config", "--no-lock", main], {
      env: {
        ...globalThis.process.env,
        ...env,
        DENO_NO_PACKAGE_JSON: "1",
        NODE_OPTIONS: requireOptionOf(preload),
      },
      stdio: "ignore",
    });
    const [code] = await once(child, "exit").catch(() => []);
    return code === LOADED;
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
