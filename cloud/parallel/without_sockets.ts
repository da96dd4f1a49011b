import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { Preload } from "./_preload.ts";
import { PIPES_VARIABLE } from "./preload/variables.ts";

const NOTICE =
  "groundwork: This sandbox refuses to listen on a port, so connections go over pipes. " +
  "Only clients in Node.js reach the services, and without TLS.";

/**
 * Runs this process's command again, with a preload that carries the connections of the servers and
 * of their clients over pipes. Returns its exit code.
 */
export async function runOverPipes(
  run: (argv: readonly string[], env: Record<string, string>) => Promise<number>,
): Promise<number> {
  const pipes = mkdtempSync(join(tmpdir(), "groundwork-pipes-"));
  using _guard = removeAfterKill(pipes);
  try {
    const env = new Preload(pipes, { pipes }).variablesFor(process.env);
    console.error(NOTICE);
    const argv = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    return await run(argv, { ...env, [PIPES_VARIABLE]: pipes });
  } finally {
    rmSync(pipes, { recursive: true, force: true });
  }
}
