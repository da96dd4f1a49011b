import { deadline, systemClock, type Timer } from "../../../_internal/time.ts";
import type { Replication } from "../log/replication.ts";
import { failureOf } from "./_handlers.ts";
import type { BrokerAddress } from "./address.ts";
import { check, type ErrorName, KafkaError, refusal } from "./protocol/kafka_error.ts";

/** Runs a procedure on the leader of a log. `unavailable` is the error if that cannot be reached. */
export type Procedure<Input, Output> = (
  log: string,
  input: Input,
  unavailable: ErrorName,
) => Promise<Output>;

const POLL_MS = 1000;
const CALL_TIMEOUT_MS = 10_000;
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes));

/** The other brokers of a cluster: which are up, where their clients connect, and calls in JSON. */
export class Peers {
  /** The addresses of those that answered when they were last asked. */
  readonly addresses = new Map<number, BrokerAddress>();
  /** Resolves when each has been asked once. */
  readonly ready: Promise<unknown>;
  /** Exchanges addresses with each. */
  readonly poll: () => Promise<unknown>;
  readonly #replication: Replication;
  readonly #timer: Timer | undefined;
  readonly #signal: AbortSignal;

  constructor(replication: Replication, own: () => Partial<BrokerAddress>, signal: AbortSignal) {
    this.#replication = replication;
    this.#signal = signal;
    const others = replication.members.filter((id) => id !== replication.self);
    const note = (id: number, address: Partial<BrokerAddress>) => {
      if (address.hostname && address.port) this.addresses.set(id, address as BrokerAddress);
      else this.addresses.delete(id);
    };
    replication.handle("kafka.address", (request, from) => {
      note(from, decode(request));
      return Promise.resolve(encode(own()));
    });
    this.poll = () =>
      Promise.all(others.map(async (id) => {
        const answer = replication.call(id, "kafka.address", encode(own())).then(
          decode,
          () => ({}),
        );
        note(id, await deadline(answer, 3 * POLL_MS, () => ({})));
      }));
    this.ready = this.poll();
    if (others.length > 0) this.#timer = systemClock.every(POLL_MS, this.poll).unref();
    signal.addEventListener("abort", () => this.#timer?.cancel());
  }

  /** Offers a function to the other brokers, and returns the means to call it on any. */
  define<Input, Output>(
    service: string,
    run: (input: Input) => Promise<Output>,
  ): Procedure<Input, Output> {
    const replication = this.#replication;
    const answer = (input: Input) => run(input).then((output) => ({ error: 0, output }), failureOf);
    replication.handle(service, async (request) => encode(await answer(decode(request))));
    return async (log, input, unavailable) => {
      const leader = replication.leader(log);
      if (leader === replication.self) return await run(input);
      const call = leader === undefined
        ? undefined
        : replication.call(leader, service, encode(input)).then(decode, () => undefined);
      const result = call && await deadline(call, CALL_TIMEOUT_MS, () => undefined);
      if (result === undefined) throw refusal(unavailable);
      try {
        check("", result);
      } catch (error) {
        throw new KafkaError((error as KafkaError).code, result.message);
      }
      return result.output;
    };
  }

  /** Waits until some logs have leaders, or a time has passed. */
  async awaitLeaders(logs: readonly string[], timeoutMs: number): Promise<void> {
    let led = 0;
    const isDone = () => {
      while (led < logs.length && this.#replication.leader(logs[led]!) !== undefined) led++;
      return led === logs.length || this.#signal.aborted;
    };
    if (isDone()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = () => isDone() && resolve();
    const stop = this.#replication.onLeader(wake);
    this.#signal.addEventListener("abort", wake);
    await deadline(promise, timeoutMs, () => {});
    this.#signal.removeEventListener("abort", wake);
    stop();
  }
}
