/** The variables of PostgreSQL's image, and the images that are built on it. */
import type { ImageFacts, Reference, Relative } from "../../image_settings/container.ts";
import { wantsInstalled } from "../../drivers/installed.ts";

const NEWEST_VERSION = 18;
/** From this version on, the data folder has the version in its path. */
export const FIRST_VERSIONED_FOLDER = 18;

/**
 * The tag begins with it, or has it after `pg`. Tags without one, such as `latest`, mean the
 * newest.
 */
export function majorVersionOf({ tag }: Pick<Reference, "tag">): number {
  const [, digits] = /(?:^|-)pg(\d+)/.exec(tag) ?? /^(\d+)/.exec(tag) ?? [];
  return Number(digits ?? NEWEST_VERSION);
}

export function describe(reference: Reference): ImageFacts {
  const ports = [5_432];
  if (reference.repository.startsWith("bitnami")) return { ports };

  const major = majorVersionOf(reference);
  const folder = major < FIRST_VERSIONED_FOLDER ? "data" : `${major}/docker`;
  const [version] = new RegExp(`^${major}\\.\\d+`).exec(reference.tag) ?? [];
  return {
    ports,
    env: {
      LANG: "en_US.utf8",
      PG_MAJOR: String(major),
      ...version && { PG_VERSION: version },
      PGDATA: `/var/lib/postgresql/${folder}`,
    },
  };
}

function without(extension: string): string | undefined {
  return wantsInstalled() ? undefined : `it runs as plain PostgreSQL, without ${extension}`;
}

export const RELATIVES: readonly Relative[] = [
  { names: /^pgautoupgrade\/pgautoupgrade$/, runsAs: (tag) => `postgres:${tag}` },
  {
    names: /^cimg\/postgres$/,
    runsAs: (tag) => `postgres:${tag}`,
    env: {
      POSTGRES_HOST_AUTH_METHOD: "trust",
      POSTGRES_DB: "circle_test",
      PGDATA: "/var/lib/postgresql/data",
    },
    note: (tag) => tag.includes("postgis") ? without("PostGIS") : undefined,
  },
  {
    names: /^(?:postgis|imresamu)\/postgis$/,
    runsAs: (tag) => `postgres:${tag}`,
    note: () => without("PostGIS"),
  },
  {
    names: /^timescale\/timescaledb$/,
    runsAs: (tag) => `postgres:${tag}-alpine`,
    note: () => without("TimescaleDB"),
  },
  {
    names: /^timescale\/timescaledb-ha$/,
    runsAs: (tag) => `postgres:${tag}`,
    env: { PGDATA: "/home/postgres/pgdata/data", LANG: "C.UTF-8", LC_ALL: "C.UTF-8" },
    note: () => without("TimescaleDB and PostGIS"),
  },
];
