import { mkdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { Random } from "../../random.ts";
import { temporaryFolder } from "../folders.ts";
import { JumpingClock } from "./clock.ts";

const START_MS = Date.UTC(2030, 0, 1);

/** One store from its empty folder on, as its adapter sees it. */
export class Life<Store, Model> implements Disposable {
  readonly #scratch = temporaryFolder();
  readonly folder: string = join(realpathSync(this.#scratch.path), "data");
  readonly clock: JumpingClock = new JumpingClock(START_MS);
  readonly random: Random;
  readonly trace: string[] = [];
  /** The contract replaces it after a crash, so an adapter keeps no reference to it. */
  model!: Model;
  /** Whether the folder comes from a fixture, and so may name ports that are taken. */
  isFixture = false;
  /** The name of the steady workload, if one is running. */
  workload: string | undefined;
  /** What the latest operation gave to {@linkcode repeatable}. */
  repeat: ((store: Store) => unknown) | undefined;

  constructor(readonly seed: number, readonly counts: Map<string, number> = new Map()) {
    this.random = new Random(seed);
    mkdirSync(this.folder, { mode: 0o700 });
  }

  /** Adds a line to the history that a failure shows. */
  note(text: string): void {
    this.trace.push(text);
  }

  /** Records that something has happened, such as background work. */
  count(kind: string, times = 1): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + times);
  }

  /** Returns random letters and digits, which hardly compress. */
  text(length: number): string {
    let text = "";
    while (text.length < length) text += this.random.below(2 ** 31).toString(36);
    return text.slice(0, length);
  }

  /**
   * Runs a write that is not atomic. After a fault in it, each entry must be as before or as after.
   * The contract then runs the write again, as a user would.
   */
  async repeatable(store: Store, write: (store: Store) => unknown): Promise<void> {
    this.repeat = write;
    await write(store);
  }

  [Symbol.dispose](): void {
    this.#scratch[Symbol.dispose]();
  }
}
