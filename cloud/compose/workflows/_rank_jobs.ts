/** Judges how well a job, with one entry of its matrix, suits a test run. */
import { basename } from "node:path";
import { leniently } from "../../compose_file/compose_error.ts";
import { type KnownImages, referenceOf } from "../images.ts";
import type { CiJob } from "./ci_job.ts";
import { hasOtherPurpose } from "./_commands.ts";
import type { Rank } from "./_rank.ts";

/** The words by which matrices name a service, beside the name of its definition. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  postgres: "postg|pg|psql",
  redis: "valkey",
  broker: "kafka|rabbit|amqp",
  elasticsearch: "opensearch",
  s3: "minio",
};
/** The stores that need no server, or one that we lack. */
const OTHER_STORE = /sqlite|libsql|memory|pglite|mysql|maria|mssql|oracle|mongo|cockroach/i;
const OTHER_SYSTEM = /windows|macos/i;
const SWITCHED_OFF = /^(?:|false|0|no|none|off)$/i;

/** Finds the name of the definition that stands in for a service, if any does. */
export type KindOf = (service: string, image: string) => string | undefined;

export function kindFinder(images: KnownImages, treatAs: Readonly<Record<string, string>>): KindOf {
  return (service, image) => {
    const known = leniently(() =>
      images.find(Object.hasOwn(treatAs, service) ? treatAs[service]! : image)
    );
    return known?.image.client ? undefined : known?.definition.name;
  };
}

/** Returns the kinds of a job's services that can run here. */
export function kindsOf({ services }: CiJob, kindOf: KindOf): string[] {
  return Object.entries(services).flatMap(([name, { image }]) => kindOf(name, image) ?? []);
}

/** Returns a text that is the same for jobs whose services differ at most in versions and settings. */
export function lineUpOf({ services }: CiJob, kindOf: KindOf): string {
  const names = Object.entries(services)
    .map(([name, { image }]) => kindOf(name, image) ?? referenceOf(image).repository);
  return [...new Set(names)].sort().join();
}

/** Prefers tests to benchmarks, and a workflow for pushes to one for releases. */
export function purposeOf(job: CiJob): Rank {
  const own = [job.id, ...job.titles, basename(job.file)].join(" ");
  return [!hasOtherPurpose(own), job.isRoutine];
}

/**
 * Prefers a matrix entry that uses the services.
 *
 * @param values The values of the variables that the tests get.
 */
export function usageOf({ entry }: CiJob, kinds: readonly string[], values: string): Rank {
  const words = kinds.flatMap((kind) => [kind, OTHER_NAMES[kind] ?? kind]);
  const service = new RegExp(`(?<![a-z])(?:${words.join("|")})`, "i");
  const pairs = Object.entries(entry).filter(([, value]) => !SWITCHED_OFF.test(value));
  const chosen = pairs.map(([, value]) => value).join(" ");
  const scoreOf = (text: string) => Number(service.test(text)) - Number(OTHER_STORE.test(text));

  return [
    kinds.length > 0,
    !OTHER_SYSTEM.test(chosen),
    scoreOf(chosen),
    scoreOf(values),
    scoreOf(pairs.map(([name]) => name).join(" ")),
    kinds.length,
  ];
}
