/** Takes a store through runs that end in every way, and compares it with its model after each. */
import { assert } from "@std/assert";
import * as fs from "node:fs";
import { Random } from "../../random.ts";
import { afterPowerCut, type FileOperation, type Image, type ObservedDisk } from "./disk.ts";
import type { Life } from "./life.ts";
import type { Ending, LifeSubject, Listing } from "./subject.ts";

/** A fault that has not struck after this many operations gets its last chance in `close()`. */
const MAX_OPERATIONS_TO_FAULT = 25;
const FILLING_ROUNDS = 6;
const SHOWN_DIFFERENCES = 6;

const ANY_OPERATION = "";

/** An operation and its file, without the parts of the name that count or are random. */
function stepOf(operation: FileOperation, name: string): string {
  return `${operation} ${name.replace(/[a-z]*\d[a-z\d]*/gi, "#")};`;
}

function differingKeys(expected: Listing, found: Listing): string[] {
  return [...new Set([...expected.keys(), ...found.keys()])]
    .filter((key) => expected.get(key) !== found.get(key));
}

function assertNoDifference(keys: string[], expected: Listing, found: Listing): void {
  const show = (value: unknown) => String(value ?? "nothing").slice(0, 200);
  const lines = keys.slice(0, SHOWN_DIFFERENCES)
    .map((key) => `  ${key}: expected ${show(expected.get(key))}, found ${show(found.get(key))}`);
  assert(keys.length === 0, `${keys.length} entries differ from the model:\n${lines.join("\n")}`);
}

/** The runs of one store on one folder. */
export class History<Store, Model> implements AsyncDisposable {
  readonly #subject: LifeSubject<Store, Model>;
  readonly #life: Life<Store, Model>;
  readonly #disk: ObservedDisk;
  /** Apart from the adapter's, so that timing does not change which operations are drawn. */
  readonly #faultRandom: Random;
  readonly #operationNames: string[];
  #store: (Store & AsyncDisposable) | undefined;
  /** Is offered each file operation until it has struck. */
  #fault: ((operation: FileOperation, name: string) => void) | undefined;
  /** The models besides `life.model` that a fault may have left, the newest first. */
  #earlier: Model[] = [];
  /** The steps that the store has taken. A rare one is aimed at as often as a common one. */
  readonly #steps = new Set<string>();

  constructor(subject: LifeSubject<Store, Model>, life: Life<Store, Model>, disk: ObservedDisk) {
    this.#subject = subject;
    this.#life = life;
    this.#disk = disk;
    this.#faultRandom = new Random(life.random.below(2 ** 31));
    this.#operationNames = Object.keys(subject.operations)
      .flatMap((name) => Array(subject.weights?.[name] ?? 1).fill(name));

    disk.onOperation = (operation, name) => {
      for (const [kind, pattern] of Object.entries(subject.work)) {
        if (pattern !== "counted" && pattern.test(`${operation} ${name}`)) life.count(kind);
      }
      this.#steps.add(stepOf(operation, name));
      this.#fault?.(operation, name);
    };
  }

  /** Writes to an empty folder, and closes or kills the store. Returns what it then holds. */
  async fill(isKilled: boolean): Promise<Listing> {
    await this.#open();
    for (let round = 0; round < FILLING_ROUNDS; round++) await this.#work();
    await this.#subject.sync?.(this.#store!, this.#life);
    await this.#subject.settle?.(this.#store!, this.#life);
    const listing = await this.#compare();

    const image = isKilled ? this.#disk.capture() : undefined;
    await this.#close();
    if (image) this.#disk.restore(image);
    return listing;
  }

  /** Opens the store, and compares it with the model. */
  async start(): Promise<void> {
    await this.#open();
    if (this.#earlier.length > 0) await this.#resolveFault();
    else await this.#compare();
  }

  /** Writes for a while, ends the run, and starts the next. */
  async restart(ending: Ending): Promise<void> {
    await this.#work();
    if (this.#life.random.chance(0.3)) await this.#compare();

    this.#life.note(`== ${ending}`);
    const endings: Record<Ending, () => Promise<void>> = {
      "close": () => this.#close(),
      "crash": () => this.#crash(),
      "power cut": async () => this.#cutPower(await this.#runToCrash()),
      "crash, then power cut": async () => {
        this.#disk.restore(await this.#runToCrash("sync"));
        this.#cutPower(await this.#openToCrash());
      },
      "failed removal": () => this.#failRemoval(),
      "backup": () => this.#restoreBackup(),
      "absence": () => this.#keepMemberAway(),
    };
    await endings[ending]();

    if (this.#life.random.chance(0.5)) await this.#jump();
    await this.start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#fault = undefined;
    await this.#close();
  }

  async #open(): Promise<void> {
    this.#life.note("== open");
    this.#store = await this.#subject.open(this.#life);
  }

  async #close(): Promise<void> {
    const store = this.#store;
    this.#store = undefined;
    await store?.[Symbol.asyncDispose]();
  }

  async #jump(): Promise<void> {
    const { random, clock } = this.#life;
    const durationMs = random.below(this.#subject.jumpMs * (random.chance(0.1) ? 10 : 1));
    this.#life.note(`the clock jumps to ${clock.now() + durationMs}`);
    await clock.advance(durationMs);
  }

  async #step(): Promise<void> {
    const life = this.#life;
    life.repeat = undefined;
    if (life.random.chance(0.15)) return await this.#jump();

    const name = life.random.pick(this.#operationNames);
    life.note(name);
    life.count(`operation ${name}`);
    await this.#subject.operations[name]!(this.#store!, life);
  }

  async #work(): Promise<void> {
    const count = this.#life.random.below((this.#subject.operationsPerRun ?? 20) + 1);
    for (let index = 0; index < count; index++) await this.#step();
  }

  #copyModel(): Model {
    return this.#subject.copy?.(this.#life.model) ?? structuredClone(this.#life.model);
  }

  /** Takes a step that a fault may undo. */
  async #uncertainStep(): Promise<void> {
    this.#earlier.unshift(this.#copyModel());
    await this.#step();
  }

  #acknowledge(): void {
    this.#life.repeat = undefined;
    if (!this.#subject.sync) this.#earlier = [];
  }

  /** Calls `strike` before the nth step that begins with `target`, or `delay` steps after that. */
  #arm(target: string, delay: number, strike: () => void): void {
    const random = this.#faultRandom;
    let skipped = random.below(target === ANY_OPERATION ? 40 : random.pick([1, 2, 6]));
    this.#fault = (operation, name) => {
      if (stepOf(operation, name).startsWith(target)) skipped--;
      if (skipped >= 0 || delay-- > 0) return;

      this.#fault = undefined;
      this.#life.note(`== the fault strikes before: ${operation} ${name}`);
      strike();
    };
  }

  /** Returns the image of a crash during `run`, or else at its end. The store itself goes on. */
  async #captureDuring(kind: string, run: () => Promise<void>): Promise<Image> {
    const random = this.#faultRandom;
    const step = random.pick([...this.#steps].filter((step) => step.startsWith(kind)));
    const target = step !== undefined && random.chance(0.75) ? step : kind;

    let image: Image | undefined;
    this.#arm(target, kind === ANY_OPERATION ? random.below(3) : 0, () => {
      image = this.#disk.capture();
      this.#life.count("interrupted file operation");
    });

    await run();
    this.#fault = undefined;
    return image ?? this.#disk.capture();
  }

  async #runToCrash(kind = ANY_OPERATION): Promise<Image> {
    await this.#subject.sync?.(this.#store!, this.#life);
    const image = await this.#captureDuring(kind, async () => {
      const count = 1 + this.#faultRandom.below(MAX_OPERATIONS_TO_FAULT);
      for (let index = 0; index < count && this.#fault; index++) {
        await this.#uncertainStep();
        if (this.#fault !== undefined) this.#acknowledge();
      }
      if (this.#faultRandom.chance(0.5)) await this.#close();
    });

    await this.#close();
    return image;
  }

  async #openToCrash(): Promise<Image> {
    const image = await this.#captureDuring(ANY_OPERATION, () => this.#open());
    await this.#close();
    return image;
  }

  async #crash(): Promise<void> {
    this.#disk.restore(await this.#runToCrash());
    if (this.#faultRandom.chance(0.3)) this.#disk.restore(await this.#openToCrash());
  }

  #cutPower(image: Image): void {
    this.#disk.restore(afterPowerCut(image, this.#faultRandom));
  }

  /** The store may go on after the failure, or refuse to. Either way the next start is sound. */
  async #failRemoval(): Promise<void> {
    await this.#subject.sync?.(this.#store!, this.#life);
    this.#arm("remove", 0, () => {
      this.#life.count("refused removal");
      throw Object.assign(new Error("EIO: i/o error, unlink"), { code: "EIO" });
    });
    const forgive = (error: unknown) => {
      if (this.#fault || (error as Error).name === "AssertionError") throw error;
      this.#life.note(`refused: ${error}`);
    };

    try {
      for (let index = 0; index < MAX_OPERATIONS_TO_FAULT; index++) {
        await this.#uncertainStep();
        this.#acknowledge();
      }
    } catch (error) {
      forgive(error);
    }

    await this.#close().catch(forgive);
    this.#fault = undefined;
  }

  async #restoreBackup(): Promise<void> {
    const life = this.#life;
    const path = `${life.folder}.backup`;
    if (this.#subject.backup) {
      await this.#subject.backup(this.#store!, path, life);
      const saved = this.#copyModel();
      // A backup may share files with the store, and later writes must not reach it.
      await this.#work();
      await this.#close();
      life.model = saved;
    } else {
      await this.#close();
      fs.cpSync(life.folder, path, { recursive: true, verbatimSymlinks: true });
    }

    fs.rmSync(life.folder, { recursive: true });
    if (this.#subject.restore) await this.#subject.restore(path, life);
    else fs.renameSync(path, life.folder);
    fs.rmSync(path, { recursive: true, force: true });
    this.#disk.syncAll();
  }

  async #keepMemberAway(): Promise<void> {
    const life = this.#life;
    const store = this.#store!;
    const replicas = this.#subject.replicas!;
    const member = life.random.below(replicas.count);

    life.note(`== member ${member} leaves`);
    await replicas.stop(store, member, life);
    // Retention may count from a first cleaning, which itself waits for a full segment.
    for (let round = 0; round < 3; round++) {
      await this.#work();
      await life.clock.advance(replicas.absenceMs);
      await this.#subject.settle?.(store, life);
    }

    life.note(`== member ${member} returns and leads`);
    await replicas.start(store, member, life);
    await replicas.lead(store, member, life);
    await this.#compare();
    await this.#work();
    await this.#close();
  }

  async #compare(): Promise<Listing> {
    const found = await this.#subject.list(this.#store!, this.#life);
    const expected = await this.#subject.expected(this.#life.model, this.#life, found);
    assertNoDifference(differingKeys(expected, found), expected, found);
    this.#life.count("compared entry", found.size);
    return found;
  }

  /** Finds out whether the interrupted write has happened, and goes on with that model. */
  async #resolveFault(): Promise<void> {
    const life = this.#life;
    const found = await this.#subject.list(this.#store!, life);
    const models = [life.model, ...this.#earlier.splice(0)];
    const listings: Listing[] = [];
    for (const model of models) listings.push(await this.#subject.expected(model, life, found));
    const differences = listings.map((listing) => differingKeys(listing, found));
    const match = differences.findIndex((keys) => keys.length === 0);

    // A write that was never acknowledged may show now, and yet be lost to a later power cut.
    if (differences.at(-1)!.length > 0) this.#disk.syncAll();

    if (life.repeat && match <= 1) {
      const strays = differences[0]!.filter((key) => listings[1]!.get(key) !== found.get(key))
        .filter((key) => !this.#subject.isDerived?.(key));
      assertNoDifference(strays, listings[0]!, found);
      life.note("== the write is repeated");
      await life.repeat(this.#store!);
      await this.#compare();
      return;
    }

    if (match < 0) assertNoDifference(differences[0]!, listings[0]!, found);
    life.note(`== ${match} operations are undone`);
    life.model = models[match]!;
  }
}
