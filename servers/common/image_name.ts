/** Names of container images: `[registry/]path[:tag][@digest]`. */

/** The parts of a name as they are written. None of them is checked. */
export interface ImageName {
  registry: string | undefined;
  path: string;
  tag: string | undefined;
  digest: string | undefined;
}

/** A first part is a registry if no repository could have that name. A variable is left alone. */
const IMAGE_NAME =
  /^(?:(?<registry>(?=[^/@]*[.:A-Z])[^/$@]*|localhost)\/)?(?<path>[^:@]*)(?::(?<tag>[^@]*))?(?:@(?<digest>.*))?$/s;

/** Takes a name such as `docker.io/library/postgres:16@sha256:…` apart. */
export function splitImageName(text: string): ImageName {
  const { registry, path = "", tag, digest } = IMAGE_NAME.exec(text)!.groups!;
  return { registry, path, tag, digest };
}
