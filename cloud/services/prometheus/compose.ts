/** The images of Prometheus, and of Alertmanager, for which the same server's notifier stands in. */
import { ALERTMANAGER_VERSION, PROMETHEUS_VERSION } from "../../../servers/common/versions.ts";
import { OPTIONAL_APIS, type OptionalApi } from "../../../servers/common/prometheus_apis.ts";
import { posix } from "node:path";
import { globToRegExp } from "@std/path";
import { parseSize } from "../../../_internal/cli/units.ts";
import { parsePrometheusDuration } from "../../../_internal/go_text.ts";
import {
  type Container,
  type Image,
  type Link,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";
import { closed, type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { readYamlSettings } from "../../image_settings/yaml_settings.ts";

const PROMETHEUS_PORT = 9_090;
const ALERTMANAGER_PORT = 9_093;
const DAY_MS = 86_400_000;
const FIXED: readonly FixedSetting[] = [
  { names: /^--web\.config\.file$/, value: /^$/ },
  { names: /^--agent$/, value: /^false$/ },
  { names: /^--query\.lookback-delta$/, value: /^(?:5m|300s)$/ },
  { names: /^--query\.max-samples$/, limit: "50000000" },
  { names: /^--query\.timeout$/, limit: "2m" },
  { names: /^--web\.cors\.origin$/, note: "it refuses requests from web pages" },
  {
    names: /^--enable-feature$/,
    value:
      /^(?!.*\b(?:agent|native-histograms|expand-external-labels|extra-scrape-metrics|created-timestamp-zero-ingestion|promql-delayed-name-removal|type-and-unit-labels)\b)/,
  },
];
/** The flags of both programs that only tune them. */
const HARMLESS: readonly RegExp[] = [
  /^--(?:no-)?(?:alertmanager|alerts|auto-gomemlimit|cluster|config|data|discovery|dispatch|log|scrape|silences|storage)\./,
  /^--(?:no-)?auto-go(?:maxprocs|memlimit)$/,
  /^--(?:query\.max-concurrency|rules\.(?:max-concurrent-evals|alert\.(?:resend-delay|for-outage-tolerance|for-grace-period)))$/,
  /^--web\.(?:console\.\w+|page-title|user-assets|(?:read-)?timeout|get-concurrency|max-(?:connections|notifications-subscribers))$/,
  /^--web\.remote-write-receiver\.accepted-protobuf-messages$/,
];
/** The groups of both programs' flags. They exit at a flag of any other. */
const KNOWN_FLAG =
  /^--(?:no-)?(?:(?:alertmanager|alerts|auto-gomemlimit|cluster|config|data|discovery|dispatch|log|query|rules|scrape|silences|storage|web)\.|(?:agent|auto-gomaxprocs|auto-gomemlimit|enable-feature)$)/;
/** The image's own configuration would post to a port that nothing has. */
const WITHOUT_RECEIVERS = "route: { receiver: none }\nreceivers: [{ name: none }]\n";
const RECEIVER_KIND = /^receivers\.(?!(?:webhook|slack|email|pagerduty)_)(\w+_configs)\b/;

/** The flags that both programs have. */
interface Flags {
  /** The path of the configuration in the container, if it is mounted. */
  readonly config: string | undefined;
  readonly port: number;
  readonly routePrefix: string | undefined;
}

function readCommonFlags(
  container: Container,
  usual: { config: string; port: number },
  read: RegExp,
): Flags {
  for (const [flag, value = "true"] of readFlags(container.args)) {
    if (!KNOWN_FLAG.test(flag)) container.fail(`unknown flag ${flag}`);
    if (flag === "--enable-feature" && value.includes("exemplar-storage")) {
      container.notes.add("it stores no exemplars");
    }
    const isRead = /^--(?:config\.file|web\.(?:listen-address|route-prefix|external-url))$/.test(
      flag,
    );
    if (!isRead && !read.test(flag)) {
      reportUnread(container, closed(FIXED, HARMLESS), [flag, value]);
    }
  }

  const config = container.resolve(container.flag(/^--config\.file$/) ?? usual.config);
  const isMounted = container.mounted(config) !== undefined;
  if (!isMounted && config !== usual.config) container.fail(`nothing is mounted at ${config}`);
  const externalUrl = container.flag(/^--web\.external-url$/);
  return {
    config: isMounted ? config : undefined,
    port: Number(container.flag(/^--web\.listen-address$/)?.split(":").at(-1) ?? usual.port),
    routePrefix: container.flag(/^--web\.route-prefix$/) ||
      externalUrl && URL.parse(externalUrl, "http://host")?.pathname || undefined,
  };
}

/** Returns the settings of a file, and of the files with jobs and targets that it names. */
function readAllSettings(container: Container, file: string): [path: string, value: string][] {
  const own = readYamlSettings(container, file);
  const patterns = own.filter(([path]) =>
    /^scrape_config_files$|file_sd_configs\.files$/.test(path)
  )
    .map(([, pattern]) => posix.resolve(posix.dirname(file), pattern));
  const named = patterns.flatMap((pattern) =>
    container.mounts.filesIn(posix.dirname(pattern)).filter((path) =>
      globToRegExp(pattern).test(path)
    )
  );
  return [...own, ...named.flatMap((path) => readYamlSettings(container, path))];
}

/** Returns the addresses in targets, in URLs, and in what relabelling puts in their place. */
function linksIn(settings: readonly [path: string, value: string][]): Link[] {
  return settings.flatMap(([path, value]) => {
    const isUrl = /(?:^|[._])url$/.test(path);
    const isAddress = /(?:^|[._])(?:targets|smarthost)$/.test(path) ||
      path.endsWith(".replacement") && /:\d+$/.test(value);
    const url = isUrl ? URL.parse(value) : isAddress ? URL.parse(`http://${value}`) : null;
    if (url === null || url.protocol !== "http:" || !isUrl && value.includes("/")) return [];
    return [{ host: url.hostname, port: Number(url.port || 80) }];
  });
}

/** Returns the APIs that no flag turns on. Before version 3, two of them were features. */
function readDisabledApis(container: Container): OptionalApi[] {
  const flags = readFlags(container.args);
  const features = flags.flatMap(([flag, value = ""]) =>
    flag === "--enable-feature" ? value.replace("otlp-write-", "otlp-").split(",") : []
  );
  return OPTIONAL_APIS.filter((api) => {
    const [flag, value] = flags.findLast(([flag]) => flag.endsWith(`web.enable-${api}`)) ?? [];
    if (flag === undefined) return !features.includes(api);
    return flag.startsWith("--no-") || value === "false";
  });
}

function readPrometheus(container: Container): Reading {
  container.runsAs(PROMETHEUS_VERSION);
  const folder = container.isBitnami ? "/opt/bitnami/prometheus/conf" : "/etc/prometheus";
  const usual = { config: `${folder}/prometheus.yml`, port: PROMETHEUS_PORT };
  const flags = readCommonFlags(
    container,
    usual,
    /^--storage\.tsdb\.(?:path|retention(?:\.time|\.size)?)$|^--(?:no-)?web\.enable-/,
  );
  const retention = container.flag(/^--storage\.tsdb\.retention(?:\.time)?$/);
  const retentionMs = retention &&
    (parsePrometheusDuration(retention) ??
      container.fail("the retention needs a duration such as 15d"));
  const size = container.flag(/^--storage\.tsdb\.retention\.size$/);
  const retentionBytes = size &&
    (parseSize(size) ?? container.fail("the retention needs a size such as 512MB"));
  return {
    port: flags.port,
    links: flags.config === undefined ? [] : linksIn(readAllSettings(container, flags.config)),
    settings: {
      config: flags.config && container.mounted(flags.config),
      mounts: flags.config && container.mounts.forServer(),
      retentionDays: retentionMs ? retentionMs / DAY_MS : undefined,
      retentionBytes: retentionBytes || undefined,
      routePrefix: flags.routePrefix,
      disabledApis: readDisabledApis(container),
      scrapeStack: false,
    },
  };
}

function readAlertmanager(container: Container): Reading {
  const usual = { config: "/etc/alertmanager/alertmanager.yml", port: ALERTMANAGER_PORT };
  const flags = readCommonFlags(container, usual, /^--(?:storage\.path|cluster\.peer)$/);
  const settings = flags.config === undefined ? [] : readYamlSettings(container, flags.config);
  container.runsAs(ALERTMANAGER_VERSION);
  const missing = settings.map(([path]) => RECEIVER_KIND.exec(path)?.[1]).find(Boolean);
  return {
    port: flags.port,
    links: linksIn(settings),
    peers: readFlags(container.args).flatMap(([flag, value = ""]) =>
      flag === "--cluster.peer" ? value.split(":")[0]! : []
    ),
    ...missing && { reasonToSkip: `has ${missing}: docker compose up ${container.name}` },
    settings: {
      alertmanager: flags.config === undefined
        ? container.mounts.write(usual.config, WITHOUT_RECEIVERS)
        : container.mounted(flags.config),
      mounts: flags.config && container.mounts.forServer(),
      disabledApis: OPTIONAL_APIS.filter((api) => api !== "lifecycle"),
      routePrefix: flags.routePrefix,
      scrapeStack: false,
    },
  };
}

/** The official images' own commands name their working directories, and the programs' default is below that. */
function dataPathOf(container: Container, flag: RegExp): string {
  return container.flag(flag) ?? (container.command.length > 0 ? "data" : ".");
}

export const IMAGES: readonly Image[] = [{
  names: /^(?:prom|prometheus|bitnami(?:legacy)?)\/prometheus$/,
  describe: () => ({ ports: [9_090] }),
  programs: /^prometheus$/,
  workingDir: "/prometheus",
  dataPaths(container) {
    const flag = /^--storage\.tsdb\.path$/;
    if (!container.isBitnami) return [dataPathOf(container, flag)];
    return [container.resolve(container.flag(flag) ?? "data", "/opt/bitnami/prometheus")];
  },
  variables: /^$/,
  read: readPrometheus,
}, {
  names: /^(?:prom|prometheus)\/alertmanager$/,
  describe: () => ({ ports: [9_093] }),
  programs: /^alertmanager$/,
  workingDir: "/alertmanager",
  dataPaths: (container) => [dataPathOf(container, /^--storage\.path$/)],
  variables: /^$/,
  protocol: { name: "prometheus", variables: /^ALERTMANAGER_/ },
  read: readAlertmanager,
}];
