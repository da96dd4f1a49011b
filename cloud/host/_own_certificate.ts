/**
 * The certificate that an image makes for its server, or comes with. It is among the container's own files, so it
 * lasts as long as the container, and `docker cp` finds its authority.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { pemCertificates } from "../../_internal/pem.ts";
import { createAuthority, issue } from "../../servers/common/net/private_authority.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import type { ContainerSpec } from "./container_spec.ts";

/** Has the server's key, its certificate, and the authority's, which clients pin by its fingerprint. */
const SERVER_FILE = "groundwork-server.pem";
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1", "host.docker.internal"];

function create({ name, hostnames }: ContainerSpec, path: string): void {
  const authority = createAuthority();
  const hosts = [...LOCAL_HOSTS, name, ...hostnames];
  const { key, cert } = issue(authority, { name: "localhost", id: "container", hosts });
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  replaceContents(path, key + cert + authority.cert);
}

/**
 * Returns the files of a container's certificate, which it makes at the first call. A fork has its original's.
 *
 * @param folderOf Returns the folder of a container's own files, by its ID.
 */
export function ownCertificateOf(
  { id, spec }: { id: string; spec: ContainerSpec },
  folderOf: (id: string) => string,
): TlsFiles {
  const authorityFile = spec.server!.authorityFile!;
  const path = join(folderOf(spec.forkOf ?? id), dirname(authorityFile), SERVER_FILE);
  if (!existsSync(path)) create(spec, path);

  const chain = readFileSync(path, "utf8");
  const folder = join(folderOf(id), dirname(authorityFile));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  // A fork may be forked in turn.
  if (spec.forkOf !== undefined) replaceContents(join(folder, SERVER_FILE), chain);
  writeFileSync(join(folderOf(id), authorityFile), pemCertificates(chain).at(-1)!);
  return { certFile: path, keyFile: path };
}
