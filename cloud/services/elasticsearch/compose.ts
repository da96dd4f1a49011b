/** The images of Elasticsearch and OpenSearch. */
import { ELASTICSEARCH_VERSIONS, OPENSEARCH_VERSIONS } from "../../../servers/common/versions.ts";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";
import { closed, type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { readYamlSettings } from "../../image_settings/yaml_settings.ts";
import { isHttpsSetting, type Product, readHttps } from "./_image_tls.ts";

const DEFAULT_PORT = 9_200;
const TRANSPORT_PORT = 9_300;
/** These are settings of the cluster here too. */
const CLUSTER_SETTING = /^action\.(?:auto_create_index|destructive_requires_name)$/;
const PEERS = /^discovery\.(?:seed_hosts|zen\.ping\.unicast\.hosts)$/;
const READ =
  /^(?:http\.(?:port|cors\.enabled)|path\.data|discovery\.type|node\.roles|transport\.port|xpack\.security\.(?:enabled|http\.ssl\.enabled|authc\.anonymous\.roles)|plugins\.security\.(?:disabled|ssl\.http\.enabled))$/;
const CORS = /^http\.cors\.(?!enabled$)/;
const FIXED: readonly FixedSetting[] = [
  { names: /^xpack\.security\.authc\.realms\.(?:native|file)\.[^.]+\.order$/, value: /^/ },
  { names: /^xpack\.security\.(?:authc\.realms|http\.filter)\./ },
  { names: /^script\.allowed_/ },
  { names: /^cluster\.default\.index\.refresh_interval$/, value: /^1s$/ },
  {
    names:
      /^(?:cluster\.blocks\.\w+|indices\.query\.query_string\.analyze_wildcard|compatibility\.override_main_response_version)$/,
    value: /^false$/,
  },
  {
    names:
      /^(?:rest\.action\.multi\.\w+|search\.allow_expensive_queries|cluster\.indices\.close\.enable|indices\.query\.query_string\.allowLeadingWildcard|http\.detailed_errors\.enabled)$/,
    value: /^true$/,
  },
  { names: /^http\.max_content_length$/, limit: "100mb" },
  { names: /^indices\.query\.bool\.max_clause_count$/, limit: "1024" },
  { names: /^search\.default_search_timeout$/, limit: "30s" },
  { names: /^search\.max_buckets$/, limit: "65536", value: /^65535$/ },
  { names: /^search\.max_keep_alive$/, limit: "24h" },
  { names: /^search\.max_open_scroll_context$/, limit: "1000", value: /^500$/ },
];
/** The groups of settings that only tune a node or its cluster, or switch parts whose requests are refused here. */
const HARMLESS: readonly RegExp[] = [
  // The node, its files and its log
  /^(?:node|path|bootstrap|logger|monitor|thread_pool|processors|gateway|discovery|network|transport)\b/,
  // The cluster, and where its shards go
  /^cluster\.(?:name|initial_|routing\.|info\.|election\.|fault_detection\.|publish\.|join\.|deprecation_indexing\.|max_shards_per_node|remote_store\.|logsdb\.)/,
  // Caches, buffers and circuit breakers
  /^indices\.(?:breaker|cache|fielddata|memory|queries|recovery|requests|store|lifecycle|id_field_data)\./,
  /^(?:indexing_pressure|script\.(?:cache|context|max_compilations_rate|painless)|search\.(?:concurrent|default_keep_alive|max_async))/,
  // Connections
  /^http\.(?:(?:bind_|publish_)?host|publish_port|compression|cors\.|tcp|netty|type|pipelining|max_(?:chunk|header|initial_line|warning)_)/,
  // Parts that are missing, so that their requests fail
  /^(?:ingest\.geoip|reindex|repositories|s3|azure|gcs|slm|stack\.templates|knn|telemetry|tracing|opensearch|opendistro)[._]/,
  /^xpack\.(?!security\.)|^plugins\.(?!security\.)/,
  // Security between nodes, its log, and TLS that is off
  /^xpack\.security\.(?:transport|http\.ssl|audit|enrollment|autoconfiguration|authc\.(?:api_key|token|anonymous|password_hashing))\./,
  /^plugins\.security\.(?:ssl|audit|authcz|nodes_dn|allow_|restapi|system_indices|enable_snapshot|check_snapshot|cache)/,
];
/** The files in the configuration's folder that have further users and their rights. */
const USER_FILES = ["users", "opensearch-security/internal_users.yml"];
/** Bitnami's variables after the product's name, as the settings that they stand for. */
const BITNAMI_VARIABLES: Readonly<Record<string, string>> = {
  ACTION_DESTRUCTIVE_REQUIRES_NAME: "action.destructive_requires_name",
  DATA_DIR_LIST: "path.data",
  PORT_NUMBER: "http.port",
  HTTP_PORT_NUMBER: "http.port",
  CLUSTER_HOSTS: "discovery.seed_hosts",
  ENABLE_SECURITY: "xpack.security.enabled",
  ENABLE_REST_TLS: "xpack.security.http.ssl.enabled",
};

type Config = ReadonlyMap<string, string>;

function productOf({ repository }: Pick<Container, "repository">): Product {
  return repository.endsWith("opensearch") ? "opensearch" : "elasticsearch";
}

function configFolder(container: Container): string {
  return `${container.isBitnami ? "/opt/bitnami" : "/usr/share"}/${productOf(container)}/config`;
}

/** Returns the settings of the file, the variables and `-E`, of which the later counts. */
function readConfig(container: Container): Config {
  const product = productOf(container);
  const files = [product, `my_${product}`].map((name) => `${configFolder(container)}/${name}.yml`)
    .filter((path) => container.mounted(path));
  const config = new Map<string, string>();
  for (const [name, written] of files.flatMap((path) => readYamlSettings(container, path))) {
    const value = written.replace(
      /\$\{(\w+)(?::([^}]*))?\}/g,
      (_, key, fallback) => container.variable(key) ?? fallback ?? "",
    );
    config.set(name, config.has(name) ? `${config.get(name)},${value}` : value);
  }

  for (const [name, setting] of container.isBitnami ? Object.entries(BITNAMI_VARIABLES) : []) {
    const value = container.variable(`${product.toUpperCase()}_${name}`);
    if (value !== undefined) {
      config.set(setting, value.replace(/^yes$/, "true").replace(/^no$/, "false"));
    }
  }
  for (const name of container.variableNames(/^[a-z\d_]+\.[a-z\d_]|^ES_SETTING_/)) {
    const setting = name.includes(".")
      ? name
      : name.slice("ES_SETTING_".length).toLowerCase().replace(/__?/g, (run) =>
        run === "_" ? "." : "_");
    const value = container.variable(name);
    if (value !== undefined) config.set(setting, value);
  }
  for (const [flag, value = ""] of readFlags(container.args)) {
    const [name, text = ""] = (flag === "-E" ? value : `${flag.slice(2)}=${value}`).split(/=(.*)/s);
    if (flag.startsWith("-E")) config.set(name!, text);
    else container.ignore(flag);
  }
  return config;
}

/** A tag without a version means the newest. */
function versionOf({ tag }: Container): { major: number; minor: number } {
  const [major = Infinity, minor = Infinity] =
    /^\d+(?:\.\d+)?/.exec(tag)?.[0].split(".").map(Number) ?? [];
  return { major, minor };
}

function hasSecurity(container: Container, config: Config): boolean {
  const isOnByDefault = !container.isBitnami && !container.repository.endsWith("-oss") &&
    (productOf(container) === "opensearch" || versionOf(container).major >= 8);
  const isOff = config.get("plugins.security.disabled") === "true" ||
    container.variable("DISABLE_SECURITY_PLUGIN") === "true";
  return !isOff && (config.get("xpack.security.enabled") ?? `${isOnByDefault}`) === "true";
}

/** Returns the password, if a server with security would ask for one. */
function readPassword(container: Container, config: Config): string | undefined {
  const isOpenSearch = productOf(container) === "opensearch";
  const { major, minor } = versionOf(container);
  const users = USER_FILES.find((name) => container.mounted(`${configFolder(container)}/${name}`));
  if (users !== undefined) container.refuse(`the file ${users}, with further users,`);
  // There are no roles here, so a client may do either everything or nothing.
  const anonymous = config.get("xpack.security.authc.anonymous.roles");
  if (anonymous !== undefined) {
    if (/\bsuperuser\b/.test(anonymous)) return undefined;
    container.refuse(`anonymous access as ${anonymous}`);
  }

  if (container.isBitnami) {
    return container.needed(`${productOf(container).toUpperCase()}_PASSWORD`) ?? "bitnami";
  }
  // OpenSearch had a fixed password until version 2.12.
  if (isOpenSearch && (major < 2 || major === 2 && minor < 12)) return "admin";
  const [variable, off] = isOpenSearch
    ? ["OPENSEARCH_INITIAL_ADMIN_PASSWORD", "DISABLE_SECURITY_PLUGIN=true"]
    : ["ELASTIC_PASSWORD", "xpack.security.enabled=false"];
  return container.needed(variable) ??
    container.fail(`security is on, and needs a password: set ${variable}, or ${off}`, variable);
}

/** Many files have quotes inside a variable's value, as in `allow-origin="*"`. */
function unquote(value: string): string {
  return value.replace(/^(["'])(.*)\1$/s, "$2");
}

function read(container: Container): Reading {
  const config = readConfig(container);
  const product = productOf(container);
  const isSecured = hasSecurity(container, config);
  const { tls, authorityFile } = isSecured
    ? readHttps(container, config, { product, folder: configFolder(container) })
    : {};

  const clusterSettings: Record<string, string> = {};
  const cors: Record<string, string> = {};
  const hasCors = config.get("http.cors.enabled") === "true";
  const peers: string[] = [];
  for (const [name, value] of config) {
    if (CLUSTER_SETTING.test(name)) clusterSettings[name] = value;
    else if (PEERS.test(name)) peers.push(...value.replace(/:\d+/g, "").match(/[\w.-]+/g) ?? []);
    else if (hasCors && CORS.test(name)) cors[name.replace(CORS, "")] = unquote(value);
    else if (tls !== undefined && isHttpsSetting(product, name)) continue;
    else if (!READ.test(name)) reportUnread(container, closed(FIXED, HARMLESS), [name, value]);
  }

  const port = /^\d+/.exec(config.get("http.port") ?? `${DEFAULT_PORT}`)?.[0] ??
    container.fail("http.port needs a number");
  return {
    port: Number(port),
    idlePorts: {
      [parseInt(config.get("transport.port") ?? "") || TRANSPORT_PORT]: "the transport protocol",
      ...product === "opensearch" &&
        { 9_600: "Performance Analyzer", 9_650: "root cause analysis" },
    },
    authorityFile,
    peers,
    settings: {
      version: container.chooseVersion(
        product === "opensearch" ? OPENSEARCH_VERSIONS : ELASTICSEARCH_VERSIONS,
      ),
      password: isSecured ? readPassword(container, config) : undefined,
      tls,
      requiresTls: tls && true,
      clusterSettings: Object.keys(clusterSettings).length > 0 ? clusterSettings : undefined,
      cors: hasCors ? cors : undefined,
    },
  };
}

function dataPaths(container: Container): string[] {
  const home = `${container.isBitnami ? "/bitnami" : "/usr/share"}/${productOf(container)}`;
  const given = readConfig(container).get("path.data")?.split(",") ?? ["data"];
  return given.map((path) => container.resolve(path.trim(), home));
}

export const IMAGES: readonly Image[] = [{
  names:
    /^(?:(?:elasticsearch\/|elastic\/|bitnami(?:legacy)?\/)?elasticsearch(?:-oss|-wolfi)?|(?:opensearchproject|bitnami(?:legacy)?)\/opensearch)$/,
  describe: (reference) => ({
    ports: productOf(reference) === "opensearch" ? [9_200, 9_300, 9_600, 9_650] : [9_200, 9_300],
    // Relative data paths start there, and Bitnami's are elsewhere.
    ...!reference.repository.startsWith("bitnami") &&
      { workingDir: `/usr/share/${productOf(reference)}` },
  }),
  programs: /^(?:eswrapper|elasticsearch|opensearch|run\.sh)$/,
  dataPaths,
  variables: /\./,
  read,
}];
