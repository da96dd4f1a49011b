/** The parts of Mocha that we use, and the messages from its copies to their leader. */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";

/** The members of a suite that hold its contents. */
export const LISTS = [
  "_beforeAll",
  "_beforeEach",
  "_afterEach",
  "_afterAll",
  "tests",
  "suites",
] as const;

type List = typeof LISTS[number];

/** A suite, a test or a hook. */
export interface Item {
  title: string;
  parent?: Suite | undefined;
  /** Absent in a suite. */
  type?: "test" | "hook";
  fullTitle(): string;
  slow(milliseconds?: number): number;
  /** Returns the test of which this one is a further attempt. */
  retriedTest?(): Item | undefined;
  [member: string]: unknown;
}

export interface Suite extends Item, Record<List, Item[]> {
  root: boolean;
  addSuite(suite: Item): Suite;
  addTest(test: Item): Suite;
  bail(): boolean;
}

export interface MochaRunner {
  suite: Suite;
  test?: Item;
  currentRunnable?: { timeout(milliseconds?: number): number };
  total: number;
  failures: number;
  _grep: RegExp;
  _invert?: boolean;
  on(name: string, listener: (item: Item, error?: unknown) => void): void;
  emit(name: string, ...args: unknown[]): void;
  run(done: (failures: number) => void): MochaRunner;
  runSuite(suite: Suite, done: () => void): void;
  /** `done` gets the suite of a hook that has failed. */
  runTests(suite: Suite, done: (failed?: Suite) => void): void;
}

export interface Mocha {
  suite: Suite;
  files: string[];
  options: Record<string, unknown>;
  _reporter: unknown;
  loadFilesAsync(): Promise<void>;
  lazyLoadFiles(isLazy: boolean): void;
  runGlobalSetup(): Promise<unknown>;
  run(...args: unknown[]): MochaRunner;
}

export interface MochaClass {
  prototype: Mocha;
  Runner: { prototype: MochaRunner; immediately(run: () => void): void };
  Suite: { new (title: string): Suite; prototype: Suite };
  Test: new (title: string, run: () => void) => Item;
  Hook: new (title: string, run: () => void) => Item;
  utils: { stringify(value: unknown): string };
}

/** An item as it is at one moment. Its ID is the same in all copies. */
export interface ItemState {
  readonly id: string;
  readonly parentId: string | undefined;
  /** The member of its parent that holds it. */
  readonly list: List | undefined;
  readonly type: "suite" | "test" | "hook";
  readonly slowMs: number;
  /** The members that reporters read. */
  readonly members: { readonly title: string };
}

/** An event of a copy's runner. */
export interface CopyEvent {
  /** Absent if only the item has changed. */
  readonly name?: string;
  readonly item: ItemState;
  readonly error?: object | undefined;
}

/** The number of tests that each file has after the filters. */
export type Listing = Readonly<Record<string, number>>;

/** The tests that a copy has loaded. */
export interface Loaded {
  readonly items: readonly ItemState[];
  readonly listing: Listing;
  /** The number of tests as Mocha counts them for its reporter. */
  readonly total: number;
  /** Whether a suite has tests from several files. */
  readonly hasMixedSuite: boolean;
}

/** The tests that a copy was to run. */
export interface Outcome {
  /** The part of its listing that it has claimed. */
  readonly claimed: Listing;
  /** The full titles of those tests, by their IDs. */
  readonly titles: Readonly<Record<string, string>>;
}

/** A line of a copy's report. They come in this order, with events for each outermost suite. */
export type Report =
  | Loaded
  /** The root's `before()` hooks have run, and may have added tests. */
  | { readonly listing: Listing }
  | { readonly events: readonly CopyEvent[]; readonly isLast: boolean }
  /** Only the root's `after()` hooks are left. */
  | Outcome;

/** Tells whether `--file` puts tests before those of the other files. More often it names only hooks. */
export function hasFirstTests({ options }: Mocha, testFiles: readonly string[]): boolean {
  const firstFiles = (options["file"] ?? []) as string[];
  return firstFiles.some((file) => testFiles.includes(resolve(file)));
}

/** Returns the name of the file that tells a leader's copies to begin no further test file. */
export function stopMarkOf(leader: number): string {
  return `${leader}.stop`;
}

/** The variable that tells a copy the name of its report, which is a number. */
export const COPY_VARIABLE = "GROUNDWORK_MOCHA_COPY";

/** Loads Mocha's main class, as its command line is about to. */
export function loadMocha(root: string): MochaClass {
  const main = join(root, "lib", "mocha");
  return createRequire(main)(existsSync(`${main}.cjs`) ? `${main}.cjs` : `${main}.js`);
}
