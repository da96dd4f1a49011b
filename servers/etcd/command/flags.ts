/** etcd's flags and `ETCD_…` variables, as options of a server. */
import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey, X509Certificate } from "node:crypto";
import { defined } from "../../../_internal/defined.ts";
import { formatPem, pemCertificates, pemPrivateKey, readPem } from "../../../_internal/pem.ts";
import {
  readArguments,
  readDuration,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../../_internal/cli/command_line.ts";
import { type Options, optionsOf } from "../../../_internal/cli/commands.ts";
import { readSecretFile, serverFlags } from "../../../_internal/cli/server_options.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { optionalVariable } from "../../../_internal/permissions.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import type { JwtAlgorithm } from "../../../web/middleware/mod.ts";
import { parseConfigFile } from "./_config_file.ts";
import { parseUrl } from "../_listeners.ts";
import { selfSigned } from "../_self_signed.ts";
import { bootstrap } from "../bootstrap.ts";
import type { EtcdAuthOptions } from "../member_options.ts";
import type { EtcdPeerTls, EtcdServerOptions, EtcdTls } from "../server.ts";

const NO_EFFECT = "Accepted without effect.";
const ALWAYS_ON = "Always on.";

/** etcd's own flags. Each may also come from its `ETCD_…` variable, or from the configuration file. */
const ETCD_FLAGS: Options = {
  "--config-file <file>": "YAML, in place of all of etcd's other flags and variables.",
  "--name <name>": "The member's name. [default: default]",
  "--data-dir <folder>": null,
  "--listen-client-urls <urls>": "In place of --host and --port. [default: http://localhost:2379]",
  "--listen-peer-urls <urls>": "[default: http://localhost:2380]",
  "--listen-metrics-urls <urls>": "For /metrics and the probes only.",
  "--advertise-client-urls <urls>": "[default: those it listens on]",
  "--heartbeat-interval <duration>": "In milliseconds without a unit. [default: 100]",
  "--election-timeout <duration>": "In milliseconds without a unit. [default: 1000]",
  "--log-level <level>": "debug, info, warn or error. [default: info]",
  "--debug": "The level debug.",
  "--initial-advertise-peer-urls <urls>": "[default: those it listens on]",
  "--initial-cluster <name=url,…>": "[default: this member alone]",
  "--initial-cluster-state <state>": "new or existing. [default: new]",
  "--initial-cluster-token <text>": "[default: etcd-cluster]",
  "--strict-reconfig-check": "Refuse changes that cost the quorum. [default: true]",
  "--force-new-cluster": "Go on alone, when the other members are lost for good.",
  "--region <name>": "Where this member runs.",
  "--preferred-region <name>": "Where the leader should run.",
  "--max-staleness <duration>": "The bound for serializable reads.",
  "--snapshot-count <number>": "The entries between snapshots. [default: 10000]",
  "--quota-backend-bytes <size>": "[default: 2gb]",
  "--max-request-bytes <size>": "[default: 1.5mb]",
  "--max-txn-ops <number>": "[default: 128]",
  "--max-concurrent-streams <number>": "[default: 10000]",
  "--auto-compaction-mode <mode>": "periodic or revision. [default: periodic]",
  "--auto-compaction-retention <value>": "Hours, a duration such as 30m, or revisions.",
  "--experimental-watch-progress-notify-interval <duration>": "[default: 10m]",
  "--cert-file <file>": null,
  "--key-file <file>": null,
  "--auto-tls": "Serve clients with a self-signed certificate.",
  "--trusted-ca-file <file>": "Require a client certificate from this authority.",
  "--client-cert-auth": "Take the certificate's common name as the user.",
  "--client-crl-file <file>": "Revoked client certificates.",
  "--peer-cert-file <file>": "Use TLS between members, with this certificate.",
  "--peer-key-file <file>": "Its private key.",
  "--peer-auto-tls": "Use TLS between members, with a self-signed certificate.",
  "--peer-trusted-ca-file <file>": "The authority of the members' certificates.",
  "--peer-client-cert-auth": "Require a certificate of connecting members.",
  "--peer-crl-file <file>": "Revoked certificates of members.",
  "--peer-cert-allowed-cn <name>": "The common name that a member's certificate must have.",
  "--peer-cert-allowed-hostname <name>": "A host name that it must be valid for.",
  "--experimental-peer-skip-client-san-verification": "Admit one that names other hosts.",
  "--auth-token <spec>": "simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m.",
  "--auth-token-ttl <duration>": "In seconds without a unit. [default: 300]",
  "--bcrypt-cost <number>": "[default: 10]",
  "--pre-vote": ALWAYS_ON,
  "--enable-grpc-gateway": ALWAYS_ON,
  "--experimental-enable-lease-checkpoint": ALWAYS_ON,
  "--experimental-initial-corrupt-check":
    "Checksums are always verified; members are not compared.",
  "--enable-v2": "Only as --enable-v2=false.",
  "--logger <name>": NO_EFFECT,
  "--log-outputs <list>": NO_EFFECT,
  "--max-snapshots <number>": NO_EFFECT,
  "--max-wals <number>": NO_EFFECT,
  "--metrics <level>": "basic or extensive; without effect.",
  "--grpc-keepalive-min-time <duration>": NO_EFFECT,
};

/**
 * The options of `etcd serve`. Those of every server have no variables: Kubernetes and Docker set
 * `ETCD_PORT` to other things.
 */
export const ETCD_OPTIONS: Options = {
  ...serverFlags(2_379),
  "--data <folder>": "The data folder; also --data-dir. [default: NAME.etcd]",
  "--password-file <file>": "Enable authentication, with this password for the user root.",
  "--tls-cert <file>": "Serve clients with TLS, with this certificate; also --cert-file.",
  "--tls-key <file>": "The certificate's private key; also --key-file.",
  ...ETCD_FLAGS,
};

/** The options of every server that are one of etcd's under another name. */
const RENAMED = { "data": "data-dir", "tls-cert": "cert-file", "tls-key": "key-file" };

/** Reads a file that a person wrote, which must be UTF-8. */
export function readText(path: string): string {
  return decodeText(Deno.readFileSync(path), path);
}

/** Splits `a=1,b=2`. */
function readPairs(text: string): [string, string][] {
  return text.split(",").map((pair) => /^([^=]*)=?(.*)$/s.exec(pair)!.slice(1) as [string, string]);
}

export class Flags {
  readonly #values: Record<string, string | undefined>;

  private constructor(values: Record<string, string | undefined>) {
    this.#values = values;
  }

  /** Reads the arguments by etcd's rules, under which a switch may have a value: `--pre-vote=0`. */
  static parse(args: readonly string[]): Flags | "help" | "version" {
    const options = optionsOf({ options: ETCD_OPTIONS });
    const switches = options.filter(({ kind }) => kind === "flags").map(({ spec }) => spec);
    // floor-ignore: etcd's switches take values
    const parsed = readArguments(args.map((arg) => switches.includes(arg) ? `${arg}=true` : arg), {
      text: options.map(({ name }) => name),
      words: [0, 0],
    });
    if (typeof parsed === "string") return parsed;
    const { text } = parsed;
    const names = optionsOf({ options: ETCD_FLAGS }).map(({ name }) => name);
    const valueOf = (name: string) =>
      text[name] ??
        (optionalVariable(`ETCD_${name.toUpperCase().replaceAll("-", "_")}`) || undefined);
    const path = valueOf("config-file");
    const values: Record<string, string | undefined> = path
      ? { ...parseConfigFile(readText(path), path, names), "config-file": path }
      : Object.fromEntries(names.map((name) => [name, valueOf(name)]));
    for (const [ours, theirs] of Object.entries(RENAMED)) {
      if (text[ours] && text[theirs]) {
        throw new UsageError(`Give --${ours} or --${theirs}, not both.`);
      }
      values[theirs] = text[ours] ?? values[theirs];
    }
    if (
      (text.host ?? text.port) !== undefined || text["tls-cert"] && !values["listen-client-urls"]
    ) {
      if (text["listen-client-urls"]) {
        throw new UsageError("Give --listen-client-urls, or --host and --port.");
      }
      const scheme = values["cert-file"] || /^(?:true|1)$/.test(values["auto-tls"] ?? "")
        ? "https"
        : "http";
      const authority = authorityOf(text.host ?? "127.0.0.1", readPort("port", text.port) ?? 2_379);
      values["listen-client-urls"] = `${scheme}://${authority}`;
    }
    for (const name of ["port", "password-file", "log-format"]) values[name] = text[name];
    return new Flags(values);
  }

  text(name: string): string | undefined {
    return this.#values[name];
  }

  /** One of some words; the first is the default. */
  choice(name: string, ...words: string[]): string {
    const value = this.text(name) ?? words[0]!;
    if (words.includes(value)) return value;
    throw new UsageError(
      `--${name} needs one of ${[...new Set(words)].join(", ")}, not "${value}".`,
    );
  }

  isOn(name: string, byDefault = false): boolean {
    return ["true", "1"].includes(this.choice(name, String(byDefault), "true", "false", "1", "0"));
  }

  /** Zero stands for the default, as in etcd. */
  number(name: string): number | undefined {
    return readNumber(name, this.text(name)) || undefined;
  }

  duration(name: string, bareUnit?: "ms" | "s"): number | undefined {
    return readDuration(name, this.text(name), bareUnit) || undefined;
  }

  size(name: string): number | undefined {
    return readSize(name, this.text(name)) || undefined;
  }

  list(name: string): string[] | undefined {
    return this.text(name)?.split(",");
  }

  file(name: string): string | undefined {
    const path = this.text(name);
    return path === undefined ? undefined : readText(path);
  }
}

/** A revocation list as PEM text; etcd also takes DER. */
function readRevocationList(path: string): string {
  const bytes = Buffer.from(Deno.readFileSync(path));
  if (bytes.includes("-----BEGIN")) return bytes.toString();
  return formatPem("X509 CRL", bytes);
}

function tlsOf(flags: Flags, prefix: "" | "peer-"): EtcdTls | undefined {
  const [cert, key, ca] = ["cert-file", "key-file", "trusted-ca-file"].map((name) =>
    flags.file(prefix + name)
  );
  const crl = flags.text(`${prefix || "client-"}crl-file`);
  const found = pemCertificates(ca ?? "");
  const authorities = found.length > 0 ? found : undefined;
  if (
    !authorities &&
    (ca !== undefined || crl !== undefined || flags.isOn(`${prefix}client-cert-auth`))
  ) {
    throw new UsageError(`Checking certificates needs a --${prefix}trusted-ca-file in PEM form.`);
  }
  if (cert === undefined && key === undefined && !authorities) {
    return flags.isOn(`${prefix}auto-tls`) ? selfSigned() : undefined;
  }
  if (!cert || !key) {
    throw new UsageError(`TLS needs --${prefix}cert-file and --${prefix}key-file.`);
  }
  return {
    cert,
    key,
    ...(authorities && { authorities }),
    ...(crl && { revocationLists: [readRevocationList(crl)] }),
  };
}

function peerTlsOf(flags: Flags): EtcdPeerTls | undefined {
  const tls = tlsOf(flags, "peer-");
  return tls && {
    ...tls,
    insecureSkipVerify: flags.text("peer-cert-file") === undefined,
    skipClientSanVerification: flags.isOn("experimental-peer-skip-client-san-verification"),
    ...defined({
      allowedCommonName: flags.text("peer-cert-allowed-cn"),
      allowedHostname: flags.text("peer-cert-allowed-hostname"),
    }),
  };
}

function jwtOf(settings: ReadonlyMap<string, string>): EtcdAuthOptions["jwt"] {
  const algorithm = settings.get("sign-method") as JwtAlgorithm;
  const [privatePath, publicPath = privatePath] = [
    settings.get("priv-key"),
    settings.get("pub-key"),
  ];
  const isSymmetric = /^HS/.test(algorithm);
  if (!/^[HRPE]S(?:256|384|512)$/.test(algorithm) || !publicPath || isSymmetric && !privatePath) {
    throw new UsageError("--auth-token jwt needs a sign-method such as RS256, and a key.");
  }
  if (isSymmetric) {
    const secret = Deno.readFileSync(privatePath!);
    return { algorithm, signingKey: secret, verificationKey: secret };
  }
  const blocks = readPem(readText(publicPath));
  const certificate = blocks.find(({ label }) => label === "CERTIFICATE");
  const publicKey = certificate
    ? new X509Certificate(certificate.text).publicKey
    : createPublicKey(blocks.find(({ label }) => label.endsWith("KEY"))?.text ?? "");
  const privateKey = privatePath && createPrivateKey(pemPrivateKey(readText(privatePath)) ?? "");
  return {
    algorithm,
    verificationKey: publicKey.export({ format: "jwk" }) as JsonWebKey,
    ...(privateKey && { signingKey: privateKey.export({ format: "jwk" }) as JsonWebKey }),
  };
}

function authOf(flags: Flags): EtcdAuthOptions {
  const settings = new Map(readPairs(flags.text("auth-token") ?? "simple"));
  if (!settings.has("simple") && !settings.has("jwt")) {
    throw new UsageError("--auth-token needs simple or jwt.");
  }
  return defined({
    bcryptCost: flags.number("bcrypt-cost"),
    tokenTtlMs: readDuration("auth-token ttl", settings.get("ttl")) ||
      flags.duration("auth-token-ttl", "s") || 300_000,
    jwt: settings.has("jwt") ? jwtOf(settings) : undefined,
    commonNames: flags.isOn("client-cert-auth"),
  });
}

function compactionOf(flags: Flags): EtcdServerOptions["autoCompaction"] {
  const name = "auto-compaction-retention";
  if (flags.choice("auto-compaction-mode", "periodic", "revision") === "revision") {
    const revisions = flags.number(name);
    return revisions === undefined ? undefined : { revisions };
  }
  const ageMs = readDuration(name, flags.text(name)?.replace(/^\d+$/, "$&h"));
  return ageMs ? { ageMs } : undefined;
}

function storeOptionsOf(flags: Flags): EtcdServerOptions {
  return defined({
    heartbeatMs: flags.duration("heartbeat-interval", "ms") ?? 100,
    electionMs: flags.duration("election-timeout", "ms") ?? 1000,
    snapshotEntries: flags.number("snapshot-count"),
    autoCompaction: compactionOf(flags),
    strictReconfigCheck: flags.isOn("strict-reconfig-check", true),
    watchProgressMs: flags.duration("experimental-watch-progress-notify-interval"),
    region: flags.text("region"),
    preferredRegion: flags.text("preferred-region"),
    maxStalenessMs: flags.duration("max-staleness"),
    auth: authOf(flags),
    limits: defined({
      quotaBytes: flags.size("quota-backend-bytes"),
      maxRequestBytes: flags.size("max-request-bytes"),
      maxTxnOperations: flags.number("max-txn-ops"),
    }),
  });
}

/** Reads the files that the flags name, and finds the member's ids. */
export async function serverOptionsOf(flags: Flags): Promise<EtcdServerOptions> {
  if (flags.isOn("enable-v2")) throw new UsageError("The v2 API is not supported.");
  flags.choice("metrics", "basic", "extensive");
  flags.duration("grpc-keepalive-min-time");
  const name = flags.text("name") ?? "default";
  const passwordFile = flags.text("password-file");
  const listenClientUrls = flags.list("listen-client-urls") ?? ["http://localhost:2379"];
  // A second port could be taken, or would let anyone past the password.
  const hasOnePort = (flags.text("port") ?? passwordFile) !== undefined &&
    !flags.text("initial-cluster") && !flags.text("initial-advertise-peer-urls");
  const listenPeerUrls = flags.list("listen-peer-urls") ??
    (hasOnePort ? undefined : ["http://localhost:2380"]);
  const peerUrls = flags.list("initial-advertise-peer-urls") ?? listenPeerUrls ?? listenClientUrls;
  const initialCluster = new Map<string, string[]>();
  for (
    const [member, url] of readPairs(
      flags.text("initial-cluster") ?? peerUrls.map((url) => `${name}=${url}`).join(),
    )
  ) {
    parseUrl(url);
    initialCluster.set(member, [...initialCluster.get(member) ?? [], url]);
  }
  const shared = {
    name,
    dataDir: flags.text("data-dir") ?? `${name}.etcd`,
    ...defined({ peerTls: peerTlsOf(flags), peerSecret: optionalVariable("RAFT_PEER_SECRET") }),
  };
  return {
    ...shared,
    ...storeOptionsOf(flags),
    ...defined({
      listenPeerUrls,
      listenClientUrls,
      password: passwordFile && readSecretFile(passwordFile),
      listenMetricsUrls: flags.list("listen-metrics-urls"),
      advertiseClientUrls: flags.list("advertise-client-urls"),
      maxConcurrentStreams: flags.number("max-concurrent-streams"),
      tls: tlsOf(flags, ""),
    }),
    ...await bootstrap({
      ...shared,
      peerUrls,
      initialCluster,
      forceNewCluster: flags.isOn("force-new-cluster"),
      isExisting: flags.choice("initial-cluster-state", "new", "existing") === "existing",
      ...defined({ token: flags.text("initial-cluster-token") }),
    }),
  };
}
