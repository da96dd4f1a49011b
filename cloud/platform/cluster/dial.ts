/** Connections to a node's API port, which are verified against the cluster's authority alone. */
import { hostnameOf } from "../../../_internal/net/address.ts";
import { dial, type DialTls } from "../../../_internal/net/dial.ts";
import { pemCertificates } from "../../../_internal/pem.ts";
import { abortable } from "../../../_internal/sync/abortable.ts";
import { timeoutSignal } from "../../../_internal/time.ts";
import { Http2Client } from "../../../web/http2/mod.ts";
import { PlatformError, type PlatformErrorCode } from "../platform_error.ts";
import { fingerprintOf } from "./_tokens.ts";

/** A name in every node's certificate and in no other. No public authority issues for `.internal`. */
export const ANY_NODE = "node.groundwork.internal";
export const DEFAULT_PORT = 8_443;
/** The number of the stream of `exec` that follows those of input, output and errors. */
export const CONTROL = 3;

const CONNECT_TIMEOUT_MS = 10_000;
const MAX_AUTHORITY_BYTES = 8_192;
const LIMITS = { keepaliveMs: 5_000, keepaliveTimeoutMs: 10_000, connectionWindowBytes: 2 ** 28 };

/** Reads `host`, `host:port` or a URL. Whatever the scheme, the connection uses TLS. */
export function parseServer(server: string): { hostname: string; port: number } {
  const authority = /^(?:https?:\/\/)?([^/@?#\s]+)\/?$/.exec(server)?.[1];
  const url = authority && URL.parse(`node://${authority}`);
  if (url) return { hostname: hostnameOf(url), port: Number(url.port || DEFAULT_PORT) };
  throw new PlatformError(
    "invalid_argument",
    "A node's address is a host with a port, such as https://10.0.0.1:8443",
  );
}

/** Connects to a node, and also returns this machine's address on the way there. */
export async function connectNode(
  server: string,
  tls: DialTls,
  signal?: AbortSignal,
): Promise<{ client: Http2Client; localHost: string }> {
  const stream = await dial(parseServer(server), {
    signal,
    timeoutMs: CONNECT_TIMEOUT_MS,
    tls: { serverName: ANY_NODE, alpnProtocols: ["h2"], ...tls },
  }).catch((cause) => {
    const message = `Cannot connect to the node at ${server}: ${cause.message}`;
    throw new PlatformError("unavailable", message, { cause });
  });
  return {
    client: new Http2Client(stream, `https://${ANY_NODE}`, { limits: LIMITS }),
    localHost: (stream.localAddr as Deno.NetAddr).hostname,
  };
}

/** Asks a server that is not verified yet for its authority, which must have the fingerprint. It sends no secret. */
export async function fetchAuthority(
  server: string,
  fingerprint: string,
): Promise<{ ca: string; localHost: string }> {
  const { client, localHost } = await connectNode(server, { verify: "none" });
  await using _ = client;
  using late = timeoutSignal(CONNECT_TIMEOUT_MS);
  try {
    let text = "";
    for await (const chunk of (await client.fetch("/cluster/authority", late)).body!) {
      text += new TextDecoder().decode(chunk);
      if (text.length > MAX_AUTHORITY_BYTES) break;
    }
    // Only the certificate that was compared is trusted, whatever follows it.
    const [ca] = pemCertificates(text);
    if (ca !== undefined && fingerprintOf(ca) === fingerprint) return { ca, localHost };
  } catch (cause) {
    const message = `The server at ${server} does not respond as a node does`;
    throw new PlatformError("unavailable", message, { cause });
  }
  throw new PlatformError(
    "unauthorized",
    `The server at ${server} is not a node of the token's cluster; the token was not sent`,
  );
}

export const STATUS_OF: Readonly<Record<PlatformErrorCode, number>> = {
  invalid_argument: 400,
  unauthorized: 401,
  not_found: 404,
  in_use: 409,
  too_large: 413,
  failed: 500,
  unsupported: 501,
  unavailable: 503,
};

/** Calls a path below `/cluster/` with a token, and throws the error that the node responds with. */
export async function callNode(
  client: Http2Client,
  token: string,
  path: string,
  init: RequestInit = {},
): Promise<Response> {
  const headers = { authorization: `Bearer ${token}` };
  const response = await client.fetch(
    `/cluster/${path}`,
    { duplex: "half", ...init, headers } as RequestInit,
  );
  if (response.ok) return response;
  const codes = Object.keys(STATUS_OF) as PlatformErrorCode[];
  const code = codes.find((code) => STATUS_OF[code] === response.status) ?? "failed";
  throw new PlatformError(code, (await response.text()).trim());
}

/** One connection to each node that this one calls. */
export class PeerConnections {
  readonly #tls: DialTls;
  readonly #clients = new Map<string, Promise<Http2Client>>();
  readonly #closing = new AbortController();

  constructor({ cert, key, ca }: { cert: string; key: string; ca: string }) {
    this.#tls = { cert, key, authorities: [ca] };
  }

  async fetch(node: string, address: string, path: string, init?: RequestInit): Promise<Response> {
    const signal = init?.signal;
    signal?.throwIfAborted();
    // Others may wait for the same connection, so the signal ends only this wait.
    const client = await abortable(this.#connect(node, address), signal);
    return await client.fetch(path, { duplex: "half", ...init } as RequestInit);
  }

  async #connect(node: string, address: string): Promise<Http2Client> {
    const key = `${node} ${address}`;
    const known = this.#clients.get(key);
    if (known !== undefined) {
      const client = await known;
      if (client.isOpen) return client;
      if (this.#clients.get(key) !== known) return await this.#connect(node, address);
    }
    const tls = { ...this.#tls, serverName: `${node}.${ANY_NODE}` };
    const opening = connectNode(address, tls, this.#closing.signal).then(({ client }) => client);
    this.#clients.set(key, opening);
    opening.catch(() => this.#clients.delete(key));
    return await opening;
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error("the node is closed"));
    const closing = [...this.#clients.values()].map(async (client) => await (await client).close());
    await Promise.allSettled(closing);
  }
}
