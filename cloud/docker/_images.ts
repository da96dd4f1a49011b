import { systemClock } from "../../_internal/time.ts";
import { isZooKeeper, type KnownImage, KnownImages } from "../compose/images.ts";
import { readTreatAs } from "../compose/treat_as.ts";
import { ContainerError, digestOf, parseReference, randomId } from "../container/api/internal.ts";

/** An image under one of its names. */
export interface Image {
  readonly id: string;
  /** With its tag or its digest. A build that was given no name has none. */
  readonly name: string | undefined;
  readonly createdMs: number;
  /** The name by which it is known to us, or the result of its build. */
  readonly source: string | KnownImage;
}

/**
 * The workload of an image's containers: one of our servers, Testcontainers' Ryuk, or an idle
 * ZooKeeper.
 */
export type Contents = KnownImage | "reaper" | "zookeeper";

const REAPER = /(?:^|\/)testcontainers\/ryuk$/;

/** The images. One that we have a server for is always present, and is listed once it has been named. */
export class Images {
  /** By their names, or else by their IDs. */
  readonly #listed = new Map<string, Image>();
  readonly #missed = new Set<string>();
  readonly #warn: (line: string) => void;
  #known: Promise<KnownImages> | undefined;

  constructor(warn: (line: string) => void) {
    this.#warn = warn;
  }

  list(): Image[] {
    return [...this.#listed.values()];
  }

  /** Finds a listed image by its name or the start of its ID. */
  find(text: string): Image | undefined {
    const digits = /^(?:sha256:)?([0-9a-f]{12,64})$/.exec(text)?.[1];
    if (digits === undefined) return this.#listed.get(parseReference(text).name);
    return this.list().find(({ id }) => id.startsWith(`sha256:${digits}`));
  }

  /** Lists an image that is known to have a server. */
  add(text: string): Image {
    const { name } = parseReference(text);
    return this.#listed.get(name) ??
      this.#list({ id: digestOf(name), name, createdMs: systemClock.now(), source: text });
  }

  /** Lists the result of a build, as yet without a name. */
  addBuilt(source: KnownImage): Image {
    const id = `sha256:${randomId()}`;
    return this.#list({ id, name: undefined, createdMs: systemClock.now(), source });
  }

  /** Gives an image a further name, which another image then loses. */
  tag(image: Image, text: string): void {
    this.#list({ ...image, name: parseReference(text).name });
    this.#listed.delete(image.id);
  }

  remove({ name, id }: Image): void {
    this.#listed.delete(name ?? id);
  }

  /**
   * Returns the images that a Dockerfile may start from, also those that were built or named here.
   */
  async bases(): Promise<Pick<KnownImages, "find" | "findChosen">> {
    const known = await (this.#known ??= KnownImages.load(readTreatAs()));
    return {
      findChosen: (text) => known.findChosen(text),
      find: (text) => {
        const source = this.#findIfValid(text)?.source ?? text;
        return typeof source === "string" ? known.find(source) : source;
      },
    };
  }

  /**
   * Returns an image.
   *
   * @param isNeeded Whether the user is told if it is missing. Clients often hide the reason of a failure.
   * @throws {ContainerError} With code `not_found` if we have no server for it.
   */
  async get(text: string, isNeeded: boolean): Promise<{ image: Image; contents: Contents }> {
    const listed = this.find(text);
    const contents = await this.#contentsOf(listed?.source ?? text);
    if (contents !== undefined) return { image: listed ?? this.add(text), contents };

    const { name } = parseReference(text);
    // People reach for these images to run `tar` or `cp` on a volume.
    const advice = /^(?:alpine|busybox|debian|ubuntu)[:@]/.test(name)
      ? `. To archive or copy a volume, use groundwork's "volume export", "import" or "copy"`
      : "";
    const message =
      `No such image: ${name}: groundwork has no server for it, and does not use Docker${advice}`;
    if (isNeeded && !this.#missed.has(name)) {
      this.#missed.add(name);
      this.#warn(message);
    }
    throw new ContainerError("not_found", message);
  }

  async #contentsOf(source: Image["source"]): Promise<Contents | undefined> {
    if (typeof source !== "string") return source;
    if (REAPER.test(parseReference(source).repository)) return "reaper";
    const known = await (this.#known ??= KnownImages.load(readTreatAs()));
    return known.find(source) ?? (isZooKeeper(source) ? "zookeeper" : undefined);
  }

  #list(image: Image): Image {
    this.#listed.set(image.name ?? image.id, image);
    return image;
  }

  /** A Dockerfile may have anything after `FROM`. */
  #findIfValid(text: string): Image | undefined {
    try {
      return this.find(text);
    } catch {
      return undefined;
    }
  }
}
