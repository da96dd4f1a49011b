/** The sentences about data that is in the bin or set aside. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { expiryMsOf } from "./bin.ts";
import type { KeptData, Stamp } from "./kept_data.ts";
import { shellWord } from "./shell_word.ts";
import { LOCK_FILE } from "./stack_folder.ts";

/** Returns the local time, rounded down to the minute. */
export function formatTime(timeMs: number): string {
  // Sweden's form is that of ISO 8601.
  return new Date(timeMs).toLocaleString("sv-SE", { dateStyle: "short", timeStyle: "short" });
}

/** The data folder of `start` can be anywhere, so the commands of `volume` must be told of it. */
export function dataOptionOf(root: string): string[] {
  return existsSync(join(root, LOCK_FILE)) ? ["--data", shellWord(root)] : [];
}

/** Returns the command that brings back some pieces, which can be pasted. */
export function restoreLineFor(root: string, names: readonly string[]): string {
  return commandLine(["volume restore", ...names.map(shellWord), ...dataOptionOf(root)].join(" "));
}

/** Returns the clause that tells how to get a piece back. */
export function adviseRestore(root: string, name: string): string {
  return `"${restoreLineFor(root, [name])}" brings it back`;
}

/** Names the command that has removed some data, and its time. Version 1 of the notes has only the time. */
export function describeCommand({ title, timeMs }: Stamp): string {
  return `${title === undefined ? "the command" : `"${title}"`} of ${formatTime(timeMs)}`;
}

/** Returns the command that removes some pieces, which can be pasted. The words are their names and any flags. */
export function removeLineFor(root: string, words: readonly string[]): string {
  return commandLine(["volume rm", ...words.map(shellWord), ...dataOptionOf(root)].join(" "));
}

/** Returns the line that says what has been set aside, how to get it back, and how to get rid of it. */
export function describeSetAside(
  root: string,
  { name, description }: Pick<KeptData, "name" | "description">,
): string {
  const removal = `"${removeLineFor(root, [name])}" deletes it`;
  return `Set aside ${description}; ${adviseRestore(root, name)}, and ${removal}`;
}

/**
 * Returns the line that says what has gone into a bin, how to get it back, and until when.
 *
 * @param remedy The command that does so. By default it names each piece.
 */
export function describeBinned(root: string, pieces: readonly KeptData[], remedy?: string): string {
  const list = new Intl.ListFormat("en-GB").format(pieces.map(({ description }) => description));
  const command = remedy ?? restoreLineFor(root, pieces.map(({ name }) => name));
  const expiryMs = Math.min(...pieces.map(({ stamp }) => expiryMsOf(stamp!)));
  const pronoun = pieces.length > 1 ? "them" : "it";
  return `Moved to the bin: ${list}. "${command}" brings ${pronoun} back until ${
    formatTime(expiryMs)
  }.`;
}

/** Returns the line that says what has come back. */
export function describeRestored(descriptions: readonly string[]): string {
  return `Restored ${new Intl.ListFormat("en-GB").format(new Set(descriptions))}.`;
}
