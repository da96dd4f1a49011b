/**
 * The rule that tells a test of the public API from a test of the internals: each name that the file
 * and its helpers take from a module is one that an entry point of the release exports.
 *
 * Such a test may also use the files of `TOOLS`, as long as those have the names that it takes.
 */
import { currentPathOf } from "../../_internal/testing/moved_paths.ts";
import { TEST_CODE } from "../_project.ts";
import { CONFORMANCE_FILE } from "../test/kinds.ts";
import type { Export, Names } from "./_names.ts";

/** The reason to leave a file out, and the import that gives it. */
export interface Exclusion {
  reason: string;
  cause?: Export;
}

const NOT_A_MODULE = /^(?:\.ci|bench|_internal)\//;

/**
 * Unexported files, by their current paths, with which tests set up their data, or reach a public
 * command or protocol.
 */
const TOOLS: readonly string[] = [
  "_internal/",
  "git/_bytes.ts",
  "git/_files.ts",
  "git/_process.ts",
  "git/commands/main.ts",
  "servers/broker/amqp/client.ts",
  "servers/broker/amqp/message.ts",
];

function isTool(releasedPath: string): boolean {
  return TOOLS.some((tool) => currentPathOf(releasedPath).startsWith(tool));
}

/** Tells whether a file of either layout is a test, or a helper or data of tests. */
export function isTestCode(path: string): boolean {
  return TEST_CODE.test(currentPathOf(path)) || path.startsWith("_internal/testing/");
}

/** Chooses among the test files of a release. */
export class Choice {
  readonly #released: Names;
  readonly #current: Names;
  /** Where users import each public declaration. */
  readonly #public = new Map<string, Export>();

  constructor(released: Names, current: Names, entryPoints: readonly string[]) {
    this.#released = released;
    this.#current = current;
    for (const path of entryPoints) {
      for (const [name, declaration] of released.exportsOf(path)) {
        this.#public.set(declaration, { path, name });
      }
    }
  }

  /** Returns why a test file is left out, or `undefined` if it runs. */
  exclusionOf(test: string): Exclusion | undefined {
    if (NOT_A_MODULE.test(test)) return { reason: "test .ci/, bench/ or _internal/" };
    if (CONFORMANCE_FILE.test(test)) return { reason: "run another project's suite" };

    const unexported = this.#usedBy([test]).filter((used) => this.#entryOf(used) === undefined);
    const internal = unexported.find(({ path }) => !isTool(path));
    if (internal) return { reason: "import a name that was not exported", cause: internal };

    const gone = unexported.find((used) => this.#isGone(used, currentPathOf(used.path)));
    return gone && { reason: "need a tool that no longer exists", cause: gone };
  }

  /** Finds the public names and tools that tests import from a file that no longer has them. */
  movedNames(tests: readonly string[]): { used: Export; entry: Export }[] {
    return this.#usedBy(tests).filter((used) => this.#isGone(used)).flatMap((used) => {
      const tool = isTool(used.path) ? { ...used, path: currentPathOf(used.path) } : undefined;
      const entry = this.#entryOf(used) ?? tool;
      // A name that an entry point has lost has not moved: it is a break, and its tests must fail.
      // An entry point that has moved itself is found through the import maps, as users find it.
      const isEntryPoint = this.#public.has(`${used.path}#*`);
      return entry === undefined || isEntryPoint ? [] : [{ used, entry }];
    });
  }

  #entryOf(used: Export): Export | undefined {
    return this.#public.get(this.#released.declarationOf(used));
  }

  #isGone({ path, name }: Export, currentPath = path): boolean {
    return this.#released.exportsOf(path).has(name) &&
      !this.#current.exportsOf(currentPath).has(name);
  }

  /** Lists what tests and their helpers take from the source. */
  #usedBy(tests: readonly string[]): Export[] {
    const files = new Set(tests);
    const used = new Map<string, Export>();
    for (const file of files) {
      for (const link of this.#released.importsOf(file)) {
        if (isTestCode(link.path)) files.add(link.path);
        else used.set(`${link.path}#${link.name}`, link);
      }
    }
    return [...used.values()];
  }
}
