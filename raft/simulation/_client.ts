/** A client of a simulated group. It tries again only what certainly had no effect. */
import type { SimulatedCluster } from "./_cluster.ts";
import type { SimulatedMember } from "./_member.ts";
import { type Command, encodeCommand } from "./register_machine.ts";
import type { Operation } from "./linearizability.ts";

const TIMEOUT_MS = 1000;

/** The keys that clients share. */
export const KEYS: readonly string[] = ["a", "b", "c"];

export class SimulatedClient {
  readonly #cluster: SimulatedCluster;
  readonly #pauseMs: number;
  /** Whoever gave the last answer, or might know better. */
  #target: SimulatedMember | undefined;
  #left: number;
  /** The operation that is waited for; answers to earlier ones come too late. */
  #current: Operation<Command, string> | undefined;

  constructor(cluster: SimulatedCluster, operations: number, pauseMs: number) {
    this.#cluster = cluster;
    this.#left = operations;
    this.#pauseMs = pauseMs;
  }

  get isDone(): boolean {
    return this.#left === 0 && this.#current === undefined;
  }

  next(): void {
    if (this.#left === 0) return;
    this.#left--;
    this.#start(this.#chooseCommand());
  }

  /** Asks a certain member, beside the usual operations. */
  ask(target: SimulatedMember, input: Command): void {
    this.#target = target;
    this.#start(input);
  }

  #start(input: Command): void {
    const { clock, history } = this.#cluster;
    const operation: Operation<Command, string> = {
      client: this.#cluster.nextClientNumber(this),
      input,
      call: clock.now,
      output: undefined,
      return: Infinity,
    };
    this.#current = operation;
    history.push(operation);
    this.#try(operation);
    clock.after(TIMEOUT_MS, () => {
      if (this.#current !== operation) return;
      // A read without an answer says nothing; a write may still take effect.
      if (operation.input.kind === "get") history.splice(history.lastIndexOf(operation), 1);
      this.#cluster.forgetClientNumber(this);
      this.#target = undefined;
      this.#finish();
    });
  }

  #chooseCommand(): Command {
    const { random, history } = this.#cluster;
    const key = random.pick(KEYS);
    const kind = random.pick(["get", "get", "put", "cas"] as const);
    const value = String(history.length);
    if (kind === "get") return { kind, key };
    if (kind === "put") return { kind, key, value };
    const last = history.findLast(({ input }) => input.kind === "put" && input.key === key)?.input;
    return { kind, key, expected: last?.kind === "put" ? last.value : "", value };
  }

  #finish(): void {
    this.#current = undefined;
    const { clock, random } = this.#cluster;
    clock.after(random.between(0, 2 * this.#pauseMs), () => this.next());
  }

  #answer(operation: Operation<Command, string>, from: SimulatedMember, output: string): void {
    const { clock, random } = this.#cluster;
    clock.after(random.between(0.2, 2), () => {
      if (this.#current !== operation) return;
      operation.output = output;
      operation.return = clock.now;
      this.#target = from;
      this.#finish();
    });
  }

  #tryElsewhere(operation: Operation<Command, string>): void {
    this.#target = undefined;
    this.#cluster.clock.after(this.#cluster.random.between(5, 30), () => {
      if (this.#current === operation) this.#try(operation);
    });
  }

  #try(operation: Operation<Command, string>): void {
    const { random, members } = this.#cluster;
    const target = this.#target ?? random.pick(members);
    if (target.replica === undefined) return this.#tryElsewhere(operation);
    target.later(random.between(0.2, 2), () => {
      const { replica } = target;
      if (replica === undefined || this.#current !== operation) return;
      const { input } = operation;
      if (input.kind === "get") {
        replica.read((error) => {
          if (error !== undefined) this.#tryElsewhere(operation);
          else this.#answer(operation, target, target.machine.values[input.key] ?? "");
        });
      } else {
        replica.propose({ type: "EntryNormal", data: encodeCommand(input) }, (error, position) => {
          if (error !== undefined) return this.#tryElsewhere(operation);
          replica.await(position!, (error, outcome) => {
            if (error === undefined) this.#answer(operation, target, outcome!.result);
            else if (error.code === "proposal_dropped") this.#tryElsewhere(operation);
          });
        });
      }
      // What comes in one turn of the event loop is done together.
      target.later(random.pick([0, 1]), () => replica.flush());
    });
  }
}
