/** The documents of OCI's image-spec 1.1, with checks for those that come from outside. */
import { ContainerError } from "../container_error.ts";
import { DIGEST, type Platform } from "./reference.ts";

export const MAX_MANIFEST_BYTES = 4 << 20;
export const MAX_LAYERS = 127;

export const MEDIA = {
  index: "application/vnd.oci.image.index.v1+json",
  manifest: "application/vnd.oci.image.manifest.v1+json",
  config: "application/vnd.oci.image.config.v1+json",
  layer: "application/vnd.oci.image.layer.v1.tar",
  dockerList: "application/vnd.docker.distribution.manifest.list.v2+json",
  dockerManifest: "application/vnd.docker.distribution.manifest.v2+json",
} as const;

export interface Descriptor {
  mediaType: string;
  digest: string;
  size: number;
  platform?: Platform;
  annotations?: Record<string, string>;
}

export interface Manifest {
  config: Descriptor;
  layers: Descriptor[];
}

export interface Index {
  manifests: Descriptor[];
}

/** Durations are in nanoseconds. */
export interface Healthcheck {
  Test?: string[];
  Interval?: number;
  Timeout?: number;
  StartPeriod?: number;
  StartInterval?: number;
  Retries?: number;
}

/** An image's defaults for its containers. */
export interface RunConfig {
  User?: string;
  Env?: string[];
  Entrypoint?: string[] | null;
  Cmd?: string[] | null;
  WorkingDir?: string;
  Labels?: Record<string, string>;
  ExposedPorts?: Record<string, object>;
  Volumes?: Record<string, object>;
  StopSignal?: string;
  Healthcheck?: Healthcheck;
  Shell?: string[];
  OnBuild?: string[];
}

export interface ImageConfig extends Platform {
  created?: string;
  author?: string;
  config?: RunConfig;
  rootfs: { type: "layers"; diff_ids: string[] };
  history?: { created?: string; created_by?: string; comment?: string; empty_layer?: boolean }[];
}

export function damaged(problem: string): ContainerError {
  return new ContainerError("invalid", `Cannot use the image: ${problem}`);
}

/** Reads JSON in which `null` is the same as nothing, as it is for Go. */
export function parseJson<Value>(bytes: Uint8Array, name: string): Value {
  try {
    const value = JSON.parse(new TextDecoder().decode(bytes), (_, value) => value ?? undefined);
    if (typeof value === "object") return value;
  } catch {
    // Reported below.
  }
  throw new ContainerError("invalid", `Cannot read ${name}: it is not a JSON object`);
}

export function checkDescriptor(descriptor: Descriptor | undefined): Descriptor {
  if (
    DIGEST.test(descriptor?.digest ?? "") && Number.isSafeInteger(descriptor!.size) &&
    descriptor!.size >= 0
  ) return descriptor!;
  throw damaged("a descriptor lacks a SHA-256 digest or a size");
}

export function checkManifest(manifest: Manifest): Manifest {
  if (!Array.isArray(manifest.layers)) throw damaged("its manifest is of an unknown kind");
  if (manifest.layers.length > MAX_LAYERS) throw damaged(`it has more than ${MAX_LAYERS} layers`);
  manifest.layers.forEach(checkDescriptor);
  if (checkDescriptor(manifest.config).size > MAX_MANIFEST_BYTES) {
    throw damaged("its configuration is too large");
  }
  return manifest;
}

/** Picks a platform's manifest from an index. */
export function choosePlatform({ manifests }: Index, wanted: Platform): Descriptor {
  const found = manifests.find(({ platform = wanted }) =>
    platform.os === wanted.os && platform.architecture === wanted.architecture &&
    (!wanted.variant || (platform.variant ?? wanted.variant) === wanted.variant)
  );
  if (found) return checkDescriptor(found);
  const offered = manifests.map(({ platform }) => `${platform?.os}/${platform?.architecture}`).join(
    ", ",
  );
  throw new ContainerError(
    "not_found",
    `The image has no manifest for ${wanted.os}/${wanted.architecture}, only for ${offered}`,
  );
}
