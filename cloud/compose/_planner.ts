/** Makes the spec of a server or of a set-up container, or a reason to skip, of each service. */
import { join, posix } from "node:path";
import { defined } from "../../_internal/defined.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { forgive, leniently } from "../compose_file/compose_error.ts";
import type { PortMapping } from "../compose_file/values.ts";
import { clusterOf, type NamedNode } from "../host/clusters.ts";
import {
  type ContainerSpec,
  HOSTNAME,
  type PublishedPort,
  type ServerData,
  type ServerSpec,
} from "../host/container_spec.ts";
import { Container, type Reading } from "../image_settings/container.ts";
import { describeCopiedData, type FindNeighbour, serverSpecOf, storageIn } from "./image_server.ts";
import { isZooKeeper, type KnownImage, referenceOf } from "./images.ts";
import type { Planned, Server } from "./planned.ts";
import { inputOf, isInferred, type Service, type ServiceImage, withdrawGuess } from "./service.ts";

/** The surroundings of the containers that are planned. */
export interface PlannerOptions {
  /** A folder for files whose text is in the Compose file. It is created if there is one. */
  readonly scratch: string;
  /** The name of their project; `test` by default. */
  readonly project?: string;
  /** The character between the parts of a container's name; `-` by default. */
  readonly separator?: string;
  /** The ports that a server leaves to others if it publishes none. */
  readonly reservedPorts?: readonly number[];
  readonly allowShell?: boolean;
}

/** The fate of a service. */
export type Outcome = { server: Server } | { job: Planned } | Skip;

/** A service that is skipped. */
export interface Skip {
  readonly reasonToSkip: string;
  /** Why it cannot run, as a sentence. It is missing if nobody needs it to. */
  readonly obstacle?: string;
  /** Whether it has an image that no server here stands in for. */
  readonly isForeign?: boolean;
  /** If it would set a server up: a sentence about what is therefore missing. */
  readonly missing?: string | undefined;
}

/** A service whose command starts a server. */
interface Node extends NamedNode {
  readonly service: Service;
  readonly known: KnownImage;
  readonly container: Container;
  readonly reading: Reading;
}

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const FIND_UNSUPPORTED = new URL("../programs/find_unsupported.ts", import.meta.url);
const DRY_RUN = new URL("../programs/dry_run.ts", import.meta.url);

/** These have a shell, and no entry point of their own. */
const PLAIN_IMAGE = /^(?:alpine|busybox|bash|debian|ubuntu)$/;

/** Of a service with an unknown image, only the name tells that it is a set-up container. */
const SET_UP_NAME = /(?:^|[-_.])(?:init|set-?up|seed|create|bootstrap|provision|buckets?\b|mc$)/i;

/** Returns a server's ports in the container and on this machine, and names those that nothing serves. */
function readPorts(
  { service, container, reading }: Node,
): Pick<Server, "target" | "port" | "otherPorts"> {
  const { port: target, otherPorts: others = {}, twinPorts = [] } = reading;
  const isOnHost = service.isOnHost?.();
  const mapping = container.ports.findLast((one) =>
    one.target === target && one.protocol === "tcp"
  );

  const otherPorts = isOnHost ? { ...others } : {};
  for (const { target: inner, published, hostname = HOSTNAME } of container.ports) {
    const name = Object.keys(others).find((name) => others[name] === inner);
    if (name !== undefined) otherPorts[name] ??= published ?? 0;
    else if (inner !== target && !twinPorts.includes(inner)) {
      const port = `port ${published ?? inner}`;
      const protocol = reading.missingProtocols?.[inner];
      if (protocol === undefined) container.ignore(port);
      else container.notes.add(`${port} is for ${protocol}, which groundwork lacks`);
    }
    if (hostname !== HOSTNAME && hostname !== "::1") container.ignore(`the address ${hostname}`);
  }
  return { target, port: isOnHost ? target : mapping && (mapping.published ?? 0), otherPorts };
}

/** With `network_mode: host`, a server has ports that no key publishes. */
function withServed(
  { published }: ContainerSpec,
  { targets }: ServerSpec,
  { target, port, otherPorts }: ReturnType<typeof readPorts>,
): PublishedPort[] {
  const served = [
    ...port === undefined ? [] : [{ target, port }],
    ...Object.entries(otherPorts).map(([name, port]) => ({ target: targets[name]!, port })),
  ];
  const unlisted = served.filter(({ target }) => !published.some((open) => open.target === target));
  return [...published, ...unlisted];
}

/** Returns the labels by which Docker's clients find the container of a service. */
function composeLabels(project: string, service: string, digest: string): Record<string, string> {
  return {
    "com.docker.compose.project": project,
    "com.docker.compose.service": service,
    "com.docker.compose.container-number": "1",
    "com.docker.compose.oneoff": "False",
    "com.docker.compose.config-hash": digest,
  };
}

/** Returns the name of an image's protocol, or else of its service. */
function protocolOf({ image, definition }: KnownImage): string {
  return image.protocol?.name ?? definition.name;
}

/** @param cause What keeps a build on a known image from running as that image. */
function skipBuild(cause: string | undefined): Skip {
  const reasonToSkip = ["built from this project", cause ?? []].flat().join(": ");
  return { reasonToSkip, obstacle: `it is ${reasonToSkip}` };
}

/** Reads the services of one project or CI job, each at most once. */
export class Planner {
  readonly #services: readonly Service[];
  readonly #images: Map<Service, ServiceImage>;
  readonly #options: PlannerOptions;
  readonly #containers = new Map<Service, Container>();
  readonly #nodes = new Map<Service, Promise<Node | undefined>>();

  /** @param images Those of all services. It takes back each guess among them that turns out not to run. */
  constructor(images: Map<Service, ServiceImage>, options: PlannerOptions) {
    this.#services = [...images.keys()];
    this.#images = images;
    this.#options = options;
  }

  /** @throws {ComposeError} For a mistake in a service that would run, or a setting that cannot be honoured. */
  async read(service: Service): Promise<Outcome> {
    const outcome = await this.#readOutcome(service);
    if (!("obstacle" in outcome) || outcome.missing || !this.#looksLikeSetUp(service)) {
      return outcome;
    }
    return { ...outcome, missing: await this.#describeMissing(service, outcome.reasonToSkip, []) };
  }

  #looksLikeSetUp(service: Service): boolean {
    return SET_UP_NAME.test(service.name) && !service.has("ports") &&
      this.#dependenciesOf(service).some((other) => this.#imageOf(other).known);
  }

  #dependenciesOf(service: Service): Service[] {
    const names = leniently(() => service.dependencies?.())?.map(({ name }) => name);
    return this.#services.filter(({ name }) => names?.includes(name));
  }

  async #describeMissing(
    service: Service,
    reason: string,
    commands: (readonly string[])[],
  ): Promise<string> {
    const { describeCreations }: typeof import("../programs/dry_run.ts") = await import(
      DRY_RUN.href
    );
    const creations = commands.length > 0 &&
      await describeCreations(commands, this.#containerOf(service).filesystem());
    return `The set-up in ${service.name} cannot run here (${reason}), so ${
      creations || "whatever it creates"
    } will be missing.`;
  }

  async #readOutcome(service: Service): Promise<Outcome> {
    const { known, mistake } = this.#imageOf(service);
    if (mistake !== undefined) throw mistake;
    if (known === undefined) return await this.#readForeign(service);
    try {
      return await this.#readKnown(service, known);
    } catch (error) {
      withdrawGuess(this.#images, service, error);
      return await this.#readForeign(service);
    }
  }

  #imageOf(service: Service): ServiceImage {
    return this.#images.get(service)!;
  }

  async #readKnown(service: Service, known: KnownImage): Promise<Outcome> {
    if (service.scale?.() === 0) return { reasonToSkip: "scaled to 0" };

    const node = await this.#nodeOf(service, known);
    if (node?.reading.reasonToSkip) {
      const { reasonToSkip, hooks = [] } = node.reading;
      const commands = hooks.map(({ command }) => command);
      if (commands.length === 0) return { reasonToSkip };
      return {
        reasonToSkip,
        missing: await this.#describeMissing(service, reasonToSkip, commands),
      };
    }
    if (node !== undefined) return { server: await this.#serverOf(node) };

    const outcome = await this.#readJob(service);
    const container = this.#containerOf(service);
    if ("reasonToSkip" in outcome && container.ports.length > 0 && !known.image.client) {
      container.commandField.fail(
        "cannot tell how this starts the server; give the server's own command, or run this service with Docker",
        "unsupported",
      );
    }
    return outcome;
  }

  /** Returns where a service keeps its data, if a server here stands in for its image. */
  async storageOf(service: Service): Promise<ServerData | undefined> {
    const { known } = this.#imageOf(service);
    if (known === undefined || known.image.client) return undefined;

    const container = this.#containerOf(service);
    await container.findServer();
    const storage = storageIn(container, known);
    const releasedStorage = service.version1Storage?.(protocolOf(known));
    return { kind: known.definition.name, storage, ...defined({ releasedStorage }) };
  }

  /** @param sharedPorts Those that the owner of its network publishes for it. */
  #containerOf(service: Service, sharedPorts: readonly PortMapping[] = []): Container {
    const image = this.#imageOf(service);
    const scratch = join(this.#options.scratch, service.name);
    return getOrInsert(this.#containers, service, () => {
      const input = inputOf(service, image);
      const ports = [...input.ports, ...sharedPorts];
      return new Container({ ...input, ports }, image.known?.image, scratch);
    });
  }

  /** Returns the other services in the network of one, which `network_mode` joins. */
  #sharersOf(service: Service): Service[] {
    const networkOf = (member: Service) =>
      leniently(() => member.isOnHost?.()) ? "" : member.networkOwner?.() ?? member.name;
    return this.#services.filter((other) =>
      other !== service && networkOf(other) === networkOf(service)
    );
  }

  #ownerOf(service: Service): Service | undefined {
    return this.#services.find(({ name }) => name === service.networkOwner?.());
  }

  /** Returns the parts of a spec that say where `localhost` and this machine's ports lead. */
  #networkOf(
    service: Service,
  ): Pick<ContainerSpec, "localServices" | "declaredPorts" | "isOnHost"> {
    const portsOf = (other: Service) =>
      (this.#ownerOf(other) ?? other).ports().flatMap(({ target, published: port }) =>
        port ? { target, port } : []
      );
    const servers = this.#services.filter((other) => this.#imageOf(other).known);
    return {
      localServices: this.#sharersOf(service).map(({ name }) => name),
      declaredPorts: Object.fromEntries(servers.map((other) => [other.name, portsOf(other)])),
      isOnHost: service.isOnHost?.() ?? false,
    };
  }

  /** Leaves the ports that a server publishes for others in its network to those. */
  async #withoutShared(
    service: Service,
    published: readonly PublishedPort[],
  ): Promise<PublishedPort[]> {
    const taken: number[] = [];
    for (const other of this.#services.filter((other) => this.#ownerOf(other) === service)) {
      const { known } = this.#imageOf(other);
      const node = known && await this.#nodeOf(other, known).catch(forgive);
      taken.push(...node?.container.ports.map(({ target }) => target) ?? []);
    }
    return published.filter(({ target }) => !taken.includes(target));
  }

  #nodeOf(service: Service, known: KnownImage): Promise<Node | undefined> {
    return getOrInsert(this.#nodes, service, () => this.#readNode(service, known));
  }

  async #readNode(service: Service, known: KnownImage): Promise<Node | undefined> {
    const node = await this.#readServer(service, known, this.#containerOf(service));
    const owner = this.#ownerOf(service);
    if (node === undefined || owner === undefined) return node;

    // Only now is it known which of the owner's ports lead to this server.
    const { port, otherPorts = {}, twinPorts = [] } = node.reading;
    const served = [port, ...Object.values(otherPorts), ...twinPorts];
    const shared = owner.ports().filter(({ target }) => served.includes(target));
    this.#containers.delete(service);
    return await this.#readServer(service, known, this.#containerOf(service, shared));
  }

  async #readServer(
    service: Service,
    known: KnownImage,
    container: Container,
  ): Promise<Node | undefined> {
    if (!await container.findServer()) return undefined;

    service.checkKeys?.();
    const reading = await this.#admitForBuckets(service, known, known.image.read(container));
    const hostnames = service.hostnames();
    return { ...reading, kind: protocolOf(known), hostnames, service, known, container, reading };
  }

  /** Lets a server that has only the S3 of its image run, if the project's set-up needs that. */
  async #admitForBuckets(service: Service, known: KnownImage, reading: Reading): Promise<Reading> {
    if (!reading.startsForBuckets || !await this.#getsBuckets(service, reading)) return reading;

    // Docker may run the whole image, so like any guess it is skipped if its port is taken.
    this.#images.set(service, { ...this.#imageOf(service), known: { ...known, isInferred: true } });
    const { reasonToSkip: _, ...admitted } = reading;
    return admitted;
  }

  async #getsBuckets(service: Service, { hooks = [] }: Reading): Promise<boolean> {
    const { createsBuckets }: typeof import("../programs/dry_run.ts") = await import(DRY_RUN.href);
    for (const { command } of hooks) {
      if (await createsBuckets(command, this.#containerOf(service).filesystem())) return true;
    }

    for (const other of this.#services) {
      if (other.has("ports") || !this.#dependenciesOf(other).includes(service)) continue;
      const creates = leniently(() => {
        const container = this.#containerOf(other);
        return createsBuckets(container.command, container.filesystem());
      });
      if (await creates?.catch(forgive)) return true;
    }
    return false;
  }

  /** Other nodes count whether or not they are asked for, so that it is always the same one that has the data. */
  async #clusterOf(node: Node): Promise<Node[]> {
    if (node.peers === undefined) return [node];
    const kin: Node[] = [];
    for (const service of this.#services) {
      const { known } = this.#imageOf(service);
      if (known?.definition !== node.known.definition) continue;
      if (!leniently(() => service.scale?.() ?? 1)) continue;
      const other = await this.#nodeOf(service, known).catch(forgive);
      if (other !== undefined && !other.reading.reasonToSkip) kin.push(other);
    }
    return clusterOf(node, kin);
  }

  readonly #findNeighbour: FindNeighbour = (host) => {
    const service = this.#services.findLast((other) => {
      const names = leniently(() => other.hostnames()) ?? [other.name];
      return names.some((name) => name.toLowerCase() === host);
    });
    return service && { service, isServer: this.#imageOf(service).known !== undefined };
  };

  async #serverOf(node: Node): Promise<Server> {
    const { service, container, known } = node;
    const copiedData = describeCopiedData(container, known);
    if (copiedData !== undefined) {
      if (!this.#imageOf(service).isChosen) service.place.fail(copiedData, "unsupported");
      container.notes.add(copiedData);
    }

    const cluster = await this.#clusterOf(node);
    const first = cluster[0]!;
    const further = first === node ? cluster.slice(1).map(({ service }) => service.name) : [];
    if (further.length > 0) {
      const names = further.join(", ");
      container.notes.add(
        `one server answers for its whole cluster, also on the ports of ${names}`,
      );
    }

    const { allowShell, reservedPorts = [] } = this.#options;
    const reading = first === node
      ? node.reading
      : { ...node.reading, settings: first.reading.settings, links: [] };
    const nodes = cluster.filter(({ isCoordinator }) => !isCoordinator).length;
    const own = serverSpecOf(container, known, reading, nodes, this.#findNeighbour);
    const usesShell = allowShell && known.definition.settings?.["allowShell"];
    const later = service.postStart?.().map((command) => ({ command, serverCalls: [] })) ?? [];
    const server = {
      ...own,
      ...later.length > 0 && { scripts: [...own.scripts ?? [], ...later] },
      settings: { ...own.settings, ...usesShell && { allowShell } },
      ...defined({ releasedStorage: service.version1Storage?.(node.kind) }),
      reservedPorts,
      ...first !== node && { joins: first.service.name },
    };

    // The further nodes wait for the first, so that cannot wait for them.
    const planned = this.#plannedOf(service, further);
    const ports = readPorts(node);
    const published = await this.#withoutShared(service, withServed(planned.spec, server, ports));
    return {
      ...planned,
      ...ports,
      spec: { ...planned.spec, ...server.scripts && this.#networkOf(service), published, server },
      definition: known.definition,
      notes: first === node ? [...known.notes, ...container.notes] : [],
      unused: container.unused(),
    };
  }

  /**
   * Returns a service with the spec of its container, as yet without a server or a command.
   *
   * @param ignored The services that it does not wait for, although it depends on them.
   */
  #plannedOf(service: Service, ignored: readonly string[] = []): Planned {
    const { project = "test", separator = "-" } = this.#options;
    const { name } = service;
    const container = this.#containerOf(service);
    const image = this.#imageOf(service);
    const { known, isChosen } = image;
    const imageText = known?.name ?? service.imageText;
    const { repository, tag } = referenceOf(imageText);

    const { digest = "", labels, ...details } = service.details?.(image) ?? {};
    const volumes = container.mounts.volumes();
    const published = container.ports.filter(({ protocol }) => protocol === "tcp")
      .map(({ target, published: port = 0 }) => [`${port}:${target}`, { target, port }] as const);
    const dependsOn = (service.dependencies?.() ?? []).filter(({ name }) => !ignored.includes(name))
      .map(({ name, condition, restart }) => ({ name, condition, restart }));

    const spec: ContainerSpec = {
      name: [project, name, 1].join(separator),
      project,
      service: name,
      image: imageText,
      labels: { ...known?.config.Labels, ...labels, ...composeLabels(project, name, digest) },
      env: { ...known?.defaults, ...container.environment(false) },
      hostnames: [
        ...service.hostnames(),
        ...leniently(() => this.#ownerOf(service)?.hostnames()) ?? [],
      ],
      mounts: container.mounts.onThisMachine(),
      ...volumes.length > 0 && { volumes },
      published: [...new Map(published).values()],
      ...defined({ workingDir: container.workingDir || known?.config.WorkingDir }),
      ...details,
      compose: {
        digest,
        reference: `${repository}:${tag}`,
        dependsOn,
        position: this.#services.indexOf(service),
        ...isChosen && { isImageChosen: true },
      },
    };
    return { name, service, isImageInferred: isInferred(image), spec };
  }

  /** Of an image that nothing stands in for, only a command that needs none of its programs can run. */
  async #readForeign(service: Service): Promise<Outcome> {
    const { cause } = this.#imageOf(service);
    if (service.has("build")) return skipBuild(cause);
    if (cause !== undefined) {
      return { reasonToSkip: cause, obstacle: `it ${cause}`, isForeign: true };
    }

    const { repository } = referenceOf(service.imageText);
    if (isZooKeeper(repository)) return { reasonToSkip: "not needed" };

    const isPlain = PLAIN_IMAGE.test(repository) || service.has("entrypoint");
    const outcome = isPlain && !service.has("ports")
      ? await this.#readJob(service).catch(forgive)
      : undefined;
    if (outcome !== undefined && "job" in outcome) return outcome;
    return {
      reasonToSkip: `no server for ${repository}`,
      obstacle: `groundwork has no server for ${repository}`,
      isForeign: true,
      ...outcome && "missing" in outcome && this.#looksLikeSetUp(service) &&
        { missing: outcome.missing },
    };
  }

  /** Whether a service depends only on servers that do not run here. */
  async #lacksServers(service: Service): Promise<boolean> {
    const dependencies = this.#dependenciesOf(service);
    for (const other of dependencies) {
      const { known } = this.#imageOf(other);
      const node = known && await this.#nodeOf(other, known).catch(forgive);
      const isSkipped = known ? node?.reading.reasonToSkip : other.has("ports");
      if (!isSkipped) return false;
    }
    return dependencies.length > 0;
  }

  async #readJob(service: Service): Promise<Outcome> {
    // A dry run has left its files in the first one.
    this.#containers.delete(service);
    const container = this.#containerOf(service);
    const [first = "", ...rest] = container.command;
    const isEntryPoint = posix.basename(first) === "docker-entrypoint.sh" &&
      container.mounted(container.resolve(first)) === undefined;
    const command = isEntryPoint ? rest : [...container.command];
    const client = this.#imageOf(service).known?.image.client;
    if (command.length === 0 || command.join(" ") === client) {
      return { reasonToSkip: "has no command" };
    }
    if (client !== undefined && await this.#lacksServers(service)) {
      const reason = "its server is skipped";
      const missing = await this.#describeMissing(service, reason, [command]);
      return { reasonToSkip: reason, obstacle: reason, isForeign: true, missing };
    }

    const { findUnsupported }: typeof import("../programs/find_unsupported.ts") = await import(
      FIND_UNSUPPORTED.href
    );
    const problem = findUnsupported(command, container.filesystem(), { isSetUp: true });
    if (problem !== undefined) {
      const reason = problem.split(/[.;]\s|\n/)[0]!;
      const reasonToSkip = `runs a command of its own: ${reason}`;
      const missing = await this.#describeMissing(service, reason, [command]);
      return { reasonToSkip, obstacle: `it ${reasonToSkip}`, missing };
    }
    service.checkKeys?.();
    if (service.postStart?.().length) {
      service.place.get("post_start").fail(
        "this key is supported only for a server",
        "unsupported",
      );
    }
    const planned = this.#plannedOf(service);
    return { job: { ...planned, spec: { ...planned.spec, ...this.#networkOf(service), command } } };
  }
}
