/** etcd's flags and `ETCD_…` variables, as options of a server. */
import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey, X509Certificate } from "node:crypto";
import { formatPem, pemCertificates, pemPrivateKey, readPem } from "../../_internal/pem.ts";
import { readArguments, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { decodeText } from "../../_internal/text_file.ts";
import type { JwtAlgorithm } from "../../web/middleware/mod.ts";
import { defined } from "../_defined.ts";
import { parseConfigFile } from "./_config_file.ts";
import { parseUrl } from "./_listeners.ts";
import { selfSigned } from "./_self_signed.ts";
import { bootstrap } from "./bootstrap.ts";
import type { EtcdAuthOptions } from "./member_options.ts";
import type { EtcdPeerTls, EtcdServerOptions, EtcdTls } from "./server.ts";

/** The help, and also the list of flags: one that is followed by a word takes a value. */
export const ETCD_USAGE = `Usage: ${commandName("raft", "etcd")} [flags]

Runs a member with etcd's flags. ETCD_DATA_DIR and the like stand for flags that are not given.

Member
  --config-file FILE                     YAML, in place of all other flags and variables
  --name NAME                            [default: default]
  --data-dir FOLDER                      [default: NAME.etcd]
  --listen-client-urls URLS              [default: http://localhost:2379]
  --listen-peer-urls URLS                [default: http://localhost:2380]
  --listen-metrics-urls URLS             for /metrics and the probes only
  --advertise-client-urls URLS           [default: those it listens on]
  --heartbeat-interval MS                [default: 100]
  --election-timeout MS                  [default: 1000]
  --log-level LEVEL                      debug, info, warn or error [default: info]
  --debug                                the level debug
Cluster
  --initial-advertise-peer-urls URLS     [default: those it listens on]
  --initial-cluster NAME=URL,…           [default: this member alone]
  --initial-cluster-state STATE          new or existing [default: new]
  --initial-cluster-token TEXT           [default: etcd-cluster]
  --strict-reconfig-check                refuse changes that cost the quorum [default: true]
  --force-new-cluster                    go on alone, when the other members are lost for good
  --region NAME                          where this member runs
  --preferred-region NAME                where the leader should run
  --max-staleness DURATION               bound for serializable reads
Storage and limits
  --snapshot-count N                     [default: 10000]
  --quota-backend-bytes N                [default: 2 GiB]
  --max-request-bytes N                  [default: 1.5 MiB]
  --max-txn-ops N                        [default: 128]
  --max-concurrent-streams N             [default: 10000]
  --auto-compaction-mode MODE            periodic or revision [default: periodic]
  --auto-compaction-retention VALUE      hours, a duration such as 30m, or revisions
  --experimental-watch-progress-notify-interval DURATION  [default: 10m]
TLS for clients
  --cert-file FILE  --key-file FILE  --auto-tls
  --trusted-ca-file FILE  --client-cert-auth  --client-crl-file FILE
TLS between members
  --peer-cert-file FILE  --peer-key-file FILE  --peer-auto-tls
  --peer-trusted-ca-file FILE  --peer-client-cert-auth  --peer-crl-file FILE
  --peer-cert-allowed-cn NAME  --peer-cert-allowed-hostname NAME
  --experimental-peer-skip-client-san-verification  admit a certificate that names other hosts
Authentication
  --auth-token SPEC                      simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m
  --auth-token-ttl SECONDS               [default: 300]
  --bcrypt-cost N                        [default: 10]
Accepted without effect
  --pre-vote  --enable-grpc-gateway  --experimental-enable-lease-checkpoint  (always on)
  --experimental-initial-corrupt-check   (checksums are always verified; members are not compared)
  --enable-v2=false  --logger NAME  --log-outputs LIST  --max-snapshots N  --max-wals N
  --metrics LEVEL                        basic or extensive
  --grpc-keepalive-min-time DURATION`;

const DECLARED = [...ETCD_USAGE.matchAll(/--([a-z\d-]+)( [A-Z])?/g)];
const UNIT_MS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** The value of a variable; undefined where it is not set, or may not be read. */
export function readVariable(variable: string): string | undefined {
  const isAllowed = Deno.permissions.querySync({ name: "env", variable }).state === "granted";
  return isAllowed ? Deno.env.get(variable) : undefined;
}

/** Reads a file that a person wrote, with or without a byte order mark. */
export function readText(path: string): string {
  return decodeText(Deno.readFileSync(path), path).text;
}

/** Milliseconds of a duration as Go writes it: `1h30m`. */
function readDuration(flag: string, value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  const parts = [...value.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/gy)];
  if (parts.map(([part]) => part).join("") !== value) {
    throw new UsageError(`--${flag} needs a duration such as 30s, not "${value}".`);
  }
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0) ||
    undefined;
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

  static parse(args: readonly string[]): Flags | "help" | "version" {
    const switches = DECLARED.filter(([, , value]) => value === undefined).map(([flag]) => flag);
    const names = DECLARED.map(([, name]) => name!);
    const valued = args.map((arg) => switches.includes(arg) ? `${arg}=true` : arg);
    const parsed = readArguments(valued, { text: names, words: [0, 0] });
    if (typeof parsed === "string") return parsed;
    const valueOf = (name: string) =>
      parsed.text[name] ??
        (readVariable(`ETCD_${name.toUpperCase().replaceAll("-", "_")}`) || undefined);
    const path = valueOf("config-file");
    return new Flags(
      path
        ? { ...parseConfigFile(readText(path), path, names), "config-file": path }
        : Object.fromEntries(names.map((name) => [name, valueOf(name)])),
    );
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

  duration(name: string): number | undefined {
    return readDuration(name, this.text(name));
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
    tokenTtlMs: readDuration("auth-token ttl", settings.get("ttl")) ??
      (flags.number("auth-token-ttl") ?? 300) * 1000,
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
  return ageMs === undefined ? undefined : { ageMs };
}

function storeOptionsOf(flags: Flags): EtcdServerOptions {
  return defined({
    heartbeatMs: flags.number("heartbeat-interval") ?? 100,
    electionMs: flags.number("election-timeout") ?? 1000,
    snapshotEntries: flags.number("snapshot-count"),
    autoCompaction: compactionOf(flags),
    strictReconfigCheck: flags.isOn("strict-reconfig-check", true),
    watchProgressMs: flags.duration("experimental-watch-progress-notify-interval"),
    region: flags.text("region"),
    preferredRegion: flags.text("preferred-region"),
    maxStalenessMs: flags.duration("max-staleness"),
    auth: authOf(flags),
    limits: defined({
      quotaBytes: flags.number("quota-backend-bytes"),
      maxRequestBytes: flags.number("max-request-bytes"),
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
  const listenPeerUrls = flags.list("listen-peer-urls") ?? ["http://localhost:2380"];
  const peerUrls = flags.list("initial-advertise-peer-urls") ?? listenPeerUrls;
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
    ...defined({ peerTls: peerTlsOf(flags), peerSecret: readVariable("RAFT_PEER_SECRET") }),
  };
  return {
    ...shared,
    ...storeOptionsOf(flags),
    ...defined({
      listenPeerUrls,
      listenClientUrls: flags.list("listen-client-urls") ?? ["http://localhost:2379"],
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
