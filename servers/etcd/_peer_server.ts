/** The accepting side of `_peer_client.ts`: decides who counts as a member. */
import { isIP } from "node:net";
import { isSameSecret } from "../../_internal/net/secret.ts";
import { clientCertificateOf, type ConnectionInfo } from "../../web/http2/mod.ts";
import type { RpcTransport } from "../../raft/mod.ts";
import { isIssuedFor } from "./_certificate_names.ts";
import { commonNameOf } from "./_dispatcher.ts";
import { authorizationOf, GONE, MEMBERS_PATH, type PeerCredentials } from "./_peer_client.ts";
import type { EtcdMember } from "./member.ts";
import type { EtcdPeerTls } from "./server.ts";

function hasSecret(request: Request, secret: string): boolean {
  return isSameSecret(request.headers.get("authorization") ?? "", authorizationOf(secret));
}

function hasAllowedName(
  info: ConnectionInfo,
  { allowedCommonName, allowedHostname }: EtcdPeerTls,
): boolean {
  const shown = clientCertificateOf(info);
  if (allowedCommonName !== undefined && commonNameOf(shown) !== allowedCommonName) return false;
  if (allowedHostname === undefined) return true;
  return Boolean(
    shown?.certificate[isIP(allowedHostname) ? "checkIP" : "checkHost"](allowedHostname),
  );
}

/** Serves a request of another member, or of one that wants to join. */
export async function servePeer(
  request: Request,
  info: ConnectionInfo,
  host: PeerCredentials & { member: EtcdMember; transport: RpcTransport },
): Promise<Response> {
  const { member, transport, peerSecret, peerTls } = host;
  if (!member.admitsPeers) {
    return new Response("with authentication, members need a peer secret or ports of their own", {
      status: 403,
    });
  }
  if (peerSecret !== undefined && !hasSecret(request, peerSecret)) {
    return new Response("the peer secret is missing or wrong", { status: 401 });
  }
  if (peerTls !== undefined && !hasAllowedName(info, peerTls)) {
    return new Response("client certificate authentication failed", { status: 403 });
  }
  const certificate = peerTls?.skipClientSanVerification ? undefined : clientCertificateOf(info);
  const caller = "hostname" in info.remoteAddr ? info.remoteAddr.hostname : undefined;
  if (peerTls && certificate && caller && !await isIssuedFor(certificate.certificate, caller)) {
    return new Response(`the client certificate is not valid for ${caller}`, { status: 403 });
  }
  if (new URL(request.url).pathname === MEMBERS_PATH) {
    const list = await member.call("Cluster", "memberList", {});
    return new Response(
      JSON.stringify(list, (_, value) => typeof value === "bigint" ? String(value) : value),
    );
  }
  const [, cluster, id, address] =
    /^(\d{1,20}) (\d{1,20}) (.+)$/.exec(request.headers.get("raft-sender") ?? "") ?? [];
  if (id === undefined || !request.headers.has("upgrade") || info.upgrade === undefined) {
    return new Response("this path serves the members of a cluster", { status: 400 });
  }
  if (BigInt(cluster!) !== member.node.clusterId) {
    return new Response("cluster ID mismatch", { status: 412 });
  }
  if (member.wasRemoved(BigInt(id))) {
    return new Response("the member has been permanently removed from the cluster", {
      status: GONE,
    });
  }
  // It may have joined, and been elected, while this member was away.
  if (!transport.hasAddress(BigInt(id))) transport.setAddress(BigInt(id), address);
  return info.upgrade({}, (stream) => transport.accept(stream));
}
