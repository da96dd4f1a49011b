/** A client of a simulated group. It tries again only what certainly had no effect. */
import type { SimulatedCluster } from "./_cluster.ts";
import type { SimulatedMember } from "./_member.ts";
import type { Request } from "./_workload.ts";
import type { Operation } from "./linearizability.ts";

const TIMEOUT_MS = 1000;

/** An operation on its way. */
interface Pending {
  request: Request;
  operation: Operation<unknown, unknown>;
}

export class SimulatedClient {
  readonly #cluster: SimulatedCluster;
  readonly #pauseMs: number;
  /** Whoever gave the last answer, or might know better. */
  #target: SimulatedMember | undefined;
  #left: number;
  /** The operation that is waited for; answers to earlier ones come too late. */
  #current: Pending | undefined;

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
    this.#start(this.#cluster.workload.nextRequest());
  }

  /** Asks a certain member, beside the usual operations. */
  ask(target: SimulatedMember, request: Request): void {
    this.#target = target;
    this.#start(request);
  }

  #start(request: Request): void {
    const { clock, history } = this.#cluster;
    const operation: Operation<unknown, unknown> = {
      client: this.#cluster.nextClientNumber(this),
      input: request.input,
      call: clock.now,
      output: undefined,
      return: Infinity,
    };
    const pending = this.#current = { request, operation };
    history.push(operation);
    this.#try(pending);
    clock.after(TIMEOUT_MS, () => {
      if (this.#current !== pending) return;
      // A read without an answer says nothing; a write may still take effect.
      if ("read" in request) history.splice(history.lastIndexOf(operation), 1);
      this.#cluster.forgetClientNumber(this);
      this.#target = undefined;
      this.#finish();
    });
  }

  #finish(): void {
    this.#current = undefined;
    const { clock, random } = this.#cluster;
    clock.after(random.between(0, 2 * this.#pauseMs), () => this.next());
  }

  #answer(pending: Pending, from: SimulatedMember, output: unknown): void {
    const { clock, random } = this.#cluster;
    clock.after(random.between(0.2, 2), () => {
      if (this.#current !== pending) return;
      pending.operation.output = output;
      pending.operation.return = clock.now;
      this.#target = from;
      this.#finish();
    });
  }

  #tryElsewhere(pending: Pending): void {
    this.#target = undefined;
    this.#cluster.clock.after(this.#cluster.random.between(5, 30), () => {
      if (this.#current === pending) this.#try(pending);
    });
  }

  #try(pending: Pending): void {
    const { random, members } = this.#cluster;
    const target = this.#target ?? random.pick(members);
    if (target.replica === undefined) return this.#tryElsewhere(pending);
    target.later(random.between(0.2, 2), () => {
      const { replica } = target;
      if (replica === undefined || this.#current !== pending) return;
      const { request } = pending;
      if ("read" in request) {
        replica.read((error) => {
          if (error !== undefined) this.#tryElsewhere(pending);
          else this.#answer(pending, target, request.read(target.machine));
        });
      } else {
        replica.propose({ type: "EntryNormal", data: request.command }, (error, position) => {
          if (error !== undefined) return this.#tryElsewhere(pending);
          replica.await(position!, (error, outcome) => {
            if (error === undefined) this.#answer(pending, target, outcome!.result);
            else if (error.code === "proposal_dropped") this.#tryElsewhere(pending);
          });
        });
      }
      // What comes in one turn of the event loop is done together.
      target.later(random.pick([0, 1]), () => replica.flush());
    });
  }
}
