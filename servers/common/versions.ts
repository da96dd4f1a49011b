/** The versions of other products that the servers can answer as. The definitions of services load this file. */
import type { CustomRule } from "../../_internal/options.ts";

/** The versions that a server has, oldest first: one `MAJOR.MINOR.PATCH` for each minor version. */
export type Versions = readonly string[];

export const REDIS_VERSIONS: Versions = [
  "7.2.4",
  "7.4.7",
  "8.0.0",
  "8.2.0",
  "8.4.0",
  "8.6.2",
  "8.8.0",
];
export const RABBITMQ_VERSIONS: Versions = [
  "3.8.35",
  "3.9.29",
  "3.10.25",
  "3.11.28",
  "3.12.14",
  "3.13.7",
  "4.0.9",
  "4.1.3",
  "4.2.5",
];
export const OPENSEARCH_VERSIONS: Versions = [...minorsOf(2, 19), ...minorsOf(3, 8)];
export const ELASTICSEARCH_VERSIONS: Versions = [
  ...minorsOf(7, 17),
  ...minorsOf(8, 19),
  ...minorsOf(9, 5),
];
/** The search server's versions. The major version tells the product. */
export const SEARCH_VERSIONS: Versions = [...OPENSEARCH_VERSIONS, ...ELASTICSEARCH_VERSIONS];
export const SEARCH_VERSION_RULE: CustomRule = {
  expected: "a version of Elasticsearch from 7.0 to 9.5, or of OpenSearch from 2.0 to 3.8",
  test: (value) => findVersion(SEARCH_VERSIONS, value) !== undefined,
};
export const KAFKA_VERSIONS: Versions = ["3.9.1", "4.0.0", "4.1.0"];
export const ETCD_VERSION = "3.4.31";
export const ALERTMANAGER_VERSION = "0.25.0";
export const LOKI_VERSION = "3.0.0";
/** The release whose API and PromQL are followed. Clients choose their requests by it. */
export const PROMETHEUS_VERSION = "3.14.0";

const VERSION = /^\d{1,3}(?:\.\d{1,3}){0,2}$/;

function minorsOf(major: number, lastMinor: number): Versions {
  return Array.from({ length: lastMinor + 1 }, (_, minor) => `${major}.${minor}.0`);
}

/** Returns a number by which versions are ordered: 7,004,001 for `7.4.1`. */
export function versionNumber(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map(Number);
  return (major * 1_000 + minor) * 1_000 + patch;
}

/**
 * Returns the full version that one such as `8`, `"7.4"` or `"7.4.1"` stands for, or undefined if the server
 * lacks it. As in an image's tag, the parts that are left out mean the newest.
 */
export function findVersion(versions: Versions, asked: unknown): string | undefined {
  if (typeof asked !== "string" && typeof asked !== "number") return undefined;
  if (!VERSION.test(String(asked))) return undefined;

  const parts = String(asked).split(".").map(Number);
  const prefix = `${parts.slice(0, 2).join(".")}.`;
  const found = versions.findLast((version) => version.startsWith(prefix));
  return found !== undefined && parts.length === 3 ? parts.join(".") : found;
}

/** Returns the version that stands in for one that the server lacks: the next later one, or else the newest. */
export function nearestVersion(versions: Versions, asked: string): string {
  return versions.find((version) => versionNumber(version) >= versionNumber(asked)) ??
    versions.at(-1)!;
}

/** Returns the rule of an option `version`. */
export function versionRule(versions: Versions): CustomRule {
  const minors = versions.map((version) => `"${version.replace(/\.\d+$/, "")}"`);
  return {
    expected: `one of the versions ${minors.join(", ")}`,
    test: (value) => findVersion(versions, value) !== undefined,
  };
}

/** Returns the rule of an option `version` for a server that has only one. */
export function onlyVersionRule(only: string): CustomRule {
  return {
    expected: `the version "${only}", or its first parts`,
    test: (value) => findVersion([only], value) === only,
  };
}
