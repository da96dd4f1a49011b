import { checkOptions, oneOf } from "../../_internal/options.ts";
import { POLICY, wavesOf } from "./control/checks.ts";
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

/** Checks deployments, and then replaces each one's source by the artifact that `store` makes of it. */
export async function storeSources(
  sourced: readonly SourcedDeployment[],
  store: (source: Source) => Promise<Artifact>,
): Promise<Deployment[]> {
  const deployments: Deployment[] = Array.isArray(sourced)
    ? sourced.map(({ source: _, ...rest }) => rest)
    : [];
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
