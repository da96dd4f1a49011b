/** The images of Redis and Valkey: the official ones, Redis Stack, and Bitnami's. */
import { findVersion, REDIS_VERSIONS, versionNumber } from "../../../servers/common/versions.ts";
import type {
  Container,
  Image,
  ImageFacts,
  Link,
  Reading,
  Reference,
} from "../../image_settings/container.ts";
import { splitWords } from "../../compose_file/values.ts";
import { wantsInstalled } from "../../drivers/installed.ts";
import type { WatchedPrimary } from "./definition.ts";
import {
  CLIENT_TEST_IMAGE,
  CLIENT_TEST_PORT,
  clientTestFlags,
  clientTestIdlePorts,
} from "./_client_test_image.ts";
import { CLUSTER_IMAGE } from "./_cluster_image.ts";
import { DRAGONFLY_IMAGE } from "./_dragonfly.ts";
import { type Directive, directivesOfFlags, readFile } from "./_directives.ts";
import { isTlsParameter, readTls } from "./_image_tls.ts";

const DEFAULT_PORT = 6_379;
const SENTINEL_PORT = 26_379;
const INSIGHT_PORT = 8_001;
/** These describe the container, in whose place the Compose file's ports and volumes count. */
const OF_CONTAINER =
  /^(?:bind|protected-mode|daemonize|pidfile|logfile|unixsocket(?:perm)?|(?:replica|slave)-announce-(?:ip|port)|tls-(?!port$).*)$/;
/** The reader turns these into settings of their own. */
const READ_HERE = /^(?:port|dir|replicaof|slaveof|sentinel|cluster-enabled|tls-port|loadmodule)$/;
/** Without these, a node of a cluster would be a server of its own, and a client's command would be missing. */
const REFUSED = [
  "cluster-enabled",
  "enable-protected-configs",
  "import-mode",
  "extended-redis-compatibility",
];
/** The options of a Sentinel that tune its elections, or tell others its address. */
const HARMLESS_SENTINEL_OPTION =
  /^(?:failover-timeout|parallel-syncs|(?:resolve|announce)-hostnames|announce-(?:ip|port)|myid|known-.*|\w+-epoch|deny-scripts-reconfig|master-reboot-down-after-period|sentinel-(?:user|pass))$/;
/** The files of the modules that Redis Stack and Redis 8 come with. */
const JSON_MODULE = /(?:^|\/)(?:lib)?re(?:dis)?json[\w.-]*\.so$/i;
const BUNDLED_MODULE = /(?:^|\/)redis(?:earch|timeseries|bloom|gears|compat)\.so$/;
const STACK_JSON_MODULE = "/opt/redis-stack/lib/rejson.so";
const FIRST_MAJOR_WITH_JSON = 8;
const NEWEST_STACK = "7.4";
/** The RDB formats of the versions that our servers cannot be, each with the first version that has a newer one. */
const OLD_FORMATS: readonly [until: string, format: number][] = [
  ["3.2", 6],
  ["4.0", 7],
  ["5.0", 8],
  ["7.0", 9],
];
/** The last format that Valkey shares with Redis. */
const VALKEY_FORMAT = 11;
const BYTE_ORDER = /^(?:C(?:\..*)?|POSIX|)$/;
const YES = /^(?:yes|true|1)$/i;

function productOf({ repository }: Container): "redis" | "valkey" {
  return repository.includes("valkey") ? "valkey" : "redis";
}

function isStack({ repository }: Container): boolean {
  return repository.includes("redis-stack");
}

function isForClientTests({ repository }: Container): boolean {
  return CLIENT_TEST_IMAGE.test(repository);
}

function isDirect({ program = "" }: Container): boolean {
  return /^(?:redis|valkey)-server$/.test(program);
}

/** Tags without a version, such as `latest` and `alpine`, mean the newest. */
function bundlesModules(container: Container): boolean {
  if (isStack(container)) return true;
  const major = Number(/^\d+/.exec(container.tag)?.[0] ?? Infinity);
  return productOf(container) === "redis" && major >= FIRST_MAJOR_WITH_JSON;
}

/**
 * Valkey 8 tells its clients that it is Redis 7.2.4, and a server without a version has its few newer options.
 * Valkey 9 adds the expiry of fields. Redis Stack has ended with 7.4.
 */
function readVersion(container: Container): string | undefined {
  if (productOf(container) === "valkey") {
    const hasFieldExpiry = parseInt(container.taggedVersion ?? "9") >= 9;
    const version = hasFieldExpiry ? findVersion(REDIS_VERSIONS, "8.4") : undefined;
    container.notes.add(
      `it runs as Redis ${version ?? REDIS_VERSIONS[0]}, without Valkey's own commands`,
    );
    return version;
  }
  // The image for clients' tests marks its builds of Redis Stack, as in `rs-7.4.0-v1`.
  const newest = isStack(container) ? NEWEST_STACK : /(?<=^rs-)\d+\.\d+/.exec(container.tag)?.[0];
  return container.chooseVersion(REDIS_VERSIONS, container.taggedVersion ?? newest);
}

/** Returns the newest RDB format that the image reads, if our server may write a newer one. */
function snapshotFormatOf(container: Container): number | undefined {
  if (productOf(container) === "valkey") return VALKEY_FORMAT;
  const tagged = container.taggedVersion;
  if (tagged === undefined) return undefined;

  // A tag such as `3` means the last release of that series.
  const version = versionNumber(tagged.includes(".") ? tagged : `${tagged}.9`);
  return OLD_FORMATS.find(([until]) => version < versionNumber(until))?.[1];
}

/** Tells whether the image's server would start from its append-only file, and ignore `dump.rdb`. */
function isAppendOnly(container: Container, directives: readonly Directive[]): boolean {
  const variable = `${productOf(container).toUpperCase()}_AOF_ENABLED`;
  const usual = container.isBitnami ? container.variable(variable) ?? "yes" : "no";
  return YES.test(lastValues(directives, "appendonly")[0] ?? usual);
}

/** Tells whether the server has JSON. Any other module is refused, unless the image comes with it. */
function readModules(container: Container, directives: readonly Directive[]): boolean {
  const isBundle = bundlesModules(container);
  const paths = directives.filter(({ name }) => name === "loadmodule")
    .map(({ values }) => values[0] ?? "");
  const others = paths.filter((path) => !JSON_MODULE.test(path));
  if (others.some((path) => !isBundle || !BUNDLED_MODULE.test(path))) {
    container.refuse("loadmodule");
  }
  if (!wantsInstalled() && (isStack(container) || others.length > 0)) {
    container.notes.add("its only module is JSON, so FT.*, TS.* and BF.* commands fail");
  }
  return isBundle || others.length < paths.length;
}

/** Returns the flags that Bitnami's variables stand for. Its newer images say "primary" for "master". */
function bitnamiFlags(container: Container): string[] {
  const prefix = productOf(container).toUpperCase();
  const read = (...names: string[]) =>
    container.needed(...names.map((name) => `${prefix}_${name}`));
  const ofPrimary = (name: string) => read(`MASTER_${name}`, `PRIMARY_${name}`);
  const flag = (name: string, ...values: (string | undefined)[]): string[] =>
    values.includes(undefined) ? [] : [`--${name}`, ...values as string[]];
  const primary = () => [
    ofPrimary("HOST") ?? productOf(container),
    ofPrimary("PORT_NUMBER") ?? `${DEFAULT_PORT}`,
  ];
  if (YES.test(read("SENTINEL_TLS_ENABLED") ?? "")) container.refuse("a Sentinel with TLS");

  if (container.repository.endsWith("-sentinel")) {
    const name = ofPrimary("SET") ?? (prefix === "VALKEY" ? "myprimary" : "mymaster");
    const downAfter = read("SENTINEL_DOWN_AFTER_MILLISECONDS") ?? "60000";
    return [
      ...flag("sentinel", "monitor", name, ...primary(), read("SENTINEL_QUORUM") ?? "2"),
      ...flag("sentinel", "down-after-milliseconds", name, downAfter),
      ...flag("sentinel", "auth-user", name, ofPrimary("USER")),
      ...flag("sentinel", "auth-pass", name, ofPrimary("PASSWORD")),
      ...flag("requirepass", read("SENTINEL_PASSWORD")),
      ...flag("port", read("SENTINEL_PORT_NUMBER")),
    ];
  }
  const isReplica = /^(?:slave|replica)$/.test(read("REPLICATION_MODE") ?? "");
  if (isReplica && read("SENTINEL_HOST") && !ofPrimary("HOST")) {
    container.refuse("asking a Sentinel for the primary", `${prefix}_SENTINEL_HOST`);
  }
  const port = read("PORT_NUMBER") ?? `${DEFAULT_PORT}`;
  const hasTls = YES.test(read("TLS_ENABLED") ?? "");
  const tlsPort = hasTls ? read("TLS_PORT_NUMBER", "TLS_PORT") ?? `${DEFAULT_PORT}` : undefined;
  const tlsFlags = () => [
    ...flag("tls-port", tlsPort),
    ...flag("port", tlsPort === port ? "0" : undefined),
    ...flag("tls-cert-file", read("TLS_CERT_FILE")),
    ...flag("tls-key-file", read("TLS_KEY_FILE")),
    ...flag("tls-ca-cert-file", read("TLS_CA_FILE")),
    ...flag("tls-auth-clients", read("TLS_AUTH_CLIENTS")),
    ...flag("tls-replication", isReplica ? "yes" : undefined),
  ];
  const disabled = read("DISABLE_COMMANDS")?.match(/[^\s,]+/g) ?? [];
  return [
    ...flag("requirepass", read("PASSWORD")),
    ...flag("port", read("PORT_NUMBER")),
    ...hasTls ? tlsFlags() : [],
    ...flag("dir", read("DATA_DIR")),
    ...flag("aclfile", read("ACLFILE")),
    ...isReplica ? flag("replicaof", ...primary()) : [],
    ...flag("masterauth", ofPrimary("PASSWORD") ?? (read("REPLICATION_MODE") && read("PASSWORD"))),
    ...disabled.flatMap((command) => flag("rename-command", command, "")),
  ];
}

/** Returns the mounted files that an image reads without being told to. */
function usualFiles(container: Container): string[] {
  const product = productOf(container);
  const home = `/opt/bitnami/${container.repository.split("/").at(-1)}`;
  const overrides = container.isBitnami &&
    container.variable(`${product.toUpperCase()}_OVERRIDES_FILE`);
  const bitnami = [
    ...["etc", "mounted-etc"].flatMap((folder) =>
      [product, "sentinel"].map((name) => `${home}/${folder}/${name}.conf`)
    ),
    overrides || `${home}/mounted-etc/overrides.conf`,
  ];
  const paths = container.isBitnami ? bitnami : isStack(container) ? ["/redis-stack.conf"] : [];
  return paths.filter((path) => container.mounted(path));
}

/** Returns the configuration files, and all directives in the order in which they count. */
function readDirectives(container: Container): { files: string[]; directives: Directive[] } {
  // Redis' own image reads no variable, and a command of its own bypasses the others' scripts.
  const extraName = isStack(container)
    ? "REDIS_ARGS"
    : `${productOf(container).toUpperCase()}_EXTRA_FLAGS`;
  const hasExtra = container.isBitnami || isStack(container)
    ? !isDirect(container)
    : productOf(container) === "valkey";
  const words = [...container.args, ...splitWords(hasExtra && container.needed(extraName) || "")];

  const named = words[0]?.startsWith("--") ? undefined : words.shift();
  const files = named === undefined ? usualFiles(container) : [container.resolve(named)];
  const directives = [
    ...files.flatMap((file) => readFile(container, file)),
    ...directivesOfFlags(container, container.isBitnami ? bitnamiFlags(container) : []),
    ...directivesOfFlags(container, isForClientTests(container) ? clientTestFlags(container) : []),
    ...directivesOfFlags(container, words),
  ];
  return { files, directives };
}

function lastValues(directives: readonly Directive[], ...names: string[]): readonly string[] {
  return directives.findLast(({ name }) => names.includes(name))?.values ?? [];
}

function linkOf(container: Container, values: readonly string[]): Link {
  const [host = "", port = ""] = values.join(" ").split(" ");
  if (!/^\d{1,5}$/.test(port)) {
    container.fail(`expected a host and a port, not "${values.join(" ")}"`);
  }
  return { host, port: Number(port) };
}

function addressOf({ host, port }: Link): string {
  return `${host}:${port}`;
}

/** Reads the `sentinel` lines. */
function readSentinel(
  container: Container,
  directives: readonly Directive[],
): { primaries: WatchedPrimary[]; links: Link[] } {
  const primaries = new Map<string, WatchedPrimary>();
  const links = new Map<string, Link>();
  for (const { values } of directives.filter(({ name }) => name === "sentinel")) {
    const [word, name = "", ...rest] = values;
    const option = word?.toLowerCase();
    const primary = () =>
      primaries.get(name) ?? container.fail(`sentinel ${option}: no "${name}" is monitored`);
    if (option === undefined) continue;
    if (option === "monitor") {
      links.set(name, linkOf(container, rest));
      const quorum = Number(rest.join(" ").split(" ")[2]);
      if (!(quorum >= 1)) container.fail(`sentinel monitor ${name} needs a quorum of at least 1`);
      const address = addressOf(links.get(name)!);
      primaries.set(name, { ...primaries.get(name), name, address, quorum });
    } else if (option === "auth-pass") primary().password = rest[0] ?? "";
    else if (option === "auth-user") primary().username = rest[0] ?? "";
    else if (option === "down-after-milliseconds") primary().downAfterMs = Number(rest[0]);
    else if (HARMLESS_SENTINEL_OPTION.test(option)) container.ignore(`sentinel ${option}`);
    else container.refuse(`sentinel ${option}`);
  }
  return { primaries: [...primaries.values()], links: [...links.values()] };
}

/**
 * Returns this machine's file with the lines that the server takes. Up to the first `include` they keep their
 * numbers, for errors.
 */
function writeConfig(container: Container, files: string[], kept: Directive[]): string | undefined {
  const lines: string[] = [];
  for (const { line, lineNumber = 0 } of kept) {
    if (line === undefined) continue;
    while (lines.length < lineNumber - 1) lines.push("");
    lines.push(line);
  }
  if (lines.length === 0) return undefined;
  return container.mounts.write(`/filtered/${files[0] ?? "redis.conf"}`, lines.join("\n"));
}

/** Bitnami's script starts an open server only if it is told to. It does not run before the file's own command. */
function checkOpenServer(container: Container, password: string | undefined): void {
  const mayBeOpen = YES.test(container.variable("ALLOW_EMPTY_PASSWORD") ?? "");
  if (mayBeOpen || password !== undefined || isDirect(container)) return;
  const name = `${productOf(container).toUpperCase()}_PASSWORD`;
  container.fail(`it needs a password: set ${name}, or ALLOW_EMPTY_PASSWORD=yes`, name);
}

function idlePortsOf(container: Container): Reading["idlePorts"] {
  if (container.repository.endsWith("redis-stack")) return { [INSIGHT_PORT]: "RedisInsight" };
  return isForClientTests(container) ? clientTestIdlePorts(container) : undefined;
}

function read(container: Container): Reading {
  const { files, directives } = readDirectives(container);
  const valueOf = (name: string) => lastValues(directives, name)[0];
  const refused = REFUSED.find((name) => !/^(?:no|0)$/i.test(valueOf(name) ?? "no"));
  if (refused !== undefined) container.refuse(refused);
  if (!BYTE_ORDER.test(valueOf("locale-collate") ?? "")) container.refuse("locale-collate");
  const hasJson = readModules(container, directives);

  const isSentinel = container.program?.endsWith("-sentinel") ||
    directives.some(({ name, line }) => name === "sentinel" && line === undefined);
  const sentinel = isSentinel ? readSentinel(container, directives) : undefined;
  if (!isSentinel && valueOf("sentinel")) container.fail("sentinel lines need the flag --sentinel");
  const followed = lastValues(directives, "replicaof", "slaveof");
  const primary = /^(?:no one)?$/i.test(followed.join(" "))
    ? undefined
    : linkOf(container, followed);

  const tlsPort = Number(valueOf("tls-port") ?? 0);
  if (!(tlsPort >= 0)) container.fail(`tls-port needs a number, not "${valueOf("tls-port")}"`);
  if (tlsPort > 0 && isSentinel) container.refuse("a Sentinel with TLS");
  const tls = tlsPort > 0 ? readTls(container, directives) : undefined;

  for (const { name } of directives) {
    if (OF_CONTAINER.test(name) && !(tls && isTlsParameter(name))) container.ignore(name);
  }
  const kept = directives.filter(({ name }) => !OF_CONTAINER.test(name) && !READ_HERE.test(name));
  const args = kept.filter(({ name, line }) => line === undefined && name !== "requirepass")
    .flatMap(({ name, values }) => [`--${name}`, ...values]);
  // Bitnami's image has the append-only file without a line for it.
  const isUnsaved = lastValues(directives, "save").join("") === "" &&
    directives.some(({ name }) => name === "save");
  if (isUnsaved && valueOf("appendonly") === undefined && isAppendOnly(container, directives)) {
    args.push("--appendonly", "yes");
  }
  if (isStack(container) && !wantsInstalled()) args.push("--loadmodule", STACK_JSON_MODULE);
  const password = valueOf("requirepass") || undefined;
  if (valueOf("requirepass") === "") container.noteEmptySecret("requirepass");
  if (container.isBitnami && !isSentinel) checkOpenServer(container, password);
  const port = Number(valueOf("port") ?? (isSentinel ? SENTINEL_PORT : DEFAULT_PORT));
  const requiresTls = tls && port === 0;
  if (!(port > 0) && !requiresTls) container.refuse(`port ${valueOf("port")}`);
  if (port === tlsPort) container.fail(`port and tls-port are both ${port}; set port to 0`);
  const snapshotFile = isSentinel
    ? undefined
    : container.resolve(`${dataPaths(container)[0]}/${valueOf("dbfilename") ?? "dump.rdb"}`);
  const installed = wantsInstalled()
    ? {
      snapshot: snapshotFile && container.mounted(snapshotFile),
      isAppendOnly: isAppendOnly(container, directives),
    }
    : undefined;
  return {
    port: requiresTls ? tlsPort : port,
    ...tls && !requiresTls && { otherPorts: { "redis-tls": tlsPort } },
    idlePorts: idlePortsOf(container),
    installed,
    snapshotFile: installed ? undefined : snapshotFile,
    snapshotFormat: snapshotFormatOf(container),
    isAppendOnly: isAppendOnly(container, directives) || undefined,
    links: sentinel?.links ?? (primary ? [primary] : []),
    settings: {
      password,
      config: writeConfig(container, files, kept),
      args: args.length > 0 ? args : undefined,
      version: installed ? undefined : readVersion(container),
      json: hasJson && !isSentinel,
      replicaOf: primary && addressOf(primary),
      sentinel: sentinel?.primaries,
      tls,
      requiresTls: requiresTls || undefined,
    },
  };
}

function dataPaths(container: Container): string[] {
  const usual = container.isBitnami ? `/bitnami/${productOf(container)}/data` : ".";
  const [folder = usual] = lastValues(readDirectives(container).directives, "dir");
  return [folder, `${folder}/appendonlydir`, `${folder}/dump.rdb`];
}

function describe({ repository, tag }: Reference): ImageFacts {
  if (repository.endsWith("-sentinel")) return { ports: [SENTINEL_PORT] };
  if (repository.endsWith("/redis-stack")) return { ports: [DEFAULT_PORT, INSIGHT_PORT] };
  const [version] = repository === "redis" && /^\d+\.\d+\.\d+/.exec(tag) || [];
  return { ports: [DEFAULT_PORT], ...version && { env: { REDIS_VERSION: version } } };
}

const REDIS_IMAGE: Image = {
  names:
    /^(?:redis|redis\/redis-stack(?:-server)?|valkey\/valkey|bitnami(?:legacy)?\/(?:redis|valkey)(?:-sentinel)?)$/,
  relatives: [
    { names: /^cimg\/redis$/, runsAs: (tag) => `redis:${tag}` },
    {
      // Its tags are versions of the module. 2.0 to 2.4 are built on Redis 6.2, and 2.6 on 7.2.
      names: /^redislabs\/rejson$/,
      runsAs: (tag) => `redis/redis-stack-server:${/^2\.[0-4]\./.test(tag) ? "6.2" : "7.2"}`,
    },
    { names: /^redislabs\/redismod$/, runsAs: () => "redis/redis-stack-server" },
  ],
  describe,
  programs: /^(?:(?:redis|valkey)-(?:server|sentinel)|redis-stack-server|run\.sh)$/,
  firstArgument: /\.conf$/,
  workingDir: "/data",
  dataPaths,
  variables: /^(?:REDIS|VALKEY)_(?:PASSWORD|ARGS)$/,
  isLight: true,
  read,
};

export const IMAGES: readonly Image[] = [REDIS_IMAGE, CLUSTER_IMAGE, DRAGONFLY_IMAGE, {
  ...REDIS_IMAGE,
  names: CLIENT_TEST_IMAGE,
  relatives: [],
  isLookalike: true,
  describe: () => ({ ports: [CLIENT_TEST_PORT] }),
}];
