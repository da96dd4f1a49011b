import { checkOptions, oneOf } from "../../_internal/options.ts";
import type { NodeReport } from "./api.ts";
import { POLICY, wavesOf } from "./control/checks.ts";
import { PlatformError } from "./platform_error.ts";
import type { Artifact, Deployment, Source, SourcedDeployment } from "./spec.ts";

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
  const { source: _, ...deployment } = sourced, { secrets } = deployment;
  // The general check would quote the value.
  if (Array.isArray(secrets) && secrets.some((secret) => typeof secret?.value === "string")) {
    throw new PlatformError(
      "invalid_argument",
      `Cannot deploy ${deployment.name}: a secret's "value" must be a Uint8Array, not a string`,
    );
  }
  return deployment;
}

/** Checks deployments, and then replaces each one's source by the artifact that `store` makes of it. */
export async function storeSources(
  sourced: readonly SourcedDeployment[],
  store: (source: Source) => Promise<Artifact>,
): Promise<Deployment[]> {
  const deployments: Deployment[] = Array.isArray(sourced) ? sourced.map(withoutSource) : [];
  wavesOf(deployments);
  for (const { source } of sourced) if (source) checkSource(source);
  const stored = new Map<string, Artifact>();
  for (const [index, { source }] of sourced.entries()) {
    if (!source) continue;
    const key = JSON.stringify(source);
    if (!stored.has(key)) stored.set(key, await store(source));
    deployments[index]!.artifact = stored.get(key)!;
  }
  return deployments;
}
