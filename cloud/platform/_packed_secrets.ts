/**
 * Keeps the file of an earlier `--secret` out of later releases. Only the node knows the stored secrets, and
 * it does not know where their files are, so it compares contents.
 */
import { Buffer } from "node:buffer";
import { TarReader } from "../../_internal/tar.ts";
import type { Parts } from "./_parts.ts";
import { unseal } from "./_secrets.ts";
import { projectOf } from "./control/projects.ts";
import { artifactsOf } from "./control/state.ts";
import { MOUNTED } from "./host/pack.ts";
import { PlatformError } from "./platform_error.ts";
import type { Deployment, Secret } from "./spec.ts";

type OwnedSecret = Secret & { app: string };

/** Returns the secrets that the applications of a deployment's project have, and will keep. */
function secretsAround({ store: { state }, member }: Parts, deployment: Deployment): OwnedSecret[] {
  const project = deployment.project?.toLowerCase() ?? projectOf(state, deployment.name);
  return [...state.apps.values()]
    .filter(({ name }) => name === deployment.name || projectOf(state, name) === project)
    .flatMap(({ name: app, release }) =>
      (state.release(app, release)?.secrets ?? [])
        .filter(({ name }) => app !== deployment.name || !deployment.removeSecrets?.includes(name))
        .map((sealed) => ({ ...unseal(member.secretKey, sealed), app }))
    );
}

async function findSecret(
  archive: ReadableStream<Uint8Array>,
  secrets: readonly OwnedSecret[],
): Promise<{ path: string; secret: OwnedSecret } | undefined> {
  const sizes = new Set(secrets.map(({ value }) => value.length));
  const reader = new TarReader(archive, { fileSystem: true });
  try {
    for (let header; (header = await reader.next());) {
      // A mount of the file itself asks for it.
      if (header.kind !== "file" || header.path === MOUNTED || !sizes.has(header.sizeBytes)) {
        continue;
      }

      const pieces = await Array.fromAsync(reader.contents(), (piece) => Buffer.from(piece));
      const contents = Buffer.concat(pieces);
      const secret = secrets.find(({ value }) => contents.equals(value));
      if (secret) return { path: header.path, secret };
    }
  } finally {
    await reader.cancel();
  }
}

/** @throws {PlatformError} `invalid_argument` if a file of the deployment has the value of a stored secret. */
export async function refusePackedSecrets(parts: Parts, deployment: Deployment): Promise<void> {
  const secrets = secretsAround(parts, deployment);
  if (secrets.length === 0) return;

  for (const artifact of artifactsOf({ ...deployment, settings: deployment })) {
    if (artifact.kind === "image") continue;
    await parts.host.copyTo(parts.peers.name, artifact);
    const found = await findSecret(parts.host.read(artifact), secrets);
    if (found === undefined) continue;

    const { path, secret } = found;
    throw new PlatformError(
      "invalid_argument",
      `Cannot deploy ${deployment.name}: "${path}" holds the secret ${secret.name} of ${secret.app}, ` +
        "which the release would have in clear text. List the file in .dockerignore, or move it away",
    );
  }
}
