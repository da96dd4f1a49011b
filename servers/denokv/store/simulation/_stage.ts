import { Random } from "../../../../_internal/random.ts";
import { immediate, sleep } from "../../../../_internal/time.ts";
import { Clock as Agenda } from "../../../../raft/simulation/internal.ts";
import { Cables } from "./_cables.ts";
import { Process } from "./process.ts";

/** Promises settle between two immediates, so each event gets one. */
const STEPS_PER_TURN = 256;
const WAIT_MS = 120_000;

/** Simulated time and a simulated network, for any system on `servers/multi_raft`. A seed decides everything. */
export class Stage {
  readonly random: Random;
  readonly cables: Cables;
  /** The process of whoever runs the experiment. Nothing happens to it. */
  readonly observer: Process;
  readonly #agenda = new Agenda();
  readonly #failed = Promise.withResolvers<never>();

  constructor(seed: number) {
    this.random = new Random(seed);
    this.cables = new Cables(this.random);
    this.observer = this.newProcess("observer");
  }

  get nowMs(): number {
    return this.#agenda.now;
  }

  /** Lets time pass until the experiment ends. Rejects if it does, or if a store fails. */
  async run<Result>(experiment: () => Promise<Result>): Promise<Result> {
    let isOver = false;
    const step = () => {
      try {
        if (!isOver && !this.#agenda.step(Infinity)) throw new Error("Nothing is left to happen");
      } catch (error) {
        this.fail(error);
      }
    };
    const turn = () => {
      if (isOver) return ended.resolve();
      for (let i = 0; i < STEPS_PER_TURN; i++) immediate(step);
      immediate(turn);
    };
    const ended = Promise.withResolvers<void>();
    turn();
    try {
      return await Promise.race([experiment(), this.#failed.promise]);
    } finally {
      isOver = true;
      await ended.promise;
    }
  }

  fail(error: unknown): void {
    this.#failed.reject(error);
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(durationMs, { clock: this.observer });
  }

  /** Waits until `problem` returns nothing, and throws with its last answer if that takes too long. */
  async until(problem: () => Promise<string | undefined> | string | undefined): Promise<void> {
    const startMs = this.nowMs;
    for (let found; (found = await problem()) !== undefined;) {
      if (this.nowMs - startMs > WAIT_MS) throw new Error(`After two minutes: ${found}`);
      await this.sleep(20 + (this.nowMs - startMs) / 8);
    }
  }

  newProcess(address: string): Process {
    return new Process(address, this.#agenda, this.random);
  }

  /** Cuts these addresses off from all others but the observer's. */
  partition(addresses: readonly string[]): void {
    this.cables.cut = (from, to) =>
      from !== "observer" && to !== "observer" &&
      addresses.includes(from) !== addresses.includes(to);
  }
}
