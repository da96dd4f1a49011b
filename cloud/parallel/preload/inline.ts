/**
 * The script that `NODE_OPTIONS` carries as a `data:` URL to a shell that may start Node.js under
 * the permission model. Version 20 may then not read the preload's file, and we cannot add a flag.
 */
import { createRequire } from "node:module";
import { currentDetours } from "./current_detours.ts";
import type { Detour } from "./detour.ts";
import { followDetours } from "./detours.ts";

const { process } = globalThis;

const CONNECTING = /^(?:ConnectWrap|GetAddrInfoReqWrap)$/;

export interface InlineSettings {
  /** The path of the whole preload. */
  readonly script: string;
  readonly detours: string;
  readonly detoursCopy: readonly Detour[];
}

/** The modules of `--require` run before this one. Their connections have sent nothing yet. */
function refuseEarlyConnections(detours: readonly Detour[]): void {
  const taken = detours.find(({ isFree }) => !isFree);
  if (taken === undefined || currentDetours() !== undefined) return;
  if (!process.getActiveResourcesInfo().some((name) => CONNECTING.test(name))) return;

  console.error(
    `groundwork: Cannot keep a module of --require from the program on port ${taken.from}. ` +
      'Load the module with --import, or start Node.js as plain "node".',
  );
  process.exit(1);
}

export function install({ script, detours, detoursCopy }: InlineSettings): void {
  if (process.versions["deno"] || process.versions["bun"]) return;
  refuseEarlyConnections(detoursCopy);

  if (process.permission?.has("fs.read", script) === false) followDetours(detours, detoursCopy);
  else createRequire(script)(script);
}
