/** The images of etcd, whose flags are also variables: `--name` is `ETCD_NAME`. */
import { ETCD_VERSION } from "../../../servers/common/versions.ts";
import { parseDuration } from "../../../_internal/cli/units.ts";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";
import { closed, type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { readYamlSettings } from "../../image_settings/yaml_settings.ts";

const PEER_PORT = 2_380;
const DEFAULT_PORT = 2_379;
const READ =
  /^(?:name|data-dir|listen-client(?:-http)?-urls|initial-cluster|config-file|auto-compaction-\w+)$/;
/** The flags that stand for a limit of the store. */
const LIMITS: Readonly<Record<string, string>> = {
  "max-request-bytes": "maxRequestBytes",
  "max-txn-ops": "maxTxnOperations",
  "quota-backend-bytes": "quotaBytes",
};
const FIXED: readonly FixedSetting[] = [
  { names: /^(?:(?:client-transport-security\.)?client-cert-auth|enable-v2)$/, value: /^false$/ },
  { names: /^proxy$/, value: /^off$/ },
  { names: /^enable-grpc-gateway$/, value: /^true$/ },
  { names: /^host-whitelist$/, value: /^\*$/ },
  { names: /^cors$/, note: "it refuses requests from web pages" },
  { names: /^(?:experimental-)?watch-progress-notify-interval$/, value: /^(?:10m(?:0s)?|0s?)$/ },
  { names: /^auth-token$/, value: /^simple$/ },
  { names: /^auth-token-ttl$/, value: /^300$/ },
  { names: /^(?:start-from-snapshot|disaster-recovery)$/, value: /^(?:no|false|0)$/i },
  { names: /^(?:experimental-)?enable-v2v3$/, value: /^$/ },
  { names: /^max-concurrent-streams$/, limit: "10000" },
];
/** The rest of `etcd --help`. Those for TLS count only with an `https:` URL, which is refused. */
const HARMLESS: readonly RegExp[] = [
  // The members of a cluster
  /^(?:initial-|peer-|discovery|proxy-|listen-peer-urls$|advertise-client-urls$|max-learners$)/,
  /^(?:heartbeat-interval|election-timeout|pre-vote|strict-reconfig-check|force-new-cluster|raft-\w+-timeout)$/,
  // Storage and connections
  /^(?:wal-dir|snapshot-(?:count|catchup-entries)|max-(?:snapshots|wals)|unsafe-no-fsync|bcrypt-cost)$/,
  /^(?:backend-|grpc-keepalive-|socket-reuse-|compact(?:ion|-hash)-|corrupt-check-|bootstrap-defrag-|memory-mlock$)/,
  /^(?:experimental-|feature-gates$|v2-deprecation$|downgrade-check-time$)/,
  // TLS
  /^(?:client-transport-security\.|client-c|client-key-file$|tls-m|self-signed-cert-validity$)/,
  /^(?:(?:cert|key|ca|trusted-ca)-file|auto-tls|cipher-suites)$/,
  // Logs and metrics
  /^(?:log|warning-|distributed-tracing-|(?:debug|metrics|listen-metrics-urls)$)/,
  /^enable-(?:pprof|log-rotation|distributed-tracing)$/,
];

function flagOf(variable: string): string {
  return variable.slice("ETCD_".length).toLowerCase().replaceAll("_", "-");
}

/** Returns the flags by their names without dashes. A configuration file replaces all others. */
function readConfig(container: Container): ReadonlyMap<string, string> {
  const config = new Map<string, string>();
  for (const name of container.variableNames(/^ETCD_(?!ROOT_PASSWORD|ENDPOINTS$)/)) {
    const value = container.variable(name);
    if (value !== undefined) {
      config.set(flagOf(name), value);
    }
  }
  for (const [flag, value = "true"] of readFlags(container.args)) {
    config.set(flag.replace(/^--?/, ""), value);
  }

  const file = config.get("config-file");
  return file === undefined
    ? config
    : new Map(readYamlSettings(container, container.resolve(file)));
}

function dataPaths(container: Container): string[] {
  const config = readConfig(container);
  const given = config.get("data-dir");
  if (given !== undefined) return [given];
  if (container.isBitnami) return ["/bitnami/etcd/data"];
  // The working directory differs between the images.
  const mounted = container.mounts.folders().filter((path) => /etcd|data/.test(path));
  return [`${config.get("name") ?? "default"}.etcd`, ...mounted];
}

/** A retention without a unit is in hours, and 0 turns compaction off. */
function readCompaction(
  container: Container,
  config: ReadonlyMap<string, string>,
): { revisions: number } | { ageMs: number } | undefined {
  const retention = config.get("auto-compaction-retention") ?? "0";
  const isByRevision = config.get("auto-compaction-mode") === "revision";
  const amount = isByRevision
    ? Number(retention)
    : parseDuration(retention.replace(/^\d+$/, "$&h"));
  if (amount === undefined || !(amount >= 0)) {
    container.fail(`--auto-compaction-retention cannot be "${retention}"`);
  }
  if (amount === 0) return undefined;
  return isByRevision ? { revisions: amount } : { ageMs: amount };
}

function read(container: Container): Reading {
  container.runsAs(ETCD_VERSION);
  const config = readConfig(container);
  const limits: Record<string, number> = {};
  for (const [name, value] of config) {
    if (Object.hasOwn(LIMITS, name)) {
      if (!/^\d{1,15}$/.test(value)) {
        container.fail(`--${name} needs a whole number, not "${value}"`);
      }
      if (Number(value) > 0) limits[LIMITS[name]!] = Number(value);
    } else if (!READ.test(name)) {
      // etcd passes over a variable that is none of its flags.
      const isVariable = container.variableNames(/^ETCD_/).some((other) => flagOf(other) === name);
      const table = isVariable ? FIXED : closed(FIXED, HARMLESS);
      reportUnread(container, table, [name, value], `--${name}`);
    }
  }

  const urls = ["listen-client-urls", "listen-client-http-urls"].map((name) => config.get(name))
    .join();
  if (urls.includes("https:")) container.refuse("TLS");
  const ports = [...urls.matchAll(/:(\d+)\/?(?:,|$)/g)];
  const [port = DEFAULT_PORT, ...twinPorts] = new Set(ports.map(([, digits]) => Number(digits)));
  const members = [...config.get("initial-cluster")?.matchAll(/\/\/([^:,/]+)/g) ?? []];
  const peerPort = /:(\d+)\/?(?:,|$)/.exec(config.get("listen-peer-urls") ?? "")?.[1] ?? PEER_PORT;
  return {
    port,
    twinPorts,
    idlePorts: { [peerPort]: "the protocol between members" },
    peers: members.map(([, host]) => host!),
    settings: {
      password: container.isBitnami ? container.needed("ETCD_ROOT_PASSWORD") : undefined,
      limits: Object.keys(limits).length > 0 ? limits : undefined,
      autoCompaction: readCompaction(container, config),
    },
  };
}

export const IMAGES: readonly Image[] = [{
  names: /^(?:(?:coreos|etcd-development|bitnami(?:legacy)?)\/)?etcd$/,
  describe: () => ({ ports: [DEFAULT_PORT, 2_380] }),
  programs: /^(?:etcd|run\.sh)$/,
  dataPaths,
  variables: /^ETCD_(?!ENDPOINTS$)/,
  read,
}];
