/** The list of all services, without their code. `cloud/stack/definition.ts` says how one joins it. */
import { didYouMean } from "../../_internal/did_you_mean.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import { BROKER } from "./broker/definition.ts";
import { CONSOLE } from "./console/definition.ts";
import { CONTAINERS } from "./containers/definition.ts";
import { CRAWL } from "./crawl/definition.ts";
import { DENOKV } from "./denokv/definition.ts";
import { ELASTICSEARCH } from "./elasticsearch/definition.ts";
import { ETCD } from "./etcd/definition.ts";
import { FILES } from "./files/definition.ts";
import { GIT } from "./git/definition.ts";
import { GRPC } from "./grpc/definition.ts";
import { KV } from "./kv/definition.ts";
import { LIMITER } from "./limiter/definition.ts";
import { LOKI } from "./loki/definition.ts";
import { MAIL } from "./mail/definition.ts";
import { PLATFORM } from "./platform/definition.ts";
import { PLAYGROUND } from "./playground/definition.ts";
import { POSTGRES } from "./postgres/definition.ts";
import { PROMETHEUS } from "./prometheus/definition.ts";
import { PROXY } from "./proxy/definition.ts";
import { REDIS } from "./redis/definition.ts";
import { S3 } from "./s3/definition.ts";
import { SQLITE } from "./sqlite/definition.ts";

// Named here, since `testing/redis` and `testing/postgres` would download all that these lead to.
const REDIS_IN_STACK: ServiceDefinition = {
  ...REDIS,
  module: () => new URL("./redis/service.ts", import.meta.url),
  compose: () => new URL("./redis/compose.ts", import.meta.url),
};
const POSTGRES_IN_STACK: ServiceDefinition = {
  ...POSTGRES,
  module: () => new URL("./postgres/service.ts", import.meta.url),
  compose: () => new URL("./postgres/compose.ts", import.meta.url),
};

/**
 * In the order in which they start: the console comes last, so that it shows the others running. In the
 * npm package these are copies, so compare them only with each other.
 */
export const CATALOG: readonly ServiceDefinition[] = [
  FILES,
  REDIS_IN_STACK,
  KV,
  SQLITE,
  POSTGRES_IN_STACK,
  GIT,
  PROXY,
  GRPC,
  ETCD,
  DENOKV,
  PROMETHEUS,
  LOKI,
  ELASTICSEARCH,
  BROKER,
  MAIL,
  S3,
  CONTAINERS,
  PLATFORM,
  LIMITER,
  CRAWL,
  PLAYGROUND,
  CONSOLE,
];

/** Returns a service's name, followed by all other words that stand for it. */
export function wordsOf({ name, aliases = [] }: ServiceDefinition): string[] {
  return [name, ...aliases];
}

/** Returns the service that a word stands for. */
export function findService(word: string): ServiceDefinition | undefined {
  return CATALOG.find((definition) => wordsOf(definition).includes(word));
}

/** Returns the service that has this name in the data folder, in archives and in JSON. */
export function findServiceById(wanted: string): ServiceDefinition | undefined {
  return CATALOG.find(({ name, id = name }) => id === wanted);
}

/**
 * Returns the service that a user has named.
 *
 * @param among The services that a suggestion may name.
 * @throws {TypeError} If there is none.
 */
export function serviceNamed(word: string, among = CATALOG): ServiceDefinition {
  const definition = findService(word);
  if (definition !== undefined) return definition;
  const hint = didYouMean(word, among.flatMap(wordsOf)) ||
    ` The services are ${among.flatMap(wordsOf).join(", ")}.`;
  throw new TypeError(`Unknown service ${JSON.stringify(word)}.${hint}`);
}
