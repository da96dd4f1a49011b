/** Turns the service's settings into a handler's options and its first buckets. */
import {
  ANONYMOUS_LEVELS,
  encode,
  type ObjectStore,
  parseXml,
  type S3Handler,
  withAnonymousLevel,
} from "../../../servers/s3/internal.ts";
import type { S3Options } from "../../../servers/s3/mod.ts";
import { DEFAULT_KEY, type S3Settings } from "./definition.ts";

/** A store with its API. */
export interface OpenS3 {
  readonly store: ObjectStore;
  readonly handler: S3Handler;
}

/**
 * @param password That of the stack, which overrides the settings.
 * @throws {TypeError} If the settings contradict each other.
 */
export function optionsOf(settings: S3Settings, password?: string): S3Options {
  const { accessKey, secretKey, anyCredentials, region, flavor, existingBucket } = settings;
  if (anyCredentials && secretKey !== undefined) {
    throw new TypeError('Cannot start S3: give "secretKey" or "anyCredentials", not both');
  }

  password ??= anyCredentials ? undefined : secretKey ?? DEFAULT_KEY;
  return {
    ...password !== undefined && { password },
    accessKey,
    region,
    flavor,
    existingBucket,
    hostnames: [settings.hostnames ?? []].flat(),
    domains: [settings.domains ?? []].flat(),
    allowedOrigins: [settings.allowedOrigins ?? []].flat(),
  };
}

/** Returns the message of a response that has failed, and nothing for one that has not. */
export async function problemOf(response: Response): Promise<string | undefined> {
  const text = await response.text();
  return response.ok ? undefined : parseXml(text, "Error").textOf("Message");
}

/** Creates the buckets of the settings that are missing. */
export async function createBuckets(
  { store, handler }: OpenS3,
  { buckets }: S3Settings,
): Promise<void> {
  for (const entry of [buckets ?? []].flat()) {
    const [name = "", level = "none"] = entry.split(/:(.*)/);
    const failure = (reason: string) => new Error(`Cannot create the bucket "${entry}": ${reason}`);
    if (!ANONYMOUS_LEVELS.includes(level)) {
      throw failure(`"${level}" is not download, upload or public`);
    }
    if (store.findBucket(name) !== undefined) continue;

    const problem = await problemOf(await handler.asOwner(`/${encode(name)}`, { method: "PUT" }));
    if (problem !== undefined) throw failure(problem);
    const policy = withAnonymousLevel(undefined, name, "", level);
    if (policy !== undefined) await store.updateBucket(name, { policy });
  }
}
