import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { isAlive } from "./preload/is_alive.ts";
import { Requests } from "./preload/requests.ts";
import { LATER_RUNNER, type RunFolder, type Use } from "./preload/run_folder.ts";
import { nameOf } from "./worker_forks.ts";
import { runnerOf } from "./_workers.ts";

/** A connection to an original from outside of the workers. */
export interface Reader extends Disposable {
  /** Takes the next bytes that the client has sent, and returns the uses of their requests. */
  take(bytes: Uint8Array): Use[];
  /** Records that the client may have got another result than in a serial run. */
  doubt(): void;
}

interface Original {
  /** The runners whose workers have written to their forks. */
  readonly writers: Set<string>;
  /** The runners whose workers have used forks, each with the changes to the original recorded since. */
  readonly changes: Map<string, Set<string>>;
  /** The clients that wait for messages, or may, by the functions that name them. */
  readonly consumers: Map<() => string, Use>;
  /** The latest use that has been recorded of each client. */
  readonly uses: Map<string, Use>;
}

/** Records who uses an original that lacks what the workers have written to their forks, and who changes it. */
export class OriginalReaders {
  readonly #folder: RunFolder;
  readonly #originals = new WeakMap<HostedContainer, Original>();

  constructor(folder: RunFolder) {
    this.#folder = folder;
  }

  /** Tells whether a write of this worker, or of another one of its runner, is known. */
  isWritten(container: HostedContainer, worker: string): boolean {
    return this.#originalOf(container).writers.has(runnerOf(worker));
  }

  /** Tells whether any worker has written to a fork. */
  isBehind(container: HostedContainer): boolean {
    return this.#originalOf(container).writers.size > 0;
  }

  /** Tells whether a runner that has ended had written to its forks. A later one's forks lack that too. */
  hasEarlierWriter(container: HostedContainer): boolean {
    return ![...this.#originalOf(container).writers].every(isAlive);
  }

  noteWrite(container: HostedContainer, worker: string): void {
    if (this.isWritten(container, worker)) return;
    const { writers, consumers } = this.#originalOf(container);
    writers.add(runnerOf(worker));
    for (const [name, use] of consumers) this.#record(container, name(), use);
  }

  /** @param isFollowed Whether the worker itself records a use of data that its fork lacks. */
  noteForkUse(container: HostedContainer, worker: string, isFollowed: boolean): void {
    getOrInsert(this.#originalOf(container).changes, runnerOf(worker), () => new Set());
    if (!isFollowed && this.hasEarlierWriter(container)) {
      this.#record(container, LATER_RUNNER, "read");
    }
  }

  /** A program in the container reaches its server directly, so its requests are unknown. */
  noteExec(container: HostedContainer): void {
    if (this.#originalOf(container).writers.size > 0) {
      this.#record(container, "docker exec", "write");
    }
  }

  /**
   * @param findName Returns the name of the client. It works only while that is connected.
   * @param gathersKeys Whether the original gets the forks' keys before it lists any.
   */
  follow(container: HostedContainer, findName: () => string, gathersKeys = false): Reader {
    const { writers, consumers } = this.#originalOf(container);
    const requests = new Requests();
    let found: string | undefined;
    const name = (): string => found ??= findName();

    const take = (bytes: Uint8Array): Use[] => {
      const uses = requests.take(bytes);
      for (const use of uses) {
        if (use === "list" && gathersKeys) {
          // The forks of tests that are still to come would get those keys too.
          if (writers.size > 0) this.#recordChange(container, name, false);
          continue;
        }
        if (use === "wait" || use === "hidden") consumers.set(name, use);
        if (use === "clean" || use === "write" || use === "hidden") {
          this.#recordChange(container, name, use === "clean");
        }
        if (writers.size > 0 && use !== "encrypt") this.#record(container, name(), use);
      }
      return uses;
    };
    const doubt = (): void => this.#record(container, name(), "read");
    return { take, doubt, [Symbol.dispose]: () => void consumers.delete(name) };
  }

  /** The forks of a container end with it, so its next start owes nothing to them. */
  forget(container: HostedContainer): void {
    this.#originals.delete(container);
  }

  #originalOf(container: HostedContainer): Original {
    const create = (): Original => ({
      writers: new Set(),
      changes: new Map(),
      consumers: new Map(),
      uses: new Map(),
    });
    return getOrInsert(this.#originals, container, create);
  }

  /** Only the later events show whether tests were still running. */
  #recordChange(container: HostedContainer, name: () => string, isCertain: boolean): void {
    for (const [runner, recorded] of this.#originalOf(container).changes) {
      const client = name();
      const key = `${client} ${isCertain}`;
      if (recorded.has(key)) continue;

      recorded.add(key);
      this.#folder.record({
        type: "change",
        service: nameOf(container),
        client,
        runner: Number(runner),
        isCertain,
      });
    }
  }

  #record(container: HostedContainer, client: string, use: Use): void {
    const { uses } = this.#originalOf(container);
    const latest = uses.get(client);
    // A client that has read is named whatever else it does.
    const isNamed = latest !== undefined && latest !== "list" && latest !== "clean";
    if (isNamed || latest === use) return;

    uses.set(client, use);
    this.#folder.record({ type: "original", service: nameOf(container), client, use });
  }
}
