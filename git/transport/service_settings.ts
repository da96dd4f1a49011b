/**
 * The settings for serving a repository: `uploadpack.*`, `receive.*`,
 * `transfer.*`, `uploadpackfilter.*`, `lsrefs.*`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import { filterParts } from "../rev_list.ts";
import { hiddenRefs } from "./hidden_refs.ts";
import type { ReceivePackOptions } from "./receive_pack.ts";
import type { UploadPackOptions } from "./upload_pack.ts";

/** The name of a filter's kind, as `uploadpackfilter.<kind>.allow` has it. */
function filterKind(spec: ByteString): ByteString {
  return /^(?:combine(?=:)|tree(?=:)|[^=]*)/.exec(spec)![0];
}

/** Sums a filter up as its kinds and its greatest depth, and names all that exceeds the settings. */
function filterObjections(config: Config, spec: ByteString): string | undefined {
  const parts = Map.groupBy([spec, ...filterParts(spec)], filterKind);
  const depth = (parts.get("tree") ?? []).reduce(
    (most, part) => Math.max(most, Number(part.slice("tree:".length)) || 0),
    0,
  );
  const maxDepth = config.int("uploadpackfilter.tree.maxdepth") ?? Infinity;
  const byDefault = config.bool("uploadpackfilter.allow", true);

  const objections = [
    ...depth > maxDepth ? [`filters trees to a depth of ${maxDepth} at most, not ${depth}`] : [],
    ...[...parts.keys()].filter((kind) => !config.bool(`uploadpackfilter.${kind}.allow`, byDefault))
      .map((kind) => `does not offer the filter '${kind}'`),
  ];
  return objections.length > 0 ? `This server ${objections.join(", and ")}` : undefined;
}

/** The settings of the serving side of fetch. */
export function uploadSettings(config: Config, namespace: ByteString = ""): UploadPackOptions {
  const hideRef = hiddenRefs(config, "uploadpack", namespace);
  const any = config.bool("uploadpack.allowanysha1inwant", false) ?? false;
  const reachable = any || (config.bool("uploadpack.allowreachablesha1inwant", false) ?? false);
  const limitsFilters = config.entries.some(({ key }) => key.startsWith("uploadpackfilter."));
  const keepAlive = config.int("uploadpack.keepalive");
  return {
    namespace,
    filter: config.bool("uploadpack.allowfilter", false) ?? false,
    allow: {
      tips: reachable || (config.bool("uploadpack.allowtipsha1inwant", false) ?? false),
      reachable,
      any,
    },
    refInWant: config.bool("uploadpack.allowrefinwant", false) ?? false,
    unborn: config.get("lsrefs.unborn") !== "ignore",
    ...(keepAlive === undefined ? {} : { keepAliveMs: Math.max(0, keepAlive) * 1000 }),
    ...(hideRef === undefined ? {} : { hideRef }),
    ...(limitsFilters
      ? { refuseFilter: (spec: ByteString) => filterObjections(config, spec) }
      : {}),
  };
}

/** The settings of the serving side of push that are not read where they are needed. */
export function receiveSettings(config: Config, namespace: ByteString = ""): ReceivePackOptions {
  const hideRef = hiddenRefs(config, "receive", namespace);
  return {
    ...(hideRef === undefined ? {} : { hideRef }),
    namespace,
    unpackLimit: config.int("receive.unpacklimit") ?? config.int("transfer.unpacklimit") ?? 100,
  };
}

/** Returns the optional capabilities that a push is offered. */
export function pushOffers(config: Config): { atomic: boolean; options: boolean } {
  return {
    atomic: config.bool("receive.advertiseatomic", true) ?? true,
    options: config.bool("receive.advertisepushoptions", false) ?? false,
  };
}
