/** Packs a repository in a thread, which can be ended at any time. */
import type { PackRequest } from "./_housekeeper.ts";
import { packRepository } from "./_pack_repository.ts";

const thread = self as unknown as Pick<Worker, "onmessage" | "postMessage">;

thread.onmessage = ({ data: { gitDirectory, expiry } }: MessageEvent<PackRequest>) => {
  thread.postMessage(packRepository(gitDirectory, expiry));
};
// The first message says that the thread has started.
thread.postMessage(null);
