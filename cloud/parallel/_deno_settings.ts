import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { list } from "./_events.ts";
import { type SettingChange, settingOfVariable } from "./preload/deno/line.ts";

/** A setting of the process that test files have changed. */
interface Setting {
  readonly first: string;
  /** The latest value that each of those files has given it. */
  readonly values: Map<object, string>;
}

/** The changes that Deno's test files make to their process. One that stays reaches other files than in a serial run. */
export class DenoSettings {
  readonly #settings = new Map<string, Setting>();
  readonly #differingVariables = new Set<string>();

  /** @param file Stands for the test file. */
  noteChange(file: object, { setting, before, after }: SettingChange): void {
    const create = (): Setting => ({ first: before, values: new Map() });
    getOrInsert(this.#settings, setting, create).values.set(file, after);
  }

  /** Notes the variables of the process that have changed while a file ran. */
  noteVariables(names: readonly string[]): void {
    for (const name of names) this.#differingVariables.add(name);
  }

  /** Returns a reason to fail the run for each kind of change that has gone astray. */
  listLeaks(fileCount: number): string[] {
    const left = [...this.#settings].filter(([, { first, values }]) => {
      const lasting = [...values.values()].filter((value) => value !== first);
      // A helper that all files import gives each the same setting, in any order.
      const isCommon = lasting.length === fileCount && new Set(lasting).size === 1;
      return lasting.length > 0 && !isCommon;
    });
    const reasons = left.map(([setting]) =>
      `A test file changed ${setting} for all files of deno test, and did not restore it. ` +
      "Restore it, set it before the command, or use --parallel=1"
    );

    const unseen = [...this.#differingVariables]
      .filter((name) => !this.#settings.has(settingOfVariable(name)));
    if (unseen.length > 0) {
      reasons.push(
        `A test file changed ${list(unseen)} for the files that ran beside it. ` +
          "Call process.loadEnvFile() instead of importing loadEnvFile, or use --parallel=1",
      );
    }
    return reasons;
  }
}
