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
  if (spec.startsWith("blob:limit=")) return "blob:limit";
  if (spec.startsWith("tree:")) return "tree";
  if (spec.startsWith("object:type=")) return "object:type";
  if (spec.startsWith("sparse:oid=")) return "sparse:oid";
  if (spec.startsWith("combine:")) return "combine";
  return spec;
}

function filterPolicy(config: Config): ((spec: ByteString) => string | undefined) | undefined {
  if (!config.entries.some((entry) => entry.key.startsWith("uploadpackfilter."))) return undefined;
  const refusal = (spec: ByteString): string | undefined => {
    const kind = filterKind(spec);
    const allowed = config.bool(`uploadpackfilter.${kind}.allow`) ??
      config.bool("uploadpackfilter.allow") ?? true;
    if (!allowed) return `This server does not offer the filter '${kind}'`;
    const depth = /^tree:(\d+)$/.exec(spec);
    const limit = config.int("uploadpackfilter.tree.maxdepth");
    if (depth !== null && limit !== undefined && Number(depth[1]) > limit) {
      return `This server filters trees to a depth of ${limit} at most, not ${depth[1]}`;
    }
    return undefined;
  };
  return (spec) => [spec, ...filterParts(spec)].map(refusal).find((text) => text !== undefined);
}

/** The settings of the serving side of fetch. */
export function uploadSettings(config: Config, namespace: ByteString = ""): UploadPackOptions {
  const hideRef = hiddenRefs(config, "uploadpack", namespace);
  const any = config.bool("uploadpack.allowanysha1inwant", false) ?? false;
  const reachable = any || (config.bool("uploadpack.allowreachablesha1inwant", false) ?? false);
  const refuseFilter = filterPolicy(config);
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
    ...(refuseFilter === undefined ? {} : { refuseFilter }),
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
