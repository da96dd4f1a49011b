import { checkOptions, checkValue, type CustomRule } from "../../_internal/options.ts";
import { type Descriptor, HOSTNAME, send } from "../drivers/control.ts";
import { readTime } from "./_read_time.ts";
import type { RestartOptions, TestService } from "./test_service.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

/** A thousand years, which keeps every server's time within what it can store. */
const MAX_DURATION_MS = 1_000 * 365 * 86_400_000;
const DURATION: CustomRule = {
  expected: "a number of milliseconds from 0 to a thousand years",
  isRange: true,
  test: (value) => typeof value === "number" && value >= 0 && value <= MAX_DURATION_MS,
};

/** The test's end of a server that runs on another thread, or in another process. */
export class Handle implements TestService {
  readonly url: string;
  readonly hostname: string = HOSTNAME;
  readonly port: number;
  readonly env: Readonly<Record<string, string>>;
  readonly #server: Descriptor;
  readonly #endThread: (() => Promise<unknown>) | undefined;
  #stopped: Promise<void> | undefined;

  constructor(server: Descriptor, endThread?: () => Promise<unknown>) {
    this.url = server.url;
    this.port = server.port;
    this.env = Object.freeze({ ...server.env });
    this.#server = server;
    this.#endThread = endThread;
  }

  static descriptorOf(handle: Handle): Descriptor {
    return handle.#server;
  }

  async fork(...extra: never[]): Promise<TestService> {
    refuseArguments("fork()", extra);
    return new Handle((await send(this.#server, { name: "fork" }))!);
  }

  async reset(): Promise<void> {
    await send(this.#server, { name: "reset" });
  }

  async advanceTime(durationMs: number): Promise<void> {
    checkValue("advanceTime()", "durationMs", durationMs, DURATION);
    await send(this.#server, { name: "advanceTime", durationMs });
  }

  async setTime(time: Date | number | string): Promise<void> {
    await send(this.#server, { name: "setTime", timeMs: readTime(time), isFrozen: false });
  }

  async freezeTime(...given: [time?: Date | number | string]): Promise<void> {
    // An argument that is `undefined` by mistake must not mean the present.
    const timeMs = given.length === 0 ? undefined : readTime(given[0]);
    await send(this.#server, { name: "setTime", timeMs, isFrozen: true });
  }

  async cutConnections(): Promise<void> {
    await send(this.#server, { name: "cutConnections" });
  }

  async setLatency(latencyMs: number): Promise<void> {
    checkValue("setLatency()", "latencyMs", latencyMs, DURATION);
    await send(this.#server, { name: "setLatency", latencyMs });
  }

  async restart(options: RestartOptions = {}): Promise<void> {
    const { whileDown } = checkOptions("restart()", options, { whileDown: "function" });
    await send(this.#server, { name: "goDown" });
    try {
      await whileDown?.();
    } finally {
      await send(this.#server, { name: "comeUp" });
    }
  }

  async refuseWrites(...extra: never[]): Promise<void> {
    refuseArguments("refuseWrites()", extra);
    await send(this.#server, { name: "setReadOnly", isReadOnly: true });
  }

  async allowWrites(): Promise<void> {
    await send(this.#server, { name: "setReadOnly", isReadOnly: false });
  }

  stop(): Promise<void> {
    return this.#stopped ??= this.#stop();
  }

  async #stop(): Promise<void> {
    try {
      await send(this.#server, { name: "stop" });
    } catch (error) {
      if (!(error instanceof TestServiceError && error.code === "stopped")) throw error;
    } finally {
      await this.#endThread?.();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** Refuses arguments that a caller would expect to have an effect. */
function refuseArguments(owner: string, given: readonly unknown[]): void {
  if (given.some((value) => value !== undefined)) {
    throw new TypeError(`Cannot use ${owner}: it takes no arguments`);
  }
}
