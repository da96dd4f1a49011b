/**
 * Builds: a Dockerfile that only adds variables, files and a command to a known image is that
 * image.
 */
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, posix } from "node:path";
import { decodeText } from "../../_internal/decode_text.ts";
import { deriveImage } from "../compose/derived_image.ts";
import {
  ContainerError,
  decompressed,
  parseReference,
  randomId,
  readEntries,
  unsupported,
} from "../container/api/internal.ts";
import { copyFiles } from "./_image_config.ts";
import type { Image, Images } from "./_images.ts";
import { writeTree } from "./_local_files.ts";

/** The options of a build. */
export interface BuildOptions {
  /** The names that the image gets. */
  readonly tags: readonly string[];
  readonly args: Readonly<Record<string, string | null>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly target?: string | undefined;
}

/** A Dockerfile whose context is a folder of this machine. */
export interface LocalBuild extends BuildOptions {
  /** Its name in messages. */
  readonly name: string;
  readonly dockerfile: string;
  readonly context: string;
}

/** Makes images, and keeps their files. */
export class Builder {
  readonly #images: Images;
  readonly #folder: string;

  /** @param folder A private folder, which is deleted with the engine. */
  constructor(images: Images, folder: string) {
    this.#images = images;
    this.#folder = folder;
  }

  /** @throws {ContainerError} If no server stands in for the result. */
  async build({ tags, args, labels, ...request }: LocalBuild): Promise<Image> {
    tags.forEach((tag) => parseReference(tag));
    const bases = await this.#images.bases();
    const built = deriveImage(
      {
        ...request,
        ignoreFiles: [join(request.context, ".dockerignore")],
        argument: (name) => Object.hasOwn(args, name) ? args[name] ?? undefined : undefined,
      },
      bases,
      tags.map(bases.findChosen).find(Boolean),
    );
    if (!("definition" in built)) {
      const reason = built.cause ?? `groundwork has no server for ${built.base}`;
      throw unsupported(`building this image: ${reason}`);
    }

    const image = this.#images.addBuilt({
      ...built,
      config: { ...built.config, Labels: { ...built.config.Labels, ...labels } },
      files: copyFiles(built.files, join(this.#folder, randomId())),
    });
    for (const tag of tags) this.#images.tag(image, tag);
    return image;
  }

  /**
   * Builds from a context that a client has sent as a tar archive.
   *
   * @param name The Dockerfile's path in the archive.
   */
  async buildArchive(
    archive: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    name: string,
    options: BuildOptions,
  ): Promise<Image> {
    const context = join(this.#folder, randomId());
    mkdirSync(context, { recursive: true, mode: 0o700 });
    try {
      await writeTree(readEntries(decompressed(archive)), (path) => join(context, path));
      const path = join(context, posix.resolve("/", name));
      if (!existsSync(path)) {
        throw new ContainerError("invalid", `Cannot locate specified Dockerfile: ${name}`);
      }
      const dockerfile = decodeText(readFileSync(path), name);
      return await this.build({ ...options, name, dockerfile, context });
    } finally {
      rmSync(context, { recursive: true, force: true });
    }
  }
}
