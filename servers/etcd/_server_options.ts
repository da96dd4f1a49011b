/** The check of an `EtcdServer`'s options. */
import { checkServerTls, PEM_TEXT, PEM_TEXTS } from "../../_internal/net/server_tls.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { POLICY, requiring } from "../../raft/internal.ts";
import { checkEtcdOptions, ETCD_RULES, invalidOption, refuseNulls } from "./member_options.ts";
import type { EtcdPeerTls, EtcdServerOptions, EtcdTls } from "./server.ts";

const RULES: OptionRules<EtcdServerOptions> = {
  ...ETCD_RULES,
  port: "port",
  hostname: "string",
  listenClientUrls: "strings",
  listenPeerUrls: "strings",
  listenMetricsUrls: "strings",
  tls: "object",
  password: "secret",
  peerTls: "object",
  peerSecret: "string",
  signal: "signal",
  maxConcurrentStreams: "positive",
};
const TLS_RULES: OptionRules<EtcdTls> = {
  cert: PEM_TEXT,
  key: PEM_TEXT,
  authorities: PEM_TEXTS,
  revocationLists: PEM_TEXTS,
};
const PEER_TLS_RULES: OptionRules<EtcdPeerTls> = {
  ...TLS_RULES,
  allowedCommonName: "string",
  allowedHostname: "string",
  insecureSkipVerify: "boolean",
  skipClientSanVerification: "boolean",
};

export function checkPeerTls(method: string, tls: EtcdPeerTls): EtcdPeerTls {
  refuseNulls(tls, "allowedCommonName", "allowedHostname");
  return checkOptions(`${method}({ peerTls })`, tls, PEER_TLS_RULES, POLICY);
}

export function checkServerOptions(given: EtcdServerOptions): EtcdServerOptions {
  const method = "EtcdServer.start";
  const options = checkEtcdOptions(method, given, RULES);
  const { tls, peerTls, listenClientUrls, listenPeerUrls } = options;
  // As from an environment variable that is not set: that must not open the cluster.
  if ("peerSecret" in given && !given.peerSecret) throw invalidOption("peerSecret is empty");
  if ("password" in given && !given.password) throw invalidOption("password is empty");
  const hasPeers = options.join || (options.members?.size ?? 1) > 1;
  if (options.password && hasPeers && !listenPeerUrls && !options.peerSecret) {
    throw invalidOption("with a password, members need peerSecret or listenPeerUrls");
  }
  if (options.password && options.auth?.external) {
    throw invalidOption("give password or auth.external, not both");
  }
  if (listenClientUrls?.length === 0) throw invalidOption("listenClientUrls is empty");
  if (peerTls && !listenPeerUrls) throw invalidOption("peerTls needs listenPeerUrls");
  if (tls && "certFile" in tls) {
    const owner = `${method}({ tls })`;
    if ("ca" in tls) throw invalidOption("tls takes authorities, not ca");
    options.tls = checkServerTls(owner, tls, POLICY) as typeof tls;
  } else if (tls) {
    options.tls = checkOptions(`${method}({ tls })`, tls, TLS_RULES, requiring("cert", "key"));
  }
  if (peerTls) options.peerTls = checkPeerTls(method, peerTls);
  return options;
}
