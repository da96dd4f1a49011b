/** The images that the services stand in for. */
import { splitImageName } from "../../servers/common/image_name.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import type { RunConfig } from "../container/images/internal.ts";
import type { Image, Reference } from "../image_settings/container.ts";
import { CATALOG } from "../services/catalog.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import type { TreatAs } from "./treat_as.ts";

/** A family of images, with the service that stands in for it. */
export interface ImageFamily {
  readonly definition: ServiceDefinition;
  readonly image: Image;
}

/** A file that a Dockerfile adds. It has a path on this machine, or else a text. */
export interface ImageFile {
  readonly target: string;
  readonly path?: string;
  readonly text?: string;
}

/** An image that a server here stands in for. */
export interface KnownImage extends ImageFamily {
  /** Its name as it was written. A built image has that of its base. */
  readonly name: string;
  /** The member of the family that it runs as. */
  readonly reference: Reference;
  /**
   * The variables that tell the family's defaults, such as `PGDATA`. Its reader needs none of them.
   */
  readonly defaults: Readonly<Record<string, string>>;
  /** Its ports, and the variables and commands that it adds to those of the family. */
  readonly config: RunConfig;
  readonly files: readonly ImageFile[];
  /** The folders that its Dockerfile makes. */
  readonly folders?: readonly string[];
  /** Sentences about differences that its user should know of. */
  readonly notes: readonly string[];
  /** Whether it is not a member of the family by name, but a build, a relative or a mirror's copy. */
  readonly isInferred: boolean;
}

const DOCKER_HUB = /^(?:(?:index|registry-1)\.)?docker\.io\//;
/** These only end in the name of a known image, in whichever registry they are. */
const OTHER_PRODUCT = /(?:^|\/)supabase\/postgres$/;

/**
 * Returns an image's repository and tag, without its registry and the prefix of official images.
 */
export function referenceOf(text: string): Reference {
  const { path, tag = "latest" } = splitImageName(text);
  return { repository: path.replace(/^(?:docker\/)?library\//, ""), tag };
}

/** Whether an image is ZooKeeper, without which our Kafka runs. */
export function isZooKeeper(text: string): boolean {
  return referenceOf(text).repository.includes("zookeeper");
}

/**
 * Returns the repositories that an image may be a copy of. A mirror puts a path of its own before
 * them.
 */
function originalsOf(text: string): string[] {
  const { repository } = referenceOf(text);
  const parts = repository.split("/");
  const mayBeMirror = splitImageName(text).registry !== undefined && !DOCKER_HUB.test(text) &&
    !OTHER_PRODUCT.test(repository);
  return parts.map((_, start) => parts.slice(start).join("/")).slice(
    0,
    mayBeMirror ? undefined : 1,
  );
}

function imageOf(family: ImageFamily, name: string, reference: Reference): KnownImage {
  const { ports, env = {}, workingDir } = family.image.describe(reference);
  const { client } = family.image;
  const ExposedPorts = Object.fromEntries(ports.map((port) => [`${port}/tcp`, {}]));
  return {
    ...family,
    name,
    reference,
    defaults: env,
    config: {
      ExposedPorts,
      ...workingDir && { WorkingDir: workingDir },
      ...client && { Entrypoint: [client] },
    },
    files: [],
    notes: [],
    isInferred: family.image.isLookalike ?? false,
  };
}

/** Finds images among all families. */
export class KnownImages {
  readonly #families: readonly ImageFamily[];
  readonly #treatAs: TreatAs;

  private constructor(families: readonly ImageFamily[], treatAs: TreatAs) {
    this.#families = families;
    this.#treatAs = treatAs;
  }

  /**
   * @param treatAs Known images, by the names of others. A name without a tag stands for all tags.
   */
  static async load(treatAs: TreatAs = {}): Promise<KnownImages> {
    const lists = CATALOG.filter(({ compose }) => compose).map(async (definition) => {
      const images: Image[] = (await import(definition.compose!().href)).IMAGES;
      return images.map((image) => ({ definition, image }));
    });
    return new KnownImages((await Promise.all(lists)).flat(), treatAs);
  }

  /**
   * Returns an image such as `docker.io/library/postgres:16`, if a server here stands in for it.
   */
  find(text: string): KnownImage | undefined {
    return this.findChosen(text) ?? this.#match(text);
  }

  /** Returns the image that the user has chosen in place of another, if any. */
  findChosen(text: string): KnownImage | undefined {
    const { repository, tag } = referenceOf(text);
    const chosen = Object.entries(this.#treatAs).findLast(([name]) => {
      const named = referenceOf(name);
      return named.repository === repository && (named.tag === tag || !/:[^/]*$/.test(name));
    });
    return chosen && this.require(chosen[1], chosen[0]);
  }

  /**
   * Returns the image that a user has chosen for a service or for another image.
   *
   * @throws {ComposeError} If it is not known either.
   */
  require(text: string, subject: string): KnownImage {
    const known = this.#match(text);
    if (known !== undefined) return known;
    const message = `Cannot treat ${subject} as ${text}: groundwork has no server for that image`;
    throw new ComposeError("unsupported", message);
  }

  #match(text: string): KnownImage | undefined {
    const { repository: written, tag } = referenceOf(text);
    for (const repository of originalsOf(text)) {
      const known = this.#matchExactly(text, { repository, tag });
      if (known === undefined) continue;
      if (repository === written) return known;

      // `ghcr.io/acme/postgres` may be a copy, or a product of its own.
      const isCertain = repository.includes("/") || written.endsWith(`/library/${repository}`);
      const guess = `its image is taken for a copy of ${repository}:${tag}`;
      return { ...known, isInferred: true, ...!isCertain && { notes: [guess] } };
    }
    return undefined;
  }

  #matchExactly(text: string, { repository, tag }: Reference): KnownImage | undefined {
    for (const family of this.#families) {
      if (family.image.names.test(repository)) return imageOf(family, text, { repository, tag });
      const relative = family.image.relatives?.find(({ names }) => names.test(repository));
      if (relative === undefined) continue;

      const known = imageOf(family, text, referenceOf(relative.runsAs(tag)));
      const Env = Object.entries(relative.env ?? {}).map((pair) => pair.join("="));
      const note = relative.note?.(tag);
      const config = { ...known.config, Env };
      return { ...known, config, notes: note ? [note] : [], isInferred: true };
    }
    return undefined;
  }
}

/** Returns the variables that an image adds to those of its family. */
export function ownVariablesOf({ config }: KnownImage): Record<string, string> {
  return Object.fromEntries((config.Env ?? []).map((entry) => entry.split(/=(.*)/s, 2)));
}

/** Leaves out a client's entry point if the command names a program itself, as Bitnami's does. */
export function withoutIdleClient(
  words: readonly string[],
  known: KnownImage | undefined,
): string[] {
  const [first, second = ""] = words;
  const namesProgram = second === first || /^(?:\.?\/|(?:sh|bash|sleep)$)/.test(second);
  return words.slice(first === known?.image.client && namesProgram ? 1 : 0);
}
