/**
 * The file in which a fork's folder has the state that no snapshot holds, until its first start:
 * `{ "version": 1, "state": RedisRuntimeState }`.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "@std/path";
import { applyRuntimeState, runtimeStateOf } from "../../../servers/redis/internal.ts";
import type { RedisServer } from "../../../servers/redis/mod.ts";

const FORK_FILE = "fork.json";
const VERSION = 1;

export function writeForkFile(folder: string, original: RedisServer): void {
  const text = JSON.stringify({ version: VERSION, state: runtimeStateOf(original) });
  writeFileSync(join(folder, FORK_FILE), text, { mode: 0o600 });
}

/** Applies and removes the file, if there is one. A restart then loses that state, as it does in the original. */
export function takeForkFile(folder: string, fork: RedisServer): void {
  const path = join(folder, FORK_FILE);
  if (!existsSync(path)) return;

  const { version, state } = JSON.parse(readFileSync(path, "utf8"));
  if (version !== VERSION) throw new Error(`${path} is of a later version`);
  applyRuntimeState(fork, state);
  rmSync(path);
}
