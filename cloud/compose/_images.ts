/** The images that the services stand in for. */
import { CATALOG } from "../services/catalog.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import { leniently } from "./compose_error.ts";
import type { Image } from "./container.ts";
import type { Field } from "./field.ts";

/** An image, with the service that stands in for it. */
export interface KnownImage {
  readonly definition: ServiceDefinition;
  readonly image: Image;
}

export async function loadImages(): Promise<KnownImage[]> {
  const lists = CATALOG.filter(({ compose }) => compose).map(async (definition) => {
    const images: Image[] = (await import(definition.compose!().href)).IMAGES;
    return images.map((image) => ({ definition, image }));
  });
  return (await Promise.all(lists)).flat();
}

/** Takes `docker.io/library/postgres:16@sha256:…` apart. A first part with a dot or a port is a registry. */
export function parseReference(text: string): { repository: string; tag: string } {
  const name = text.replace(/@.*/s, "").replace(/^(?:[^/$]*[.:][^/$]*|localhost)\//, "")
    .replace(/^(?:docker\/)?library\//, "");
  const [repository = "", tag = "latest"] = name.split(":");
  return { repository, tag };
}

/** Returns the repository of a service's image, unless it is built. A mistake counts only in a service that runs. */
export function repositoryOf(service: Field): string | undefined {
  const field = service.get("image");
  if (service.get("build").isSet || !field.isSet) return undefined;
  return parseReference(leniently(() => field.text()) ?? field.source).repository;
}

/** Returns the entry of a service's image. */
export function recognize(service: Field, known: readonly KnownImage[]): KnownImage | undefined {
  const repository = repositoryOf(service);
  return repository === undefined
    ? undefined
    : known.find(({ image }) => image.names.test(repository));
}

/** Returns the entry of an image such as `docker.io/library/postgres:16`. */
export async function findImage(reference: string): Promise<KnownImage | undefined> {
  const { repository } = parseReference(reference);
  return (await loadImages()).find(({ image }) => image.names.test(repository));
}

/** Whether a server here stands in for an image. */
export async function knowsImage(reference: string): Promise<boolean> {
  return await findImage(reference) !== undefined;
}
