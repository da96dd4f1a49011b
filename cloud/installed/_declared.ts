/** The server that a project declares, by an image or by a setting. */
import { splitImageName } from "../../servers/common/image_name.ts";
import { findVersion, REDIS_VERSIONS } from "../../servers/common/versions.ts";

export type Product = "PostgreSQL" | "Redis" | "Valkey";

/** The server that an installed program has to be. A missing member means any. */
export interface Declared {
  readonly product?: Product;
  readonly major?: number;
  /** Only for Redis and Valkey, whose minor versions add commands. */
  readonly minor?: number;
  /** In place of `minor`: the newest one that we know, which a bare major version means at least. */
  readonly leastMinor?: number;
}

/** The tags of these begin with the version of something else than the server. */
const OTHER_VERSION = /(?:^|\/)(?:redislabs\/re(?:json|dismod)|timescale\/[^/]+|ankane\/pgvector)$/;

/** Those of Redis, with the last one before ours. */
const KNOWN_VERSIONS = ["6.2.0", ...REDIS_VERSIONS];

function versionOfImage(image: string): string | undefined {
  const { path, tag = "" } = splitImageName(image);
  const [, afterPg] = /(?:^|-)pg(\d+)/.exec(tag) ?? [];
  const [, first] = OTHER_VERSION.test(path)
    ? []
    : /^(?:v|rs-)?(\d{1,2}(?:\.\d+)?)(?!\d)/.exec(tag) ?? [];
  return afterPg ?? first;
}

function productOf(kind: string, image: string | undefined): Product | undefined {
  if (kind === "postgres") return "PostgreSQL";
  if (image === undefined) return undefined;
  return splitImageName(image).path.includes("valkey") ? "Valkey" : "Redis";
}

/** @param version The setting, which overrides the image's tag. */
export function readDeclared(kind: string, image: string | undefined, version: unknown): Declared {
  const product = productOf(kind, image);
  const [major, minor] = String(version ?? versionOfImage(image ?? "") ?? "").split(".").map((
    part,
  ) => parseInt(part));
  const declared = { ...product && { product }, ...major && { major } };
  if (kind === "postgres") return declared;
  if (minor !== undefined) return { ...declared, minor };

  const newest = product === "Valkey" ? undefined : findVersion(KNOWN_VERSIONS, major);
  return { ...declared, ...newest && { leastMinor: Number(newest.split(".")[1]) } };
}
