/** Small JSON files that nothing could rebuild. Each has a copy, `NAME.spare`, which stands in if it is lost or cut. */
import * as fs from "node:fs";
import { KindError } from "../../_internal/coded_error.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { PlatformError } from "./platform_error.ts";

function textAt(path: string): string | undefined {
  try {
    return fs.readFileSync(path, "utf8");
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT") return undefined;
    throw new PlatformError("failed", `Cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Writes only what differs, so that a start that changes nothing works on a full disk. */
export function writeSpared(path: string, text: string): void {
  const spare = `${path}.spare`;
  if (textAt(path) !== text) replaceContents(path, text);
  try {
    // Without a sync: a power cut leaves the file itself whole.
    if (textAt(spare) !== text) fs.writeFileSync(spare, text, { mode: 0o600 });
  } catch (error) {
    fs.rmSync(spare, { force: true });
    if (!isDiskFull(error)) throw error;
  }
}

/**
 * Returns a file's value, or undefined if it was never written.
 *
 * @throws {PlatformError} `failed`, with the `advice`, if neither it nor its copy is whole.
 */
export function readSpared<Value>(path: string, advice: string): Value | undefined {
  let isFound = false;
  for (const each of [path, `${path}.spare`]) {
    const text = textAt(each);
    if (text === undefined) continue;
    isFound = true;
    try {
      return JSON.parse(text);
    } catch { /* The parser's message would quote the keys. */ }
  }
  if (!isFound) return undefined;
  const cause = new KindError("corrupt", `${path} is damaged`);
  throw new PlatformError("failed", `Cannot read ${path}: it is damaged. ${advice}`, { cause });
}
