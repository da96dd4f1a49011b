import { createHash } from "node:crypto";
import { basename } from "node:path";
import { checkOptions, checkValue, oneOf } from "../../_internal/options.ts";
import type { NodeReport } from "./api.ts";
import type { Files } from "./contract.ts";
import { POLICY, wavesOf } from "./control/checks.ts";
import { PlatformError } from "./platform_error.ts";
import type { Artifact, Deployment, Source, SourcedDeployment } from "./spec.ts";

/** The digest of an image in a dry run. */
export const UNRESOLVED = `sha256:${"0".repeat(64)}`;
const BIND = { path: "string", target: "string", readOnly: "boolean" } as const;
const FIELDS = {
  folder: { path: "string" },
  rootfs: { path: "string" },
  image: { reference: "string" },
  build: { path: "string", dockerfile: "string", args: "object", target: "string" },
} as const;

export function checkSource(source: Source): void {
  const kind = oneOf(...Object.keys(FIELDS)),
    fields = Object.hasOwn(FIELDS, source.kind) ? FIELDS[source.kind] : FIELDS.build;
  checkOptions(`"source"`, source as object, { kind, ...fields }, {
    ...POLICY,
    required: ["kind", Object.keys(fields)[0]!],
  });
}

/** Refuses to pull or build an image that no node could run. */
export function requireContainers(nodes: readonly NodeReport[]): void {
  if (nodes.some(({ driver }) => driver === "container")) return;
  throw new PlatformError(
    "unsupported",
    "No node runs images: deploy a folder with a command, or start a node with --driver container",
  );
}

function withoutSource(sourced: SourcedDeployment): Deployment {
  if (typeof sourced !== "object" || sourced === null) {
    throw new PlatformError("invalid_argument", "Each deployment must be an object");
  }
  const { source: _, binds: __, secretFiles: ___, ...deployment } = sourced,
    { secrets } = deployment;
  // The general check would quote the value.
  if (Array.isArray(secrets) && secrets.some((secret) => typeof secret?.value === "string")) {
    throw new PlatformError(
      "invalid_argument",
      `Cannot deploy ${deployment.name}: a secret's "value" must be a Uint8Array, not a string`,
    );
  }
  return deployment;
}

/** Returns the artifact that files would make, and stores, pulls and builds nothing. */
export async function describeFiles(files: Files): Promise<Artifact> {
  const name = files.kind === "image" ? files.reference : basename(files.path);
  if (files.kind === "image" || files.kind === "build") {
    return { kind: "image", name, digest: UNRESOLVED, sizeBytes: 0 };
  }
  const { kindOf, packFiles } = await import("./host/pack.ts");
  const hash = createHash("sha256");
  for await (const chunk of packFiles(files)) hash.update(chunk);
  return { kind: kindOf(files), name, digest: `sha256:${hash.digest("hex")}`, sizeBytes: 0 };
}

/** Checks deployments, and then replaces each one's source and binds by the artifacts that `store` makes of them. */
export async function storeSources(
  sourced: readonly SourcedDeployment[],
  store: (files: Files) => Promise<Artifact>,
): Promise<Deployment[]> {
  const deployments: Deployment[] = Array.isArray(sourced) ? sourced.map(withoutSource) : [];
  wavesOf(deployments);
  for (const { source, binds = [] } of sourced) {
    if (source) checkSource(source);
    for (const bind of checkValue("a deployment", "binds", binds, "array", POLICY)) {
      checkOptions(`"binds"`, bind, BIND, { ...POLICY, required: ["path", "target"] });
    }
  }
  const secretFiles = sourced.flatMap(({ secretFiles = [] }) =>
    checkValue("a deployment", "secretFiles", secretFiles, "strings", POLICY)
  );
  const stored = new Map<string, Artifact>();
  const storeOnce = async (files: Files): Promise<Artifact> => {
    const key = JSON.stringify(files);
    if (!stored.has(key)) stored.set(key, await store({ ...files, secretFiles }));
    return stored.get(key)!;
  };
  for (const [index, { source, binds = [] }] of sourced.entries()) {
    const deployment = deployments[index]!;
    if (source) deployment.artifact = await storeOnce(source);
    for (const { path, ...mount } of binds) {
      // The size follows from the digest, and the name would make a release of a renamed folder.
      const artifact = { ...await storeOnce({ kind: "mount", path }), name: "", sizeBytes: 0 };
      deployment.mounts = [...deployment.mounts ?? [], { ...mount, artifact }];
    }
  }
  return deployments;
}
