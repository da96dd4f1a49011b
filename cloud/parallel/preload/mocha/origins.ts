/** Finds the file that has defined a suite. Mocha knows only the one that it was told to load, which may require all others. */
import { callingFiles } from "../calling_files.ts";
import type { Item } from "./types.ts";

const MODULE_LOADER = "node:internal/modules/";

interface Origin {
  /** The file whose top level was running. */
  readonly module: string | undefined;
  /** The file that has called Mocha, which may be a helper of many test files. */
  readonly caller: string | undefined;
}

/** The files of the outermost suites and tests. Each is the same in all copies, in whatever order they load. */
export class Origins {
  readonly #mochaFolder: string;
  readonly #origins = new Map<Item, Origin>();
  /** Whether a suite has tests from another file than its own. */
  hasMixedSuite = false;
  #usesCallers: boolean | undefined;
  /** The file that gets the suites which a hook or a test defines. */
  runningFile: string | undefined;

  constructor(mochaFolder: string) {
    this.#mochaFolder = mochaFolder;
  }

  /** Is told of each suite and test as soon as it has its parent. */
  note(item: Item): void {
    const { runningFile } = this;
    const outermost = outermostOf(item);
    const origin = runningFile ? { module: runningFile, caller: runningFile } : this.#findOrigin();
    if (outermost === item) this.#origins.set(item, origin);
    else if (!runningFile && origin.module !== this.#origins.get(outermost)?.module) {
      this.hasMixedSuite = true;
    }
  }

  /** Returns the file of an item's outermost suite. It may be called once all files are loaded. */
  fileOf(item: Item): string {
    // A single file may call a function of each test file.
    this.#usesCallers ??= new Set([...this.#origins.values()].map(({ module }) => module)).size < 2;

    const outermost = outermostOf(item);
    const origin = this.#origins.get(outermost);
    return (this.#usesCallers ? origin?.caller : origin?.module) ?? String(outermost["file"]);
  }

  #findOrigin(): Origin {
    const files = callingFiles();
    const loader = files.findIndex((file) => file.startsWith(MODULE_LOADER));
    const users = files.slice(0, loader < 0 ? undefined : loader)
      .filter((file) => file !== "" && !file.startsWith("node:"))
      .filter((file) => !file.startsWith(this.#mochaFolder));
    return { module: users.at(-1), caller: users[0] };
  }
}

function outermostOf(item: Item): Item {
  let outermost = item.retriedTest?.() ?? item;
  while (outermost.parent?.parent !== undefined) outermost = outermost.parent;
  return outermost;
}
