/** Reads a file of the Compose specification (compose-spec.io) as deployments. */
import { basename, dirname, join, relative, resolve } from "@std/path";
import { defined } from "../../../_internal/defined.ts";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { decodeText, TextEncodingError } from "../../../_internal/text_file.ts";
import { checkDeployment } from "../control/admission.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import type { Secret, Source, SourcedDeployment, VolumeMount } from "../spec.ts";
import {
  readAutoscaling,
  readCommand,
  readDependencies,
  readDeploy,
  readHealth,
  readPairs,
  readPorts,
} from "./_compose_values.ts";
import { Field } from "./_field.ts";
import { COMPOSE_NAMES, Files, isInside } from "./_files.ts";
import { readEnvFile, type Scope, VariableError } from "./_variables.ts";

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
  scope: Scope;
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

function readBuild(field: Field, { files, scope }: Project): Source {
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
  const args = keys?.args.optional((one) => defined(Object.fromEntries(readPairs(one, scope))));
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

function loadEnvFile(name: string, text: string, scope: Scope, into: Map<string, string>): void {
  try {
    readEnvFile(text, scope, into);
  } catch (error) {
    if (!(error instanceof VariableError)) throw error;
    throw new PlatformError("invalid_argument", `${name}:${error.line}: ${error.message}`);
  }
}

function readEnvironment(service: Field, { files, scope }: Project): Record<string, string> {
  const variables = new Map<string, string>();
  for (const item of service.get("env_file").oneOrMore()) {
    const keys = item.isMapping ? item.keys("path", "required") : undefined;
    const name = (keys?.path ?? item).text();
    const isRequired = keys?.required.optional((one) => one.boolean()) ?? true;
    item.blame(() => {
      if (!isRequired && files.find(name, "file") === undefined) return;
      loadEnvFile(name, decodeText(files.read(name), name).text, scope, variables);
    });
  }
  for (const [name, value] of readPairs(service.get("environment"), scope)) {
    if (value === undefined) variables.delete(name);
    else variables.set(name, value);
  }
  return Object.fromEntries(variables);
}

/** Finds what a service uses among the file's `volumes`, `secrets` or `services`. */
function declared(list: Field, name: string, user: Field): Field {
  const names = list.entries().map(({ key }) => key);
  if (names.includes(name)) return list.get(name);
  user.fail(`"${name}" is not among the file's ${list.key}.${didYouMean(name, names)}`);
}

function mountParts(item: Field): [source: string, target: string, isReadOnly: boolean] {
  if (item.isMapping) {
    const { type, source, target, read_only } = item.keys("type", "source", "target", "read_only");
    type.allow("volume");
    return [source.text(), target.text(), read_only.optional((one) => one.boolean()) ?? false];
  }
  const [source, target, ...modes] = item.text().split(":"), mode = modes.join(":") || "rw";
  if (target === undefined) item.fail(`give the volume a name: NAME:${source}`, "unsupported");
  if (/^[./~\\]|^[A-Z]$/.test(source!)) {
    item.fail("replicas move, so a path of this machine can't be mounted", "unsupported");
  }
  if (mode !== "ro" && mode !== "rw") item.fail(`"${mode}" is not supported`, "unsupported");
  return [source!, target, mode === "ro"];
}

function readVolume(item: Field, service: string, { volumes, owners }: Project): VolumeMount {
  const [source, target, isReadOnly] = mountParts(item);
  const name = declared(volumes, source, item).get("name").optional((one) => one.text()) ?? source;
  const owner = owners.get(name) ?? service;
  if (owner !== service) item.fail(`"${owner}" has this volume, and can't share it`, "unsupported");
  owners.set(name, service);
  return { name, target: target.replace(/(?<=.)\/$/, ""), ...isReadOnly && { readOnly: true } };
}

function readSecret(item: Field, { secrets, files, scope }: Project): Secret {
  const keys = item.isMapping ? item.keys("source", "target") : undefined;
  const source = (keys?.source ?? item).text();
  const target = keys?.target.optional((one) => one.text()) ?? source;
  const origin = declared(secrets, source, item);
  const file = origin.get("file"), variable = origin.get("environment");
  const name = (file.isSet ? file : variable).text();
  const value = file.isSet
    ? file.blame(() => files.read(name, PLATFORM_LIMITS.settingsBytes))
    : new TextEncoder().encode(scope.get(name) ?? variable.fail(`${name} is not set`));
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
    env: readEnvironment(service, project),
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

/** Parses the file, with the variables of the `.env` beside it. */
function open(path: string, { env, root, warn }: ComposeOptions) {
  const files = new Files(dirname(path), root);
  const shown = root === undefined ? path : relative(resolve(root), resolve(path));
  const read = (name: string): string => {
    try {
      return decodeText(files.read(name), name).text;
    } catch (cause) {
      if (!(cause instanceof PlatformError || cause instanceof TextEncodingError)) throw cause;
      const code = cause instanceof PlatformError ? cause.code : "invalid_argument";
      throw new PlatformError(code, `${shown}: ${cause.message}`, { cause });
    }
  };
  const text = read(basename(path));
  const variables = new Map<string, string>(), unset = new Set<string>();
  const given: Scope = {
    get: (name) => Object.hasOwn(env, name) ? env[name] : undefined,
    onUnset(name) {
      if (!unset.has(name)) warn?.(`The variable ${name} is not set, and counts as empty.`);
      unset.add(name);
    },
  };
  // Python's virtual environments are often in a folder of this name.
  if (!isFolder(join(dirname(path), ".env")) && files.find(".env", "file")) {
    loadEnvFile(join(dirname(shown), ".env"), read(".env"), given, variables);
  }
  const scope: Scope = { ...given, get: (name) => given.get(name) ?? variables.get(name) };
  return { files, scope, file: Field.parse(shown, text, scope) };
}

function isFolder(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch {
    return false;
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
  if (isFolder(path)) {
    const inFolder = new Files(path, options.root);
    const name = COMPOSE_NAMES.find((name) => inFolder.find(name, "file"));
    if (name === undefined) throw new PlatformError("not_found", `${path} has no compose.yaml`);
    const override = COMPOSE_NAMES.map((name) => name.replace(".", ".override."))
      .find((name) => inFolder.find(name, "file"));
    if (override) options.warn?.(`${override} is taken to be for development, and is not read.`);
    path = join(path, name);
  }
  const { file, files, scope } = open(path, options);
  // `version` is obsolete, and Compose gives it no meaning either.
  const { services, volumes, secrets, name } = file
    .keys("services", "volumes", "secrets", "name", "version");
  if (file.get("x-platform").isSet) file.get("x-platform").fail("belongs in a service");
  const project: Project = { files, scope, volumes, secrets, owners: new Map() };
  const all = services.entries(), { applicationsPerDeploy } = PLATFORM_LIMITS;
  if (all.length === 0) services.fail("the file needs at least one service");
  if (all.length > applicationsPerDeploy) {
    services.fail(`a file has at most ${applicationsPerDeploy} services`, "too_large");
  }
  checkDeclarations(project);
  checkDependencies(services);
  const named = name.optional(() => name.text()), note = named ?? basename(path);
  // The order is Compose's.
  const owner = scope.get("COMPOSE_PROJECT_NAME") || named || basename(dirname(resolve(path))) ||
    "default";
  return all.map((service) => {
    const deployment = { ...readService(service, project), note, project: owner };
    checkService(service, deployment);
    return deployment;
  });
}
