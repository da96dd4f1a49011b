import { Mutex } from "../../_internal/sync/mutex.ts";
import type { Descriptor } from "./control.ts";
import type { Transfer } from "./driver.ts";
import type { State } from "./_instance.ts";
import { ServerThread } from "./server_thread.ts";

/** A thread that runs only forks, of the servers on the thread that has started it. */
export class FurtherThread extends ServerThread {
  /** The servers that have had forks on it. */
  readonly #parentIds = new Set<number>();
  readonly #mutex = new Mutex();
  /** The data of the previous fork. A driver returns the same object while nothing changes. */
  #sent: unknown;

  fork<Data>(
    parentId: number,
    { data, time }: State<Data>,
    transfer: Transfer<Data> | undefined,
  ): Promise<Descriptor> {
    this.#parentIds.add(parentId);
    return this.#mutex.run(async () => {
      const sent = data === this.#sent ? undefined : { packed: await transfer?.pack(data) ?? data };
      this.#sent = undefined;
      const fork = await this.call("adopt", parentId, time, sent);
      this.#sent = data;
      return fork!;
    });
  }

  async stopForksOf(parentId: number): Promise<void> {
    if (!this.#parentIds.delete(parentId)) return;
    await this.#mutex.run(() => this.call("stopForksOf", parentId)).catch((error) => {
      if (!this.hasEnded) throw error;
    });
  }
}
