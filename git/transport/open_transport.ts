/**
 * The transport for an address.
 *
 * @module
 */
import { encodeText, shellQuote } from "../_bytes.ts";
import { type CredentialSource, HttpTransport } from "./http_transport.ts";
import { parseRemoteAddress } from "./remote.ts";
import { DaemonTransport, LocalTransport, ProcessTransport, type Transport } from "./transport.ts";

/**
 * Options of {@linkcode openTransport}.
 *
 * @category Remotes
 */
export interface TransportOptions {
  /** Credentials for HTTP. @default {none} */
  credentials?: CredentialSource | undefined;
  /** The program for `ssh://` and `host:path`. @default {"ssh"} */
  ssh?: string;
  /** Stops requests. @default {none} */
  signal?: AbortSignal;
}

/**
 * Connects to an address: `https://`, `ssh://`, `host:path`, `git://`, `file://` or a path.
 *
 * Throws `GitError`: "unsafe" for an address that a program could take for an option, "invalid"
 * for a protocol that is not known, "not_found" for a path without a repository.
 *
 * @example
 * ```ts
 * import {
 *   FetchSession,
 *   openTransport,
 *   PushSession,
 *   Repository,
 * } from "@groundwork/std/git/plumbing";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * using remote = Repository.init(root, { bare: true });
 * remote.refs.update({
 *   name: "refs/tags/v1",
 *   newId: remote.objects.write("blob", new Uint8Array()),
 * });
 *
 * const fetching = await FetchSession.open(openTransport(root));
 * assertEquals((await fetching.listRefs()).at(-1)?.name, "refs/tags/v1");
 * await fetching.close();
 *
 * const pushing = await PushSession.open(openTransport(root));
 * assert(pushing.capabilities.has("report-status"));
 * await pushing.close();
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Remotes
 */
export function openTransport(url: string, options: TransportOptions = {}): Transport {
  const address = parseRemoteAddress(encodeText(url));
  switch (address.kind) {
    case "http":
      return new HttpTransport(address.url, {
        credentials: options.credentials,
        ...(options.signal === undefined ? {} : { signal: options.signal }),
      });
    case "git":
      return new DaemonTransport(address.host, address.port, address.path);
    case "ssh":
      return new ProcessTransport((service, version) => [
        options.ssh ?? "ssh",
        ...(version > 0 ? ["-o", "SendEnv=GIT_PROTOCOL"] : []),
        ...(address.port === undefined ? [] : ["-p", address.port]),
        address.host,
        `${service} ${shellQuote(address.path)}`,
      ]);
    case "file":
      return new LocalTransport(address.path);
  }
}
