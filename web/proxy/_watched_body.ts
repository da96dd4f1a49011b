import type { BodySource, Field } from "../http_client/internal.ts";

/** Hears of a body as it is read. */
export interface BodyWatcher {
  data?(chunk: Uint8Array): void;
  /** Called once, with the error where the body failed. */
  end(isComplete: boolean, error?: unknown): void;
}

/** A body that passes by a watcher. */
export class WatchedBody implements BodySource {
  readonly #source: BodySource;
  #watcher: BodyWatcher | undefined;

  constructor(source: BodySource, watcher: BodyWatcher) {
    this.#source = source;
    this.#watcher = watcher;
  }

  get trailers(): readonly Field[] {
    return this.#source.trailers;
  }

  async read(mayLend = false): Promise<Uint8Array | null> {
    try {
      // A watcher of the data may keep it.
      const chunk = await this.#source.read(mayLend && this.#watcher?.data === undefined);
      if (chunk === null) this.#end(true);
      else this.#watcher?.data?.(chunk);
      return chunk;
    } catch (error) {
      this.#end(false, error);
      throw error;
    }
  }

  cancel(): void {
    this.#end(false);
    this.#source.cancel();
  }

  #end(isComplete: boolean, error?: unknown): void {
    this.#watcher?.end(isComplete, error);
    this.#watcher = undefined;
  }
}
