/** The services of a Compose file, as the planner reads them. */
import { createHash } from "node:crypto";
import { join, relative } from "node:path";
import { defined } from "../../_internal/defined.ts";
import { leniently } from "../compose_file/compose_error.ts";
import type { Field } from "../compose_file/field.ts";
import { type Project, servicesOf } from "../compose_file/project.ts";
import {
  type Dependency,
  hostPath,
  type PortMapping,
  readCommand,
  readDependencies,
  readEnvironment,
  readLabels,
  readPairs,
  readPort,
  readTest,
} from "../compose_file/values.ts";
import type { Healthcheck, RestartPolicy } from "../host/container_spec.ts";
import type { BuildRequest } from "./derived_image.ts";
import { healthcheckOf, NANOSECONDS_PER_MS } from "./image_server.ts";
import type { KnownImage, KnownImages } from "./images.ts";
import { type Version1Storage, version1StorageOf } from "./version_1_storage.ts";
import { digestOf } from "./resolved.ts";
import type { DeclaredInput, Service, ServiceDetails, ServiceImage } from "./service.ts";
import { checkKeys, unreadKeys } from "./_service_keys.ts";
import { readMounts } from "./service_mounts.ts";

/** The key by which a service says which known image it is. */
const IMAGE_KEY = "x-groundwork-image";

/** @throws {ComposeError} If the Dockerfile is not on this machine. */
function readBuild(build: Field): BuildRequest {
  const context = hostPath(
    build,
    (build.isMapping ? build.textAt("context") : build.text()) ?? ".",
  );
  const files = build.files.from(context);
  const inline = build.textAt("dockerfile_inline");
  const path = inline === undefined
    ? files.require(build.textAt("dockerfile") ?? "Dockerfile", "file")
    : undefined;

  return {
    context,
    name: path === undefined ? "dockerfile_inline" : relative(".", path),
    dockerfile: inline ?? files.readText(path!),
    ignoreFiles: [
      ...path === undefined ? [] : [`${path}.dockerignore`],
      join(context, ".dockerignore"),
    ],
    target: build.textAt("target"),
    argument: (name) => readPairs(build.get("args")).findLast((pair) => pair.name === name)?.read(),
  };
}

/** Reads a service's check. Each key that it lacks is that of its image. */
function readHealthcheck(check: Field, known: KnownImage | undefined): Healthcheck | undefined {
  const inherited = known?.config.Healthcheck ?? {};
  const Test = check.get("test").optional(readTest) ?? inherited.Test ?? [];
  const isDisabled = check.get("disable").optional((one) => one.boolean());
  if (isDisabled || Test.length === 0 || Test[0] === "NONE") return undefined;

  const nanoseconds = (key: string) =>
    check.get(key).optional((one) => one.durationMs() * NANOSECONDS_PER_MS);
  const own = defined({
    Retries: check.get("retries").optional((one) => one.integer()),
    Interval: nanoseconds("interval"),
    Timeout: nanoseconds("timeout"),
    StartPeriod: nanoseconds("start_period"),
  });
  return healthcheckOf({ ...inherited, ...own, Test });
}

/** Returns a service's policy, if it has one. That of `deploy` outranks `restart`. */
export function restartOf(service: Field): RestartPolicy | undefined {
  const policy = service.get("deploy").get("restart_policy");
  if (policy.isSet) {
    const condition = policy.textAt("condition");
    const retries = policy.get("max_attempts").optional((one) => one.integer()) ?? 0;
    if (condition === "any") return { name: "always", retries: 0 };
    return condition === "on-failure" ? { retries } : undefined;
  }

  const text = service.textAt("restart") ?? "";
  if (text === "always" || text === "unless-stopped") return { name: text, retries: 0 };
  const match = /^on-failure(?::(?<retries>\d+))?$/.exec(text);
  return match ? { retries: Number(match.groups!["retries"] ?? 0) } : undefined;
}

class ComposeService implements Service {
  readonly name: string;
  readonly place: Field;
  readonly #file: Field;

  constructor(service: Field, file: Field) {
    this.name = service.key;
    this.place = service;
    this.#file = file;
  }

  get imageText(): string {
    const field = this.place.get("image");
    return field.optional(() => leniently(() => field.text()) ?? field.source) ?? "";
  }

  has(key: string): boolean {
    return this.place.get(key).isSet;
  }

  hostnames(): string[] {
    const networks = this.place.get("networks").layers()
      .flatMap((layer) => layer.isMapping ? layer.entries() : []);
    const fields = [
      this.place.get("container_name"),
      this.place.get("hostname"),
      ...networks.flatMap((one) => [...one.get("aliases").items(), one.get("ipv4_address")]),
    ];
    const aliases = this.#file.get("services").entries()
      .flatMap((other) => leniently(() => other.get("links").items()) ?? [])
      .filter(({ source }) => source.startsWith(`${this.name}:`))
      .map(({ source }) => source.slice(this.name.length + 1));
    const names = fields.map((field) => field.optional((one) => one.text()) ?? "");
    return [...new Set([this.name, ...names, ...aliases])].filter(Boolean);
  }

  ports(): PortMapping[] {
    return leniently(() => this.place.get("ports").items().flatMap(readPort)) ?? [];
  }

  input({ isChosen }: ServiceImage): DeclaredInput {
    const strict = this.place.strict();
    // An unset variable in the image's name would choose another version.
    if (!isChosen && !this.has("build")) strict.get("image").text();

    return {
      mounts: readMounts(this.place, this.#file),
      ports: strict.get("ports").items().flatMap(readPort),
      variables: readEnvironment(this.place),
      words: (key) => strict.get(key).optional(readCommand),
      workingDir: () => this.place.textAt("working_dir"),
      unread: () => unreadKeys(this.place),
    };
  }

  declaredImage(images: KnownImages): KnownImage | undefined {
    return this.place.get(IMAGE_KEY).optional((key) => {
      const text = key.text();
      return key.blame(() => images.require(text, this.name));
    });
  }

  build(): BuildRequest | undefined {
    return leniently(() => readBuild(this.place.get("build")));
  }

  scale(): number {
    return this.#scaleField.optional((one) => one.integer()) ?? 1;
  }

  dependencies(): Dependency[] {
    return readDependencies(this.place);
  }

  checkKeys(): void {
    checkKeys(this.place);
    if (this.scale() <= 1) return;
    this.#scaleField.fail("a service has one container; write a service for each", "unsupported");
  }

  isOnHost(): boolean {
    return this.place.textAt("network_mode") === "host";
  }

  postStart(): string[][] {
    return this.place.get("post_start").items().map((hook) => {
      const keys = hook.keys("command", "user", "privileged", "working_dir", "environment");
      const [user, folder] = [hook.textAt("user"), hook.textAt("working_dir")];
      const variables = readPairs(keys.environment).map(({ name, read }) =>
        `${name}=${read() ?? ""}`
      );
      return [
        ...user ? ["gosu", user] : [],
        ...folder ? ["sh", "-c", 'cd "$0" && exec "$@"', folder] : [],
        ...variables.length > 0 ? ["env", ...variables] : [],
        ...readCommand(keys.command),
      ];
    });
  }

  networkOwner(): string | undefined {
    return leniently(() => this.place.textAt("network_mode"))?.match(/(?<=^service:).+/)?.[0];
  }

  version1Storage(kind: string): Version1Storage {
    return version1StorageOf(this.place, this.#file, kind);
  }

  details(image: ServiceImage): ServiceDetails {
    return defined({
      labels: readLabels(this.place),
      digest: this.#digestWith(image),
      name: this.place.textAt("container_name") || undefined,
      healthcheck: readHealthcheck(this.place.get("healthcheck"), image.known),
      restart: restartOf(this.place),
    });
  }

  get #scaleField(): Field {
    return this.has("scale") ? this.place.get("scale") : this.place.get("deploy").get("replicas");
  }

  /** Returns a hash that also changes with the image, unless the service's keys alone decide that. */
  #digestWith({ known, isChosen }: ServiceImage): string {
    const digest = digestOf(this.place, this.#file);
    if (known === undefined || !isChosen && !this.has("build")) return digest;

    const files = known.files.map(({ target, text }) => [target, text]);
    const parts = [digest, known.reference, known.config, files];
    return createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  }
}

/** Returns the services of a project, in the order of its file. */
export function readServices(project: Project): Service[] {
  const { file, services } = servicesOf(project);
  return services.map((service) => new ComposeService(service, file));
}
