/**
 * The host of a parallel `globalSetup()`. Connections pass through a host in a parallel run, so it
 * cannot share the runner's thread, which a set-up may block with `execSync()`.
 */
import { parentPort } from "node:worker_threads";
import { messageOf } from "../../_internal/message_of.ts";
import type { TestServer } from "../compose/for_tests.ts";
import type { ContainerSpec } from "../host/container_spec.ts";
import type { RunSettings } from "../parallel/preload/run_folder.ts";
import { Channel } from "../stack/thread/channel.ts";
import type { Response } from "../drivers/control.ts";
import type { Descriptors } from "./shared.ts";
import { type SharedServices, startShared } from "./_shared_host.ts";
import { testableNamed } from "./start.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import type { Wanted } from "./_wanted.ts";

/** A server to start, without what cannot be copied to a thread. */
export interface PortableWanted {
  readonly key: string;
  readonly kind: string;
  readonly options: object;
  /** The options that are functions, which stay in the runner's thread. */
  readonly functions: readonly string[];
  readonly installation: Wanted["installation"];
  readonly server: Omit<TestServer, "place"> & { readonly place: string } | undefined;
}

export interface HostThread {
  start(
    wanted: readonly PortableWanted[],
    others: readonly ContainerSpec[],
    parallel: RunSettings,
  ): Promise<{ servers?: Descriptors } & Pick<Response, "error">>;
  restart(key: string): Promise<boolean>;
  stop(): Promise<void>;
}

export interface RunnerThread {
  callOption(key: string, name: string, url: string): Promise<void>;
}

let wanted: Wanted[] = [];
let services: SharedServices | undefined;

function revive({ key, kind, options, functions, server, installation }: PortableWanted): Wanted {
  const calls = functions.map((
    name,
  ) => [name, (url: string) => runner.call("callOption", key, name, url)]);
  return {
    key,
    installation,
    definition: testableNamed(kind),
    options: { ...options, ...Object.fromEntries(calls) },
    ...server && { server: { ...server, place: () => server.place } },
  };
}

const runner = new Channel<RunnerThread>(
  parentPort!,
  {
    async start(given, others, parallel) {
      wanted = given.map(revive);
      try {
        services = await startShared(wanted, others, parallel);
        return { servers: services.servers };
      } catch (error) {
        const code = error instanceof TestServiceError ? error.code : "failed";
        return { error: { code, message: messageOf(error) } };
      }
    },
    restart: (key) => services!.restart(wanted.find((service) => service.key === key)!),
    stop: () => services!.stop(),
  } satisfies HostThread,
);
