/** The runner's side of `globalSetup({ parallel })`. */
import { Worker } from "node:worker_threads";
import { threadUrl } from "../../_internal/thread_url.ts";
import type { ContainerSpec } from "../host/container_spec.ts";
import { type ParallelOptions, ParallelRun } from "../parallel/parallel_run.ts";
import { currentRun } from "../parallel/preload/current_run.ts";
import { RunFolder, type RunSettings } from "../parallel/preload/run_folder.ts";
import { keepOrder } from "../parallel/preload/vitest_order.ts";
import type { Settings } from "../stack/definition.ts";
import { resolveSettings } from "../stack/resolve_settings.ts";
import { Channel } from "../stack/thread/channel.ts";
import { unwrap } from "../drivers/control.ts";
import type { HostThread, PortableWanted, RunnerThread } from "./_host_thread.ts";
import { hadKnownCause } from "./_refusal_log.ts";
import type { SharedServices } from "./_shared_host.ts";
import type { Wanted } from "./_wanted.ts";

const { process } = globalThis;

const HOST_THREAD = new URL("./_host_thread.ts", import.meta.url);
/** Vitest's VM pools replace a worker only when it is too large. */
const TINY_MEMORY_LIMIT = "1KB";

interface VitestConfig {
  poolOptions?: Record<string, object | undefined>;
}

/** The first argument of a global set-up, in Vitest or in Jest. */
interface RunnerArgument {
  config?: VitestConfig;
  vitest?: { config: VitestConfig };
}

/** Returns the parallel run of this process. It begins one if need be, which ends with the process. */
export function joinRun(options: ParallelOptions): RunSettings {
  const current = currentRun();
  if (options.reuseWorkers) current?.reuseWorkers?.(options.fresh);
  if (current?.settings !== undefined) return current.settings;

  const run = new ParallelRun(options);
  run.preload.loadHere();
  // After a listener of Vitest 3, no other one runs.
  process.prependOnceListener("exit", (code) => {
    const ending = { hasFailed: code !== 0, hasKnownCause: hadKnownCause(), isGlobalSetup: true };
    for (const line of run.summarize(ending)) console.error(line);
    process.exitCode ||= run.exitCodeAfter(code);
    run[Symbol.dispose]();
  });
  return run.settings;
}

/** Vitest has read its options by now, but starts no worker before the set-up ends. Jest's are frozen. */
export function liftConfiguration(
  runner: unknown,
  { folder, workers, isolate }: RunSettings,
): void {
  const { config, vitest } = runner as RunnerArgument | undefined ?? {};
  const isolation = isolate === "file" && { isolate: true, vmMemoryLimit: TINY_MEMORY_LIMIT };

  for (const target of [config, vitest?.config]) {
    if (target === undefined) continue;
    Object.assign(target, { fileParallelism: true, maxWorkers: workers, minWorkers: 1 }, isolation);

    const { poolOptions } = target;
    if (poolOptions === undefined) continue;
    const forks = { singleFork: false, maxForks: workers, minForks: 1, ...isolation };
    const threads = { singleThread: false, maxThreads: workers, minThreads: 1, ...isolation };
    poolOptions["forks"] = { ...poolOptions["forks"], ...forks };
    poolOptions["threads"] = { ...poolOptions["threads"], ...threads };
    for (const pool of isolation ? ["vmForks", "vmThreads"] : []) {
      poolOptions[pool] = { ...poolOptions[pool], memoryLimit: TINY_MEMORY_LIMIT };
    }
  }
  keepOrder(runner, { files: new RunFolder(folder), isolate });
}

function portable({ key, definition, options, server, installation }: Wanted): PortableWanted {
  const entries = Object.entries(resolveSettings(definition, options as Settings));
  return {
    key,
    installation,
    kind: definition.name,
    options: Object.fromEntries(entries.filter(([, value]) => typeof value !== "function")),
    functions: entries.filter(([, value]) => typeof value === "function").map(([name]) => name),
    server: server && { ...server, place: server.place() },
  };
}

/** Starts services as `startShared()` does, with their host on a thread of its own. */
export async function startOnThread(
  wanted: readonly Wanted[],
  others: readonly ContainerSpec[] = [],
  parallel: RunSettings,
): Promise<Omit<SharedServices, "env">> {
  let thrown: { error: unknown } | undefined;
  const worker = new Worker(threadUrl(HOST_THREAD), { execArgv: [] });
  const host = new Channel<HostThread>(
    worker,
    {
      async callOption(key, name, url) {
        const options = wanted.find((service) => service.key === key)!.options as Settings;
        try {
          await (options[name] as (url: string) => unknown)(url);
        } catch (error) {
          thrown = { error };
          throw error;
        }
      },
    } satisfies RunnerThread,
  );
  worker.on("error", (error: Error) => host.close(error));

  /** The thread keeps the process alive only while it has work of ours. */
  const waitFor = async <Result>(call: Promise<Result>): Promise<Result> => {
    worker.ref();
    return await call.finally(() => worker.unref());
  };

  const response = await waitFor(host.call("start", wanted.map(portable), others, parallel));
  if (response.servers === undefined) {
    await worker.terminate();
    if (thrown !== undefined) throw thrown.error;
    unwrap(response);
  }
  return {
    servers: response.servers!,
    restart: ({ key }) => waitFor(host.call("restart", key)),
    stop: () => waitFor(host.call("stop").then(() => worker.terminate()).then(() => {})),
  };
}
