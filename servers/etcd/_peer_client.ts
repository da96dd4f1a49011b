/**
 * Members reach each other by a request of HTTP/1.1 that is upgraded to the protocol of `RpcTransport`, so
 * one port can serve them and clients. `Raft-Sender` names the cluster, the member and its address.
 */
import { Buffer } from "node:buffer";
import { closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { deadline } from "../../_internal/time.ts";
import type { RpcStream } from "../../rpc/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { urlsOf } from "./_cluster_member.ts";
import { parseUrl } from "./_listeners.ts";
import type { EtcdPeerTls } from "./server.ts";

export const PEER_PATH = "/raft";
export const MEMBERS_PATH = "/raft/members";
/** The status for a member that was removed. */
export const GONE = 410;

const MAX_RESPONSE_BYTES = 65_536;
const TIMEOUT_MS = 5000;

export interface PeerCredentials {
  peerTls?: EtcdPeerTls | undefined;
  peerSecret?: string | undefined;
}

/** A peer's response other than the expected one. */
export class PeerRefusal extends RaftError {
  readonly status: number;

  constructor(status: number, reason: string) {
    super("protocol", reason);
    this.status = status;
  }
}

export function authorizationOf(secret: string): string {
  return `Bearer ${Buffer.from(secret).toString("base64")}`;
}

async function open(url: string, tls: EtcdPeerTls | undefined): Promise<RpcStream> {
  const { isSecure, ...place } = parseUrl(url);
  if (!isSecure || "path" in place) return await dial(place, { timeoutMs: TIMEOUT_MS });
  const { cert, key, authorities, insecureSkipVerify } = tls ?? {};
  return await dial(place, {
    timeoutMs: TIMEOUT_MS,
    tls: { cert, key, authorities, verify: insecureSkipVerify ? "none" : "full" },
  });
}

/** Nothing follows a response until this side has written again. */
async function readResponse(stream: RpcStream): Promise<{ status: number; body: string }> {
  const buffer = Buffer.alloc(MAX_RESPONSE_BYTES);
  for (
    let size = 0, count;
    size < buffer.length && (count = await stream.read(buffer.subarray(size)));
  ) {
    size += count;
    const headBytes = buffer.indexOf("\r\n\r\n") + 4;
    const head = buffer.toString("latin1", 0, headBytes);
    const bodyBytes = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    if (headBytes < 4 || size < headBytes + bodyBytes) continue;
    return { status: Number(head.slice(9, 12)), body: buffer.toString("utf8", headBytes, size) };
  }
  throw new RaftError("protocol", "the connection was closed without a response");
}

async function get(
  url: string,
  { path, fields, expected }: { path: string; fields: string[]; expected: number },
  { peerTls, peerSecret }: PeerCredentials,
): Promise<{ stream: RpcStream; body: string }> {
  const stream = await open(url, peerTls);
  try {
    const host = url.startsWith("unix") ? "localhost" : new URL(url).host;
    const head = [`GET ${path} HTTP/1.1`, `Host: ${host}`, ...fields];
    if (peerSecret !== undefined) head.push(`Authorization: ${authorizationOf(peerSecret)}`);
    const sent = writeAll(stream, Buffer.from(`${head.join("\r\n")}\r\n\r\n`));
    const { status, body } = await deadline(
      sent.then(() => readResponse(stream)),
      TIMEOUT_MS,
      () => {
        throw new RaftError("timeout", "no response");
      },
    );
    if (status !== expected) throw new PeerRefusal(status, body.trim() || `status ${status}`);
    return { stream, body };
  } catch (error) {
    closeStream(stream);
    throw error;
  }
}

/** Tries the URLs of an address in turn. */
async function firstOf<T>(address: string, attempt: (url: string) => Promise<T>): Promise<T> {
  let failure: unknown = new RaftError("invalid_argument", "no other member is known");
  for (const url of urlsOf(address)) {
    try {
      return await attempt(url);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** Connects to a member, and leaves HTTP. */
export async function connectPeer(
  address: string,
  sender: string,
  credentials: PeerCredentials,
): Promise<RpcStream> {
  const fields = ["Connection: Upgrade", "Upgrade: groundwork-raft", `Raft-Sender: ${sender}`];
  return (await firstOf(
    address,
    (url) => get(url, { path: PEER_PATH, fields, expected: 101 }, credentials),
  )).stream;
}

/** Asks a running cluster for its id and its members' addresses. */
export async function fetchCluster(
  address: string,
  credentials: PeerCredentials,
): Promise<{ clusterId: bigint; members: { id: bigint; address: string; hasStarted: boolean }[] }> {
  const { stream, body } = await firstOf(
    address,
    (url) => get(url, { path: MEMBERS_PATH, fields: [], expected: 200 }, credentials),
  );
  stream.close();
  const { header, members } = JSON.parse(body);
  return {
    clusterId: BigInt(header.clusterId),
    members: members.map((one: { ID: string; peerURLs: string[]; clientURLs: string[] }) => ({
      id: BigInt(one.ID),
      address: one.peerURLs.toSorted().join(","),
      hasStarted: one.clientURLs.length > 0,
    })),
  };
}
