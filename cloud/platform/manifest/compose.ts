/** Reads a file of the Compose specification (compose-spec.io) as deployments. */
import { basename, join, relative, resolve } from "@std/path";
import { defined } from "../../../_internal/defined.ts";
import {
  COMPOSE_NAMES,
  ComposeError,
  declared,
  type Field,
  Files,
  isFolder,
  isInside,
  OVERRIDE_NAMES,
  readCommand,
  readEnvironment,
  readMount,
  readPairs,
  readProject,
} from "../../compose/internal.ts";
import { checkDeployment } from "../control/admission.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import type { Secret, Source, SourcedDeployment, VolumeMount } from "../spec.ts";
import {
  readAutoscaling,
  readDependencies,
  readDeploy,
  readHealth,
  readPorts,
} from "./_compose_values.ts";

/** Options of {@linkcode readCompose}. */
export interface ComposeOptions {
  /** The variables for interpolation, which win over those of `.env`. No others are read. */
  env: Readonly<Record<string, string | undefined>>;
  /** A folder that no path or link may lead out of. Messages name files from there. */
  root?: string;
  /** Receives a line about each variable that is used but not set, and about an override file. */
  warn?: (line: string) => void;
}

/** What the services of a file share. */
interface Project {
  files: Files;
  volumes: Field;
  secrets: Field;
  /** The service that uses each volume. */
  owners: Map<string, string>;
}

const SERVICE_KEYS = [
  ...["image", "build", "command", "entrypoint", "environment", "env_file", "ports", "expose"],
  ...["healthcheck", "depends_on", "volumes", "secrets", "restart", "stop_grace_period", "deploy"],
  "x-platform",
] as const;
const PLATFORM_KEYS = [
  ...["dir", "rootfs", "port", "domains", "health", "autoscaling", "before", "timeout", "settle"],
  ...["public", "health_host"],
] as const;

/** The keys from which a field of a deployment may come. */
const ORIGINS: { readonly [Name in keyof SourcedDeployment]?: readonly string[] } = {
  command: ["command"],
  entrypoint: ["entrypoint"],
  env: ["environment", "env_file"],
  port: ["x-platform.port"],
  ports: ["ports"],
  memoryBytes: ["deploy.resources.limits.memory"],
  cpus: ["deploy.resources.limits.cpus"],
  constraints: ["deploy.placement.constraints"],
  replicas: ["deploy.replicas"],
  domains: ["x-platform.domains"],
  volumes: ["volumes"],
  secrets: ["secrets"],
  stopTimeoutMs: ["stop_grace_period"],
  autoscaling: ["x-platform.autoscaling"],
  before: ["x-platform.before"],
  timeoutMs: ["x-platform.timeout"],
  settleMs: ["x-platform.settle"],
  monitorMs: ["deploy.update_config.monitor"],
  project: [],
};

function findFolder(field: Field, files: Files): string {
  const name = field.text();
  return field.blame(() => files.context(name));
}

function readBuild(field: Field, { files }: Project): Source {
  const keys = field.isMapping ? field.keys("context", "dockerfile", "args", "target") : undefined;
  const context = keys?.context ?? field;
  const folder = context.optional(() => context.text()) ?? ".";
  if (/^(?:\w+:\/\/|git@)/.test(folder)) context.fail("must be a folder, not a URL", "unsupported");
  const path = context.blame(() => files.context(folder));
  const named = keys?.dockerfile.optional((one) => one.text());
  const file = resolve(path, named ?? "Dockerfile");
  (keys?.dockerfile ?? field).blame(() => {
    if (!isInside(path, file)) throw new PlatformError("unsupported", "must be in the context");
    files.require(join(folder, relative(path, file)), "file");
  });
  const args = keys?.args.optional((one) =>
    defined(Object.fromEntries(readPairs(one).map(({ name, read }) => [name, read()])))
  );
  return {
    kind: "build",
    path,
    ...defined({
      dockerfile: named && relative(path, file).replaceAll("\\", "/"),
      args: args as Record<string, string> | undefined,
      target: keys?.target.optional((one) => one.text()),
    }),
  };
}

/** `x-platform` wins, so that Compose itself, which needs `image` or `build`, can read the same file. */
function readSource(service: Field, project: Project): Source {
  const own = service.get("x-platform"), dir = own.get("dir"), rootfs = own.get("rootfs");
  if (dir.isSet && rootfs.isSet) rootfs.fail("give either dir or rootfs");
  if (dir.isSet) return { kind: "folder", path: findFolder(dir, project.files) };
  if (rootfs.isSet) return { kind: "rootfs", path: findFolder(rootfs, project.files) };
  const build = service.get("build"), image = service.get("image");
  if (build.isSet) return readBuild(build, project);
  if (!image.isSet) service.fail("needs image, build or x-platform.dir");
  const reference = image.text();
  if (!/^\w[\w.:@/-]*(?<![:@/])$/.test(reference) || reference.includes("..")) {
    image.fail(`"${reference}" is not the name of an image`);
  }
  return { kind: "image", reference };
}

function readVolume(item: Field, service: string, { volumes, owners }: Project): VolumeMount {
  if (item.isMapping) {
    const keys = item.keys("type", "source", "target", "read_only");
    keys.type.allow("volume");
    keys.source.text();
  }
  const { type, source, target, mode } = readMount(item);
  if (source === undefined) item.fail(`give the volume a name: NAME:${target}`, "unsupported");
  if (type === "bind") {
    item.fail("replicas move, so a path of this machine can't be mounted", "unsupported");
  }
  if (mode !== "ro" && mode !== "rw") item.fail(`"${mode}" is not supported`, "unsupported");
  const name = declared(volumes, source, item).get("name").optional((one) => one.text()) ?? source;
  const owner = owners.get(name) ?? service;
  if (owner !== service) item.fail(`"${owner}" has this volume, and can't share it`, "unsupported");
  owners.set(name, service);
  return { name, target, ...mode === "ro" && { readOnly: true } };
}

function readSecret(item: Field, { secrets, files }: Project): Secret {
  const keys = item.isMapping ? item.keys("source", "target") : undefined;
  const source = (keys?.source ?? item).text();
  const target = keys?.target.optional((one) => one.text()) ?? source;
  const origin = declared(secrets, source, item);
  const file = origin.get("file"), variable = origin.get("environment");
  const name = (file.isSet ? file : variable).text();
  const value = file.isSet
    ? file.blame(() => files.read(name, PLATFORM_LIMITS.settingsBytes))
    : new TextEncoder().encode(variable.scope.get(name) ?? variable.fail(`${name} is not set`));
  if (value.length === 0) (file.isSet ? file : variable).fail(`${name} is empty`);
  const inFolder = /^(?:\/run\/secrets\/)?([^/]+)$/.exec(target)?.[1];
  if (inFolder !== undefined) return { name: inFolder, value };
  return {
    name: source,
    target: target.startsWith("/") ? target : `/run/secrets/${target}`,
    value,
  };
}

function readService(service: Field, project: Project): SourcedDeployment {
  const keys = service.keys(...SERVICE_KEYS), own = keys["x-platform"].keys(...PLATFORM_KEYS);
  const source = readSource(service, project);
  const { targets, ports } = readPorts(keys.ports, keys.expose);
  const port = own.port.optional((one) => one.integer()) ?? targets[0];
  const isServer = port !== undefined || own.domains.isSet || own.health.isSet ||
    own.autoscaling.get("requests").isSet;
  const volumes = keys.volumes.items().map((item) => readVolume(item, service.key, project));
  keys.deploy.get("update_config").get("order")
    .allow(volumes.length > 0 ? "stop-first" : "start-first");
  if (source.kind === "folder" && !keys.command.isSet) service.fail("a folder needs a command");
  return {
    name: service.key,
    replace: true,
    source,
    env: defined(
      Object.fromEntries(readEnvironment(service).map(({ name, read }) => [name, read()])),
    ) as Record<string, string>,
    expose: targets.filter((target) => target !== port),
    ports,
    health: {
      ...readHealth(keys.healthcheck, own.health),
      ...defined({ host: own.health_host.optional((one) => one.text()) }),
    },
    volumes,
    secrets: keys.secrets.items().map((item) => readSecret(item, project)),
    dependsOn: readDependencies(keys.depends_on).map(([name]) => name),
    ...readDeploy(keys.deploy, keys.restart),
    ...defined({
      command: keys.command.optional(readCommand),
      entrypoint: keys.entrypoint.optional(readCommand),
      port,
      // Whether an image exposes a port is known only once it is stored.
      worker: isServer ? false : ["image", "build"].includes(source.kind) ? undefined : true,
      stopTimeoutMs: keys.stop_grace_period.optional((one) => one.durationMs()),
      domains: own.domains.optional((list) => list.oneOrMore().map((one) => one.text())),
      autoscaling: own.autoscaling.optional(readAutoscaling),
      before: own.before.optional(readCommand),
      timeoutMs: own.timeout.optional((one) => one.durationMs()),
      public: own.public.optional((one) => one.boolean()),
      settleMs: own.settle.optional((one) => one.durationMs()),
    }),
  };
}

/** Gives the cluster's checks one field at a time, so that each mistake gets its line. */
function checkService(service: Field, deployment: SourcedDeployment): void {
  const { name, health, env = {}, port, worker } = deployment;
  const check = (part: object, keys: readonly string[]) => {
    const fields = keys.map((key) => key.split(".").reduce((at, step) => at.get(step), service));
    (fields.find(({ isSet }) => isSet) ?? service).blame(() => checkDeployment({ name, ...part }));
  };
  check({}, []);
  check({ health: { path: health?.path } }, ["x-platform.health"]);
  check({ health: { path: health?.path, host: health?.host } }, ["x-platform.health_host"]);
  check({ health }, ["healthcheck"]);
  for (const [field, keys] of Object.entries(ORIGINS)) {
    check({ [field]: deployment[field as keyof SourcedDeployment] }, keys);
  }
  const variables = service.get(service.get("environment").isSet ? "environment" : "env_file");
  if (env.INSTANCE !== undefined) variables.get("INSTANCE").fail("is set to the replica's name");
  if (worker === false && port !== undefined && (env.PORT ?? `${port}`) !== `${port}`) {
    variables.get("PORT").fail(`differs from the service's port, ${port}; see x-platform.port`);
  }
}

function checkDependencies(services: Field): void {
  const done = new Set<string>();
  const visit = (service: Field, way: readonly string[]): void => {
    for (const [name, field] of readDependencies(service.get("depends_on"))) {
      if (way.includes(name)) field.fail(`a circle: ${[...way, name].join(" → ")}`);
      if (!done.has(name)) visit(declared(services, name, field), [...way, name]);
    }
    done.add(service.key);
  };
  for (const service of services.entries()) visit(service, [service.key]);
}

function checkDeclarations({ volumes, secrets }: Project): void {
  for (const volume of volumes.entries()) volume.keys("name", "driver").driver.allow("local");
  for (const secret of secrets.entries()) {
    const { file, environment } = secret.keys("file", "environment");
    if (file.isSet === environment.isSet) secret.fail("needs either file or environment");
  }
}

/**
 * Reads a compose file, or the one in a folder, as a deployment for each service.
 *
 * @throws {PlatformError} For a mistake, or a key or value that the platform can't honour. The message
 * begins with file, line and key: `compose.yaml:7: services.web.networks: …`.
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
  const { file, name: owner } = readProject({ ...options, files: [path] });
  // `version` is obsolete, and Compose gives it no meaning either.
  const { services, volumes, secrets, name } = file
    .keys("services", "volumes", "secrets", "name", "version");
  if (file.get("x-platform").isSet) file.get("x-platform").fail("belongs in a service");
  const project: Project = { files: file.files, volumes, secrets, owners: new Map() };
  const all = services.entries(), { applicationsPerDeploy } = PLATFORM_LIMITS;
  if (all.length === 0) services.fail("the file needs at least one service");
  if (all.length > applicationsPerDeploy) {
    services.fail(`a file has at most ${applicationsPerDeploy} services`, "too_large");
  }
  checkDeclarations(project);
  checkDependencies(services);
  const note = name.optional(() => name.text()) ?? basename(path);
  return all.map((service) => {
    const deployment = { ...readService(service, project), note, project: owner };
    checkService(service, deployment);
    return deployment;
  });
}
