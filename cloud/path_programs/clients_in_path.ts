/** `psql`, `redis-cli` and their kin for the command of `groundwork run`: scripts that run `_main.ts`. */
import { Buffer } from "node:buffer";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { DATABASE_CLIENTS } from "../programs/names.ts";
import type { ClientScripts } from "../parallel/preload/deno/clients.ts";
import { PIPES_VARIABLE } from "../parallel/preload/variables.ts";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { commandOf, scriptsOf } from "../stack/launch.ts";
import type { MachineSettings } from "./machine_settings.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const MAIN = new URL("./_main.ts", import.meta.url);
/** The folders that are searched without a `PATH`. */
const DEFAULT_PATH = "/usr/bin:/bin";
const FIRST_FOLDER = "first";

/** Its disposal deletes the scripts. */
export interface ClientsInPath extends Disposable {
  /** The variables that lead a command to them. */
  readonly env: Readonly<Record<string, string>>;
  readonly scripts: ClientScripts;
}

function writeScripts(folder: string, names: readonly string[], settings: MachineSettings): void {
  // A test runner's options would load its transpiler and its debugger. Those of a run without
  // sockets load the preload that carries its connections.
  const nodeOptions = process.env[PIPES_VARIABLE] && process.env["NODE_OPTIONS"];
  const env = { NODE_OPTIONS: nodeOptions ?? "" };
  // Hexadecimal digits pass through every shell unchanged.
  const command = [...commandOf(MAIN), Buffer.from(JSON.stringify(settings)).toString("hex")];

  mkdirSync(folder, { recursive: true });
  for (const name of names) {
    for (const [file, text] of scriptsOf(name, [...command, name], env)) {
      writeFileSync(join(folder, file), text, { mode: 0o700 });
    }
  }
}

/**
 * Writes the scripts, and returns a `PATH` that has them last, so that the machine's own programs win.
 *
 * @param parent The folder in which theirs is made.
 * @param first The clients that replace the machine's own programs instead.
 */
export function addClientsToPath(
  path: string | undefined,
  settings: MachineSettings,
  parent: string = tmpdir(),
  first: readonly string[] = [],
): ClientsInPath {
  let folder: string | undefined;
  let guard: Disposable | undefined;
  const remove = (): void => {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    guard?.[Symbol.dispose]();
  };

  try {
    folder = mkdtempSync(join(parent, "groundwork-clients-"));
    guard = removeAfterKill(folder);
    writeScripts(folder, DATABASE_CLIENTS, settings);
    if (first.length > 0) writeScripts(join(folder, FIRST_FOLDER), first, settings);
  } catch (error) {
    // Most commands need none of them, so a temporary folder that is full or read-only stops no run.
    if (first.length > 0 || (error as { code?: string }).code === undefined) throw error;
    return { env: {}, scripts: { names: DATABASE_CLIENTS, folders: [] }, [Symbol.dispose]: remove };
  }
  const firstFolders = first.length > 0 ? [join(folder, FIRST_FOLDER)] : [];
  const env = { PATH: [...firstFolders, path || DEFAULT_PATH, folder].join(delimiter) };
  const scripts = { names: DATABASE_CLIENTS, folders: [folder, ...firstFolders] };
  return { env, scripts, [Symbol.dispose]: remove };
}
