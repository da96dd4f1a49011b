/** Packs a repository in a thread, which can be ended at any time. */
import type { PackRequest } from "./_housekeeper.ts";
import { packRepository } from "./_pack_repository.ts";

const thread = self as unknown as Pick<Worker, "onmessage" | "postMessage">;

thread.onmessage = ({ data }: MessageEvent<PackRequest>) => {
  packRepository(data);
  thread.postMessage("packed");
};
thread.postMessage("started");
