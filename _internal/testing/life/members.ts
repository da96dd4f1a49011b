import { sleep, systemClock } from "../../time.ts";

const PATIENCE_MS = 120_000;
const PAUSE_MS = 10;

interface Member {
  /** Rejects if the member has stopped by itself. */
  finished?: Promise<unknown>;
  close(): Promise<unknown>;
}

/** The members of a cluster in this process, numbered from 0. */
export class Members<Running extends Member> implements AsyncDisposable {
  readonly running: Map<number, Running> = new Map();
  readonly #launch: (index: number) => Promise<Running>;
  readonly #failed = Promise.withResolvers<never>();

  private constructor(launch: (index: number) => Promise<Running>) {
    this.#launch = launch;
    this.#failed.promise.catch(() => {});
  }

  /** Starts all members at once, and then runs `prepare`. After a failure, none is left running. */
  static async open<Running extends Member>(
    count: number,
    launch: (index: number) => Promise<Running>,
    prepare?: (members: Members<Running>) => unknown,
  ): Promise<Members<Running>> {
    const members = new Members(launch);
    const starts = Array.from({ length: count }, (_, index) => members.start(index));
    try {
      await Promise.allSettled(starts);
      await Promise.all(starts);
      await prepare?.(members);
      return members;
    } catch (error) {
      await members[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The running members, beginning with the one that started last. */
  get all(): Running[] {
    return [...this.running.values()].reverse();
  }

  async start(index: number): Promise<void> {
    const member = await this.#launch(index);
    this.running.set(index, member);
    member.finished?.catch(this.#failed.reject);
  }

  async stop(index: number): Promise<void> {
    const member = this.running.get(index)!;
    this.running.delete(index);
    await member.close();
  }

  /** Runs something on the member that started last. It rejects at once if any member fails. */
  run<Result>(work: (member: Running) => Result | Promise<Result>): Promise<Result> {
    return Promise.race([this.#failed.promise, work(this.all[0]!)]);
  }

  /** Like `run()`, but repeats the work until it succeeds, since leaders move on a busy machine. */
  async retry<Result>(work: (member: Running) => Result | Promise<Result>): Promise<Result> {
    const endMs = systemClock.monotonic() + PATIENCE_MS;
    for (;;) {
      try {
        return await this.run(work);
      } catch (error) {
        if (error instanceof TypeError || systemClock.monotonic() > endMs) throw error;
      }

      await sleep(PAUSE_MS);
      await this.run(() => {});
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const stops = [...this.running.keys()].map((index) => this.stop(index));
    await Promise.allSettled(stops);
    await Promise.all(stops);
  }
}
