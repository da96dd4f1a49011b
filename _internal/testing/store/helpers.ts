/** The values and folders that the cases of `storeContract()` share. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import type { Log } from "../../log.ts";

/** A log that drops its entries. */
export const ignore: Log = () => {};

/** Text that does not compress, and that takes two bytes a character on the heap. */
export function largeValue(length: number): string {
  const bytes = crypto.getRandomValues(new Uint8Array(length / 2));
  return `€${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}

/** Lists the files below a folder, relative to it. */
export function filesOf(folder: string, below = ""): string[] {
  return fs.readdirSync(join(folder, below), { withFileTypes: true }).flatMap((entry) => {
    const name = join(below, entry.name);
    return entry.isDirectory() ? filesOf(folder, name) : entry.isFile() ? [name] : [];
  });
}

/** Copies a folder without giving its store a turn, and again if one of its threads changed it meanwhile. */
export function copyFolder(from: string, to: string): void {
  const state = () =>
    filesOf(from).map((name) => [name, fs.statSync(join(from, name)).size]).join();
  for (let attemptsLeft = 100;; attemptsLeft--) {
    try {
      const before = state();
      fs.rmSync(to, { recursive: true, force: true });
      fs.cpSync(from, to, { recursive: true, filter: (path) => !fs.lstatSync(path).isSocket() });
      assertEquals(state(), before);
      return;
    } catch (error) {
      if (attemptsLeft === 0) throw error;
    }
  }
}

/** Tells whether a write fails. */
export function isRefused(write: Promise<unknown>): Promise<boolean> {
  return write.then(() => false, () => true);
}
