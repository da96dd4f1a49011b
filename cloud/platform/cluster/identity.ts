/** Who a node is: what its folder remembers, what its options change, and for a new node what the cluster tells it. */
import { randomBytes } from "node:crypto";
import { isIP } from "node:net";
import { isAnyAddress, isLoopback } from "../../../_internal/net/address.ts";
import { checkOptions, type OptionRules } from "../../../_internal/options.ts";
import type { Log } from "../../../_internal/log.ts";
import { timeoutSignal } from "../../../_internal/time.ts";
import type { EtcdClient } from "../../../servers/etcd/client.ts";
import { PlatformError } from "../platform_error.ts";
import { createAuthority } from "../../../servers/common/net/private_authority.ts";
import { callNode, connectNode, DEFAULT_PORT, fetchAuthority } from "./dial.ts";
import type { ClusterKeys, ExternalEtcd, NodeFile } from "./folder.ts";
import { lastingPort, onLastingPort, probePort } from "./lasting_ports.ts";
import { type Applicant, checkNodeName, present } from "./_roster.ts";
import { createToken, fingerprintIn, fingerprintOf } from "./_tokens.ts";

/** Options of `openMember()`. The folder remembers them, so a later start needs only `folder`. */
export interface MemberOptions {
  folder: string;
  /** [default: the next free `node-N`] */
  name?: string | undefined;
  /** The address to listen on. [default: 127.0.0.1, or with `join` the address that reaches the cluster] */
  hostname?: string | undefined;
  /** The host at which others reach this node; needed with 0.0.0.0. [default: `hostname`] */
  advertise?: string | undefined;
  /** The API's port; 0 for a free one. [default: 8443] */
  port?: number | undefined;
  /** etcd's port for clients; members use the next. 0 for free ones. [default: 2379, or if that is taken 0] */
  etcdPort?: number | undefined;
  /** Keeps the state in an existing etcd cluster. Nodes that join are told of it. */
  etcd?: ExternalEtcd | undefined;
  /** A node of the cluster, and the join token. Without it, an empty folder starts a new cluster. */
  join?: { url: string; token: string } | undefined;
  /** The node's own settings, which are merged with those that the folder remembers. */
  settings?: object | undefined;
  /** Starts a new cluster with the keys of an old one. The folder holds a node only once `load` has resolved. */
  restore?:
    | { keys: ClusterKeys; load(etcd: EtcdClient, prefix: string): Promise<void> }
    | undefined;
  log?: Log | undefined;
}

/** A node's response to a join. */
export type Admission = Pick<NodeFile, "name" | "keys" | "external" | "members">;
type Place = Pick<NodeFile, "hostname" | "host" | "port" | "isPortLoose" | "etcdPort" | "peerPort">;

const ETCD_PORT = 2_379;
const JOIN_TIMEOUT_MS = 30_000;
const HOST = {
  expected: "an IP address or a host name, without a port",
  test: (host: unknown) =>
    typeof host === "string" && (isIP(host) > 0 || /^[a-z\d][a-z\d.-]{0,252}$/i.test(host)),
};
const RULES: OptionRules<MemberOptions> = {
  folder: "string",
  name: "string",
  hostname: HOST,
  advertise: HOST,
  port: "port",
  etcdPort: "port",
  etcd: "object",
  join: "object",
  settings: "object",
  restore: "object",
  log: "log",
};
const ETCD_RULES: OptionRules<ExternalEtcd> = {
  urls: "strings",
  ca: "string",
  cert: "string",
  key: "string",
  prefix: "string",
};
const APPLICANT_RULES: OptionRules<Applicant> = {
  name: "string",
  id: { expected: "hexadecimal", test: (id) => /^[\da-f]{16}$/.test(id as string) },
  host: HOST,
  port: "port",
  etcdPort: "port",
  peerPort: "port",
};

const invalid = (message: string) => new PlatformError("invalid_argument", message);
const requiring = (...required: string[]) => ({ required, error: invalid });

export function checkMemberOptions(given: MemberOptions): MemberOptions {
  const options = checkOptions("a node", given, RULES, requiring("folder"));
  const { name, join, etcd, etcdPort } = options;
  if (name !== undefined) checkNodeName(name);
  if (join) {
    checkOptions("join", join, { url: "string", token: "string" }, requiring("url", "token"));
  }
  if (etcd) {
    const { urls, ca, cert, key, prefix } = checkOptions(
      "etcd",
      etcd,
      ETCD_RULES,
      requiring("urls"),
    );
    if (join) throw invalid("A node that joins uses the cluster's etcd: leave out --etcd");
    if (etcdPort) throw invalid("--etcd-port has no effect with --etcd");
    if (urls.length === 0 || !urls.every((url) => /^https?:\/\/[^/\s@]+:\d+\/?$/.test(url))) {
      throw invalid("--etcd needs URLs such as https://10.0.0.5:2379");
    }
    if (
      urls.some((url) => url.startsWith("http:")) && (ca || cert || urls.join().includes("https:"))
    ) {
      throw invalid("With TLS, all URLs of --etcd begin with https://");
    }
    if (!cert !== !key) throw invalid("--etcd-cert and --etcd-key go together");
    if (prefix !== undefined && !/^\/.+\/$/.test(prefix)) {
      throw invalid("--etcd-prefix begins and ends with a slash, as /staging/ does");
    }
  }
  return options;
}

export function checkApplicant(given: Applicant): Applicant {
  const required = requiring("id", "host", "port", "etcdPort", "peerPort");
  const applicant = checkOptions("a join", given, APPLICANT_RULES, required);
  if (applicant.name !== undefined) checkNodeName(applicant.name);
  return applicant;
}

export function applicantOf(
  { id, host, port, etcdPort, peerPort }: Applicant,
): Omit<Applicant, "name"> {
  return { id, host, port, etcdPort, peerPort };
}

async function pickEtcdPorts(hostname: string, wanted: number | undefined): Promise<number[]> {
  if (wanted) return [await probePort(hostname, wanted), await probePort(hostname, wanted + 1)];
  const port = await lastingPort(hostname, wanted === 0 ? undefined : ETCD_PORT);
  return [port, await lastingPort(hostname, port === ETCD_PORT ? port + 1 : undefined)];
}

/** Refuses options that contradict what a folder holds. */
function checkAgainst(old: NodeFile, { folder, name, join, etcd, restore }: MemberOptions): void {
  const refuse = (reason: string) => invalid(`Cannot use ${folder}: ${reason}`);
  if (restore) throw refuse("it holds a node already. Restore into an empty folder");
  if (name !== undefined && name !== old.name) throw refuse(`it holds ${old.name}, not ${name}`);
  if (join && fingerprintIn(join.token, "join") !== fingerprintOf(old.keys.authority.cert)) {
    throw refuse("it holds a node of another cluster");
  }
  if (etcd && (!old.external || (etcd.prefix ?? old.external.prefix) !== old.external.prefix)) {
    throw refuse(`its state is elsewhere. Move it with "backup" and "restore --etcd"`);
  }
}

/** Decides on a node's identity and addresses. `bind` takes the API's port and returns its number. */
export async function identify(
  options: MemberOptions,
  old: NodeFile | undefined,
  bind: (hostname: string, port: number) => Promise<number>,
): Promise<NodeFile> {
  const { join, etcd, advertise } = options;
  if (old) checkAgainst(old, options);
  const cluster = join && !old
    ? await fetchAuthority(join.url, fingerprintIn(join.token, "join"))
    : undefined;
  const hostname = options.hostname ?? old?.hostname ??
    (advertise && !isLoopback(advertise) ? "0.0.0.0" : cluster?.localHost ?? "127.0.0.1");
  const known = old?.host ?? cluster?.localHost;
  const keepsHost = hostname === old?.hostname ||
    isAnyAddress(hostname) && !isLoopback(known ?? "");
  const host = advertise ?? (keepsHost ? known : undefined) ?? hostname;
  if (isAnyAddress(host) || isLoopback(hostname) && !isLoopback(host)) {
    throw invalid(
      `Cannot listen on ${hostname} as ${host}: --host and --advertise name this machine as others reach it`,
    );
  }
  const wanted = options.port || old?.port || (options.port ?? DEFAULT_PORT);
  const isPortLoose = old ? old.isPortLoose && !options.port : join && wanted === 0;
  const port = wanted === 0 || isPortLoose
    ? await onLastingPort(wanted || undefined, (port) => bind(hostname, port))
    : await bind(hostname, wanted);
  const [etcdPort, peerPort] = old && (options.etcdPort || old.etcdPort) === old.etcdPort
    ? [old.etcdPort, old.peerPort]
    : await pickEtcdPorts(hostname, etcd ? 0 : options.etcdPort);
  const place: Place = {
    hostname,
    host,
    port,
    isPortLoose,
    etcdPort: etcdPort!,
    peerPort: peerPort!,
  };
  const settings = { ...old?.settings, ...JSON.parse(JSON.stringify(options.settings ?? {})) };
  if (old) {
    const isMoved = host !== old.host || etcdPort !== old.etcdPort;
    if (isMoved && old.raft && present(old.members).length > 1) {
      throw invalid(
        `Cannot change the address of ${old.name}, where the other nodes expect its etcd. Remove it and join again`,
      );
    }
    const external = old.external && { ...old.external, ...JSON.parse(JSON.stringify(etcd ?? {})) };
    return { ...old, ...place, settings, external };
  }
  const node = { version: 1, id: randomBytes(8).toString("hex"), ...place, settings } as const;
  if (join) return { ...node, ...await apply(join, cluster!.ca, { ...node, name: options.name }) };
  const keys = options.restore?.keys ?? createKeys();
  return { ...node, name: options.name ?? "node-1", keys, external: etcd, members: {} };
}

export function createKeys(): ClusterKeys {
  const authority = createAuthority();
  return {
    authority,
    token: createToken("admin", authority.cert),
    joinToken: createToken("join", authority.cert),
    secretKey: randomBytes(32).toString("base64"),
  };
}

async function apply(
  { url, token }: { url: string; token: string },
  ca: string,
  applicant: Applicant,
): Promise<Admission> {
  await using client = (await connectNode(url, { authorities: [ca] })).client;
  using late = timeoutSignal(JOIN_TIMEOUT_MS);
  const body = JSON.stringify({ ...applicantOf(applicant), name: applicant.name });
  const init = { method: "POST", body, signal: late.signal };
  return await (await callNode(client, token, "join", init)).json();
}
