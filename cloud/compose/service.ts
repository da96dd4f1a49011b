/** A service as a Compose file or a CI job declares it, and the image that it runs as. */
import { ComposeError } from "../compose_file/compose_error.ts";
import type { Field } from "../compose_file/field.ts";
import type { Files } from "../compose_file/files.ts";
import { type Dependency, entrypointWords, type PortMapping } from "../compose_file/values.ts";
import type { ContainerSpec, ServerData } from "../host/container_spec.ts";
import type { ContainerInput, Mounted, Variable } from "../image_settings/container_input.ts";
import { contains } from "../image_settings/mounts.ts";
import type { BuildRequest } from "./derived_image.ts";
import {
  type KnownImage,
  KnownImages,
  ownVariablesOf,
  referenceOf,
  withoutIdleClient,
} from "./images.ts";
import type { TreatAs } from "./treat_as.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const DERIVED_IMAGE = new URL("./derived_image.ts", import.meta.url);

/**
 * Its methods read only when they are called, so a mistake counts only in a service that would run.
 * The optional ones are for keys that only Compose has.
 */
export interface Service {
  readonly name: string;
  /** Where it stands in its file, for messages. */
  readonly place: Pick<Field, "get" | "place" | "fail" | "blame">;
  /** The image as it is written. */
  readonly imageText: string;
  has(key: "build" | "command" | "entrypoint" | "ports"): boolean;
  /** Returns the names and the fixed addresses by which other services reach it. */
  hostnames(): string[];
  /** Returns its ports, or none if they have a mistake. */
  ports(): PortMapping[];
  /** Returns what it gives its container. */
  input(image: ServiceImage): DeclaredInput;
  /** Returns the image that it says it is. */
  declaredImage?(images: KnownImages): KnownImage | undefined;
  /** Returns its Dockerfile, if that can be read. */
  build?(): BuildRequest | undefined;
  /** Returns the number of its containers. */
  scale?(): number;
  dependencies?(): Dependency[];
  /** Refuses the keys that cannot be honoured. */
  checkKeys?(): void;
  /** Whether its ports are those of this machine. */
  isOnHost?(): boolean;
  /** Returns the commands that run in its container once that has started. */
  postStart?(): string[][];
  /** Returns the service whose network it shares. */
  networkOwner?(): string | undefined;
  /** Returns where version 1 of a project's folder has the data of a server with this protocol. */
  version1Storage?(kind: string): NonNullable<ServerData["releasedStorage"]>;
  details?(image: ServiceImage): ServiceDetails;
}

/** A container before its image has added anything. */
export interface DeclaredInput extends Pick<ContainerInput, "ports" | "variables" | "mounts"> {
  words(key: "entrypoint" | "command"): string[] | undefined;
  workingDir?(): string | undefined;
  unread?(): string[];
}

/** The parts of a container's spec that no image's reader sees. */
export interface ServiceDetails
  extends Partial<Pick<ContainerSpec, "name" | "labels" | "healthcheck" | "restart">> {
  /** A hash that changes when Compose would recreate the container, but not when the project moves. */
  readonly digest?: string;
}

/** The services of a project or of a CI job. */
export interface ServiceSet {
  /** In the order of their file. */
  readonly services: readonly Service[];
  /** The names of those that are to run. */
  readonly wanted: readonly string[];
  /** The others that messages name, each with the reason. */
  readonly inactive?: ReadonlyMap<string, string>;
  /** The files of the project. */
  readonly files: Files;
}

/** The image of a service. */
export interface ServiceImage {
  /** It is missing if no server here stands in for the image. */
  readonly known?: KnownImage | undefined;
  /** For an image that is built on a known one, or resembles it: why it cannot run as that. */
  readonly cause?: string | undefined;
  /** Whether the user has said which image it is. */
  readonly isChosen?: boolean;
  /** A mistake in that choice, which counts only if the service would run. */
  readonly mistake?: ComposeError;
}

/** Whether it is only our guess that a service's image is a known one. */
export function isInferred({ known, isChosen }: ServiceImage): boolean {
  return known !== undefined && known.isInferred && !isChosen;
}

/**
 * Takes back the guess at a service's image, so that the service is skipped. Its user never asked us to run
 * it, and may well have Docker do that.
 *
 * @throws The error itself, unless it is a {@linkcode ComposeError} and the image is a guess.
 */
export function withdrawGuess(
  images: Map<Service, ServiceImage>,
  service: Service,
  error: unknown,
): void {
  const image = images.get(service)!;
  if (!(error instanceof ComposeError) || !isInferred(image)) throw error;

  // The advice after the semicolon is for a start that has failed.
  const [problem] = error.message.split("; ");
  const { repository, tag } = image.known!.reference;
  const prefix = service.has("build") ? "" : `cannot run as ${repository}:${tag}: `;
  images.set(service, { cause: prefix + problem });
}

async function imageOf(
  service: Service,
  images: KnownImages,
  chosenText: string | undefined,
): Promise<ServiceImage> {
  const chosen = chosenText === undefined
    ? service.declaredImage?.(images) ?? images.findChosen(service.imageText)
    : images.require(chosenText, service.name);
  const isChosen = chosen !== undefined;
  if (!service.has("build")) return { known: chosen ?? images.find(service.imageText), isChosen };

  const request = service.build?.();
  if (request === undefined) return { known: chosen, isChosen };
  const { deriveImage }: typeof import("./derived_image.ts") = await import(DERIVED_IMAGE.href);
  const built = deriveImage(request, images, chosen);
  return "definition" in built ? { known: built, isChosen } : { cause: built.cause };
}

/** Finds the image of each service: the one that it names, builds, or is said to be. */
export async function readImages(
  services: readonly Service[],
  treatAs: TreatAs,
): Promise<Map<Service, ServiceImage>> {
  // A service's name says nothing about the image of that name.
  const ofImages = Object.entries(treatAs)
    .filter(([key]) => !services.some(({ name }) => name === key));
  const images = await KnownImages.load(Object.fromEntries(ofImages));

  const found = new Map<Service, ServiceImage>();
  for (const service of services) {
    const chosen = Object.hasOwn(treatAs, service.name) ? treatAs[service.name] : undefined;
    const image = await imageOf(service, images, chosen).catch((mistake) => {
      if (mistake instanceof ComposeError) return { mistake };
      throw mistake;
    });
    found.set(service, image);
  }
  return found;
}

/** Returns the files of an image that no mount hides. A new volume is filled with them. */
function filesOf({ files }: KnownImage, { place }: Service, mounts: readonly Mounted[]): Mounted[] {
  const hiding = mounts.filter(({ storage }) =>
    !/^(?:volume|anonymous)$/.test(storage?.type ?? "")
  );
  return files.filter(({ target }) => !hiding.some((mount) => contains(mount.target, target)))
    .map(({ target, path, text }) => ({
      field: place,
      target,
      ...path === undefined ? { content: () => text! } : { path },
      // They are the project's own files, and not copies.
      isReadOnly: true,
      isOfImage: true,
    }));
}

/**
 * Returns the entry point and the command. A service's own entry point drops the image's command.
 */
export function commandOf(
  entrypoint: string[] | undefined,
  command: string[] | undefined,
  known: KnownImage | undefined,
): string[] {
  const { Entrypoint, Cmd } = known?.config ?? {};
  const program = entrypointWords(entrypoint ?? Entrypoint ?? []);
  const words = [...program, ...command ?? (entrypoint ? [] : Cmd ?? [])];
  return withoutIdleClient(words, known);
}

/** Lays a service over its image. A variable without a value takes that of the image away. */
export function inputOf(service: Service, image: ServiceImage): ContainerInput {
  const { name, place, imageText } = service;
  const { known } = image;
  const { ports, variables, mounts, words, workingDir, unread = () => [] } = service.input(image);
  const inherited = Object.entries(known ? ownVariablesOf(known) : {})
    .map(([name, value]): Variable => ({
      name,
      field: place,
      isFromFile: true,
      read: () => value,
    }));

  return {
    name,
    hostnames: () => service.hostnames(),
    place,
    reference: known?.reference ?? referenceOf(imageText),
    ports,
    variables: [...inherited, ...variables],
    mounts: [...known ? filesOf(known, service, mounts) : [], ...mounts],
    folders: known?.folders,
    command: () => commandOf(words("entrypoint"), words("command"), known),
    commandPlace: place.get(service.has("command") ? "command" : "entrypoint"),
    workingDir: () => workingDir?.() ?? known?.config.WorkingDir,
    unread,
  };
}
