/** MinIO takes each folder in its data folder for a bucket, so people make buckets with `mkdir` or a mount. */
import { mkdirSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { Handler } from "../../../web/server/mod.ts";
import { isBucketFolder } from "./image_settings.ts";
import type { OpenS3 } from "./_settings.ts";

/** The folder may be missing, read-only, or belong to Docker's root. None of that concerns a client. */
function ifPossible<Result>(step: () => Result): Result | undefined {
  try {
    return step();
  } catch {
    return undefined;
  }
}

/** Creates a bucket for each folder that appears. */
export class FolderBuckets {
  readonly #s3: OpenS3;
  readonly #path: string;
  readonly #isLasting: boolean;
  /** The creation for each folder that has been seen. A bucket that is then deleted stays so. */
  readonly #creations = new Map<string, Promise<unknown>>();

  /** @param isLasting Whether the store outlasts the server, so that a bucket's folder must go with it. */
  constructor(s3: OpenS3, path: string, isLasting: boolean) {
    this.#s3 = s3;
    this.#path = path;
    this.#isLasting = isLasting;
    // As in the image, `mkdir /data/NAME` then needs no -p.
    if (isLasting) ifPossible(() => mkdirSync(path, { recursive: true }));
  }

  /** Creates the buckets of the folders that are new. */
  async update(): Promise<void> {
    const { store, handler } = this.#s3;
    const entries = ifPossible(() => readdirSync(this.#path, { withFileTypes: true })) ?? [];
    for (const { name } of entries.filter((entry) => entry.isDirectory())) {
      if (this.#creations.has(name) || !isBucketFolder(name)) continue;
      const creation = store.findBucket(name) ?? handler.asOwner(`/${name}`, { method: "PUT" });
      this.#creations.set(name, Promise.resolve(creation));
    }
    await Promise.all(this.#creations.values());
  }

  /** Returns a handler that looks for new folders, unless a request's bucket is there. */
  around(next: Handler): Handler {
    const { store } = this.#s3;
    return async (request, info) => {
      const name = /^\w+:\/\/[^/]*\/(?<name>[^/?]*)/.exec(request.url)?.groups?.["name"] ?? "";
      if (store.findBucket(name) === undefined) await this.update();
      else if (request.method === "DELETE" && !this.#creations.has(name)) await this.update();

      const response = await next(request, info);
      if (request.method === "DELETE" && store.findBucket(name) === undefined) this.#remove(name);
      return response;
    };
  }

  /** Removes a deleted bucket's folder if it is empty. Its files would be the user's. */
  #remove(name: string): void {
    if (!this.#isLasting || !this.#creations.has(name)) return;
    ifPossible(() => {
      rmdirSync(join(this.#path, name));
      this.#creations.delete(name);
    });
  }
}
