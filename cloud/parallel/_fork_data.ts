import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import type { RedisPlace } from "./_redis_keys.ts";
import type { WorkerForks } from "./worker_forks.ts";

/** URLs, so that a run without a clean-up loads no client. */
const POSTGRES_LOGIN = new URL("./_postgres_login.ts", import.meta.url);
const REDIS_KEYS = new URL("./_redis_keys.ts", import.meta.url);

/** Returns the port of a container's server, unless that has ended. */
function mainPortOf(container: HostedContainer): number | undefined {
  const { targets, mainPort } = container.spec.server!;
  return container.state === "running" ? container.findPort(targets[mainPort]!) : undefined;
}

/** Shows a program that comes after the tests what those have left in their forks. */
export class ForkData {
  readonly #forks: WorkerForks;
  readonly #gathered = new WeakSet<HostedContainer>();
  readonly #gatherings = new WeakMap<HostedContainer, Promise<boolean>>();

  constructor(forks: WorkerForks) {
    this.#forks = forks;
  }

  /** Brings the keys of an original Redis up to date with its forks, and tells whether it has all of them. */
  gatherKeys(original: HostedContainer): Promise<boolean> {
    const forks = this.#forks.listUsed(original).filter((fork) => !this.#gathered.has(fork));
    for (const fork of forks) this.#gathered.add(fork);

    const earlier = this.#gatherings.get(original) ?? Promise.resolve(true);
    if (forks.length === 0) return earlier;
    const gathering = earlier.then(async (isWhole) => await gather(original, forks) && isWhole);
    this.#gatherings.set(original, gathering);
    return gathering;
  }

  /** Opens a session on each fork of a PostgreSQL. One that is gone or refuses it is `undefined`. */
  async connect(
    original: HostedContainer,
    startup: ReadonlyMap<string, string>,
  ): Promise<(ByteStream | undefined)[]> {
    const { logIn }: typeof import("./_postgres_login.ts") = await import(POSTGRES_LOGIN.href);
    const { settings } = original.spec.server!;
    const ports = this.#forks.listUsed(original).map(mainPortOf);
    return await Promise.all(
      ports.map((port) => port ? logIn(port, settings, startup) : undefined),
    );
  }
}

async function gather(
  original: HostedContainer,
  forks: readonly HostedContainer[],
): Promise<boolean> {
  const password = original.spec.server!.settings["password"] as string | undefined;
  const places = [original, ...forks].map((container) => ({
    port: mainPortOf(container),
    password,
  }));
  if (places.some(({ port }) => port === undefined)) return false;

  const { gatherKeys }: typeof import("./_redis_keys.ts") = await import(REDIS_KEYS.href);
  const [target, ...sources] = places as RedisPlace[];
  // The run then fails for the program that has needed the keys, and names the remedy.
  return await gatherKeys(target!, sources).then(() => true, () => false);
}
