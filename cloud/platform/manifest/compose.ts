/** Reads a file of the Compose specification (compose-spec.io) as deployments. */
import { basename, join, relative, resolve } from "@std/path";
import { posix } from "node:path";
import { defined } from "../../../_internal/defined.ts";
import {
  COMPOSE_NAMES,
  ComposeError,
  declared,
  entrypointWords,
  type Field,
  Files,
  hostPath,
  isFolder,
  isInside,
  OVERRIDE_NAMES,
  plainName,
  type ProjectOptions,
  readCommand,
  readEnvironment,
  readMount,
  readProject,
  withBases,
  withIncludes,
} from "../../compose_file/internal.ts";
import { checkDeployment } from "../control/admission.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import type { Networks, Secret, Source, SourcedDeployment } from "../spec.ts";
import {
  CONTAINER_KEYS,
  namesIn,
  readAutoscaling,
  readDependencies,
  readDeploy,
  type Reader,
  readHealth,
  readPorts,
  readRecord,
  recordOf,
  text,
} from "./_compose_values.ts";

/** Options of {@linkcode readCompose}. */
export interface ComposeOptions extends Omit<ProjectOptions, "files"> {
  /** Files that are laid over the first. */
  overrides?: readonly string[];
  /** The active profiles. [default: those of `COMPOSE_PROFILES`] */
  profiles?: readonly string[];
}

/** What the services of a file share. */
interface Project {
  name: string;
  file: Field;
  options: ComposeOptions;
  /** Runs a step, and notes its mistake, so that all are named at once. */
  attempt<Result>(step: () => Result): Result | undefined;
  /** The service that uses each volume. */
  owners: Map<string, string>;
}

const SERVICE_KEYS = [
  "image",
  "build",
  "command",
  "entrypoint",
  "environment",
  "env_file",
  "ports",
  "expose",
  "healthcheck",
  "depends_on",
  "volumes",
  "secrets",
  "restart",
  "stop_grace_period",
  "deploy",
  "networks",
  "container_name",
  "configs",
  "tmpfs",
  "mem_limit",
  "cpus",
  "extends",
  "profiles",
  ...Object.keys(CONTAINER_KEYS),
  "x-platform",
];
/** The keys that only tune Docker, or serve development. */
const IDLE_KEYS = ["logging", "pull_policy", "init", "develop", "attach", "mem_reservation"];
/** Why keys that Compose has are refused. Any other that is not listed here gets no reason. */
const REFUSED_KEYS: Readonly<Record<string, string>> = {
  network_mode: "replicas share a machine and move, so each has a network of its own",
  runtime: "nodes have one runtime, for Linux programs",
  platform: "each node runs the Linux image for its own processor",
  privileged: "replicas are not privileged; cap_add grants single capabilities",
  devices: "replicas move, so they get no devices",
};
const MOUNT_MODES = /^(?:r[ow]|[zZ]|cached|delegated|consistent)$/;
const NEEDS_APPLY = "a pushed file gets no access to the node: deploy it with apply";
const PLATFORM_KEYS = [
  "dir",
  "rootfs",
  "port",
  "domains",
  "health",
  "autoscaling",
  "before",
  "timeout",
  "settle",
  "public",
  "health_host",
] as const;

/** The keys from which a field of a deployment comes, with the reader of those that one key gives. */
const FIELDS: Partial<Record<keyof SourcedDeployment, [key: string, read?: Reader]>> = {
  command: ["command", readCommand],
  entrypoint: ["entrypoint", (field) => entrypointWords(readCommand(field))],
  stopTimeoutMs: ["stop_grace_period", (one) => one.durationMs()],
  replicas: ["deploy.replicas", (one) => one.integer()],
  monitorMs: ["deploy.update_config.monitor", (one) => one.durationMs()],
  domains: ["x-platform.domains", (list) => list.oneOrMore().map(text)],
  autoscaling: ["x-platform.autoscaling", readAutoscaling],
  before: ["x-platform.before", readCommand],
  timeoutMs: ["x-platform.timeout", (one) => one.durationMs()],
  settleMs: ["x-platform.settle", (one) => one.durationMs()],
  public: ["x-platform.public", (one) => one.boolean()],
  env: ["environment"],
  port: ["x-platform.port"],
  ports: ["ports"],
  udpPorts: ["ports"],
  networks: ["networks"],
  memoryBytes: ["deploy.resources.limits.memory"],
  cpus: ["deploy.resources.limits.cpus"],
  constraints: ["deploy.placement.constraints"],
  volumes: ["volumes"],
  mounts: ["volumes"],
  secrets: ["secrets"],
  project: [""],
};

function at(service: Field, path: string): Field {
  return path.split(".").reduce((field, key) => field.get(key), service);
}

function findFolder(field: Field): string {
  const name = field.text();
  return field.blame(() => field.files.context(name));
}

function readBuild(field: Field): Source {
  const keys = field.isMapping ? field.keys("context", "dockerfile", "args", "target") : undefined;
  const context = keys?.context ?? field;
  const { files } = context;
  const folder = context.optional(() => context.text()) ?? ".";
  if (/^(?:\w+:\/\/|git@)/.test(folder)) context.fail("must be a folder, not a URL", "unsupported");
  const path = context.blame(() => files.context(folder));
  const named = keys?.dockerfile.optional(text);
  const file = resolve(path, named ?? "Dockerfile");
  (keys?.dockerfile ?? field).blame(() => {
    if (!isInside(path, file)) throw new PlatformError("unsupported", "must be in the context");
    files.require(join(folder, relative(path, file)), "file");
  });
  return {
    kind: "build",
    path,
    ...defined({
      dockerfile: named && relative(path, file).replaceAll("\\", "/"),
      args: keys?.args.optional(readRecord),
      target: keys?.target.optional(text),
    }),
  };
}

/** `x-platform` wins, so that Compose itself, which needs `image` or `build`, can read the same file. */
function readSource(service: Field): Source {
  const own = service.get("x-platform"), dir = own.get("dir"), rootfs = own.get("rootfs");
  if (dir.isSet && rootfs.isSet) rootfs.fail("give either dir or rootfs");
  if (dir.isSet && !service.get("command").isSet) service.fail("a folder needs a command");
  if (dir.isSet) return { kind: "folder", path: findFolder(dir) };
  if (rootfs.isSet) return { kind: "rootfs", path: findFolder(rootfs) };
  const build = service.get("build"), image = service.get("image");
  if (build.isSet) return readBuild(build);
  if (!image.isSet) service.fail("needs image, build or x-platform.dir");
  const reference = image.text();
  if (!/^\w[\w.:@/-]*(?<![:@/])$/.test(reference) || reference.includes("..")) {
    image.fail(`"${reference}" is not the name of an image`);
  }
  return { kind: "image", reference };
}

/** Returns the application's name for a service's, which may have capitals, dots and underscores. */
function labelOf(service: string): string {
  return service.toLowerCase().replace(/[._]/g, "-");
}

type Storage = Required<Pick<SourcedDeployment, "volumes" | "mounts" | "binds">>;

/** Tells whether a mounted folder has settings or the service's own source, and no volume inside it for output. */
function isOnlyRead(service: Field, path: string, target: string): boolean {
  const targets = service.get("volumes").items().map((item) => readMount(item).target);
  if (targets.some((other) => other !== target && other.startsWith(posix.join(target, "/")))) {
    return false;
  }
  if (target.startsWith("/etc/")) return true;

  const source = readSource(service);
  return source.kind === "build" && ["", "src"].includes(relative(source.path, path));
}

/** A path of the project travels with the release, unless there is nothing in it: then it is meant for data. */
function readBind(item: Field, service: Field, { options }: Project, storage: Storage): void {
  const { source = "", target, mode } = readMount(item);
  const place = { target, ...mode.split(",").includes("ro") && { readOnly: true } };
  const path = hostPath(item, source);
  const say = (remark: string) => options.warn?.(item.describe(remark));
  if (source.startsWith("/") && !isInside(item.files.folder, path)) {
    if (options.root !== undefined) item.fail(NEEDS_APPLY, "unsupported");
    say(`${source} must exist on the replica's node, and does not move with the replica`);
    return void storage.mounts.push({ ...place, hostPath: source });
  }
  const isThere = item.blame(() => item.files.find(path, isFolder(path) ? "folder" : "file"));
  const isEmpty = !isThere ||
    isFolder(path) && item.blame(() => [...Deno.readDirSync(path)]).length === 0;
  if (place.readOnly && !isThere) item.fail(`there is no file or folder "${source}"`, "not_found");
  if (isEmpty && !place.readOnly) {
    const name = `${labelOf(service.key)}${target.replace(/\W+/g, "-")}`;
    say(`${source} has no files, so the volume ${name} takes its place`);
    return void storage.volumes.push({ ...place, name });
  }
  if (!place.readOnly && isFolder(path) && !isOnlyRead(service, path, target)) {
    const remedy = "add :ro, or keep the data in a named volume";
    item.fail(`every start would reset what is written to ${source}: ${remedy}`, "unsupported");
  }
  if (!place.readOnly) say(`${source} is mounted read-only: keep data in a named volume`);
  storage.binds.push({ target, readOnly: true, path });
}

function readVolume(item: Field, service: Field, project: Project, storage: Storage): void {
  if (item.isMapping) {
    const { type } = item.keys("type", "source", "target", "read_only", "consistency");
    type.allow("volume", "bind", "tmpfs");
  }
  const { type, source, target, mode } = readMount(item);
  const odd = mode.split(",").find((word) => !MOUNT_MODES.test(word));
  if (odd !== undefined) item.fail(`"${odd}" is not supported`, "unsupported");
  if (type === "bind") return readBind(item, service, project, storage);
  const place = { target, ...mode.split(",").includes("ro") && { readOnly: true } };
  if (source === undefined) {
    return void storage.mounts.push({ ...place, ...type === "tmpfs" && { inMemory: true } });
  }
  const fixed = declared(project.file.get("volumes"), source, item).get("name").optional(text);
  const name = fixed ?? source;
  const owner = project.owners.get(name) ?? service.key;
  if (owner !== service.key) {
    item.fail(`"${owner}" has this volume, and can't share it`, "unsupported");
  }
  project.owners.set(name, service.key);
  storage.volumes.push({ name, ...place, ...fixed && { alias: fixed } });
}

function readStorage(service: Field, project: Project): Partial<Storage> {
  const storage: Storage = { volumes: [], mounts: [], binds: [] };
  // Of two at one place, the later file's counts.
  const items = new Map(
    service.get("volumes").items().map((item) => [readMount(item).target, item]),
  );
  for (const item of items.values()) {
    project.attempt(() => readVolume(item, service, project, storage));
  }
  for (const item of service.get("tmpfs").oneOrMore()) {
    if (item.text().includes(":")) item.fail("options are not supported", "unsupported");
    storage.mounts.push({ target: item.text(), inMemory: true });
  }
  const { volumes, mounts, binds } = storage;
  at(service, "deploy.update_config.order").allow(volumes[0] ? "stop-first" : "start-first");
  return { volumes, ...mounts.length > 0 && { mounts }, ...binds.length > 0 && { binds } };
}

/** Reads an item of `secrets` or of `configs`, whose files are in `folder` unless they say where. */
function readSecret(item: Field, list: Field, folder: string): Secret {
  const keys = item.isMapping ? item.keys("source", "target") : undefined;
  const source = (keys?.source ?? item).text();
  const target = posix.resolve(folder, keys?.target.optional(text) ?? source);
  const origin = declared(list, source, item).entries().find(({ key }) => !key.startsWith("x-")) ??
    item.fail("has no content");
  const name = origin.text();
  const value = origin.key === "file"
    ? origin.blame(() => origin.files.read(name, PLATFORM_LIMITS.settingsBytes))
    : new TextEncoder().encode(
      origin.key === "content" ? name : origin.scope.get(name) ?? origin.fail(`${name} is not set`),
    );
  if (value.length === 0) origin.fail(`${name} is empty`);
  const inFolder = /^\/run\/secrets\/([^/]+)$/.exec(target)?.[1];
  return inFolder === undefined ? { name: source, target, value } : { name: inFolder, value };
}

/** Returns the files of all secrets, also of those that no active service has. */
function secretFilesOf(file: Field): string[] {
  return file.get("secrets").entries().map((entry) => entry.get("file"))
    .filter(({ isSet }) => isSet).map((field) => resolve(field.files.folder, field.text()));
}

/** Returns the networks by the names that Compose gives them, with the service's names in each. */
function readNetworks(service: Field, { file, name: project }: Project): Networks {
  const own = ["container_name", "hostname"].flatMap((key) => service.get(key).oneOrMore());
  const joined = service.get("networks").layers().flatMap(namesIn);
  const all = file.get("networks");
  const networks: Networks = {};
  for (const [key, field] of joined.length > 0 ? joined : [["default"] as const]) {
    const network = key === "default" ? all.get(key) : declared(all, key, field!);
    const aliases = field?.isMapping ? field.keys("aliases").aliases.items() : [];
    const names = [service.key, ...[...own, ...aliases].map(text)].map((it) => it.toLowerCase());
    const isExternal = network.get("external").optional((one) => one.boolean());
    const prefix = isExternal ? "" : `${plainName(project)}_`;
    networks[network.get("name").optional(text) ?? prefix + key] = [...new Set(names)];
  }
  return networks;
}

function readListening(service: Field): Partial<SourcedDeployment> {
  const own = service.get("x-platform");
  const { targets, ports, udpPorts } = readPorts(service.get("ports"), service.get("expose"));
  const port = own.get("port").optional((one) => one.integer()) ?? targets[0];
  const isServer = port !== undefined || own.get("domains").isSet || own.get("health").isSet ||
    own.get("autoscaling").get("requests").isSet;
  const isImage = !own.get("dir").isSet && !own.get("rootfs").isSet;
  return {
    expose: targets.filter((target) => target !== port),
    ports,
    ...udpPorts.length > 0 && { udpPorts },
    // Whether an image exposes a port is known only once it is stored.
    ...defined({ port, worker: isServer ? false : isImage ? undefined : true }),
  };
}

function checkKeys(service: Field, { attempt, options }: Project): void {
  const refused = { ...REFUSED_KEYS, ...options.root !== undefined && { cap_add: NEEDS_APPLY } };
  attempt(() => service.keys(...SERVICE_KEYS, ...IDLE_KEYS, ...Object.keys(refused)));
  attempt(() => service.get("x-platform").keys(...PLATFORM_KEYS));
  for (const [key, reason] of Object.entries(refused)) {
    const field = service.get(key);
    if (field.isSet) attempt(() => field.fail(`not supported: ${reason}`, "unsupported"));
  }
  for (const field of IDLE_KEYS.map((key) => service.get(key))) {
    if (field.isSet) options.warn?.(field.describe("this key has no effect here"));
  }
}

function readService(service: Field, project: Project): SourcedDeployment {
  const { file, attempt } = project;
  const own = service.get("x-platform");
  checkKeys(service, project);
  const deployment: Record<string, unknown> = { name: labelOf(service.key), replace: true };
  const container: Record<string, unknown> = {};
  for (const [name, [key, read]] of Object.entries(FIELDS)) {
    deployment[name] = read && attempt(() => at(service, key).optional(read));
  }
  for (const [key, [name, read]] of Object.entries(CONTAINER_KEYS)) {
    container[name] = attempt(() => service.get(key).optional(read));
  }
  const secretsIn = (key: string, folder: string) =>
    service.get(key).items().map((item) => readSecret(item, file.get(key), folder));
  const parts = [
    () => ({ source: readSource(service) }),
    () => ({ env: recordOf(readEnvironment(service)) }),
    () => readListening(service),
    () => ({ health: readHealth(service.get("healthcheck"), own) }),
    () => readStorage(service, project),
    () => ({ secrets: [...secretsIn("secrets", "/run/secrets"), ...secretsIn("configs", "/")] }),
    () => ({ networks: readNetworks(service, project) }),
    () => ({ dependsOn: readDependencies(service).map(([name]) => labelOf(name)) }),
    () => readDeploy(service),
  ];
  for (const read of parts) Object.assign(deployment, attempt<object>(read));
  if (Object.keys(defined(container)).length > 0) deployment.container = defined(container);
  return defined(deployment) as unknown as SourcedDeployment;
}

/** Gives the cluster's checks one field at a time, so that each mistake gets its line. */
function checkService(service: Field, deployment: SourcedDeployment, { attempt }: Project): void {
  const { name, health = {}, env = {}, port, worker, container = {} } = deployment;
  const check = (part: object, key: string) => {
    const field = at(service, key).isSet ? at(service, key) : service;
    attempt(() => field.blame(() => checkDeployment({ name, ...part })));
  };
  service.blame(() => checkDeployment({ name }));
  const { path, host, ...test } = health;
  check({ health: { path } }, "x-platform.health");
  check({ health: { path: path && "/", host } }, "x-platform.health_host");
  check({ health: test }, "healthcheck");
  for (const [field, [key]] of Object.entries(FIELDS)) {
    check({ [field]: deployment[field as keyof SourcedDeployment] }, key);
  }
  for (const [key, [field]] of Object.entries(CONTAINER_KEYS)) {
    check({ container: { [field]: container[field] } }, key);
  }
  const variables = service.get(service.get("environment").isSet ? "environment" : "env_file");
  if (env.INSTANCE !== undefined) variables.get("INSTANCE").fail("is set to the replica's name");
  if (worker === false && port !== undefined && (env.PORT ?? `${port}`) !== `${port}`) {
    variables.get("PORT").fail(`differs from the service's port, ${port}; see x-platform.port`);
  }
}

/** Returns the services that are active, with those that they depend on. */
function selectServices(file: Field, { options, attempt }: Project): Field[] {
  const all = file.get("services");
  const profiles = options.profiles?.length
    ? options.profiles
    : file.scope.get("COMPOSE_PROFILES")?.split(",") ?? [];
  const isActive = (list: Field[]) =>
    list.length === 0 || list.some((one) => profiles.includes(one.text()));
  const selected = new Map<string, Field>();
  const visit = (service: Field, way: readonly string[]): void => {
    selected.set(service.key, service);
    for (const [name, field] of readDependencies(service)) {
      if (way.includes(name)) field.fail(`a circle: ${[...way, name].join(" → ")}`);
      if (!selected.has(name)) visit(withBases(declared(all, name, field), all), [...way, name]);
    }
  };
  for (const entry of all.entries()) {
    attempt(() => {
      const service = withBases(entry, all);
      if (isActive(service.get("profiles").items())) visit(service, [service.key]);
    });
  }
  return all.entries().flatMap(({ key }) => selected.get(key) ?? []);
}

/** The checks of the entries of the file's other mappings. */
const DECLARATIONS: Readonly<Record<string, (entry: Field) => void>> = {
  volumes: (entry) => entry.keys("name", "driver", "labels").driver.allow("local"),
  networks: (entry) =>
    entry.keys("name", "driver", "external", "attachable").driver.allow("bridge", "overlay"),
  secrets: (entry) => requireOne(entry, "file", "environment"),
  configs: (entry) => requireOne(entry, "file", "environment", "content"),
};

function requireOne(entry: Field, ...keys: string[]): void {
  const given = Object.values(entry.keys(...keys)).filter(({ isSet }) => isSet);
  if (given.length !== 1) entry.fail(`needs either ${keys.join(" or ")}`);
}

/**
 * Reads a compose file, or the one in a folder, as a deployment for each service.
 *
 * @throws {PlatformError} For mistakes, and keys or values that the platform can't honour. The message
 * has a line for each, which begins with file, line and key: `compose.yaml:7: services.web.devices: …`.
 */
// deno-lint-ignore require-await
export async function readCompose(
  path: string,
  options: ComposeOptions,
): Promise<SourcedDeployment[]> {
  try {
    return readDeployments(path, options);
  } catch (error) {
    throw asPlatformError(error);
  }
}

/** Returns an error of the Compose reader as one of the platform, and any other as it is. */
export function asPlatformError(error: unknown): unknown {
  if (!(error instanceof ComposeError)) return error;
  return new PlatformError(error.code, error.message, { cause: error });
}

function readDeployments(path: string, options: ComposeOptions): SourcedDeployment[] {
  if (isFolder(path)) {
    const inFolder = new Files(path, options.root);
    const name = COMPOSE_NAMES.find((name) => inFolder.find(name, "file"));
    if (name === undefined) throw new PlatformError("not_found", `${path} has no compose.yaml`);
    const override = OVERRIDE_NAMES.find((name) => inFolder.find(name, "file"));
    if (override) options.warn?.(`${override} is taken to be for development, and is not read.`);
    path = join(path, name);
  }
  const read = readProject({ ...options, files: [path, ...options.overrides ?? []] });
  const file = withIncludes(read.file);
  const mistakes: ComposeError[] = [];
  function attempt<Result>(step: () => Result): Result | undefined {
    try {
      return step();
    } catch (error) {
      if (!(error instanceof ComposeError)) throw error;
      mistakes.push(error);
    }
  }
  const project: Project = { name: read.name, file, options, attempt, owners: new Map() };
  // `version` is obsolete, and Compose gives it no meaning either.
  attempt(() => file.keys("services", "name", "version", "include", ...Object.keys(DECLARATIONS)));
  attempt(() => file.get("x-platform").optional((one) => one.fail("belongs in a service")));
  const services = selectServices(file, project);
  const { applicationsPerDeploy } = PLATFORM_LIMITS;
  if (services.length > applicationsPerDeploy) {
    file.get("services").fail(`a file has at most ${applicationsPerDeploy} services`, "too_large");
  }
  if (services.length === 0) {
    attempt(() => file.get("services").fail("the file needs at least one service"));
  }
  for (const [key, check] of Object.entries(DECLARATIONS)) {
    for (const entry of file.get(key).entries()) attempt(() => check(entry));
  }
  const note = file.get("name").optional(text) ?? basename(path);
  const secretFiles = attempt(() => secretFilesOf(file)) ?? [];
  const shared = { note, project: read.name, ...secretFiles.length > 0 && { secretFiles } };
  const deployments = services.map((service) => {
    const deployment = { ...readService(service, project), ...shared };
    attempt(() => checkService(service, deployment, project));
    return deployment;
  });
  if (mistakes.length === 0) return deployments;
  const lines = new Set(mistakes.flatMap(({ message }) => message.split("\n")));
  throw new ComposeError(mistakes[0]!.code, [...lines].join("\n"));
}
