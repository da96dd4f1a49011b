/** The program of a {@linkcode ServerThread}. */
import { parentPort, workerData } from "node:worker_threads";
import { Channel } from "../stack/thread/channel.ts";
import { type Descriptor, respond } from "./control.ts";
import { Family } from "./_family.ts";
import type { Launch, ThreadMethods } from "./server_thread.ts";

const launch: Launch = workerData;
const loaded = import(launch.driver).then(({ driver }) => new Family<unknown>(driver, launch));

function answer(
  run: (family: Family<unknown>) => Promise<Descriptor | void>,
): ReturnType<typeof respond> {
  return respond(async () => run(await loaded));
}

const { first } = launch;
const started = answer(async (family) => first && await family.startFirst(first.predecessor));

new Channel(
  parentPort!,
  {
    started: () => started,
    adopt: (parentId, time, sent) => answer((family) => family.adopt(parentId, time, sent)),
    stopForksOf: (parentId) => answer((family) => family.stopForksOf(parentId)),
  } satisfies ThreadMethods,
);

// The package's code cache takes what has been compiled when this module ends.
await started;
