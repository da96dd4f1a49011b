import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { SettingChange } from "./preload/deno/line.ts";

/** A setting of the process that test files have changed. */
interface Setting {
  readonly first: string;
  /** The latest value that each of those files has given it. */
  readonly values: Map<object, string>;
}

/** The changes that Deno's test files make to their process. One that stays reaches other files than in a serial run. */
export class DenoSettings {
  readonly #settings = new Map<string, Setting>();

  /** @param file Stands for the test file. */
  noteChange(file: object, { setting, before, after }: SettingChange): void {
    const create = (): Setting => ({ first: before, values: new Map() });
    getOrInsert(this.#settings, setting, create).values.set(file, after);
  }

  /** Returns a reason to fail the run for each setting that a file has left changed. */
  listLeaks(fileCount: number): string[] {
    const left = [...this.#settings].filter(([, { first, values }]) => {
      const lasting = [...values.values()].filter((value) => value !== first);
      // A helper that all files import gives each the same setting, in any order.
      const isCommon = lasting.length === fileCount && new Set(lasting).size === 1;
      return lasting.length > 0 && !isCommon;
    });
    return left.map(([setting]) =>
      `A test file changed ${setting} for all files of deno test, and did not restore it. ` +
      "Restore it, set it before the command, or use --parallel=1"
    );
  }
}
